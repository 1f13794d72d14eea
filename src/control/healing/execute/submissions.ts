// SPDX-License-Identifier: Apache-2.0
/**
 * The entry to the stage `execute`. The controllers call `Submissions.submit` with the best plan and its alternatives.
 * If the executor accepts a plan, its HealingAction is started. If it refuses, the next plan may be tried. When none
 * is left, the most useful refusal is stored for the Incident and emitted as an Event.
 */

import type { Refusal } from '../../../api/container-decision.ts';
import type { HealingAction } from '../../../api/healing-action.ts';
import type { HealingPolicy } from '../../../api/healing-policy.ts';
import {
  isReplacement,
  isTrialRestart,
  isUndo,
  restoresObjects,
  restoresTemplate,
} from '../../../base/domain/actions/action-traits.ts';
import type { Plan } from '../../../base/domain/actions/healing.ts';
import type { BlockReason } from '../../../base/domain/actions/verdict.ts';
import { endText } from '../../../base/domain/runtime/clock.ts';
import { plannedRevert } from '../plan/planned-revert.ts';
import { type Refusals, refusalKey } from '../plan/refusals.ts';
import { afterRefusal } from '../plan/rules.ts';
import type { HealingPorts } from '../ports.ts';
import type { ActionRunner } from './action-runner.ts';
import type { Submission } from './executor-ports.ts';
import { policyParamsOf } from './gather/action-facts.ts';

/** Reasons that are emitted as Warning Events, because they need attention even when nothing else is wrong. */
const WARNINGS: ReadonlySet<string> = new Set([
  'Recurrence',
  'StormActive',
  'BreakerOpen',
  'BudgetExhausted',
  'RBACDenied',
  'DryRunRefused',
  'NotResizable',
  'NoWayBack',
  'OwnedByGit',
  'OwnedByController',
  'NotCorroborated',
  'InvariantViolated',
  'InvariantUnknown',
]);

/** Refusals that concern one step, so the next step may pass. Pauses and limits are waited out instead. */
const ABOUT_ONE_STEP: ReadonlySet<string> = new Set([
  'NotCorroborated',
  'MinHealthy',
  'PDBBlocked',
  'StormActive',
  'TargetBusy',
  'TargetChanged',
  'UnsupportedOwner',
  'Recurrence',
]);

/** The `lineageGeneration` of an action on a pod that is itself the first replacement. */
const FIRST_RECURRENCE = 2;
/** The API server's limit for the note of an Event. */
const MAX_EVENT_NOTE = 1024;

/** The refusals of a revert that neither time nor an approval ends. */
const NEVER_AS_A_WHOLE = [
  'NoWayBack',
  'OwnedByController',
  'OwnedByGit',
  'Protected',
  'RBACDenied',
];
/** The refusals of a rollback that need not apply to patches. */
const NOT_BY_HISTORY = ['MinHealthy', 'NotConfident', 'NoWayBack', 'RBACDenied'];

/**
 * Returns whether the next plan is tried after `plan` was refused for `reason`. The first case that applies decides, so
 * the special kinds of plan come before the general rule. `FactMissing` is usually waited out, because the better plan
 * may pass as soon as the fact is known.
 */
