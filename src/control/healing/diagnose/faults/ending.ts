// SPDX-License-Identifier: Apache-2.0
/**
 * Decides who or what ended a fault, which becomes the outcome of its Incident. The reporter calls `endingOf` when it
 * resolves an Incident. fix-candidates.ts lists what was done before the recovery, and this file chooses among that. In
 * doubt it credits nobody.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Incident, IncidentOutcome, IncidentStatus } from '../../../../api/incident.ts';
import { isBatch } from '../../../../base/domain/cluster/workloads/batch.ts';
import { CHANGE_KINDS, changeText } from '../../../../base/domain/diagnosis/change.ts';
import { FROM_OUTSIDE, isCausedByChange } from '../../../../base/domain/diagnosis/fault.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { hasActed, occurredAtMs } from '../../../incidents/occurrences.ts';
import { actionText } from '../../../incidents/text/action.ts';
import { detectsRequestFaults, RECOVERY_LAG_MS } from './cases.ts';
import {
  actedMs,
  actionCandidates,
  candidatesIn,
  DELAY_MS,
  type FixCandidate,
  leakedIn,
  SLACK_MS,
  whyNotTheFix,
} from './fix-candidates.ts';
import { manualFixesOf } from './manual-fixes.ts';
import { isLeak, type Recovery } from './problems.ts';
import { isConfirmed, type Tracked } from './tracked.ts';
import type { RecoveryHistory } from './workload-history.ts';

export interface Ending {
  /** `undefined` is stored as NoLongerObserved, with the doubt FixUnknown. */
  readonly outcome: IncidentOutcome | undefined;
  readonly outcomeDoubt?: IncidentStatus['outcomeDoubt'];
  readonly manualFixes?: IncidentStatus['manualFixes'];
  /** Set if the problem was in single pods, and those are gone. */
  readonly reason?: 'SubjectGone';
  /** What ended the fault, or why that is not known. */
  readonly cause: string;
}

/** A candidate, with the uid of the workload in which it happened. */
type LocatedCandidate = FixCandidate & { readonly uid: string };

/** These outages cannot pass by themselves, and their fix may be an object that is never read, such as a Secret. */
const LASTING_OUTAGES = [
  'ConfigMissing',
  'ServiceAccountMissing',
  'ServiceSelector',
  'ServicePort',
];

const unknownEnding = (why: string): Ending => ({
  outcome: undefined,
  cause: `it is not known what ended the problem (${why})`,
});

/** No observed change explains the recovery, but one may have been missed. */
const unobservedEnding = (why: string): Ending => ({
  ...unknownEnding(why),
  outcome: 'GoneByItself',
  outcomeDoubt: 'ChangesNotObserved',
});

/**
 * Returns whether an action reverts an object whose change the Incident suspects. A revert names the object by its
 * resource, such as `ingresses`, and a change by its kind, such as `Ingress`.
 */
const revertsSuspect = ({ spec }: HealingAction, { changes = [] }: Tracked): boolean =>
  changes
    .filter(({ suspect }) => suspect)
    .some(
      ({ kind, name }) =>
        spec.revert?.helm?.unrestorable.includes(`${kind}/${name}`) ||
        spec.revert?.objects.some(
          (each) =>
            each.name === name && /^e?s$/.test(each.resource.replace(kind.toLowerCase(), '')),
        ),
    );

/**
 * Looks for a recent revert anywhere in the namespace, which may have been requested for another Incident. A revert of
 * a suspected change counts as the fix. Any other revert is only named as a possible reason.
 */
const endingByRevert = (
  tracked: Tracked,
  histories: readonly RecoveryHistory[],
  clearedMs: UnixMs,
): Ending | undefined => {
  const occurredMs = occurredAtMs(tracked.incident);
  const fromMs = Math.max(occurredMs - RECOVERY_LAG_MS, clearedMs - DELAY_MS);
  const reverts = histories
    .flatMap(({ actions }) => actions)
    .filter((each) => each.spec.revert && hasActed(each) && each.status?.reason !== 'Ineffective')
    .filter((each) => whyNotTheFix(tracked, each) === undefined && actedMs(each) >= fromMs);
  const fix = reverts.findLast((each) => revertsSuspect(each, tracked));
  if (fix !== undefined) return { outcome: 'Healed', cause: `the ${actionText(fix)} helped` };
  // The workload may depend on what another revert restored, through a call that has no span.
  const other = reverts.findLast((each) => actedMs(each) >= occurredMs);
  return other && unknownEnding(`it may be because of the ${actionText(other)}`);
};

