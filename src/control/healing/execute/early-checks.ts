// SPDX-License-Identifier: Apache-2.0
/**
 * Mode Auto restarts a leaking pod as late as is safe, which is too late to find out that a person is needed. So the
 * guards evaluate the restart beforehand, for the most urgent pod of each workload. That changes nothing in the cluster.
 */
import type { Refusal } from '../../../api/container-decision.ts';
import { actionOf, isActingMode } from '../../../api/healing-policy.ts';
import { limitsFor } from '../../../api/limits.ts';
import { stepMode } from '../../../api/step-mode.ts';
import { isReplacement, isStopgap } from '../../../base/domain/actions/action-traits.ts';
import { isDisruptive, type Plan } from '../../../base/domain/actions/healing.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import type { MonoMs } from '../../../base/domain/runtime/clock.ts';
import { durationMs, humanDuration } from '../../../base/domain/text/duration.ts';
import { summarise } from '../../../kubernetes/objects/healing-action.ts';
import type { ObservedPod } from '../../../kubernetes/objects/pod-facts.ts';
import { isDisturbing } from '../../safety/counted-records.ts';
import type { GatheredFacts } from '../../safety/gathered-facts.ts';
import { warningMs } from '../diagnose/leaks/expected-kill.ts';
import { fixesInProgress, fixKey } from '../plan/decisions.ts';
import { choosesTime } from '../plan/leak-queue.ts';
import { leaksFor } from '../plan/leaks.ts';
import { aheadKey, type Refusals, runKey } from '../plan/refusals.ts';
import type { PlanInput, PlannedLeak } from '../plan/remedy.ts';
import type { HealingPorts } from '../ports.ts';
import { refusalOf } from './submissions.ts';

/** A request comes this many times earlier than a page, so that it can be answered without one. */
const BEFORE_PAGE = 4;
/** A check is repeated after this share of the time that is left. A refusal pages, so it is checked as often as allowed. */
const REPEAT = { share: 0.05, leastMs: 30_000 } as const;
const NO_WAIT = { retryAfterMs: null, againInMs: null } as const;

interface EarlyCheckResult {
  readonly untilMs: MonoMs;
  readonly needsApproval: boolean;
  readonly disrupts: boolean;
}

const workloadKey = ({ policyUid, target }: Plan): string => `${policyUid}/${target.workload.uid}`;

const isNear = ({ measures }: Evidence): boolean =>
  (measures['lower80TimeToOomMs'] ?? Infinity) < BEFORE_PAGE * warningMs(measures);

/** During a rollout, which the action objects to, the prediction takes a surplus pod for the replacement. */
const takesReadyPod = ({ predicted, objection }: GatheredFacts): boolean =>
  predicted.kind === 'known' &&
  objection.kind === 'known' &&
  objection.value === null &&
  isDisruptive(predicted.value);

/** Pods are replaced one at a time, and the horizon allows for only a few. @param leaks the most urgent first */
const tooManyAtOnce = (
  leaks: readonly PlannedLeak[],
  pods: readonly ObservedPod[],
  cooldownMs: number,
): Refusal | null => {
  const startupMs = pods.reduce(
    (least, { readySinceMs, facts }) =>
      Math.min(least, (readySinceMs ?? Infinity) - facts.createdAtMs),
    leaks[0]?.plan.diagnosis.evidence.measures['replacementMs'] ?? 0,
  );
  const turnMs = Math.max(startupMs, cooldownMs);
  let beginMs = -turnMs;
  for (const [index, { timeToOomMs, horizonMs }] of leaks.entries()) {
    beginMs = Math.max(beginMs + turnMs, timeToOomMs - horizonMs);
    if (index > 0 && beginMs + startupMs > timeToOomMs) {
      const message = `${leaks.length} pods leak together, and replacing them one at a time would end too late: set \`memoryLeak.horizon\` to more than ${humanDuration(leaks.length * turnMs)}`;
      return { reason: 'TargetBusy', message };
    }
  }
  return null;
};

export class EarlyChecks {
  readonly #ports: HealingPorts;
  readonly #refusals: Refusals;
  readonly #checked = new Map<string, EarlyCheckResult>();

