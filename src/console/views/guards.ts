// SPDX-License-Identifier: Apache-2.0
/**
 * What each guard decided about an Incident's latest action. Guards run in order and the first refusal ends the
 * evaluation, so the objects need not store each verdict: a HealingAction proves that all passed, and the reason of a
 * refusal says how far the evaluation got.
 */
import type { HealingAction } from '../../api/healing-action.ts';
import type { IncidentStatus } from '../../api/incident.ts';
import { isRefusalReason } from '../../base/domain/actions/verdict.ts';
import type { GuardReason } from '../../base/domain/reasons/actions.ts';
import { DRY_RUN_GUARD, type GuardedAction } from '../../control/safety/guard-table.ts';
import { type GuardId, guards } from '../../control/safety/guards/index.ts';
import { actionIdOf, isOpen } from '../../kubernetes/objects/healing-action.ts';
import type { GuardRow, IncidentDetail } from '../model/incident.ts';

/** The guards that refuse with each reason, in evaluation order. Any guard can lack a fact. */
export const GUARDS_OF_REASON: Readonly<Record<GuardReason, readonly GuardId[]>> = {
  NotLeader: ['leader'],
  Paused: ['notPaused'],
  Rejected: ['notRejected'],
  Protected: ['protected', 'othersWishes'],
  OutsideWindow: ['maintenanceWindow'],
  TargetChanged: ['sameTarget', 'ownership'],
  SignalCleared: [],
  StaleData: ['fresh'],
  WarmingUp: ['warmedUp'],
  NotCorroborated: ['corroborated', 'ownership'],
  Inhibited: ['notInhibited'],
  NotConfident: ['confident'],
  StormActive: ['noStorm'],
  MinHealthy: ['minHealthy', 'quorum'],
  BreakerOpen: ['breaker'],
  Recurrence: ['recurrence'],
  NotResizable: ['recurrence', 'ownership'],
  Cooldown: ['cooldown'],
  BudgetExhausted: ['budget'],
  UnsupportedOwner: ['ownership'],
  NoWayBack: ['ownership'],
  OwnedByGit: ['ownership'],
  OwnedByController: ['ownership'],
  TargetBusy: ['ownership'],
  Conflict: ['conflict'],
  InvariantViolated: ['invariants'],
  InvariantUnknown: ['invariants'],
  RBACDenied: ['rehearsalAccepted'],
  PDBBlocked: ['ownership', 'rehearsalAccepted'],
  DryRunRefused: ['rehearsalAccepted'],
  FactMissing: [],
};

/** What holds if each guard passes. Its title, a question, has every exception. */
const NAMES: Readonly<Record<GuardId, string>> = {
  leader: 'The operator is the leader',
  notPaused: 'Not paused',
  notRejected: 'Not rejected before',
  protected: 'Not protected',
  othersWishes: 'Node autoscalers allow eviction',
  maintenanceWindow: 'Maintenance windows allow it',
  sameTarget: 'The target is unchanged',
  fresh: 'The data is recent',
  warmedUp: 'Not just a warm-up',
  corroborated: 'A second source agrees',
  notInhibited: 'No root cause elsewhere',
  confident: 'The root cause is confirmed',
  noStorm: 'No storm of failures',
  minHealthy: 'Enough replicas stay ready',
  quorum: 'The quorum is kept',
  breaker: 'The circuit breaker is closed',
  recurrence: 'Not repeated too often',
  cooldown: 'Cooldowns have passed',
  budget: 'Within budget',
  ownership: 'The workload supports the action',
  conflict: 'No conflicting policy',
  invariants: 'Invariants hold',
  rehearsalAccepted: 'The dry run is accepted',
};

/** The diagnosis gives these reasons too, without proposing an action, so they prove nothing about earlier guards. */
const DIAGNOSIS_REASONS: ReadonlySet<string> = new Set(['Inhibited', 'NotConfident']);
const LACKS_DATA: ReadonlySet<string> = new Set(['FactMissing', 'InvariantUnknown']);

