// SPDX-License-Identifier: Apache-2.0
/** What a policy says of a database whose members vote: `quorum` of a target, its triggers and its actions. */
import { z } from 'zod';
import { namesOf } from '../base/domain/reasons/actions.ts';
import { recoverQuorum, replaceMember } from './repair.ts';
import { durationFrom } from './scalars.ts';

/** Where a target names no port. */
export const CLIENT_PORT = 2379;
/** Where `moveLeader` names no cooldown. */
export const MOVE_COOLDOWN = '15m';
/** Where `steer` names no delay. */
export const HEALTHY_DELAY = '10s';

/**
 * How each database keeps its members in agreement. `consensus`: a majority confirms each write. `lease`: a primary holds
 * a lease elsewhere. `async`: watchers vote on a primary that does not wait for its replicas.
 */
export const SYSTEM_KINDS = { etcd: 'consensus', patroni: 'lease', sentinel: 'async' } as const;

const port = z.int32().min(1).max(65_535).optional();

const WITHOUT_SYSTEM = 'leave `quorum` out, and write a rule with a `runbook` on its alerts';

/** Schema of `targets[].quorum`. */
export const quorumTargetSchema = z.object({
  system: z
    .enum(namesOf(SYSTEM_KINDS), {
      error: ({ input }) =>
        input === undefined
          ? undefined
          : `must be one of ${namesOf(SYSTEM_KINDS).join(', ')}; for another database, ${WITHOUT_SYSTEM}`,
    })
    .describe(
      `The database system: \`etcd\`, \`patroni\` for PostgreSQL, or \`sentinel\` for Redis and Valkey with a Sentinel in each pod. Members of etcd and Patroni must have the names of their pods. For another database, ${WITHOUT_SYSTEM}.`,
    ),
  managedBy: z
    .string()
    .min(1)
    .max(253)
    .optional()
    .describe(
      'Another manager of the members, such as an operator. If set, repairs are prepared but never run. A controller that owns the StatefulSet counts even if it is not named here.',
    ),
  port: port.describe(
    `Client port of each pod, or that of Patroni's REST API. Defaults to ${CLIENT_PORT} for etcd. For the others it is found in the pod template.`,
  ),
  sentinelPort: port.describe(
    "For `sentinel`: the port of each pod's Sentinel. By default it is found in the pod template.",
  ),
  clusterName: z
    .string()
    .min(1)
    .max(253)
    .optional()
    .describe(
      "Patroni's `scope`, or the name under which the Sentinels monitor the primary. Needed only if it is ambiguous.",
    ),
  allowWithoutFailover: z
    .boolean()
    .optional()
    .describe(
      'For `patroni` and `sentinel`: lets replicas be restarted, added and removed under the verdict CannotFailOver, if all have caught up. The primary is still not stopped. Defaults to false.',
    ),
  readMetrics: z
    .boolean()
    .optional()
    .describe("No effect. The operator always reads etcd's peer metrics."),
  serverName: z
    .string()
    .max(253)
    .regex(/^(\{pod\}|[a-z0-9])[-a-z0-9.]*$/, {
      error: 'must be a DNS name, which may begin with {pod}',
    })
    .optional()
    .describe(
      "Enables TLS: the name in each member's certificate, such as `{pod}.etcd.db.svc`. It is never resolved in DNS.",
    ),
});

/** What a policy says in `targets[].quorum`. */
export type QuorumTarget = z.output<typeof quorumTargetSchema>;

const params = z
  .object({
    cooldown: durationFrom('10s')
      .optional()
      .describe(
        `Minimum time between two leader transfers in one group. A handover before a restart does not delay the transfer for a partition. Defaults to ${MOVE_COOLDOWN}.`,
      ),
  })
  .describe(
    'Transfers leadership of a `quorum` target to a member that has caught up: when a follower is partitioned from the leader only, and before the leader’s pod is restarted. Asynchronous Patroni always needs approval, and Redis is left to you. Needs no trigger.',
  );

/** The action as policies can name it. */
export const moveLeader = { id: 'moveLeader', params } as const;

