// SPDX-License-Identifier: Apache-2.0
/**
 * Lists what may have ended a fault in one workload: Homeostat's own actions, added replicas, changes by others, and
 * replaced pods. ending.ts chooses among these candidates. `clearedMs` is always when the symptoms were last seen.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Incident, IncidentOutcome } from '../../../../api/incident.ts';
import { RESTARTED_BY } from '../../../../base/domain/cluster/marks.ts';
import {
  type ChangeKind,
  changeText,
  isHomeostatChange,
  type WorkloadChange,
} from '../../../../base/domain/diagnosis/change.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import {
  hasNotLasted,
  isLeakRule,
  isStopgapRecord,
  phaseOf,
} from '../../../../kubernetes/objects/healing-action.ts';
import { noCreditText, wasDeniedCredit, whyNoCredit } from '../../../incidents/credit.ts';
import { symptomUidOf } from '../../../incidents/new-incident.ts';
import { hasActed, hasRolledBack, occurredAtMs } from '../../../incidents/occurrences.ts';
import { actionText } from '../../../incidents/text/action.ts';
import { isOnlyNearLimit } from '../../../incidents/text/facts.ts';
import { RECOVERY_LAG_MS } from './cases.ts';
import { isLeak } from './problems.ts';
import type { Tracked } from './tracked.ts';
import type { RecoveryHistory } from './workload-history.ts';

/** Something that was done shortly before the recovery. */
export interface FixCandidate {
  /** `undefined` if only its time suggests that it helped. */
  readonly outcome: IncidentOutcome | undefined;
  /** What was done, as a clause. */
  readonly cause: string;
  readonly change?: WorkloadChange;
  /** The change revises another that came just before the fault. */
  readonly isCorrection?: boolean;
  /** Set for an action that is known not to have ended the fault. */
  readonly isRefuted?: boolean;
}

/** A symptom shows for up to this long after its fix, and begins within this time of the change that causes it. */
export const DELAY_MS = 300_000;
/** A crash loop is reported until a container has run for ten minutes, and a release may take as long to start. */
const POD_DELAY_MS = 900_000;
/** The onset is an estimate, and a change is logged a little after it is made. */
export const SLACK_MS = 15_000;
/** What the kills and the full memory of a leak are diagnosed as. */
const LEAK_FAULT_KINDS = ['Crash', 'Memory', 'Silent', 'Unavailable'];
/** The changes that can end a leak. */
const PROGRAM_CHANGE_KINDS: readonly ChangeKind[] = ['Template', 'ConfigMap', 'Flag'];

/** NaN if the action has not acted, so that every comparison is false. */
export const actedMs = ({ status }: HealingAction): UnixMs => Date.parse(status?.actedAt ?? '');

/** NaN if the action has not finished. */
const finishedMs = ({ status }: HealingAction): UnixMs => Date.parse(status?.finishedAt ?? '');

/** The program needed a fix, and none of its pods is left. Restarts only gained time until then. */
const isProgramReplaced = ({ status }: Incident, { pods }: RecoveryHistory): boolean =>
  status?.needsCodeFixSince !== undefined &&
  pods.every(({ templateHash }) => templateHash !== status.occurrences?.template);

const wasLeakRemovedByHomeostat = (incident: Incident, history: RecoveryHistory): boolean =>
  incident.status?.occurrences?.removedBy === 'Homeostat' && !isProgramReplaced(incident, history);

/** Lists the containers that had a leak, and whose pods are still there. `run` is set only for one that has leaked. */
export const leakedIn = ({ status }: Incident, { pods }: RecoveryHistory) =>
  (status?.occurrences?.containers ?? []).filter(
    ({ podUid, run }) => run !== undefined && pods.some(({ uid }) => uid === podUid),
  );

/**
 * Returns whether an action reverts a container image in the workload of this history. One action can revert several
 * workloads, which `spec.together` lists.
 */
const restoresImage = ({ spec }: HealingAction, { uid }: RecoveryHistory): boolean => {
  const target = [spec, ...(spec.together ?? [])].find(({ workload }) => workload.uid === uid);
  const fields = spec.revert?.fields ?? [];
  return fields.some(({ name, path }) => name === target?.workload.name && path.endsWith('.image'));
};

