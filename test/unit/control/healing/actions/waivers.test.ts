// SPDX-License-Identifier: Apache-2.0
// Each action begins with facts in which its type is its only reason to ask. Any set of risks is then added.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { structuralSchema } from '../../../../../src/api/crd-schema.ts';
import { known } from '../../../../../src/base/domain/actions/fact.ts';
import {
  APPROVAL_REASONS,
  isWaivable,
  WAIVABLE_REASONS,
} from '../../../../../src/base/domain/reasons/approval.ts';
import { raiseLimit } from '../../../../../src/control/healing/actions/raise-limit/action.ts';
import { restartWorkload } from '../../../../../src/control/healing/actions/restart-workload/action.ts';
import { restartRemedy } from '../../../../../src/control/healing/actions/restart-workload/remedy.ts';
import { revert } from '../../../../../src/control/healing/actions/undo/revert/action.ts';
import { gatherApproval } from '../../../../../src/control/healing/execute/gather/approval.ts';
import { resolveAndPreview } from '../../../../../src/control/healing/execute/gather/preview.ts';
import { nextMove } from '../../../../../src/control/healing/execute/trial/stages.ts';
import { approvalCaseFor } from '../../../../../src/control/healing/execute/why-ask.ts';
import { healingPolicySpecSchema } from '../../../../../src/control/registered.ts';
import { fieldRows } from '../../../../../tools/generate/schema-rows.ts';
import type { Json } from '../../../../soak/cluster/objects.ts';
import { actFacts, MINUTE, NOW, plan, recordAged } from '../../safety/valid-input.ts';

const DEPLOYED_MS = NOW - 2 * MINUTE;

const stage = (): Json => {
  const resources = { limits: { memory: '512Mi' }, requests: { memory: '128Mi' } };
  const spec = { containers: [{ name: 'app', image: 'web:1', resources }] };
  const peers = [1, 2, 3].map((at) => ({
    ...actFacts.target,
    uid: `pod-${at}`,
    templateHash: 'abc',
    createdAtMs: DEPLOYED_MS,
    containers: [{ ...actFacts.target.containers[0], startedAtMs: DEPLOYED_MS }],
  }));
  const evidence = {
    detector: 'ErrorRate',
    measures: {},
    symptom: { sinceMs: DEPLOYED_MS, traceIds: [] },
  };
  const facts = {
    ...structuredClone(actFacts),
    peers,
    target: peers[0],
    rawTarget: { spec, status: { containerStatuses: [{ name: 'app' }] } },
    read: { workload: { spec: { template: { spec } } } },
    dependencies: {
      vpas: null,
      node: { status: { allocatable: { memory: '64Gi' } } },
      usage: { usage: { memory: '1Gi' } },
    },
    history: [],
    minHealthy: '51%',
    sinceMs: DEPLOYED_MS + 5_000,
    sources: { isPolled: true },
    isPrometheusTrusted: true,
    configMapReads: [{ name: 'web', readMs: NOW }],
    evidence,
  };
  return { facts, plan: { ...plan, diagnosis: { ...plan.diagnosis, evidence } }, unchecked: null };
};

type Risk = readonly [reason: string, add: (stage: Json) => unknown];

const OF_ALL: readonly Risk[] = [
  ['DataAtRisk', ({ facts }) => (facts.target.writableVolume = 'data')],
  ['DataAtRisk', ({ facts }) => (facts.target.runsStore = true)],
  ['ServiceGap', ({ facts }) => (facts.workload.rollout.strategy = 'Recreate')],
  ['EarlierFix', ({ facts }) => facts.history.push(recordAged(MINUTE))],
  ['UntrustedSignal', ({ facts }) => (facts.sources.isUnattributed = true)],
  ['MayBeIntended', ({ plan }) => Object.assign(plan, { askedFor: 'MayBeIntended' })],
];

const edit = (kind: string, path: string[], healthy: unknown, changed: unknown): Json => ({
  object: { kind, namespace: 'shop', name: 'web' },
  kinds: [kind],
  manager: 'helm',
  atMs: DEPLOYED_MS,
  uid: kind,
  owners: [],
  fields: [{ path, healthy, changed }],
});

const editing = (reason: string, added: Json): Risk => [
  reason,
  ({ facts }) => facts.revert.edits.push(added),
];

