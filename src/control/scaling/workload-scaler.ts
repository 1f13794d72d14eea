// SPDX-License-Identifier: Apache-2.0

import type { ReplicaChange, ReplicaHold, ReplicaHoldStatus } from '../../api/replica-hold.ts';
import { holdChargeId } from '../../api/replica-hold.ts';
import type { Fact } from '../../base/domain/actions/fact.ts';
import {
  DEMAND_STEP_MS,
  type ReplicaOwner,
  undoCommand,
} from '../../base/domain/actions/scaling.ts';
import type { ApiReply } from '../../base/domain/cluster/cluster.ts';
import type { Why } from '../../base/domain/reasons/controllers.ts';
import { nextBackoffMs } from '../../base/domain/runtime/backoff.ts';
import type { MonoMs } from '../../base/domain/runtime/clock.ts';
import { dueSurge, NEW_QUEUE } from '../../theory/control/surge.ts';
import { EMPTY_MODEL } from '../../theory/control/workload-model.ts';
import { requestApproval } from '../change/approval/request.ts';
import { dryRun } from '../change/dry-run.ts';
import { admit, type Change, type Refused, send } from '../change/pipeline.ts';
import { ChangeReporter } from '../change/reporter.ts';
import { MAX_POLICIES, type ScalingClaim } from './claims.ts';
import { lastFiring, proposeForRule, ruleRequest, withoutReturned } from './decide/add-replicas.ts';
import { type AutoscaleFacts, autoscaleFacts, type ScalingRefusal } from './decide/change.ts';
import type { ScalingFacts } from './decide/facts.ts';
import { autoscaleAction, isCharged } from './decide/guards.ts';
import { type LearnedModel, learn, learnedFrom, learnedText } from './decide/learned.ts';
import { blockerOf, type LimitedProposal, limitDirection, limitSize } from './decide/limit.ts';
import { isWritten, NO_MEMORY, propose, type ScalingProposal } from './decide/propose.ts';
import { surgeStatus, watchQueue } from './decide/queue.ts';
import { expiryMsOf } from './decide/rules.ts';
import { withRestoredValue } from './decide/saved-values.ts';
import { settle, withChange, withLearnedOwner } from './decide/settle.ts';
import { emitScalingEvents } from './events.ts';
import { type NamespaceReader, runningPods, type WorkloadWithPods } from './gather.ts';
import { writeOwner } from './owner/hand-back.ts';
import { ownerPatch, withoutFloor, withValue } from './owner/write.ts';
import type { ScalingPorts } from './ports.ts';
import { HoldRecord } from './record.ts';

const NEW: ReplicaHoldStatus = { phase: 'Watching', reason: 'StaleData', message: '' };

/** Says why a change gets no dry run; `null`: it gets one. */
const withoutDryRun = ({ mode, owner }: ScalingFacts) => {
  if (mode === 'Observe') return { skipped: 'because mode Observe sends no request' } as const;
  return owner.managedBy === null
    ? null
    : ({
        skipped: 'because another tool manages the replicas, so the change is only advice',
      } as const);
};

/** The longest backoff for a target that cannot be found. */
const MAX_RETRY_MS = 60_000;

const PHASES: Readonly<Record<string, ReplicaHoldStatus['phase']>> = {
  NotApproved: 'AwaitingApproval',
  Idle: 'Watching',
};

const blocked = (status: ReplicaHoldStatus, { reason, message }: Why): ReplicaHoldStatus => ({
  ...status,
  phase: PHASES[reason] ?? 'Blocked',
  reason,
  message,
});

/** What users should know about the owner, whatever was decided. */
const ownerNotes = ({ text, field, managedBy, pauses, mayConflict }: ReplicaOwner): string[] =>
  [
    managedBy &&
      `${managedBy} owns \`spec.${field}\`, so nothing is written: scale by the metric homeostat_wanted_replicas`,
    pauses.up && `scale-up of ${text} is paused by ${pauses.up}`,
    pauses.down && `scale-down of ${text} is paused by ${pauses.down}, so added pods stay`,
    mayConflict
      ? 'a server-side apply that sets `spec.replicas` needs --force-conflicts once'
      : null,
  ].filter((remark) => remark !== null);

