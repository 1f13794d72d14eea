// SPDX-License-Identifier: Apache-2.0
/**
 * Plans a *trial*: a remedy is applied to one pod, which is then compared with the others. Trials are for faults whose
 * cause is only suspected. This file also says which other remedies give way to a trial.
 */

import { isActingMode } from '../../../api/healing-policy.ts';
import { hasHelped } from '../../../base/domain/actions/action-result.ts';
import { isTrialRestart, isUndo } from '../../../base/domain/actions/action-traits.ts';
import {
  type ActionSummary,
  diagnosisOf,
  type Plan,
  type PlanStep,
  type WorkloadFacts,
} from '../../../base/domain/actions/healing.ts';
import {
  comparesAfterwards,
  MIN_TRIAL_SECONDS,
  type TrialSpec,
} from '../../../base/domain/actions/trial.ts';
import { RELEASED } from '../../../base/domain/cluster/marks.ts';
import { restsOnLead } from '../../../base/domain/diagnosis/cause.ts';
import { beganAtMs, subjectKey } from '../../../base/domain/evidence/evidence.ts';
import { occurredAtMs } from '../../incidents/occurrences.ts';
import type { Shortages } from '../diagnose/limits/shortage.ts';
import type { TrialProposal } from '../diagnose/restart/trial-context.ts';
import { attemptsOf, planOn } from './candidates.ts';
import type { PlanInput } from './remedy.ts';
import { hadTrial, helpedBefore, isAttempt, isRecovering } from './trial-history.ts';

/**
 * The suspicion that the pods ran well with a suspect setting, and have needed more resources since. Its trial goes
 * before the undo of that setting.
 */
export const OUTGROWN = 'Outgrown';

const specOf = (proposal: TrialProposal, { ref, update, rollout }: WorkloadFacts): TrialSpec => {
  const { evidence, pod, measure, suspicion, minSeconds = MIN_TRIAL_SECONDS } = proposal;
  const { client, errorClass, singledOutBy, warning } = proposal;
  const { boundMs } = evidence.measures;
  return {
    measure,
    minSeconds: Math.ceil(minSeconds),
    // A kind without ReplicaSets, such as a StatefulSet, has no `rollout`, and names its revision in its status.
    revision: rollout === null ? update.revision : pod.templateHash,
    ...(suspicion && { suspicion }),
    ...(errorClass && { errorClass }),
    ...(warning && { warning }),
    ...(singledOutBy && { singledOutBy }),
    ...(client && { client: { kind: client.kind, name: client.name } }),
    ...(measure === 'Latency' && boundMs !== undefined && { slowMs: Math.ceil(boundMs) }),
    // If the symptom is another workload's, that one is a caller, and its requests show whether the trial helps.
    ...(subjectKey(evidence) !== ref.uid && { callerUid: subjectKey(evidence) }),
  };
};

/** Returns whether a deploy came after an action, which therefore says nothing about it. */
const hasSuspectSince = ({ suspects = [] }: PlanInput, { createdAtMs }: ActionSummary): boolean =>
  suspects.some(({ change }) => change.atMs > createdAtMs);

/** Pods have their times in whole seconds. */
const CLOCK_SLACK_MS = 2_000;

/**
 * Returns whether a memory shortage has outlasted an undo: a pod that the undo started lacks memory too. There is then
 * no need to wait for the end of the undo's verification.
 */
export const isOutlasted = (
  { action, phase, actedAtMs }: ActionSummary,
  { shortage }: Shortages,
): boolean => {
  const isAppliedUndo = isUndo(action) && (phase === 'Verifying' || phase === 'Failed');
  if (!isAppliedUndo || shortage?.resource !== 'memory') return false;
  return shortage.pod.createdAtMs > (actedAtMs ?? Infinity) - CLOCK_SLACK_MS;
};

/**
 * Returns whether the undo has had its turn on the ladder: it has not helped, or an approver has rejected it. A
 * rejection does not clear a revision that is proven bad, so then only a higher limit follows, and no new pod.
 */
export const isPastUndo = (problem: PlanInput, shortages: Shortages): boolean => {
  const { suspects = [], releaseVerdict } = problem;
  const isProven =
    releaseVerdict === 'Cause' || suspects.some(({ verdict }) => verdict === 'Certain');
  return attemptsOf(problem).some((record) => {
    if (!isUndo(record.action)) return false;
    if (record.reason === 'Ineffective' || isOutlasted(record, shortages)) return true;
    if (record.phase !== 'Rejected' || hasSuspectSince(problem, record)) return false;
    return !isProven || shortages.shortage !== undefined;
  });
};

/** Returns whether a trial of the Incident is still undecided, or its effect is still spreading. */
const awaitsOtherTrial = ({ trials = [], nowMs }: PlanInput): boolean =>
  trials.some((record) => {
    const isUndecided = record.finishedAtMs === null && !hasHelped(record);
    return isUndecided || isRecovering(record, nowMs);
  });

/**
 * Returns whether a trial must wait for an action on its workload. It waits for every unfinished action, with one
 * exception: an action that is only being verified no longer changes pods. A trial of the same Incident is waited for
 * even then.
 */
const holdsUpTrial = ({ finishedAtMs, phase, trial }: ActionSummary, incident: string): boolean =>
  finishedAtMs === null && (phase !== 'Verifying' || trial?.incident === incident);

