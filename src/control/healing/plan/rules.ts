// SPDX-License-Identifier: Apache-2.0
/** Plans the steps that name their triggers, and puts them beside those that follow from the diagnosis. Pure. */

import { addReplicas } from '../../../api/add-replicas.ts';
import type { HealingAction } from '../../../api/healing-action.ts';
import {
  actionOf,
  type HealingPolicy,
  isActingMode,
  type Mode,
  type PolicyActionStep,
} from '../../../api/healing-policy.ts';
import { policyUidOf } from '../../../api/policy-ref.ts';
import { stepMode } from '../../../api/step-mode.ts';
import { verifiedPhase } from '../../../base/domain/actions/action-result.ts';
import {
  isReplacement,
  isUndo,
  restoresTemplate,
  runsJob,
  traitsOf,
} from '../../../base/domain/actions/action-traits.ts';
import {
  diagnosisOf,
  type Plan,
  type PlanStep,
  type PodFacts,
} from '../../../base/domain/actions/healing.ts';
import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import { isOnlyWatched } from '../../../base/domain/cluster/workload-kinds.ts';
import type { RuleAlert, SeenAlert } from '../../../base/domain/evidence/alert.ts';
import {
  type Evidence,
  isReportedByCallers,
  subjectKey,
} from '../../../base/domain/evidence/evidence.ts';
import { humanDuration } from '../../../base/domain/text/duration.ts';
import type { WatchedPolicy } from '../../../kubernetes/cache/targets.ts';
import {
  actionIdOf,
  isAwaitingApproval,
  isOpen,
  phaseOf,
  summarise,
} from '../../../kubernetes/objects/healing-action.ts';
import type { AssessedCase } from '../diagnose/model.ts';
import { namedPodUid } from '../diagnose/restart/named-pod.ts';
import type { PlanInput, Remedy } from './remedy.ts';
import { nextAlert, onlyDelayedBy } from './rule-alerts.ts';
import { fullClaim, matchCauses } from './rule-causes.ts';
import { namesPod, ruleTargetOf } from './rule-target.ts';

interface RuleInput {
  readonly found: AssessedCase;
  /** The HealingActions of the Incident's newest occurrence, oldest first. */
  readonly actions: readonly HealingAction[];
  /** Those of the Incident, also of earlier occurrences. */
  readonly history?: () => readonly HealingAction[];
  readonly policies: ReadonlyMap<string, WatchedPolicy>;
  readonly remedies: readonly Remedy[];
  problemOf(watched: WatchedPolicy, evidence: Evidence): PlanInput;
  modeOf(policy: HealingPolicy): Mode;
  podsOf(workloadUid: string): readonly PodFacts[];
}

/** After a rejection, an unknown result or a deploy in between, nothing shows that a stronger remedy is needed. */
const didNotHelp = (record: HealingAction): boolean =>
  ['Failed', 'Undone'].includes(phaseOf(record)) && record.status?.reason !== 'TargetChanged';

/** A trigger that fires again after a success begins with its first step. */
const stepsLeft = (
  steps: readonly PlanStep[],
  records: readonly HealingAction[],
): readonly PlanStep[] => {
  const all = records.filter(
    (each) =>
      steps.some(({ name }) => name === each.spec.step.name) &&
      !['Blocked', 'Expired'].includes(phaseOf(each)),
  );
  const tried = all.slice(
    all.findLastIndex((each) => verifiedPhase(summarise(each)) === 'Succeeded') + 1,
  );
  const last = steps.findLastIndex(({ name }) => tried.some(({ spec }) => spec.step.name === name));
  return tried.every(didNotHelp) ? steps.slice(last + 1) : [];
};

const ruleAlertOf = (
  { name, object, doubt, unevaluated }: SeenAlert,
  afterMs: number | undefined,
): RuleAlert => ({
  name,
  ...(object && { object }),
  ...(doubt && { doubt }),
  ...(unevaluated && { unevaluated }),
  ...(afterMs !== undefined && { returnsAfter: humanDuration(afterMs) }),
});