/** The action that keeps clients off a member, likewise. */
export const steer = {
  id: 'steer',
  params: z
    .object({
      healthyDelay: durationFrom('1s')
        .optional()
        .describe(
          `How long a member must be serving again before it gets clients. Defaults to ${HEALTHY_DELAY}.`,
        ),
      stoppedReplicas: z
        .boolean()
        .optional()
        .describe('No effect. A Patroni replica whose PostgreSQL stays down is always withdrawn.'),
      evictIsolated: z
        .boolean()
        .optional()
        .describe(
          'Also evicts an etcd member that is `Isolated` and withdrawn, which ends the connections that clients keep. At most once for each partition, and only if its pod starts etcd without a script, and its data and membership outlast the pod. Defaults to false.',
        ),
    })
    .describe(
      'Removes a member of a `quorum` target that cannot serve from the Services that select `homeostat.dev/serving: "true"`. Needs no trigger.',
    ),
} as const;

/** The action that stops writes on a previous primary, likewise. */
export const fence = {
  id: 'fence',
  params: z
    .object({
      disconnectClients: z
        .boolean()
        .optional()
        .describe(
          'Also ends the connections that clients keep to that primary, and tells the Sentinel beside it which primary the majority has chosen, unless a sidecar could act on that. Defaults to false.',
        ),
    })
    .describe(
      'Makes a Redis or Valkey primary refuse writes once a majority of the Sentinels has replaced it, until it is a replica again. Needs no trigger.',
    ),
} as const;

/** The action that gets a replica going again, likewise. */
export const reload = {
  id: 'reload',
  params: z
    .object({
      restart: z
        .boolean()
        .optional()
        .describe(
          'Whether to restart PostgreSQL on a `Stuck` replica if the reload did not help. Defaults to true.',
        ),
    })
    .describe(
      'Reloads a Patroni replica that has stopped replicating although it reaches its store and is not cut from its primary. Needs no trigger.',
    ),
} as const;

/** The actions that need a `quorum` target, and no trigger. */
export const GROUP_ACTIONS = [
  moveLeader,
  steer,
  fence,
  reload,
  replaceMember,
  recoverQuorum,
] as const;

/** The actions that only one database has. */
export const SYSTEM_ACTIONS: Readonly<
  Record<QuorumTarget['system'], readonly (typeof GROUP_ACTIONS)[number]['id'][]>
> = { etcd: [replaceMember.id, recoverQuorum.id], patroni: [reload.id], sentinel: [fence.id] };

/** The fields of `quorum` that only some databases have. */
export const FIELD_SYSTEMS = [
  { field: 'sentinelPort', systems: ['sentinel'] },
  { field: 'allowWithoutFailover', systems: ['patroni', 'sentinel'] },
  { field: 'clusterName', systems: ['patroni', 'sentinel'] },
] as const;

/** The triggers that open an Incident on the verdict of a group, the graver first. No action waits for them. */
export const GROUP_TRIGGERS = [
  {
    id: 'QuorumLoss',
    params: z
      .object({})
      .describe(
        'A `quorum` target has lost quorum or cannot commit: NoMajority, Stalled, NoPrimary or WritesRefused. Also if no etcd member serves for a minute, for an unknown reason.',
      ),
  },
  {
    id: 'NetworkPartition',
    params: z
      .object({})
      .describe(
        'Members of a `quorum` target are partitioned from each other: Isolated, Partial, Asymmetric, MinorityView, NoMajority among running members, or TwoPrimaries that cannot reach each other. Also if an etcd member does not serve for a minute, for an unknown reason.',
      ),
  },
  {
    id: 'ReplicationFailure',
    params: z
      .object({})
      .describe(
        'A primary with replicas is at risk of losing writes or serving old data: TwoPrimaries, DataLost, NotReplicating, Lagging or CannotFailOver.',
      ),
  },
] as const;

type Steps = readonly { readonly name: string; readonly [field: string]: unknown }[];

/** Finds the step of a policy that has an action; `null`: there is none that this version can read. */
export const stepOf = <Params>(
  action: { readonly id: string; readonly params: z.ZodType<Params> },
  steps: Steps,
) => {
  const step = steps.find((each) => action.id in each);
  const { data } = action.params.safeParse(step?.[action.id]);
  return step === undefined || data === undefined ? null : { name: step.name, params: data };
};

/** The step of a policy that moves leaders. */
export interface MovingStep {
  readonly name: string;
  readonly params: z.output<typeof params>;
}

/** Finds that step. */
export const movingStepOf = (steps: Steps): MovingStep | null => stepOf(moveLeader, steps);
