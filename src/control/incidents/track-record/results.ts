// SPDX-License-Identifier: Apache-2.0
/** What one Incident or HealingAction counts as. Pure. */
import type { HealingAction } from '../../../api/healing-action.ts';
import type { IncidentStatus } from '../../../api/incident.ts';
import type { ManualFix } from '../../../api/incident-course.ts';
import { certainOutcome } from '../../../api/incident-outcome.ts';
import { MAX_REASONS } from '../../../api/track-record.ts';
import { traitsOf } from '../../../base/domain/actions/action-traits.ts';
import type { Counts, RemedyCounter } from '../../../base/domain/actions/track-record.ts';
import { isAtLeast } from '../../../base/domain/diagnosis/impact-level.ts';
import { isWaivable } from '../../../base/domain/reasons/approval.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { actionIdOf, phaseOf } from '../../../kubernetes/objects/healing-action.ts';
import { endOfHarm } from '../harm-end.ts';

const ENDINGS = {
  Healed: 'healed',
  GoneByItself: 'goneByItself',
  FixedBySomeone: 'fixedBySomeone',
  NoLongerObserved: 'unknown',
  Merged: 'merged',
} as const;

export const endingOf = (status: IncidentStatus | undefined) =>
  status?.state === 'Resolved' ? ENDINGS[certainOutcome(status) ?? 'NoLongerObserved'] : 'open';

/** A leak in three pods has occurred three times without coming back. */
export const returnsOf = ({
  occurrences,
  problems,
  needsCodeFixSince,
}: Partial<IncidentStatus> = {}): number => {
  const { count = 1, pods = 1 } = occurrences ?? {};
  const atFirst = problems === undefined && needsCodeFixSince === undefined ? Math.max(1, pods) : 1;
  return Math.max(0, count - atFirst);
};

/** `undefined`: it is not known whether the fixes are what the action would have done. */
const isSameFix = (action: HealingAction, fixes: readonly ManualFix[]): boolean | undefined => {
  const { workload, revert } = action.spec;
  const { effect } = traitsOf(actionIdOf(action));
  if (effect === 'Other') return undefined;
  const own = fixes.filter(({ name = workload.name }) => name === workload.name);
  if (effect === 'Replaced')
    return own.filter(({ type }) => type === 'Restart').length === fixes.length;
  if (effect === 'LimitRaised') return own.some(({ type }) => type === 'Resources');
  const edits = revert
    ? fixes.filter(
        ({ type, name }) => type !== 'Restart' && revert.objects.some((each) => each.name === name),
      )
    : own.filter(({ type }) => type === 'Template' || type === 'Resources');
  if (edits.some(({ isUndo }) => isUndo)) return true;
  return edits.every(({ isUndo }) => isUndo === false) ? false : undefined;
};

/** What happened to the problem for which an action was only simulated. */
export const afterDryRun = (action: HealingAction, status: IncidentStatus | undefined) => {
  const ending = endingOf(status);
  if (ending === 'goneByItself') return 'noFix';
  const isSame =
    ending === 'fixedBySomeone'
      ? status?.manualFixes && isSameFix(action, status.manualFixes)
      : undefined;
  if (isSame === undefined) return 'unknownFix';
  return isSame ? 'sameFix' : 'otherFix';
};

export const decisionOf = ({ spec, status }: HealingAction) => {
  if (status?.phase === 'Rejected') return 'rejected';
  if (spec.mode === 'Auto') return status?.admittedAt ? 'automatic' : 'withdrawn';
  if (status?.admittedAt || status?.approval?.approvedBy) return 'approved';
  return status?.phase === 'Expired' ? 'expired' : 'withdrawn';
};

const EFFECTS: Readonly<Record<string, RemedyCounter>> = {
  Succeeded: 'helped',
  Failed: 'notHelped',
  Undone: 'notHelped',
  Inconclusive: 'inconclusive',
};

/** An action that a deploy has overtaken fails, and one that proves needless is undone, which says nothing about the remedy. */
const effectOf = (action: HealingAction): RemedyCounter | undefined => {
  const effect = EFFECTS[phaseOf(action)];
  return effect && ['TargetChanged', 'SignalCleared'].includes(action.status?.reason ?? '')
    ? 'inconclusive'
    : effect;
};

/** Its named reasons to ask, whether or not they were waived. */
export const reasonsOf = ({ spec }: HealingAction): string[] =>
  [...new Set([...(spec.approvalCase?.reasons ?? []), ...(spec.approvalCase?.waived ?? [])])]
    .sort()
    .slice(0, MAX_REASONS);

/** Counts a finished action that was no dry run. */
export const countsOf = (action: HealingAction): Counts<RemedyCounter> => {
  const [decision, effect] = [decisionOf(action), effectOf(action)];
  const reasons = reasonsOf(action);
  const mayRunAlone = action.spec.approvalReason === undefined && reasons.length === 0;
  const mayBeWaived = reasons.length > 0 && reasons.every(isWaivable);
  const isProof = decision === 'approved' && effect === 'helped';
  const isSetback = decision === 'rejected' || (effect !== undefined && effect !== 'helped');
  return {
    proposed: 1,
    [decision]: 1,
    ...(effect && { [effect]: 1 }),
    ...(isProof && mayRunAlone && { forAuto: 1 }),
    ...(isSetback && mayRunAlone && { againstAuto: 1 }),
    ...(mayBeWaived && {
      ...(isProof && { forWaiver: 1 }),
      ...(isSetback && { againstWaiver: 1 }),
      ...(decision === 'automatic' && effect === 'helped' && { helpedAlone: 1 }),
    }),
  };
};

/** The first report on an Incident may be written just after its first request. */
const FIRST_REPORT_MS = 10_000;

/** Divides a wait by the impact during it. Before the first recorded level, that is unknown. */
export const harmBetween = (
  fromMs: UnixMs,
  decidedMs: UnixMs,
  status: Partial<IncidentStatus> = {},
): Counts<RemedyCounter> => {
  const { impactLevels = [] } = status;
  const toMs = Math.min(decidedMs, Date.parse(endOfHarm(status) ?? '') || Infinity);
  const periods = [
    { level: 'Unknown', startMs: -Infinity } as const,
    ...impactLevels.map(({ level, time }, index) => ({
      level,
      startMs: Date.parse(time) - (index === 0 ? FIRST_REPORT_MS : 0),
    })),
  ];
  let [harmMs, unknownMs] = [0, 0];
  for (const [index, { level, startMs }] of periods.entries()) {
    const ms = Math.max(
      0,
      Math.min(toMs, periods[index + 1]?.startMs ?? toMs) - Math.max(fromMs, startMs),
    );
    if (level === 'Unknown') unknownMs += ms;
    else if (isAtLeast(level, 'Degraded')) harmMs += ms;
  }
  return {
    ...(harmMs >= 500 && { harmSeconds: Math.round(harmMs / 1_000) }),
    ...(unknownMs >= 500 && { unknownHarmSeconds: Math.round(unknownMs / 1_000) }),
  };
};
