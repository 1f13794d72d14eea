// SPDX-License-Identifier: Apache-2.0
// A cause that a lead names gets the restart of its place, or the Incident names the rule that forbids that.
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { RESTART_CHECKS } from '../../../src/base/domain/diagnosis/cause.ts';
import { RECOMMENDED_POLICY } from '../../../tools/generate/recommended-policy.ts';
import { ofLength } from '../../length.ts';
import {
  afterSoundDeploy,
  backendEpisode,
  drawBackends,
  stuckCallsEpisode,
} from '../../soak/backends/draw.ts';
import { badReplica } from '../../soak/backends/events.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { fixOrRule } from '../../soak/oracles/fix-or-rule.ts';
import { play } from '../../soak/play.ts';
import { backendStage } from './backend-stage.ts';

const { targets, triggers, actions } = parse(readFileSync(RECOMMENDED_POLICY.path, 'utf8')).spec;
const policy = { targets, triggers, actions };
const PERMISSION = 'ERROR: permission denied for table items';
const READ_ONLY = 'ERROR: cannot execute UPDATE in a read-only transaction';

it.each(
  ofLength(
    [3, 7, 15, 19],
    Array.from({ length: 52 }, (_, seed) => seed),
  ),
)('has a fix or a rule within 30 s of a named cause (seed %i)', async (seed) => {
  const drawn = drawBackends(seed);
  const episode = { ...drawn, seconds: drawn.events[0]!.atS + 200 };
  const checks = fixOrRule.check({ episode, ...(await play(episode)) } as Json);
  expect(checks.filter(({ result }) => result !== 'passed')).toEqual([]);
});

it('notices a named cause without either', async () => {
  const episode = { ...drawBackends(15), seconds: 480 };
  const run: Json = { episode, ...(await play(episode)) };
  for (const { object } of run.recorder.incidents) if (object.status) object.status.message = '';
  expect(fixOrRule.check(run)).toMatchObject([{ about: 'BackendError', result: 'failed' }]);
});

it.each([
  ['web', PERMISSION],
  ['web', 'ERROR: cached plan must not change result type (SQLSTATE 0A000)'],
  ['pooler', READ_ONLY],
])('asks to restart %s, which keeps the session that the database logs: %s', async (name, line) => {
  const { stage, faults, requests } = await backendStage({ policy, hasPooler: name === 'pooler' });
  Object.assign(faults, { web: () => line, db: () => line });
  await stage.asked();
  expect(requests()).toEqual([`try-restart ${name} AwaitingApproval`]);
});

it.each([
  [false, 'web Undone'],
  [true, 'pooler Failed'],
])('rules a restart out once a new session fails too (pooler: %s)', async (hasPooler, tried) => {
  const { stage, faults, diagnoses, requests } = await backendStage({ policy, hasPooler });
  Object.assign(faults, { web: () => READ_ONLY, db: () => READ_ONLY });
  await (await stage.asked()).decide();
  await stage.run(60);
  expect(requests()).toEqual([`try-restart ${tried}`]);
  expect(diagnoses()).toMatchObject([{ restart: { verdict: 'CannotHelp' } }]);
});

it("does not stop the only pod for a session's error while it still serves", async () => {
  const options = { policy, replicas: 1, strategy: { type: 'Recreate' } };
  const { stage, faults, shares, diagnoses, requests } = await backendStage(options);
  Object.assign(faults, { web: () => READ_ONLY, db: () => READ_ONLY });
  shares['web'] = () => 0.7;
  await stage.run(240, () => diagnoses()[0]?.restart?.check === 'MayNotStart');
  expect([diagnoses()[0].restart.check, requests()]).toEqual(['MayNotStart', []]);
});

it('suspects dead connections if calls to an unknown address hang', async () => {
  const { stage, faults, shares } = await backendStage({ policy });
  faults['web'] = () => 'ERROR Post "http://192.0.2.7:8443/token": context canceled';
  shares['web'] = () => 0.4;
  await stage.run(200, () => stage.records.length > 0);
  expect(stage.records).toMatchObject([
    { spec: { workload: { name: 'web' }, trial: { suspicion: 'StaleConnection' } } },
  ]);
});

it("asks before it restarts unready pods for a session's error, also with a waiver", async () => {
  const step = { name: 'try', restartWorkload: {}, waive: ['TrialRestart'] };
  const own = { targets, triggers, actions: [step], mode: 'Auto' };
  const { stage, faults, requests } = await backendStage({ policy: own });
  Object.assign(faults, { web: () => PERMISSION, db: () => PERMISSION });
  for (const { process } of stage.cluster.podsOf('web')) process!.failsProbesMs = 0;
  await stage.run(200, () => stage.action?.phase);
  expect(requests()).toEqual(['try web AwaitingApproval']);
  expect(stage.records[0].spec.trial.suspicion).toBe('NotReady');
});

it("lets no log line start a restart during a neighbor's outage", async () => {
  const step = { name: 'try', restartWorkload: {}, waive: ['TrialRestart'] };
  const own = { targets, triggers, actions: [step], mode: 'Auto' };
  const { stage, faults, shares, requests } = await backendStage({ policy: own });
  faults['web'] = () => 'ERROR accept: too many open files';
  shares['web'] = () => 0;
  for (const name of ['docs', 'web']) {
    await stage.run(10);
    for (const { process } of stage.cluster.podsOf(name)) process!.failsProbesMs = 0;
  }
  const isOnWeb = (request: string) => request.startsWith('try web');
  await stage.run(150, () => requests().some(isOnWeb));
  expect(requests().filter(isOnWeb)).toEqual([]);
});

it.each([
  ['BusyDatabase', 0.5, policy],
  [
    'NoTarget',
    0,
    { ...policy, targets: [{ name: 'web', kind: 'Deployment', resourceName: 'web' }] },
  ],
] as const)('names the rule %s, and restarts no client instead', async (check, used, own) => {
  const usualCores = { web: () => 0.1, db: () => 0.01 };
  const { stage, faults, cores, diagnoses, requests } = await backendStage({
    policy: own,
    usualCores,
  });
  faults['web'] = () => 'ERROR timeout expired while waiting for the database';
  cores['db'] = () => used;
  await stage.run(200);
  expect(diagnoses()).toMatchObject([{ cause: { name: 'db' }, restart: { check } }]);
  expect(stage.incident.message).toContain(RESTART_CHECKS[check].description);
  expect(requests()).toEqual([]);
});

it('replaces the one bad replica, and does not undo a setting that the others serve with', async () => {
  const drawn = afterSoundDeploy(backendEpisode(11, [badReplica, 'no-files', 'web']), 'setting');
  const services = drawn.services
    .filter(({ role }) => role !== 'backend')
    .map((each) => ({ ...each, calls: [], probesBackend: false }));
  const { recorder } = await play({ ...drawn, services, seconds: drawn.events[0]!.atS + 200 });
  expect(recorder.actions).toMatchObject([{ type: 'restartWorkload', isAutomatic: false }]);
});

it.each(ofLength([4], [1, 4, 5, 7, 11, 12]))(
  'restarts a workload whose calls to an outside service hang (seed %i)',
  async (seed) => {
    const drawn = stuckCallsEpisode(seed);
    const { recorder } = await play({ ...drawn, seconds: drawn.events[0]!.atS + 330 });
    expect(recorder.records.at(-1)?.object).toMatchObject({
      spec: { workload: { name: 'web' }, trial: { suspicion: 'StaleConnection' } },
      status: { trial: { verdict: 'Better' } },
    });
    expect(recorder.requests.size).toBe(1);
  },
);
