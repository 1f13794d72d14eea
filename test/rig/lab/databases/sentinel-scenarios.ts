// SPDX-License-Identifier: Apache-2.0
// S1 to S5 last until someone acts. The others are planned, or the Sentinels mend them.
import { readFile, writeFile } from 'node:fs/promises';
import { onMember, waitSlowly } from './group.ts';
import { installOperator, uninstallOperator } from './lab.ts';
import { killOperator, untilSaid } from './operator.ts';
import { MEMBERS } from './pods.ts';
import type { Cast, Scenario } from './scenario.ts';
import {
  createSentinel,
  MASTER_NAME,
  SENTINEL,
  SERVER,
  type SentinelGroup,
  type SentinelLayout,
} from './sentinel.ts';

type Step = (group: SentinelGroup, cast: Cast) => Promise<unknown>;
type Scenarios = Readonly<Record<string, Scenario<SentinelGroup>>>;
type Program = SentinelLayout['program'];

const of =
  (
    program: Program,
    announces: SentinelLayout['announces'],
    defaults: SentinelLayout['defaults'] = 'lab',
  ) =>
  (...where: Parameters<Scenario['create']>) =>
    createSentinel(...where, { program, announces, defaults });

const isolate: Step = ({ pods }, { primary, replica, other }) =>
  pods.cut(primary, [replica, other]);

/** The pod comes back, and waits. */
const killPrimary: Step = async ({ pods }, { primary }) => {
  await pods.hold(primary);
  await pods.replace(primary, 'kill');
};

const successorOf = (group: SentinelGroup, { replica, other }: Cast) =>
  waitSlowly('the Sentinels have failed over', async () => {
    const command = `SENTINEL GET-MASTER-ADDR-BY-NAME ${MASTER_NAME}`;
    const named = await Promise.all([replica, other].map((n) => group.ask(n, SENTINEL, command)));
    for (const member of [replica, other]) {
      const address = await group.addressOf(member);
      if (named.every((each) => (each as string[])[0] === address)) return member;
    }
    return undefined;
  });

const returnAsPrimary: Step = async (group, cast) => {
  await killPrimary(group, cast);
  await successorOf(group, cast);
  await group.startWith(cast.primary, cast.primary);
};

const restartAsReplicas: Step = async ({ pods, startWith }, { primary }) => {
  for (const member of MEMBERS) await pods.hold(member);
  await Promise.all(MEMBERS.map((member) => pods.replace(member, 'delete')));
  await writeFile(pods.file(primary, 'as-replica'), '');
  for (const member of MEMBERS) await startWith(member, primary);
};

/** Twice the primary's Sentinel comes back with a new file, at an address that is gone soon after; then at its own. */
const replaceSentinel: Step = async ({ pods, ask }, { primary, replica, other }) => {
  const fresh = await readFile(pods.file(primary, 'sentinel.fresh'), 'utf8');
  const unused = (host: number) => pods.lab.address.clusterCidr.replace(/0\.0\/16$/, `200.${host}`);
  for (const address of [unused(1), unused(2), await pods.host(primary)]) {
    await pods.signal(primary, /\[sentinel\]/, 'SIGSTOP');
    await writeFile(
      pods.file(primary, 'sentinel.conf'),
      `${fresh}sentinel announce-ip ${address}\n`,
    );
    await pods.signal(primary, /\[sentinel\]/, 'SIGKILL');
    await waitSlowly('the others know the new Sentinel', async () => {
      const id = String(await ask(primary, SENTINEL, 'SENTINEL MYID'));
      const command = `SENTINEL SENTINELS ${MASTER_NAME}`;
      const known = await Promise.all([replica, other].map((n) => ask(n, SENTINEL, command)));
      return known.every((peers) => JSON.stringify(peers).includes(id));
    });
  }
};

/** Makes the member that has just been killed the primary again, at its new address. */
const rebuild: Step = async ({ startWith, addressOf, ask }, { primary, replica, other }) => {
  await startWith(primary, primary);
  await waitSlowly('the primary runs', () => ask(primary, SERVER, 'PING'));
  const address = await addressOf(primary);
  for (const member of [replica, other]) {
    await ask(member, SENTINEL, `SENTINEL REMOVE ${MASTER_NAME}`);
    await ask(member, SENTINEL, `SENTINEL MONITOR ${MASTER_NAME} ${address} ${SERVER} 2`);
  }
  for (const member of [replica, other])
    await ask(member, SERVER, `REPLICAOF ${address} ${SERVER}`);
};

