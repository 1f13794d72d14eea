// SPDX-License-Identifier: Apache-2.0
/** Decides from the changes before a recovery who ended a fault. In doubt it names nobody. Pure. */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Incident, IncidentOutcome, IncidentStatus } from '../../../../api/incident.ts';
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import { RESTARTED_BY } from '../../../../base/domain/cluster/marks.ts';
import { isBatch } from '../../../../base/domain/cluster/workloads/batch.ts';
import {
  CHANGE_KINDS,
  type ChangeKind,
  changeText,
  isOwnChange,
  type WorkloadChange,
} from '../../../../base/domain/diagnosis/change.ts';
import { FROM_OUTSIDE, isCausedByChange } from '../../../../base/domain/diagnosis/fault.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import {
  actedOn,
  hasNotLasted,
  isLeakRule,
  isStopgapRecord,
  phaseOf,
  wordsOf,
} from '../../../../kubernetes/objects/healing-action.ts';
import { noCreditText, wasDeniedCredit, whyNoCredit } from '../../../incidents/credit.ts';
import { symptomUidOf } from '../../../incidents/new-incident.ts';
import { hasActed, hasRolledBack, occurredAtMs } from '../../../incidents/occurrences.ts';
import { detectsRequestFaults, RECOVERY_LAG_MS } from './cases.ts';
import { manualFixesOf } from './manual-fixes.ts';
import { isLeak, type Recovery } from './problems.ts';
import { isConfirmed, type Tracked } from './tracked.ts';

/** What has happened to one workload. */
export interface RecoveryHistory {
  readonly uid: string;
  /** Those that are not being deleted. */
  readonly pods: readonly Pick<PodFacts, 'uid' | 'createdAtMs' | 'templateHash'>[];
  /** For any Incident. Like the changes, oldest first. */
  readonly actions: readonly HealingAction[];
  readonly changes: readonly WorkloadChange[];
  /** When a rule last added replicas, which has no HealingAction. */
  readonly scaledUpMs?: UnixMs;
  /** The kinds of which a change since that time may be missing. */
  readonly unknownSince: (fromMs: UnixMs) => readonly ChangeKind[];
}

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

/** Something that was done shortly before the recovery. Without an outcome, only its time speaks for it. */
interface Candidate extends Ending {
  /** It revises a change that came just before the fault. */
  readonly isCorrection?: boolean;
  readonly change?: WorkloadChange;
  /** An action that the recovery did not follow. */
  readonly isRefuted?: boolean;
}

/** A symptom shows for up to this long after its fix, and begins within this time of the change that causes it. */
const DELAY_MS = 300_000;
/** A crash loop is reported until a container has run for ten minutes, and a release may take as long to start. */
const POD_DELAY_MS = 900_000;
/** The onset is an estimate, and a change is logged a little after it is made. */
const SLACK_MS = 15_000;
/** What the kills and the full memory of a leak are diagnosed as. */
const LEAK_FAULT_KINDS = ['Crash', 'Memory', 'Silent', 'Unavailable'];
/** The changes that can end a leak. */
const PROGRAM_CHANGE_KINDS: readonly ChangeKind[] = ['Template', 'ConfigMap', 'Flag'];
/** These outages cannot pass, and their fix may be an object that is never read, such as a Secret. */
const LASTING = ['ConfigMissing', 'ServiceAccountMissing', 'ServiceSelector', 'ServicePort'];

/** Names an action and its object. */
export const describeAction = (record: HealingAction): string =>
  `${wordsOf(record).noun} of ${actedOn(record).kind} ${actedOn(record).name}`;

const actedMs = ({ status }: HealingAction): UnixMs => Date.parse(status?.actedAt ?? '');

const finishedMs = ({ status }: HealingAction): UnixMs => Date.parse(status?.finishedAt ?? '');

/** The program needed a fix, and none of its pods is left. Restarts only gained time until then. */
const isProgramReplaced = ({ status }: Incident, { pods }: RecoveryHistory): boolean =>
  status?.needsCodeFixSince !== undefined &&
  pods.every(({ templateHash }) => templateHash !== status.occurrences?.template);

