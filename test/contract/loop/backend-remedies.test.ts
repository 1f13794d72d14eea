// SPDX-License-Identifier: Apache-2.0
// The restart of a backend or of one replica, under the recommended policy and without traces.
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { RECOMMENDED_POLICY } from '../../../tools/generate/recommended-policy.ts';
import { say } from '../../model/people.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { backendStage } from './backend-stage.ts';

const NO_SLOTS = 'FATAL: sorry, too many clients already';
const { targets, triggers, actions } = parse(readFileSync(RECOMMENDED_POLICY.path, 'utf8')).spec;

const recommended = async (options: Json = {}) => {
  const own = await backendStage({ ...options, policy: { targets, triggers, actions } });
  const { cluster } = own.stage;
  /** Makes `web` fail until the present pod of a backend is gone. */
  const stick = (name: string, line = '', isLogged = line !== ''): void => {
    const [old] = cluster.podsOf(name);
    own.faults['web'] = () => (cluster.podsOf(name).includes(old!) ? line : undefined);
    if (isLogged) own.faults[name] = (pod) => (pod === old ? line : undefined);
  };
  return { ...own, stick };
};

it('restarts the store that is named, and says what that costs', async () => {
  const { stage, stick, requests } = await recommended();
  const clients = stage.cluster.podsOf('web');
  stick('db', NO_SLOTS);
  const { spec } = (await stage.asked()).records[0];
  expect(spec.trial).toMatchObject({ suspicion: 'StuckStore', client: { name: 'web' } });
  expect(spec.approvalReason).toContain('PersistentVolumeClaim rows');
  await stage.decide();
  expect([requests(), stage.action.trial.verdict]).toEqual([
    ['try-restart db Succeeded'],
    'Better',
  ]);
  expect(stage.cluster.podsOf('web')).toEqual(clients);
});

it('goes from the client to its proxy, and then to the store, if nothing names one', async () => {
  const { stage, stick, requests } = await recommended({ hasPooler: true });
  stick('db');
  for (let turn = 0; turn < 3; turn += 1) await (await stage.asked()).decide();
  expect(requests()).toEqual([
    'try-restart web Undone',
    'try-restart pooler Failed',
    'try-restart db Succeeded',
  ]);
});

it('skips a client that someone has restarted in vain', async () => {
  const { stage, stick, diagnoses, requests } = await recommended({ hasPooler: true });
  stick('pooler');
  (await stage.run(45)).restartPods();
  await stage.asked();
  expect(diagnoses()).toMatchObject([{ restart: { check: 'FailsCallers' } }]);
  await stage.decide();
  expect(requests()).toEqual(['try-restart pooler Succeeded']);
});

it('restarts a named store although the failures were first counted after a restart of its client', async () => {
  const { stage, stick, requests } = await recommended();
  stage.restartPods();
  await stage.run(10);
  stick('db', NO_SLOTS);
  await stage.run(240, () => stage.records.length > 0 && stage.action?.phase);
  expect(requests()).toEqual(['try-restart db AwaitingApproval']);
});

it.each([
  [true, 'Succeeded', 'Better'],
  [false, 'Failed', 'NotBetter'],
])(
  'judges by a client that is not Ready (the restart helps: %s)',
  async (helps, phase, verdict) => {
    const { stage, faults, stick } = await recommended();
    stick('db', NO_SLOTS);
    const fails = faults['web']!;
    faults['web'] = (pod) => {
      const line = helps ? fails(pod) : NO_SLOTS;
      pod.process!.failsProbesMs = line ? 0 : Infinity;
      return line;
    };
    await (await stage.asked()).decide();
    expect(stage.records).toMatchObject([
      {
        spec: { workload: { name: 'db' }, cause: { type: 'Unavailable' } },
        status: { phase, trial: { verdict } },
      },
    ]);
  },
);

