// SPDX-License-Identifier: Apache-2.0
/**
 * Did a change cause a fault? Something has always changed recently, so the time alone proves nothing. The analysis,
 * the Incident, the rollback and `scan` each gather what they know, and take the answer from here. It is documented in
 * docs/reference/changes.md. Pure.
 */

import { isOwnChange, isRemoval, isRestartOnly } from '../change.ts';
import { FIELDS_BEHIND } from '../pod-wait.ts';
import {
  blocksCalls,
  cutsOffCalls,
  isClearedByPods,
  isKind,
  mayBlockCalls,
  mayCutOffCalls,
  mayMisroute,
  precedesCutOff,
  removesCallee,
  stopsDependency,
} from './call-fit.ts';
import type { Candidate, FaultFacts, Question } from './facts.ts';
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
  isSuspectedRelease,
  mayBeBadRelease,
  mayBeBadSetting,
  mayChangeResponses,
  sendsBadStatements,
} from './program-fit.ts';
import { canCauseSymptom } from './symptom-fit.ts';
import { BEFORE_MS, earliestOf, isAfterOnset, isJustBefore, isSuperseded } from './timing.ts';

/**
 * - `Certain`: it is the confirmed cause.
 * - `Likely`: it is the cause if nothing competes.
 * - `Possible`: it is the first thing to check.
 * - `Unproven`: nothing points to it but the time, which is enough to keep a rollback from being automatic.
 * - `Cleared`: it is ruled out.
 */
type Verdict = (typeof SUSPECT_VERDICTS)[number] | 'Unproven' | 'Cleared';

const SUSPECT_VERDICTS = ['Certain', 'Likely', 'Possible'] as const;
const MAX_SUSPECTS = 3;

/** A release during a stop often comes with a migration, and no previous pod has run since to compare with. */
const isStartFromZero = ({ change, role, fault }: Question): boolean =>
  role === 'cause' &&
  change.kind === 'Replicas' &&
  change.fields[0]?.from === '0' &&
  change.atMs >= earliestOf(change, fault) &&
  fault.outage === undefined;

/** A quota or a taint does nothing until a pod is replaced, and the fault of a release may build up. */
const isLongBefore = (asked: Question): boolean =>
  !isJustBefore(asked.change, asked.fault) &&
  asked.pods !== 'OnlyFailingHaveIt' &&
  !isSuspectedRelease(asked) &&
  !(leadsToReason(asked) && asked.change.kind !== 'Replicas');

/** A change of replicas without a field comes from counting pods, whose number varies during a rollout. */
const isPartOfRollout = ({ change, recent, fault }: Question): boolean =>
  change.kind === 'Replicas' &&
  change.fields.length === 0 &&
  fault.symptom !== 'transit' &&
  recent.some((each) => each.change.kind === 'Template' && !isClearedByPods(each));

const isScaledDown = ({ change, role, fault }: Question): boolean =>
  role === 'cause' &&
  change.kind === 'Replicas' &&
  !isRemoval(change) &&
  addedReplicas(change) < 0 &&
  isKind(fault, 'Scaling');

/** The defaults of a LimitRange become the limits of new pods. */
const mayLimitPods = ({ change, role, fault }: Question): boolean =>
  role === 'cause' &&
  (change.kind === 'Node'
    ? isKind(fault, 'Unavailable') && change.fields.some(({ how }) => how !== 'removed')
    : change.object.kind === 'LimitRange' && isKind(fault, 'Memory', 'Cpu'));

const isOutlasted = (
  { undoneMs = Infinity }: Candidate,
  { outlastedMs = -Infinity }: FaultFacts,
): boolean => undoneMs < outlastedMs;

/** The pods wait for something that the change has not touched, or the verdict on their release has another explanation. */
const isOutsideDeploy = ({ change, role, fault: { release, waitsFor } }: Question): boolean =>
  role === 'cause' &&
  (change.kind === 'Template' || change.kind === 'ConfigMap') &&
  (release === 'Cleared' ||
    (waitsFor !== undefined &&
      !(change.kind === 'Template' && touches(change, FIELDS_BEHIND[waitsFor]))));