/** Lists the pods that had a leak, and are still there. */
const leakedIn = ({ status }: Incident, { pods }: RecoveryHistory) =>
  (status?.occurrences?.containers ?? []).filter(
    ({ podUid, run }) => run !== undefined && pods.some(({ uid }) => uid === podUid),
  );

const restoresImage = ({ spec }: HealingAction, { uid }: RecoveryHistory): boolean => {
  const own = [spec, ...(spec.together ?? [])].find(({ workload }) => workload.uid === uid);
  return (
    spec.revert?.fields?.some(
      ({ name, path }) => name === own?.workload.name && path.endsWith('.image'),
    ) === true
  );
};

/** A leak is in single pods, so a restart ends it only if it takes the last one that leaks. */
const mayCure = (incident: Incident, history: RecoveryHistory, record: HealingAction): boolean => {
  if (!hasActed(record) || isStopgapRecord(record)) return false;
  if (record.status?.trial?.stop?.putsBack && record.status.trial.verdict !== 'Better')
    return false;
  if (isLeakRule(record) && record.spec.job) return phaseOf(record) === 'Succeeded';
  if (!isLeak(incident) || hasRolledBack(record) || restoresImage(record, history)) return true;
  const { removedBy, lastKilledAt = '' } = incident.status?.occurrences ?? {};
  return (
    removedBy === 'Homeostat' &&
    !isProgramReplaced(incident, history) &&
    leakedIn(incident, history).every(
      ({ run = 0, ends }) => ends > run && !(Date.parse(lastKilledAt) > actedMs(record)),
    )
  );
};

/** Says why an action did not end the problem. An Incident can end before the verification, or long after it. */
const whyNotTheFix = (tracked: Tracked, record: HealingAction): string | undefined => {
  const { incident } = tracked;
  if (hasNotLasted(record)) return `the ${describeAction(record)} did not last`;
  if (isLeak(incident)) return undefined;
  const isOwn = record.spec.incidentRef.name === incident.metadata.name;
  const why = whyNoCredit(record, {
    detector: isOwn ? record.spec.cause.type : incident.spec.detector,
    problems: tracked.listed.filter((each) => each.workloadUid === symptomUidOf(incident)),
    changes: [],
    wasWatched: false,
  });
  const action = `the ${describeAction(record)}`;
  if (why !== undefined) return noCreditText(why, action);
  return wasDeniedCredit(record) ? `the recovery did not follow ${action}` : undefined;
};

const candidateOf = (tracked: Tracked, record: HealingAction, helped: boolean): Candidate => {
  const objection = whyNotTheFix(tracked, record);
  if (objection !== undefined) return { outcome: undefined, cause: objection, isRefuted: true };
  return { outcome: helped ? 'Healed' : undefined, cause: `the ${describeAction(record)} helped` };
};

const ours = (tracked: Tracked, history: RecoveryHistory, clearedMs: UnixMs): Candidate[] =>
  history.actions
    .filter((each) => mayCure(tracked.incident, history, each))
    .flatMap((each): Candidate | [] => {
      const { spec } = tracked.incident;
      const isOwn = tracked.actions?.includes(each.metadata.name) === true;
      const isCrashLoop = spec.detector === 'CrashLoop';
      const isOutlasted =
        (isOwn || isCrashLoop ? finishedMs(each) : actedMs(each)) < clearedMs - DELAY_MS;
      if (isOutlasted || finishedMs(each) < occurredAtMs(tracked.incident)) return [];
      // A restart for a leak is no reason why an unrelated fault has ended.
      const fits =
        isOwn || isCrashLoop || LEAK_FAULT_KINDS.includes(tracked.diagnosis?.cause?.kind ?? '');
      const helped =
        hasRolledBack(each) || (isLeak(tracked.incident) && restoresImage(each, history))
          ? each.status?.reason !== 'Ineffective'
          : fits && phaseOf(each) !== 'Failed' && each.status?.trial?.stop === undefined;
      return candidateOf(tracked, each, helped);
    });