const activeStatus = (
  status: ReplicaHoldStatus,
  { how, reason, message }: ScalingProposal,
  owner: ReplicaOwner,
): ReplicaHoldStatus => {
  const live = status.held === undefined ? 'Watching' : 'Holding';
  const phase = (
    { Simulated: 'Simulating', Advised: 'Advising', Floor: live, Replicas: live } as const
  )[how];
  return { ...status, phase, reason, message: [message, ...ownerNotes(owner)].join('; ') };
};

const changeOf = (
  { how, from, to, message }: Pick<ScalingProposal, 'how' | 'from' | 'to' | 'message'>,
  { nowMs, workload }: ScalingFacts,
): ReplicaChange => ({
  time: new Date(nowMs).toISOString(),
  how,
  from,
  to,
  replicas: workload.desiredReplicas,
  because: message.slice(0, 256),
});

const ownerWith = ({ owner, hold, step, nowMs }: ScalingFacts, value: number): ReplicaOwner =>
  withValue(owner, value, { hold, until: new Date(nowMs + expiryMsOf(step.params)).toISOString() });

/** Why our floor must go, or the replicas that we took away must come back; `null`: nothing must. */
const endOfHold = (
  { owner: { floor, value, bounds, managedBy, field }, hold, nowMs, mode }: ScalingFacts,
  { held }: ReplicaHoldStatus,
  { how }: ScalingProposal,
  blocker: ScalingRefusal | null,
): string | null => {
  const isTakenAway = bounds === null && held !== undefined && held.value < held.before;
  if (floor?.hold === hold) {
    if (floor.value !== value) return 'somebody else has set the minimum';
    if (Date.parse(floor.until) <= nowMs) return `the floor expired at ${floor.until}`;
  } else if (!isTakenAway) return null;
  if (blocker?.releases === true) return blocker.message;
  if (isWritten(how)) return null;
  return how === 'Advised' ? `${managedBy} owns \`spec.${field}\`` : `the mode is ${mode}`;
};

const withUndo = (status: ReplicaHoldStatus, owner: ReplicaOwner): ReplicaHoldStatus => {
  const { held } = status;
  const isChanged = held !== undefined && held.value !== held.before;
  return { ...status, undo: isChanged ? undoCommand(owner, held) : undefined };
};

/** Lists every setting for an approver, such as `slo.latency 500ms`. */
const settingsOf = (value: unknown, path = ''): readonly string[] =>
  typeof value === 'object' && value !== null
    ? Object.entries(value).flatMap(([key, each]) =>
        settingsOf(each, path ? `${path}.${key}` : key),
      )
    : [`${path} ${value}`];

/** A user approves the settings once, because a surge does not wait for the approval of each change. */
const settingsRequest = ({ workload: { ref }, step }: ScalingFacts) => ({
  what: `autoscaling of ${ref.kind} ${ref.name} with ${settingsOf(step.params).join(', ')}`,
  terms: JSON.stringify(step.params),
});

/**
 * Scales one workload:
 *
 *     gather ─► settle the ReplicaHold ─► learn ─► propose ─► limit ─► pipeline ─► write ─► hand the field back
 *
 * Whatever is lost between record and write, the next step finds out by settling.
 */
export class WorkloadScaler {
  /** The current status; `null`: nothing was decided yet. */
  status: ReplicaHoldStatus | null = null;
  readonly #ports: ScalingPorts;
  readonly #reporter: ChangeReporter;
  readonly #record: HoldRecord;
  #learned: LearnedModel = EMPTY_MODEL;
  #queue = NEW_QUEUE;
  #memory = NO_MEMORY;
  #dueMs: MonoMs = Number.NEGATIVE_INFINITY;
  /** The inputs of the last step. When they change, the next step runs before it is due. */
  #lastInputs = '';
  #retryMs = 0;

  constructor(ports: ScalingPorts) {
    this.#ports = ports;
    this.#reporter = new ChangeReporter(ports.observer);
    this.#record = new HoldRecord(ports);
  }