const faultsOf = (program: Program): Scenarios => ({
  [`S1-${program}`]: {
    what: 'a replica is cut from the primary',
    create: of(program, program === 'valkey' ? 'names' : 'services'),
    stages: [
      {
        inflict: ({ pods }, { primary, replica }) => pods.cut(primary, [replica]),
        seconds: 130,
        verdict: 'Partial',
      },
    ],
    harm: 'stale reads',
    ...(program === 'valkey' && { does: ['Move'], promotions: 1 }),
  },
  [`S2-${program}`]: {
    what: 'the primary is cut from both others',
    create: of(program, program === 'valkey' ? 'services' : 'names'),
    stages: [{ inflict: isolate, seconds: 180, verdict: 'TwoPrimaries' }],
    harm: 'lost writes',
    mayLose: true,
    does: ['Fence'],
    savesAtLeast: 0.8,
    promotions: 1,
  },
  [`S3-${program}`]: {
    what: 'after a failover the former primary starts as a primary that only its own Sentinel knows',
    create: of(program, 'pods'),
    stages: [{ inflict: returnAsPrimary, seconds: 100, verdict: 'TwoPrimaries' }],
    mend: ({ pods }, { primary }) => pods.replace(primary, 'delete'),
    harm: 'lost writes',
    mayLose: true,
    does: ['Fence'],
    promotions: 1,
    restarts: ['primary'],
  },
  [`S4-${program}`]: {
    what: 'all start as replicas',
    create: of(program, program === 'valkey' ? 'pods' : 'services'),
    stages: [{ inflict: restartAsReplicas, seconds: 100, verdict: 'NoPrimary' }],
    mend: ({ ask }, { primary }) => ask(primary, SERVER, 'REPLICAOF NO ONE'),
    harm: 'outage',
    promotions: 1,
    restarts: ['primary', 'replica', 'other'],
  },
  [`S5-${program}`]: {
    what: 'dead Sentinels still count, and then the primary is lost',
    create: of(program, 'pods'),
    stages: [
      { inflict: replaceSentinel, seconds: 60, verdict: 'CannotFailOver' },
      { inflict: killPrimary, seconds: 90, verdict: 'NoPrimary' },
    ],
    mend: rebuild,
    harm: 'outage',
    restarts: ['primary'],
  },
});

export const SENTINEL_FAULTS: Scenarios = { ...faultsOf('redis'), ...faultsOf('valkey') };

const killed = (create: Scenario<SentinelGroup>['create']): Scenario<SentinelGroup> => ({
  what: 'the primary is lost, and the Sentinels replace it',
  create,
  stages: [{ inflict: killPrimary, seconds: 100 }],
  mend: ({ pods }, { primary }) => pods.release(primary),
  mayLose: true,
  promotions: 1,
  restarts: ['primary'],
});

/** With the charts' default timers and settings. */
export const CHART_FAULTS: Scenarios = {
  'S1-bitnami': { ...SENTINEL_FAULTS['S1-valkey']!, create: of('valkey', 'names', 'bitnami') },
  // No fence is possible in the first of the three minutes, since nothing has replaced the primary yet.
  'S2-bitnami': {
    ...SENTINEL_FAULTS['S2-redis']!,
    create: of('redis', 'names', 'bitnami'),
    savesAtLeast: 0.5,
  },
  'killed-bitnami': killed(of('redis', 'names', 'bitnami')),
  'killed-redis-ha': killed(of('redis', 'services', 'redis-ha')),
  'S1-redis-ha': { ...SENTINEL_FAULTS['S1-redis']!, create: of('redis', 'services', 'redis-ha') },
  'S2-redis-ha': {
    what: 'the primary is cut from both others, and stops accepting writes by itself',
    create: of('redis', 'services', 'redis-ha'),
    stages: [{ inflict: isolate, seconds: 180, verdict: 'TwoPrimaries' }],
    harm: 'lost writes',
    mayLose: true,
    promotions: 1,
  },
};