/** A backlog takes a while to drain, but after too long the replicas may have had no part in it. */
const scaled = (
  { incident }: Tracked,
  { scaledUpMs = 0 }: RecoveryHistory,
  clearedMs: UnixMs,
): Candidate[] => {
  // The rule does not wait for the Incident.
  if (scaledUpMs < occurredAtMs(incident) - RECOVERY_LAG_MS) return [];
  const outcome = scaledUpMs >= clearedMs - POD_DELAY_MS ? 'Healed' : undefined;
  return [{ outcome, cause: 'the replicas that a rule added have helped' }];
};

const logged = (
  tracked: Tracked,
  { actions, changes }: RecoveryHistory,
  clearedMs: UnixMs,
): Candidate[] => {
  const { incident, diagnosis, outage } = tracked;
  const occurredMs = occurredAtMs(incident);
  const onsetMs = Math.min(Date.parse(diagnosis?.since ?? '') || Infinity, occurredMs);
  const rollbacks = actions.filter(hasRolledBack);
  // A rollback may write under the field manager of the release. A quota reaches every workload.
  const isIrrelevant = (each: WorkloadChange): boolean =>
    isOwnChange(each) ||
    (each.fields.length === 1 && each.fields[0]?.path.endsWith(RESTARTED_BY)) ||
    (isLeak(incident) && !PROGRAM_CHANGE_KINDS.includes(each.kind)) ||
    (each.kind === 'Quota' && outage === undefined) ||
    (each.kind === 'Template' &&
      rollbacks.some((record) => Math.abs(actedMs(record) - each.atMs) <= SLACK_MS));
  const isAmbiguous = ({ kind, fields, atMs }: WorkloadChange): boolean =>
    (kind === 'Replicas' && fields[0]?.from !== '0' && diagnosis?.cause?.kind !== 'Scaling') ||
    rollbacks.some(
      (record) => actedMs(record) < atMs && atMs < finishedMs(record) && !wasDeniedCredit(record),
    );
  const suspects = changes.filter(
    ({ atMs, loadedMs = atMs }) => atMs <= occurredMs && loadedMs >= onsetMs - DELAY_MS,
  );
  return changes
    .filter((each) => !isIrrelevant(each))
    .flatMap((each): Candidate | [] => {
      const { kind, object, atMs, loadedMs = each.effectiveMs ?? 0 } = each;
      const delayMs =
        kind === 'Template' || incident.spec.detector === 'CrashLoop' ? POD_DELAY_MS : DELAY_MS;
      const isCorrection = suspects.some(
        (other) => other.atMs < atMs && other.kind === kind && other.object.name === object.name,
      );
      // A quick fix comes before the detection, but so does the change that caused the fault.
      const isQuickFix =
        isCorrection && atMs > Math.max(onsetMs + SLACK_MS, occurredMs - RECOVERY_LAG_MS);
      if ((atMs < occurredMs && !isQuickFix) || loadedMs < clearedMs - delayMs) return [];
      const outcome = isAmbiguous(each) ? undefined : 'FixedBySomeone';
      return {
        outcome,
        change: each,
        cause: changeText(each),
        isCorrection: isCorrection && atMs >= occurredMs,
      };
    });
};

/** The log has no deleted pods, and nothing from while the operator was away. */
const unlogged = (
  { incident }: Tracked,
  { uid, actions, pods }: RecoveryHistory,
  clearedMs: UnixMs,
): Candidate[] => {
  const { current, occurrences } = incident.status ?? {};
  const occurredMs = occurredAtMs(incident);
  const fromMs = Math.max(occurredMs - RECOVERY_LAG_MS, clearedMs - POD_DELAY_MS);
  const isOurs = actions.some((each) => hasActed(each) && !(finishedMs(each) < fromMs));
  if (isOurs || pods.every(({ createdAtMs }) => createdAtMs < fromMs)) return [];
  const isOwn = uid === symptomUidOf(incident) && current !== undefined;
  const template = isOwn && occurrences?.template;
  const isReplaced =
    pods.every((pod) => template && pod.templateHash !== template) ||
    pods.every((pod) => (isOwn ? pod.uid !== current.pod.uid : pod.createdAtMs >= occurredMs));
  return isReplaced
    ? [{ outcome: 'FixedBySomeone', cause: 'the affected pods were replaced' }]
    : [];
};

