// SPDX-License-Identifier: Apache-2.0
// The commands for remedies that can lose data, and that Homeostat therefore leaves to users. Pure.
import type { ManualStep } from '../../../../api/replication.ts';
import { shellQuoted } from '../../../../base/domain/text/shell-quote.ts';
import { locate, type Process } from '../../../../kubernetes/objects/stores/sentinel-layout.ts';
import { atStakeFor } from '../../../../theory/replication/at-stake.ts';
import { isMissedByAll } from '../../../../theory/replication/plan.ts';
import type { Diagnosis, ReplicatedGroup } from '../replication.ts';
import type { Answers } from './answers.ts';
import { looksOriginal } from './at-stake.ts';
import { coordinatorOf } from './coordinator.ts';
import { instancesOf, type Members, membersOf, type View } from './members.ts';
import { agreementOf, countsDeadPeers, hasCandidate } from './votes.ts';
import { writeRefusalOf } from './write-refusals.ts';

interface Context extends Members, Diagnosis {
  readonly group: ReplicatedGroup;
  readonly named: string | undefined;
  /** The Sentinels that agree, or else all. */
  readonly voters: readonly [View, ...View[]];
}

/** Stands for the variable of a loop over pods. */
const EACH = '"$pod"';

const run = (context: Context, pod: string, process: Process, ...words: string[]): string => {
  const { group, servers, sentinels } = context;
  const { port, container } = locate(group, process);
  const [known] = (process === 'server' ? servers : sentinels).values();
  const [server] = servers.values();
  const files = Object.entries(server?.tlsFiles ?? {}).filter(([, path]) => path !== '');
  const tls = ['--tls', ...files.flatMap(([option, path]) => [`--${option}`, path])];
  const rest = [
    ...(container === undefined ? [] : ['-c', container]),
    '--',
    `${known?.program.name ?? 'redis'}-cli`,
    '-p',
    String(port),
    ...(group.target.serverName === undefined ? [] : tls),
    ...(known?.hasLogin ? ['--askpass'] : []),
    ...words,
  ];
  const at = `-n ${shellQuoted(group.namespace)} ${pod === EACH ? pod : shellQuoted(pod)}`;
  return `kubectl exec ${known?.hasLogin ? '-it ' : ''}${at} ${rest.map(shellQuoted).join(' ')}`;
};

const forEach = (pods: readonly string[], ...commands: string[]): string =>
  `for pod in ${pods.map(shellQuoted).join(' ')}; do ${commands.join('; ')}; done`;

/** The address under which the Sentinels know a server, so that they do not count it twice. */
const addressOf = ({ voters, podOf, group }: Context, pod: string): [string, string] => {
  const known = voters
    .flatMap(instancesOf)
    .find((each) => podOf(each) === pod && !each.flags.includes('sentinel'));
  const host = known?.host ?? group.pods.find(({ name }) => name === pod)?.host ?? pod;
  return [host, String(known?.port ?? locate(group, 'server').port)];
};

const handOver = (context: Context): readonly ManualStep[] => {
  const { named, probe, voters } = context;
  if (named === undefined || probe.inProgress !== undefined) return [];
  const isCoordinated = probe.handover.safety === 'lossless';
  // Unlike a plain failover, it needs the Sentinels' votes.
  if (isCoordinated && probe.cannotFailOver !== undefined) return [];
  const asked = isCoordinated ? coordinatorOf(context, probe, named) : named;
  const failover = run(context, asked, 'sentinel', 'SENTINEL', 'FAILOVER', voters[0].name);
  const purpose = `Hand over from ${named} to a replica that the Sentinel chooses.`;
  const atStake = atStakeFor(probe, named);
  return isCoordinated
    ? [
        {
          purpose,
          command: `${failover} COORDINATED`,
          loses: atStake ? `Not known, because ${atStake}.` : 'Nothing. Writes pause meanwhile.',
        },
      ]
    : [
        {
          purpose: `${purpose} Stop the clients' writes first.`,
          command: failover,
          loses: `Every write that ${named} accepts until the Sentinels demote it, about 10 seconds later.${atStake ? ` Also, ${atStake}.` : ''}`,
        },
      ];
};

const save = (context: Context, pod: string): ManualStep => ({
  purpose: `Save the data of ${pod} in its container, and copy the file out, if you need the writes that only it has.`,
  command: run(context, pod, 'server', '--rdb', '/tmp/replaced.rdb'),
  loses: 'Nothing.',
});

