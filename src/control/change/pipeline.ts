// SPDX-License-Identifier: Apache-2.0
/**
 * The path of every change that Homeostat makes, whichever controller proposes it:
 *
 *     admit: guards → server-side dry run → approval → reserve budget → record
 *     send:  re-check live → send
 *
 * Both report their result. What happens between and after them belongs to the state machine of the record: a
 * HealingAction, a ReplicaHold or a QuorumGroup. Undoing a change of ours does not pass here, so no pause holds it back.
 */
import type { HealingAction } from '../../api/healing-action.ts';
import type { Fact } from '../../base/domain/actions/fact.ts';
import type { Charge } from '../../base/domain/actions/scaling.ts';
import type { ClusterPort } from '../../base/domain/cluster/cluster.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import { summarise } from '../../kubernetes/objects/healing-action.ts';
import { mapFact } from '../gather/reads.ts';
import type { ChangeFacts, DryRunResult } from '../safety/change-facts.ts';
import {
  DRY_RUN_GUARD,
  firstRefusal,
  type GuardedAction,
  isExempt,
  type Refusal,
} from '../safety/guard-table.ts';
import type { GuardId } from '../safety/guards/index.ts';
import type { BudgetLedger } from './budget-ledger.ts';
import { editedPolicy, readControls } from './controls.ts';
import type { ChangeReporter } from './reporter.ts';

/** What the pipeline needs. */
export interface PipelinePorts {
  readonly cluster: ClusterPort;
  readonly clock: Clock;
  readonly ledger: BudgetLedger;
}

/** A proposed change, with the facts that its controller has gathered. */
export interface Change<Facts, R> {
  readonly action: GuardedAction<Facts, R>;
  readonly facts: Facts;
  /**
   * What budgets count once it is recorded. `HealingAction`: its record is the charge. `null`: nothing, because it is
   * simulated or continues a change that was counted.
   */
  readonly charge: Charge | 'HealingAction' | null;
  /** `null`: the caller reports the decision, because it may try another step first. */
  readonly reporter: ChangeReporter | null;
  /** Replaces the evaluation of the guards. A backtest has to get past facts that a recording lacks. */
  readonly evaluate?: ((facts: Facts, ids?: readonly GuardId[]) => R | Refusal | null) | undefined;
}

/** The result of writing a record. */
export interface Recording<T> {
  readonly result: T;
  /** False: nothing may be sent, so a reservation is released. */
  readonly isRecorded: boolean;
  /** The HealingAction that was created, if that is all that changed. */
  readonly created?: HealingAction;
}

/** Writes the record. @param records the live HealingActions that the budgets were checked against, if they were read */
export type Recorder<T> = (records: readonly HealingAction[] | null) => Promise<Recording<T>>;

/** The steps of admission that depend on the action and on the kind of its record. */
export interface AdmissionSteps<Facts, R, T> {
  /** Skipped only where the action is exempt, or no request would be sent to the target. */
  readonly dryRun: (() => Promise<Fact<DryRunResult>>) | { readonly skipped: `because ${string}` };
  /** Requests approval where it is needed; `null`: go on. `afterRecord`: the record itself waits for it. */
  readonly approve: (() => Promise<R | Refusal | null>) | 'afterRecord';
  /** Reads again what was cached while the change waited. */
  readonly refresh?: () => Promise<Partial<Facts>>;
  readonly record: Recorder<T>;
}

/** A change that did not pass. */
export interface Refused<R> {
  readonly kind: 'refused';
  readonly step: 'guards' | 'dryRun' | 'approval' | 'reserve' | 'recheck';
  readonly refusal: R | Refusal;
  /** What the dry run answered, if that is the cause. */
  readonly dryRun?: DryRunResult;
}

/** What became of a change. */
export type Outcome<R, T> = Refused<R> | { readonly kind: 'passed'; readonly result: T };

type AnyRefusal = Refusal<string>;

const evaluate = <Facts extends ChangeFacts, R extends AnyRefusal>(
  change: Change<Facts, R>,
  facts: Facts,
  ids?: readonly GuardId[],
): R | Refusal | null =>
  change.evaluate === undefined
    ? firstRefusal(change.action, facts, ids)
    : change.evaluate(facts, ids);

/** A HealingAction's facts are gathered with the charges. */
const withCharges = <Facts extends ChangeFacts, R>(
  { ledger }: PipelinePorts,
  { facts, charge }: Change<Facts, R>,
): Facts =>
  charge === 'HealingAction'
    ? facts
    : { ...facts, charges: ledger.charges(facts.plan.target.workload.namespace, charge?.id) };

