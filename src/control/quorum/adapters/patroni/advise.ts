// SPDX-License-Identifier: Apache-2.0
/** The commands that users are given. `patronictl` asks before it changes anything. */
import { MAX_ADVICE, type ManualStep, manualStepsSchema } from '../../../../api/replication.ts';
import { shellQuoted } from '../../../../base/domain/text/shell-quote.ts';
import { layoutOf } from '../../../../kubernetes/objects/stores/patroni-layout.ts';
import { atStakeFor } from '../../../../theory/replication/at-stake.ts';
import type { MemberReport, ReplicationProbe } from '../../../../theory/replication/probe.ts';
import type { Diagnosis, ReplicatedGroup } from '../replication.ts';
import { REFUSALS } from './write-refusals.ts';

const NOTHING = 'Nothing.';

const commandsOf = (group: ReplicatedGroup, seenScope: string | undefined) => {
  const layout = layoutOf(group);
  const scope = seenScope ?? layout.scope ?? group.name;
  const container = layout.container === '' ? [] : ['-c', layout.container];
  const kubectl = (...words: readonly string[]): string =>
    ['kubectl', '-n', group.namespace, ...words].map(shellQuoted).join(' ');
  return {
    kubectl,
    logs: (pod: string) => kubectl('logs', pod, ...container, '--tail', '100'),
    exec: (pod: string, ...words: readonly string[]) =>
      kubectl('exec', pod, ...container, '--', ...words),
    dump: (pod: string) =>
      `${kubectl('exec', pod, ...container, '--', 'pg_dumpall', '-U', 'postgres')} > ${shellQuoted(`${pod}.sql`)}`,
    patronictl: (pod: string, verb: string, ...words: readonly string[]) =>
      kubectl('exec', '-it', pod, ...container, '--', 'patronictl', verb, scope, ...words),
    labelOf: (name: string) => {
      const pod = group.pods.find((each) => each.name === name);
      return pod && layout.primaryLabelOf(pod);
    },
  };
};

type Commands = ReturnType<typeof commandsOf>;

const switchover = (run: Commands, primary: string, { probe, conditions }: Diagnosis) => {
  const { safety, successor } = probe.handover;
  const to = probe.members.find(
    ({ name, mayLead, isSynchronous }) =>
      conditions.get(name) === 'CaughtUp' && mayLead && (successor === 'named' || isSynchronous),
  )?.name;
  if (to === undefined) return [];
  const candidate = successor === 'chosen' ? ['--force'] : ['--candidate', to];
  const atStake = atStakeFor(probe, primary);
  const lost =
    safety === 'lossless'
      ? undefined
      : `The writes that ${to} has not received, if it is cut from ${primary} by then. Patroni reports success even so.`;
  return {
    purpose: `Hand over from ${primary} to ${successor === 'chosen' ? 'the standby that is furthest ahead' : to}. Writes stop for some seconds, or for up to a minute just after a cut.`,
    command: run.patronictl(primary, 'switchover', '--leader', primary, ...candidate),
    loses: atStake ? `${lost ?? 'No acknowledged write.'} But ${atStake}.` : (lost ?? NOTHING),
  };
};

const forStopped = (run: Commands, name: string): readonly ManualStep[] => [
  {
    purpose: `Have Patroni write the replication settings of ${name} again.`,
    command: run.patronictl(name, 'reload', name),
    loses: NOTHING,
  },
  {
    purpose: `If that does not help, and no NetworkPolicy keeps it from the primary, restart PostgreSQL on ${name}.`,
    command: run.patronictl(name, 'restart', name, '--role', 'replica'),
    loses: 'No data. Its connections are closed.',
  },
  {
    purpose: `If PostgreSQL's log on ${name} says that a WAL segment has been removed, copy the data to it again.`,
    command: run.patronictl(name, 'reinit', name),
    loses: `All data on ${name}, which serves no reads until the copy is complete. Nothing that the primary has.`,
  },
];