const hasSameTrigger = (record: HealingAction, { trigger }: Evidence): boolean =>
  policyUidOf(record) === trigger.policyUid && record.spec.cause.trigger === trigger.trigger;

/** The alert to act on, if the trigger is one for alerts, and the actions that it has to consider. */
const occurrenceOf = ({ actions, history }: Omit<RuleInput, 'found'>, evidence: Evidence) => {
  const isOwn = (record: HealingAction) => hasSameTrigger(record, evidence);
  const { alert, actions: own } = nextAlert(evidence, actions.filter(isOwn));
  return {
    alert,
    actions: actions.filter((each) => !isOwn(each) || own.includes(each)),
    delayed: alert && onlyDelayedBy(alert, history?.().filter(isOwn) ?? []),
  };
};

const isActing = (record: HealingAction): boolean => isOpen(record) && !isAwaitingApproval(record);

/** Only a Job leaves the pods of another controller to that controller. The scaling controller adds replicas. */
const isPlanned = ({ action }: PlanStep, workload: WorkloadRef): boolean =>
  isOnlyWatched(workload) ? runsJob(action) : action !== addReplicas.id;

export const ladderFor = (
  input: Omit<RuleInput, 'found'> & Partial<Pick<RuleInput, 'found'>>,
  evidence: Evidence,
  incident: string,
): readonly Plan[] => {
  const { policyUid, trigger } = evidence.trigger;
  const watched = input.policies.get(policyUid);
  const workloadUid = evidence.subject.workload?.uid ?? '';
  const causeOf = (step: Pick<PolicyActionStep, 'causes'>) =>
    matchCauses(step, evidence, () => input.podsOf(workloadUid), input.found);
  const steps = watched?.policy.spec.actions.flatMap((step, index) =>
    step.triggers?.includes(trigger) && causeOf(step)
      ? { index, name: step.name, action: actionOf(step).type }
      : [],
  );
  if (!watched || !steps?.length) return [];
  const workload = watched.targets.workloads.find(({ ref }) => ref.uid === workloadUid);
  const { alert, actions, delayed } = occurrenceOf(input, evidence);
  const pods = input.podsOf(workloadUid);
  const target = workload && ruleTargetOf(evidence, watched, { workload, pods }, alert);
  if (!workload || !target) return [];
  const modeOf = (step: PlanStep) => stepMode(input.modeOf(watched.policy), watched.policy, step);
  const live = steps.map(modeOf).some(isActingMode);
  const { uid, templateHash } = target.pod;
  // Failed or slow requests name no pod, but their cause may.
  const podUid = namedPodUid(input.found?.assessment.decision, workload.ref);
  const followsCause = !namesPod(evidence, alert) && pods.some((pod) => pod.uid === podUid);
  const faulty = followsCause && ruleTargetOf(evidence, watched, { workload, pods }, { podUid });
  const targetOf = ({ action }: PlanStep): Plan['target'] => {
    // A release is judged by its pods that are not Ready, wherever the trigger shows.
    const undoesRelease = restoresTemplate(action) && evidence.symptom !== undefined;
    const { pod, container } =
      (undoesRelease && ruleTargetOf(evidence, watched, { workload, pods }, {})) ||
      (traitsOf(action).effect === 'Replaced' && faulty) ||
      target;
    const { namespace, name } = pod;
    return { pod: { namespace, name, uid: pod.uid }, container, workload: workload.ref };
  };
  const claim = !alert?.object && fullClaim(evidence, pods, input.found);
  const lastDelaying = steps.find((step) => step.name === delayed?.step)?.index ?? -1;
  const ruleOf = ({ index }: PlanStep) => ({
    revision: workload.rollout === null ? workload.update.revision : templateHash,
    ...(claim && { claim }),
    ...(target.meant && { container: target.meant }),
    ...causeOf(watched.policy.spec.actions[index] ?? {}),
    ...(alert && {
      alert: ruleAlertOf(alert, index <= lastDelaying ? delayed?.afterMs : undefined),
    }),
  });
  const plansOf = (step: PlanStep): readonly Plan[] =>
    input.remedies
      .find(({ id }) => id === step.action)
      ?.proposeForRule?.({ ...input.problemOf(watched, evidence), mode: modeOf(step) }, step) ?? [
      {
        policyUid,
        incident,
        step,
        live,
        needsApproval: modeOf(step) === 'Approve',
        diagnosis: diagnosisOf(incident, evidence),
        target: targetOf(step),
      },
    ];
  const inUse = steps
    .filter((step) => isPlanned(step, workload.ref))
    .filter((step) => (live ? isActingMode(modeOf(step)) : modeOf(step) === 'DryRun'));
  const left = stepsLeft(
    inUse,
    actions.filter(
      (each) => policyUidOf(each) === policyUid && (each.spec.mode !== 'DryRun') === live,
    ),
  );
  // The pod that an alert names is on its way out, and no other may be replaced instead.
  if (left[0] && isReplacement(left[0].action) && (alert?.podUid ?? uid) !== uid) return [];
  return inUse
    .flatMap(plansOf)
    .filter(({ step, takesBack }) => takesBack || left.includes(step))
    .map(({ together, ...plan }) => ({
      ...plan,
      rule: ruleOf(plan.step),
      ...(together && { together: together.map((each) => ({ ...each, rule: ruleOf(plan.step) })) }),
    }));
};