const shouldTryNext = (plan: Plan, reason: string, next: Plan): boolean => {
  // `afterRefusal` has already removed the plans that must not follow a refused rule.
  if (plan.rule) return true;
  // A rule is an instruction of its own, so the refusal of a diagnosed fix does not hold it back.
  if (next.rule && reason !== 'FactMissing') return true;
  // The plan was offered only in case it runs at once.
  if (plan.isOnlyAutomatic) return true;
  // The next plan is a revert that is known to be impossible. It is submitted only for its explanation, which is useful
  // only if this plan has found no way back either.
  if (next.revert?.refusal) return reason === 'NoWayBack';
  // Another writer is used only where this one never can write. Any other refusal may end, or would apply again.
  if (isUndo(plan.step.action) && isUndo(next.step.action) && plan.step.action !== next.step.action)
    return (next.revert ? NOT_BY_HISTORY : NEVER_AS_A_WHOLE).includes(reason);
  // If a revert has to wait, as for another request about the same deploy, so does the next plan.
  if (restoresObjects(plan.step.action)) return reason !== 'TargetBusy';
  // After a refused trial, the next rung is a different remedy with guards of its own, unless both replace a pod.
  const isSameRemedy = isTrialRestart(plan.step.action) && isReplacement(next.step.action);
  if (plan.trial && !isSameRemedy) return reason !== 'FactMissing';
  // The general rule: go on if only this step is refused.
  if (ABOUT_ONE_STEP.has(reason)) return true;
  // Other refusals are waited out, unless they show that the history cannot undo this release.
  return restoresTemplate(plan.step.action) && [...NOT_BY_HISTORY, 'Rejected'].includes(reason);
};

type NotRecorded =
  | Exclude<Submission, { kind: 'recorded' }>
  | { readonly kind: 'inDoubt'; readonly message: string };

interface RefusedPlan {
  readonly plan: Plan;
  readonly submission: NotRecorded;
}

/**
 * Returns the reason of a refusal if it came from one of the action's own preconditions, and otherwise `undefined`. For
 * a rollback or a revert, `FactMissing` from a precondition means that the sources in Git are still being read.
 */
const objectionOf = (submission: Submission | NotRecorded): BlockReason | undefined => {
  if (submission.kind !== 'refused' || submission.facts.objection.kind === 'unknown')
    return undefined;
  const reason = submission.facts.objection.value?.reason;
  return reason === refusalOf(submission).reason ? reason : undefined;
};

/**
 * Makes the manual step of a refused revert required, which escalates the Incident, if other workloads need the new
 * settings. Only their owners can resolve that conflict, and each new pod adds to the harm.
 */
const withRequiredRemedy = <T extends Refusal>({ live, revert }: Plan, refusal: T): T => {
  const hasConflict = live && revert?.dependents?.length && refusal.reason === 'NoWayBack';
  if (!hasConflict || !refusal.remedy) return refusal;
  return { ...refusal, remedy: { ...refusal.remedy, isRequired: true } };
};

interface SubmissionParts {
  readonly refusals: Refusals;
  readonly runner: ActionRunner;
}

/** Submits plans to the executor. It starts the resulting HealingAction, or records the refusal and reports it once. */
export class Submissions {
  readonly #ports: HealingPorts;
  readonly #parts: SubmissionParts;

  constructor(ports: HealingPorts, parts: SubmissionParts) {
    this.#ports = ports;
    this.#parts = parts;
  }

  /**
   * Returns true if one of the plans has a HealingAction now, whether it was just created or was already open.
   * @param later the following steps of the policy, which are tried if this one is not possible
   */
  submit(
    policy: HealingPolicy,
    plan: Plan,
    signal: AbortSignal,
    later: readonly Plan[] = [],
  ): Promise<boolean> {
    return this.#submit(policy, [plan, ...later], signal);
  }

