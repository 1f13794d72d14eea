// SPDX-License-Identifier: Apache-2.0
/** Chooses the policy for an Incident about a workload, and gathers what the planner needs. */

import type { Refusal } from '../../../api/container-decision.ts';
import type { HealingAction } from '../../../api/healing-action.ts';
import { type HealingPolicy, isActingMode, MODES } from '../../../api/healing-policy.ts';
import { isRule } from '../../../api/remediation-rule.ts';
import { restoresTemplate } from '../../../base/domain/actions/action-traits.ts';
import {
  asking,
  type Diagnosis,
  diagnosisOf,
  type Plan,
} from '../../../base/domain/actions/healing.ts';
import { isOnlyWatched } from '../../../base/domain/cluster/workload-kinds.ts';
import { isOwnChange } from '../../../base/domain/diagnosis/change.ts';
import { isDeployedAfter } from '../../../base/domain/diagnosis/deploy.ts';
import {
  blockingWorkloads,
  type Deadlock,
  MAX_TOGETHER,
} from '../../../base/domain/evidence/deadlock.ts';
import {
  type Evidence,
  isReportedByCallers,
  LOG_TEXT,
  subjectKey,
} from '../../../base/domain/evidence/evidence.ts';
import { hasLostPages, RESPONSES_STOPPED } from '../../../base/domain/evidence/outage.ts';
import type { WatchedPolicy } from '../../../kubernetes/cache/targets.ts';
import {
  isAwaitingApproval,
  isDoubtedRestart,
  isOpen,
  isTrial,
  summarise,
} from '../../../kubernetes/objects/healing-action.ts';
import { modeOf } from '../../change/watched-facts.ts';
import { DELAY_DETECTORS } from '../../incidents/credit.ts';
import { hasNotHelped } from '../../incidents/no-recovery.ts';
import { occurredAtMs } from '../../incidents/occurrences.ts';
import { located } from '../../safety/cures.ts';
import { suspectRows } from '../diagnose/assessment/assessment.ts';
import { isAtCause, isFinding, workloadUidOf } from '../diagnose/faults/cases.ts';
import { isOutage } from '../diagnose/faults/outages.ts';
import { actionsFor } from '../diagnose/faults/workload-history.ts';
import type { AssessedCase } from '../diagnose/model.ts';
import { type Restart, trialFactsOf } from '../diagnose/restart/suspicion.ts';
import { trialContextOf } from '../diagnose/restart/trial-context.ts';
import type { HealingOptions, HealingPorts } from '../ports.ts';
import { replicaRuleState } from './added-replicas.ts';
import { plansFor } from './planner.ts';
import { plausibleDiagnoses } from './plausible.ts';
import type { ChangeContext, PlanInput } from './remedy.ts';
import { concernsOtherSteps, withRules } from './rules.ts';
import { isOutlasted } from './trials.ts';

/** The watched policies by uid. */
export type Policies = ReadonlyMap<string, WatchedPolicy>;

/** The steps that one policy would try, in order. */
export interface Offer {
  readonly policy: HealingPolicy;
  readonly plans: readonly Plan[];
  /** Without plans: why the best step is not tried yet. */
  readonly wait?: Refusal;
  readonly restart?: Restart | undefined;
}

/** Joins the plans for the pods of a call cycle into one; none unless every stuck pod has its plan. */
const joined = ({ blockers }: Deadlock, plans: readonly Plan[]): readonly Plan[] => {
  const [first, ...together] = plans;
  const isComplete =
    plans.length === blockers.length &&
    blockers.every(({ pod }) => plans.some(({ target }) => target.pod.uid === pod.uid));
  if (first === undefined || !isComplete || plans.length > MAX_TOGETHER) return [];
  const live = plans.every((plan) => plan.live);
  return [{ ...first, live, together }];
};

/** A request to undo a deploy must not hold up the automatic rollback of a release that has since been proven bad. */
const isOvertaken = (record: HealingAction, { assessment }: AssessedCase): boolean =>
  assessment.releaseVerdict === 'Cause' &&
  record.spec.revert !== undefined &&
  record.spec.revert.takesBack === undefined &&
  isAwaitingApproval(record) &&
  record.status?.approval?.approvedBy === undefined;

