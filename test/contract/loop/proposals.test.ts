// SPDX-License-Identifier: Apache-2.0
// What a model proposes, through the whole loop.

import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { PROPOSALS } from '../../../src/api/healing-proposal.ts';
import { WAIVABLE_REASONS } from '../../../src/base/domain/reasons/approval.ts';
import { pendingRequests } from '../../../src/console/views/approvals.ts';
import { withHistory } from '../../../src/control/incidents/track-record/count.ts';
import { doesTheSame, menuOf } from '../../../src/control/investigator/menu/menu.ts';
import { parseReceivers } from '../../../src/control/notifications/receivers.ts';
import { APPROVALS, installProposers, installWaivers, say } from '../../model/people.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { CannedTransport, say as runPlugin } from '../../unit/cli/canned-cluster.ts';
import { backendStage } from './backend-stage.ts';
import { configMap, deployment, installed, upgrade } from './chart-stage.ts';
import { factsOn, propose } from './proposal-stage.ts';
import { BAD, GOOD, MAPS, ours, RevertStage } from './revert-stage.ts';
import { trialStage, withTraffic } from './trial-stage.ts';

const steps = (more: object = {}) => [
  { name: 'undo', revert: { healthyFor: '20s' }, ...more },
  { name: 'try', restartWorkload: {}, settle: '30s', ...more },
  { name: 'raise', raiseLimit: {}, ...more },
];

/** `web` fails until the pod of a backend is gone, and nothing names that backend. Homeostat guesses at `web`. */
const stuck = async (backend: string, policy: Json = {}, notifier?: object) => {
  const own = await backendStage({
    hasPooler: true,
    notifier,
    policy: { actions: steps(), ...policy },
  });
  const { stage, faults } = own;
  installProposers(stage.server);
  const [old] = stage.cluster.podsOf(backend);
  faults['web'] = () => (stage.cluster.podsOf(backend).includes(old!) ? '' : undefined);
  await stage.run(200, () => stage.incident?.investigation?.dependencies.length > 0);
  const restartOf = (name: string) => `restart:pod/${stage.cluster.podsOf(name)[0]!.name}`;
  return { ...own, restartOf };
};

it('asks for a right proposal despite every waiver, ignores its proposer, and verifies it under a new leader', async () => {
  const waivers = { actions: steps({ waive: WAIVABLE_REASONS }) };
  const { stage, requests, restartOf } = await stuck('pooler', waivers);
  installWaivers(stage.server);
  const status = propose(stage, restartOf('pooler'), { proposer: 'alice' });
  await stage.run(30, () => status()?.action);
  const record = stage.records.find(({ spec }) => spec.proposal);
  expect(record.spec).toMatchObject({
    mode: 'Approve',
    proposal: { proposer: 'alice' },
    approvalCase: { reasons: expect.arrayContaining(['Proposed']) },
  });
  expect(JSON.stringify(record)).not.toContain('It is stuck');
  say(stage.server, record);
  await stage.run(20);
  expect(stage.server.peek(APPROVALS)[0]?.status).toMatchObject({ result: 'Ignored' });
  expect(stage.changed).toEqual([]);
  expect(stage.messages.at(-1)).toHaveProperty('body.proposal', { lead: expect.any(String) });

  stage.kill();
  await stage.run(70);
  const name = say(stage.server, record);
  stage.server.update(APPROVALS, { namespace: 'shop', name }, ({ spec }) => {
    spec.approver = 'bob';
  });
  await stage.run(600, () => status().verdict);
  expect(status()).toMatchObject({ action: record.metadata.name, verdict: 'Effective' });
  expect(requests()).toEqual(['try web Blocked', 'try pooler Succeeded']);

  const history = {
    incidents: [],
    approvals: [],
    actions: factsOn(stage).actions.filter(({ spec }) => spec.proposal),
  };
  expect(withHistory({}, history, stage.clock.wallMs()).remedies.recent).toMatchObject([
    { subject: 'HealingPolicy/web/Proposals', counts: { proposed: 1, approved: 1, helped: 1 } },
  ]);
  expect(JSON.stringify(withHistory({}, history, stage.clock.wallMs()))).not.toMatch(
    /forAuto|forWaiver/,
  );
});

it('finds a wrong proposal ineffective, and goes on with the ladder', async () => {
  const { stage, requests, restartOf } = await stuck('db');
  const status = propose(stage, restartOf('pooler'));
  await (await stage.run(30, () => status()?.action)).decide();
  expect(status()).toMatchObject({ result: 'Accepted', verdict: 'Ineffective' });
  say(stage.server, stage.records[0]);
  await stage.run(900, () => stage.records.length > 2);
  await (await stage.asked()).decide();
  expect(requests()).toEqual(['try web Undone', 'try pooler Failed', 'try db Succeeded']);
});

