// SPDX-License-Identifier: Apache-2.0
/**
 * The entry point of the stage `plan`. The root cause controller calls `offerFor` for each diagnosed Incident about a
 * workload. It chooses the policy, gathers what planner.ts needs, and adds the plans of rules.ts. The result is an
 * `Offer`: the plans to try, in order. Nothing is written here, and the guards check each plan later.
 */

import type { Refusal } from '../../../api/container-decision.ts';
import type { HealingAction } from '../../../api/healing-action.ts';
import { actionOf, type HealingPolicy, isActingMode, MODES } from '../../../api/healing-policy.ts';
import { isRule } from '../../../api/remediation-rule.ts';
import {
  restoresObjects,
  restoresTemplate,
  traitsOf,
} from '../../../base/domain/actions/action-traits.ts';
import {
  asking,
  type Diagnosis,
  diagnosisOf,
  type Plan,
} from '../../../base/domain/actions/healing.ts';
import { isOnlyWatched } from '../../../base/domain/cluster/workload-kinds.ts';
import { isHomeostatChange, type WorkloadChange } from '../../../base/domain/diagnosis/change.ts';
import { isDeployedAfter } from '../../../base/domain/diagnosis/deploy.ts';
import {
  blockingWorkloads,
  type Deadlock,
  MAX_TOGETHER,
} from '../../../base/domain/evidence/deadlock.ts';
import {
  type Evidence,
  isReportedByCallers,
  isReportOnly,
  subjectKey,
} from '../../../base/domain/evidence/evidence.ts';
import { isLoneShift } from '../../../base/domain/evidence/outage.ts';
import type { WatchedPolicy } from '../../../kubernetes/cache/targets.ts';
import {
  isAwaitingApproval,
  isDoubtedRestart,
  isOpen,
  isTrial,
  summarise,
} from '../../../kubernetes/objects/healing-action.ts';
import { modeOf } from '../../change/watched-facts.ts';
import { hasNotHelped } from '../../incidents/no-recovery.ts';
import { occurredAtMs } from '../../incidents/occurrences.ts';
import { located } from '../../safety/cures.ts';
import { suspectRows } from '../diagnose/assessment/assessment.ts';
import { isAtCause, isFinding, workloadUidOf } from '../diagnose/faults/cases.ts';
import { isOutage } from '../diagnose/faults/outages.ts';
import { actionsFor } from '../diagnose/faults/workload-history.ts';
import type { AssessedCase } from '../diagnose/model.ts';
import { trialContextOf } from '../diagnose/restart/trial-context.ts';
import { trialFactsOf } from '../diagnose/restart/verdict.ts';
import type { HealingOptions, HealingPorts } from '../ports.ts';
import { replicaRuleState } from './added-replicas.ts';
import { besideModelRequest, type ChoiceInput, ownActions } from './model-requests.ts';
import { plansFor } from './planner.ts';
import { plausibleDiagnoses } from './plausible.ts';
import type { ChangeContext, Offer, PlanInput } from './remedy.ts';
import { concernsOtherSteps, withRules } from './rules.ts';
import { isOutlasted, isPastUndo } from './trials.ts';
import { limitedBySymptoms } from './weak-symptoms.ts';

/** The watched policies by uid. */
export type Policies = ReadonlyMap<string, WatchedPolicy>;

/**
 * Joins the plans for the pods of a call cycle into one, so that they are replaced together. Returns none unless every
 * stuck pod has its plan, or if there are more than `MAX_TOGETHER`.
 */
const joinCyclePlans = ({ blockers }: Deadlock, plans: readonly Plan[]): readonly Plan[] => {
  const [first, ...together] = plans;
  const isComplete =
    plans.length === blockers.length &&
    blockers.every(({ pod }) => plans.some(({ target }) => target.pod.uid === pod.uid));
  if (first === undefined || !isComplete || plans.length > MAX_TOGETHER) return [];
  const live = plans.every((plan) => plan.live);
  return [{ ...first, live, together }];
};

