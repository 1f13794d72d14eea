// SPDX-License-Identifier: Apache-2.0
/**
 * Proposes a higher limit to the planner when the diagnosis has found or suspects a shortage of memory or CPU. It also
 * chooses how the trial is judged: by survival, by errors or by latency.
 */
import { actionOf } from '../../../../api/healing-policy.ts';
import type { Plan, PlanStep } from '../../../../base/domain/actions/healing.ts';
import { isRestartOnly } from '../../../../base/domain/diagnosis/change.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';
import { isLeak } from '../../diagnose/faults/problems.ts';
import { RESOURCES } from '../../diagnose/limits/resources.ts';
import type { Shortage } from '../../diagnose/limits/shortage.ts';
import type { TrialFacts } from '../../diagnose/restart/suspicion.ts';
import type { TrialProposal, TrialSubject } from '../../diagnose/restart/trial-context.ts';
import type { CandidatePlan, PlanInput, Remedy } from '../../plan/remedy.ts';
import { OUTGROWN, planTrial } from '../../plan/trials.ts';
import { type Params, raiseLimitParams } from './params.ts';

/** Bounds of the time for which the trial pod has to survive. */
const SURVIVAL_SECONDS = { min: 60, max: 3_600 } as const;

type Comparison = Pick<TrialProposal, 'evidence' | 'measure' | 'minSeconds'>;

/**
 * A leaking pod also survives longer with more memory, in proportion to its limit. To count as fixed, the pod must
 * therefore survive twice as long as the higher limit alone would explain.
 */
const bySurvival = (
  symptoms: readonly Evidence[],
  { runMs }: Shortage,
  params: Params,
): Comparison | undefined => {
  const evidence =
    symptoms.find(({ detector }) => detector === 'CrashLoop') ??
    symptoms.find(({ outage }) => outage) ??
    symptoms[0];
  const limitFactor = 1 + (params.byPercent ?? RESOURCES.memory.percent) / 100;
  const seconds = (2 * limitFactor * runMs) / 1_000;
  const minSeconds = Math.min(SURVIVAL_SECONDS.max, Math.max(SURVIVAL_SECONDS.min, seconds));
  return evidence && { evidence, measure: 'Survival', minSeconds };
};

const byErrors = (symptoms: readonly Evidence[]): Comparison | undefined => {
  const evidence = symptoms.find(({ detector }) => detector === 'ErrorRate');
  return evidence && { evidence, measure: 'Errors' };
};

const bySpeed = (symptoms: readonly Evidence[], { pod }: Shortage): Comparison | undefined => {
  const down = symptoms.find(({ outage }) => outage);
  const slow = symptoms.find(
    ({ detector, measures }) => detector === 'Latency' && measures['boundMs'],
  );
  const isMeasurablySlow = slow && pod.ready;
  if (down && !isMeasurablySlow)
    return { evidence: down, measure: 'Survival', minSeconds: 2 * SURVIVAL_SECONDS.min };
  return slow ? { evidence: slow, measure: 'Latency' } : byErrors(symptoms);
};

/**
 * Lets half of the present latency count as fast. Requests that now do more work stay slower than before, however much
 * CPU they get.
 */
const withReachableGoal = (plan: Plan): Plan => {
  const { trial } = plan;
  const { latencyMs = 0 } = plan.diagnosis.evidence.measures;
  if (trial?.slowMs === undefined) return plan;
  return { ...plan, trial: { ...trial, slowMs: Math.max(trial.slowMs, Math.ceil(latencyMs / 2)) } };
};

/**
 * True if only changed settings are suspected. They are weak suspects, linked to the OOM kills by time alone, whereas
 * new code or a lower limit is a likely cause.
 */
const suspectsOnlySettings = ({ suspects = [] }: PlanInput): boolean =>
  suspects.length > 0 &&
  suspects.every(({ change }) => change.kind === 'ConfigMap' || isRestartOnly(change));

const suspicionOf = (problem: PlanInput, shortage: Shortage): string => {
  if (shortage.isUnexplainedKill) return 'Killed';
  if (shortage === problem.trial?.suspected)
    return shortage.resource === 'cpu' ? 'CpuBursts' : 'WorkersKilled';
  return shortage.isOutgrown && suspectsOnlySettings(problem)
    ? OUTGROWN
    : RESOURCES[shortage.resource].type;
};

/**
 * True if the workload has an open Incident for a leak. Its OOM kills then belong to that Incident, even if this one
 * began earlier.
 */
const isLeaking = ({ state }: TrialFacts, { workload: { ref } }: TrialSubject): boolean =>
  state
    .incidents(ref.namespace)
    .some(
      (each) =>
        isLeak(each) &&
        each.status?.state !== 'Resolved' &&
        each.spec.subject.workload.uid === ref.uid,
    );

const comparisonFor = (
  trial: TrialFacts,
  symptoms: readonly Evidence[],
  shortage: Shortage,
  params: Params,
): Comparison | undefined => {
  if (shortage.resource === 'cpu') return bySpeed(symptoms, shortage);
  const isContainerKilled = trial.shortage || shortage.isUnexplainedKill;
  return isContainerKilled ? bySurvival(symptoms, shortage, params) : byErrors(symptoms);
};

const planFor = (problem: PlanInput, step: PlanStep): readonly CandidatePlan[] => {
  const { trial, policy, incident } = problem;
  const shortage = trial?.shortage ?? trial?.suspected;
  const policyStep = policy.spec.actions[step.index];
  const params = policyStep && raiseLimitParams.safeParse(actionOf(policyStep).params).data;
  if (!trial || !shortage || !params) return [];
  const { resource, pod, container } = shortage;
  const subject = [trial, ...trial.affected].find(({ pods }) =>
    pods.some(({ uid }) => uid === pod.uid),
  );
  if (subject === undefined || (resource === 'memory' && isLeaking(trial, subject))) return [];
  const comparison = comparisonFor(trial, subject.symptoms, shortage, params);
  const allowsResource = (params.resource ?? resource) === resource;
  if (comparison === undefined || !allowsResource) return [];
  // A resize that the kubelet has refused has tried nothing, so it is left out of
  // the history, and the template is tried next.
  const refused = trial.history.find(
    (each) =>
      each.action === step.action &&
      each.reason === 'Refused' &&
      each.trial?.incident === incident?.metadata.name,
  );
  const history = trial.history.filter((each) => each !== refused);
  return planTrial({ ...problem, trial: { ...trial, history } }, step, {
    ...comparison,
    pod,
    container,
    workload: subject.workload,
    suspicion: suspicionOf(problem, shortage),
  })
    .map(withReachableGoal)
    .map((plan) => (shortage.isUnlikely ? { ...plan, ranking: { isLastResort: true } } : plan));
};

export const proposal: Omit<Remedy, 'id'> = {
  fits: 'Repeated OOM kills, also suspected ones of worker processes, or a slow workload whose pods are at or near their CPU limit, unless a leak, a change or a dependency explains it.',
  treats: 'Trial',
  propose: (problem, steps) => steps.flatMap((step) => planFor(problem, step)),
};
