// SPDX-License-Identifier: Apache-2.0
/**
 * Mode Auto restarts a leaking pod as late as is safe, which is too late to find out that a guard refuses it. So the
 * guards evaluate the restart beforehand, for the most urgent pod of each workload. That changes nothing in the cluster.
 */

import type { Refusal } from '../../../api/container-decision.ts';
import { actionOf, isActingMode } from '../../../api/healing-policy.ts';
import { limitsFor } from '../../../api/limits.ts';
import { stepMode } from '../../../api/step-mode.ts';
import { isReplacement, isStopgap } from '../../../base/domain/actions/action-traits.ts';
import { isDisruptive, type Plan } from '../../../base/domain/actions/healing.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import { isInsideHeap } from '../../../base/domain/evidence/room.ts';
import type { MonoMs } from '../../../base/domain/runtime/clock.ts';
import { durationMs, humanDuration } from '../../../base/domain/text/duration.ts';
import { summarise } from '../../../kubernetes/objects/healing-action.ts';
import type { ObservedPod } from '../../../kubernetes/objects/pod-facts.ts';
import { isDisturbing } from '../../safety/counted-records.ts';
import type { GatheredFacts } from '../../safety/gathered-facts.ts';
import { warningMs } from '../diagnose/leaks/expected-kill.ts';
import { fixesInProgress, fixKey } from '../plan/decisions.ts';
import { hasDefaultTiming } from '../plan/leak-queue.ts';
import { leaksFor } from '../plan/leaks.ts';
import { aheadKey, type Refusals, runKey } from '../plan/refusals.ts';
import type { PlanInput, PlannedLeak } from '../plan/remedy.ts';
import type { HealingPorts } from '../ports.ts';
import { refusalOf } from './submissions.ts';

/**
 * Checks and approval requests begin earlier than the page to the on-call, by this factor. If the page comes 10 minutes
 * before the OOM kill, they begin 40 minutes before it.
 */
const BEFORE_PAGE = 4;
/**
 * A check is repeated after `share` of the time until the OOM kill, but not before `leastMs`. A refusal pages, so it
 * is checked again after `leastMs`.
 */
const REPEAT = { share: 0.05, leastMs: 30_000 } as const;
const NO_WAIT = { retryAfterMs: null, againInMs: null } as const;

/** The result of a workload's last check, which is valid until `untilMs`. */
interface EarlyCheckResult {
  readonly untilMs: MonoMs;
  readonly needsApproval: boolean;
  readonly disrupts: boolean;
}

const workloadKey = ({ policyUid, target }: Plan): string => `${policyUid}/${target.workload.uid}`;

const isKillNear = ({ measures }: Evidence): boolean =>
  (measures['lower80TimeToOomMs'] ?? Infinity) < BEFORE_PAGE * warningMs(measures);

/**
 * Returns whether the restart would take a Ready pod away. Returns false while a precondition of the action fails, as
 * during a rollout: the prediction would then mistake a surplus pod of the rollout for the replacement.
 */
const takesReadyPod = ({ predicted, objection }: GatheredFacts): boolean =>
  predicted.kind === 'known' &&
  objection.kind === 'known' &&
  objection.value === null &&
  isDisruptive(predicted.value);

/**
 * Plays through the replacement of the leaking pods, one at a time, and refuses if one would be killed before its
 * replacement is Ready.
 * @param leaks the most urgent first
 */
const tooManyAtOnce = (
  leaks: readonly PlannedLeak[],
  pods: readonly ObservedPod[],
  cooldownMs: number,
): Refusal | null => {
  // How long a new pod takes to become Ready: the shorter of the estimate and the fastest start of a current pod.
  const startupMs = pods.reduce(
    (least, { readySinceMs, facts }) =>
      Math.min(least, (readySinceMs ?? Infinity) - facts.createdAtMs),
    leaks[0]?.plan.diagnosis.evidence.measures['replacementMs'] ?? 0,
  );
  const turnMs = Math.max(startupMs, cooldownMs);
  // Times count from now. A replacement is due `horizonMs` before its OOM kill, but cannot begin until one turn after
  // the previous one began. Starting at minus one turn lets the first begin now.
  let beginMs = -turnMs;
  for (const [index, { timeToOomMs, horizonMs }] of leaks.entries()) {
    beginMs = Math.max(beginMs + turnMs, timeToOomMs - horizonMs);
    // The first pod waits for no other, so if it is late, the number of leaks is not the reason.
    if (index > 0 && beginMs + startupMs > timeToOomMs) {
      const message = `${leaks.length} pods leak together, and replacing them one at a time would end too late: set \`memoryLeak.horizon\` to more than ${humanDuration(leaks.length * turnMs)}`;
      return { reason: 'TargetBusy', message };
    }
  }
  return null;
};

/** Returns whether the OOM kill is near enough for a check, while the restart is not due yet. */
const isAheadOfRestart = ({ plan, timeToOomMs, horizonMs }: PlannedLeak): boolean =>
  timeToOomMs > horizonMs + REPEAT.leastMs && isKillNear(plan.diagnosis.evidence);

export class EarlyChecks {
  readonly #ports: HealingPorts;
  readonly #refusals: Refusals;
  readonly #checked = new Map<string, EarlyCheckResult>();

  constructor(ports: HealingPorts, refusals: Refusals) {
    this.#ports = ports;
    this.#refusals = refusals;
  }