/**
 * Returns whether an action is an unanswered request to undo a deploy, whose release has since been proven bad. Such a
 * request must not hold up the automatic rollback.
 */
const isOvertaken = (record: HealingAction, { assessment }: AssessedCase): boolean =>
  assessment.releaseVerdict === 'Cause' &&
  record.spec.revert !== undefined &&
  record.spec.revert.takesBack === undefined &&
  isAwaitingApproval(record) &&
  record.status?.approval?.approvedBy === undefined;

/**
 * Cuts the plans off at the first revert that is not due yet. The plans behind it wait too, since an approver would
 * otherwise be asked about a rollback of half of the deploy. If no plan is left, `wait` says why.
 */
const untilFirstWaitingRevert = (plans: readonly Plan[]): Omit<Offer, 'policy'> => {
  const index = plans.findIndex(({ revert }) => revert?.waitsUntil);
  if (index < 0) return { plans };
  if (index > 0) return { plans: plans.slice(0, index) };
  const { summary, waitsUntil } = plans[0]?.revert ?? {};
  const message = `${summary}, which is not undone before ${waitsUntil}`;
  return { plans: [], wait: { reason: 'NotCorroborated', message } };
};

/** How the planner sees a fix that has not helped, although its verification is still running. */
const AS_FAILED = { open: false, phase: 'Failed', reason: 'Ineffective' } as const;

/** Returns whether someone other than Homeostat has brought an earlier pod template back. */
const isUndoByOthers = (change: WorkloadChange): boolean => {
  if (change.kind !== 'Template' || !change.isUndo) return false;
  return change.manager !== '' && !isHomeostatChange(change);
};

/** What the undo reads besides the cluster's state. */
interface UndoSources extends Pick<ChangeContext, 'readConfigMaps'> {
  /** Without them, nothing is reverted. */
  readonly versions: ChangeContext['versions'] | undefined;
}

const NO_VERSIONS: ChangeContext['versions'] = {
  before: () => undefined,
  hasServed: () => false,
  isDenied: () => false,
};

export class Proposals {
  readonly #ports: HealingPorts;
  readonly #options: HealingOptions;
  readonly #sources: UndoSources;

  constructor(ports: HealingPorts, options: HealingOptions, sources: UndoSources) {
    this.#sources = sources;
    this.#ports = ports;
    this.#options = options;
  }

