// SPDX-License-Identifier: Apache-2.0
// Who is woken by what.
import { afterEach, expect, it } from 'vitest';
import type { Evidence } from '../../../../src/base/domain/evidence/evidence.ts';
import { byUrgency, incidentRow } from '../../../../src/console/views/incident-row.ts';
import { nextProblems } from '../../../../src/control/healing/diagnose/faults/problems.ts';
import { impactLevelOf } from '../../../../src/control/incidents/impact-level.ts';
import { parseIncident } from '../../../../src/kubernetes/objects/parse-incident.ts';
import { INCIDENTS, MINUTE, Night, TAKEN } from '../../../model/night.ts';

const url = 'http://receiver.test';
const ON_CALL = { name: 'pager', minSeverity: 'error' };
const PAGER = { ...ON_CALL, pagerduty: { url, routingKey: 'k'.repeat(32) } };

let night: Night;
afterEach(() => night.stop());

const begin = (receiver: object): void => {
  night = new Night();
  night.sendTo([receiver]);
  night.lead();
};
const now = () => new Date(night.clock.wallMs()).toISOString();
const fault = (detector: string, status: object = {}, { name = 'a', state = 'Firing' } = {}) => {
  const problems = [
    { workload: 'web', workloadUid: 'web', detector, state, lastTransitionTime: now() },
  ];
  night.say(name, { state: 'Open', reason: 'NoRemedy', problems, ...status }, 'web', {
    detector,
    since: now(),
  });
};
const ready = (count: number, more: object = {}) => ({
  outage: {
    workload: 'web',
    reason: 'NotReady',
    message: '',
    ready: count,
    desired: 3,
    nodes: [],
    ...more,
  },
});
/** Each event, with the number of its alert. */
const events = (): readonly string[] => {
  const keys = [...new Set(night.bodies().map((each) => each.dedup_key))];
  return night
    .bodies()
    .map((each) => `${each.payload?.severity ?? 'resolve'} ${keys.indexOf(each.dedup_key)}`);
};

it.each<[string, object, [string, string, number][]]>([
  ['Unavailable', ready(0), [['Outage', 'critical', 0]]],
  ['Unavailable', ready(3, { service: 'web' }), [['Outage', 'critical', 0]]],
  ['Unavailable', ready(2), []],
  ['ErrorRate', {}, [['Failing', 'error', 0]]],
  ['ErrorRate', { reason: 'DryRunPassed' }, [['Failing', 'error', 0]]],
  ['ErrorRate', { reason: 'NotConfident' }, [['Failing', 'error', 120]]],
  ['ErrorRate', { state: 'Mitigating', reason: 'Verifying' }, [['Failing', 'error', 900]]],
  ['Latency', {}, []],
])('%s with %j pages as [impact, severity, seconds]: %j', async (detector, status, pages) => {
  begin(PAGER);
  const startMs = night.clock.monoMs();
  fault(detector, status);
  await night.clock.advance(20 * MINUTE);
  const seconds = night.posts.map(({ atMs }) => 20 * Math.floor((atMs - startMs) / 20_000));
  expect(
    night
      .bodies()
      .map(({ payload }, at) => [
        payload.custom_details.impact_level,
        payload.severity,
        seconds[at],
      ]),
  ).toEqual(pages);
});

it.each(['Clear', 'Unknown'])('pages nobody for an outage that is %s', async (state) => {
  begin(PAGER);
  fault('Unavailable', ready(0), { state });
  await night.clock.advance(20 * MINUTE);
  expect(events()).toEqual([]);
});

it('pages for a leak only once it has killed, and lists it below an older outage', async () => {
  begin(PAGER);
  night.say('leak', { state: 'Open', reason: 'AwaitingApproval' });
  night.ask('leak');
  await night.clock.advance(MINUTE);
  expect(events()).toEqual([]);
  const counts = {
    count: 1,
    pods: 1,
    oomKills: 1,
    crashes: 0,
    replacements: 0,
    replacementsAfterKill: 0,
  };
  night.say('leak', { occurrences: { ...counts, lastKilledAt: now(), lastSeenAt: now() } });
  await night.clock.advance(MINUTE);
  expect(events()).toEqual(['error 0']);
  fault('Unavailable', { ...ready(0), openedAt: '2001-01-01T00:00:00Z' }, { name: 'outage' });
  const rows = night.server
    .all(INCIDENTS)
    .map((each) =>
      incidentRow(parseIncident(each)!, [], { nowMs: night.clock.wallMs(), medium: 'screen' }),
    );
  expect(rows.sort(byUrgency).map(({ name }) => name)).toEqual(['outage', 'leak']);
});

const STORY = [
  () => fault('ErrorRate'),
  () => night.ask('a'),
  () => fault('Unavailable', ready(0)),
  () => fault('Unavailable', ready(1)),
  () => fault('Unavailable', ready(0)),
  () => night.ask('a', 'Failed'),
  () => night.close('a', 'Escalated'),
  () => night.close('a'),
];
const play = async (): Promise<void> => {
  for (const step of STORY) {
    step();
    await night.clock.advance(MINUTE);
    night.lead();
    // What follows within ten minutes only updates the alert.
    await night.clock.advance(11 * MINUTE);
  }
};
const PAGES = [
  'error 0',
  'error 1',
  'resolve 0',
  'critical 2',
  'resolve 1',
  'critical 3',
  'resolve 2',
  'resolve 3',
];