/**
 * Returns the plan for a proposed trial. There is none if a change explains the fault, if the problem has had its
 * trial, or if the policy watches no container of the pod. There is none yet while a CPU reading is due, or while
 * another trial or action is under way.
 */
export const planTrial = (
  problem: PlanInput,
  step: PlanStep,
  proposal: TrialProposal,
): readonly Plan[] => {
  const { trial: context, incident, mode } = problem;
  if (context === undefined || context.awaitsCpu || incident === undefined) return [];
  const { evidence, pod, suspicion, workload = context.workload } = proposal;
  const { name } = incident.metadata;

  // A change that explains the fault is undone first, unless the trial completes that undo or goes before it.
  const runsDespiteChange = proposal.followsFix || proposal.precedesUndo || suspicion === OUTGROWN;
  if (context.isExplainedByChange && !runsDespiteChange) return [];

  const history = context.history.filter(
    ({ workloadUid, live }) => workloadUid === workload.ref.uid && live === isActingMode(mode),
  );
  // `RELEASED` marks a pod that Homeostat has taken out of its ReplicaSet, and is already replacing.
  if (Object.hasOwn(pod.annotations, RELEASED) || awaitsOtherTrial(problem)) return [];
  if (history.some((record) => holdsUpTrial(record, name))) return [];

  const sameRemedy = history.filter(({ action }) => action === step.action);
  // A second symptom of the same fault may begin much later than the Incident. The earlier time counts, so that this
  // symptom does not look like a new problem and get a second trial.
  const onsetMs = Math.min(beganAtMs(evidence), occurredAtMs(incident));
  if (hadTrial(sameRemedy, { incident: name, suspicion, onsetMs })) return [];

  const containerNames = proposal.container
    ? [proposal.container]
    : [evidence.subject.container, ...pod.containers.map((each) => each.name)];
  const container = containerNames.find((each) => context.isWatched(pod, each));
  if (container === undefined) return [];

  const helped = helpedBefore(sameRemedy, onsetMs);
  const trial = { ...specOf(proposal, workload), ...(helped && { helped }) };
  const target = {
    pod: { namespace: pod.namespace, name: pod.name, uid: pod.uid },
    container,
    workload: workload.ref,
  };
  return planOn(problem, step, diagnosisOf(name, evidence), target).map((plan) => ({
    ...plan,
    trial,
  }));
};

/** Returns whether the pod of a plan is Ready, so that only telemetry points to it. Such a plan needs approval, like a trial. */
export const isGuess = ({ trial: context }: PlanInput, { target }: Plan): boolean =>
  context?.pods.some(({ uid, ready }) => ready && uid === target.pod.uid) === true;

/** Returns whether a guess should wait, because a trial may turn out to fit better. */
const mayGetBetterTrial = ({ incident, trial: context }: PlanInput): boolean => {
  const isNotReportedYet = incident?.status === undefined;
  // A new pod would have the same limits.
  const mayLackResources = Boolean(context?.shortage ?? context?.awaitsCpu);
  return isNotReportedYet || mayLackResources || context?.mayBeOfBackend === true;
};

/** Returns the trials of the Incident that count in the current mode. */
const trialsOf = (problem: PlanInput): readonly ActionSummary[] =>
  attemptsOf({ ...problem, records: problem.trials ?? [] });

/**
 * Returns whether a trial was applied and has ended, without showing that a new pod does not help. `Ineffective` shows
 * that, and so does `ReplacementNotReady`: if one new pod does not become Ready, neither will the next.
 */
const hasProvedNothing = ({ actedAtMs, open, reason }: ActionSummary): boolean =>
  actedAtMs !== null && !open && reason !== 'Ineffective' && reason !== 'ReplacementNotReady';

/** Returns whether a plan for one pod is dropped, because a trial has shown, or is about to show, whether it would help. */
export const isLeftToTrial = (problem: PlanInput, plan: Plan): boolean => {
  const isOnlyGuess = isGuess(problem, plan);
  if (isOnlyGuess && mayGetBetterTrial(problem)) return true;
  return trialsOf(problem)
    .filter(isAttempt)
    .some((record) => {
      const isConfirmingSuccess = hasHelped(record) && record.phase === 'Verifying';
      // Every plan waits for a trial that is still undecided. After that, only a guess is dropped, unless the trial has
      // proved nothing.
      if (record.open && !isConfirmingSuccess) return true;
      return isOnlyGuess && !hasProvedNothing(record);
    });
};

/** Returns whether a trial goes before a request to undo a change, because the cause seems to be elsewhere. */
export const precedesUndo = (problem: PlanInput, { step, trial }: Plan): boolean =>
  trial?.suspicion === OUTGROWN ||
  (isTrialRestart(step.action) && problem.trial?.restart.proposal?.precedesUndo === true);

/** Returns whether the undo of a change waits, because a trial that precedes it is requested, runs or has helped. */
export const defersUndo = (problem: PlanInput): boolean =>
  trialsOf(problem).some((record) => {
    // The Incident keeps its cause while a trial runs, whose new pods take the lead away.
    const followsLead =
      record.trial !== undefined &&
      comparesAfterwards(record.trial) &&
      restsOnLead(problem.incident?.status?.diagnosis?.check) &&
      (record.actedAtMs !== null || problem.trial?.leadOutweighsChanges);
    if (record.trial?.suspicion !== OUTGROWN && !followsLead) return false;
    const mayHelp = record.finishedAtMs === null || hasHelped(record);
    return mayHelp && !hasSuspectSince(problem, record);
  });
