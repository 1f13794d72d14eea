// SPDX-License-Identifier: Apache-2.0

import type { Refusal } from '../../../api/container-decision.ts';
import type { HealingAction } from '../../../api/healing-action.ts';
import type { HealingPolicy } from '../../../api/healing-policy.ts';
import { isUndo, restoresObjects } from '../../../base/domain/actions/action-traits.ts';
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

/** A revert and a rollback are two ways back, and either may exist without the other. */
const givesWay = (plan: Plan, reason: string, next: Plan): boolean => {
  if (plan.rule || (next.rule && reason !== 'FactMissing')) return true;
  if (next.revert?.refusal) return reason === 'NoWayBack';
  // What a revert waits for, such as another request for the same deploy, a rollback must wait for too.
  if (restoresObjects(plan.step.action)) return reason !== 'TargetBusy';
  // What follows a trial that is not possible is another remedy, with guards of its own.
  if (plan.trial && (next.trial || isUndo(next.step.action))) return reason !== 'FactMissing';
  const hasYielded = next.step.index < plan.step.index;
  return (
    plan.isOnlyAutomatic === true ||
    ABOUT_ONE_STEP.has(reason) ||
    (((next.revert ?? next.trial) !== undefined || hasYielded) && reason === 'NoWayBack')
  );
};

type NotRecorded =
  | Exclude<Submission, { kind: 'recorded' }>
  | { readonly kind: 'inDoubt'; readonly message: string };

/** The reason of a refusal by one of the action's own preconditions. `FactMissing` then means that its sources in Git are being read. */
const objectionOf = (submission: Submission | NotRecorded): BlockReason | undefined => {
  if (submission.kind !== 'refused' || submission.facts.objection.kind === 'unknown')
    return undefined;
  const reason = submission.facts.objection.value?.reason;
  return reason === refusalOf(submission).reason ? reason : undefined;
};

/** The refusal of a later rule must not replace the one that leads to a pull request. */
const hidesGit = ({ rule }: Plan, earlier: NotRecorded): boolean =>
  rule !== undefined && objectionOf(earlier) === 'OwnedByGit';

/** Only the owners of two workloads that need different settings can settle that, and each new pod adds to the harm. */
const escalating = <T extends Refusal>({ live, revert }: Plan, refusal: T): T =>
  live && revert?.dependents?.length && refusal.reason === 'NoWayBack' && refusal.remedy
    ? { ...refusal, remedy: { ...refusal.remedy, isRequired: true } }
    : refusal;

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
   * Returns true if a HealingAction was created.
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

  async #submit(
    policy: HealingPolicy,
    [plan, ...later]: readonly [Plan, ...Plan[]],
    signal: AbortSignal,
    before?: { readonly plan: Plan; readonly submission: NotRecorded },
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
    const held = this.#parts.runner.heldFor(namespace);
    const submission =
      held === undefined
        ? await span.run(() => execution.submit(plan))
        : ({ kind: 'inDoubt', message: held } as const);
    const keys = { incident: plan.incident, entity: `${namespace}/${name}`, traceId: span.traceId };
    log.info('the guards evaluated a plan', {
      ...keys,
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
    const { reason } = refusalOf(submission);
    span.end({ ok: submission.kind === 'observed', message: `${submission.kind} ${reason}` });
    const [next, ...rest] = afterRefusal(plan, reason, later);
    // Why the whole deploy cannot be undone says more than why a part of it must not be.
    const isForGit =
      reason === 'NotConfident'
        ? before && objectionOf(before.submission) === 'OwnedByGit'
        : reason === 'OwnedByGit' && this.#parts.refusals.reverts.get(plan.incident);
    const shown =
      before &&
      ((before.plan.revert && (reason === 'NoWayBack' || isForGit)) ||
        hidesGit(plan, before.submission))
        ? before
        : { plan, submission };
    const awaitsSources = isUndo(plan.step.action) && objectionOf(submission) === 'FactMissing';
    if (next !== undefined && !awaitsSources && givesWay(plan, reason, next))
      return this.#submit(policy, [next, ...rest], signal, shown);
    this.#notActed(policy, shown.plan, shown.submission);
    return false;
  }

  #noteRevert(policy: HealingPolicy, plan: Plan, submission: Submission | NotRecorded): void {
    const reason = objectionOf(submission);
    const isLeftToGit = reason === 'OwnedByGit';
    const goesAhead = reason === 'FactMissing' || submission.kind === 'recorded';
    const { reverts } = this.#parts.refusals;
    if (!restoresObjects(plan.step.action)) {
      // A rollback needs the commits of its own release.
      if (goesAhead) reverts.delete(plan.incident);
    } else if (goesAhead || isLeftToGit)
      reverts.set(plan.incident, plannedRevert(plan, policyParamsOf(plan, policy), isLeftToGit));
    else if (reason === 'NoWayBack') reverts.set(plan.incident, undefined);
    else reverts.delete(plan.incident);
  }

  /** Warns early, once for each chain of replacements, that restarts only gain time and do not fix the cause. */
  #warnOfRecurrence({ target, step }: Plan, { spec }: HealingAction): void {
    if (spec.lineageGeneration !== 2 || spec.rule || isUndo(step.action)) return;
    const { namespace, ...workload } = target.workload;
    this.#ports.events.emit({
      type: 'Warning',
      reason: 'Recurring',
      action: step.action,
      note: `container ${target.container} has ${spec.cause.type} again after its ${step.action}: the cause is in the program, and each ${step.action} only gains time`,
      regarding: { namespace, ...workload },
    });
  }

  #notActed(policy: HealingPolicy, plan: Plan, submission: NotRecorded): void {
    const { clock, observer, log } = this.#ports;
    const { wait, ...refusal } = refusalOf(submission);
    observer?.decided?.(submission.kind, refusal.reason);
    const isNew = this.#parts.refusals.note(
      refusalKey(plan),
      {
        ...escalating(plan, refusal),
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
      note: refusal.message.slice(0, 1024),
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
