// SPDX-License-Identifier: Apache-2.0
/**
 * Heals memory leaks, one pod at a time. A leak is its own diagnosis, so this controller only makes sure that the
 * Incident exists, collects the plans of the planner and submits them. A refused plan is reported once and proposed
 * again later. The control loop calls it in each round. root-cause-controller.ts handles every other fault, and writes
 * the status of a leak's Incident too.
 *
 * For each policy, `#healPolicy` submits the fixes first, then the stopgaps, then the rules. A *stopgap* is a resize,
 * which gives room and cures no leak.
 */

import type { HealingAction } from '../../api/healing-action.ts';
import { actionOf, type HealingPolicy } from '../../api/healing-policy.ts';
import { policyUidOf } from '../../api/policy-ref.ts';
import { stepMode } from '../../api/step-mode.ts';
import { isStopgap } from '../../base/domain/actions/action-traits.ts';
import { type Diagnosis, diagnosisOf, type Plan } from '../../base/domain/actions/healing.ts';
import { isOnlyWatched } from '../../base/domain/cluster/workload-kinds.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import { isInsideHeap, isNearLimit } from '../../base/domain/evidence/room.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import { stackOf } from '../../base/domain/runtime/tasks.ts';
import type { WatchedPolicy } from '../../kubernetes/cache/targets.ts';
import {
  isAwaitingApproval,
  isStopgapRecord,
  phaseOf,
  summarise,
} from '../../kubernetes/objects/healing-action.ts';
import { modeOf } from '../change/watched-facts.ts';
import { yieldsToLeakSteps } from '../safety/counted-records.ts';
import { unconfirmedLeak } from './actions/restart/single-source.ts';
import { unprovenLeak } from './actions/restart/unproven.ts';
import type { HealthyVersions } from './actions/undo/revert/healthy-versions.ts';
import type { EvidenceStore } from './detect/evidence-store.ts';
import { ongoingFor } from './diagnose/faults/workload-history.ts';
import type { Opener } from './diagnose/grouping/opener.ts';
import { groupByLeak, type LeakingRun, leakingRuns } from './diagnose/leaks/runs.ts';
import type { ActionRunner } from './execute/action-runner.ts';
import { EarlyChecks } from './execute/early-checks.ts';
import { policyParamsOf } from './execute/gather/action-facts.ts';
import { stateAtRisk } from './execute/shared/data-at-risk.ts';
import { mayRiskNode } from './execute/shared/node-at-risk.ts';
import { Submissions } from './execute/submissions.ts';
import { fixesInProgress, fixKey } from './plan/decisions.ts';
import { paceOf } from './plan/leak-queue.ts';
import { hasLeakRule, planLeakRules } from './plan/leak-rules.ts';
import { plansFor } from './plan/planner.ts';
import { type Refusals, refusalKey, ruleKey, runKey, stopgapKey } from './plan/refusals.ts';
import type { Pace } from './plan/remedy.ts';
import type { HealingOptions, HealingPorts } from './ports.ts';
import { WorkerPool } from './worker-pool.ts';

/** Refusals that concern only the refused pod, so the other pods of its workload may still be tried. */
const ABOUT_ONE_TARGET: ReadonlySet<string> = new Set([
  'NotCorroborated',
  'StaleData',
  'TargetChanged',
  'Protected',
  'Rejected',
  'Recurrence',
  'DryRunRefused',
  'FactMissing',
  // With a spread invariant, another pod may be the surplus one in its zone.
  'InvariantViolated',
]);

/**
 * Refusals by a limit on actions, such as a budget. Once it allows another action, any plan could be the one to take
 * it.
 */
const WAITS_FOR_CAPACITY: ReadonlySet<string> = new Set([
  'BudgetExhausted',
  'Cooldown',
  'BreakerOpen',
  'StormActive',
]);