const demote = (context: Context, pod: string, named: string): ManualStep => ({
  purpose: `Make ${pod} a replica of ${named}, which the majority of the Sentinels names. They do this themselves once they know and reach it.`,
  command: run(context, pod, 'server', 'REPLICAOF', ...addressOf(context, named)),
  loses: atStakeFor(context.probe, pod)
    ? `All data of ${pod}, of which ${named} may have none.`
    : `Every write that ${pod} has accepted and ${named} lacks.`,
});

const follow = (context: Context, pods: readonly string[], primary: string): ManualStep => ({
  purpose: `Point ${pods.join(', ')} at ${primary}.`,
  command: forEach(pods, run(context, EACH, 'server', 'REPLICAOF', ...addressOf(context, primary))),
  loses: `Whatever they have and ${primary} lacks.`,
});

const promote = (context: Context, pod: string): ManualStep => ({
  purpose: `Make ${pod} the primary. First compare the members' positions and DBSIZE, and make sure that no previous primary still runs.`,
  command: run(context, pod, 'server', 'REPLICAOF', 'NO', 'ONE'),
  loses: `Whatever another member has and ${pod} lacks: all data, if ${pod} is empty.`,
});

const monitor = (context: Context, pod: string, when: string): ManualStep => {
  const { sentinels, voters } = context;
  const [{ name, quorum }] = voters;
  const words = ['MONITOR', name, ...addressOf(context, pod), String(quorum)];
  return {
    purpose: `${when} have the Sentinels monitor ${pod}.`,
    command: forEach(
      [...sentinels.keys()],
      run(context, EACH, 'sentinel', 'SENTINEL', 'REMOVE', name),
      run(context, EACH, 'sentinel', 'SENTINEL', ...words),
    ),
    loses:
      'No data, but their settings for this primary: restore `auth-pass`, `down-after-milliseconds` and the others with SENTINEL SET.',
  };
};

/** For Sentinels that know none of the present addresses. */
const rebuild = (context: Context): readonly ManualStep[] => {
  const { servers } = context;
  const rank = ([, { role, offset }]: [string, { role: string; offset: string }]): number =>
    role === 'primary' ? Number.MAX_VALUE : Number(offset);
  const [best, ...others] = [...servers].toSorted((a, b) => rank(b) - rank(a)).map(([pod]) => pod);
  if (best === undefined) return [];
  return [
    promote(context, best),
    ...(others.length > 0 ? [follow(context, others.toSorted(), best)] : []),
    monitor(context, best, 'Then'),
  ];
};

const findPrimary = (context: Context): readonly ManualStep[] => {
  const { named = '', servers, voters } = context;
  if (context.probe.isFailoverDue)
    return [
      {
        purpose: `Wait for the Sentinels, which fail over by themselves after \`down-after-milliseconds\` (${voters[0].downAfterMs}). This shows their progress.`,
        command: run(context, voters[0].pod, 'sentinel', 'SENTINEL', 'MASTER', voters[0].name),
        loses: 'Nothing.',
      },
    ];
  if (servers.get(named)?.role === 'replica') return [promote(context, named)];
  const able = voters.find(hasCandidate);
  if (able === undefined) return rebuild(context);
  return [
    {
      purpose:
        'Promote a replica without a vote, once you are sure that the primary is down. Repeat it if it is rejected. Do not run SENTINEL RESET now: the Sentinels would forget the replicas.',
      command: run(context, able.pod, 'sentinel', 'SENTINEL', 'FAILOVER', able.name),
      loses: 'The writes that had not reached that replica.',
    },
  ];
};

