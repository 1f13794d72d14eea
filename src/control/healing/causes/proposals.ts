// SPDX-License-Identifier: Apache-2.0
/** Asks the strategies for the next step of an Incident about a workload. */

import type { HealingAction } from '../../../api/healing-action.ts';
import { type HealingPolicy, MODES } from '../../../api/healing-policy.ts';
import { blockingWorkloads, type Deadlock, MAX_TOGETHER } from '../../../base/domain/deadlock.ts';
import { visibleIn } from '../../../base/domain/disturbance.ts';
import { type Evidence, isReportedByCallers, subjectKey } from '../../../base/domain/evidence.ts';
import { type Diagnosis, diagnosisOf, type Plan } from '../../../base/domain/healing.ts';
import { isOnlyWatched } from '../../../base/domain/workload-kinds.ts';
import type { WatchedPolicy } from '../../../kubernetes/cache/targets.ts';
import { isDoubtedRestart, isOpen, summarise } from '../../../kubernetes/objects/healing-action.ts';
import { modeOf } from '../../change/watched-facts.ts';
import { located } from '../../safety/cures.ts';
import type { HealingOptions, HealingPorts } from '../ports.ts';
import type { HealthyVersions } from '../revert/healthy-versions.ts';
import { withRevert } from '../revert/offer.ts';
import { type FaultCase, isAtCause, isFinding, workloadUidOf } from './cases.ts';
import { isOutage } from './outages.ts';
import { plausibleDiagnoses, withRestartRequest } from './plausible.ts';

/** The watched policies by uid. */
export type Policies = ReadonlyMap<string, WatchedPolicy>;

/** The steps that one policy would try, in order. */
export interface Offer {
  readonly policy: HealingPolicy;
  readonly plans: readonly Plan[];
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

export class Proposals {
  readonly #ports: HealingPorts;
  readonly #options: HealingOptions;
  readonly #versions: HealthyVersions | undefined;

  /** @param versions without them, nothing is reverted */
  constructor(ports: HealingPorts, options: HealingOptions, versions?: HealthyVersions) {
    this.#versions = versions;
    this.#ports = ports;
    this.#options = options;
  }

  /** Returns the offer of the most permissive policy that has a step; `undefined` if no policy may act. */
  offerFor(
    found: FaultCase,
    policies: Policies,
    actions: readonly HealingAction[],
  ): Offer | undefined {
    const own = workloadUidOf(found);
    if (!isFinding(found)) return this.#offerForSymptoms(found, policies, actions);
    const offer = this.#offerOn(own, found, policies, actions);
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

  /** A restart that only waits for approval must not delay a rollback or a revert that has become possible. */
  #offerForSymptoms(
    found: FaultCase,
    policies: Policies,
    all: readonly HealingAction[],
  ): Offer | undefined {
    const actions = all.filter((each) => !isDoubtedRestart(each));
    const offer = this.#offerOn(workloadUidOf(found), found, policies, actions);
    if (offer === undefined || actions.some(isOpen)) return offer;
    const { policy } = offer;
    // While the pending restart is still the policy's first choice, there is no second request.
    const isFirstChoice = offer.plans[0]?.step.action === 'restart';
    const plans = all.some(isOpen)
      ? offer.plans.filter(
          ({ step, needsApproval }) =>
            step.action !== 'restart' && !(isFirstChoice && needsApproval),
        )
      : offer.plans;
    const [watched, versions, { incident }] = [
      policies.get(policy.metadata.uid),
      this.#versions,
      found,
    ];
    if (!watched || !versions || incident?.metadata.namespace !== policy.metadata.namespace)
      return { policy, plans };
    const symptoms = found.symptoms.filter(
      ({ trigger }) => trigger.policyUid === policy.metadata.uid,
    );
    const [{ state }, mode] = [this.#ports, modeOf(this.#ports, this.#options, policy)];
    const input = { ...watched, state, versions, mode, incident, symptoms, actions };
    return { policy, plans: withRevert(plans, input) };
  }

  #offerOn(
    workloadUid: string,
    found: FaultCase,
    policies: Policies,
    actions: readonly HealingAction[],
  ): Offer | undefined {
    const { clock, state, strategies } = this.#ports;
    const symptoms = found.symptoms.filter((each) => subjectKey(each) === workloadUid);
    const isOwn = found.incident?.spec.subject.workload.uid === workloadUidOf(found);
    const isHealable = symptoms.every(
      ({ subject: { workload } }) => !workload || !isOnlyWatched(workload),
    );
    const isDue = isOwn && isHealable && !actions.some(isOpen);
    const offers = this.#acting(symptoms, policies).map((policy): Offer => {
      if (!isDue) return { policy, plans: [] };
      const own = symptoms.filter(
        (each) => each.trigger.policyUid === policy.metadata.uid && !isReportedByCallers(each),
      );
      if (own.length === 0) return { policy, plans: [] };
      const input = {
        nowMs: clock.wallMs(),
        policy,
        mode: modeOf(this.#ports, this.#options, policy),
        records: actions.map(summarise),
      };
      const plansFor = (diagnoses: readonly Diagnosis[]) =>
        strategies.flatMap((strategy) => strategy.plan({ ...input, diagnoses }));
      const plans = isAtCause(found)
        ? plansFor(this.#diagnoses(found, own, policy.metadata.namespace))
        : [];
      if (plans.length > 0) return { policy, plans: withRestartRequest(plans, found) };
      const pods = state.podsOf(workloadUid).map(({ facts }) => facts);
      const asked = plansFor(plausibleDiagnoses({ ...input, found, symptoms: own, pods }));
      return { policy, plans: asked.map((plan) => ({ ...plan, needsApproval: true })) };
    });
    return offers.find(({ plans }) => plans.length > 0) ?? offers[0];
  }

  /** Returns the policies of the symptoms that may act, the most permissive first. */
  #acting(symptoms: readonly Evidence[], policies: Policies): readonly HealingPolicy[] {
    const modeRank = (policy: HealingPolicy): number =>
      Math.min(MODES.indexOf('Approve'), MODES.indexOf(modeOf(this.#ports, this.#options, policy)));
    const pauses = ({ spec }: HealingPolicy): number =>
      Number(spec.suspend || spec.pauseRequests.length > 0);
    return [...new Set(symptoms.map(({ trigger }) => trigger.policyUid))]
      .flatMap((uid) => policies.get(uid)?.policy ?? [])
      .filter((policy) => modeRank(policy) > 0)
      .toSorted(
        (a, b) =>
          pauses(a) - pauses(b) || modeRank(b) - modeRank(a) || b.spec.priority - a.spec.priority,
      );
  }

  #diagnoses(
    found: FaultCase,
    symptoms: readonly Evidence[],
    namespace: string,
  ): readonly Diagnosis[] {
    const { state } = this.#ports;
    const { disturbance, incident } = found;
    if (incident === null) return [];
    // An outage is no evidence for an automatic action.
    const plain = symptoms
      .filter((each) => !isOutage(each))
      .map((evidence) => diagnosisOf(incident.metadata.name, evidence));
    if (disturbance === null) return plain;
    const fault = located(
      visibleIn(namespace, disturbance),
      state.podsOf(workloadUidOf(found)).map(({ facts }) => facts),
    );
    // The detector reports the pod with the strongest symptom, but the diagnosis knows which replica is at fault.
    const faulty = state.pod(fault.podUid ?? '')?.facts;
    const pod = faulty && {
      pod: { namespace: faulty.namespace, name: faulty.name, uid: faulty.uid },
    };
    return plain.map((each) => ({ ...each, fault, subject: { ...each.subject, ...pod } }));
  }
}