/** Returns whether an action is of a kind that can end the Incident's fault for good. */
const mayCure = (incident: Incident, history: RecoveryHistory, action: HealingAction): boolean => {
  if (!hasActed(action) || isStopgapRecord(action)) return false;
  const trial = action.status?.trial;
  // A trial that was stopped puts its change back, so it has cured nothing unless its verdict was `Better`.
  if (trial?.stop?.putsBack && trial.verdict !== 'Better') return false;
  // What the Job of a rule has done to a leak cannot be seen, so only its own success counts.
  if (isLeakRule(action) && action.spec.job) return phaseOf(action) === 'Succeeded';
  // Any other action may cure a fault that is no leak. For a leak, that holds only if it brings back an earlier
  // program.
  if (!isLeak(incident) || hasRolledBack(action) || restoresImage(action, history)) return true;

  // A leak is in single pods, so a restart ends it only if no leaking run is left, and none was killed afterwards.
  if (!wasLeakRemovedByHomeostat(incident, history)) return false;
  const wasKilledLater =
    Date.parse(incident.status?.occurrences?.lastKilledAt ?? '') > actedMs(action);
  // `run` is the restart count of the last run that leaked, and `ends` is how often the container has terminated.
  return leakedIn(incident, history).every(({ run = 0, ends }) => ends > run && !wasKilledLater);
};

/**
 * Says why an action did not end the problem, or returns `undefined` if nothing speaks against it. An Incident can end
 * before the action is verified, or long after that. So this checks again whether the recovery followed the action, and
 * does not rely on the stored result alone. A leak skips that check, because leaks/recovery.ts proves its end.
 */
export const whyNotTheFix = (tracked: Tracked, action: HealingAction): string | undefined => {
  const { incident } = tracked;
  if (hasNotLasted(action)) return `the ${actionText(action)} did not last`;
  if (isLeak(incident)) return undefined;
  const isOwnAction = action.spec.incidentRef.name === incident.metadata.name;
  const why = whyNoCredit(action, {
    detector: isOwnAction ? action.spec.cause.type : incident.spec.detector,
    problems: tracked.listed.filter((each) => each.workloadUid === symptomUidOf(incident)),
    changes: [],
    wasWatched: false,
  });
  const fix = `the ${actionText(action)}`;
  if (why !== undefined) return noCreditText(why, fix);
  return wasDeniedCredit(action) ? `the recovery did not follow ${fix}` : undefined;
};

/** Returns whether an action was meant for the Incident's fault. Any restart counts for a crash loop. */
const targetsFault = ({ incident, actions }: Tracked, action: HealingAction): boolean =>
  actions?.includes(action.metadata.name) === true || incident.spec.detector === 'CrashLoop';

/** Returns whether an action that may have cured the fault, and against which nothing speaks, gets the credit. */
const hasHelped = (tracked: Tracked, history: RecoveryHistory, action: HealingAction): boolean => {
  const restoresProgram =
    hasRolledBack(action) || (isLeak(tracked.incident) && restoresImage(action, history));
  if (restoresProgram) return action.status?.reason !== 'Ineffective';
  // An action for another Incident, such as a restart for a leak, is no reason why this fault has ended. It counts only
  // if this fault looks like an effect of that leak.
  const fitsFault =
    targetsFault(tracked, action) ||
    LEAK_FAULT_KINDS.includes(tracked.diagnosis?.cause?.kind ?? '');
  return fitsFault && phaseOf(action) !== 'Failed' && action.status?.trial?.stop === undefined;
};