const CASES: readonly { action: Json; own: string; facts: () => Json; risks: readonly Risk[] }[] = [
  {
    action: revert,
    own: 'UndoesDeploy',
    facts: () => ({
      release: {
        template: 'abc',
        kind: 'Contrast',
        fault: 'errors',
        text: 'they fail',
        isSideBySide: true,
        requests: 'AllFailed',
        alternatives: ['helm edited its ConfigMap web'],
        editedConfigMaps: ['web'],
      },
      revert: {
        edits: [edit('ConfigMap', ['data', 'URL'], 'a', 'b')],
        live: [],
        doubts: [],
        problems: [],
      },
    }),
    risks: [
      ['NoContrast', ({ facts }) => (facts.release.kind = 'None')],
      ['NoContrast', ({ facts }) => (facts.release.followsGap = true)],
      ['NoContrast', ({ facts }) => (facts.isUnconfirmed = true)],
      ['NotSideBySide', ({ facts }) => delete facts.release.isSideBySide],
      [
        'NoContrast',
        ({ facts }) => Object.assign(facts.evidence.measures, { notByPod: 1, errorShare: 0.35 }),
      ],
      [
        'OtherCause',
        ({ facts }) => (facts.revert.workloads = ['Deployment/web', 'Deployment/api']),
      ],
      ['SettingInUse', ({ facts }) => (facts.release.requests = 'SomeSucceeded')],
      ['SettingInUse', ({ facts }) => delete facts.release.requests],
      ['Migration', ({ facts }) => (facts.migrationLogs = { migratedBy: 'web-1' })],
      editing('StoreAddress', edit('ConfigMap', ['data', 'DB_HOST'], 'a', 'b')),
      ['UntrustedSignal', ({ facts }) => (facts.isPrometheusTrusted = false)],
      ['UnreadConfigMap', ({ facts }) => (facts.configMapReads[0].readMs = null)],
      ['PartialUndo', ({ facts }) => facts.revert.doubts.push('a text of an earlier release')],
      ['MayBeIntended', ({ facts }) => (facts.revert.edits[0].manager = 'kubectl-edit')],
      [
        'ChangeRepeated',
        ({ facts }) => facts.history.push(recordAged(60 * MINUTE, { action: 'rollback' })),
      ],
      editing('MayBeIntended', edit('ConfigMap', ['data', 'app.yaml'], '', 'maintenance: true')),
      editing('MayBeIntended', edit('Service', ['spec', 'selector', 'app'], 'web', 'off')),
      editing('MayBeIntended', { ...edit('Service', [], 0, 0), fields: [], manifest: {} }),
      editing('SecurityControl', edit('ConfigMap', ['data', 'API_TOKEN'], 'a', 'b')),
      editing('GitConsent', {
        ...edit('ConfigMap', ['data', 'MODE'], 'a', 'b'),
        manager: 'kustomize-controller',
      }),
    ],
  },
  {
    action: restartWorkload,
    own: 'TrialRestart',
    facts: () => ({ trial: { measure: 'Errors', suspicion: 'Failing', singledOutBy: 'CpuTime' } }),
    risks: [
      ['NoContrast', ({ facts }) => delete facts.trial.singledOutBy],
      ['NoContrast', ({ facts }) => (facts.workload.desiredReplicas = 1)],
      ['LogEvidence', ({ facts }) => (facts.trial.errorClass = 'ReadOnly')],
      ['UntrustedSignal', ({ facts }) => (facts.isPrometheusTrusted = false)],
      ['DataAtRisk', ({ facts }) => (facts.trial.client = { kind: 'Deployment', name: 'api' })],
    ],
  },
  {
    action: raiseLimit,
    own: 'RaisesMemory',
    // Its kubelet cannot resize, which only the chosen variant shows.
    facts: () => ({
      trial: { measure: 'Survival', suspicion: 'Memory' },
      oomKills: [{ nodeName: 'a', atMs: NOW, samples: [{ timeMs: NOW, bytes: 500 * 2 ** 20 }] }],
    }),
    risks: [
      ['OtherCause', ({ facts }) => (facts.trial.suspicion = 'Outgrown')],
      ['OtherCause', ({ facts }) => (facts.oomKills[0].samples = [])],
      ['NodeMemoryUnknown', ({ facts }) => delete facts.dependencies.usage],
      [
        'EarlierFix',
        ({ facts }) => facts.history.push(recordAged(60 * MINUTE, { action: 'raiseLimit' })),
      ],
    ],
  },
];

