// SPDX-License-Identifier: Apache-2.0
/** CronJobs, Jobs and the pods of other controllers, from the objects as the watches keep them to the Incident. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { impactLevelOf } from '../../../src/control/incidents/impact-level.ts';
import { watchedForm } from '../../../src/kubernetes/objects/trimmed.ts';
import { placeOf } from '../../../src/offline/backtest/past-cluster.ts';
import { type Json, timestamp } from '../../soak/cluster/objects.ts';
import { OutageStage } from './outage-stage.ts';

let stage: OutageStage;
beforeEach(() => {
  stage = new OutageStage([
    { name: 'outage', unavailable: {} },
    { name: 'crashes', crashLoop: {} },
  ]);
});
afterEach(() => {
  stage.stop();
  expect(stage.complaints).toEqual([]);
  expect(stage.server.all({ group: 'homeostat.dev', resource: 'healingactions' })).toEqual([]);
});

const ago = (minutes: number) => timestamp(stage.clock.wallMs() - 60_000 * minutes);
const put = (
  kind: string,
  name: string,
  owner: Json,
  { minutes = 9_000, ...fields }: Json,
): Json => {
  const type = { apiVersion: kind.endsWith('Job') ? 'batch/v1' : 'v1', kind };
  const ownerReferences = owner ? [{ ...owner, controller: true }] : [];
  const metadata = {
    namespace: 'shop',
    name,
    uid: name,
    ownerReferences,
    creationTimestamp: ago(minutes),
  };
  stage.server.put(placeOf(type), watchedForm(placeOf(type)).trim({ metadata, ...fields }));
  return { ...type, name, uid: name };
};
const remove = (run: Json) =>
  stage.server.remove(placeOf(run), { namespace: 'shop', name: run.name });
const cron = (spec: Json = {}, status: Json = {}, minutes?: number) =>
  put('CronJob', 'backup', null, { spec: { schedule: '0 0 30 2 *', ...spec }, status, minutes });
/** It began so many minutes ago, and ended a minute later if it has a result. */
const job = (owner: Json, minutes: number, type?: string, spec: Json = {}) => {
  const end = {
    type,
    status: 'True',
    reason: 'BackoffLimitExceeded',
    lastTransitionTime: ago(minutes - 1),
  };
  const name = `run-${Date.parse(ago(minutes))}`;
  return put('Job', name, owner, { spec, status: { conditions: type ? [end] : [] }, minutes });
};
let serial = 0;
const pod = (owner: Json, phase: string, container: Json, restartPolicy = 'Never') =>
  put('Pod', `pod-${++serial}`, owner, {
    spec: { restartPolicy, nodeName: 'node-1', containers: [{ name: 'app' }] },
    status: { phase, containerStatuses: [{ name: 'app', ...container }] },
    minutes: 3,
  });
const killed = () => ({ terminated: { reason: 'OOMKilled', exitCode: 137, finishedAt: ago(1) } });
const crashing = () => ({
  restartCount: 5,
  state: { waiting: { reason: 'CrashLoopBackOff' } },
  lastState: killed(),
});
const NO_IMAGE = { state: { waiting: { reason: 'ErrImagePull' } } };
const OFTEN = { schedule: '*/5 * * * *' };
const other = (kind: string) => ({ apiVersion: 'example.com/v1', kind, name: 'db', uid: 'db' });
const usual = (owner: Json) => [900, 800, 700].map((each) => job(owner, each, 'Complete')) && owner;
const forbidding = () =>
  cron({ ...OFTEN, concurrencyPolicy: 'Forbid' }, { active: [{}], lastScheduleTime: ago(90) });

it.each<[string, string, () => unknown]>([
  ['JobFailed', 'code 137', () => pod(job(cron(), 9, 'Failed'), 'Failed', { state: killed() })],
  ['JobFailed', 'BackoffLimitExceeded', () => job(null, 9, 'Failed')],
  ['JobFailed', 'BackoffLimit', () => remove(job(cron(), 9, 'Failed'))],
  [
    'JobFailed',
    'deleted',
    () => cron({}, { lastScheduleTime: ago(9), lastSuccessfulTime: ago(99) }),
  ],
  ['ImageUnavailable', 'ErrImagePull', () => pod(job(cron(), 3), 'Pending', NO_IMAGE)],
  [
    'QuotaExceeded',
    'quota',
    () =>
      put('Event', 'e', null, {
        involvedObject: job(null, 3),
        reason: 'FailedCreate',
        message: 'exceeded quota',
      }),
  ],
  ['RunTooLong', 'at most', () => job(usual(cron()), 11)],
  ['RunTooLong', 'next runs', () => job(forbidding(), 90)],
  ['RunsPileUp', '3 runs', () => [15, 10, 5].map((each) => job(cron(), each))],
  [
    'RunsPileUp',
    'replaced',
    () =>
      [1, 2, 3, 4]
        .map((each) => job(cron({ concurrencyPolicy: 'Replace' }), each))
        .slice(1)
        .map(remove),
  ],
  ['ScheduleMissed', 'Asia/Tokyo', () => cron({ ...OFTEN, timeZone: 'Asia/Tokyo' })],
])('reports %s: %s', async (reason, words, scene) => {
  scene();
  expect((await stage.run(60)).incidents).toMatchObject([
    {
      status: {
        state: 'Open',
        reason: 'NoRemedy',
        outage: { reason, message: expect.stringContaining(words) },
      },
    },
  ]);
  // Only the operator remembers Jobs that were deleted.
  if (!['BackoffLimit', 'replaced'].includes(words))
    expect((await stage.scan()).problems).toMatchObject([{ reason }]);
  const { status } = stage.incidents[0]!;
  expect(status?.diagnosis?.advice).toMatch(/: kubectl .* -n shop$/);
  expect(JSON.stringify(status)).not.toContain('replicas');
  expect(impactLevelOf(stage.incidents[0]!, stage.clock.wallMs())).toBe('Degraded');
});