/** What ranks after a revert waits with it, or someone would be asked about half of the deploy. */
const due = (plans: readonly Plan[]): Omit<Offer, 'policy'> => {
  const index = plans.findIndex(({ revert }) => revert?.waitsUntil);
  const { summary, waitsUntil } = plans[index]?.revert ?? {};
  if (index !== 0) return { plans: index < 0 ? plans : plans.slice(0, index) };
  const message = `${summary}, which is not undone before ${waitsUntil}`;
  return { plans: [], wait: { reason: 'NotCorroborated', message } };
};

/** How the planner sees a fix that has not helped. Until its verification says so too, the next remedy needs approval. */
const FAILED = { open: false, phase: 'Failed', reason: 'Ineffective' } as const;

/** A denial may be meant, so every fix needs approval. Unless other requests fail too, the only ones are to undo a deploy that has lost its pages, and to restart a stuck backend. */
const forStoppedResponses = (offer: Offer, { symptoms }: AssessedCase): Offer => {
  const hasFailures = symptoms.some(
    (each) => !isStop(each) && !DELAY_DETECTORS.includes(each.detector),
  );
  const mayRevert = symptoms.filter(isStop).every(({ outage }) => hasLostPages(outage));
  const plans = offer.plans.filter(
    ({ revert, trial }) => hasFailures || (revert && mayRevert) || trial?.client,
  );
  if (!hasFailures && !mayRevert && plans.length === 0) return { policy: offer.policy, plans };
  return { ...offer, plans: plans.map((plan) => asking(plan, 'MayBeIntended')) };
};

const isStop = ({ outage }: Evidence): boolean => outage?.reason === RESPONSES_STOPPED;

export class Proposals {
  readonly #ports: HealingPorts;
  readonly #options: HealingOptions;
  readonly #versions: ChangeContext['versions'] | undefined;

  /** @param versions without them, nothing is reverted */
  constructor(ports: HealingPorts, options: HealingOptions, versions?: ChangeContext['versions']) {
    this.#versions = versions;
    this.#ports = ports;
    this.#options = options;
  }