/** Picks the candidate that is known to have ended the fault. `rootUid` is the workload in which the fault was. */
const fixAmong = (
  candidates: readonly LocatedCandidate[],
  tracked: Tracked,
  rootUid: string | undefined,
): LocatedCandidate | undefined => {
  const { spec } = tracked.incident;
  const { kind, workloadUid } = tracked.diagnosis?.cause ?? {};
  // A fault from outside, such as a slow network, often passes while something unrelated is changed.
  const isFromOutside =
    FROM_OUTSIDE.some((each) => each === kind) || tracked.outage?.reason === 'NodeLost';
  const atRoot = candidates.filter(({ outcome, uid }) => outcome && uid === rootUid);

  // First choice: Homeostat has acted at the root. For a fault from outside, the Incident must have an action of its
  // own, because an action for another Incident may only coincide with the recovery.
  const healing = atRoot.findLast(({ outcome }) => outcome === 'Healed');
  if (healing && (!isFromOutside || tracked.actions)) return healing;

  // Second choice: somebody has corrected a change that came just before the fault. That counts in the Incident's
  // workload and in that of its cause. In another workload it counts only if nothing was done anywhere else, and the
  // diagnosis does not blame something that is no workload, such as a node.
  const mayBeAnyWorkload = kind === undefined || workloadUid !== undefined;
  const isSuspect = (uid: string): boolean => {
    if (uid === spec.subject.workload.uid || uid === workloadUid) return true;
    return mayBeAnyWorkload && candidates.every((each) => each.uid === uid);
  };
  const correction = candidates.findLast(
    ({ outcome, isCorrection, uid }) => outcome && isCorrection && isSuspect(uid),
  );
  if (correction) return correction;

  // Last choice: anything that was done at the root, if the root is reliable. It is not reliable for slow or failing
  // requests without a confirmed cause or a suspected change, because those may come from any callee.
  const isRootReliable =
    isConfirmed(tracked) || !detectsRequestFaults(spec) || isCausedByChange(kind);
  return isRootReliable && !isFromOutside ? atRoot.at(-1) : undefined;
};

/** Words the best guess: the last candidate that is not refuted or, if all are, why the last one was not the fix. */
const guessAmong = (candidates: readonly FixCandidate[]): string => {
  const possible = candidates.findLast(({ isRefuted }) => !isRefuted);
  return possible ? `it may be because ${possible.cause}` : (candidates.at(-1)?.cause ?? '');
};

/** Nothing was seen to happen. The fault has gone by itself, unless a change could have been missed. */
const endingWithoutFix = (
  tracked: Tracked,
  histories: readonly RecoveryHistory[],
  clearedMs: UnixMs,
): Ending => {
  const fromMs = Math.max(occurredAtMs(tracked.incident) + SLACK_MS, clearedMs - DELAY_MS);
  const [unwatchedKind] = histories.flatMap(({ unknownSince }) => unknownSince(fromMs));
  if (unwatchedKind !== undefined)
    return unobservedEnding(`changes of ${CHANGE_KINDS[unwatchedKind]} were not observed`);
  // Sampled telemetry may not show that a flag was switched back.
  return tracked.diagnosis?.cause?.kind === 'Configuration'
    ? unobservedEnding('the suspected change was not seen to be reverted')
    : { outcome: 'GoneByItself', cause: '' };
};

/**
 * Returns what ended the failures of a Job: a change of its template since they began, or else an action that helped.
 * The next run may be a day after the fix, so the change need not be close to the recovery. Without either, the ending
 * is unknown and not `GoneByItself`, because nothing that the Job depends on is observed.
 */
const endingOfJob = (
  tracked: Tracked,
  [history]: readonly RecoveryHistory[],
  clearedMs: UnixMs,
): Ending => {
  const failedMs = Date.parse(tracked.diagnosis?.since ?? '');
  const fix = history?.changes.findLast(({ kind, atMs }) => kind === 'Template' && atMs > failedMs);
  if (fix) return { outcome: 'FixedBySomeone', cause: changeText(fix) };
  const runbook =
    history && actionCandidates(tracked, history, clearedMs).findLast(({ outcome }) => outcome);
  return runbook ?? { outcome: undefined, cause: '' };
};

/**
 * Returns whether the fault's place is known well enough that its fix must have been in the Incident's workload, or
 * in that of its cause.
 */
const isLocated = (tracked: Tracked): boolean => {
  const { incident, diagnosis, listed } = tracked;
  if (isLeak(incident)) return true;
  // Without a confirmed cause, slow or failing requests may come from any callee. Other symptoms are where they show.
  if (!isConfirmed(tracked)) return !detectsRequestFaults(incident.spec);
  // Even a confirmed cause may be the wrong place. A workload without a symptom of its own may only have passed on the
  // failures of one that it calls, and a workload without telemetry can look silent, or like a slow network.
  const { workloadUid, kind = '' } = diagnosis?.cause ?? {};
  const hasOwnSymptom =
    workloadUid === undefined || listed.some((each) => each.workloadUid === workloadUid);
  return hasOwnSymptom && !['Silent', 'Network'].includes(kind);
};