/** How long a round waits for its submissions. Slower ones continue in the background. */
const ROUND_WAIT_MS = 1_000;
/** Pending approval requests per workload: users will not read a hundred of them. */
const MAX_PENDING_APPROVALS = 5;
/** Policies that are reconciled concurrently. Each makes about a dozen API requests. */
const WORKERS = 8;
/** A slower reconcile continues but releases its worker, because a hanging webhook could block them all. */
const DEADLINE_MS = 5_000;

/** State that the healing controller shares with the rest of the control loop. */
export interface HealingParts {
  readonly evidenceStore: EvidenceStore;
  readonly refusals: Refusals;
  readonly opener: Opener;
  readonly runner: ActionRunner;
  readonly versions?: HealthyVersions | undefined;
}

const summaryOf = oncePer(summarise);

const hasStopgap = oncePer(({ spec }: HealingPolicy): boolean =>
  spec.actions.some((step) => isStopgap(actionOf(step).type)),
);

/** A policy that waits for a worker, with the promise that resolves once it is reconciled. */
interface QueuedPolicy {
  readonly watched: WatchedPolicy;
  readonly signal: AbortSignal;
  readonly promise: Promise<void>;
  readonly resolve: () => void;
}

/** Returns the uids of the workloads that have reached the limit of pending approval requests. */
const atApprovalLimit = (records: Iterable<HealingAction>): readonly string[] => {
  const pending = [...records].filter(isAwaitingApproval);
  const byWorkload = Map.groupBy(pending, ({ spec }) => spec.workload.uid);
  return [...byWorkload]
    .filter(([, requests]) => requests.length >= MAX_PENDING_APPROVALS)
    .map(([uid]) => uid);
};

/**
 * Returns the uids of the workloads that keep a leaking pod beside its replacement, to see whether its memory levels
 * off. Their next pod is not submitted meanwhile: it would be refused, and may have no time left for the backoff.
 */
const keepingPodForTest = (records: Iterable<HealingAction>): readonly string[] =>
  [...records]
    .filter((each) => phaseOf(each) === 'Settling' && 'untested' in each.spec.cause.measures)
    .map(({ spec }) => spec.workload.uid);

/** Heals leaking pods, the most urgent first. Runs only on the leader. */
export class HealingController {
  readonly #ports: HealingPorts;
  readonly #options: HealingOptions;
  readonly #parts: HealingParts;
  readonly #submissions: Submissions;
  readonly #earlyChecks: EarlyChecks;
  readonly #workers: WorkerPool;
  /** Queued and running policies by `namespace/uid`, as of the newest round. */
  readonly #queued = new Map<string, QueuedPolicy>();

  constructor(ports: HealingPorts, options: HealingOptions, parts: HealingParts) {
    this.#ports = ports;
    this.#options = options;
    this.#parts = parts;
    this.#submissions = new Submissions(ports, parts);
    this.#earlyChecks = new EarlyChecks(ports, parts.refusals);
    this.#workers = new WorkerPool(ports.clock, { workers: WORKERS, deadlineMs: DEADLINE_MS });
  }

