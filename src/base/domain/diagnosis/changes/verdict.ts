// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether a change caused a fault. Each change goes through `CHECKS` from top to bottom, and the first check
 * that applies gives its verdict. Evidence may clear a change, or name it as the cause. Without either, the last check
 * suspects the revision with which the fault began. The tests behind the checks are in the other files of this folder.
 *
 * "The cause" is the workload that the diagnosis blames, and the `role` of a change says how the changed workload relates
 * to it. The "onset" is when the fault began. facts.ts describes these inputs.
 *
 * The analysis, the diagnosis of an Incident, the rollback and `scan` each gather their facts and call `verdictsOn`.
 * The verdicts are documented in docs/reference/changes.md.
 */

import { isHomeostatChange, isRemoval, isRestartOnly } from '../change.ts';
import { FIELDS_BEHIND } from '../pod-wait.ts';
import {
  blocksCalls,
  cutsOffCalls,
  isClearedByPods,
  isKind,
  precedesCutOff,
  removesCallee,
  stopsDependency,
} from './call-fit.ts';
import type { Candidate, ChangeCheckInput, FaultFacts } from './facts.ts';
import { addedReplicas, hasExactReason, leadsToReason, touches } from './outage-fit.ts';
import {
  cameWithMigration,
  failsSinceMigration,
  holdsOwnFlag,
  isExplainedByServer,
  isOneOfReleases,
  isOnlyRelease,
  isOwnSetting,
  isReleaseBeforeOutage,
  isRestartForEdit,
  isSetting,
  isSuspectedRelease,
  mayBeBadFlag,
  mayChangeResponses,
  sendsBadStatements,
} from './program-fit.ts';
import { belongsToSuspectRevision, rankOf } from './revision.ts';
import { canCauseSymptom } from './symptom-fit.ts';
import { BEFORE_MS, earliestOf, isAfterOnset, isJustBefore, isSuperseded } from './timing.ts';

/**
 * - `Certain`: it is the confirmed cause.
 * - `Likely`: it is the cause if nothing competes.
 * - `Possible`: it is suspected, because the fault began with its revision. That never confirms a cause.
 * - `Unproven`: it is no suspect, but recent enough to keep another fix from being automatic.
 * - `Cleared`: it is ruled out.
 */
type Verdict = (typeof SUSPECT_VERDICTS)[number] | 'Unproven' | 'Cleared';

const SUSPECT_VERDICTS = ['Certain', 'Likely', 'Possible'] as const;
const MAX_SUSPECTS = 3;

/**
 * The workload was scaled up from zero. A release during such a stop often comes with a migration, and no previous pod
 * has run since then to compare with.
 */
const isStartFromZero = ({ change, role, fault }: ChangeCheckInput): boolean =>
  role === 'cause' &&
  change.kind === 'Replicas' &&
  change.fields[0]?.from === '0' &&
  change.atMs >= earliestOf(change, fault) &&
  fault.outage === undefined;

/**
 * The change is too old to matter. An old change stays a candidate if only the failing pods have it, if it is a
 * suspected release, whose fault may build up slowly, or if it leads to the reason of an outage: a quota or a taint
 * does nothing until a pod is replaced. An old change of replicas gets no such exception for an outage.
 */
const isLongBefore = (input: ChangeCheckInput): boolean =>
  !isJustBefore(input.change, input.fault) &&
  input.pods !== 'OnlyFailingHaveIt' &&
  !isSuspectedRelease(input) &&
  !(leadsToReason(input) && input.change.kind !== 'Replicas');

/**
 * The change of replicas is only a side effect of a recent release. A change of replicas without a field comes from
 * counting pods, whose number varies during a rollout. It is kept if calls are slow in transit, which too few pods can
 * cause.
 */
const isPartOfRollout = ({ change, recent, fault }: ChangeCheckInput): boolean =>
  change.kind === 'Replicas' &&
  change.fields.length === 0 &&
  fault.symptom !== 'transit' &&
  recent.some((other) => other.change.kind === 'Template' && !isClearedByPods(other));

const isScaledDown = ({ change, role, fault }: ChangeCheckInput): boolean =>
  role === 'cause' &&
  change.kind === 'Replicas' &&
  !isRemoval(change) &&
  addedReplicas(change) < 0 &&
  isKind(fault, 'Scaling');

/** A new taint or cordon can keep pods from running, and the defaults of a LimitRange become the limits of new pods. */
const mayLimitPods = ({ change, role, fault }: ChangeCheckInput): boolean => {
  if (role !== 'cause') return false;
  if (change.kind === 'Node')
    return isKind(fault, 'Unavailable') && change.fields.some(({ how }) => how !== 'removed');
  return change.object.kind === 'LimitRange' && isKind(fault, 'Memory', 'Cpu');
};

/** The change was undone, and the fault has gone on since. */
const isOutlasted = (
  { undoneMs = Infinity }: Candidate,
  { outlastedMs = -Infinity }: FaultFacts,
): boolean => undoneMs < outlastedMs;