/** The other steps wait while a rule acts, but neither for its approver nor because of how it ended. */
export const concernsOtherSteps = (record: HealingAction): boolean =>
  record.spec.rule === undefined || isActing(record);

/**
 * Adds the plans of rules. They go first, unless the release is proven bad. The other workloads of an Incident are its
 * victims, and get none. An unanswered request holds up neither an undo nor the rules of another trigger.
 */
export const withRules = (diagnosed: readonly Plan[], input: RuleInput): readonly Plan[] => {
  const { incident, symptoms, assessment } = input.found;
  const free = symptoms.filter((each) => !occurrenceOf(input, each).actions.some(isActing));
  if (incident === null || free.length === 0) return diagnosed;
  const asking = input.actions.filter((each) => each.spec.rule && isAwaitingApproval(each));
  const isLastResort = ({ rule }: Plan) => Number(rule?.alert?.returnsAfter !== undefined);
  const others = diagnosed.filter(
    ({ step, needsApproval }) =>
      asking.length === 0 ||
      (isUndo(step.action) && !(needsApproval && asking.map(actionIdOf).includes(step.action))),
  );
  const rules = free
    .filter(
      (each) =>
        subjectKey(each) === incident.spec.subject.workload.uid && !isReportedByCallers(each),
    )
    .flatMap((each) => ladderFor(input, each, incident.metadata.name))
    .sort((a, b) => isLastResort(a) - isLastResort(b) || a.step.index - b.step.index);
  if (rules.length === 0) return others;
  // A revert that has made things worse is taken back before anything else is tried.
  const back = [...others, ...rules].find(({ takesBack, live }) => takesBack && live);
  if (back) return [back];
  const first = others.filter(
    ({ step }) => assessment.releaseVerdict === 'Cause' && isUndo(step.action),
  );
  return [...first, ...rules, ...others.filter((each) => !first.includes(each))];
};

/** Refusals that show a step not to fit, such as a rollback without a recent release. */
const IMPOSSIBLE = [
  'NoWayBack',
  'NotCorroborated',
  'NotResizable',
  'OwnedByGit',
  'OwnedByController',
  'UnsupportedOwner',
];

const ladderOf = ({ rule, policyUid, diagnosis }: Plan) =>
  rule && `${policyUid}/${diagnosis.evidence.trigger.trigger}`;

/** Returns the plans that may follow a refused one. The next step of a trigger gets around no pause or limit. */
export const afterRefusal = (
  plan: Plan,
  reason: string,
  later: readonly Plan[],
): readonly Plan[] =>
  plan.rule && !IMPOSSIBLE.includes(reason)
    ? later.filter((each) => ladderOf(each) !== ladderOf(plan))
    : later;