const refuse = <Facts, R extends AnyRefusal>(
  { reporter }: Change<Facts, R>,
  step: Refused<R>['step'],
  refusal: R | Refusal,
): Refused<R> => {
  reporter?.refused(refusal.reason);
  return { kind: 'refused', step, refusal };
};

const releaseCharge = <Facts extends ChangeFacts, R>(
  { ledger }: PipelinePorts,
  { charge, facts }: Change<Facts, R>,
): void => {
  if (charge !== null && charge !== 'HealingAction')
    ledger.release(facts.plan.target.workload.namespace, charge.id);
};

/** The last steps of admission. A HealingAction that was approved after it was recorded resumes here. */
export const reserveAndRecord = async <Facts extends ChangeFacts, R extends AnyRefusal, T>(
  ports: PipelinePorts,
  change: Change<Facts, R>,
  record: Recorder<T>,
): Promise<Outcome<R, T>> => {
  const { ledger, clock } = ports;
  const { charge, facts } = change;
  const { namespace } = facts.plan.target.workload;
  const own = charge === 'HealingAction' ? null : charge;
  const write = async (records: readonly HealingAction[] | null) => {
    if (own !== null) ledger.reserve(namespace, own);
    const { result, isRecorded, created } = await record(records);
    if (isRecorded) change.reporter?.recorded();
    else releaseCharge(ports, change);
    return { result: { kind: 'passed', result } as const, ...(created && { created: [created] }) };
  };
  const hasBudgets =
    facts.policy.kind === 'unknown' || facts.policy.value.spec.safety.budgets !== undefined;
  // Where no limit counts the other changes, it need not wait for them.
  if (charge === null || (own !== null && !hasBudgets)) return (await write(null)).result;
  return ledger.inTurn<Outcome<R, T>>(namespace, async (records) => {
    const refusal = evaluate(change, {
      ...facts,
      nowMs: clock.wallMs(),
      records: mapFact(records, (all) => all.map(summarise)),
      charges: ledger.charges(namespace, own?.id),
    });
    if (refusal !== null) return { result: refuse(change, 'reserve', refusal), created: [] };
    return write(records.kind === 'known' ? records.value : null);
  });
};

/** Decides whether a change may be made, and records it. Nothing but a dry run is sent to its target. */
export const admit = async <Facts extends ChangeFacts, R extends AnyRefusal, T>(
  ports: PipelinePorts,
  change: Change<Facts, R>,
  steps: AdmissionSteps<Facts, R, T>,
): Promise<Outcome<R, T>> => {
  const gathered = withCharges(ports, change);
  const byGuard = evaluate(change, gathered);
  if (byGuard !== null) return refuse(change, 'guards', byGuard);

  const dryRun =
    'skipped' in steps.dryRun || isExempt(change.action, DRY_RUN_GUARD)
      ? null
      : await steps.dryRun();
  const facts = { ...gathered, dryRun };
  // No other fact has changed, and no other guard reads this one.
  const byDryRun = dryRun === null ? null : evaluate(change, facts, [DRY_RUN_GUARD]);
  if (byDryRun !== null) {
    return {
      ...refuse(change, 'dryRun', byDryRun),
      ...(dryRun?.kind === 'known' && { dryRun: dryRun.value }),
    };
  }

  const unapproved = steps.approve === 'afterRecord' ? null : await steps.approve();
  if (unapproved !== null) return refuse(change, 'approval', unapproved);

  const fresh = { ...facts, ...(await steps.refresh?.()) };
  const byFreshGuard = steps.refresh === undefined ? null : evaluate(change, fresh);
  if (byFreshGuard !== null) return refuse(change, 'guards', byFreshGuard);

  return reserveAndRecord(ports, { ...change, facts: fresh }, steps.record);
};

/**
 * Sends a recorded change that was decided on watched objects, if the guards still pass on a live read of the policy and
 * the namespaces: a watch can lag, and a user who has just paused must be obeyed. A HealingAction gathers all its facts
 * live instead, and asks the same guards, before its first request.
 */
export const send = async <Facts extends ChangeFacts, R extends AnyRefusal, T>(
  ports: PipelinePorts,
  change: Change<Facts, R>,
  steps: {
    /** A last check of the controller's own, made after the reads; `null`: go on. */
    readonly confirm?: () => R | Refusal | null;
    readonly send: () => Promise<T>;
  },
): Promise<Outcome<R, T>> => {
  const { facts } = change;
  const controls = await readControls(ports, facts);
  const refusal =
    evaluate(change, { ...withCharges(ports, change), ...controls, nowMs: ports.clock.wallMs() }) ??
    editedPolicy(facts, controls) ??
    steps.confirm?.() ??
    null;
  if (refusal === null) return { kind: 'passed', result: await steps.send() };
  releaseCharge(ports, change);
  return refuse(change, 'recheck', refusal);
};