const forReplaced = (run: Commands, { name, role }: MemberReport): readonly ManualStep[] => {
  const label = run.labelOf(name);
  const unlabel = label && {
    purpose: `Take ${name} out of the Services that select the primary. Open connections stay.`,
    command: run.kubectl('label', 'pod', name, `${label}-`),
    loses: NOTHING,
  };
  const stop = [
    {
      purpose: `Save the data of ${name}, which may have writes that the new primary lacks.`,
      command: run.dump(name),
      loses: NOTHING,
    },
    {
      purpose: `Stop ${name}, so that it comes back as a replica.`,
      command: run.kubectl('delete', 'pod', name),
      loses: `Every write that ${name} has acknowledged since it was replaced.`,
    },
  ];
  return [...(unlabel ? [unlabel] : []), ...(role === 'primary' ? stop : [])];
};

/** It still renews its lease, so a failover would not help. It accepts no connections, so SQL cannot end a client. */
const forStopping = (run: Commands, { name }: MemberReport): readonly ManualStep[] => [
  {
    purpose: `${name} is shutting down, and waits until each replication client has confirmed all WAL. List the clients, and stop each consumer that is no member, or end its walsender with \`kill PID\` in the pod. Patroni then continues.`,
    command: run.exec(name, 'pgrep', '-af', 'walsender'),
    loses: NOTHING,
  },
  {
    purpose:
      'If there is no such client, find out what else it waits for, such as a checkpoint or `archive_command`.',
    command: run.logs(name),
    loses: NOTHING,
  },
];

const withoutPrimary = (
  run: Commands,
  { members, authority, failoverObstacle, isFailoverDue }: ReplicationProbe,
): readonly ManualStep[] => {
  const holder = members.find(({ name }) => authority.kind === 'named' && name === authority.name);
  if (holder?.isStopping) return forStopping(run, holder);
  const pod = members.find(({ answer, reachesStore }) => answer === 'ok' && reachesStore)?.name;
  if (pod === undefined) return [];
  if (failoverObstacle !== undefined)
    return [
      {
        purpose:
          'Patroni is paused. If the maintenance is over, let it start or replace the primary.',
        command: run.patronictl(pod, 'resume'),
        loses: 'If it fails over, the writes that the new primary has not received.',
      },
    ];
  if (isFailoverDue)
    return [
      {
        purpose: `Find out why ${holder?.name ?? 'the primary'} does not serve, for example because its volume is full. It still holds the lease: Patroni fails over by itself after \`ttl\`, or after \`primary_start_timeout\` if PostgreSQL does not start.`,
        command: run.logs(holder?.name ?? pod),
        loses: NOTHING,
      },
    ];
  return [
    {
      purpose: 'Find out why Patroni promotes no replica.',
      command: run.logs(pod),
      loses: NOTHING,
    },
    {
      purpose: 'If the old primary cannot come back, promote the replica that is furthest ahead.',
      command: run.patronictl(pod, 'failover'),
      loses: 'Every write that the chosen replica has not received, even in synchronous mode.',
    },
  ];
};

const withoutStandby = (run: Commands, { members }: ReplicationProbe): readonly ManualStep[] =>
  members.map(({ name, writeRefusal }) =>
    writeRefusal === undefined
      ? {
          purpose: `Find out why ${name} is no synchronous standby. Commits continue once there is one.`,
          command: run.logs(name),
          loses: NOTHING,
        }
      : {
          purpose:
            'If no standby can come back soon, let the primary commit alone. Where an operator manages Patroni, change the setting there.',
          command: run.patronictl(name, 'edit-config', '--set', 'synchronous_mode_strict=false'),
          loses: `Every write from then on, if the volume of ${name} is lost before a standby is back.`,
        },
  );

