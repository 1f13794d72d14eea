// SPDX-License-Identifier: Apache-2.0
/** Plans a trial, and says which other remedies it takes the place of. Pure. */

import { isActingMode } from '../../../api/healing-policy.ts';
import { hasHelped } from '../../../base/domain/actions/action-result.ts';
import { isUndo } from '../../../base/domain/actions/action-traits.ts';
import {
  type ActionSummary,
  diagnosisOf,
  type Plan,
  type PlanStep,
  type WorkloadFacts,
} from '../../../base/domain/actions/healing.ts';
import { MIN_TRIAL_SECONDS, type TrialSpec } from '../../../base/domain/actions/trial.ts';
import { RELEASED } from '../../../base/domain/cluster/marks.ts';
import { beganAtMs, subjectKey } from '../../../base/domain/evidence/evidence.ts';
import { occurredAtMs } from '../../incidents/occurrences.ts';
import type { Shortages } from '../diagnose/limits/shortage.ts';
import type { TrialProposal } from '../diagnose/restart/trial-context.ts';
import { attemptsOf, planOn } from './candidates.ts';
import type { CandidatePlan, PlanInput } from './remedy.ts';
import { hadTrial, helpedBefore, isAttempt, isRecovering } from './trial-history.ts';

/** The suspicion that the pods ran well with a suspect setting, and have needed more since. It is tried before the undo. */
export const OUTGROWN = 'Outgrown';

const specOf = (proposal: TrialProposal, { ref, update, rollout }: WorkloadFacts): TrialSpec => {
  const { evidence, pod, measure, suspicion, minSeconds = MIN_TRIAL_SECONDS } = proposal;
  const [{ boundMs }, { client, errorClass, singledOutBy }] = [evidence.measures, proposal];
  return {
    measure,
    minSeconds: Math.ceil(minSeconds),
    revision: rollout === null ? update.revision : pod.templateHash,
    ...(suspicion && { suspicion }),
    ...(errorClass && { errorClass }),
    ...(singledOutBy && { singledOutBy }),
    ...(client && { client: { kind: client.kind, name: client.name } }),
    ...(measure === 'Latency' && boundMs !== undefined && { slowMs: Math.ceil(boundMs) }),
    ...(subjectKey(evidence) !== ref.uid && { callerUid: subjectKey(evidence) }),
  };
};

/** A pod that an undo has started lacks memory too, so there is no need to wait for the end of its verification. */
export const isOutlasted = (
  { action, phase, actedAtMs }: ActionSummary,
  { shortage }: Shortages,
): boolean =>
  isUndo(action) &&
  (phase === 'Verifying' || phase === 'Failed') &&
  shortage?.resource === 'memory' &&
  shortage.pod.createdAtMs > (actedAtMs ?? Infinity) - 2_000;

/** Returns one plan, or none if a change explains the fault or the problem has had its trial. */
export const planTrial = (
  problem: PlanInput,
  step: PlanStep,
  proposal: TrialProposal,
): readonly CandidatePlan[] => {
  const { trial: context, incident, mode } = problem;
  if (context === undefined || context.awaitsCpu || incident === undefined) return [];
  const { evidence, pod, suspicion, workload = context.workload } = proposal;
  const hasUndoFailed = attemptsOf(problem).some(
    (each) => (isUndo(each.action) && each.reason === 'Ineffective') || isOutlasted(each, context),
  );
  const isDespiteChange = hasUndoFailed || proposal.followsFix || suspicion === OUTGROWN;
  if (context.isExplainedByChange && !isDespiteChange) return [];
  const history = context.history.filter(
    ({ workloadUid, live }) => workloadUid === workload.ref.uid && live === isActingMode(mode),
  );
  const own = history.filter(({ action }) => action === step.action);
  const { name } = incident.metadata;
  // A second symptom of the same fault may begin much later.
  const onsetMs = Math.min(beganAtMs(evidence), occurredAtMs(incident));
  const isBusy =
    Object.hasOwn(pod.annotations, RELEASED) ||
    problem.trials?.some(
      (record) =>
        (record.finishedAtMs === null && !hasHelped(record)) || isRecovering(record, problem.nowMs),
    ) ||
    history.some(
      ({ finishedAtMs, phase, trial }) =>
        finishedAtMs === null && (phase !== 'Verifying' || trial?.incident === name),
    );
  if (isBusy || hadTrial(own, { incident: name, suspicion, onsetMs })) return [];
  const names = proposal.container
    ? [proposal.container]
    : [evidence.subject.container, ...pod.containers.map((each) => each.name)];
  const container = names.find((each) => context.isWatched(pod, each));
  if (container === undefined) return [];
  const helped = helpedBefore(own, onsetMs);
  const trial = { ...specOf(proposal, workload), ...(helped && { helped }) };
  const target = {
    pod: { namespace: pod.namespace, name: pod.name, uid: pod.uid },
    container,
    workload: workload.ref,
  };
  return planOn(problem, step, diagnosisOf(name, evidence), target).map((plan) => ({
    ...plan,
    trial,
    ranking: { precedesUndo: suspicion === OUTGROWN },
  }));
};

/** Returns whether a remedy for one pod has only telemetry for it, and so would ask for approval too. */
export const isGuess = ({ trial }: PlanInput, { target }: Plan): boolean =>
  trial?.pods.some(({ uid, ready }) => ready && uid === target.pod.uid) === true;

/** A new pod would have the same limits. */
const mayLackResources = ({ trial }: PlanInput): boolean =>
  Boolean(trial?.shortage ?? trial?.awaitsCpu);

/** Returns whether a trial of the Incident has answered, or is about to answer, what a remedy for one pod would. */
export const isLeftToTrial = (problem: PlanInput, plan: Plan): boolean =>
  ((problem.incident?.status === undefined ||
    mayLackResources(problem) ||
    problem.trial?.mayBeOfBackend === true) &&
    isGuess(problem, plan)) ||
  attemptsOf({ ...problem, records: problem.trials ?? [] })
    .filter(isAttempt)
    .some((record) => {
      // If a new pod does not become Ready, neither does the next.
      const hasProvedNothing =
        record.actedAtMs !== null &&
        !record.open &&
        record.reason !== 'Ineffective' &&
        record.reason !== 'ReplacementNotReady';
      if (record.open && !(hasHelped(record) && record.phase === 'Verifying')) return true;
      return isGuess(problem, plan) && !hasProvedNothing;
    });

/** Returns whether a trial that goes before the undo is requested, runs or has helped. A later deploy does not wait for it. */
export const defersUndo = (problem: PlanInput): boolean =>
  attemptsOf({ ...problem, records: problem.trials ?? [] }).some(
    (each) =>
      each.trial?.suspicion === OUTGROWN &&
      (each.finishedAtMs === null || hasHelped(each)) &&
      !problem.suspects?.some(({ change }) => change.atMs > each.createdAtMs),
  );