it('restarts no store once its client is Ready again', async () => {
  const { stage, faults, stick } = await recommended();
  const fail = (sinceMs: number) => {
    for (const { process } of stage.cluster.podsOf('web')) process!.failsProbesMs = sinceMs;
  };
  stick('db', NO_SLOTS);
  fail(0);
  await stage.asked();
  fail(Infinity);
  Object.assign(faults, { web: undefined, db: undefined });
  await stage.run(5);
  say(stage.server, stage.records[0]);
  await stage.run(150, () => stage.action.finishedAt);
  expect(stage.action).toMatchObject({ phase: 'Blocked', reason: 'SignalCleared' });
});

it('withdraws the request for a client once its backend is named', async () => {
  const { stage, stick, requests } = await recommended();
  stick('db');
  await stage.asked();
  stick('db', NO_SLOTS);
  await stage.run(120, () => stage.records.length > 1 && stage.action?.phase);
  expect(requests()).toEqual(['try-restart web Blocked', 'try-restart db AwaitingApproval']);
});

it('leaves a store alone while it recovers, and while a migration runs', async () => {
  const { stage, faults, stick, diagnoses, requests } = await recommended();
  const metadata = { namespace: 'shop', name: 'migrate-x7k2p' };
  const status = { phase: 'Running', containerStatuses: [{ name: 'app', state: { running: {} } }] };
  const spec = { restartPolicy: 'Never', containers: [{ name: 'app', image: 'web:1' }] };
  stage.server.put(PODS, { apiVersion: 'v1', kind: 'Pod', metadata, spec, status });
  stick('db', NO_SLOTS);
  await stage.run(240, () => stage.incident?.state === 'Escalated');
  expect(stage.incident).toMatchObject({ state: 'Escalated', reason: 'TargetBusy' });
  faults['db'] = () => `${NO_SLOTS}\nFATAL: the database system is in recovery mode`;
  await stage.run(90, () => diagnoses()[0].restart.verdict !== 'MayHelp');
  stage.server.remove(PODS, metadata);
  await stage.run(30);
  expect([diagnoses()[0].restart.check, requests()]).toEqual(['StoreRecovering', []]);
});

it('warns of an error that only the client logs, and then tries no backend', async () => {
  const { stage, faults, requests } = await recommended();
  faults['web'] = () => 'ERROR: prepared statement "s7" does not exist';
  await (await stage.asked()).decide();
  await stage.run(60);
  expect(stage.records[0].spec.trial.errorClass).toBe('BadStatement');
  expect(stage.records[0].spec.approvalReason).toContain('a rejected statement');
  expect(requests()).toEqual(['try-restart web Undone']);
});

it.each([
  'ERROR: column "price" of relation "items" does not exist',
  'ERROR: relation "items" does not exist',
  "ERROR GetItem: Error 1054 (42S22): Unknown column 'price' in 'SELECT'",
  "ERROR GetItem: Error 1146 (42S02): Table 'shop.items' doesn't exist",
  "ERROR SqlException: Invalid column name 'price'",
])('restarts no client that might create what its database lacks: %s', async (line) => {
  const { stage, faults, diagnoses, requests } = await recommended();
  faults['web'] = () => line;
  await stage.run(240, () => stage.records.length > 0);
  expect(requests()).toEqual([]);
  expect(diagnoses()).toMatchObject([
    { restart: { verdict: 'CannotHelp', check: 'SchemaDiffers' } },
  ]);
});

it('withdraws the request for a client once it logs a missing column', async () => {
  const { stage, faults, stick, requests } = await recommended();
  stick('db');
  await stage.asked();
  faults['web'] = () => "ERROR Unknown column 'price' in 'field list'";
  await stage.run(120, () => stage.action.finishedAt);
  expect(requests()).toEqual(['try-restart web Blocked']);
});