it('refuses what is stale, outside the menu or too much, and lets no note hold back a page', async () => {
  const { stage, restartOf } = await stuck('db', { actions: [{ name: 'raise', raiseLimit: {} }] });
  const entry = restartOf('pooler');
  const statuses = [
    propose(stage, entry, { basis: 'other' }),
    propose(stage, entry, { targetVersion: 'other' }),
    propose(stage, entry, { madeAt: new Date(stage.clock.wallMs() - 901_000).toISOString() }),
    propose(stage, restartOf('docs')),
    propose(stage, entry, { incidentRef: { name: 'other', uid: 'other' } }),
    propose(stage, entry),
    ...Array.from({ length: 5 }, () => propose(stage, 'nothing', { advice: 'a\n\u202eb' })),
    propose(stage, 'person'),
  ];
  await stage.run(200, () => stage.incident.state === 'Escalated');
  expect(statuses.map((status) => status().reason ?? status().result)).toEqual([
    ...Array(3).fill('Stale'),
    'NotOnMenu',
    'NoIncident',
    'NoRemedy',
    ...Array(5).fill('Noted'),
    'TooMany',
  ]);
  expect(stage.incident).toMatchObject({
    state: 'Escalated',
    proposals: Array(3).fill({ entry: 'nothing', advice: 'a b' }),
  });

  // Those without an Incident, and beyond its limit, go after an hour.
  for (const { metadata } of stage.server.peek(PROPOSALS))
    stage.server.update(PROPOSALS, metadata, (each) => {
      Object.assign(each.metadata, {
        creationTimestamp: new Date(stage.clock.wallMs() - 3_700_000).toISOString(),
      });
    });
  await stage.run(5);
  expect(statuses.flatMap((status, index) => (status() ? [] : index))).toEqual([4, 11]);
});