it('pages again for a later request, a worse impact and an escalation', async () => {
  begin(PAGER);
  await play();
  expect(events()).toEqual(PAGES);
});

it.each(PAGES.flatMap((_, at) => [[at, 'lost'] as const, [at, 'crash'] as const]))(
  'opens and resolves the same alerts if event %i ends as: %s',
  async (at, trouble) => {
    begin(PAGER);
    night.answer = () => {
      if (night.posts.length !== at + 1) return TAKEN;
      return trouble === 'crash'
        ? new Promise(() => undefined)
        : { kind: 'failed', message: 'ECONNRESET', retryAfterMs: null };
    };
    await play();
    expect([...new Set(events())]).toEqual(PAGES);
    expect([...new Set(events().toReversed())]).toEqual(PAGES.toReversed());
  },
);

it('triggers for an escalation, a request and its failure', async () => {
  begin(PAGER);
  for (const phase of [null, 'AwaitingApproval', 'Failed'] as const) {
    fault('Latency', phase === 'AwaitingApproval' ? {} : { state: 'Escalated' });
    if (phase !== null) night.ask('a', phase);
    await night.clock.advance(2 * MINUTE);
  }
  expect(night.bodies().filter(({ payload }) => payload)).toHaveLength(3);
});

it('rates an outage of a caller that is part of the Incident of a degraded callee', async () => {
  begin({ name: 'chat', minImpact: 'Outage', webhook: { url } });
  let problems: ReturnType<typeof nextProblems> = [];
  const levels = [];
  for (const count of [1, 0, 1]) {
    const subject = { pod: { uid: '' }, workload: { name: 'front', uid: 'front' } };
    const evidence: unknown = { detector: 'Unavailable', subject, symptom: {}, ...ready(count) };
    problems = nextProblems(
      problems,
      [evidence as Evidence],
      () => ({ state: 'Firing' }),
      night.clock.wallMs(),
    );
    fault('Unavailable', { ...ready(2), problems });
    await night.clock.advance(MINUTE);
    levels.push(impactLevelOf(parseIncident(night.server.all(INCIDENTS)[0]!)!, 0));
  }
  expect([levels, night.posts.length]).toEqual([['Degraded', 'Outage', 'Degraded'], 1]);
});

it('routes by minImpact', async () => {
  begin({ name: 'chat', minImpact: 'Failing', webhook: { url } });
  for (const count of [2, 0]) {
    fault('Unavailable', ready(count));
    await night.clock.advance(MINUTE);
  }
  expect(night.bodies()).toMatchObject([{ impactLevel: 'Outage', severity: 'critical' }]);
});

it.each([
  ['Latency', 'shop'],
  ['ErrorRate', 'bank'],
])('pages once for errors that follow from %s in another namespace', async (detector, group) => {
  begin(PAGER);
  fault(detector, {}, { name: 'bank/b' });
  fault('ErrorRate', { reason: 'Inhibited', foldedInto: 'bank/b' });
  await night.clock.advance(MINUTE);
  expect(night.bodies()).toMatchObject([{ payload: { group } }]);
});

it('fires the critical alert of Alertmanager until the outage is known to be over', async () => {
  begin({ ...ON_CALL, alertmanager: { url } });
  const firing = [];
  for (const state of ['Firing', 'Unknown', 'Clear']) {
    const harm = state === 'Clear' ? { recoveredAt: now() } : {};
    fault('Unavailable', { ...ready(0), harm }, { state });
    await night.clock.advance(2 * MINUTE);
    const alerts: { labels: { severity: string }; endsAt: string }[] = night.bodies().at(-1);
    firing.push(
      alerts.some(({ labels, endsAt }) => labels.severity === 'critical' && endsAt > now()),
    );
  }
  expect(firing).toEqual([true, true, false]);
});

const expectKill = async (receiver: object) => {
  begin({ name: 'team', ...receiver });
  night.say('leak', { state: 'Open', reason: 'PDBBlocked' });
  await night.clock.advance(5 * MINUTE);
  const before = night.posts.length;
  night.say('leak', { expectedKill: { pod: 'web-1', time: now(), message: 'a budget refuses' } });
  await night.clock.advance(20 * MINUTE);
  return () => night.bodies().slice(before);
};

it.each([{ minSeverity: 'error' }, { types: ['Asked', 'Escalated'] }])(
  'tells %j once of an expected kill, and still of a later escalation',
  async (routing) => {
    const sent = await expectKill({ ...routing, webhook: { url } });
    expect(sent()).toMatchObject([{ severity: 'error' }]);
    expect(JSON.stringify(sent())).toContain('OOM kill of pod web-1');
    night.say('leak', { state: 'Escalated', reason: 'Recurrence' });
    await night.clock.advance(20 * MINUTE);
    expect(sent()).toHaveLength(2);
  },
);

it('keeps an alert firing while a kill is expected', async () => {
  const sent = await expectKill({ alertmanager: { url } });
  expect(sent().at(-1)).toMatchObject([
    { labels: { severity: 'error' }, annotations: { escalation: 'KillExpected' } },
  ]);
});