it('restarts the one replica that misses a column, since the others work with that schema', async () => {
  const { stage, faults, requests } = await recommended();
  const [, bad] = stage.cluster.podsOf('web');
  faults['web'] = (pod) => (pod === bad ? 'ERROR: column "price" does not exist' : undefined);
  await (await stage.asked()).decide();
  expect(requests()).toEqual(['try-restart web Succeeded']);
  expect(stage.records[0].spec.approvalCase.reasons).toContain('Migration');
});

it('stops the bad one of two pods first, and keeps the other', async () => {
  const options = { replicas: 2, strategy: { type: 'Recreate' } };
  const { stage, faults, requests } = await recommended(options);
  const [good, bad] = stage.cluster.podsOf('web');
  faults['web'] = (pod) => (pod === bad ? 'ERROR database disk image is malformed' : undefined);
  await (await stage.asked()).decide();
  expect(requests()).toEqual(['try-restart web Succeeded']);
  expect([good, bad].map((pod) => stage.cluster.podsOf('web').includes(pod!))).toEqual([
    true,
    false,
  ]);
});

it('restarts a frozen store first, which logs nothing', async () => {
  const usualCores = { web: () => 0.1, db: () => 0.1 };
  const { stage, stick, cores, requests } = await recommended({ usualCores });
  const [old] = stage.cluster.podsOf('db');
  stick('db', 'ERROR timeout expired while waiting for the database', false);
  cores['db'] = (pod) => (pod === old ? 0 : 0.1);
  await (await stage.asked()).decide();
  expect(requests()).toEqual(['try-restart db Succeeded']);
});

it("offers the user's rule for an error that no restart ends", async () => {
  const rule = { triggers: ['errors'], mode: 'Auto', restartWorkload: {} };
  const own = ['NoSpace', 'ReadOnly'].map((cause) => ({
    ...rule,
    name: cause.toLowerCase(),
    causes: [cause],
  }));
  const policy = { targets, triggers, actions: [...actions, ...own] };
  const { stage, faults, requests } = await backendStage({ policy });
  faults['db'] = () => 'ERROR:  cannot execute UPDATE in a read-only transaction';
  faults['web'] = faults['db'];
  await stage.asked();
  expect(requests()).toEqual(['readonly web AwaitingApproval']);
});

it.each([
  [
    'pgbouncer/pgbouncer#140',
    'pooler',
    'psql: ERROR:  no more connections allowed (max_client_conn)',
    'WARNING C-0x55d0: (nodb)/(nouser)@10.0.0.7:41234 Pooler Error: no more connections allowed (max_client_conn)',
    ['pooler Succeeded'],
  ],
  ['pgbouncer/pgbouncer#1019', 'pooler', '', '', ['web Undone', 'pooler Succeeded']],
  [
    'pgbouncer/pgbouncer#1284',
    'pooler',
    'ERROR: query_wait_timeout',
    'WARNING C-0x55d0: app/app@10.0.0.7:41234 pooler error: query_wait_timeout',
    ['pooler Succeeded'],
  ],
  [
    'appwrite/appwrite#6968',
    'db',
    'PHP Fatal error: Uncaught PDOException: SQLSTATE[HY000] [1040] Too many connections',
    '',
    ['db Succeeded'],
  ],
  [
    'spotahome/redis-operator#139',
    'db',
    'ERROR MISCONF Redis is configured to save RDB snapshots, but it is currently not able to persist on disk.',
    '1:M 03 Jan 2027 09:00:00.000 # Failed opening the RDB file dump.rdb (in server root dir /data) for saving: Permission denied',
    [],
  ],
])('handles the report %s', async (_, name, ofClient, ofBackend, expected) => {
  const { stage, faults, stick, requests } = await recommended({ hasPooler: name === 'pooler' });
  const [old] = stage.cluster.podsOf(name);
  stick(name, ofClient, false);
  if (ofBackend) faults[name] = (pod) => (pod === old ? ofBackend : undefined);
  for (const _turn of expected) await (await stage.asked()).decide();
  await stage.run(120);
  expect(requests()).toEqual(expected.map((each) => `try-restart ${each}`));
});