  /**
   * Returns the offer of the most permissive policy that has a step, merged with the plans of all rules. Returns
   * `undefined` if no policy may act.
   */
  offerFor(
    assessedCase: AssessedCase,
    policies: Policies,
    allActions: readonly HealingAction[],
  ): Offer | undefined {
    const actions = ownActions(allActions, assessedCase);
    const ofSteps = actions.filter(concernsOtherSteps);
    const offer = this.#offerByDiagnosis(assessedCase, policies, ofSteps);
    if (offer === undefined) return undefined;
    // Any client can cause a shift, so alone it gets no fix, not even by a rule. Nor does what is only reported.
    const [first, ...others] = assessedCase.symptoms.filter(
      (each) => !isLoneShift(each.outage) && !isReportOnly(each),
    );
    if (first === undefined) return { policy: offer.policy, plans: [] };
    const allPlans = withRules(offer.plans, {
      assessedCase: { ...assessedCase, symptoms: [first, ...others] },
      actions,
      history: () =>
        assessedCase.incident ? actionsFor(this.#ports.state, assessedCase.incident) : [],
      policies,
      modeOf: (policy) => modeOf(this.#ports, this.#options, policy),
      podsOf: (uid) => this.#ports.state.podsOf(uid).map(({ facts }) => facts),
      remedies: this.#ports.remedies,
      problemOf: (watched, evidence) => ({
        ...this.#problem(watched.policy, assessedCase, subjectKey(evidence)),
        changes: this.#changeContext(watched, assessedCase, [evidence]),
      }),
    });
    const plans = besideModelRequest(allPlans, allActions).flatMap((plan) =>
      this.#unlessDependencyIsDown(plan, assessedCase, policies),
    );
    // A rule with `addReplicas` has no plan. If it is at work, the offer says so, and does not look idle.
    if (plans.length === 0 && !offer.wait) {
      const wait = this.#replicaRuleState(assessedCase, policies);
      if (wait) return { ...offer, plans, wait };
    }
    // A rule may belong to another policy than the one that was chosen for the diagnosis.
    const [best] = plans;
    const policyOfRule = best?.rule ? policies.get(best.policyUid)?.policy : undefined;
    if (policyOfRule) return { policy: policyOfRule, ...untilFirstWaitingRevert(plans) };
    return { ...offer, ...untilFirstWaitingRevert(plans) };
  }

  /** Returns what each policy that may act knows of a case, for a fix that a model has chosen. */
  inputsFor(assessedCase: AssessedCase, policies: Policies): readonly ChoiceInput[] {
    return this.#actingPolicies(assessedCase.symptoms, policies).flatMap((policy) => {
      const watched = policies.get(policy.metadata.uid);
      const context = watched && trialContextOf(this.#ports.state, watched, assessedCase, false);
      const problem = this.#problem(policy, assessedCase, workloadUidOf(assessedCase));
      const changes = this.#changeContext(watched, assessedCase);
      return context ? { problem: { ...problem, changes }, context } : [];
    });
  }

  /** Returns whether the policy of an offer makes real changes, and does not only simulate them. */
  mayAct({ policy }: Offer): boolean {
    return isActingMode(modeOf(this.#ports, this.#options, policy));
  }

  /** While a dependency is down, a restart waits, and that of a rule asks. A trial has passed this check already. */
  #unlessDependencyIsDown(
    plan: Plan,
    assessedCase: AssessedCase,
    policies: Policies,
  ): readonly Plan[] {
    if (plan.trial || traitsOf(plan.step.action).effect !== 'Replaced') return [plan];
    if (!this.#trialFacts(policies.get(plan.policyUid), assessedCase)?.isDependencyDown)
      return [plan];
    return plan.rule ? [asking(plan, 'OtherCause')] : [];
  }

  #replicaRuleState({ incident, symptoms }: AssessedCase, policies: Policies): Refusal | undefined {
    if (incident === null) return undefined;
    const holds = this.#ports.state.holds(incident.metadata.namespace);
    const times = { sinceMs: occurredAtMs(incident), nowMs: this.#ports.clock.wallMs() };
    return symptoms
      .filter((each) => subjectKey(each) === incident.spec.subject.workload.uid)
      .map((each) =>
        replicaRuleState(each, policies.get(each.trigger.policyUid)?.policy, holds, times),
      )
      .find(Boolean);
  }

  /** Plans the steps without `triggers`, which follow from the diagnosis. */
  #offerByDiagnosis(
    assessedCase: AssessedCase,
    policies: Policies,
    actions: readonly HealingAction[],
  ): Offer | undefined {
    const { symptoms } = assessedCase;
    const workloadUid = workloadUidOf(assessedCase);
    const planned = this.#offerOn(workloadUid, assessedCase, policies, actions);
    if (planned === undefined) return undefined;
    const offer = limitedBySymptoms(planned, assessedCase);
    const { deadlock } = symptoms[0];
    if (deadlock?.kind !== 'Cycle') return offer;

    // The pods of a call cycle are replaced together, so its other workloads need plans too. A case has the evidence of
    // one namespace, so a workload in another namespace gets none, and the cycle is then not acted on.
    const otherPlans = blockingWorkloads(deadlock)
      .filter((uid) => uid !== workloadUid)
      .flatMap((uid) => this.#offerOn(uid, assessedCase, policies, actions)?.plans ?? []);
    if (offer.plans.length === 0) return { ...offer, plans: [] };
    return { ...offer, plans: joinCyclePlans(deadlock, [...offer.plans, ...otherPlans]) };
  }

  /** Returns the offer for one workload of the case. */
  #offerOn(
    workloadUid: string,
    assessedCase: AssessedCase,
    policies: Policies,
    actions: readonly HealingAction[],
  ): Offer | undefined {
    const symptoms = assessedCase.symptoms.filter((each) => subjectKey(each) === workloadUid);
    const actingPolicies = this.#actingPolicies(symptoms, policies);
    const [firstPolicy] = actingPolicies;
    if (firstPolicy === undefined) return undefined;

    const { requests, trials, fixes } = this.#sortActions(assessedCase, actions);
    const openFixes = fixes.filter(isOpen);
    const unhelpful = openFixes.filter((fix) =>
      hasNotHelped(fix, assessedCase.symptoms, this.#ports.clock.wallMs()),
    );
    const mayStillHelp = (fix: HealingAction): boolean =>
      !unhelpful.includes(fix) && !isOutlasted(summarise(fix), assessedCase.assessment.shortages);
    const wasOverwritten = (fix: HealingAction): boolean =>
      summarise(fix).overwritten !== undefined;
    // Nothing new is planned while a fix may still help. Nor after someone has overwritten a fix, so as not to fight
    // them.
    if (openFixes.some(mayStillHelp) || fixes.some(wasOverwritten))
      return { policy: firstPolicy, plans: [] };

    // The fixes that are still open here are not helping, so some remedies may go ahead: a trial, and a revert if all
    // of them are `unhelpful`. A rollback or the restart of one pod may not. It needs a contrast between pods, which
    // the new pods of an open fix blur.
    const remedies = this.#ports.remedies.filter(({ id }) => {
      if (openFixes.length === 0 || traitsOf(id).role === 'Trial') return true;
      return restoresObjects(id) && unhelpful.length === openFixes.length;
    });
    const records = fixes.map((fix) => ({
      ...summarise(fix),
      ...(unhelpful.includes(fix) && AS_FAILED),
    }));
    const problems = actingPolicies.map((policy) => {
      const input = { ...this.#problem(policy, assessedCase, workloadUid), records, trials };
      const hasTrialStep = policy.spec.actions.some(
        (step) => traitsOf(actionOf(step).type).role === 'Trial',
      );
      const isAfterUndo = isPastUndo(input, assessedCase.assessment.shortages);
      const watched = hasTrialStep ? policies.get(policy.metadata.uid) : undefined;
      return { ...input, trial: this.#trialFacts(watched, assessedCase, isAfterUndo) };
    });
    // Take the first policy that has any plan. Then plan again for that policy alone, now with the changes to undo.
    const problem = problems.find((each) => plansFor(remedies, each).length > 0) ?? problems[0];
    if (problem === undefined) return undefined;

    const { policy } = problem;
    const changes = this.#changeContext(policies.get(policy.metadata.uid), assessedCase);
    const pendingAction = requests.map(summarise)[0]?.action;
    // Until the verification confirms that the earlier fix has failed, the next fix needs approval.
    const plans = plansFor(remedies, { ...problem, changes, pendingAction }).map((plan) =>
      unhelpful.length > 0 ? asking(plan, 'EarlierFix') : plan,
    );
    // The pods of a running trial would change the restart verdict that has led to the trial.
    const restart = trials.some(({ open }) => open) ? undefined : problem.trial?.restart;
    return { policy, restart, ...untilFirstWaitingRevert(plans) };
  }

  /**
   * Sorts the actions of an Incident into three groups:
   *
   * - `requests`: approval requests that a better remedy may overtake. A concurrency finding has no better remedy.
   * - `trials`.
   * - `fixes`: the rest, except for the undos of an earlier deploy.
   *
   * Only the fixes hold up other plans. The others must not delay a rollback or a revert that has become possible.
   */
  #sortActions(assessedCase: AssessedCase, actions: readonly HealingAction[]) {
    const requests = isFinding(assessedCase)
      ? []
      : actions.filter((each) => isDoubtedRestart(each) || isOvertaken(each, assessedCase));
    const fixes = actions.filter(
      (each) => !requests.includes(each) && !isTrial(each) && !this.#belongsToEarlierDeploy(each),
    );
    return { requests, fixes, trials: actions.filter(isTrial).map(summarise) };
  }

  /** Returns what a remedy needs to undo a change; `undefined` if no change may be undone. */
  #changeContext(
    watched: WatchedPolicy | undefined,
    assessedCase: AssessedCase,
    symptoms: readonly Evidence[] = assessedCase.symptoms,
  ): ChangeContext | undefined {
    if (!watched || isFinding(assessedCase)) return undefined;
    const { uid, namespace } = watched.policy.metadata;
    // A policy may only undo changes for an Incident of its own namespace.
    if (assessedCase.incident?.metadata.namespace !== namespace) return undefined;
    return {
      state: this.#ports.state,
      targets: watched.targets,
      versions: this.#sources.versions ?? NO_VERSIONS,
      storesValues: this.#sources.versions !== undefined,
      readConfigMaps: this.#sources.readConfigMaps,
      detectedMs: occurredAtMs(assessedCase.incident),
      symptoms: symptoms.filter(({ trigger }) => trigger.policyUid === uid),
      weighed: assessedCase.assessment.weighing?.weighed ?? [],
      suspectRows: suspectRows(assessedCase.assessment),
      cause: assessedCase.actionableCause,
    };
  }

  /**
   * Returns whether an undo does not count as an attempt, so that the current deploy gets its own. That is so if a new
   * deploy followed an overwritten undo, or if someone cut a rollback short by bringing its release back.
   */
  #belongsToEarlierDeploy(record: HealingAction): boolean {
    const { action, reason, overwritten, actedAtMs, finishedAtMs } = summarise(record);
    if (finishedAtMs === null || actedAtMs === null) return false;
    const { changes } = this.#ports.state;
    const workload = { ...record.spec.workload, namespace: record.metadata.namespace };
    if (overwritten !== undefined)
      return isDeployedAfter(changes.of(workload, finishedAtMs), finishedAtMs);
    const wasCutShort = reason === 'TargetChanged' || reason === 'SettleTimeout';
    if (!restoresTemplate(action) || !wasCutShort) return false;
    return changes
      .of(workload, actedAtMs)
      .some((change) => isUndoByOthers(change) && change.atMs <= finishedAtMs);
  }