const allowWrites = (run: Commands, probe: ReplicationProbe): readonly ManualStep[] => {
  const { name = '', writeRefusal } = probe.members.find((each) => each.writeRefusal) ?? {};
  const step = (purpose: string, ...words: readonly string[]) => ({
    purpose,
    command: run.exec(name, ...words),
    loses: NOTHING,
  });
  const sql = (purpose: string, text: string) =>
    step(purpose, 'psql', '-U', 'postgres', '-c', text);
  switch (writeRefusal) {
    case REFUSALS.connections:
      return [
        step(
          'See which clients hold the connections, and stop them or shrink their pools. Raising `max_connections` needs a restart, and after a failover they would fill the new primary.',
          'pgrep',
          '-af',
          '^postgres: ',
        ),
      ];
    case REFUSALS.disk:
      return [
        step(
          'Find the full volume, and expand its PersistentVolumeClaim. Never delete files in `pg_wal`. Do not restart PostgreSQL: it may not start again.',
          'df',
          '-h',
        ),
        sql(
          'See whether an inactive replication slot keeps old WAL. So does an `archive_command` that fails.',
          'SELECT slot_name, active, restart_lsn FROM pg_replication_slots',
        ),
      ];
    case REFUSALS.readOnly:
      return [
        sql(
          'See where it is set, and remove it there: with `patronictl edit-config` for postgresql.conf, or ALTER SYSTEM for postgresql.auto.conf. If your clients override it on purpose, give Homeostat a login that does too.',
          'SELECT setting, source, sourcefile FROM pg_settings WHERE name = $$default_transaction_read_only$$',
        ),
        sql('See whether it is set for a database or role.', '\\drds'),
      ];
    default:
      return withoutStandby(run, probe);
  }
};

const stepsFor = (
  group: ReplicatedGroup,
  diagnosis: Diagnosis,
  seenScope?: string,
): readonly ManualStep[] => {
  const { verdict, probe, conditions } = diagnosis;
  const run = commandsOf(group, seenScope);
  if (probe.doubt !== undefined) return [];
  const storeless = probe.members
    .filter(({ reachesStore }) => reachesStore === false)
    .map(({ name }) => ({
      purpose: `Find out why ${name} does not reach Patroni's store, for example because of a NetworkPolicy. Do not restart it: PostgreSQL would stay down.`,
      command: run.logs(name),
      loses: NOTHING,
    }));
  if (verdict === 'NoPrimary') return [...withoutPrimary(run, probe), ...storeless];
  if (verdict === 'WritesRefused') return allowWrites(run, probe);
  const having = (...wanted: readonly string[]) =>
    probe.members.filter(({ name }) => wanted.includes(conditions.get(name) ?? ''));
  const primary = having('Primary')[0]?.name;
  const isPartition = verdict === 'Partial' || verdict === 'Isolated';
  const stopped = having('Stuck', 'Disconnected').filter(({ reachesStore }) => reachesStore);
  const network = {
    purpose:
      verdict === 'Isolated'
        ? 'Find what cuts the primary from its replicas. Do not restart it or fail over: it alone has the latest writes.'
        : 'Find what cuts the members apart. A restart does not help.',
    command: run.kubectl('describe', 'networkpolicies'),
    loses: NOTHING,
  };
  const movesLeader =
    verdict === 'Healthy' ||
    (verdict === 'Partial' && having('Cut').some(({ reachesStore }) => reachesStore));
  return [
    ...storeless,
    ...probe.members
      .filter(({ isDown }) => isDown)
      .map(({ name }) => ({
        purpose: `Find out why PostgreSQL does not start on ${name}, for example because of a wrong setting, a full volume, or a NetworkPolicy that keeps it from the primary.`,
        command: run.logs(name),
        loses: NOTHING,
      })),
    isPartition ? network : [],
    movesLeader && primary !== undefined ? switchover(run, primary, diagnosis) : [],
    ...having('Replaced').map((member) => forReplaced(run, member)),
    ...(verdict === 'NotReplicating' ? stopped.map(({ name }) => forStopped(run, name)) : []),
  ].flat();
};

const isHarmful = ({ loses }: ManualStep): number => Number(loses !== NOTHING);

/** Lists the steps for a diagnosis, the most harmless first. One that the status has no room for is left out. */
export const advise: typeof stepsFor = (group, diagnosis, seenScope) =>
  stepsFor(group, diagnosis, seenScope)
    .filter((step) => manualStepsSchema.safeParse([step]).success)
    .toSorted((a, b) => isHarmful(a) - isHarmful(b))
    .slice(0, MAX_ADVICE);
