// SPDX-License-Identifier: Apache-2.0
/** Reads from the watches what the remedies that are tried on one pod need to know about a fault. */

import type {
  ActionSummary,
  PodFacts,
  WorkloadFacts,
} from '../../../../base/domain/actions/healing.ts';
import {
  comparesAfterwards,
  FAILS_ALL,
  type TrialSpec,
} from '../../../../base/domain/actions/trial.ts';
import { containerKey, type WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { restsOnLead } from '../../../../base/domain/diagnosis/cause.ts';
import { isEdit, isRestartOnly } from '../../../../base/domain/diagnosis/change.ts';
import type { WeighedChange } from '../../../../base/domain/diagnosis/changes/verdict.ts';
import {
  type Disturbance,
  type Suspect,
  visibleIn,
} from '../../../../base/domain/diagnosis/disturbance.ts';
import { isCausedByChange as isKindOfChange } from '../../../../base/domain/diagnosis/fault.ts';
import { beganAtMs, type Evidence, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { healableIn, type WatchedPolicy } from '../../../../kubernetes/cache/targets.ts';
import { isTrial, summarise } from '../../../../kubernetes/objects/healing-action.ts';
import { isLiving } from '../../../gather/population.ts';
import { suspectRows } from '../assessment/assessment.ts';
import { withFirst } from '../causes/surroundings.ts';
import { isFinding, workloadUidOf } from '../faults/cases.ts';
import type { Shortages } from '../limits/shortage.ts';
import type { AssessedCase, Decision } from '../model.ts';

/** A workload that the policy can heal. */
export interface TrialSubject {
  readonly workload: WorkloadFacts;
  readonly pods: readonly PodFacts[];
  /** Its own or, if it has none, those of its callers. */
  readonly symptoms: readonly Evidence[];
}

/** Its own fields are about the root cause if the policy can heal that, and otherwise about the nearest victim. */
export interface TrialContext extends TrialSubject, Shortages {
  readonly disturbance: Disturbance | null;
  readonly decision: Decision | undefined;
  /** Every workload with a symptom of the fault, the nearest to the cause first. */
  readonly affected: readonly TrialSubject[];
  /** A release, a setting or a flag probably explains the fault. */
  readonly isExplainedByChange: boolean;
  /** Something that may reach it was edited just before, and nothing has ruled that out. */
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

/** A Service that was created again has nothing to undo, but its clients may keep the old address. */
const isStrong = ({ verdict, change }: WeighedChange): boolean =>
  verdict !== 'Possible' && !(change.object.kind === 'Service' && !isEdit(change));

const isOpenEdit = ({ verdict, change, isUnrelated }: WeighedChange): boolean =>
  verdict !== 'Cleared' && !isUnrelated && isEdit(change) && change.kind !== 'Replicas';

/** Neither a trace nor a setting suggests that the failing workload calls the changed one. */
const isUnrelatedNeighbor = ({ role, isAddressed, verdict, change }: WeighedChange): boolean =>
  role === 'other' && !isAddressed && verdict === 'Unproven' && change.kind !== 'NetworkPolicy';

/** While nearly every request fails, waiting for a coincidence to be ruled out costs more than a trial. */
const followsEdit = ({ assessment }: AssessedCase, { symptoms }: TrialSubject): boolean => {
  const failsAll = symptoms.some(({ measures }) => (measures['errorShare'] ?? 0) >= FAILS_ALL);
  const isResponse = ({ change }: WeighedChange): boolean =>
    isRestartOnly(change) && change.atMs > Math.min(...symptoms.map(beganAtMs));
  return (
    suspectRows(assessment).length > 0 ||
    (assessment.weighing?.weighed ?? []).some(
      (each) => isOpenEdit(each) && !isResponse(each) && !(failsAll && isUnrelatedNeighbor(each)),
    )
  );
};

/** For this long, a release before a restart may still be the cause. */
const RELEASE_MS = 1_800_000;

/** A restart looks like a release, but it explains no lack of memory, and leaves nothing to undo. */
const wasOnlyRestarted = ({ changes }: ClusterState, { workload }: TrialSubject): boolean => {
  const rollouts = changes.of(workload.ref, 0).filter(({ kind }) => kind === 'Template');
  const lastMs = Math.max(...rollouts.map(({ atMs }) => atMs));
  return (
    rollouts.length > 0 &&
    rollouts.every((each) => isRestartOnly(each) || each.atMs < lastMs - RELEASE_MS)
  );
};

/** Someone has answered the fault with a restart, whose pods fail like those of a bad release. */
const followsOnset = (
  state: ClusterState,
  subject: TrialSubject,
  symptoms: readonly Evidence[],
): boolean =>
  wasOnlyRestarted(state, subject) &&
  state.changes
    .of(subject.workload.ref, 0)
    .filter(isRestartOnly)
    .some(({ atMs }) => atMs > Math.min(...symptoms.map(beganAtMs)));

/** A restart loads new credentials, but explains no other error of a backend. */
const blamesBackend = (decision: Decision | undefined, { workload }: TrialSubject): boolean => {
  const { party, errorClass } = decision?.fault?.suspects[0] ?? {};
  return (
    restsOnLead(decision?.check) &&
    party?.workload?.uid !== workload.ref.uid &&
    errorClass !== 'LoginRefused' &&
    errorClass !== 'CertificateExpired'
  );
};

const isExplainedByChange = (
  state: ClusterState,
  { assessment: { suspects, releaseVerdict, shortages, decision } }: AssessedCase,
  subject: TrialSubject,
  { cause, symptoms }: { cause: Suspect | undefined; symptoms: readonly Evidence[] },
): boolean => {
  if (cause?.flag !== undefined) return true;
  const strong = suspects.filter(isStrong);
  const hasOtherReason =
    shortages.shortage?.resource === 'memory' || blamesBackend(decision, subject);
  if (hasOtherReason && wasOnlyRestarted(state, subject))
    return strong.some(({ change }) => !isRestartOnly(change));
  if (followsOnset(state, subject, symptoms)) return strong.length > 0;
  const looksLikeRelease =
    cause?.kind === 'Rollout' || symptoms.some(({ detector }) => detector === 'RolloutRegression');
  return (
    strong.length > 0 ||
    releaseVerdict === 'Pending' ||
    releaseVerdict === 'Cause' ||
    (looksLikeRelease && releaseVerdict !== 'Cleared')
  );
};

/** The ranking blames any recent deploy of a failing workload. If the checks do not, their kind of fault counts. */
const withDecidedKind = (ranked: Disturbance, decision: Decision | undefined): Disturbance => {
  const [[first], decided] = [ranked.suspects, decision?.fault?.suspects[0]];
  return isKindOfChange(first.kind) &&
    decided &&
    decided.party.workload?.uid === first.party.workload?.uid
    ? withFirst(ranked, { kind: decided.kind })
    : ranked;
};

export const trialContextOf = (
  state: ClusterState,
  { policy: { metadata }, targets }: WatchedPolicy,
  assessedCase: AssessedCase,
): TrialContext | undefined => {
  if (isFinding(assessedCase) || assessedCase.incident?.metadata.namespace !== metadata.namespace)
    return undefined;
  const disturbance =
    assessedCase.disturbance && visibleIn(metadata.namespace, assessedCase.disturbance);
  const cause = disturbance?.suspects[0];
  const all = assessedCase.symptoms.filter(({ trigger }) => trigger.policyUid === metadata.uid);
  const byWorkload = Map.groupBy(all, subjectKey);
  const shown = assessedCase.assessment.reportedCause;
  const healable = healableIn(targets);
  const subjectOf = (uid = ''): TrialSubject | undefined => {
    const workload = healable.find(({ ref }) => ref.uid === uid);
    const pods = state
      .podsOf(uid)
      .map(({ facts }) => facts)
      .filter(isLiving);
    return workload && { workload, pods, symptoms: byWorkload.get(uid) ?? all };
  };
  const subject = subjectOf(cause?.party.workload?.uid) ?? subjectOf(workloadUidOf(assessedCase));
  return (
    subject && {
      ...subject,
      disturbance: disturbance && withDecidedKind(disturbance, assessedCase.assessment.decision),
      decision: assessedCase.assessment.decision,
      shortage: assessedCase.assessment.shortages.shortage,
      suspected: assessedCase.assessment.shortages.suspected,
      awaitsCpu: assessedCase.assessment.shortages.awaitsCpu === true,
      affected: [...byWorkload.keys()].flatMap((uid) => subjectOf(uid) ?? []),
      isExplainedByChange: isExplainedByChange(state, assessedCase, subject, {
        cause,
        symptoms: all,
      }),
      followsEdit: followsEdit(assessedCase, subject),
      isShownAsVictim:
        shown?.cause !== undefined &&
        assessedCase.assessment.doubt === undefined &&
        shown.cause.workloadUid !== subject.workload.ref.uid,
      history: state.actions(metadata.namespace).filter(isTrial).map(summarise),
      state,
      subjectOf,
      isWatched: ({ uid }, container) => targets.containers.includes(containerKey(uid, container)),
    }
  );
};

export interface TrialProposal
  extends Pick<TrialSpec, 'measure' | 'suspicion' | 'errorClass' | 'singledOutBy'> {
  readonly evidence: Evidence;
  readonly pod: PodFacts;
  readonly container?: string;
  readonly minSeconds?: number;
  /** Defaults to that of the context. */
  readonly workload?: WorkloadFacts;
  /** The workload whose symptom the restart of its backend is to end. */
  readonly client?: WorkloadRef;
  /** The remedy completes the fix of a bad deploy. */
  readonly followsFix?: boolean;
}

/** Failures that begin within this time of each other may be one fault. */
export const TOGETHER_MS = 120_000;

/** The remedy was applied, and did not end the fault. */
export const wasInVain = ({ finishedAtMs, reason, trial }: ActionSummary): boolean =>
  finishedAtMs !== null &&
  (trial?.verdict === 'NotBetter' ||
    trial?.verdict === 'Unclear' ||
    (trial !== undefined &&
      comparesAfterwards(trial) &&
      (reason === 'ReplacementNotReady' || reason === 'Ineffective')) ||
    // A pod without requests clears nothing, but an expired certificate may as well be the server's.
    (trial?.verdict === 'NoTraffic' && trial.suspicion === 'CertificateExpired'));