it("shows a model's words apart and inert, and pages although its request waits", async () => {
  const sent: Json[] = [];
  const receivers =
    'receivers: [{ name: all, quoteLogs: true, webhook: { url: "http://chat.test" } }]';
  const notifier = {
    receivers: async () => parseReceivers(receivers),
    post: async ({ body }: Json) => sent.push(body) && { kind: 'taken', body: '' },
  };
  const { stage, restartOf } = await stuck('db', {}, notifier);
  say(stage.server, (await stage.asked()).records[0], { decision: 'Reject' });
  const sentence =
    '\x1b[2J<!channel> @here *urgent* [fix](https://evil.example) `kubectl delete ns shop`';
  const status = propose(stage, restartOf('pooler'), { sentence, advice: 'password=hunter22' });
  await stage.run(240, () => status()?.action && sent.at(-1)?.news === 'Escalated');
  expect([stage.action.phase, sent.at(-1).news]).toEqual(['AwaitingApproval', 'Escalated']);
  expect(sent.at(-1).proposal.words).toContain('urgent');
  expect(sent.at(-1).proposal.words).not.toMatch(/[<>@*`[\]]|:\/\/|evil\.example|hunter22/);
  expect(JSON.stringify(stage.incident.summary)).not.toContain('urgent');

  const [proposal] = pendingRequests(
    { ...factsOn(stage), incidents: [factsOn(stage).incident!], holds: [], groups: [] },
    'homeostat',
    { nowMs: stage.clock.wallMs(), medium: 'screen' },
  ).map(({ proposals, ...own }) => [JSON.stringify(proposals), JSON.stringify(own)]);
  expect(proposal?.map((text) => text.includes('urgent'))).toEqual([true, false]);

  const objects = ['incidents', 'healingactions'].flatMap((plural) =>
    stage.server.peek(ours(plural)).map((object: Json) => ({ in: plural, object })),
  );
  const counted = { metadata: { name: 'made', namespace: 'shop' }, status: { result: 'Counted' } };
  const pages = {
    '/apis/authentication.k8s.io/v1/selfsubjectreviews': {
      status: { userInfo: { username: 'bob' } },
    },
  };
  const transport = new CannedTransport(
    [...objects, { in: 'healingapprovals', object: counted }],
    [],
    pages,
  );
  for (const command of [
    ['explain', factsOn(stage).incident!.metadata.name],
    ['approve', status().action],
  ]) {
    const { out } = await runPlugin(transport, [...command, '-n', 'shop']);
    expect(out).toMatch(/Not confirmed.*Reason: ".*urgent/s);
    expect(out).not.toContain('\x1b[2J');
  }
});

it.each([
  ['raise-limit:deployment/web/app/memory', 'raise'],
  ['undo:deployment/web', 'undo'],
])('cures by %s although nothing points to it', async (entry, step) => {
  const stage = await trialStage({
    others: ['front', 'db'],
    policy: { actions: steps().filter(({ name }) => name === step) },
    prepare: ({ server }: RevertStage) => installProposers(server),
    adjust: ({ spec: { template } }: Json) => {
      const [container] = template.spec.containers;
      // The simulated kubelet resizes only pods with both limits.
      container.resources.limits.cpu = '500m';
      container.volumeMounts = [{ name: 'settings', mountPath: '/etc/web' }];
      template.spec.volumes = [{ name: 'settings', configMap: { name: 'web' } }];
    },
  });
  onTestFinished(() => stage.kill());
  const traffic = await withTraffic(stage);
  if (step === 'undo') {
    stage.edit({ LOG: 'b' });
    await stage.run(1_000);
  }
  const isCured = () => step === 'undo' && stage.get(MAPS).data.LOG === 'a';
  traffic.respond = ({ limits }) => ({ fails: limits.memory === '256Mi' && !isCured() });
  await (await stage.run(120, () => stage.incident)).run(30);
  expect(stage.records).toEqual([]);
  const status = propose(stage, entry);
  await stage.run(120, () => status()?.action);
  expect(status()).toMatchObject({ result: 'Accepted' });
  await stage.decide();
  expect(status()).toMatchObject({ verdict: 'Effective' });
});

/** An edit of the ConfigMap makes the new pods crash. */
const misconfigured = async (policy: Json, isChecked = true) => {
  const prepare = ({ server }: RevertStage) => isChecked && installProposers(server);
  const stage = await RevertStage.healthy({ policy, prepare });
  onTestFinished(() => stage.kill());
  stage.edit({ URL: BAD });
  stage.restartPods();
  return stage.run(180, () => stage.incident?.changes);
};

it('adds its note to a request of Homeostat for the same fix', async () => {
  const stage = await (await misconfigured({})).asked();
  const status = propose(stage, 'undo:deployment/web', { proposer: 'alice' });
  await stage.run(15);
  const action = stage.records[0].metadata.name;
  expect([stage.records.length, stage.incident.proposals]).toMatchObject([1, [{ action }]]);
  await stage.decide();
  expect(status()).toMatchObject({ action, verdict: 'Effective' });
});

it('refuses every proposal without the admission policy', async () => {
  const stage = await misconfigured({}, false);
  const status = propose(stage, 'person');
  await stage.run(5);
  expect([status().reason, stage.incident.proposals]).toEqual(['ProposerUnchecked', undefined]);
});

it('only simulates in mode DryRun', async () => {
  const { stage, restartOf } = await stuck('pooler', { mode: 'DryRun' });
  const status = propose(stage, restartOf('pooler'));
  await stage.run(900, () => status()?.verdict);
  expect([status(), stage.changed]).toMatchObject([{ verdict: 'Simulated' }, []]);
});

it('runs an automatic fix although a model has requested the same', async () => {
  const chart = (value: string) => {
    const settings = configMap('api', { URL: value });
    return [settings, deployment('api', '1', [settings])];
  };
  const actions = [{ name: 'undo', revert: { healthyFor: '20s' }, waive: ['UndoesDeploy'] }];
  const prepare = ({ server }: RevertStage) => [installWaivers(server), installProposers(server)];
  const stage = await installed(chart(GOOD), { prepare, policy: { actions } });
  // Homeostat waits until the new pod has had its time to start.
  await upgrade(stage, chart(BAD)).run(180, () => stage.incident);
  propose(stage, 'undo:deployment/api');
  await stage.asked();
  await stage.run(600, () => stage.action.phase === 'Succeeded');
  expect(stage.records.map(({ spec, status }) => [spec.mode, Boolean(status.actedAt)])).toEqual([
    ['Approve', false],
    ['Auto', true],
  ]);
});

it('writes nothing without approval, and requests nothing outside the menu, whatever is proposed', async () => {
  const { stage } = await stuck('db', { actions: steps({ waive: WAIVABLE_REASONS }) });
  installWaivers(stage.server);
  const menu = menuOf(factsOn(stage));
  const entries = fc.oneof(
    { weight: 8, arbitrary: fc.constantFrom(...menu.map(({ id }) => id)) },
    { weight: 1, arbitrary: fc.constantFrom('undo:deployment/docs', 'restart:pod/other', 'evict') },
  );
  const text = fc.string({ unit: 'binary', minLength: 1, maxLength: 20 });
  const fields = fc.record({ sentence: text, source: text, advice: text }, { requiredKeys: [] });
  const requested = new Set<string>();
  const before = stage.writes.length;
  const property = fc.asyncProperty(entries, fields, async (entry, more) => {
    const status = propose(stage, entry, more);
    await stage.run(15, () => status() && status().reason !== 'Pending');
    const fix = menu.find(({ id }) => id === entry)?.fix;
    const own = factsOn(stage).actions.filter(({ spec }) => spec.proposal);
    for (const action of own) {
      expect([action.spec.mode, fix && doesTheSame(action, fix)]).toEqual(['Approve', true]);
      requested.add(action.spec.workload.name);
    }
    if (!menu.some(({ id }) => id === entry)) expect(status().result).toBe('Refused');
    const writes = stage.writes.slice(before);
    expect(
      writes.filter(({ group, resource }) => group !== 'homeostat.dev' && resource !== 'secrets'),
    ).toEqual([]);
    // Makes room for the next one.
    for (const { metadata } of own) stage.server.remove(ours('healingactions'), metadata);
    for (const { metadata } of stage.server.peek(PROPOSALS))
      stage.server.remove(PROPOSALS, metadata);
    await stage.run(1);
  });
  await fc.assert(property, { numRuns: 25, endOnFailure: true });
  expect(requested.size).toBeGreaterThan(1);
});