const decide = async (action: Json, { facts, plan, unchecked }: Json, waive: string[]) => {
  const input = known({ ...facts, waive }, NOW, 'test');
  const { approvalReason, approvalCase }: Json = await gatherApproval(
    { plan, action, recordName: null },
    {
      records: known([], NOW, 'test'),
      input,
      chosen: resolveAndPreview(action, input).actFacts,
      whyUnchecked: async () => unchecked,
    },
  );
  return { text: approvalReason.value, reasons: approvalCase.reasons };
};

it.each(CASES)('runs alone only if $own and every other reason is waived', async (each) => {
  const all = [...OF_ALL, ...each.risks];
  const check = async (risks: readonly Risk[], waive: string[], isChecked: boolean) => {
    const drawn = stage();
    Object.assign(drawn.facts, each.facts());
    for (const [, add] of risks) add(drawn);
    if (!isChecked) drawn.unchecked = 'the admission policy is missing';
    const { text, reasons } = await decide(each.action, drawn, waive);
    const expected = [each.own, ...risks.map(([name]) => name)];
    expect(reasons).toEqual(expect.arrayContaining(expected));
    expect(text === null).toBe(
      isChecked && expected.every((name) => isWaivable(name) && waive.includes(name)),
    );
    // Without waivers, the request is the one that the action itself makes.
    expect((await decide(each.action, drawn, [])).text).toBe(
      approvalCaseFor(each.action, drawn.facts)
        .clauses.map((clause) => clause.text)
        .join('; '),
    );
  };
  const everything = Object.keys(APPROVAL_REASONS);
  for (const risks of [[], ...all.map((risk) => [risk])]) await check(risks, everything, true);
  await check([], everything, false);
  await fc.assert(
    fc.property(fc.subarray(all, { maxLength: 3 }), fc.subarray(everything), fc.boolean(), check),
    { seed: 1, numRuns: 300 },
  );
});

const ofTemplate = (path: string[], healthy: unknown, changed: unknown): Json => ({
  ...edit('Deployment', ['spec', 'template', ...path], healthy, changed),
  kinds: ['Template'],
});

const ofContainer = (healthy: object, changed: object): Json =>
  ofTemplate(['spec', 'containers'], [{ name: 'app', ...healthy }], [{ name: 'app', ...changed }]);

const PLACES: readonly ((name: string, value: string) => Json)[] = [
  (name, value) => edit('ConfigMap', ['data', name], undefined, value),
  (name, value) => edit('ConfigMap', ['data', 'app.yaml'], 'a: 1\n', `a: 1\n${name}: ${value}`),
  (name, value) => ofContainer({ image: 'web:1' }, { image: 'web:2', env: [{ name, value }] }),
  (name, value) => ofContainer({}, { args: [`--${name}=${value}`] }),
  (name, value) => ofContainer({}, { [name]: value }),
  (name, value) => ofTemplate(['spec', 'initContainers'], undefined, [{ name, args: [value] }]),
  (name, value) => ofTemplate(['metadata', 'annotations', name], undefined, value),
  (name, value) => ofTemplate(['spec', name], undefined, value),
];

const crashing = (facts: Json, longestRunMs: number, more: object = {}): void => {
  Object.assign(facts.release, { fault: 'crashes', requests: undefined, longestRunMs, ...more });
  for (const { containers } of facts.peers)
    Object.assign(containers[0], { startedAtMs: null, restartCount: 3 });
};

const EXITS = { lastStartMs: DEPLOYED_MS, lastEndMs: NOW };

/** Whether the new pods may have worked with their settings. */
const HISTORIES: readonly { hasWorked: boolean; play: (facts: Json) => unknown }[] = [
  { hasWorked: false, play: () => {} },
  { hasWorked: false, play: (facts) => crashing(facts, 2_000, { hasBeenReady: true }) },
  { hasWorked: false, play: (facts) => crashing(facts, 30_000, { failsDuringStartup: EXITS }) },
  { hasWorked: true, play: ({ release }) => (release.requests = 'SomeSucceeded') },
  { hasWorked: true, play: ({ release }) => delete release.requests },
  { hasWorked: true, play: (facts) => crashing(facts, 2_000, { requests: 'SomeSucceeded' }) },
  { hasWorked: true, play: (facts) => crashing(facts, 30_000, { hasBeenReady: true }) },
  { hasWorked: true, play: (facts) => crashing(facts, 90_000, { failsDuringStartup: EXITS }) },
  { hasWorked: true, play: ({ revert }) => (revert.deploy = { count: 2 }) },
  { hasWorked: true, play: ({ peers }) => (peers[1].templateHash = 'restarted') },
  {
    hasWorked: true,
    play: (facts) => {
      crashing(facts, 2_000);
      facts.peers[1].containers[0].startedAtMs = DEPLOYED_MS;
    },
  },
];