  /** Returns whether the OOM kill is near enough to request approval, and its workload was found to need approval. */
  needsApproval(plan: Plan): boolean {
    return (
      isKillNear(plan.diagnosis.evidence) &&
      this.#checked.get(workloadKey(plan))?.needsApproval === true
    );
  }

  /** Returns whether a restart in its workload was found to take a Ready pod away. */
  disrupts(plan: Plan): boolean {
    return this.#checked.get(workloadKey(plan))?.disrupts === true;
  }

  /**
   * Drops the expired results, checks the next workload, and notes the refusal that its restart would meet. It checks
   * at most one workload, so that no restart that is due waits long.
   */
  async round(problem: PlanInput): Promise<void> {
    const { policy, diagnoses } = problem;
    const nowMs = this.#ports.clock.monoMs();
    for (const [key, { untilMs }] of this.#checked) if (untilMs <= nowMs) this.#checked.delete(key);

    // Find the step that replaces pods. If none would act, note that for every leak.
    const actions = policy.spec.actions.map((each) => actionOf(each).type);
    const index = actions.findIndex(isReplacement);
    const stepName = policy.spec.actions[index]?.name;
    const action = actions[index] ?? '';
    const mode = stepMode(problem.mode, policy, action);
    const hasNoRestartStep = stepName === undefined;
    if (hasNoRestartStep || !isActingMode(mode)) {
      const message = hasNoRestartStep ? 'the policy has no `restart` step' : `the mode is ${mode}`;
      for (const { evidence } of diagnoses)
        this.#note(problem, evidence, { reason: 'Observed', message });
      return;
    }

    // Pick the most urgent leak whose workload has no valid result yet.
    const inProgress = fixesInProgress(this.#ports.state.actions(policy.metadata.namespace));
    const leaks = leaksFor({ ...problem, mode }, { index, name: stepName, action });
    const early = leaks.filter(
      (leak) => isAheadOfRestart(leak) && !inProgress.has(fixKey(leak.plan.diagnosis.evidence)),
    );
    // Skip workloads in which a restart is in progress. The guards refuse a second one meanwhile, and that would be
    // mistaken for a lasting refusal.
    const busy = new Set(
      [...inProgress.values()]
        .map(summarise)
        .filter(isDisturbing)
        .map(({ workloadUid }) => workloadUid),
    );
    const next = early.find(
      ({ plan }) => !this.#checked.has(workloadKey(plan)) && !busy.has(plan.target.workload.uid),
    );
    // Only mode Auto puts the restart off until the last safe moment, so only it needs a check in advance.
    if (next === undefined || mode !== 'Auto') return;
    const workloadLeaks = leaks.filter(({ plan }) => workloadKey(plan) === workloadKey(next.plan));
    const refusal = await this.#check(problem, next, workloadLeaks);
    // The result applies to all pods of the workload, since the most urgent one changes with each sample.
    for (const { plan } of workloadLeaks) this.#note(problem, plan.diagnosis.evidence, refusal);
  }

  /** Runs the guards on a restart, stores the result, and returns the refusal that the restart would meet. */
  async #check(
    { policy }: PlanInput,
    { plan, timeToOomMs }: PlannedLeak,
    workloadLeaks: readonly PlannedLeak[],
  ): Promise<Refusal | null> {
    const result = await this.#ports.execution.check?.(plan);
    const repeatMs = result?.kind === 'refused' ? 0 : REPEAT.share * timeToOomMs;
    this.#checked.set(workloadKey(plan), {
      untilMs: this.#ports.clock.monoMs() + Math.max(REPEAT.leastMs, repeatMs),
      needsApproval: result?.facts.plan.needsApproval === true,
      disrupts: result !== undefined && takesReadyPod(result.facts),
    });
    if (result?.kind === 'refused') return refusalOf(result);
    // The guards have passed for one pod. The rest checks whether all leaking pods can be replaced in time. That needs
    // a prediction, and cannot be timed if each restart waits for an approver.
    if (result?.facts.predicted.kind !== 'known' || result.facts.plan.needsApproval) return null;
    // Unless the policy sets a horizon or a cooldown, the planner itself starts early enough or asks for approval.
    if (hasDefaultTiming(policy, plan) && policy.spec.safety.cooldown.perTarget === undefined)
      return null;
    const { perTarget } = limitsFor(policy.spec.safety, isDisruptive(result.facts.predicted.value));
    const pods = this.#ports.state.podsOf(plan.target.workload.uid);
    return tooManyAtOnce(workloadLeaks, pods, durationMs(perTarget.value));
  }

  /** Stores or clears the refusal that a container's restart is expected to meet. */
  #note({ policy, mode }: PlanInput, evidence: Evidence, refusal: Refusal | null): void {
    const key = aheadKey(runKey(evidence));
    // A stored refusal pages the on-call. That is needless if the refusal ends by itself (it has `until`) and an
    // automatic resize can keep the pod alive until then. If the resize fails, the refusal of the restart itself pages.
    const mayResize =
      mode === 'Auto' &&
      !isInsideHeap(evidence) &&
      policy.spec.actions.some((each) => isStopgap(actionOf(each).type));
    if (refusal === null || (mayResize && refusal.until !== undefined)) {
      this.#refusals.clear(key);
      return;
    }
    const policyGeneration = policy.metadata.generation;
    this.#refusals.note(key, { ...refusal, policyGeneration }, NO_WAIT, this.#ports.clock.monoMs());
  }
}
