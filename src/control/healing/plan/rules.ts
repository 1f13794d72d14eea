// SPDX-License-Identifier: Apache-2.0
/**
 * Plans the *rules* of a policy: the steps that name their `triggers`, and so run when a trigger fires, whatever the
 * diagnosis. The steps of one trigger are tried in order, each after the previous one has failed.
 *
 * proposals.ts calls `withRules` to merge these plans with those that follow from the diagnosis. leak-rules.ts calls
 * `planRulesFor`.
 */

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
  type WorkloadFacts,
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
import { namesPod, type RuleTarget, ruleTargetOf } from './rule-target.ts';

interface RuleInput {
  /** Missing for a leak, which has no diagnosis. */
  readonly assessedCase?: AssessedCase;
  /** The HealingActions of the Incident's newest occurrence, oldest first. */
  readonly actions: readonly HealingAction[];
  /** All HealingActions of the Incident, also those of earlier occurrences. */
  readonly history?: () => readonly HealingAction[];
  readonly policies: ReadonlyMap<string, WatchedPolicy>;
  readonly remedies: readonly Remedy[];
  problemOf(watched: WatchedPolicy, evidence: Evidence): PlanInput;
  modeOf(policy: HealingPolicy): Mode;
  podsOf(workloadUid: string): readonly PodFacts[];
}

/** Only such a failure calls for the next step. A rejection, an unknown result or a deploy in between does not. */
const didNotHelp = (record: HealingAction): boolean =>
  ['Failed', 'Undone'].includes(phaseOf(record)) && record.status?.reason !== 'TargetChanged';

/**
 * Returns the steps that may still be tried: those after the last one that has failed. There are none while an attempt
 * is open, or has ended in another way, such as a rejection. A trigger that fires again after a success begins with its
 * first step.
 */