const forgetDeadSentinels = (context: Context): readonly ManualStep[] => {
  const { voters } = context;
  const pods = voters.filter((view) => countsDeadPeers(view, context)).map(({ pod }) => pod);
  if (pods.length === 0) return [];
  const pattern = voters[0].name.replace(/[*?[\\]/g, '\\$&');
  const reset = run(context, EACH, 'sentinel', 'SENTINEL', 'RESET', pattern);
  return [
    {
      purpose:
        'Have each Sentinel in turn forget the Sentinels that no longer exist. Run it only while the primary is up.',
      command: forEach(pods, reset, 'sleep 30'),
      loses:
        'No data. If the primary fails meanwhile, a Sentinel that was just reset knows no replica.',
    },
  ];
};

const reconnect = (context: Context): readonly ManualStep[] => {
  const { named, conditions, servers, podOf } = context;
  const astray = [...servers]
    .filter(([pod]) => ['Stuck', 'Disconnected'].includes(conditions.get(pod) ?? ''))
    .filter(([, { follows = '' }]) => podOf({ host: follows }) !== named)
    .map(([pod]) => pod);
  return named === undefined || astray.length === 0 ? [] : [follow(context, astray, named)];
};

/** The Sentinels come first, or they would undo the change of the servers. */
const reinstate = (context: Context, pod: string): readonly ManualStep[] => [
  monitor(context, pod, `If ${pod} has the right data, and once the other pods reach it,`),
  follow(
    context,
    [...context.servers.keys()].filter((name) => name !== pod),
    pod,
  ),
];

const compare = (context: Context, pods: readonly string[], purpose: string): ManualStep => ({
  purpose,
  command: forEach(pods, run(context, EACH, 'server', 'INFO', 'keyspace')),
  loses: 'Nothing.',
});

const withoutAgreement = (context: Context): readonly ManualStep[] => {
  const pods = [...context.servers].flatMap(([pod, { role }]) => (role === 'primary' ? pod : []));
  return [
    compare(
      context,
      pods,
      'Find out which primary has the right data. After saving the others, point all Sentinels at it with SENTINEL REMOVE and MONITOR, and then the servers with REPLICAOF.',
    ),
    ...pods.map((pod) => save(context, pod)),
  ];
};

const keepOnePrimary = (context: Context): readonly ManualStep[] => {
  const { named = '', probe, servers } = context;
  const primary = servers.get(named);
  if (primary === undefined) return withoutAgreement(context);
  const replaced = probe.members.flatMap(({ name, isReplaced }) => (isReplaced ? name : []));
  const disputed = [...servers].filter(([pod]) => replaced.includes(pod) && atStakeFor(probe, pod));
  if (disputed.length === 0)
    return replaced.flatMap((pod) => [save(context, pod), demote(context, pod, named)]);
  const [original] = disputed.find(([, server]) => looksOriginal(server, primary)) ?? [];
  return [
    ...[...replaced, named].map((pod) => save(context, pod)),
    compare(
      context,
      [...replaced, named],
      `Find out which primary has the right data: ${named} may have started empty.`,
    ),
    ...(original
      ? reinstate(context, original)
      : replaced.map((pod) => demote(context, pod, named))),
  ];
};

const FULL = {
  remedy:
    'Stop the clients that hold too many connections, or raise `maxclients`. This command needs a free connection too.',
  section: 'clients',
  override: undefined,
};

const allowWrites = (context: Context): readonly ManualStep[] => {
  const pod = context.probe.members.find(({ writeRefusal }) => writeRefusal)?.name;
  if (pod === undefined) return [];
  const server = context.servers.get(pod);
  const { remedy, section, override } = (server && writeRefusalOf(server)) ?? FULL;
  const inspect = {
    purpose: remedy,
    command: run(context, pod, 'server', 'INFO', section),
    loses: 'Nothing.',
  };
  if (override === undefined) return [inspect];
  return [
    inspect,
    {
      purpose: `If that takes too long, let ${pod} accept writes anyway. Restore the setting afterwards.`,
      command: run(context, pod, 'server', 'CONFIG', 'SET', ...override.setting),
      loses: override.loses,
    },
  ];
};

const restoreData = (context: Context): readonly ManualStep[] => [
  compare(
    context,
    [...context.servers.keys()],
    'See what is left: the replicas copy the primary within seconds. Restore a backup, or let the clients write the data again. To prevent it, use `appendonly yes` on a PersistentVolumeClaim.',
  ),
];

const REMEDIES: Partial<Record<Diagnosis['verdict'], (context: Context) => readonly ManualStep[]>> =
  {
    Healthy: handOver,
    Partial: (context) =>
      [...context.conditions].some(
        ([name, condition]) => condition === 'Cut' && !isMissedByAll(context.probe.members, name),
      )
        ? handOver(context)
        : [],
    WritesRefused: allowWrites,
    DataLost: restoreData,
    TwoPrimaries: keepOnePrimary,
    NoPrimary: findPrimary,
    NotReplicating: reconnect,
    CannotFailOver: forgetDeadSentinels,
  };

export const adviceFor = (
  answers: Answers,
  group: ReplicatedGroup,
  diagnosis: Diagnosis,
): readonly ManualStep[] => {
  const members = membersOf(answers, group);
  const { authority, majority } = agreementOf(members);
  const [first, ...others] = majority.length > 0 ? majority : members.views;
  if (first === undefined) return [];
  const named = authority.kind === 'named' ? authority.name : undefined;
  const context: Context = { ...members, ...diagnosis, group, named, voters: [first, ...others] };
  return REMEDIES[diagnosis.verdict]?.(context) ?? [];
};
