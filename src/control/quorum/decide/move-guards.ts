// SPDX-License-Identifier: Apache-2.0
/** The guard table of `moveLeader`. */

import { isActingMode } from '../../../api/healing-policy.ts';
import { MOVE_COOLDOWN, type MovingStep } from '../../../api/quorum.ts';
import { type LeaderMove, maybeSent } from '../../../api/quorum-group.ts';
import type { Why } from '../../../base/domain/reasons/controllers.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import type { GuardedAction } from '../../safety/guard-table.ts';
import { explicitBudgets, runningHealingAction } from '../../safety/shared-rules.ts';
import { GROUP_EXEMPTIONS } from './exemptions.ts';
import type { GroupChangeFacts } from './facts.ts';
import { databaseBusy, widespread } from './group-rules.ts';
import { IN_FLIGHT_MS } from './moves.ts';

/** Moves that may fail within a cooldown: each can stop writes for an election timeout. */
const ATTEMPTS = 3;
/** The longest TCP retransmission timeout. */
const RESUME_MS = 120_000;

/** The facts of `moveLeader`. */
export interface MoveFacts extends GroupChangeFacts {
  readonly step: MovingStep;
  /** The earlier transfers, all settled. */
  readonly moves: readonly LeaderMove[];
  /** It precedes a restart, and cures no partition. */
  readonly isPlanned: boolean;
}

/** After a partition ends, connections resume one by one. That resembles a partial one, but ends by itself. */
const stillReconnecting = ({ view: { splitMs, probedMs } }: MoveFacts): Why | null =>
  splitMs !== undefined && probedMs - splitMs < RESUME_MS
    ? {
        reason: 'Unsettled',
        message: 'a wider partition has just ended, and this link may still recover',
      }
    : null;

/** Clients fail while a partition waits, so only the transfers for partitions delay it. */
const tooSoon = ({ nowMs, group: { mode }, step, moves, isPlanned }: MoveFacts): Why | null => {
  const { cooldown = MOVE_COOLDOWN } = step.params;
  const alike = moves
    .filter(({ planned }) => isPlanned || !planned)
    .filter((each) => (isActingMode(mode) ? maybeSent(each) : each.outcome === 'Simulated'));
  const ageMs = ({ time }: LeaderMove): number => nowMs - Date.parse(time);
  const recent = alike.filter((each) => ageMs(each) < durationMs(cooldown));
  const last = recent.findLast(
    (each) => each.outcome !== 'NotDone' || recent.length >= ATTEMPTS || ageMs(each) < IN_FLIGHT_MS,
  );
  return last === undefined
    ? null
    : {
        reason: 'Cooldown',
        message: `the move of ${last.time} was ${last.outcome}, and \`moveLeader.cooldown\` is ${cooldown}`,
      };
};

const membersChanging = ({ group: { pods }, view: { sight } }: MoveFacts): Why | null => {
  const leaving = pods.find(({ name, deleting }) => deleting && name !== sight.leader?.name);
  if (leaving !== undefined)
    return { reason: 'TargetBusy', message: `pod ${leaving.name} is being deleted` };
  return sight.membership?.members.some(({ isLearner }) => isLearner)
    ? { reason: 'TargetBusy', message: 'the group has a learner: somebody is changing its members' }
    : null;
};

/** A handover uses the database's own failover, and one that stops halfway can block writes. */
const failoverNotReady = ({ view }: MoveFacts): Why | null => {
  const ready = view.sight.replication?.finding.abilities?.failoverReady;
  return ready?.status === 'False'
    ? {
        reason: 'FailoverNotReady',
        message: `no handover while the database could not fail over: ${ready.message}`,
      }
    : null;
};

/** `moveLeader`, as the pipeline knows it. */
export const moveLeaderAction: GuardedAction<MoveFacts, Why> = {
  id: 'moveLeader',
  title: 'Transfers the leadership of a group to a member that reaches all others.',
  guards: {
    ...GROUP_EXEMPTIONS,
    leader: 'applies',
    notPaused: 'applies',
    protected: 'applies',
    othersWishes: { exempt: 'because it evicts no pod' },
    maintenanceWindow: 'applies',
    corroborated: {
      exempt:
        'because it is proposed only when probes and the metrics or positions of the members agree',
    },
    noStorm: {
      applies: 'No transfer while other groups of the namespace are partitioned too.',
      check: widespread,
    },
    minHealthy: { exempt: 'because every pod stays Ready' },
    breaker: { exempt: 'because its cooldown already stops after three failed attempts' },
    recurrence: {
      exempt:
        'because each transfer answers a new partition or restart, and its cooldown limits how often',
    },
    cooldown: {
      applies:
        'Waits for the database’s own failover, a HealingAction, a change of members, a partition that is healing, and `moveLeader.cooldown`.',
      check: (facts) =>
        databaseBusy(facts) ??
        runningHealingAction(facts) ??
        membersChanging(facts) ??
        stillReconnecting(facts) ??
        tooSoon(facts),
    },
    budget: {
      applies:
        'Budgets that the policy sets. `maxConcurrent` is not used: a group has one transfer at a time.',
      check: explicitBudgets,
    },
    ownership: {
      exempt: 'because no other controller sets the leader, even where one manages the members',
    },
    conflict: 'applies',
    invariants: {
      exempt: 'because it changes no Kubernetes object that an InvariantSpec could be evaluated on',
    },
    quorum: {
      applies:
        'The group need not be Healthy, but a primary does not hand over while `FailoverReady` is False.',
      check: failoverNotReady,
    },
    rehearsalAccepted: { exempt: 'because the database has no dry run' },
  },
};