const stepsLeft = (
  steps: readonly PlanStep[],
  records: readonly HealingAction[],
): readonly PlanStep[] => {
  const attempts = records.filter(
    (each) =>
      steps.some(({ name }) => name === each.spec.step.name) &&
      !['Blocked', 'Expired'].includes(phaseOf(each)),
  );
  const lastSuccess = attempts.findLastIndex(
    (each) => verifiedPhase(summarise(each)) === 'Succeeded',
  );
  const sinceSuccess = attempts.slice(lastSuccess + 1);
  if (!sinceSuccess.every(didNotHelp)) return [];
  const lastTried = steps.findLastIndex(({ name }) =>
    sinceSuccess.some(({ spec }) => spec.step.name === name),
  );
  return steps.slice(lastTried + 1);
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

/**
 * Returns what the next step of a trigger depends on:
 *
 * - `alert`: the alert to act on, if the trigger is one for alerts.
 * - `actions`: the Incident's actions, without those that were for other alerts of this trigger.
 * - `delayed`: a step that has only delayed this alert before.
 */
const occurrenceOf = ({ actions, history }: RuleInput, evidence: Evidence) => {
  const sharesTrigger = (record: HealingAction) => hasSameTrigger(record, evidence);
  const { alert, actions: relevant } = nextAlert(evidence, actions.filter(sharesTrigger));
  return {
    alert,
    actions: actions.filter((each) => !sharesTrigger(each) || relevant.includes(each)),
    delayed: alert && onlyDelayedBy(alert, history?.().filter(sharesTrigger) ?? []),
  };
};

/** Returns whether an action is at work. One that awaits approval is open too, but does nothing yet. */
const isActing = (record: HealingAction): boolean => isOpen(record) && !isAwaitingApproval(record);

/**
 * The pods of a workload that is only watched belong to another controller, so its rules may only run Jobs. The step
 * `addReplicas` needs no plan, because the scaling controller carries it out.
 */
const needsPlan = ({ action }: PlanStep, workload: WorkloadRef): boolean =>
  isOnlyWatched(workload) ? runsJob(action) : action !== addReplicas.id;

/** A trigger that fires, with all that the plans of its steps have in common. */
interface FiringTrigger extends ReturnType<typeof occurrenceOf> {
  readonly input: RuleInput;
  readonly evidence: Evidence;
  readonly watched: WatchedPolicy;
  /** The steps that name the trigger, and whose `causes` match. */
  readonly steps: readonly PlanStep[];
  readonly workload: WorkloadFacts;
  readonly pods: readonly PodFacts[];
  /** The pod that the trigger points to. */
  readonly target: RuleTarget;
}

const causeMatch = (
  step: Pick<PolicyActionStep, 'causes'>,
  input: RuleInput,
  evidence: Evidence,
) => {
  const readPods = () => input.podsOf(evidence.subject.workload?.uid ?? '');
  return matchCauses(step, evidence, readPods, input.assessedCase);
};

/** Returns `undefined` if the trigger has no matching step, or no pod to act on. */
const firingTriggerOf = (input: RuleInput, evidence: Evidence): FiringTrigger | undefined => {
  const { policyUid, trigger } = evidence.trigger;
  const watched = input.policies.get(policyUid);
  if (!watched) return undefined;
  const steps = watched.policy.spec.actions.flatMap((step, index) =>
    step.triggers?.includes(trigger) && causeMatch(step, input, evidence)
      ? { index, name: step.name, action: actionOf(step).type }
      : [],
  );
  if (steps.length === 0) return undefined;
  const workloadUid = evidence.subject.workload?.uid ?? '';
  const workload = watched.targets.workloads.find(({ ref }) => ref.uid === workloadUid);
  if (!workload) return undefined;
  const occurrence = occurrenceOf(input, evidence);
  const pods = input.podsOf(workloadUid);
  const target = ruleTargetOf(evidence, watched, { workload, pods }, occurrence.alert);
  return target && { ...occurrence, input, evidence, watched, steps, workload, pods, target };
};

/** Returns a better target for an action than the pod of the trigger, if there is one. */
const betterTargetFor = (action: string, firing: FiringTrigger): RuleTarget | undefined => {
  const { input, evidence, watched, workload, pods, alert } = firing;
  // A release is judged by its pods that are not Ready, wherever the trigger shows. The empty alert `{}` names no pod,
  // so `ruleTargetOf` prefers those. A leak keeps its own pod.
  const isLeak = evidence.symptom === undefined;
  if (restoresTemplate(action) && !isLeak)
    return ruleTargetOf(evidence, watched, { workload, pods }, {});
  if (traitsOf(action).effect !== 'Replaced' || namesPod(evidence, alert)) return undefined;
  // Failed or slow requests name no pod, but their cause may.
  const podUid = namedPodUid(input.assessedCase?.assessment.decision, workload.ref);
  if (!pods.some((pod) => pod.uid === podUid)) return undefined;
  return ruleTargetOf(evidence, watched, { workload, pods }, { podUid });
};

const targetOf = ({ action }: PlanStep, firing: FiringTrigger): Plan['target'] => {
  const { pod, container } = betterTargetFor(action, firing) ?? firing.target;
  const { namespace, name, uid } = pod;
  return { pod: { namespace, name, uid }, container, workload: firing.workload.ref };
};

/** Returns what the HealingAction of a step records about its rule. */
const ruleOf = ({ index }: PlanStep, firing: FiringTrigger) => {
  const { input, evidence, watched, steps, workload, pods, target, alert, delayed } = firing;
  // An alert that names an object already says what the step is about.
  const claim = alert?.object ? undefined : fullClaim(evidence, pods, input.assessedCase);
  // The steps up to one that has only delayed the alert are expected to do the same again.
  const lastDelayingIndex = steps.find(({ name }) => name === delayed?.step)?.index ?? -1;
  const returnsAfterMs = index <= lastDelayingIndex ? delayed?.afterMs : undefined;
  return {
    // A kind without ReplicaSets, such as a StatefulSet, has no `rollout`, and names its revision in its status.
    revision: workload.rollout === null ? workload.update.revision : target.pod.templateHash,
    ...(claim && { claim }),
    ...(target.knownContainer && { container: target.knownContainer }),
    ...causeMatch(watched.policy.spec.actions[index] ?? {}, input, evidence),
    ...(alert && { alert: ruleAlertOf(alert, returnsAfterMs) }),
  };
};

const withRule = ({ together, ...plan }: Plan, firing: FiringTrigger): Plan => {
  const rule = ruleOf(plan.step, firing);
  if (!together) return { ...plan, rule };
  return { ...plan, rule, together: together.map((each) => ({ ...each, rule })) };
};

/** Returns the plans for the steps of one trigger that have not been tried yet, in the order of the policy. */
export const planRulesFor = (
  input: RuleInput,
  evidence: Evidence,
  incident: string,
): readonly Plan[] => {
  const firing = firingTriggerOf(input, evidence);
  if (firing === undefined) return [];
  const { watched, steps, workload, target, alert, actions } = firing;
  const { policyUid } = evidence.trigger;

  // If any step of the trigger acts, its simulated steps are left out.
  const modeOf = (step: PlanStep) => stepMode(input.modeOf(watched.policy), watched.policy, step);
  const live = steps.map(modeOf).some(isActingMode);
  const usableSteps = steps
    .filter((step) => needsPlan(step, workload.ref))
    .filter((step) => (live ? isActingMode(modeOf(step)) : modeOf(step) === 'DryRun'));
  const earlierActions = actions.filter(
    (each) => policyUidOf(each) === policyUid && (each.spec.mode !== 'DryRun') === live,
  );
  const untried = stepsLeft(usableSteps, earlierActions);

  // The target is the alert's pod whenever that can be acted on. If it is another, the alert's pod is on its way out,
  // and a healthy one must not be replaced in its stead.
  const namesOtherPod = (alert?.podUid ?? target.pod.uid) !== target.pod.uid;
  if (namesOtherPod && untried[0] && isReplacement(untried[0].action)) return [];

  const plansOf = (step: PlanStep): readonly Plan[] => {
    const mode = modeOf(step);
    const remedy = input.remedies.find(({ id }) => id === step.action);
    if (remedy?.proposeForRule)
      return remedy.proposeForRule({ ...input.problemOf(watched, evidence), mode }, step);
    return [
      {
        policyUid,
        incident,
        step,
        live,
        needsApproval: mode === 'Approve',
        diagnosis: diagnosisOf(incident, evidence),
        target: targetOf(step, firing),
      },
    ];
  };
  // All usable steps are planned, and not only the untried ones. A step that was tried may have made a revert that made
  // things worse, and must still be able to take that back.
  return usableSteps
    .flatMap(plansOf)
    .filter(({ step, takesBack }) => takesBack || untried.includes(step))
    .map((plan) => withRule(plan, firing));
};

/**
 * Returns whether an action counts for the steps that are not rules. They wait while a rule acts, but not while it
 * awaits approval, and its result does not matter to them.
 */
export const concernsOtherSteps = (record: HealingAction): boolean =>
  record.spec.rule === undefined || isActing(record);

/** While a rule awaits approval, the only other plans are undos, and none of them repeats the pending request. */
const allowedBesideRequests = (
  plans: readonly Plan[],
  actions: readonly HealingAction[],
): readonly Plan[] => {
  const requested = actions
    .filter((each) => each.spec.rule && isAwaitingApproval(each))
    .map(actionIdOf);
  if (requested.length === 0) return plans;
  return plans.filter(({ step, needsApproval }) => {
    const repeatsRequest = needsApproval && requested.includes(step.action);
    return isUndo(step.action) && !repeatsRequest;
  });
};

/** A step that has only delayed its alert before is tried last. */
const lastResortRank = ({ rule }: Plan): number => Number(rule?.alert?.returnsAfter !== undefined);

/**
 * Adds the plans of rules to those from the diagnosis. Rules go first, unless the release is proven bad. Only the
 * Incident's own workload gets them, since the other workloads are its victims.
 */
export const withRules = (
  diagnosed: readonly Plan[],
  input: RuleInput & { readonly assessedCase: AssessedCase },
): readonly Plan[] => {
  const { incident, symptoms, assessment } = input.assessedCase;
  // A symptom gets no further rule while an action that concerns it is at work.
  const unattended = symptoms.filter((each) => !occurrenceOf(input, each).actions.some(isActing));
  if (incident === null || unattended.length === 0) return diagnosed;
  const others = allowedBesideRequests(diagnosed, input.actions);
  const rulePlans = unattended
    .filter(
      (each) =>
        subjectKey(each) === incident.spec.subject.workload.uid && !isReportedByCallers(each),
    )
    .flatMap((each) => planRulesFor(input, each, incident.metadata.name))
    .sort((a, b) => lastResortRank(a) - lastResortRank(b) || a.step.index - b.step.index);
  if (rulePlans.length === 0) return others;
  // A revert that has made things worse is taken back before anything else is tried.
  const takeBack = [...others, ...rulePlans].find(({ takesBack, live }) => takesBack && live);
  if (takeBack) return [takeBack];
  const provenUndos = others.filter(
    ({ step }) => assessment.releaseVerdict === 'Cause' && isUndo(step.action),
  );
  return [...provenUndos, ...rulePlans, ...others.filter((each) => !provenUndos.includes(each))];
};

/** Refusals that show that a step does not fit, such as a rollback without a recent release. */
const STEP_DOES_NOT_FIT = [
  'NoWayBack',
  'NotCorroborated',
  'NotResizable',
  'OwnedByGit',
  'OwnedByController',
  'UnsupportedOwner',
];

const triggerKeyOf = ({ rule, policyUid, diagnosis }: Plan) =>
  rule && `${policyUid}/${diagnosis.evidence.trigger.trigger}`;

/**
 * Returns the plans that may follow a refused one. The next step of the same trigger follows only if the refused step
 * does not fit, so that it cannot get around a pause or a limit.
 */
export const afterRefusal = (
  plan: Plan,
  reason: string,
  later: readonly Plan[],
): readonly Plan[] => {
  if (!plan.rule || STEP_DOES_NOT_FIT.includes(reason)) return later;
  return later.filter((each) => triggerKeyOf(each) !== triggerKeyOf(plan));
};
