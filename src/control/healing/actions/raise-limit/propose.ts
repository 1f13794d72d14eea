// SPDX-License-Identifier: Apache-2.0
/**
 * Proposes a higher limit to the planner when the diagnosis has found or suspects a shortage of memory or CPU. It also
 * chooses how the trial is judged: by survival, by errors or by latency.
 *
 * A shortage comes in two strengths. `trial.shortage` is confirmed, as by OOM kills that the kubelet reports.
 * `trial.suspected` is enough for a trial, but not to be named as the cause.
 */
import { actionOf } from '../../../../api/healing-policy.ts';
import type { Plan, PlanStep } from '../../../../base/domain/actions/healing.ts';
import { isRestartOnly } from '../../../../base/domain/diagnosis/change.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';
import { isNearLimit } from '../../../../base/domain/evidence/room.ts';
import { isLeak } from '../../diagnose/faults/problems.ts';
import { RESOURCES } from '../../diagnose/limits/resources.ts';
import type { Shortage } from '../../diagnose/limits/shortage.ts';
import type { TrialProposal, TrialSubject } from '../../diagnose/restart/trial-context.ts';
import type { TrialFacts } from '../../diagnose/restart/verdict.ts';
import type { PlanInput, Remedy } from '../../plan/remedy.ts';
import { OUTGROWN, planTrial } from '../../plan/trials.ts';
import { type Params, raiseLimitParams } from './params.ts';

/** Bounds of the time for which the trial pod has to survive. */
const SURVIVAL_SECONDS = { min: 60, max: 3_600 } as const;

/** How a trial is judged: the symptom that it should end, what is measured, and for how long at least. */
type Comparison = Pick<TrialProposal, 'evidence' | 'measure' | 'minSeconds'>;

/**
 * Judges the trial by whether the container keeps running, with the symptom that shows its kills most directly.
 *
 * Surviving longer is not enough, because a leaking pod does that too: with twice the limit, one that was killed after
 * 5 minutes lasts 10. So the pod must survive twice as long as the higher limit alone would explain, here 20 minutes.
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

/**
 * Chooses how a higher CPU limit is judged. Latency is the best measure, but needs a Ready pod that serves requests. In
 * an outage without one, the pod only has to come up and keep running. With neither symptom, errors decide.
 */
const bySpeed = (symptoms: readonly Evidence[], { pod }: Shortage): Comparison | undefined => {
  const down = symptoms.find(({ outage }) => outage);
  // `boundMs` is the latency above which a request counts as slow. Without it, slow requests cannot be counted.
  const slow = symptoms.find(
    ({ detector, measures }) => detector === 'Latency' && measures['boundMs'],
  );
  const isMeasurablySlow = slow && pod.ready;
  if (down && !isMeasurablySlow)
    return { evidence: down, measure: 'Survival', minSeconds: 2 * SURVIVAL_SECONDS.min };
  return slow ? { evidence: slow, measure: 'Latency' } : byErrors(symptoms);
};

/**
 * Relaxes the goal of a trial by latency, which is `slowMs`, to half of the present latency if that is more. The usual
 * latency may be out of reach: requests that now do more work stay slower, however much CPU they get. For example, with
 * a goal of 100 ms and a present latency of 2 s, a request of up to 1 s counts as fast. Other trials have no `slowMs`,
 * and are left as they are.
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

/**
 * Names the reason for the trial. The name selects the wording of the request (approval.ts), and rules out a new
 * template if the shortage is only suspected (method.ts). Unexplained kills are only suspected too, so they are tested
 * first to get their own name.
 */
const suspicionOf = (problem: PlanInput, shortage: Shortage): string => {
  if (shortage.isUnexplainedKill) return 'Killed';
  const isOnlySuspected = shortage === problem.trial?.suspected;
  if (isOnlySuspected) return shortage.resource === 'cpu' ? 'CpuBursts' : 'WorkersKilled';
  // The pods ran well with their new settings at first, so a higher limit is tried before those are undone.
  return shortage.isOutgrown && suspectsOnlySettings(problem)
    ? OUTGROWN
    : RESOURCES[shortage.resource].type;
};

/**
 * True if the workload has an open Incident for a leak. Its OOM kills then belong to that Incident, even if the
 * Incident that is being planned for began earlier.
 */
const isLeaking = ({ state }: TrialFacts, { workload: { ref } }: TrialSubject): boolean =>
  state
    .incidents(ref.namespace)
    .some(
      (each) =>
        isLeak(each) &&
        !isNearLimit(each.status?.evidence?.[0]) &&
        each.status?.state !== 'Resolved' &&
        each.spec.subject.workload.uid === ref.uid,
    );

/** Chooses how the trial is judged; `undefined` if the workload has no symptom that could show an improvement. */
const comparisonFor = (
  trial: TrialFacts,
  symptoms: readonly Evidence[],
  shortage: Shortage,
  params: Params,
): Comparison | undefined => {
  if (shortage.resource === 'cpu') return bySpeed(symptoms, shortage);
  // With a confirmed lack of memory, or with unexplained kills, the whole container is killed. Otherwise only its
  // worker processes are thought to be killed. The container survives that anyway, so errors have to decide.
  const isConfirmed = trial.shortage !== undefined;
  const isContainerKilled = isConfirmed || shortage.isUnexplainedKill;
  return isContainerKilled ? bySurvival(symptoms, shortage, params) : byErrors(symptoms);
};

/**
 * Plans the trial for one step of the policy. There is no plan without a shortage, if a leak explains the lack of
 * memory, if no symptom could show an improvement, or if the step is only for the other resource.
 */
const planFor = (problem: PlanInput, step: PlanStep): readonly Plan[] => {
  const { trial, policy, incident } = problem;
  const shortage = trial?.shortage ?? trial?.suspected;
  const policyStep = policy.spec.actions[step.index];
  const params = policyStep && raiseLimitParams.safeParse(actionOf(policyStep).params).data;
  if (!trial || !shortage || !params) return [];
  const { resource, pod, container } = shortage;
  // The pod may belong to the Incident's own workload, which `trial` describes, or to another affected one.
  const subject = [trial, ...trial.affected].find(({ pods }) =>
    pods.some(({ uid }) => uid === pod.uid),
  );
  if (subject === undefined || (resource === 'memory' && isLeaking(trial, subject))) return [];
  const comparison = comparisonFor(trial, subject.symptoms, shortage, params);
  const allowsResource = (params.resource ?? resource) === resource;
  if (comparison === undefined || !allowsResource) return [];
  // `planTrial` does not repeat a trial that the history shows for this Incident. But a resize that the kubelet has
  // refused has tested nothing. So one such action is hidden from it, which allows a second attempt, for which
  // method.ts chooses the template.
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
  }).map(withReachableGoal);
};

export const proposal: Omit<Remedy, 'id'> = {
  fits: 'Repeated OOM kills, also suspected ones of worker processes, or a slow workload whose pods are at or near their CPU limit, unless a leak, a change or a dependency explains it.',
  propose: (problem, steps) => steps.flatMap((step) => planFor(problem, step)),
};
