// SPDX-License-Identifier: Apache-2.0
// What `status` and `why` say about a problem that is not fixed yet.
import { describe, expect, it } from 'vitest';
import { Page } from '../../../src/cli/page.ts';
import { printEarlyLeaks } from '../../../src/cli/workload-states.ts';
import { decisionText } from '../../../src/control/incidents/text/action.ts';
import * as records from '../../fixtures/api/records.ts';
import { type Canned, CannedTransport, say } from './canned-cluster.ts';

const TIME = '2026-03-02T03:00:00.000Z';
const { workload } = records.incident.spec.subject;
const meta = (name: string) => ({
  name,
  namespace: 'shop',
  uid: name,
  resourceVersion: '1',
  generation: 1,
  creationTimestamp: TIME,
});
const web: Canned = {
  in: 'deployments',
  object: { metadata: { ...meta('web'), uid: workload.uid }, spec: {} },
};
const policyRef = { kind: 'ClusterHealingPolicy', name: 'all', uid: 'all', generation: 1 };
const incident = (status: object = {}): Canned => ({
  in: 'incidents',
  object: {
    ...records.incident,
    metadata: { ...records.incident.metadata, ...meta('inc') },
    spec: { ...records.incident.spec, policyRef },
    status: { state: 'Open', openedAt: TIME, ...status },
  },
});
const action = (spec: object, status: object): Canned => ({
  in: 'healingactions',
  object: {
    metadata: meta('fix'),
    spec: { workload, policyRef, incidentRef: { name: 'inc' }, action: { rollback: {} }, ...spec },
    status,
  },
});
const run = async (line: string, objects: readonly Canned[], pages = {}) => {
  const transport = new CannedTransport([web, ...objects], [], pages);
  return (await say(transport, [...line.split(' '), '-n', 'shop'], { columns: 400 })).out;
};

describe.each(['status', 'why web'])('%s', (line) => {
  it.each([
    ['DryRun', {}, 'DryRun: it changes nothing'],
    ['Auto', {}, 'Auto\n'],
    ['Auto', { 'homeostat.dev/max-mode': 'Approve' }, 'Approve\n'],
  ])('names the policy of an Incident in mode %s with %o', async (mode, annotations, said) => {
    const out = await run(line, [
      incident(),
      {
        in: 'clusterhealingpolicies',
        object: { metadata: { name: 'all', uid: 'all' }, status: { effectiveMode: mode } },
      },
      { in: 'namespaces', object: { metadata: { name: 'shop', annotations } } },
    ]);
    expect(out).toContain(`ClusterHealingPolicy all, in mode ${said}`);
  });
});

it.each([
  ['Auto', undefined, 'may be page cache', /although ClusterHealingPolicy all .*SingleSource/],
  ['Auto', 'Approve', undefined, /although ClusterHealingPolicy all .*step back sets/],
  ['Approve', undefined, 'may be page cache', null],
])(
  '`status` explains a request in mode %s with a step in mode %s',
  async (mode, own, why, said) => {
    const policy = {
      metadata: { name: 'all', uid: 'all' },
      spec: { mode, actions: [{ name: 'back', mode: own }] },
    };
    const spec = {
      ...records.healingAction.spec,
      policyRef,
      mode: 'Approve',
      step: { index: 0, name: 'back', attempt: 1 },
      approvalReason: why,
      approvalCase: why && { reasons: ['SingleSource'], clauses: [{ text: why }] },
    };
    const out = await run('status', [
      action(spec, { phase: 'AwaitingApproval', approval: { deadline: '2026-03-02T04:00:00Z' } }),
      { in: 'clusterhealingpolicies', object: policy },
      { in: 'namespaces', object: { metadata: { name: 'shop' } } },
    ]);
    expect(out).toContain('Waiting for approval');
    if (said) expect(out).toMatch(said);
    else expect(out).not.toContain('although');
  },
);