/**
 * Returns the uid of the workload in which the fault was.
 * - With a confirmed cause and no action, that is the cause. It is `undefined` if the cause is no workload.
 * - Otherwise it is the workload in which this Incident has reverted a change or run a successful trial.
 * - Failing that, it is the Incident's own workload.
 */
const rootUidOf = (tracked: Tracked, histories: readonly RecoveryHistory[]): string | undefined => {
  const { incident, diagnosis } = tracked;
  if (isConfirmed(tracked) && !tracked.actions) return diagnosis?.cause?.workloadUid;
  const locatesFault = ({ spec, status }: HealingAction): boolean =>
    spec.incidentRef.name === incident.metadata.name &&
    Boolean(spec.revert || status?.trial?.verdict === 'Better');
  const fixed = histories.find(({ actions }) => actions.some(locatesFault));
  return fixed?.uid ?? incident.spec.subject.workload.uid;
};

/** Adds to a fix what was changed by hand, and whether it has removed the pods that leaked. */
const endingByFix = (
  fix: LocatedCandidate,
  candidates: readonly LocatedCandidate[],
  incident: Incident,
  histories: readonly RecoveryHistory[],
): Ending => {
  const changes = candidates
    .filter(({ uid, outcome }) => uid === fix.uid && outcome)
    .flatMap(({ change }) => change ?? []);
  const pods = histories.find(({ uid }) => uid === fix.uid)?.pods ?? [];
  const manualFixes = manualFixesOf(incident, changes, pods);
  const isPodGone =
    isLeak(incident) && histories.every((each) => leakedIn(incident, each).length === 0);
  return { ...fix, manualFixes, ...(isPodGone && { reason: 'SubjectGone' }) };
};

/**
 * Returns who or what ended the fault of an Incident.
 * @param histories the histories of all workloads in the Incident's namespace
 * @param clearedMs when the symptoms were last seen
 */
export const endingOf = (
  tracked: Tracked,
  histories: readonly RecoveryHistory[],
  clearedMs: UnixMs,
): Ending => {
  const { incident, diagnosis, outage } = tracked;
  const { workload } = incident.spec.subject;
  if (isBatch(workload) && !isLeak(incident)) return endingOfJob(tracked, histories, clearedMs);

  const rootUid = rootUidOf(tracked, histories);
  const searched = isLocated(tracked)
    ? histories.filter(({ uid }) => uid === workload.uid || uid === rootUid)
    : histories;
  const candidates = searched.flatMap((history) =>
    candidatesIn(tracked, history, clearedMs).map((each) => ({ ...each, uid: history.uid })),
  );
  const fix = fixAmong(candidates, tracked, rootUid);
  if (fix !== undefined) return endingByFix(fix, candidates, incident, searched);

  // No candidate is known to be the fix, so fall back on weaker explanations.
  const revert = endingByRevert(tracked, histories, clearedMs);
  // Such an outage has not passed by itself. So unless a revert gets the credit, somebody has fixed it unobserved.
  if (LASTING_OUTAGES.includes(outage?.reason ?? '') && !revert?.outcome)
    return { outcome: 'FixedBySomeone', cause: '' };
  if (revert !== undefined) return revert;
  if (candidates.length > 0) return unknownEnding(guessAmong(candidates));
  // The root is in another namespace, or its history is missing for another reason, so a fix there would not show.
  const isRootUnobserved = rootUid && searched.every(({ uid }) => uid !== rootUid);
  if (isRootUnobserved)
    return unknownEnding(`changes of ${diagnosis?.cause?.name} are not visible here`);
  return endingWithoutFix(tracked, searched, clearedMs);
};

/** Builds the state of an Incident that ends; `undefined` while its problem is not known to be over. */
export const resolutionOf = (recovery: Recovery, ending: () => Ending) => {
  const state = 'Resolved';
  if (recovery.state === 'Gone')
    return { state, reason: recovery.reason ?? 'SubjectGone', message: recovery.message } as const;
  if (recovery.state !== 'Clear') return undefined;
  const { outcome, outcomeDoubt, manualFixes, cause, reason = 'SignalCleared' } = ending();
  const message = [cause, recovery.message].filter(Boolean).join(': ');
  return {
    state,
    reason: outcome === 'Healed' ? 'Effective' : reason,
    outcome,
    outcomeDoubt,
    manualFixes,
    message,
  } as const;
};
