// SPDX-License-Identifier: Apache-2.0
// P1 to P6 last until someone acts. The others are planned, or Patroni mends them itself.
import { rejects } from 'node:assert/strict';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { runOrThrow } from '../../toolchain/run-command.ts';
import { waitSlowly, wholeGroup } from './group.ts';
import { approve, saidOf } from './operator.ts';
import { createPatroni, type PatroniGroup, type PatroniLayout } from './patroni.ts';
import { MEMBERS, processesOf } from './pods.ts';
import type { Cast, Scenario } from './scenario.ts';

type Step = (group: PatroniGroup, cast: Cast) => Promise<unknown>;

const POSTMASTER = /^\S*postgres\0-D/;
const PATRONI = /bin\/patroni\0/;

const like =
  (name: PatroniLayout['like'], more: Omit<PatroniLayout, 'like'> = {}) =>
  (...where: Parameters<Scenario['create']>) =>
    createPatroni(...where, { like: name, ...more });

const cutReplica: Step = ({ pods }, { primary, replica }) => pods.cut(primary, [replica]);

/**
 * The replicas lose the leader's address while they cannot apply a setting, and keep an empty `primary_conninfo`.
 * Emptying the lease has the same effect, but the primary may then demote itself.
 */
const emptyConninfo: Step = async ({ pods }, { primary, replica, other }) => {
  const onReplicas = <T>(step: (member: number) => Promise<T>) =>
    Promise.all([replica, other].map(step));
  // Patroni writes this annotation at the end of each cycle.
  const statusOf = async (member: number) =>
    (await pods.pod(member)).metadata.annotations!['status']!;
  const untilNextCycle = async (member: number) => {
    const before = await statusOf(member);
    await waitSlowly('Patroni has run a cycle', async () => (await statusOf(member)) !== before);
  };
  await onReplicas((member) => pods.signal(member, POSTMASTER, 'SIGSTOP'));
  await waitSlowly('the replicas are configured without a primary', async () => {
    const configs = await onReplicas((member) =>
      readFile(pods.file(member, 'pgdata/postgresql.conf'), 'utf8'),
    );
    if (configs.every((config) => !config.includes('application_name='))) return true;
    const status = JSON.stringify({ ...JSON.parse(await statusOf(primary)), conn_url: undefined });
    await pods.lab.must('PATCH', `${pods.core}/pods/${pods.podName(primary)}`, {
      metadata: { annotations: { status } },
    });
    return false;
  });
  await waitSlowly('the primary has restored its address', async () =>
    (await statusOf(primary)).includes('conn_url'),
  );
  // In a whole cycle with the address, Patroni finds the previous setting still in effect, and does not check again.
  await onReplicas((member) => untilNextCycle(member).then(() => untilNextCycle(member)));
  await onReplicas((member) => pods.signal(member, POSTMASTER, 'SIGCONT'));
};

const loseWal: Step = async ({ pods, sql }, { primary, replica }) => {
  await pods.hold(replica);
  await pods.replace(replica, 'delete');
  // Slowly, so that the other replica keeps up.
  for (let segment = 0; segment < 24; segment += 1) {
    await sql(primary, "SELECT pg_logical_emit_message(true, 'lab', ''), pg_switch_wal()");
    await sleep(200);
  }
  await sql(primary, 'CHECKPOINT');
  await sql(primary, 'CHECKPOINT');
  await pods.release(replica);
};

const backUp: Step = async ({ pods }, { primary }) =>
  runOrThrow(join(dirname(pods.lab.programs.patroni), 'pg_basebackup'), [
    `--dbname=host=${await pods.host(primary)} user=standby`,
    `--pgdata=${pods.file(primary, 'backup')}`,
    '--checkpoint=fast',
    '--max-rate=512k',
    '--no-sync',
  ]);

const fillerOf = async ({ pods }: PatroniGroup, member: number) => {
  const { pid } = processesOf(await pods.pod(member)).find(({ command }) => PATRONI.test(command))!;
  // The volume is mounted only in the container, so it is reached through the file system of that process.
  return join('/proc', String(pid), 'root', 'data', 'filler');
};

const DISK_MIB = 120;

const fillDisk: Step = async (group, { primary }) => {
  const expected = () => undefined;
  await writeFile(await fillerOf(group, primary), Buffer.alloc(DISK_MIB << 20)).catch(expected);
  await group
    .sql(primary, "SELECT pg_logical_emit_message(true, 'lab', repeat('x', 30000000))")
    .catch(expected);
};

const fillDiskBesideWal: Step = async (group, { primary }) => {
  await group.sql(primary, 'CREATE TABLE filled (id int); SELECT pg_switch_wal()');
  await group.sql(primary, 'INSERT INTO writes VALUES (-1); CHECKPOINT');
  await writeFile(await fillerOf(group, primary), Buffer.alloc(DISK_MIB << 20)).catch(
    () => undefined,
  );
  await rejects(group.sql(primary, 'INSERT INTO filled VALUES (1)'), { code: '53100' });
};