/** What the verdicts are derived from. */
export interface GuardFacts {
  readonly status: IncidentStatus | undefined;
  /** Of the Incident, oldest first. */
  readonly actions: readonly HealingAction[];
  readonly tables: readonly GuardedAction[];
  /** Guards that a replay could not evaluate, each with why. */
  readonly skipped: Readonly<Record<string, string | undefined>>;
}

interface Refused {
  readonly reason: GuardReason;
  readonly message: string;
}

const refusalIn = (from?: { reason?: string | undefined; message?: string | undefined }) =>
  isRefusalReason(from?.reason) ? { reason: from.reason, message: from.message ?? '' } : null;

const passedRows = (facts: GuardFacts, action: string | null): readonly GuardRow[] => {
  const table = facts.tables.find(({ id }) => id === action)?.guards;
  return guards.map(({ id, title }) => {
    const guard = { id, title, name: NAMES[id] };
    const [answer, skipped] = [table?.[id], facts.skipped[id]];
    if (typeof answer === 'object' && 'exempt' in answer)
      return { ...guard, verdict: 'exempt', message: `Exempt ${answer.exempt}` };
    return skipped === undefined
      ? { ...guard, verdict: 'passed', message: '' }
      : { ...guard, verdict: 'notEvaluated', message: `Not in a replay: ${skipped}` };
  });
};

/** Where several guards give the same reason, they share one row rather than one being blamed. */
const refusedRows = (passed: readonly GuardRow[], { reason, message }: Refused): GuardRow[] => {
  const ids: readonly string[] = GUARDS_OF_REASON[reason];
  const candidates = passed.filter(({ id, verdict }) => ids.includes(id) && verdict !== 'exempt');
  const position = candidates[0] === undefined ? 0 : passed.indexOf(candidates[0]);
  const notEvaluated = (row: GuardRow): GuardRow =>
    row.verdict === 'passed' ? { ...row, verdict: 'notEvaluated' } : row;
  const earlier = passed.slice(0, position);
  return [
    ...(DIAGNOSIS_REASONS.has(reason) ? earlier.map(notEvaluated) : earlier),
    {
      id: candidates.map(({ id }) => id).join(' or ') || 'any guard',
      name: candidates.map(({ name }) => name).join(' / ') || 'The data can be read',
      title: candidates.map(({ title }) => title).join(' ') || 'Could the data be read?',
      verdict: LACKS_DATA.has(reason) ? 'unknown' : 'refused',
      message: `${reason}: ${message}`,
    },
    ...passed
      .slice(position)
      .filter((row) => !candidates.includes(row))
      .map(notEvaluated),
  ];
};

/** Returns the verdicts; `null` if no action was proposed. */
export const guardVerdicts = (facts: GuardFacts): IncidentDetail['guards'] => {
  const { status, actions } = facts;
  const last = actions.at(-1);
  // The Incident repeats the reason with which an action ended, and an action may end as a guard refuses.
  const isNewer = last === undefined || (!isOpen(last) && last.status?.reason !== status?.reason);
  const refusal = isNewer ? refusalIn(status) : null;
  const proposed = refusal ?? (last === undefined ? refusalIn(status?.previousRefusal) : null);
  if (proposed !== null)
    return { action: 'the proposed action', rows: refusedRows(passedRows(facts, null), proposed) };
  if (last === undefined) return null;
  const action = actionIdOf(last);
  const blocked = last.status?.phase === 'Blocked' ? refusalIn(last.status) : null;
  const { missingPermission } = last.spec;
  const passed = passedRows(facts, action).map(
    (row): GuardRow =>
      row.id === DRY_RUN_GUARD && missingPermission !== undefined
        ? { ...row, verdict: 'notEvaluated', message: missingPermission }
        : row,
  );
  return { action, rows: blocked === null ? passed : refusedRows(passed, blocked) };
};