/** The proof that a leak is over may take longer than HealingActions are kept, so its Incident records who removed its pods. */
const recorded = ({ incident }: Tracked, history: RecoveryHistory): Candidate[] => {
  if (leakedIn(incident, history).length > 0) return [];
  return incident.status?.occurrences?.removedBy === 'Homeostat' &&
    !isProgramReplaced(incident, history)
    ? [{ outcome: 'Healed', cause: 'Homeostat replaced the leaking pod' }]
    : [{ outcome: 'FixedBySomeone', cause: 'the leaking pod was removed' }];
};

/** Finds the revert of a change that an Incident suspects, which may have been requested for another one. */
const revertOfSuspect = (
  tracked: Tracked,
  histories: readonly RecoveryHistory[],
  clearedMs: UnixMs,
): Ending | undefined => {
  const reverts = histories
    .flatMap(({ actions }) => actions)
    .filter((each) => each.spec.revert && hasActed(each) && each.status?.reason !== 'Ineffective')
    .filter((each) => whyNotTheFix(tracked, each) === undefined)
    .filter(
      (each) =>
        actedMs(each) >=
        Math.max(occurredAtMs(tracked.incident) - RECOVERY_LAG_MS, clearedMs - DELAY_MS),
    );
  const fix = reverts.findLast(({ spec }) =>
    tracked.changes?.some(
      ({ suspect, kind, name }) =>
        suspect &&
        spec.revert?.objects.some(
          (each) => each.resource === `${kind.toLowerCase()}s` && each.name === name,
        ),
    ),
  );
  if (fix !== undefined) return { outcome: 'Healed', cause: `the ${describeAction(fix)} helped` };
  // A call that has no span hides that the workload depends on what was restored.
  const other = reverts.findLast((each) => actedMs(each) >= occurredAtMs(tracked.incident));
  return other && unknown(`it may be because of the ${describeAction(other)}`);
};

/** Picks what is known to have ended the fault. @param root the workload in which the fault was */
const fixAmong = (
  all: readonly (Candidate & { readonly uid: string })[],
  tracked: Tracked,
  root: string | undefined,
): (typeof all)[number] | undefined => {
  const { spec } = tracked.incident;
  const { kind, workloadUid } = tracked.diagnosis?.cause ?? {};
  const isOutside =
    FROM_OUTSIDE.some((each) => each === kind) || tracked.outage?.reason === 'NodeLost';
  const isTrusted =
    !isOutside && (isConfirmed(tracked) || !detectsRequestFaults(spec) || isCausedByChange(kind));
  const isSuspect = (uid: string): boolean =>
    uid === spec.subject.workload.uid ||
    uid === workloadUid ||
    ((kind === undefined || workloadUid !== undefined) && all.every((each) => each.uid === uid));
  const atRoot = all.filter(({ outcome, uid }) => outcome && uid === root);
  return (
    atRoot.findLast(({ outcome }) => outcome === 'Healed' && (!isOutside || tracked.actions)) ??
    all.findLast(({ outcome, isCorrection, uid }) => outcome && isCorrection && isSuspect(uid)) ??
    (isTrusted ? atRoot.at(-1) : undefined)
  );
};

const unknown = (why: string): Ending => ({
  outcome: undefined,
  cause: `it is not known what ended the problem (${why})`,
});

const guessAmong = (all: readonly Candidate[]): string => {
  const possible = all.findLast(({ isRefuted }) => !isRefuted);
  return possible ? `it may be because ${possible.cause}` : (all.at(-1)?.cause ?? '');
};

/** No observed change explains the recovery, but one may have been missed. */
const unobserved = (why: string): Ending => ({
  ...unknown(why),
  outcome: 'GoneByItself',
  outcomeDoubt: 'ChangesNotObserved',
});

const withoutFix = (
  tracked: Tracked,
  reach: readonly RecoveryHistory[],
  clearedMs: UnixMs,
): Ending => {
  const fromMs = Math.max(occurredAtMs(tracked.incident) + SLACK_MS, clearedMs - DELAY_MS);
  const [gap] = reach.flatMap(({ unknownSince }) => unknownSince(fromMs));
  if (gap !== undefined) return unobserved(`changes of ${CHANGE_KINDS[gap]} were not observed`);
  // Sampled telemetry may not show that a flag was switched back.
  return tracked.diagnosis?.cause?.kind === 'Configuration'
    ? unobserved('the suspected change was not seen to be reverted')
    : { outcome: 'GoneByItself', cause: '' };
};