/** Lists Homeostat's actions on the workload, for whichever Incident. */
export const actionCandidates = (
  tracked: Tracked,
  history: RecoveryHistory,
  clearedMs: UnixMs,
): FixCandidate[] => {
  const isTooOld = (action: HealingAction): boolean => {
    // An action for this fault counts until its verification has finished. Any other counts only from when it acted.
    const effectMs = targetsFault(tracked, action) ? finishedMs(action) : actedMs(action);
    return effectMs < clearedMs - DELAY_MS || finishedMs(action) < occurredAtMs(tracked.incident);
  };
  return history.actions
    .filter((action) => mayCure(tracked.incident, history, action) && !isTooOld(action))
    .map((action): FixCandidate => {
      const objection = whyNotTheFix(tracked, action);
      if (objection !== undefined) return { outcome: undefined, cause: objection, isRefuted: true };
      const outcome = hasHelped(tracked, history, action) ? 'Healed' : undefined;
      return { outcome, cause: `the ${actionText(action)} helped` };
    });
};

/** Lists the replicas that a scaling rule has added. */
const scalingCandidates = (
  { incident }: Tracked,
  { scaledUpMs = 0 }: RecoveryHistory,
  clearedMs: UnixMs,
): FixCandidate[] => {
  // A scaling rule does not wait for the Incident, so it may have acted a little earlier.
  if (scaledUpMs < occurredAtMs(incident) - RECOVERY_LAG_MS) return [];
  // A backlog takes a while to drain, but after too long the replicas may have had no part in the recovery.
  const outcome = scaledUpMs >= clearedMs - POD_DELAY_MS ? 'Healed' : undefined;
  return [{ outcome, cause: 'the replicas that a rule added have helped' }];
};

/** Returns whether a change is Homeostat's own, or cannot have ended the fault. */
const isIrrelevant = (
  change: WorkloadChange,
  { incident, outage }: Tracked,
  rollbacks: readonly HealingAction[],
): boolean => {
  const { kind, fields, atMs } = change;
  // A restart by Homeostat changes nothing but this one annotation.
  const isOwnRestart = fields.length === 1 && fields[0]?.path.endsWith(RESTARTED_BY);
  if (isHomeostatChange(change) || isOwnRestart) return true;
  if (isLeak(incident) && !PROGRAM_CHANGE_KINDS.includes(kind)) return true;
  // The change of a quota is logged for every workload, but can end only an outage.
  if (kind === 'Quota') return outage === undefined;
  // Homeostat's rollback may write under the field manager of the release, and then looks like somebody else's change.
  // So a template change at the time of a rollback is taken to be that rollback.
  return (
    kind === 'Template' && rollbacks.some((each) => Math.abs(actedMs(each) - atMs) <= SLACK_MS)
  );
};

/** Returns whether a change may only coincide with the recovery: ordinary scaling, or a change during a rollback. */
const isAmbiguous = (
  { kind, fields, atMs }: WorkloadChange,
  { diagnosis }: Tracked,
  rollbacks: readonly HealingAction[],
): boolean => {
  // Scaling is a fix only if it starts from zero replicas, or if the diagnosis blames an earlier scaling.
  const isOrdinaryScaling =
    kind === 'Replicas' && fields[0]?.from !== '0' && diagnosis?.cause?.kind !== 'Scaling';
  if (isOrdinaryScaling) return true;
  return rollbacks.some(
    (each) => actedMs(each) < atMs && atMs < finishedMs(each) && !wasDeniedCredit(each),
  );
};