const eventsOf = (program: Program): Scenarios => ({
  [`failover-${program}`]: {
    what: 'a planned failover',
    create: of(program, 'services'),
    stages: [
      {
        inflict: ({ ask }, { primary }) =>
          ask(
            primary,
            SENTINEL,
            `SENTINEL FAILOVER ${MASTER_NAME}${program === 'valkey' ? ' COORDINATED' : ''}`,
          ),
        seconds: 60,
      },
    ],
    mayLose: program === 'redis',
    promotions: 1,
  },
  [`rolling-update-${program}`]: {
    what: 'a rolling update',
    create: of(program, program === 'valkey' ? 'services' : 'names'),
    stages: [{ inflict: ({ pods }) => pods.rollOut(), seconds: 60 }],
    mayLose: true,
    promotions: 1,
    restarts: ['primary', 'replica', 'other'],
  },
});

export const SENTINEL_EVENTS: Scenarios = {
  ...eventsOf('redis'),
  ...eventsOf('valkey'),
  'full-sync': {
    what: 'a replica copies all data again, slowly',
    create: of('redis', 'pods'),
    stages: [
      {
        inflict: async ({ ask, addressOf }, { primary, replica }) => {
          await ask(primary, SERVER, 'CONFIG SET rdb-key-save-delay 40000000');
          await ask(replica, SERVER, 'REPLICAOF NO ONE');
          await ask(replica, SERVER, `REPLICAOF ${await addressOf(primary)} ${SERVER}`);
        },
        seconds: 60,
      },
    ],
    promotions: 1,
  },
  'primary-as-replica': {
    what: 'the named primary alone restarts as a replica',
    create: of('valkey', 'services'),
    stages: [
      {
        inflict: async ({ pods, addressOf }, { primary }) => {
          const file = pods.file(primary, 'server.conf');
          await writeFile(file, `replicaof ${await addressOf(primary)} ${SERVER}\n`, { flag: 'a' });
          await pods.signal(primary, /-server \S*:6379/, 'SIGKILL');
        },
        seconds: 75,
      },
    ],
    mayLose: true,
    promotions: 1,
    restarts: ['primary'],
  },
};

const untilFenced = (group: SentinelGroup, member: number) =>
  waitSlowly('the former primary is fenced', async () => {
    const { isFenced } = await onMember(group, member, (session) => session.state());
    return isFenced;
  });

const interrupted = { mayLose: true, does: ['Fence'], promotions: 1, isExclusive: true } as const;

/** These need a policy. */
export const INTERRUPTIONS: Scenarios = {
  'operator-killed': {
    ...interrupted,
    what: 'S2, and the operator is killed when it has recorded the fence, when the fence holds, and when it is due to end',
    create: of('redis', 'pods'),
    stages: [
      {
        inflict: async (group, cast) => {
          await isolate(group, cast);
          await untilSaid(group, 'a fence is recorded', (said) => said.memberChanges?.length);
          await killOperator(group.pods.lab);
          await untilFenced(group, cast.primary);
        },
        seconds: 25,
      },
      { inflict: ({ pods }) => killOperator(pods.lab), seconds: 25 },
    ],
    mend: async (group, { primary }) => {
      await waitSlowly('the former primary is a replica', async () => {
        const { isPrimary } = await onMember(group, primary, (session) => session.state());
        return !isPrimary;
      });
      await killOperator(group.pods.lab);
    },
  },
  uninstalled: {
    ...interrupted,
    what: 'S2, and the chart is uninstalled during the fence',
    create: of('valkey', 'names'),
    stages: [
      {
        inflict: async (group, cast) => {
          await isolate(group, cast);
          await untilFenced(group, cast.primary);
          // As a Sentinel does whenever it changes a server's role.
          await group.ask(cast.primary, SERVER, 'CONFIG REWRITE');
          await uninstallOperator(group.pods.lab);
          const { isFenced } = await onMember(group, cast.primary, (session) => session.state());
          if (isFenced || (await group.hasFenceOnDisk(cast.primary)))
            throw new Error('the uninstall has left the fence behind');
        },
        seconds: 0,
      },
    ],
    mend: async (group, { primary }) => {
      await waitSlowly('the former primary is a replica', async () => {
        const { isPrimary } = await onMember(group, primary, (session) => session.state());
        return !isPrimary;
      });
      await installOperator(group.pods.lab);
    },
  },
};