/** The next run may be a day after the fix. What else a Job depends on is not observed. */
const endingOfRuns = (
  tracked: Tracked,
  [own]: readonly RecoveryHistory[],
  clearedMs: UnixMs,
): Ending => {
  const failedMs = Date.parse(tracked.diagnosis?.since ?? '');
  const fix = own?.changes.findLast(({ kind, atMs }) => kind === 'Template' && atMs > failedMs);
  if (fix) return { outcome: 'FixedBySomeone', cause: changeText(fix) };
  const runbook = own && ours(tracked, own, clearedMs).findLast(({ outcome }) => outcome);
  return runbook ?? { outcome: undefined, cause: '' };
};

/** Returns whether a fix must have been in the workload of an Incident or in that of its cause. */
const isLocated = (tracked: Tracked): boolean => {
  const { cause } = tracked.diagnosis ?? {};
  if (isLeak(tracked.incident)) return true;
  // A service without telemetry may only have passed on the failures of one that it calls, or look like a slow network.
  const hasOwnSymptom = [undefined, ...tracked.listed.map((each) => each.workloadUid)].includes(
    cause?.workloadUid,
  );
  return isConfirmed(tracked)
    ? hasOwnSymptom && !['Silent', 'Network'].includes(cause?.kind ?? '')
    : !detectsRequestFaults(tracked.incident.spec);
};

/**
 * @param histories those of all workloads in the Incident's namespace
 * @param clearedMs when the symptoms were last seen
 */
const endingOfPods = (
  tracked: Tracked,
  histories: readonly RecoveryHistory[],
  clearedMs: UnixMs,
): Ending => {
  const { incident } = tracked;
  const { spec } = incident;
  const { cause } = tracked.diagnosis ?? {};
  const own = spec.subject.workload.uid;
  const isOwnOnly = isLocated(tracked);
  const reverted = histories.find(({ actions }) =>
    actions.some(
      (each) =>
        (each.spec.revert || each.status?.trial?.verdict === 'Better') &&
        each.spec.incidentRef.name === incident.metadata.name,
    ),
  );
  const root =
    isConfirmed(tracked) && !tracked.actions ? cause?.workloadUid : (reverted?.uid ?? own);
  const reach = histories.filter(({ uid }) => !isOwnOnly || uid === own || uid === root);
  const all = reach.flatMap((history) =>
    [isLeak(incident) ? recorded : unlogged, scaled, ours, logged]
      .flatMap((find) => find(tracked, history, clearedMs))
      .map((each) => ({ ...each, uid: history.uid })),
  );
  const fix = fixAmong(all, tracked, root);
  const isPodGone =
    isLeak(incident) && reach.every((each) => leakedIn(incident, each).length === 0);
  if (fix !== undefined) {
    const changes = all.flatMap(
      ({ uid, outcome, change }) => (uid === fix.uid && outcome && change) || [],
    );
    const manualFixes = manualFixesOf(
      incident,
      changes,
      reach.find(({ uid }) => uid === fix.uid)?.pods ?? [],
    );
    return { ...fix, manualFixes, ...(isPodGone && { reason: 'SubjectGone' }) };
  }
  const revert = revertOfSuspect(tracked, histories, clearedMs);
  if (LASTING.includes(tracked.outage?.reason ?? '') && !revert?.outcome)
    return { outcome: 'FixedBySomeone', cause: '' };
  if (revert !== undefined) return revert;
  if (all.length > 0) return unknown(guessAmong(all));
  if (root && reach.every(({ uid }) => uid !== root))
    return unknown(`changes of ${cause?.name} are not visible here`);
  return withoutFix(tracked, reach, clearedMs);
};

export const endingOf: typeof endingOfPods = (tracked, histories, clearedMs) =>
  isBatch(tracked.incident.spec.subject.workload) && !isLeak(tracked.incident)
    ? endingOfRuns(tracked, histories, clearedMs)
    : endingOfPods(tracked, histories, clearedMs);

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