/** The first that applies decides. */
const CHECKS = [
  ['StartFromZero', 'Unproven', isStartFromZero],
  ['OwnChange', 'Cleared', ({ change }) => isOwnChange(change)],
  ['BadStatements', 'Likely', cameWithMigration],
  ['SinceMigration', 'Likely', failsSinceMigration],
  ['AfterOnset', 'Cleared', ({ change, fault }) => isAfterOnset(change, fault)],
  ['Outlasted', 'Cleared', (asked) => isOutlasted(asked, asked.fault)],
  ['LongBefore', 'Cleared', isLongBefore],
  ['OtherSymptom', 'Cleared', (asked) => !canCauseSymptom(asked)],
  ['PartOfRollout', 'Cleared', isPartOfRollout],
  ['NotWhatPodsDifferIn', 'Cleared', (asked) => isClearedByPods(asked) && !leadsToReason(asked)],
  ['OutsideDeploy', 'Cleared', isOutsideDeploy],
  ['ServerState', 'Cleared', isExplainedByServer],
  ['PrecedesCutOff', 'Cleared', precedesCutOff],
  ['Superseded', 'Unproven', (asked) => isSuperseded(asked, asked.all, asked.fault)],
  [
    'FromOutside',
    'Unproven',
    ({ fault }) => isKind(fault, 'Node', 'Zone', 'Surge') || fault.outage?.reason === 'NodeLost',
  ],
  ['RestartForEdit', 'Unproven', isRestartForEdit],
  [
    'ReleaseContrast',
    'Certain',
    (asked) => isSuspectedRelease(asked) && asked.fault.release === 'Cause',
  ],
  ['OnlyRestart', 'Unproven', (asked) => isSuspectedRelease(asked) && isRestartOnly(asked.change)],
  // What Kubernetes says of a pod comes before a guess. More replicas may only show what another change has broken.
  ['MoreReplicas', 'Likely', (asked) => leadsToReason(asked) && asked.change.kind === 'Replicas'],
  [
    'LeadsToReason',
    'Certain',
    (asked) => leadsToReason(asked) && isJustBefore(asked.change, asked.fault),
  ],
  [
    'SuspectedRelease',
    'Likely',
    (asked) => isSuspectedRelease(asked) && (leadsToReason(asked) || !hasExactReason(asked.fault)),
  ],
  ['LedToReasonEarlier', 'Possible', leadsToReason],
  ['ReleaseMetReason', 'Possible', isSuspectedRelease],
  ['OtherReason', 'Unproven', ({ fault }) => hasExactReason(fault)],
  ['RemovesCallee', 'Certain', removesCallee],
  ['CutsOffCalls', 'Likely', (asked) => cutsOffCalls(asked) || stopsDependency(asked)],
  ['BlocksCalls', 'Likely', blocksCalls],
  ['ScaledDown', 'Likely', isScaledDown],
  ['ReleaseBeforeOutage', 'Likely', isReleaseBeforeOutage],
  ['OneOfReleases', 'Likely', isOneOfReleases],
  ['OwnSetting', 'Likely', isOwnSetting],
  ['HoldsOwnFlag', 'Likely', holdsOwnFlag],
  ['BadStatements', 'Likely', sendsBadStatements],
  ['CalleeChanged', 'Likely', mayChangeResponses],
  [
    'NotCalled',
    'Unproven',
    ({ isUnrelated, change }) =>
      isUnrelated === true && change.kind !== 'ConfigMap' && change.kind !== 'Flag',
  ],
  ['MayCutOffCalls', 'Possible', mayCutOffCalls],
  ['MayBlockCalls', 'Possible', mayBlockCalls],
  ['MayMisroute', 'Possible', mayMisroute],
  ['MayLimitPods', 'Possible', mayLimitPods],
  ['MayBeBadRelease', 'Possible', mayBeBadRelease],
  ['MayBeBadSetting', 'Possible', mayBeBadSetting],
] as const satisfies readonly (readonly [string, Verdict, (asked: Question) => boolean])[];

/** A verdict, and the check that gave it. */
interface ChangeVerdict {
  readonly verdict: Verdict;
  readonly check: (typeof CHECKS)[number][0] | 'OnlyTime';
  /** It is a new template of the cause, and the only recent one. */
  readonly isOnlyRelease: boolean;
}

/** A logged change with its verdict. */
export type WeighedChange = Candidate & Required<Pick<Candidate, 'workload'>> & ChangeVerdict;

export const verdictsOn = <Own extends Candidate>(
  all: readonly Own[],
  fault: FaultFacts,
): readonly (Own & ChangeVerdict)[] => {
  const recent = all
    .filter(({ change }) => !isAfterOnset(change, fault) && isJustBefore(change, fault))
    .filter(
      (each) =>
        !isOwnChange(each.change) && !isSuperseded(each, all, fault) && !isOutlasted(each, fault),
    );
  return all.map((candidate) => {
    const asked = { ...candidate, fault, all, recent };
    const [check = 'OnlyTime', verdict = 'Unproven'] =
      CHECKS.find(([, , applies]) => applies(asked)) ?? [];
    return { ...candidate, verdict, check, isOnlyRelease: isOnlyRelease(asked) };
  });
};

export const isNotCleared = ({ verdict }: ChangeVerdict): boolean => verdict !== 'Cleared';

/** Evidence has cleared it, and not an estimate of the onset, which may move. */
export const isRefuted = ({ check }: ChangeVerdict): boolean =>
  ['NotWhatPodsDifferIn', 'OutsideDeploy', 'ServerState', 'PrecedesCutOff', 'Outlasted'].includes(
    check,
  );

/** It was replaced before the fault, or is Homeostat's own revert. */
export const isUndone = ({ check }: ChangeVerdict): boolean =>
  check === 'Superseded' || check === 'OwnChange';

/** Returns the changes with the strongest verdict, one of each object, the last before the onset first. */
export const suspectsAmong = <Own extends Candidate & ChangeVerdict>(
  weighed: readonly Own[],
  { onsetMs }: FaultFacts,
): readonly Own[] => {
  const best = SUSPECT_VERDICTS.find((each) => weighed.some(({ verdict }) => verdict === each));
  const distance = ({ change }: Candidate): number =>
    Math.abs(change.atMs - onsetMs) + (change.atMs > onsetMs ? BEFORE_MS.usual : 0);
  const fitting = weighed
    .filter(({ verdict }) => verdict === best)
    .sort((a, b) => distance(a) - distance(b));
  return [
    ...Map.groupBy(fitting, ({ change: { object } }) => `${object.kind}/${object.name}`).values(),
  ]
    .flatMap((same) => same.slice(0, 1))
    .slice(0, MAX_SUSPECTS);
};