/** The deploy is not to blame: its release was cleared, or the pods wait for something that it has not touched. */
const isOutsideDeploy = ({
  change,
  role,
  fault: { release, waitsFor },
}: ChangeCheckInput): boolean => {
  const isDeployed = change.kind === 'Template' || isSetting(change);
  if (role !== 'cause' || !isDeployed) return false;
  if (release === 'Cleared') return true;
  if (waitsFor === undefined) return false;
  const mayCauseWait = change.kind === 'Template' && touches(change, FIELDS_BEHIND[waitsFor]);
  return !mayCauseWait;
};

interface ChangeCheck {
  readonly name: string;
  readonly verdict: Verdict;
  readonly applies: (input: ChangeCheckInput) => boolean;
}

/**
 * The first check that applies decides. If none does, the verdict is `Unproven`, by `OnlyTime`. The order is:
 * exceptions, what clears a change, what leaves it unproven, evidence from pods and outages, what fits the failures,
 * and finally the time alone.
 */
const CHECKS = [
  // First, so that no check below clears it.
  { name: 'StartFromZero', verdict: 'Unproven', applies: isStartFromZero },
  { name: 'OwnChange', verdict: 'Cleared', applies: ({ change }) => isHomeostatChange(change) },
  // A migration runs before its release is written, and can break the previous pods too. So these two come before the
  // checks that would clear the release by its time or by a comparison of pods.
  { name: 'BadStatements', verdict: 'Likely', applies: cameWithMigration },
  { name: 'SinceMigration', verdict: 'Likely', applies: failsSinceMigration },
  // The time, the symptom or other evidence rules the change out.
  {
    name: 'AfterOnset',
    verdict: 'Cleared',
    applies: ({ change, fault }) => isAfterOnset(change, fault),
  },
  { name: 'Outlasted', verdict: 'Cleared', applies: (input) => isOutlasted(input, input.fault) },
  { name: 'LongBefore', verdict: 'Cleared', applies: isLongBefore },
  { name: 'OtherSymptom', verdict: 'Cleared', applies: (input) => !canCauseSymptom(input) },
  { name: 'PartOfRollout', verdict: 'Cleared', applies: isPartOfRollout },
  {
    name: 'NotWhatPodsDifferIn',
    verdict: 'Cleared',
    applies: (input) => isClearedByPods(input) && !leadsToReason(input),
  },
  { name: 'OutsideDeploy', verdict: 'Cleared', applies: isOutsideDeploy },
  { name: 'ServerState', verdict: 'Cleared', applies: isExplainedByServer },
  { name: 'PrecedesCutOff', verdict: 'Cleared', applies: precedesCutOff },
  // The change is not ruled out, but something else explains the fault better.
  {
    name: 'Superseded',
    verdict: 'Unproven',
    applies: (input) => isSuperseded(input, input.all, input.fault),
  },
  {
    name: 'FromOutside',
    verdict: 'Unproven',
    applies: ({ fault }) =>
      isKind(fault, 'Node', 'Zone', 'Surge') || fault.outage?.reason === 'NodeLost',
  },
  { name: 'RestartForEdit', verdict: 'Unproven', applies: isRestartForEdit },
  // Comparing old and new pods has shown the release to be the cause. Without that proof, a mere restart is no suspect.
  {
    name: 'ReleaseContrast',
    verdict: 'Certain',
    applies: (input) => isSuspectedRelease(input) && input.fault.release === 'Cause',
  },
  {
    name: 'OnlyRestart',
    verdict: 'Unproven',
    applies: (input) => isSuspectedRelease(input) && isRestartOnly(input.change),
  },
  // The next checks rest on the reason that Kubernetes gives for an outage, so they precede the fits below them.
  // Scaling up is only `Likely`, because the new pods may just reveal what another change has broken.
  {
    name: 'MoreReplicas',
    verdict: 'Likely',
    applies: (input) => leadsToReason(input) && input.change.kind === 'Replicas',
  },
  {
    name: 'LeadsToReason',
    verdict: 'Certain',
    applies: (input) => leadsToReason(input) && isJustBefore(input.change, input.fault),
  },
  {
    name: 'SuspectedRelease',
    verdict: 'Likely',
    applies: (input) =>
      isSuspectedRelease(input) && (leadsToReason(input) || !hasExactReason(input.fault)),
  },
  // What the three checks above have left: an older change that leads to the reason, a suspected release that does not
  // lead to it, and any other change while Kubernetes gives an exact reason.
  { name: 'LedToReasonEarlier', verdict: 'Possible', applies: leadsToReason },
  { name: 'ReleaseMetReason', verdict: 'Possible', applies: isSuspectedRelease },
  { name: 'OtherReason', verdict: 'Unproven', applies: ({ fault }) => hasExactReason(fault) },
  // From here on, Kubernetes gives no exact reason, so a change is named as the cause if it fits the failures.
  { name: 'RemovesCallee', verdict: 'Certain', applies: removesCallee },
  {
    name: 'CutsOffCalls',
    verdict: 'Likely',
    applies: (input) => cutsOffCalls(input) || stopsDependency(input),
  },
  { name: 'BlocksCalls', verdict: 'Likely', applies: blocksCalls },
  { name: 'ScaledDown', verdict: 'Likely', applies: isScaledDown },
  { name: 'ReleaseBeforeOutage', verdict: 'Likely', applies: isReleaseBeforeOutage },
  { name: 'OneOfReleases', verdict: 'Likely', applies: isOneOfReleases },
  { name: 'OwnSetting', verdict: 'Likely', applies: isOwnSetting },
  { name: 'HoldsOwnFlag', verdict: 'Likely', applies: holdsOwnFlag },
  { name: 'BadStatements', verdict: 'Likely', applies: sendsBadStatements },
  { name: 'CalleeChanged', verdict: 'Likely', applies: mayChangeResponses },
  // Only the time points to the rest.
  { name: 'MayLimitPods', verdict: 'Possible', applies: mayLimitPods },
  { name: 'MayBeBadFlag', verdict: 'Possible', applies: mayBeBadFlag },
  { name: 'Revision', verdict: 'Possible', applies: belongsToSuspectRevision },
] as const satisfies readonly ChangeCheck[];

