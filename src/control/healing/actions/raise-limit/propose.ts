// SPDX-License-Identifier: Apache-2.0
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

const SURVIVAL_S = { least: 60, most: 3_600 } as const;

type Comparison = Pick<TrialProposal, 'evidence' | 'measure' | 'minSeconds'>;

/** A leak also lasts longer with more memory, so the pod has to last twice as long as that would explain. */
const bySurvival = (
  symptoms: readonly Evidence[],
  { runMs }: Shortage,
  params: Params,
): Comparison | undefined => {
  const evidence =
    symptoms.find(({ detector }) => detector === 'CrashLoop') ??
    symptoms.find(({ outage }) => outage) ??
    symptoms[0];
  const seconds = (2 * (1 + (params.byPercent ?? RESOURCES.memory.percent) / 100) * runMs) / 1_000;
  const minSeconds = Math.min(SURVIVAL_S.most, Math.max(SURVIVAL_S.least, seconds));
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
  if (down && !(slow && pod.ready))
    return { evidence: down, measure: 'Survival', minSeconds: 2 * SURVIVAL_S.least };
  return slow ? { evidence: slow, measure: 'Latency' } : byErrors(symptoms);
};

/** Requests that have grown stay slower than they used to be, however much CPU they get. Twice as fast is a clear gain. */
const withReachableGoal = (plan: Plan): Plan => {
  const [{ trial }, { latencyMs = 0 }] = [plan, plan.diagnosis.evidence.measures];
  if (trial?.slowMs === undefined) return plan;
  return { ...plan, trial: { ...trial, slowMs: Math.max(trial.slowMs, Math.ceil(latencyMs / 2)) } };
};

/** Nothing but the time points to a setting, while new code or a lower limit is a likely cause of any OOM kill. */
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

/** A symptom that began before a leak has an Incident of its own, but the kills are those of the leak. */
const isLeaking = ({ state }: TrialFacts, { workload: { ref } }: TrialSubject): boolean =>
  state
    .incidents(ref.namespace)
    .some(
      (each) =>
        isLeak(each) &&
        each.status?.state !== 'Resolved' &&
        each.spec.subject.workload.uid === ref.uid,
    );

const planFor = (problem: PlanInput, step: PlanStep): readonly CandidatePlan[] => {
  const { trial, policy, incident } = problem;
  const [shortage, stated] = [trial?.shortage ?? trial?.suspected, policy.spec.actions[step.index]];
  const params = stated && raiseLimitParams.safeParse(actionOf(stated).params).data;
  if (!trial || !shortage || !params) return [];
  const { resource, pod, container } = shortage;
  const subject = [trial, ...trial.affected].find(({ pods }) =>
    pods.some(({ uid }) => uid === pod.uid),
  );
  if (subject === undefined || (resource === 'memory' && isLeaking(trial, subject))) return [];
  const ofMemory = trial.shortage || shortage.isUnexplainedKill ? bySurvival : byErrors;
  const comparison = (resource === 'cpu' ? bySpeed : ofMemory)(subject.symptoms, shortage, params);
  if (comparison === undefined || (params.resource ?? resource) !== resource) return [];
  // A resize that the kubelet has refused has tried nothing, so the template gets one turn.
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