  /** The ReplicaHold as it was last read or written, even if it has been deleted since; `null`: there was none. */
  get hold(): ReplicaHold | null {
    return this.#record.last;
  }

  /** Decides when there is a new demand sample, and periodically without one. */
  async step(claim: ScalingClaim, reader: NamespaceReader): Promise<void> {
    const { clock } = this.#ports;
    if (claim.isSurplus) {
      const message = `more than ${MAX_POLICIES} policies select this workload for autoscale, and this one is not evaluated: remove some`;
      this.status = blocked(NEW, { reason: 'Conflict', message });
      return;
    }
    const isDue = clock.monoMs() >= this.#dueMs;
    if (!isDue && claim.watched === null) return;
    const workloadWithPods = await reader.workloadWithPods(claim);
    const demand = await this.#observe(claim, workloadWithPods, reader);
    const sampleMs = demand.kind === 'known' ? demand.value.atMs : 0;
    const inputs = [
      sampleMs,
      dueSurge(this.#queue)?.pods,
      claim.policy.metadata.generation,
      reader.approvals,
    ].join();
    if (!isDue && inputs === this.#lastInputs) return;
    this.#lastInputs = inputs;
    this.#schedule(claim, workloadWithPods.kind === 'known');
    if (workloadWithPods.kind === 'unknown')
      return this.#blockOnMissingFact(workloadWithPods.missing);
    const hold = await this.#record.open(
      claim,
      workloadWithPods.value.workload.ref,
      reader.holdUids,
    );
    if (hold.kind === 'unknown') return this.#blockOnMissingFact(hold.missing);
    // Only the ReplicaHold knows the replicas that a workload had before: a new one inherits them from memory.
    const before = hold.value.status ?? {
      ...NEW,
      held: this.status?.held,
      overwritten: this.status?.overwritten,
    };
    if (this.#learned === EMPTY_MODEL) this.#learned = learnedFrom(before.learned);
    const facts = await reader.facts(claim, workloadWithPods.value, demand);
    this.status =
      facts.kind === 'known'
        ? withUndo(await this.#decide(hold.value, before, facts.value, reader), facts.value.owner)
        : blocked(before, { reason: 'FactMissing', message: facts.missing });
    // A first change that never took effect costs no budget.
    if ((this.status.chargedAt ?? this.status.intent) === undefined)
      this.#ports.ledger.release(claim.target.namespace, holdChargeId(claim.hold));
    const failure = await this.#write(this.status);
    if (failure !== null) return this.#blockOnMissingFact(failure);
    emitScalingEvents(this.#ports, workloadWithPods.value.workload.ref, before, this.status);
  }

  /** Reads the demand. The queue is watched at every poll, so that a surge does not wait for the next sample. */
  async #observe(
    claim: ScalingClaim,
    found: Fact<WorkloadWithPods>,
    reader: NamespaceReader,
  ): Promise<ScalingFacts['demand']> {
    if (found.kind === 'unknown') return found;
    const demand = await reader.demand(claim, found.value);
    const [{ step }, nowMs] = [claim, this.#ports.clock.wallMs()];
    this.#queue =
      step.params.surge === true
        ? watchQueue(
            this.#queue,
            { nowMs, step, demand, pods: runningPods(found.value) },
            this.#learned,
            this.#memory.scale.allowance,
          )
        : NEW_QUEUE;
    return demand;
  }

  #schedule({ watched }: ScalingClaim, isFound: boolean): void {
    // A watched workload sees a new sample at once, so it can wait longer. Others must poll often enough to miss none.
    const stepMs = DEMAND_STEP_MS * (watched === null ? 0.7 : 1.2);
    this.#retryMs = isFound
      ? 0
      : nextBackoffMs({ firstMs: stepMs, maxMs: MAX_RETRY_MS }, this.#retryMs);
    this.#dueMs = this.#ports.clock.monoMs() + Math.max(stepMs, this.#retryMs);
  }

  #blockOnMissingFact(message: string): void {
    this.status = blocked(this.status ?? NEW, { reason: 'FactMissing', message });
  }

  #write(status: ReplicaHoldStatus): Promise<string | null> {
    return this.#record.write(status, () => learnedText(this.#learned));
  }

  async #approval(record: ReplicaHold, facts: ScalingFacts, status: ReplicaHoldStatus) {
    const { rule } = facts.step;
    const request = rule ? ruleRequest(rule, facts, status) : settingsRequest(facts);
    if (request === null) return { approval: undefined, refusal: null };
    const asksAgain = 'asksAgain' in request && request.asksAgain;
    return requestApproval(this.#ports, facts.snapshot, {
      record: asksAgain ? { metadata: record.metadata } : record,
      kind: 'replicahold',
      ...request,
    });
  }