/** Lists the changes in the change log that somebody else has made. */
const changeCandidates = (
  tracked: Tracked,
  { actions, changes }: RecoveryHistory,
  clearedMs: UnixMs,
): FixCandidate[] => {
  const { incident, diagnosis } = tracked;
  const occurredMs = occurredAtMs(incident);
  // `|| Infinity` replaces the NaN of a missing diagnosis.
  const onsetMs = Math.min(Date.parse(diagnosis?.since ?? '') || Infinity, occurredMs);
  const rollbacks = actions.filter(hasRolledBack);
  // The changes that came just before the fault, and so may have caused it.
  const suspects = changes.filter(
    ({ atMs, loadedMs = atMs }) => atMs <= occurredMs && loadedMs >= onsetMs - DELAY_MS,
  );
  return changes
    .filter((change) => !isIrrelevant(change, tracked, rollbacks))
    .flatMap((change): FixCandidate | [] => {
      // `loadedMs` is when a container first started with the change, or else when the change took effect. For a change
      // that no container has read it is 0, which the test below drops as too old.
      const { kind, object, atMs, loadedMs = change.effectiveMs ?? 0 } = change;
      const delayMs =
        kind === 'Template' || incident.spec.detector === 'CrashLoop' ? POD_DELAY_MS : DELAY_MS;
      if (loadedMs < clearedMs - delayMs) return [];

      const revisesSuspect = suspects.some(
        (other) => other.atMs < atMs && other.kind === kind && other.object.name === object.name,
      );
      // A change from before the detection is usually the cause of the fault, and not its fix. The exception is a quick
      // fix: it revises a suspected change, after the onset and shortly before the detection.
      const isQuickFix =
        revisesSuspect && atMs > Math.max(onsetMs + SLACK_MS, occurredMs - RECOVERY_LAG_MS);
      if (atMs < occurredMs && !isQuickFix) return [];
      return {
        outcome: isAmbiguous(change, tracked, rollbacks) ? undefined : 'FixedBySomeone',
        change,
        cause: changeText(change),
        isCorrection: revisesSuspect && atMs >= occurredMs,
      };
    });
};

/**
 * Returns whether the pods that failed are gone. If the Incident names a failing pod of this workload, it is enough
 * that this pod or its template is gone. Otherwise every pod must be newer than the fault.
 */
const areAllPodsReplaced = (incident: Incident, { uid, pods }: RecoveryHistory): boolean => {
  const { current, occurrences } = incident.status ?? {};
  const knowsFailingPod = uid === symptomUidOf(incident) && current !== undefined;
  if (!knowsFailingPod)
    return pods.every(({ createdAtMs }) => createdAtMs >= occurredAtMs(incident));
  const template = occurrences?.template;
  if (template && pods.every(({ templateHash }) => templateHash !== template)) return true;
  return pods.every((pod) => pod.uid !== current.pod.uid);
};

/** Infers a fix from new pods. The change log has no deleted pods, and nothing from while the operator was down. */
const replacedPodCandidates = (
  { incident }: Tracked,
  history: RecoveryHistory,
  clearedMs: UnixMs,
): FixCandidate[] => {
  const fromMs = Math.max(occurredAtMs(incident) - RECOVERY_LAG_MS, clearedMs - POD_DELAY_MS);
  const finishedEarlier = (action: HealingAction): boolean => finishedMs(action) < fromMs;
  const hasHomeostatActed = history.actions.some(
    (each) => hasActed(each) && !finishedEarlier(each),
  );
  const hasOnlyOldPods = history.pods.every(({ createdAtMs }) => createdAtMs < fromMs);
  // New pods that Homeostat's own action may have caused must not be credited to somebody else.
  if (hasHomeostatActed || hasOnlyOldPods || !areAllPodsReplaced(incident, history)) return [];
  return [{ outcome: 'FixedBySomeone', cause: 'the affected pods were replaced' }];
};

/** The proof that a leak is over may take longer than HealingActions are kept, so its Incident records who removed its pods. */
const removedLeakCandidates = ({ incident }: Tracked, history: RecoveryHistory): FixCandidate[] => {
  if (leakedIn(incident, history).length > 0) return [];
  const pod = isOnlyNearLimit(incident) ? 'the affected pod' : 'the leaking pod';
  return wasLeakRemovedByHomeostat(incident, history)
    ? [{ outcome: 'Healed', cause: `Homeostat replaced ${pod}` }]
    : [{ outcome: 'FixedBySomeone', cause: `${pod} was removed` }];
};

/** Lists all candidates in one workload. The order matters, because ending.ts prefers the later ones. */
export const candidatesIn = (
  tracked: Tracked,
  history: RecoveryHistory,
  clearedMs: UnixMs,
): readonly FixCandidate[] => [
  ...(isLeak(tracked.incident)
    ? removedLeakCandidates(tracked, history)
    : replacedPodCandidates(tracked, history, clearedMs)),
  ...scalingCandidates(tracked, history, clearedMs),
  ...actionCandidates(tracked, history, clearedMs),
  ...changeCandidates(tracked, history, clearedMs),
];