  /** Returns what a trial needs to know; `undefined` if none fits. */
  #trialFacts(
    watched: WatchedPolicy | undefined,
    assessedCase: AssessedCase,
    isAfterUndo = false,
  ): PlanInput['trial'] {
    const context =
      watched && trialContextOf(this.#ports.state, watched, assessedCase, isAfterUndo);
    return context && trialFactsOf(context, this.#ports.clock.wallMs());
  }

  /**
   * Builds the planner's input for one policy and workload. It has no diagnoses if the case is not about the Incident's
   * own workload, if the workload is only watched, or if the policy sees no symptom in it. What only its callers report
   * does not count.
   */
  #problem(policy: HealingPolicy, assessedCase: AssessedCase, workloadUid: string): PlanInput {
    const input = {
      nowMs: this.#ports.clock.wallMs(),
      policy,
      mode: modeOf(this.#ports, this.#options, policy),
      incident: assessedCase.incident ?? undefined,
      suspects: assessedCase.assessment.suspects,
      releaseVerdict: assessedCase.assessment.releaseVerdict,
    };
    const symptoms = assessedCase.symptoms.filter((each) => subjectKey(each) === workloadUid);
    const isIncidentsWorkload =
      assessedCase.incident?.spec.subject.workload.uid === workloadUidOf(assessedCase);
    const isHealable = symptoms.every(
      ({ subject: { workload } }) => !workload || !isOnlyWatched(workload),
    );
    const policySymptoms = symptoms.filter(
      (each) => each.trigger.policyUid === policy.metadata.uid && !isReportedByCallers(each),
    );
    if (!isIncidentsWorkload || !isHealable || policySymptoms.length === 0)
      return { ...input, diagnoses: [] };
    const pods = this.#ports.state.podsOf(workloadUid).map(({ facts }) => facts);
    return {
      ...input,
      diagnoses: isAtCause(assessedCase) ? this.#diagnoses(assessedCase, policySymptoms) : [],
      unconfirmed: plausibleDiagnoses({ assessedCase, symptoms: policySymptoms, pods }),
    };
  }

  /** Returns the policies of the symptoms that may act, the most permissive first. */
  #actingPolicies(symptoms: readonly Evidence[], policies: Policies): readonly HealingPolicy[] {
    // Approve and Auto rank alike. The lowest mode only observes, and has the rank 0.
    const modeRank = (policy: HealingPolicy): number =>
      Math.min(MODES.indexOf('Approve'), MODES.indexOf(modeOf(this.#ports, this.#options, policy)));
    // A paused policy goes last, whatever its mode, because its plans would be refused.
    const pausedRank = ({ spec }: HealingPolicy): number =>
      Number(spec.suspend || spec.pauseRequests.length > 0);
    // Rules are planned for every policy anyway, so a policy that has other steps too is preferred.
    const onlyRulesRank = ({ spec }: HealingPolicy): number => Number(spec.actions.every(isRule));
    return [...new Set(symptoms.map(({ trigger }) => trigger.policyUid))]
      .flatMap((uid) => policies.get(uid)?.policy ?? [])
      .filter((policy) => modeRank(policy) > 0)
      .toSorted(
        (a, b) =>
          pausedRank(a) - pausedRank(b) ||
          modeRank(b) - modeRank(a) ||
          onlyRulesRank(a) - onlyRulesRank(b) ||
          b.spec.priority - a.spec.priority,
      );
  }

  /**
   * Returns a diagnosis for each symptom except the outages. It has a `fault`, which remedies need, only if there is an
   * actionable cause.
   */
  #diagnoses(assessedCase: AssessedCase, symptoms: readonly Evidence[]): readonly Diagnosis[] {
    const { state } = this.#ports;
    const { actionableCause: cause, incident } = assessedCase;
    if (incident === null) return [];
    // An outage is no evidence for an automatic action.
    const withoutFault = symptoms
      .filter((each) => !isOutage(each))
      .map((evidence) => diagnosisOf(incident.metadata.name, evidence));
    if (cause === null) return withoutFault;
    const pods = state.podsOf(workloadUidOf(assessedCase)).map(({ facts }) => facts);
    const fault = located(cause, pods);
    // A single pod that does worse than the previous release looks like one faulty pod, which a restart would cure. But
    // its replacement would run the same release, so the diagnosis gets no fault.
    const isOnlyPodRegressed =
      pods.length === 1 && symptoms.some(({ detector }) => detector === 'RolloutRegression');
    if (fault.kind === 'Code' && isOnlyPodRegressed) return withoutFault;
    // The detector reports the pod with the strongest symptom, but the diagnosis knows which replica is at fault.
    const faulty = state.pod(fault.podUid ?? '')?.facts;
    const atFaultyPod = faulty && {
      pod: { namespace: faulty.namespace, name: faulty.name, uid: faulty.uid },
    };
    return withoutFault.map((each) => ({
      ...each,
      fault,
      subject: { ...each.subject, ...atFaultyPod },
    }));
  }
}