/** A verdict, and the check that gave it. */
interface ChangeVerdict {
  readonly verdict: Verdict;
  readonly check: (typeof CHECKS)[number]['name'] | 'OnlyTime';
  /** The change is a new template of the cause, and the only recent one. */
  readonly isOnlyRelease: boolean;
}

/** A logged change with its verdict. */
export type WeighedChange = Candidate & Required<Pick<Candidate, 'workload'>> & ChangeVerdict;

/** Returns each candidate with its verdict. */
export const verdictsOn = <Own extends Candidate>(
  all: readonly Own[],
  fault: FaultFacts,
): readonly (Own & ChangeVerdict)[] => {
  const recent = all
    .filter(({ change }) => !isAfterOnset(change, fault) && isJustBefore(change, fault))
    .filter(
      (candidate) =>
        !isHomeostatChange(candidate.change) &&
        !isSuperseded(candidate, all, fault) &&
        !isOutlasted(candidate, fault),
    );
  return all.map((candidate) => {
    const input = { ...candidate, fault, all, recent };
    const deciding = CHECKS.find(({ applies }) => applies(input));
    const verdict = deciding?.verdict ?? 'Unproven';
    const check = deciding?.name ?? 'OnlyTime';
    return { ...candidate, verdict, check, isOnlyRelease: isOnlyRelease(input) };
  });
};

export const isNotCleared = ({ verdict }: ChangeVerdict): boolean => verdict !== 'Cleared';

/** Returns whether evidence has cleared the change, and not just the estimate of the onset, which may still move. */
export const isRefuted = ({ check }: ChangeVerdict): boolean =>
  ['NotWhatPodsDifferIn', 'OutsideDeploy', 'ServerState', 'PrecedesCutOff', 'Outlasted'].includes(
    check,
  );

/** Returns whether the change was replaced before the fault, or is Homeostat's own revert. */
export const isUndone = ({ check }: ChangeVerdict): boolean =>
  check === 'Superseded' || check === 'OwnChange';

/**
 * Returns up to `MAX_SUSPECTS` changes with the strongest verdict, the nearest to the onset first. An object is listed
 * once, except that its replicas count apart.
 */
export const suspectsAmong = <Own extends Candidate & ChangeVerdict>(
  weighed: readonly Own[],
  { onsetMs }: FaultFacts,
): readonly Own[] => {
  const strongest = SUSPECT_VERDICTS.find((level) =>
    weighed.some(({ verdict }) => verdict === level),
  );
  // A change after the onset ranks behind those before it.
  const distance = ({ change }: Candidate): number =>
    Math.abs(change.atMs - onsetMs) + (change.atMs > onsetMs ? BEFORE_MS.usual : 0);
  const equals = weighed.filter(({ verdict }) => verdict === strongest);
  const bestRank = Math.min(...equals.map(rankOf));
  const nearestFirst = equals
    .filter((each) => strongest !== 'Possible' || rankOf(each) === bestRank)
    .sort((a, b) => distance(a) - distance(b));
  const byObject = Map.groupBy(
    nearestFirst,
    ({ change: { kind, object } }) => `${object.kind}/${object.name}/${kind === 'Replicas'}`,
  );
  return [...byObject.values()].flatMap((changes) => changes.slice(0, 1)).slice(0, MAX_SUSPECTS);
};

/** Returns whether only the time points to a suspect, and nothing says how it could have caused the fault. */
export const isVague = (suspect: Candidate & ChangeVerdict): boolean =>
  suspect.verdict === 'Possible' && rankOf(suspect) > 0;