it.each<[string, () => unknown]>([
  ['a suspended CronJob', () => job(cron({ ...OFTEN, suspend: true }), 9, 'Failed')],
  ['a resumed CronJob', () => cron({ ...OFTEN, suspend: true }) && cron(OFTEN)],
  ['a new CronJob', () => cron(OFTEN, {}, 0)],
  ['a failure before a success', () => job(cron(), 9, 'Failed') && job(cron(), 5, 'Complete')],
  ['a success whose Job is gone', () => job(cron({}, { lastSuccessfulTime: ago(2) }), 9, 'Failed')],
  [
    'a short TTL',
    () =>
      cron({ jobTemplate: { spec: { ttlSecondsAfterFinished: 0 } } }, { lastScheduleTime: ago(9) }),
  ],
  ['a retry that succeeds', () => pod(job(cron(), 9, 'Complete'), 'Failed', { state: killed() })],
  ['a retry in progress', () => pod(job(null, 3), 'Running', crashing(), 'OnFailure')],
  ['schedules that Forbid skips', () => job(forbidding(), 30)],
  [
    'a run within its deadline',
    () => job(usual(cron()), 30, undefined, { activeDeadlineSeconds: 9_000 }),
  ],
  ['a queued run', () => job(usual(cron()), 30, undefined, { suspend: true })],
  ['a Job that failed long ago', () => job(null, 2_000, 'Failed')],
  ['the Job of a workflow', () => job(other('Workflow'), 9, 'Failed')],
  ['the pod of a CI runner', () => pod(other('Runner'), 'Running', crashing(), 'OnFailure')],
])('opens no Incident for %s', async (name, scene) => {
  scene();
  expect((await stage.run(80)).incidents).toEqual([]);
  // The stage writes no managed fields, which would date the resumption.
  if (name !== 'a resumed CronJob') expect((await stage.scan()).problems).toEqual([]);
});

it('keeps one Incident through further runs, their deletion and a restart, until a run succeeds', async () => {
  const owner = cron();
  for (const _ of [1, 2]) {
    const failed = job(owner, 1, 'Failed');
    await stage.run(45);
    remove(failed);
  }
  stage.restart();
  expect((await stage.run(60)).incidents).toMatchObject([{ status: { state: 'Open' } }]);
  job(owner, 1, 'Complete');
  expect((await stage.run(30)).incidents).toMatchObject([
    { status: { state: 'Resolved', reason: 'SignalCleared' } },
  ]);
});

it('ends the Incident of a Job that succeeds after all', async () => {
  pod(job(null, 3), 'Pending', NO_IMAGE);
  await stage.run(60);
  job(null, 4, 'Complete');
  expect((await stage.run(30)).incidents).toMatchObject([{ status: { reason: 'SignalCleared' } }]);
});

it.each(['Cluster', 'StatefulSet', 'Job'])(
  "names another project's %s in one Incident for its pods",
  async (kind) => {
    for (const _ of [1, 2]) pod(other(kind), 'Running', crashing(), 'Always');
    expect((await stage.run(90)).incidents).toMatchObject([
      {
        spec: { subject: { workload: other(kind) } },
        status: { reason: 'NoRemedy', outage: { reason: 'OOMKilled', desired: 2 } },
      },
    ]);
    expect((await stage.scan()).problems).toMatchObject([
      { workload: { kind }, reason: 'OOMKilled' },
    ]);
  },
);

it('has a scan list a CronJob whose next run has just begun, and date it by its last success', async () => {
  const owner = cron(
    { schedule: '* * * * *' },
    { lastSuccessfulTime: ago(60), lastScheduleTime: ago(0) },
  );
  job(owner, 1, 'Failed');
  put('Pod', 'next', job(owner, 0), {
    spec: { restartPolicy: 'Never' },
    status: { phase: 'Pending' },
    minutes: 0,
  });
  const { problems } = await stage.scan();
  expect(problems).toMatchObject([{ reason: 'JobFailed', since: new Date(ago(59)).toISOString() }]);
});