  async #decide(
    hold: ReplicaHold,
    before: ReplicaHoldStatus,
    gathered: ScalingFacts,
    reader: NamespaceReader,
  ): Promise<ReplicaHoldStatus> {
    const [recorded, found] = withRestoredValue(before, gathered);
    const { rule } = found.step;
    const reconciled = settle(withoutReturned(recorded, found), found);
    const facts = { ...withLearnedOwner(found, reconciled), queue: this.#queue };
    const { owner, mode, workload } = facts;
    const { approval, refusal: unapproved } = await this.#approval(hold, facts, reconciled);
    const settled = { ...reconciled, approval };
    this.#learned = learn(this.#learned, facts);
    const wanted = rule
      ? proposeForRule(rule, facts, settled, this.#memory)
      : propose(facts, settled, this.#learned, this.#memory);
    this.#memory = wanted.memory;
    const seen = {
      ...settled,
      ...wanted.estimates,
      surge: surgeStatus(facts),
      firing: lastFiring(facts, settled),
      mode,
      owner: owner.text,
      replicas: workload.desiredReplicas,
      wanted: wanted.from,
    };
    const proposed = autoscaleFacts(facts, seen, wanted);
    const blocker = blockerOf(proposed) ?? unapproved;
    const end = endOfHold(facts, seen, wanted, blocker);
    let proposal: LimitedProposal = limitDirection(wanted, proposed);
    if (blocker === null && end === null && proposal.to !== proposal.from) {
      const read = { ...proposed, ...(await reader.liveFacts(proposed)) };
      proposal = limitSize(proposal, read);
      if (proposal.to !== proposal.from) {
        const { status, blockedBy } = await this.#change(
          { ...read, to: proposal.to },
          proposal,
          unapproved,
        );
        return blockedBy === undefined
          ? activeStatus(status, proposal, owner)
          : blocked(status, blockedBy);
      }
    }
    const refusal = wanted.to === wanted.from ? undefined : (blocker ?? proposal.refusal);
    if (refusal === undefined) this.#reporter.idle();
    else this.#reporter.refused(refusal.reason);
    const { status, blockedBy = blocker } = await this.#renewOrRelease(seen, facts, end);
    return blockedBy === null ? activeStatus(status, proposal, owner) : blocked(status, blockedBy);
  }

  /** Releases what Homeostat holds, or renews a floor when half of its time is over. */
  async #renewOrRelease(
    status: ReplicaHoldStatus,
    facts: ScalingFacts,
    end: string | null,
  ): Promise<ScalingResult> {
    const { owner, step, nowMs } = facts;
    if (end !== null) {
      const [how, plain] =
        owner.bounds === null
          ? (['Replicas', ownerWith(facts, status.held?.before ?? owner.value)] as const)
          : (['Floor', withoutFloor(owner)] as const);
      const intent =
        plain.value === owner.value
          ? undefined
          : changeOf({ how, from: owner.value, to: plain.value, message: end }, facts);
      return this.#send({ ...status, intent }, facts, plain);
    }
    const leftMs = Date.parse(status.held?.until ?? '') - nowMs;
    const isDue = leftMs < expiryMsOf(step.params) / 2 + DEMAND_STEP_MS;
    return isDue ? this.#send(status, facts, ownerWith(facts, owner.value)) : { status };
  }

  /** @param unapproved the result of the approval step: settings are approved before any change is due */
  async #change(
    facts: AutoscaleFacts,
    proposal: ScalingProposal,
    unapproved: Why | null,
  ): Promise<ScalingResult> {
    const ports = this.#ports;
    const { scaling, status, plan, nowMs } = facts;
    const [intent, next] = [changeOf(proposal, scaling), ownerWith(scaling, proposal.to)];
    const recorded = isWritten(proposal.how) ? { ...status, intent } : withChange(status, intent);
    const charge = {
      id: holdChargeId(scaling.hold),
      policyUid: plan.policyUid,
      workloadUid: plan.target.workload.uid,
      atMs: nowMs,
    };
    const isObserved = scaling.mode === 'Observe';
    const change: Change<AutoscaleFacts, ScalingRefusal> = {
      action: autoscaleAction,
      facts,
      charge: isCharged(facts) ? charge : null,
      reporter: isObserved ? null : this.#reporter,
    };
    const admitted = await admit(ports, change, {
      dryRun: withoutDryRun(scaling) ?? (() => dryRun(ports, [ownerPatch(next)])),
      approve: async () => unapproved,
      record: async () => {
        const failure = await this.#write(
          isWritten(proposal.how) ? recorded : activeStatus(recorded, proposal, scaling.owner),
        );
        return { result: failure, isRecorded: failure === null };
      },
    });
    if (admitted.kind === 'refused') return this.#refused(facts, admitted);
    if (admitted.result !== null)
      return { status, blockedBy: { reason: 'FactMissing', message: admitted.result } };
    if (!isWritten(proposal.how)) {
      if (!isObserved) ports.observer?.ended?.(autoscaleAction.id, 'Simulated');
      return { status: recorded };
    }
    const sent = await send(ports, change, {
      send: () => this.#writeOwner(recorded, scaling, next),
    });
    if (sent.kind === 'refused') return this.#refused(facts, sent);
    const { blockedBy, status: after } = sent.result;
    // After a conflict it is neither: the next step proposes it again.
    if (blockedBy !== undefined || after.intent === undefined)
      ports.observer?.ended?.(autoscaleAction.id, blockedBy === undefined ? 'Succeeded' : 'Failed');
    return sent.result;
  }

  /** Renews the floor, which must not expire just because a change was refused. */
  async #refused(
    { status, scaling }: AutoscaleFacts,
    { refusal, dryRun: result }: Refused<ScalingRefusal>,
  ): Promise<ScalingResult> {
    const done = await this.#renewOrRelease(status, scaling, null);
    if (result?.kind !== 'targetChanged') return { ...done, blockedBy: refusal };
    this.#dueMs = Number.NEGATIVE_INFINITY;
    return done;
  }

  /** Renews or undoes a change: the record first, then the owner. */
  async #send(
    status: ReplicaHoldStatus,
    facts: ScalingFacts,
    next: ReplicaOwner,
  ): Promise<ScalingResult> {
    const failure = await this.#write(status);
    return failure === null
      ? this.#writeOwner(status, facts, next)
      : { status, blockedBy: { reason: 'FactMissing', message: failure } };
  }

  async #writeOwner(
    status: ReplicaHoldStatus,
    facts: ScalingFacts,
    next: ReplicaOwner,
  ): Promise<ScalingResult> {
    const reply = await writeOwner(this.#ports, next);
    return reply.kind === 'ok'
      ? { status: settle(status, { ...facts, owner: next }) }
      : this.#failed(status, next, reply);
  }

  #failed(
    status: ReplicaHoldStatus,
    { text }: ReplicaOwner,
    reply: Exclude<ApiReply, { kind: 'ok' }>,
  ): ScalingResult {
    // An autoscaler writes its status all the time, so a conflict is not a refusal and is retried at once.
    if (reply.kind === 'refused' && reply.status === 409) {
      this.#dueMs = Number.NEGATIVE_INFINITY;
      return { status };
    }
    return {
      status,
      blockedBy: { reason: 'Refused', message: `${text} could not be written: ${reply.message}` },
    };
  }
}

/** The status after a step, and what blocked the step, if anything. */
interface ScalingResult {
  readonly status: ReplicaHoldStatus;
  readonly blockedBy?: Why;
}
