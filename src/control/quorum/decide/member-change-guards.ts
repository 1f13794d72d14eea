// SPDX-License-Identifier: Apache-2.0
/** The guard tables of `fence` and `reload`. */
import { fence, reload } from '../../../api/quorum.ts';
import type { MemberChangeRecord } from '../../../api/replication.ts';
import type { PodFacts } from '../../../base/domain/actions/healing.ts';
import type { Why } from '../../../base/domain/reasons/controllers.ts';
import type { GuardedAction } from '../../safety/guard-table.ts';
import { explicitBudgets, runningHealingAction } from '../../safety/shared-rules.ts';
import { GROUP_EXEMPTIONS } from './exemptions.ts';
import type { GroupChangeFacts } from './facts.ts';
import { databaseBusy, widespread } from './group-rules.ts';

type Entry = MemberChangeRecord;

/** What is asked of the database itself. */
export type MemberAction = Exclude<Entry['action'], 'Evict'>;

/** How long the same is not asked of a pod again, after an entry ended with this outcome. */
const COOLDOWN_MS: Readonly<Record<MemberAction, Partial<Record<Entry['outcome'], number>>>> = {
  Fence: { NotDone: 5_000, Cancelled: 5_000, Overruled: 900_000 },
  Disconnect: { Cancelled: 20_000 },
  Reload: { Cancelled: 60_000, Done: 60_000 },
  Restart: { Cancelled: 60_000, Done: 900_000, NotDone: 900_000 },
};

/** The facts of a change to one member. */
export interface MemberChangeFacts extends GroupChangeFacts {
  readonly action: MemberAction;
  readonly pod: PodFacts;
  /** The earlier changes, and those that last. */
  readonly entries: readonly Entry[];
}

const inCooldown = ({ action, pod, nowMs, entries }: MemberChangeFacts): Why | null => {
  const last = entries.findLast((each) => each.podUid === pod.uid && each.action === action);
  if (last?.endedAt === undefined) return null;
  const untilMs = Date.parse(last.endedAt) + (COOLDOWN_MS[action][last.outcome] ?? 0);
  return nowMs < untilMs
    ? {
        reason: 'Cooldown',
        message: `the last ${action.toLowerCase()} of ${pod.name} was ${last.outcome} (${last.message}); the next waits until ${new Date(untilMs).toISOString()}`,
      }
    : null;
};

const otherRestart = ({ action, entries }: MemberChangeFacts): Why | null => {
  const other = entries.find((each) => each.action === 'Restart' && each.outcome === 'Pending');
  return action === 'Restart' && other !== undefined
    ? { reason: 'TargetBusy', message: `${other.member} is being restarted` }
    : null;
};

const lastSynchronous = ({ action, pod, view }: MemberChangeFacts): Why | null => {
  const standbys = view.sight.replication?.progress.members.filter((each) => each.isSynchronous);
  return action === 'Restart' && standbys?.length === 1 && standbys[0]?.name === pod.name
    ? { reason: 'MinHealthy', message: `${pod.name} is the last synchronous standby` }
    : null;
};

const COMMON = {
  ...GROUP_EXEMPTIONS,
  leader: 'applies',
  notPaused: 'applies',
  protected: 'applies',
  othersWishes: { exempt: 'because it evicts no pod' },
  maintenanceWindow: 'applies',
  corroborated: {
    exempt:
      'because it is proposed only when the member, the primary and the lease or majority agree',
  },
  budget: {
    applies: 'Budgets that the policy sets. `maxConcurrent` is not used.',
    check: explicitBudgets,
  },
  ownership: { exempt: 'because it changes no Kubernetes object' },
  conflict: 'applies',
  invariants: {
    exempt: 'because it changes no Kubernetes object that an InvariantSpec could be evaluated on',
  },
  rehearsalAccepted: { exempt: 'because the database has no dry run' },
} as const;

/** `fence`, as the pipeline knows it. */
export const fenceAction: GuardedAction<MemberChangeFacts, Why> = {
  id: fence.id,
  title:
    'Makes a primary that the majority has replaced refuse writes, until it is a replica. It can also disconnect the clients of that primary.',
  guards: {
    ...COMMON,
    noStorm: {
      exempt: 'because every write that it refuses would be lost, however wide the fault',
    },
    minHealthy: { exempt: 'because it is proposed only while the agreed primary serves' },
    breaker: { exempt: 'because it has no verification that could fail' },
    recurrence: { exempt: 'because a primary must be fenced as often as it is replaced' },
    cooldown: {
      applies: "Waits for the database's own failover, and after a fence failed or was overruled.",
      check: (facts) => databaseBusy(facts) ?? inCooldown(facts),
    },
    quorum: { exempt: 'because it is for a group that is not Healthy, and stops no member' },
  },
};

/** `reload`, likewise. */
export const reloadAction: GuardedAction<MemberChangeFacts, Why> = {
  id: reload.id,
  title: 'Reloads a replica that has stopped replicating, and restarts its server if it is stuck.',
  guards: {
    ...COMMON,
    noStorm: {
      applies: 'Not while other groups of the namespace are partitioned.',
      check: widespread,
    },
    minHealthy: {
      exempt: 'because it touches only a replica that serves old data, and keeps its pod',
    },
    breaker: { exempt: 'because each step is tried once, until the replica has recovered' },
    recurrence: { exempt: 'because its cooldown limits how often a replica is restarted' },
    cooldown: {
      applies:
        "Waits for the database's own failover, a HealingAction and another restart. A pod's server is restarted at most once in 15 minutes.",
      check: (facts) =>
        databaseBusy(facts) ??
        runningHealingAction(facts) ??
        otherRestart(facts) ??
        inCooldown(facts),
    },
    quorum: { applies: 'The last synchronous standby is not restarted.', check: lastSynchronous },
  },
};

/** The action of a policy that each change belongs to. */
export const MEMBER_ACTIONS = {
  Fence: fenceAction,
  Disconnect: fenceAction,
  Reload: reloadAction,
  Restart: reloadAction,
};