describe('why', () => {
  it.each([
    ['leak', null, true],
    ['warming', null, false],
    ['leak', { state: 'Open' }, false],
  ])('shows memory of the class %s with the Incident %o: %s', async (classification, open, is) => {
    const summary = 'confirmed 1 of 3 times';
    const evidence = { detector: 'MemoryLeak', classification, firing: false, summary };
    const row = { workload: 'Deployment/web', evidence, incident: open };
    const operator = {
      metadata: { name: 'a', namespace: 'homeostat-system' },
      status: { phase: 'Running' },
    };
    const out = await run('why web', [{ in: 'pods', object: operator }], {
      '/decisions': { decisions: [row] },
      '/history': {},
    });
    expect(out.includes(summary)).toBe(is);
  });

  it('names a policy that selects nothing', async () => {
    const conditions = [{ type: 'Ready', status: 'True' }];
    const status = { conditions, observedGeneration: 1, targets: { workloads: 0, pods: 0 } };
    const policy = { in: 'healingpolicies', object: { metadata: meta('typo'), status } };
    expect(await run('why web', [policy])).toContain('typo selects no workload');
  });

  it.each([
    ['NoBaseline', '', false],
    ['NoBaseline', ' -o wide', true],
    ['NoBaseline', ' -o json', true],
    ['Unclear', '', true],
  ])('lists a release that is %s with "%s": %s', async (reason, flags, isListed) => {
    const times = { startedAt: TIME, updatedAt: TIME };
    const releases = [{ template: 'a', verdict: 'Inconclusive', reason, message: '', ...times }];
    const object = { metadata: meta('deployment-web'), spec: { workload }, status: { releases } };
    const out = await run(`why web${flags}`, [{ in: 'releaseverdicts', object }]);
    expect(out.includes('no verdict')).toBe(isListed);
  });

  it('prints a timestamp as a time of day', async () => {
    const out = await run('why web', [incident({ message: `has until ${TIME} to start` })]);
    expect(out).toMatch(/has until \d\d:\d\d to start/);
  });

  it.each([
    [{ phase: 'Succeeded', admittedAt: TIME }, 1],
    [{ phase: 'Rejected' }, 0],
  ])('lists the approval of an action with %o %i times', async (status, times) => {
    const decided = action({}, { ...status, approval: { approver: 'alice' } });
    const { deeds } = JSON.parse(await run('why web -o json', [decided]));
    expect(deeds.filter(({ who }: { who: string }) => who === 'alice')).toHaveLength(times);
  });

  it('names the rule that an action follows, and not the lack of a cause', async () => {
    const lists = { chain: [], evidence: [], others: [], symptoms: [] };
    const diagnosis = { ...lists, check: 'NotKnown', since: TIME, advice: '' };
    expect(await run('why web', [incident({ diagnosis })])).toContain('no check found a cause');
    const ruled = action({ rule: {}, step: { name: 'unstick' } }, { phase: 'Verifying' });
    const out = await run('why web', [incident({ diagnosis }), ruled]);
    expect(out).toContain('rule unstick');
    expect(out).not.toContain('no check found a cause');
  });
});

describe('status', () => {
  it('points to `why` for a leak until it has an Incident', () => {
    const worsens = { what: 'out of memory', inSeconds: 360 };
    const row = { ...workload, namespace: 'shop', state: 'AtRisk', reason: '', worsens } as const;
    const printed = (...open: readonly Canned[]): string => {
      const page = new Page({ width: 100, isColoured: false });
      const objects = open.map(({ object }) => Object(object));
      printEarlyLeaks(page, { workloads: [row], workloadsMissing: '' }, objects, 'homeostat');
      return String(page);
    };
    expect(printed()).toContain('homeostat why deployment/web -n shop');
    expect(printed(incident())).toBe('');
  });

  it('does not pass the age of a leak off as that of its Incident', async () => {
    const shop = { in: 'namespaces', object: { metadata: { name: 'shop' } } };
    expect(await run('status', [incident(), shop])).toContain('Open, leaking for');
  });

  it('says how long is left until a request expires', () => {
    const reading = { nowMs: Date.parse(TIME), medium: 'screen' } as const;
    expect(decisionText({ deadline: '2026-03-03T03:00:00Z' }, reading)).toContain('24 hours');
  });
});