  constructor(ports: HealingPorts, refusals: Refusals) {
    [this.#ports, this.#refusals] = [ports, refusals];
  }

  /** Returns whether the plan is near enough to ask for, and its workload was found to need approval. */
  needsApproval(plan: Plan): boolean {
    return (
      isNear(plan.diagnosis.evidence) &&
      this.#checked.get(workloadKey(plan))?.needsApproval === true
    );
  }

  /** Returns whether a restart in its workload was found to take a Ready pod away. */
  disrupts(plan: Plan): boolean {
    return this.#checked.get(workloadKey(plan))?.disrupts === true;
  }

  /** Checks at most one workload, so that no restart that is due waits long. */
  async round(problem: PlanInput): Promise<void> {
    const { policy, diagnoses } = problem;
    const nowMs = this.#ports.clock.monoMs();
    for (const [key, { untilMs }] of this.#checked) if (untilMs <= nowMs) this.#checked.delete(key);
    const actions = policy.spec.actions.map((each) => actionOf(each).type);
    const index = actions.findIndex(isReplacement);
    const [name, action = ''] = [policy.spec.actions[index]?.name, actions[index]];
    const mode = stepMode(problem.mode, policy, action);
    if (name === undefined || !isActingMode(mode)) {
      const message =
        name === undefined ? 'the policy has no `restart` step' : `the mode is ${mode}`;
      for (const { evidence } of diagnoses)
        this.#note(problem, evidence, { reason: 'Observed', message });
      return;
    }
    const inProgress = fixesInProgress(this.#ports.state.actions(policy.metadata.namespace));
    const leaks = leaksFor({ ...problem, mode }, { index, name, action });
    const early = leaks.filter(
      ({
        plan: {
          diagnosis: { evidence },
        },
        timeToOomMs,
        horizonMs,
      }) =>
        timeToOomMs > horizonMs + REPEAT.leastMs &&
        isNear(evidence) &&
        !inProgress.has(fixKey(evidence)),
    );
    // A restart in progress would be taken for a lasting refusal.
    const busy = new Set(
      [...inProgress.values()]
        .map(summarise)
        .filter(isDisturbing)
        .map(({ workloadUid }) => workloadUid),
    );
    const next = early.find(
      ({ plan }) => !this.#checked.has(workloadKey(plan)) && !busy.has(plan.target.workload.uid),
    );
    if (next === undefined || mode !== 'Auto') return;
    const own = leaks.filter(({ plan }) => workloadKey(plan) === workloadKey(next.plan));
    const refusal = await this.#check(problem, next, own);
    // The result stands for the workload's other pods too: which is the most urgent changes with each sample.
    for (const { plan } of own) this.#note(problem, plan.diagnosis.evidence, refusal);
  }

  async #check(
    { policy }: PlanInput,
    { plan, timeToOomMs }: PlannedLeak,
    ofWorkload: readonly PlannedLeak[],
  ): Promise<Refusal | null> {
    const result = await this.#ports.execution.check?.(plan);
    const repeatMs = result?.kind === 'refused' ? 0 : REPEAT.share * timeToOomMs;
    this.#checked.set(workloadKey(plan), {
      untilMs: this.#ports.clock.monoMs() + Math.max(REPEAT.leastMs, repeatMs),
      needsApproval: result?.facts.plan.needsApproval === true,
      disrupts: result !== undefined && takesReadyPod(result.facts),
    });
    if (result?.kind === 'refused') return refusalOf(result);
    if (result?.facts.predicted.kind !== 'known' || result.facts.plan.needsApproval) return null;
    // The planner then starts early enough, or asks.
    if (choosesTime(policy, plan) && policy.spec.safety.cooldown.perTarget === undefined)
      return null;
    const { perTarget } = limitsFor(policy.spec.safety, isDisruptive(result.facts.predicted.value));
    const pods = this.#ports.state.podsOf(plan.target.workload.uid);
    return tooManyAtOnce(ofWorkload, pods, durationMs(perTarget.value));
  }

  #note({ policy, mode }: PlanInput, evidence: Evidence, refusal: Refusal | null): void {
    const key = aheadKey(runKey(evidence));
    // A resize is there to outlast a refusal without waking anybody. If it cannot, the restart's own refusal pages.
    const mayResize =
      mode === 'Auto' && policy.spec.actions.some((each) => isStopgap(actionOf(each).type));
    if (refusal === null || (mayResize && refusal.until !== undefined)) this.#refusals.clear(key);
    else
      this.#refusals.note(
        key,
        { ...refusal, policyGeneration: policy.metadata.generation },
        NO_WAIT,
        this.#ports.clock.monoMs(),
      );
  }
}