  /** Returns the offer of the most permissive policy that has a step; `undefined` if no policy may act. */
  offerFor(
    found: AssessedCase,
    policies: Policies,
    actions: readonly HealingAction[],
  ): Offer | undefined {
    const offer = this.#byDiagnosis(found, policies, actions.filter(concernsOtherSteps));
    if (offer === undefined) return undefined;
    const plans = withRules(offer.plans, {
      found,
      actions,
      history: () => (found.incident ? actionsFor(this.#ports.state, found.incident) : []),
      policies,
      modeOf: (policy) => modeOf(this.#ports, this.#options, policy),
      podsOf: (uid) => this.#ports.state.podsOf(uid).map(({ facts }) => facts),
      remedies: this.#ports.remedies,
      problemOf: (watched, evidence) => ({
        ...this.#problem(watched.policy, found, subjectKey(evidence)),
        changes: this.#changeContext(watched, found, [evidence]),
      }),
    });
    const wait = plans.length === 0 && !offer.wait && this.#replicaRule(found, policies);
    if (wait) return { ...offer, plans, wait };
    const policy = plans[0]?.rule && policies.get(plans[0].policyUid)?.policy;
    return policy ? { policy, ...due(plans) } : { ...offer, ...due(plans) };
  }

  #replicaRule({ incident, symptoms }: AssessedCase, policies: Policies): Refusal | undefined {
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

  #byDiagnosis(
    found: AssessedCase,
    policies: Policies,
    actions: readonly HealingAction[],
  ): Offer | undefined {
    const own = workloadUidOf(found);
    const offer = this.#offerOn(own, found, policies, actions);
    if (offer && found.symptoms.some(isStop)) return forStoppedResponses(offer, found);
    if (offer && found.symptoms.every(({ detector }) => detector === LOG_TEXT))
      return { policy: offer.policy, plans: [] };
    const { deadlock } = found.symptoms[0];
    if (offer === undefined || deadlock?.kind !== 'Cycle') return offer;
    // A case has the evidence of one namespace, so a side in another one has no plan.
    const others = blockingWorkloads(deadlock)
      .filter((uid) => uid !== own)
      .flatMap((uid) => this.#offerOn(uid, found, policies, actions)?.plans ?? []);
    return {
      ...offer,
      plans: offer.plans.length === 0 ? [] : joined(deadlock, [...offer.plans, ...others]),
    };
  }

  mayAct({ policy }: Offer): boolean {
    return isActingMode(modeOf(this.#ports, this.#options, policy));
  }

  #offerOn(
    workloadUid: string,
    found: AssessedCase,
    policies: Policies,
    all: readonly HealingAction[],
  ): Offer | undefined {
    // A restart that only waits for approval must not delay a rollback or a revert that has become possible, nor must a trial.
    const pending = isFinding(found)
      ? []
      : all.filter((each) => isDoubtedRestart(each) || isOvertaken(each, found));
    const actions = all.filter(
      (each) => !pending.includes(each) && !isTrial(each) && !this.#belongsToEarlierDeploy(each),
    );
    const trials = all.filter(isTrial).map(summarise);
    const symptoms = found.symptoms.filter((each) => subjectKey(each) === workloadUid);
    const acting = this.#acting(symptoms, policies);
    const open = actions.filter(isOpen);
    const useless = open.filter((each) =>
      hasNotHelped(each, found.symptoms, this.#ports.clock.wallMs()),
    );
    if (
      open.some(
        (each) =>
          !useless.includes(each) && !isOutlasted(summarise(each), found.assessment.shortages),
      )
    )
      return acting[0] && { policy: acting[0], plans: [] };
    if (actions.some((each) => summarise(each).overwritten !== undefined))
      return acting[0] && { policy: acting[0], plans: [] };
    // A rollback or the restart of one pod needs a contrast, which the new pods of the first fix blur.
    const remedies = this.#ports.remedies.filter(
      ({ treats }) =>
        open.length === 0 ||
        treats === 'Trial' ||
        (treats === 'Change' && useless.length === open.length),
    );
    const problems = acting.map((policy) => ({
      ...this.#problem(policy, found, workloadUid),
      records: actions.map((each) => ({
        ...summarise(each),
        ...(useless.includes(each) && FAILED),
      })),
      trials,
      trial: this.#trialContext(policies.get(policy.metadata.uid), found),
    }));
    const problem = problems.find((each) => plansFor(remedies, each).length > 0) ?? problems[0];
    if (problem === undefined) return undefined;
    const { policy } = problem;
    const changes = this.#changeContext(policies.get(policy.metadata.uid), found);
    const pendingAction = pending.map(summarise)[0]?.action;
    const plans = plansFor(remedies, { ...problem, changes, pendingAction }).map((plan) =>
      useless.length > 0 ? asking(plan, 'EarlierFix') : plan,
    );
    // The pods of a running trial would change the verdict that has led to it.
    const restart = trials.some((each) => each.open) ? undefined : problem.trial?.restart;
    return { policy, restart, ...due(plans) };
  }

  #changeContext(
    watched: WatchedPolicy | undefined,
    found: AssessedCase,
    symptoms: readonly Evidence[] = found.symptoms,
  ): ChangeContext | undefined {
    if (!watched || !this.#versions || isFinding(found)) return undefined;
    const { uid, namespace } = watched.policy.metadata;
    if (found.incident?.metadata.namespace !== namespace) return undefined;
    return {
      state: this.#ports.state,
      targets: watched.targets,
      versions: this.#versions,
      symptoms: symptoms.filter(({ trigger }) => trigger.policyUid === uid),
      weighed: found.assessment.weighing?.weighed ?? [],
      suspectRows: suspectRows(found.assessment),
      cause: found.actionableCause,
    };
  }

  /** An undo that was overwritten, or cut short by the return of its release, has tried nothing, so that deploy gets its own. */
  #belongsToEarlierDeploy(record: HealingAction): boolean {
    const { action, reason, overwritten, actedAtMs, finishedAtMs } = summarise(record);
    if (finishedAtMs === null || actedAtMs === null) return false;
    const workload = { ...record.spec.workload, namespace: record.metadata.namespace };
    if (overwritten === undefined)
      return (
        restoresTemplate(action) &&
        (reason === 'TargetChanged' || reason === 'SettleTimeout') &&
        this.#ports.state.changes
          .of(workload, actedAtMs)
          .some(
            (each) =>
              each.kind === 'Template' &&
              each.isUndo &&
              each.manager !== '' &&
              !isOwnChange(each) &&
              each.atMs <= finishedAtMs,
          )
      );
    return isDeployedAfter(this.#ports.state.changes.of(workload, finishedAtMs), finishedAtMs);
  }

  #trialContext(watched: WatchedPolicy | undefined, found: AssessedCase): PlanInput['trial'] {
    const { remedies, state } = this.#ports;
    const hasStep = watched?.policy.spec.actions.some((step) =>
      remedies.some(({ id, treats }) => treats === 'Trial' && id in step),
    );
    const context = watched && hasStep ? trialContextOf(state, watched, found) : undefined;
    return context && trialFactsOf(context, this.#ports.clock.wallMs());
  }

  #problem(policy: HealingPolicy, found: AssessedCase, workloadUid: string): PlanInput {
    const input = {
      nowMs: this.#ports.clock.wallMs(),
      policy,
      mode: modeOf(this.#ports, this.#options, policy),
      incident: found.incident ?? undefined,
      suspects: found.assessment.suspects,
      releaseVerdict: found.assessment.releaseVerdict,
    };
    const symptoms = found.symptoms.filter((each) => subjectKey(each) === workloadUid);
    const isOwn = found.incident?.spec.subject.workload.uid === workloadUidOf(found);
    const isHealable = symptoms.every(
      ({ subject: { workload } }) => !workload || !isOnlyWatched(workload),
    );
    const own = symptoms.filter(
      (each) => each.trigger.policyUid === policy.metadata.uid && !isReportedByCallers(each),
    );
    if (!isOwn || !isHealable || own.length === 0) return { ...input, diagnoses: [] };
    const pods = this.#ports.state.podsOf(workloadUid).map(({ facts }) => facts);
    return {
      ...input,
      diagnoses: isAtCause(found) ? this.#diagnoses(found, own) : [],
      unconfirmed: plausibleDiagnoses({ ...input, found, symptoms: own, pods }),
    };
  }

  /** Returns the policies of the symptoms that may act, the most permissive first. */
  #acting(symptoms: readonly Evidence[], policies: Policies): readonly HealingPolicy[] {
    const modeRank = (policy: HealingPolicy): number =>
      Math.min(MODES.indexOf('Approve'), MODES.indexOf(modeOf(this.#ports, this.#options, policy)));
    const pauses = ({ spec }: HealingPolicy): number =>
      Number(spec.suspend || spec.pauseRequests.length > 0);
    // Rules are planned for every policy, and the other steps only for one.
    const onlyRules = ({ spec }: HealingPolicy): number => Number(spec.actions.every(isRule));
    return [...new Set(symptoms.map(({ trigger }) => trigger.policyUid))]
      .flatMap((uid) => policies.get(uid)?.policy ?? [])
      .filter((policy) => modeRank(policy) > 0)
      .toSorted(
        (a, b) =>
          pauses(a) - pauses(b) ||
          modeRank(b) - modeRank(a) ||
          onlyRules(a) - onlyRules(b) ||
          b.spec.priority - a.spec.priority,
      );
  }

  #diagnoses(found: AssessedCase, symptoms: readonly Evidence[]): readonly Diagnosis[] {
    const { state } = this.#ports;
    const { actionableCause: cause, incident } = found;
    if (incident === null) return [];
    // An outage is no evidence for an automatic action.
    const plain = symptoms
      .filter((each) => !isOutage(each))
      .map((evidence) => diagnosisOf(incident.metadata.name, evidence));
    if (cause === null) return plain;
    const fault = located(
      cause,
      state.podsOf(workloadUidOf(found)).map(({ facts }) => facts),
    );
    // The only pod does worse than the previous release did, and so would its replacement.
    const isOnlyPodRegressed =
      state.podsOf(workloadUidOf(found)).length === 1 &&
      symptoms.some(({ detector }) => detector === 'RolloutRegression');
    if (fault.kind === 'Code' && isOnlyPodRegressed) return plain;
    // The detector reports the pod with the strongest symptom, but the diagnosis knows which replica is at fault.
    const faulty = state.pod(fault.podUid ?? '')?.facts;
    const pod = faulty && {
      pod: { namespace: faulty.namespace, name: faulty.name, uid: faulty.uid },
    };
    return plain.map((each) => ({ ...each, fault, subject: { ...each.subject, ...pod } }));
  }
}