  /**
   * Runs one round over all policies with firing evidence. Each is reconciled independently: one whose submissions hang
   * is skipped until they end, and does not delay the others.
   */
  async round(watched: readonly WatchedPolicy[], signal: AbortSignal): Promise<void> {
    this.begin(watched, signal);
    if (this.#queued.size === 0) return;
    const timer = new AbortController();
    await Promise.race([this.idle(), this.#ports.clock.sleep(ROUND_WAIT_MS, timer.signal)]);
    timer.abort('over');
  }

  /** Starts a round without waiting for it. */
  begin(watched: readonly WatchedPolicy[], signal: AbortSignal): void {
    const affected = watched.filter((each) => {
      try {
        return this.#needsHealing(each);
      } catch (error) {
        this.#logFailure(each, error);
        return false;
      }
    });
    for (const each of this.#inFairOrder(affected)) {
      const { namespace, uid } = each.policy.metadata;
      const key = `${namespace}/${uid}`;
      // A policy is queued only once. If it is queued already, its entry keeps its promise and gets the newest state.
      const queued = this.#queued.get(key);
      const { promise, resolve } = queued ?? Promise.withResolvers<void>();
      if (queued === undefined) this.#workers.add(namespace, () => this.#heal(key));
      this.#queued.set(key, { watched: each, signal, promise, resolve });
    }
  }

  /** Resolves when no submission is in progress. */
  async idle(): Promise<void> {
    await Promise.all([...this.#queued.values()].map(({ promise }) => promise));
  }

  /**
   * Returns whether a policy has work to do: a leak without a fix in progress, or without an Incident. Evidence alone
   * does not show that, since it keeps firing until the replacement is Ready. Stopgaps and rules run beside a fix, so a
   * policy that has them has work whenever it fires.
   */
  #needsHealing(watched: WatchedPolicy): boolean {
    const { uid, namespace } = watched.policy.metadata;
    if (!this.#parts.evidenceStore.isFiring(uid)) return false;
    if (hasStopgap(watched.policy) || hasLeakRule(watched.policy)) return true;
    const { state } = this.#ports;
    const inProgress = fixesInProgress(state.actions(namespace));
    return leakingRuns(this.#parts.evidenceStore, watched).some(
      ({ evidence }) => !inProgress.has(fixKey(evidence)) || !ongoingFor(state, evidence),
    );
  }

  /** The policy that acted most recently comes last, so that it cannot keep a shared budget to itself. */
  #inFairOrder(policies: readonly WatchedPolicy[]): readonly WatchedPolicy[] {
    const lastActionTimes = new Map<string, string>();
    const namespaces = new Set(policies.map(({ policy }) => policy.metadata.namespace));
    for (const namespace of namespaces) {
      for (const record of this.#ports.state.actions(namespace)) {
        const uid = policyUidOf(record);
        const time = record.metadata.creationTimestamp;
        if (time > (lastActionTimes.get(uid) ?? '')) lastActionTimes.set(uid, time);
      }
    }
    const lastActionOf = ({ policy }: WatchedPolicy): string =>
      lastActionTimes.get(policy.metadata.uid) ?? '';
    // The timestamps are in RFC 3339, so they sort as text. A policy that has never acted has '', and comes first.
    return policies.toSorted(
      (a, b) =>
        Number(lastActionOf(a) > lastActionOf(b)) - Number(lastActionOf(a) < lastActionOf(b)),
    );
  }

  async #heal(key: string): Promise<void> {
    const queued = this.#queued.get(key);
    if (queued === undefined) return;
    try {
      if (!queued.signal.aborted) await this.#healPolicy(queued.watched, queued.signal);
    } catch (error) {
      this.#logFailure(queued.watched, error);
    } finally {
      this.#queued.delete(key);
      queued.resolve();
    }
  }

  #logFailure({ policy: { metadata } }: WatchedPolicy, error: unknown): void {
    const entity = `${metadata.namespace}/${metadata.name}`;
    this.#ports.log.error('a healing pass failed', { entity, error: stackOf(error) });
  }

  async #healPolicy(watched: WatchedPolicy, signal: AbortSignal): Promise<void> {
    const { policy } = watched;
    const inProgress = fixesInProgress(this.#ports.state.actions(policy.metadata.namespace));
    // Terminating pods are left out, except those that Homeostat is replacing: their plans make the other pods wait.
    const runs = leakingRuns(this.#parts.evidenceStore, watched).filter(
      ({ pod, evidence }) => !pod.deleting || inProgress.has(fixKey(evidence)),
    );
    const diagnoses: Diagnosis[] = [];
    for (const runsOfLeak of groupByLeak(runs)) {
      const incident = await this.#incidentOf(policy, runsOfLeak);
      const workload = runsOfLeak[0]?.evidence.subject.workload;
      if (incident !== null && workload && !isOnlyWatched(workload))
        diagnoses.push(...runsOfLeak.map(({ evidence }) => diagnosisOf(incident, evidence)));
    }
    if (diagnoses.length === 0) return;
    const fixes = this.#propose(policy, diagnoses).filter(({ step }) => !isStopgap(step.action));
    const started = await this.#submitDue(policy, fixes, signal);
    const leaving = new Set(runs.filter(({ pod }) => pod.deleting).map(({ pod }) => pod.uid));
    // The watch does not yet show the HealingActions that were just created, so their workloads are left out here.
    const remaining = diagnoses.filter(
      ({ subject }) => !started.has(subject.workload?.uid ?? '') && !leaving.has(subject.pod.uid),
    );
    if (hasStopgap(policy)) await this.#submitStopgaps(policy, remaining, signal);
    if (hasLeakRule(policy)) await this.#submitRules(watched, remaining, signal);
    if (signal.aborted) return;
    const nowMs = this.#ports.clock.wallMs();
    const mode = modeOf(this.#ports, this.#options, policy);
    await this.#earlyChecks.round({ nowMs, policy, mode, diagnoses: remaining });
  }

  /** Returns the planner's fixes and stopgaps for the leaks of one policy. */
  #propose(policy: HealingPolicy, diagnoses: readonly Diagnosis[]): readonly Plan[] {
    const { clock, state, remedies } = this.#ports;
    const affected = new Set(diagnoses.map(({ subject }) => subject.workload?.uid));
    const records = state
      .actions(policy.metadata.namespace)
      .filter(({ spec }) => affected.has(spec.workload.uid))
      .map(summarise)
      .filter((record) => !yieldsToLeakSteps(record));
    const { refusals } = this.#parts;
    const mode = modeOf(this.#ports, this.#options, policy);
    const input = { nowMs: clock.wallMs(), policy, mode, diagnoses, records };
    const risksData = (plan: Plan): boolean => this.#risksData(policy, plan);
    const willNeedApproval = (plan: Plan): boolean =>
      this.#earlyChecks.needsApproval(plan) || this.#needsApproval(policy, plan);
    const resizesAutomatically = this.#resizesAutomatically(policy);
    return plansFor(remedies, {
      ...input,
      willNeedApproval,
      risksData,
      paceOf: (plan) => this.#paceOf(policy, plan, mode === 'Approve' || willNeedApproval(plan)),
      // A resize that the guards have refused is not counted on.
      mayResize: ({ diagnosis: { evidence } }) =>
        resizesAutomatically &&
        !isInsideHeap(evidence) &&
        !refusals.of(stopgapKey(runKey(evidence))),
    });
  }

  #resizesAutomatically(policy: HealingPolicy): boolean {
    const mode = modeOf(this.#ports, this.#options, policy);
    return policy.spec.actions
      .map((step) => actionOf(step).type)
      .some((id) => isStopgap(id) && stepMode(mode, policy, id) === 'Auto');
  }

  /**
   * Returns how fast the pods of a workload can be replaced. The default limits slow only restarts that evict the pod
   * before its replacement is Ready. Only the guards know whether a restart does, so this assumes it at any sign. A
   * wrong guess is harmless, because the guards drop an exception from the cooldown that turns out to be needless.
   */
  #paceOf(policy: HealingPolicy, plan: Plan, needsApproval: boolean): Pace {
    const { clock, state } = this.#ports;
    const { uid, namespace } = plan.target.workload;
    const { reason = '', until } = this.#parts.refusals.of(refusalKey(plan)) ?? {};
    const records = state.actions(namespace).map(summaryOf);
    // The plan was refused by a limit that ends at a known time, and an earlier action has taken a replica away.
    const waitsForLimit =
      until !== undefined &&
      WAITS_FOR_CAPACITY.has(reason) &&
      records.some(({ disrupts }) => disrupts);
    const mayEvictFirst = needsApproval || waitsForLimit || this.#earlyChecks.disrupts(plan);
    return paceOf(plan, {
      policy,
      records,
      mayEvictFirst,
      nowMs: clock.wallMs(),
      pods: state.podsOf(uid),
    });
  }

  #risksData(policy: HealingPolicy, plan: Plan): boolean {
    const target = this.#ports.state.pod(plan.target.pod.uid)?.facts;
    const isQuorumGroup = this.#ports.group(plan.target.workload.uid) !== undefined;
    const policyParams = policyParamsOf(plan, policy);
    return target !== undefined && stateAtRisk({ target, isQuorumGroup, policyParams }) !== null;
  }

  /** Predicts from the watches whether the guards will ask for approval, so that the request can be made early. */
  #needsApproval(policy: HealingPolicy, plan: Plan): boolean {
    const { pod, workload, container } = plan.target;
    const peers = this.#ports.state.podsOf(workload.uid).map(({ facts }) => facts);
    const target = peers.find(({ uid }) => uid === pod.uid);
    if (target === undefined) return false;
    const workloads = this.#ports.state.workloads(workload.namespace);
    const policyParams = policyParamsOf(plan, policy);
    if (workloads.some((each) => each.ref.uid === workload.uid && mayRiskNode(each, policyParams)))
      return true;
    const isQuorumGroup = this.#ports.group(workload.uid) !== undefined;
    const { evidence } = plan.diagnosis;
    const facts = { target, peers, container, evidence, isQuorumGroup, policyParams };
    const reasonToAsk = stateAtRisk(facts) ?? unconfirmedLeak(facts) ?? unprovenLeak(facts);
    return reasonToAsk !== null;
  }