const waivedRevertOf = (added: Json, play: (facts: Json) => unknown) => {
  const drawn = stage();
  Object.assign(drawn.facts, CASES[0]?.facts());
  drawn.facts.revert.edits = [added];
  play(drawn.facts);
  return decide(revert, drawn, Object.keys(APPROVAL_REASONS));
};

it('never takes back alone a setting of any name with which the new pods may have worked', () =>
  fc.assert(
    fc.property(
      fc.constantFrom(...PLACES),
      fc.stringMatching(/^[A-Z]{3,9}(_[A-Z]{2,9}){0,2}$/),
      fc.stringMatching(/^[a-z0-9]{1,12}$/),
      fc.constantFrom(...HISTORIES),
      async (place, name, value, { hasWorked, play }) => {
        const { text, reasons } = await waivedRevertOf(place(name, value), play);
        expect(reasons.includes('SettingInUse')).toBe(hasWorked);
        if (hasWorked) expect(text).not.toBeNull();
      },
    ),
    { seed: 1, numRuns: 500 },
  ));

it.each([
  ofContainer({ image: 'web:1' }, { image: 'web:2' }),
  ofContainer({}, { readinessProbe: { tcpSocket: { port: 81 } } }),
  ofContainer({ resources: { limits: { cpu: '1' } } }, { resources: { limits: { cpu: '2' } } }),
  ofContainer({ ports: [{ containerPort: 80 }] }, { ports: [{ containerPort: 81 }] }),
  ofTemplate(['metadata', 'labels', 'helm.sh/chart'], 'web-1', 'web-2'),
  edit('Service', ['spec', 'ports'], [{ port: 80 }], [{ port: 81 }]),
])('takes back images, probes, resources and ports after pods have served (%#)', async (added) => {
  const served = ({ release }: Json) => (release.requests = 'SomeSucceeded');
  expect((await waivedRevertOf(added, served)).reasons).not.toContain('SettingInUse');
});

it.each([
  ['others serve', true],
  ['none serves', false],
])('gives pods that exit at the start time while requests fail and %s', async (_, isServed) => {
  const added = edit('ConfigMap', ['data', 'URL'], 'a', 'b');
  const { reasons } = await waivedRevertOf(added, (facts) => {
    crashing(facts, 2_000, { failsDuringStartup: EXITS });
    for (const peer of facts.peers) peer.ready = isServed;
  });
  expect(reasons.includes('NoContrast')).toBe(isServed);
});

it.each([
  [['TrialRestart'], 'record'],
  [undefined, 'wait'],
])('stops a trial whose new pod has another image if it has waived %j', (waived, kind) => {
  const current = { name: 'web-1', uid: 'pod-1', since: new Date(NOW).toISOString() };
  const record = {
    metadata: { name: 'trial' },
    spec: {
      workload: actFacts.workload.ref,
      trial: { measure: 'Errors' },
      approvalCase: { waived },
      limits: { settle: '2m' },
    },
    status: {
      trial: { stage: 'Comparing', current, completed: 0 },
      newImage: { verdict: 'Pending', message: 'the tag has moved' },
    },
  };
  const input: Json = { record, workload: actFacts.workload, pods: [], nowMs: NOW };
  const move: Json = nextMove(restartRemedy, input);
  expect([move.kind, move.trial?.stage]).toEqual([kind, waived && 'Stopping']);
});

it('accepts in a policy only the reasons that can be waived', () => {
  const accepts = (reason: string) =>
    healingPolicySpecSchema.safeParse({
      targets: [{ name: 'all', kind: 'Deployment', selector: {} }],
      triggers: [{ name: 'crashes', crashLoop: {} }],
      actions: [{ name: 'undo', revert: {}, waive: [reason] }],
    }).success;
  expect(Object.keys(APPROVAL_REASONS).filter(accepts)).toEqual(WAIVABLE_REASONS);
});

it('names only fields of a step as the other ways to set a reason', () => {
  const paths = fieldRows(structuralSchema(healingPolicySpecSchema, 'spec'), 'spec').map(
    ({ path }) => path,
  );
  const fields = Object.values(APPROVAL_REASONS).flatMap((row) => Object(row).fields ?? []);
  expect(fields.filter((each) => !paths.includes(`spec.actions[].${each}`))).toEqual([]);
});