export const PATRONI_FAULTS: Readonly<Record<string, Scenario<PatroniGroup>>> = {
  P1: {
    what: 'a replica is cut from the primary',
    create: like('zalando'),
    stages: [{ inflict: cutReplica, seconds: 120, verdict: 'Partial' }],
    harm: 'stale reads',
    asks: true,
  },
  'P1-approved': {
    what: 'the same with TLS, and a user approves the switchover',
    create: like('upstream'),
    stages: [
      { inflict: cutReplica, seconds: 110, verdict: 'Partial' },
      { inflict: async (group) => (await saidOf(group)).verdict && approve(group), seconds: 40 },
    ],
    asks: true,
    does: ['Move'],
    promotions: 1,
    restarts: ['primary'],
  },
  'P1-sync': {
    what: 'the same in synchronous mode',
    create: like('upstream', { isSynchronous: true }),
    stages: [{ inflict: cutReplica, seconds: 150, verdict: 'Partial' }],
    harm: 'stale reads',
    does: ['Move'],
    promotions: 1,
    restarts: ['primary'],
  },
  P2: {
    what: 'the replicas keep an empty primary_conninfo',
    // With pg_rewind, Patroni would open a connection, and so wait for the stopped server.
    create: like('zalando', { rewinds: false }),
    stages: [{ inflict: emptyConninfo, seconds: 120, verdict: 'NotReplicating' }],
    mend: ({ post }, { replica, other }) =>
      Promise.all([replica, other].map((member) => post(member, '/reload', {}))),
    harm: 'stale reads',
    does: ['Reload'],
    isCured: true,
  },
  P3: {
    what: 'the WAL that a replica needs is gone',
    create: like('zalando', {
      parameters: { max_slot_wal_keep_size: '16MB', wal_keep_size: '16MB' },
    }),
    stages: [{ inflict: loseWal, seconds: 120, verdict: 'NotReplicating' }],
    mend: ({ post }, { replica }) => post(replica, '/reinitialize', { force: true }),
    harm: 'stale reads',
    does: ['Reload'],
    restarts: ['replica'],
  },
  P4: {
    what: 'a replica is cut from the API server',
    create: like('upstream'),
    stages: [
      {
        inflict: ({ pods }, { replica }) => pods.cutFromApiServer(replica),
        seconds: 120,
        verdict: 'Partial',
      },
    ],
  },
  P5: {
    what: "the primary's Patroni hangs, and PostgreSQL does not",
    create: like('zalando'),
    stages: [
      {
        inflict: ({ pods }, { primary }) => pods.signal(primary, PATRONI, 'SIGSTOP'),
        seconds: 120,
        verdict: 'TwoPrimaries',
      },
    ],
    mend: ({ pods }, { primary }) => pods.signal(primary, PATRONI, 'SIGCONT'),
    harm: 'lost writes',
    mayLose: true,
    promotions: 1,
    restarts: ['primary'],
  },
  P6: {
    what: 'the primary is cut from both replicas',
    create: like('zalando'),
    stages: [
      {
        inflict: ({ pods }, { primary, replica, other }) => pods.cut(primary, [replica, other]),
        seconds: 120,
        verdict: 'Isolated',
      },
    ],
    harm: 'stale reads',
  },
};

export const PATRONI_EVENTS: Readonly<Record<string, Scenario<PatroniGroup>>> = {
  switchover: {
    what: 'a planned switchover',
    create: like('upstream'),
    stages: [
      {
        inflict: ({ post, pods }, { primary, other }) =>
          post(primary, '/switchover', {
            leader: pods.podName(primary),
            candidate: pods.podName(other),
          }),
        seconds: 60,
      },
    ],
    promotions: 1,
    restarts: ['primary'],
  },
  'rolling-update': {
    what: 'a rolling update, which gives each member a new address',
    create: like('upstream'),
    stages: [{ inflict: ({ pods }) => pods.rollOut(), seconds: 60 }],
    promotions: 1,
    restarts: ['primary', 'replica', 'other'],
  },
  'base-backup': {
    what: 'a slow base backup',
    create: like('zalando'),
    stages: [{ inflict: backUp, seconds: 10 }],
  },
  'api-outage': {
    what: 'no member reaches the API server for a minute',
    create: like('zalando'),
    stages: [
      {
        inflict: ({ pods }) => Promise.all(MEMBERS.map((each) => pods.cutFromApiServer(each))),
        seconds: 60,
      },
    ],
    promotions: 1,
    restarts: ['primary'],
  },
  'primary-without-store': {
    what: 'the primary is cut from the API server, and keeps its label',
    create: like('zalando'),
    stages: [{ inflict: ({ pods }, { primary }) => pods.cutFromApiServer(primary), seconds: 90 }],
    mayLose: true,
    promotions: 1,
    restarts: ['primary'],
  },
  'paused-replay': {
    what: 'the replay is paused on a replica',
    create: like('zalando'),
    stages: [
      {
        inflict: ({ sql }, { replica }) => sql(replica, 'SELECT pg_wal_replay_pause()'),
        seconds: 60,
      },
    ],
  },
  'full-disk': {
    what: "the primary's disk is full",
    create: like('zalando', { diskSize: `${DISK_MIB}Mi` }),
    stages: [{ inflict: fillDisk, seconds: 75 }],
    mend: async (group, { primary }) => {
      await group.pods.replace(primary, 'delete');
      await wholeGroup(group);
    },
    mayLose: true,
    promotions: 2,
    restarts: ['primary'],
  },
  'no-space': {
    what: "the primary's disk is full, and it runs on because its WAL file has room",
    create: like('zalando', { diskSize: `${DISK_MIB}Mi` }),
    stages: [{ inflict: fillDiskBesideWal, seconds: 60, verdict: 'WritesRefused' }],
    mend: async (group, { primary }) => rm(await fillerOf(group, primary)),
  },
  'no-store': {
    what: 'all members stay cut from the API server, as by a NetworkPolicy',
    create: like('zalando'),
    stages: [
      {
        inflict: ({ pods }) => Promise.all(MEMBERS.map((each) => pods.cutFromApiServer(each))),
        seconds: 95,
        verdict: 'NoPrimary',
      },
    ],
    promotions: 1,
    restarts: ['primary'],
  },
  'cut-standby': {
    what: 'the synchronous standby is cut from the primary',
    create: like('upstream', { isSynchronous: true }),
    stages: [
      { inflict: ({ pods }, { primary, other }) => pods.cut(primary, [other]), seconds: 120 },
    ],
  },
};