  /** Rules come after the fixes and stopgaps that are due, because those have the least time to spare. */
  async #submitRules(watched: WatchedPolicy, leaks: readonly Diagnosis[], signal: AbortSignal) {
    const { clock, state } = this.#ports;
    const { refusals } = this.#parts;
    const { policy } = watched;
    const mode = modeOf(this.#ports, this.#options, policy);
    const known = leaks.filter(({ evidence }) => !isNearLimit(evidence));
    const byWorkload = Map.groupBy(known, ({ subject }) => subject.workload?.uid);
    for (const diagnoses of byWorkload.values()) {
      if (signal.aborted) return;
      const problem = { nowMs: clock.wallMs(), policy, mode, diagnoses };
      const plans = planLeakRules(state, watched, problem);
      const [plan, ...later] = plans;
      if (plan === undefined) {
        for (const { evidence } of diagnoses) refusals.clear(ruleKey(runKey(evidence)));
        continue;
      }
      const isBackingOff = plans.some((each) =>
        refusals.isBackingOff(refusalKey(each), policy.metadata.generation, clock.monoMs()),
      );
      if (!isBackingOff) await this.#submissions.submit(policy, plan, signal, later);
    }
  }

  /**
   * Submits the automatic stopgaps, and one of the others for each workload. They are planned after the fixes were
   * submitted, because a fix that has yet to write needs its pod unchanged.
   */
  async #submitStopgaps(
    policy: HealingPolicy,
    diagnoses: readonly Diagnosis[],
    signal: AbortSignal,
  ) {
    const { clock, state } = this.#ports;
    const { refusals } = this.#parts;
    const { namespace, generation } = policy.metadata;
    const plans = this.#propose(policy, diagnoses).filter(({ step }) => isStopgap(step.action));
    const mayResize = this.#resizesAutomatically(policy);
    // Forget the refusals of stopgaps that are no longer planned.
    const plannedKeys = new Set(plans.map(refusalKey));
    for (const key of diagnoses.map(({ evidence }) => stopgapKey(runKey(evidence))))
      if (!plannedKeys.has(key)) refusals.clear(key);
    const busyWorkloads = new Set(
      atApprovalLimit(state.actions(namespace).filter(isStopgapRecord)),
    );
    for (const plan of plans) {
      if (signal.aborted) return;
      const { uid } = plan.target.workload;
      if (busyWorkloads.has(uid)) continue;
      if (refusals.isBackingOff(refusalKey(plan), generation, clock.monoMs())) continue;
      const isCreated = await this.#submissions.submit(policy, plan, signal);
      // Replicas that started together near their limit together, and may have only seconds left.
      if (isCreated && !mayResize) busyWorkloads.add(uid);
    }
  }

  /**
   * Submits the fixes, the most urgent first, and one pod of a workload at a time. It stops after the last plan that is
   * due, which means that the plan has no fix in progress and is not in backoff.
   * @returns uids of the workloads for which a HealingAction was created
   */
  async #submitDue(policy: HealingPolicy, plans: readonly Plan[], signal: AbortSignal) {
    const { refusals } = this.#parts;
    const { namespace, generation } = policy.metadata;
    const inProgress = fixesInProgress(this.#ports.state.actions(namespace));
    const recordOf = ({ diagnosis }: Plan) => inProgress.get(fixKey(diagnosis.evidence));
    const isDue = (plan: Plan): boolean =>
      recordOf(plan) === undefined &&
      !refusals.isBackingOff(refusalKey(plan), generation, this.#ports.clock.monoMs());
    // A more urgent plan that waits for a limit is submitted even during its backoff. Otherwise a less urgent plan that
    // is due could take the action that the limit has just allowed.
    const waitsForCapacity = (plan: Plan): boolean =>
      recordOf(plan) === undefined &&
      WAITS_FOR_CAPACITY.has(refusals.of(refusalKey(plan))?.reason ?? '');
    const busyWorkloads = new Set([
      ...atApprovalLimit(inProgress.values()),
      ...keepingPodForTest(inProgress.values()),
    ]);
    const started = new Set<string>();
    for (const plan of plans.slice(0, plans.findLastIndex(isDue) + 1)) {
      if (signal.aborted) break;
      const { uid } = plan.target.workload;
      if (busyWorkloads.has(uid)) continue;
      const isItsTurn = isDue(plan) || waitsForCapacity(plan);
      if (isItsTurn && (await this.#submissions.submit(policy, plan, signal))) started.add(uid);
      // This also runs for a plan that was not submitted, since its fix or its refusal may hold up the other pods.
      if (this.#blocksWorkload(plan, recordOf(plan))) busyWorkloads.add(uid);
    }
    return started;
  }

  /**
   * Returns whether the other pods of the workload must wait, since pods are healed one at a time. They need not wait
   * for a refusal that concerns only this pod (such as a forged history), for a replacement that is only being
   * verified, or for a pending approval.
   */
  #blocksWorkload(plan: Plan, record: HealingAction | undefined): boolean {
    if (record !== undefined) return !isAwaitingApproval(record) && phaseOf(record) !== 'Verifying';
    const refusal = this.#parts.refusals.of(refusalKey(plan));
    // Without a refusal, the plan has just been accepted, and the watch does not show its HealingAction yet.
    if (refusal === null) return true;
    // A required `remedy` is a step that a user has to take for this pod, which may be long in coming.
    return !ABOUT_ONE_TARGET.has(refusal.reason) && refusal.remedy?.isRequired !== true;
  }

  /**
   * Returns the name of a leak's Incident. If there is none yet, it opens one, so that the fix need not wait for the
   * root cause controller to do so. Returns `null` if that fails.
   */
  async #incidentOf(policy: HealingPolicy, runs: readonly LeakingRun[]): Promise<string | null> {
    const symptoms = runs.map(({ evidence }) => evidence) as [Evidence, ...Evidence[]];
    return (
      ongoingFor(this.#ports.state, symptoms[0])?.metadata.name ??
      this.#parts.opener.open({ disturbance: null, symptoms }, policy)
    );
  }
}
