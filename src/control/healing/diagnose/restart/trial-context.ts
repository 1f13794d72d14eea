// SPDX-License-Identifier: Apache-2.0
/**
 * Gathers what the remedies need to know about a fault before they propose a *trial*: a fix, such as a restart, that
 * is tried on one pod and then measured. The planner calls `trialContextOf`, which reads only from the watches, and
 * passes the result to verdict.ts.
 */

import type {
  ActionSummary,
  PodFacts,
  WorkloadFacts,
} from '../../../../base/domain/actions/healing.ts';
import { comparesAfterwards, type TrialSpec } from '../../../../base/domain/actions/trial.ts';
import { containerKey, type WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { restsOnLead } from '../../../../base/domain/diagnosis/cause.ts';
import { isEdit, isRestartOnly } from '../../../../base/domain/diagnosis/change.ts';
import type { WeighedChange } from '../../../../base/domain/diagnosis/changes/verdict.ts';
import {
  type Disturbance,
  type Suspect,
  visibleIn,
} from '../../../../base/domain/diagnosis/disturbance.ts';
import { isCausedByChange } from '../../../../base/domain/diagnosis/fault.ts';
import { beganAtMs, type Evidence, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { healableIn, type WatchedPolicy } from '../../../../kubernetes/cache/targets.ts';
import {
  isProposedRequest,
  isTrial,
  summarise,
} from '../../../../kubernetes/objects/healing-action.ts';
import { isLiving } from '../../../gather/population.ts';
import { suspectRows } from '../assessment/assessment.ts';
import { noSuspectCameWithFault } from '../causes/open-reason.ts';
import { withFirst } from '../causes/surroundings.ts';
import { isFinding, workloadUidOf } from '../faults/cases.ts';
import type { Shortages } from '../limits/shortage.ts';
import type { AssessedCase, Decision } from '../model.ts';

/** A workload that the policy can heal. */
export interface TrialSubject {
  readonly workload: WorkloadFacts;
  readonly pods: readonly PodFacts[];
  /** The workload's symptoms or, if it has none, those of its callers. */
  readonly symptoms: readonly Evidence[];
}

/**
 * The fields of `TrialSubject` describe the root cause if the policy can heal that, and otherwise the nearest victim.
 */
export interface TrialContext extends TrialSubject, Shortages {
  readonly disturbance: Disturbance | null;
  readonly decision: Decision | undefined;
  /** The metrics show an overload. Logs may explain it as retries, but never make a restart automatic. */
  readonly looksOverloaded: boolean;
  /** Every workload with a symptom of the fault, the nearest to the cause first. */
  readonly affected: readonly TrialSubject[];
  /** A release, a setting or a flag probably explains the fault, and its undo has not had its turn. */
  readonly isExplainedByChange: boolean;
  /** The undo has had its turn on the ladder. */
  readonly isPastUndo: boolean;
  /** A lead names a pod or a workload that no suspect change has singled out, and none of them came with the fault. */
  readonly leadOutweighsChanges: boolean;
  /** The Incident lists a suspect change, whose undo has not had its turn. */
  readonly followsEdit: boolean;
  /** The Incident names another cause, which it keeps while the evidence fades. */
  readonly isShownAsVictim: boolean;
  /** The trials in the namespace. */
  readonly history: readonly ActionSummary[];
  readonly state: Pick<
    ClusterState,
    'podsOf' | 'workloads' | 'changes' | 'incidents' | 'services' | 'actions'
  >;
  readonly subjectOf: (workloadUid?: string) => TrialSubject | undefined;
  readonly isWatched: (pod: PodFacts, container: string) => boolean;
}

/**
 * Returns whether a suspect change is more than just possible. A Service that was created again does not count: there
 * is nothing to undo, and its clients may keep the old address.
 */
const isStrongSuspect = ({ verdict, change }: WeighedChange): boolean => {
  const isRecreatedService = change.object.kind === 'Service' && !isEdit(change);
  return verdict !== 'Possible' && !isRecreatedService;
};

/** A release that came within this time before a restart may still be the cause. */
const RELEASE_MS = 1_800_000;

/**
 * Returns whether the recent rollouts only restarted the pods. A restart looks like a release, but leaves nothing to
 * undo.
 */
const wasOnlyRestarted = ({ changes }: ClusterState, { workload }: TrialSubject): boolean => {
  const rollouts = changes.of(workload.ref, 0).filter(({ kind }) => kind === 'Template');
  const lastMs = Math.max(...rollouts.map(({ atMs }) => atMs));
  return (
    rollouts.length > 0 &&
    rollouts.every((each) => isRestartOnly(each) || each.atMs < lastMs - RELEASE_MS)
  );
};

/** A user has responded to the fault with a restart, whose pods then fail like those of a bad release. */
const wasRestartedAfterOnset = (
  state: ClusterState,
  subject: TrialSubject,
  symptoms: readonly Evidence[],
): boolean =>
  wasOnlyRestarted(state, subject) &&
  state.changes
    .of(subject.workload.ref, 0)
    .filter(isRestartOnly)
    .some(({ atMs }) => atMs > Math.min(...symptoms.map(beganAtMs)));

/**
 * Returns whether a lead blames a backend for an error that a restart of the client cannot have caused. A restart can
 * cause a refused login or an expired certificate, because it loads new credentials.
 */
const leadBlamesBackend = (decision: Decision | undefined, { workload }: TrialSubject): boolean => {
  const { party, errorClass } = decision?.fault?.suspects[0] ?? {};
  return (
    restsOnLead(decision?.check) &&
    party?.workload?.uid !== workload.ref.uid &&
    errorClass !== 'LoginRefused' &&
    errorClass !== 'CertificateExpired'
  );
};

/** Returns whether a release, a setting or a flag probably explains the fault, so that a restart should wait. */
const isExplainedByChange = (
  state: ClusterState,
  { assessment: { suspects, releaseVerdict, shortages, decision } }: AssessedCase,
  subject: TrialSubject,
  { cause, symptoms }: { cause: Suspect | undefined; symptoms: readonly Evidence[] },
): boolean => {
  if (cause?.flag !== undefined) return true;
  const strongSuspects = suspects.filter(isStrongSuspect);
  // The next two cases are rollouts that only restarted the pods. They look like a release, so the tests for a release
  // at the end must not be reached. First: a mere restart explains neither a lack of memory nor the error of a backend,
  // so only another change counts.
  const hasOtherReason =
    shortages.shortage?.resource === 'memory' || leadBlamesBackend(decision, subject);
  if (hasOtherReason && wasOnlyRestarted(state, subject))
    return strongSuspects.some(({ change }) => !isRestartOnly(change));
  // Second: the restart came after the fault had begun.
  if (wasRestartedAfterOnset(state, subject, symptoms)) return strongSuspects.length > 0;
  // A release whose verdict is still pending counts too, because a rollback may follow.
  if (strongSuspects.length > 0 || releaseVerdict === 'Pending' || releaseVerdict === 'Cause')
    return true;
  const looksLikeRelease =
    cause?.kind === 'Rollout' || symptoms.some(({ detector }) => detector === 'RolloutRegression');
  return looksLikeRelease && releaseVerdict !== 'Cleared';
};

const leadOutweighsChanges = ({ assessment }: AssessedCase, subject: TrialSubject): boolean => {
  const { decision, weighing, suspects, releaseVerdict } = assessment;
  const { party, podUid } = decision?.fault?.suspects[0] ?? {};
  if (!restsOnLead(decision?.check) || !weighing || !noSuspectCameWithFault(weighing)) return false;
  if (releaseVerdict === 'Pending' || releaseVerdict === 'Cause') return false;
  if (podUid) return true;
  const isChanged = suspects.some(({ workload }) => workload.uid === party?.workload?.uid);
  return !isChanged && leadBlamesBackend(decision, subject);
};

/**
 * The ranking blames any recent deploy of a failing workload, and any rise of its requests. If the checks have decided
 * otherwise, their kind of fault counts.
 */
const withDecidedKind = (ranked: Disturbance, decision: Decision | undefined): Disturbance => {
  const [{ kind, party }] = ranked.suspects;
  const decided = decision?.fault;
  if (decided?.suspects[0].party.workload?.uid !== party.workload?.uid || !decided) return ranked;
  const redecided = withFirst(ranked, { kind: decided.suspects[0].kind });
  if (kind === 'Surge' && decided.doubt) return { ...redecided, doubt: decided.doubt };
  return isCausedByChange(kind) ? redecided : ranked;
};

/**
 * Returns `undefined` if the policy can heal no workload of the case, and for a concurrency finding.
 * @param isPastUndo the undo has had its turn, so no change holds a trial back any more
 */
export const trialContextOf = (
  state: ClusterState,
  { policy: { metadata }, targets }: WatchedPolicy,
  assessedCase: AssessedCase,
  isPastUndo: boolean,
): TrialContext | undefined => {
  if (isFinding(assessedCase) || assessedCase.incident?.metadata.namespace !== metadata.namespace)
    return undefined;
  const disturbance =
    assessedCase.disturbance && visibleIn(metadata.namespace, assessedCase.disturbance);
  const cause = disturbance?.suspects[0];
  const symptoms = assessedCase.symptoms.filter(
    ({ trigger }) => trigger.policyUid === metadata.uid,
  );
  const symptomsByWorkload = Map.groupBy(symptoms, subjectKey);
  const healable = healableIn(targets);
  const subjectOf = (uid = ''): TrialSubject | undefined => {
    const workload = healable.find(({ ref }) => ref.uid === uid);
    const pods = state
      .podsOf(uid)
      .map(({ facts }) => facts)
      .filter(isLiving);
    return workload && { workload, pods, symptoms: symptomsByWorkload.get(uid) ?? symptoms };
  };
  const subject = subjectOf(cause?.party.workload?.uid) ?? subjectOf(workloadUidOf(assessedCase));
  if (subject === undefined) return undefined;

  const { decision, shortages, reportedCause, doubt } = assessedCase.assessment;
  const confirmedCause = doubt === undefined ? reportedCause?.cause : undefined;
  return {
    ...subject,
    disturbance: disturbance && withDecidedKind(disturbance, decision),
    decision,
    looksOverloaded: cause?.kind === 'Surge',
    shortage: shortages.shortage,
    suspected: shortages.suspected,
    awaitsCpu: shortages.awaitsCpu === true,
    affected: [...symptomsByWorkload.keys()].flatMap((uid) => subjectOf(uid) ?? []),
    isExplainedByChange:
      !isPastUndo && isExplainedByChange(state, assessedCase, subject, { cause, symptoms }),
    isPastUndo,
    leadOutweighsChanges: leadOutweighsChanges(assessedCase, subject),
    followsEdit: !isPastUndo && suspectRows(assessedCase.assessment).length > 0,
    isShownAsVictim:
      confirmedCause !== undefined && confirmedCause.workloadUid !== subject.workload.ref.uid,
    history: state
      .actions(metadata.namespace)
      .filter((each) => isTrial(each) && !isProposedRequest(each))
      .map(summarise),
    state,
    subjectOf,
    isWatched: ({ uid }, container) => targets.containers.includes(containerKey(uid, container)),
  };
};

/** Which pod to try a remedy on, and how to measure the result. */
export interface TrialProposal
  extends Pick<TrialSpec, 'measure' | 'suspicion' | 'errorClass' | 'singledOutBy' | 'warning'> {
  readonly evidence: Evidence;
  readonly pod: PodFacts;
  readonly container?: string;
  readonly minSeconds?: number;
  /** Defaults to the workload of the context. */
  readonly workload?: WorkloadFacts;
  /** For the restart of a backend: the client whose symptom should end. */
  readonly client?: WorkloadRef;
  /** The remedy completes the fix of a bad deploy. */
  readonly followsFix?: boolean;
  /** The cause is in this place, and not in the suspect changes, so their undo waits for the trial. */
  readonly precedesUndo?: boolean;
}

/** Failures that begin within this time of each other may be one fault. */
export const TOGETHER_MS = 120_000;

/** Returns whether a trial was applied, and did not end the fault. */
export const wasInVain = ({ finishedAtMs, reason, trial }: ActionSummary): boolean => {
  if (finishedAtMs === null || trial === undefined) return false;
  if (trial.verdict === 'NotBetter' || trial.verdict === 'Unclear') return true;
  // A trial that replaces its pods first and compares afterwards shows its failure in the reason of the action.
  const hasFailed = reason === 'ReplacementNotReady' || reason === 'Ineffective';
  if (comparesAfterwards(trial) && hasFailed) return true;
  // A new pod that got no requests proves nothing, so usually another trial may follow. Not so for an expired
  // certificate: that may as well be the server's, which no restart of the client renews.
  return trial.verdict === 'NoTraffic' && trial.suspicion === 'CertificateExpired';
};