  /** @param earlier the most useful refusal among the plans that were tried before */
  async #submit(
    policy: HealingPolicy,
    [plan, ...later]: readonly [Plan, ...Plan[]],
    signal: AbortSignal,
    earlier?: RefusedPlan,
  ): Promise<boolean> {
    const { execution, tracer, clock, log } = this.#ports;
    const { namespace, name } = plan.target.pod;
    const { evidence } = plan.diagnosis;
    const span = tracer.start(`heal ${plan.diagnosis.cause}`, {
      'homeostat.incident': plan.incident,
      'homeostat.policy': `${policy.metadata.namespace}/${policy.metadata.name}`,
      'homeostat.step': plan.step.name,
      'k8s.namespace.name': namespace,
      'k8s.pod.name': name,
    });
    span.event('trigger', {
      'homeostat.detector': evidence.detector,
      'homeostat.summary': evidence.summary,
      'homeostat.samples': evidence.samples,
    });
    span.event('diagnosis', {
      'homeostat.cause': plan.diagnosis.cause,
      'homeostat.container': plan.diagnosis.subject.container,
    });
    const startedAtMs = clock.monoMs();
    // A namespace is on hold until its open HealingActions are taken over. Nothing is submitted meanwhile.
    const holdReason = this.#parts.runner.heldFor(namespace);
    const submission =
      holdReason === undefined
        ? await span.run(() => execution.submit(plan))
        : ({ kind: 'inDoubt', message: holdReason } as const);
    const logFields = {
      incident: plan.incident,
      entity: `${namespace}/${name}`,
      traceId: span.traceId,
    };
    log.info('the guards evaluated a plan', {
      ...logFields,
      reason: submission.kind,
      durationMs: Math.round(clock.monoMs() - startedAtMs),
    });
    if (isUndo(plan.step.action)) this.#noteRevert(policy, plan, submission);
    if (submission.kind === 'recorded') {
      this.#ports.observer?.decided?.('recorded', '');
      this.#parts.refusals.clear(refusalKey(plan));
      this.#parts.runner.start(submission.record, signal, span);
      this.#warnOfRecurrence(plan, submission.record);
      return true;
    }

    // Nothing was recorded: try the next plan, or report the most useful refusal.
    const { reason } = refusalOf(submission);
    span.end({ ok: submission.kind === 'observed', message: `${submission.kind} ${reason}` });
    const [next, ...rest] = afterRefusal(plan, reason, later);
    const shown =
      earlier && this.#isMoreUseful(earlier, plan, reason) ? earlier : { plan, submission };
    // An undo that only waits for its sources in Git will soon be decided, so no lesser plan gets ahead of it.
    const awaitsSources = isUndo(plan.step.action) && objectionOf(submission) === 'FactMissing';
    if (next !== undefined && !awaitsSources && shouldTryNext(plan, reason, next))
      return this.#submit(policy, [next, ...rest], signal, shown);
    this.#reportRefusal(policy, shown.plan, shown.submission);
    return false;
  }

  /** Returns whether an earlier refusal is reported in place of the refusal of `plan` for `reason`. */
  #isMoreUseful(earlier: RefusedPlan, plan: Plan, reason: string): boolean {
    const isLeftToGit = objectionOf(earlier.submission) === 'OwnedByGit';
    // `OwnedByGit` leads to a pull request, so the refusal of a later rule must not hide it.
    if (plan.rule !== undefined && isLeftToGit) return true;
    // Patches only stood in for the history, whose refusal is more exact.
    const { step, isOnlyAutomatic } = earlier.plan;
    const stoodIn =
      restoresTemplate(step.action) && !isOnlyAutomatic && plan.revert?.objects.length;
    if (stoodIn && reason === 'NoWayBack') return objectionOf(earlier.submission) === reason;
    // Otherwise the latest refusal is reported, unless the earlier plan was a revert.
    if (!earlier.plan.revert) return false;
    // Why the whole deploy cannot be reverted says more than why a part of it cannot be rolled back.
    if (reason === 'NoWayBack') return true;
    // A doubt about the later plan must not hide the revert's pull request either.
    if (reason === 'NotConfident' || reason === 'NotCorroborated') return isLeftToGit;
    // The later plan is left to Git. If a revert is planned too, its refusal covers the whole deploy.
    return reason === 'OwnedByGit' && this.#parts.refusals.reverts.get(plan.incident) !== undefined;
  }

  /**
   * Remembers whether a revert is planned for the Incident, which decides the commits that are looked up in Git.
   * @param plan a rollback or a revert that has just been submitted
   */
  #noteRevert(policy: HealingPolicy, plan: Plan, submission: Submission | NotRecorded): void {
    const reason = objectionOf(submission);
    const isLeftToGit = reason === 'OwnedByGit';
    // The plan is recorded, or only waits until its sources in Git are read.
    const goesAhead = reason === 'FactMissing' || submission.kind === 'recorded';
    const { reverts } = this.#parts.refusals;
    if (!restoresObjects(plan.step.action)) {
      // This is a rollback. If it goes ahead, it needs the commits of its own release and not those of a revert.
      if (goesAhead) reverts.delete(plan.incident);
    } else if (goesAhead || isLeftToGit) {
      reverts.set(plan.incident, plannedRevert(plan, policyParamsOf(plan, policy), isLeftToGit));
    } else if (reason === 'NoWayBack') {
      // An entry without a value says that no revert will follow.
      reverts.set(plan.incident, undefined);
    } else {
      // Any other refusal leaves it open whether a revert will follow.
      reverts.delete(plan.incident);
    }
  }

  /** Warns early, once for each chain of replacements, that restarts only gain time and do not fix the cause. */
  #warnOfRecurrence({ target, step }: Plan, { spec }: HealingAction): void {
    if (spec.lineageGeneration !== FIRST_RECURRENCE || spec.rule || isUndo(step.action)) return;
    const { namespace, ...workload } = target.workload;
    this.#ports.events.emit({
      type: 'Warning',
      reason: 'Recurring',
      action: step.action,
      note: `container ${target.container} has ${spec.cause.type} again after its ${step.action}: the cause is in the program, and each ${step.action} only gains time`,
      regarding: { namespace, ...workload },
    });
  }

  /** Stores the refusal for the Incident. Only a new one is also logged and emitted as an Event. */
  #reportRefusal(policy: HealingPolicy, plan: Plan, submission: NotRecorded): void {
    const { clock, observer, log } = this.#ports;
    const { wait, ...refusal } = refusalOf(submission);
    observer?.decided?.(submission.kind, refusal.reason);
    const isNew = this.#parts.refusals.note(
      refusalKey(plan),
      {
        ...withRequiredRemedy(plan, refusal),
        step: plan.step,
        policyGeneration: policy.metadata.generation,
      },
      wait,
      clock.monoMs(),
    );
    if (!isNew) return;
    const { pod } = plan.target;
    log.info('a plan was not carried out', {
      incident: plan.incident,
      entity: `${pod.namespace}/${pod.name}`,
      reason: refusal.reason,
      detail: refusal.message,
    });
    this.#ports.events.emit({
      type: WARNINGS.has(refusal.reason) ? 'Warning' : 'Normal',
      reason: refusal.reason,
      action: plan.step.action,
      note: refusal.message.slice(0, MAX_EVENT_NOTE),
      regarding: { apiVersion: 'v1', kind: 'Pod', ...pod },
    });
  }
}

/** Returns why a submission created no HealingAction, and how long to wait. */
export const refusalOf = (
  submission: NotRecorded,
): Refusal & {
  readonly reason: BlockReason | 'Observed';
  readonly wait: Readonly<Record<'retryAfterMs' | 'againInMs', number | null>>;
} => {
  const wait = { retryAfterMs: null, againInMs: null };
  switch (submission.kind) {
    case 'observed':
      return { reason: 'Observed', message: 'mode Observe: nothing is done', wait };
    case 'inDoubt':
      return { reason: 'FactMissing', message: submission.message, wait };
    case 'refused': {
      const { verdict, retryAfterMs, facts } = submission;
      if (verdict.kind === 'Unknown') {
        return { reason: 'FactMissing', message: verdict.missing, wait: { ...wait, retryAfterMs } };
      }
      const { reason, message, leaderToMove, remedy, againInMs = null } = verdict;
      return {
        reason,
        message,
        ...(leaderToMove && { leaderToMove }),
        ...(remedy && { remedy }),
        ...(againInMs !== null && { until: endText(facts.nowMs + againInMs) }),
        wait: { retryAfterMs, againInMs },
      };
    }
  }
};
