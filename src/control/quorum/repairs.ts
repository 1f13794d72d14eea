// SPDX-License-Identifier: Apache-2.0

import { isActingMode } from '../../api/healing-policy.ts';
import { groupCharge, MAX_MOVES, type QuorumGroupStatus } from '../../api/quorum-group.ts';
import type { Repair } from '../../api/repair.ts';
import { type Fact, unknown } from '../../base/domain/actions/fact.ts';
import type { ApiRequest } from '../../base/domain/cluster/cluster.ts';
import type { RepairSite } from '../../base/domain/cluster/repair-site.ts';
import type { Why } from '../../base/domain/reasons/controllers.ts';
import { ReadCache } from '../../base/domain/runtime/read-cache.ts';
import { dryRun } from '../change/dry-run.ts';
import { admit, type Change, send } from '../change/pipeline.ts';
import { ChangeReporter } from '../change/reporter.ts';
import { gatherWatchedInvariantInputs } from '../gather/invariants.ts';
import type { DryRunResult } from '../safety/change-facts.ts';
import { firstRefusal } from '../safety/guard-table.ts';
import { readSite } from './adapters/etcd/site.ts';
import { requestsOf } from './adapters/etcd/site-requests.ts';
import type { GroupClaim } from './claims.ts';
import { STALE } from './deadline.ts';
import { forStep, groupChangeFacts } from './decide/facts.ts';
import { type RepairFacts, repairActions, repairSettingsOf } from './decide/repair/guards.ts';
import {
  faultKeyOf,
  lossOf,
  type MemberLoss,
  proposalOf,
  termsOf,
  withVolumes,
} from './decide/repair/proposal.ts';
import { isHealed, isIrreversible, isOverdue } from './decide/repair/request.ts';
import { fingerprintOf, memberChangeOf, turnAt, wakeRequestOf } from './decide/repair/state.ts';
import { isStopReason, NOT_ALLOWED, stopped } from './decide/repair/unfinished.ts';
import { versionRefusal } from './decide/repair/versions.ts';
import type { MemberClient } from './member-client.ts';
import type { GroupObservation } from './move-leader.ts';
import type { QuorumPorts } from './ports.ts';
import { REPEAT_READ_MS } from './ports.ts';
import type { GroupRecord } from './record.ts';
import { requestRepairApproval } from './repair-approval.ts';

/** No member is replaced for this long after a repair, so that a wrong verdict costs one member and not all in turn. */
const COOLDOWN_MS = 15 * 60_000;
/** No step is sent on an older probe. */
const SEND_MS = 2_000;
/** Longer than the longest interval between probes. */
const GAP_MS = 10_000;
/** A request outlasts a gap in the evidence for so long. A new one would refuse the command that approvers were sent. */
const UNCONFIRMED_MS = 2 * 60_000;

const NOT_READ = unknown('the InvariantSpecs have not been read');

const UNWATCHED: Why = {
  reason: 'NotCorroborated',
  message: 'the group was not watched for a time, so the loss must last for `after` again',
};

/** Measures how long a value has been unchanged. Restarts after a gap in the observations. */
class UnchangedTimer {
  #what: string | undefined;
  #sinceMs = 0;
  #seenMs = 0;

  of(what: string, nowMs: number): number {
    if (what !== this.#what || nowMs - this.#seenMs > GAP_MS)
      [this.#what, this.#sinceMs] = [what, nowMs];
    this.#seenMs = nowMs;
    return nowMs - this.#sinceMs;
  }
}

const waiting = (repair: Repair, why: Why | null): Repair => ({
  ...repair,
  reason: why?.reason,
  message: why?.message.slice(0, 1024),
});

const disallowed = (repair: Repair, { invalid, workload }: GroupClaim, endedAt: string): Repair =>
  // The policy that allowed it may be the invalid one, and another has only taken its place.
  invalid === null
    ? stopped(
        { ...repair, state: 'Cancelled', endedAt },
        { reason: NOT_ALLOWED, message: `the policy has no \`${repair.action}\` any more` },
        workload.ref,
      )
    : stopped(repair, invalid, workload.ref);

const withRefusal = (repair: Repair, why: Why | null, { workload }: GroupClaim): Repair =>
  why !== null && isStopReason(why.reason)
    ? stopped(repair, why, workload.ref)
    : waiting(repair, why);

const isAbout = (repair: Repair | undefined, loss: MemberLoss | null): boolean =>
  loss !== null && repair?.action === loss.action && repair.member === loss.member;

/**
 * Repairs one group. A lasting loss is proposed to the pipeline. Once the repair is admitted, each probe advances it by
 * at most one transition: record a step, send it, or see it done.
 * A step is sent only at the probe after the one at which this process recorded it. All durations use this process's
 * monotonic clock, so a new leader waits for them again.
 */
export class GroupRepairer {
  readonly #ports: QuorumPorts;
  readonly #members: MemberClient;
  readonly #ages = {
    finding: new UnchangedTimer(),
    fingerprint: new UnchangedTimer(),
    request: new UnchangedTimer(),
  };
  /** The `sentAt` that was proposed at the last probe. */
  #armed: string | undefined;
  /** Whether this process saw the request, and so the group ever since its approval. */
  #hasSeenRequest = false;
  /** When the probes stopped confirming the pending request. */
  #unconfirmedMs: number | undefined;
  readonly #record: GroupRecord;
  readonly #reads: ReadCache<Pick<RepairFacts, 'site' | 'invariantInputs'>>;
  readonly #dryRuns: ReadCache<Fact<DryRunResult>>;
  readonly #reporter: ChangeReporter;

  constructor(ports: QuorumPorts, record: GroupRecord, members: MemberClient) {
    this.#ports = ports;
    this.#record = record;
    this.#members = members;
    this.#reads = new ReadCache(ports.clock, 1);
    this.#dryRuns = new ReadCache(ports.clock, 1);
    this.#reporter = new ChangeReporter(ports.observer);
  }

  /** Returns the status to write, with the state of the repair after this probe. */
  async step(observation: GroupObservation, status: QuorumGroupStatus): Promise<QuorumGroupStatus> {
    const {
      group,
      view: { course, probedMs },
    } = observation;
    const before = group.status?.repair;
    const lastedMs = this.#ages.finding.of(faultKeyOf(observation.view), probedMs);
    this.#quietMs(observation);
    this.#hasSeenRequest ||= before?.state === 'Asked';
    if (before?.state === 'Running') {
      const repair = await this.#advance(observation, before, lastedMs);
      return {
        ...status,
        repair,
        ...(repair.state === 'Running' && status.phase === 'Watching' && { phase: 'Repairing' }),
      };
    }
    if (!course.isSteady) return status;
    // Its remaining commands would do harm from now on.
    if (before?.state === 'Cancelled' && before.reason && course.finding.verdict === 'Healthy')
      return {
        ...status,
        repair: { ...waiting(before, null), message: 'the group is Healthy again' },
      };
    const { proposal, kept } = this.#propose(observation, before, lastedMs);
    if (proposal === undefined) this.#reporter.idle();
    const next =
      proposal === undefined
        ? { ...status, repair: kept }
        : await this.#admit(observation, status, proposal);
    if (!this.#keepsRequest(observation, status, next.repair)) return next;
    const { reason, message, approval } = group.status ?? {};
    return { ...status, phase: 'AwaitingApproval', reason, message, approval };
  }

  /** Whether the pending request stays open although this probe does not confirm it. */
  #keepsRequest(
    { group, view, facts }: GroupObservation,
    { phase }: QuorumGroupStatus,
    proposed: Repair | undefined,
  ): boolean {
    const asked = group.status?.phase === 'AwaitingApproval' ? group.status.repair : undefined;
    const loss = lossOf(view, this.#members.probes);
    const isUnconfirmed =
      asked?.state === 'Asked' &&
      // Otherwise a move of the leader has taken its place.
      (phase === 'Watching' || phase === 'Blocked') &&
      isActingMode(forStep(facts, asked.action).mode) &&
      repairSettingsOf(facts.policy, asked.action) !== null &&
      (loss === null
        ? !isHealed(asked, view.sight)
        : isAbout(asked, loss) && proposed?.reason === 'FactMissing');
    this.#unconfirmedMs = isUnconfirmed ? (this.#unconfirmedMs ?? view.probedMs) : undefined;
    return view.probedMs - (this.#unconfirmedMs ?? -Infinity) < UNCONFIRMED_MS;
  }

  /** @returns `kept`: nothing is proposed, and this stays in the status */
  #propose(
    observation: GroupObservation,
    before: Repair | undefined,
    lastedMs: number,
  ): { readonly proposal?: Repair; readonly kept?: Repair | undefined } {
    const { view, claim, facts } = observation;
    const ended = before?.endedAt === undefined ? undefined : before;
    const loss = lossOf(view, this.#members.probes);
    const settings = loss && repairSettingsOf(facts.policy, loss.action);
    if (loss === null || settings === null || forStep(facts, loss.action).mode === 'Observe')
      return { kept: ended };
    const isKnown = ended === undefined && isAbout(before, loss);
    const isTooSoon =
      loss.action === 'replaceMember' &&
      ended?.state === 'Done' &&
      facts.nowMs - Date.parse(ended.endedAt ?? '') < COOLDOWN_MS;
    if (isTooSoon || (!isKnown && lastedMs < settings.afterMs)) return { kept: ended };
    if (isKnown && before?.state === 'Rejected') return { kept: before };
    return { proposal: proposalOf(loss, view, claim.workload.ref, claim.target) };
  }

  #change(
    { claim, facts, view }: GroupObservation,
    own: Pick<RepairFacts, 'repair' | 'site'> &
      Partial<Pick<RepairFacts, 'invariantInputs' | 'notNow'>>,
  ): Change<RepairFacts, Why> {
    const { action, steps } = own.repair;
    const step = { name: repairSettingsOf(facts.policy, action)?.name ?? action, action };
    return {
      action: repairActions[action],
      facts: {
        ...groupChangeFacts(
          facts,
          view,
          step,
          steps.map(({ member }) => member),
        ),
        managedBy: claim.target.managedBy,
        unsupported: versionRefusal(own.repair, this.#members.probes),
        invariantInputs: NOT_READ,
        notNow: null,
        ...own,
      },
      charge: null,
      reporter: this.#reporter,
    };
  }

  /** Approval is not requested for a repair that could not begin, or would stop halfway for a missing permission. */
  async #admit(
    observation: GroupObservation,
    status: QuorumGroupStatus,
    proposal: Repair,
  ): Promise<QuorumGroupStatus> {
    const ports = this.#ports;
    const { workload, pods, nowMs, policy } = observation.facts;
    const terms = termsOf(proposal);
    const podUid = pods.find(({ name }) => name === proposal.member)?.uid ?? '';
    const readInvariantInputs = () =>
      gatherWatchedInvariantInputs(ports, { workload, pods, podUid });
    const { site, invariantInputs } = await this.#reads.get(terms, REPEAT_READ_MS, async () => ({
      site: await this.#site(observation, proposal),
      invariantInputs: await readInvariantInputs(),
    }));
    const repair = typeof site === 'string' ? proposal : withVolumes(proposal, site);
    const turn = this.#turn(observation, repair, site, Infinity);
    // A request outlasts an election; the first step waits for a stable group by itself.
    const notNow = turn.kind === 'wait' && turn.reason !== 'Unsettled' ? turn : null;
    const start = { time: new Date(nowMs).toISOString(), policyUid: policy.metadata.uid };
    const charge = groupCharge(workload.ref.uid, 'repairsStarted', start);
    let approval: QuorumGroupStatus['approval'];
    const outcome = await admit(
      ports,
      { ...this.#change(observation, { repair, site, invariantInputs, notNow }), charge },
      {
        dryRun: async () =>
          typeof site === 'string'
            ? unknown(site)
            : this.#dryRuns.get(terms, REPEAT_READ_MS, () =>
                dryRun(
                  ports,
                  repair.steps.flatMap((step) => requestsOf(workload.ref, repair, step, site)),
                ),
              ),
        approve: async () => {
          const result = await requestRepairApproval(ports, observation, repair);
          ({ approval } = result);
          return result.refusal;
        },
        refresh: async () => {
          // Otherwise a refusal now would be followed by a new request, on the older read.
          this.#reads.clear();
          return { invariantInputs: await readInvariantInputs() };
        },
        record: async () => {
          const running: QuorumGroupStatus = {
            ...status,
            approval,
            phase: 'Repairing',
            repair: { ...repair, state: 'Running', approver: approval?.approver },
            repairsStarted: [...(status.repairsStarted ?? []), start].slice(-MAX_MOVES),
          };
          return { result: running, isRecorded: await this.#record.write(running) };
        },
      },
    );
    if (outcome.kind === 'passed') return outcome.result;
    const { reason, message } = outcome.refusal;
    if (reason === 'Rejected')
      return {
        ...status,
        approval,
        repair: { ...repair, state: 'Rejected', approver: approval?.approver },
      };
    return reason === 'NotApproved'
      ? {
          ...status,
          phase: 'AwaitingApproval',
          reason,
          message: message.slice(0, 1024),
          approval,
          repair: { ...repair, state: 'Asked' },
        }
      : { ...status, repair: waiting(repair, outcome.refusal) };
  }

  async #advance(observation: GroupObservation, repair: Repair, lastedMs: number): Promise<Repair> {
    const { facts, claim, view } = observation;
    const { sentAt, steps, done } = repair;
    const now = new Date(facts.nowMs).toISOString();
    const end = (state: Repair['state'], message?: string): Repair => ({
      ...waiting(repair, null),
      state,
      message,
      endedAt: now,
    });
    const isArmed = sentAt !== undefined && sentAt === this.#armed;
    this.#armed = undefined;
    if (done === steps.length) return end('Done');
    const settings = repairSettingsOf(facts.policy, repair.action);
    if (settings === null) return disallowed(repair, claim, now);
    const site = await this.#site(observation, repair);
    const turn = this.#turn(
      observation,
      repair,
      site,
      sentAt === undefined || isArmed ? Infinity : this.#ages.request.of(sentAt, view.probedMs),
    );
    if (turn.kind === 'advance')
      return { ...waiting(repair, null), done: done + 1, sentAt: undefined };
    if (turn.kind === 'cancel')
      return end('Cancelled', 'the lost member or majority is serving again');
    if (isOverdue(repair, turn, observation.group.status?.approval, facts.nowMs))
      return end('Cancelled', 'the repair did not begin before the deadline of its request');
    const blockedBy = this.#runningRefusal(observation, repair, site, lastedMs >= settings.afterMs);
    if (blockedBy !== null || typeof site === 'string')
      return withRefusal(repair, blockedBy, claim);
    await this.#wake(observation, repair, turn);
    // A refusal says more than that the next try has to wait.
    if (turn.kind === 'wait')
      return repair.reason === 'Refused' && turn.reason === 'TargetBusy'
        ? repair
        : waiting(repair, turn);
    if (isArmed) return waiting(repair, await this.#send(observation, repair, site));
    this.#armed = now;
    return { ...waiting(repair, null), sentAt: now };
  }

  #runningRefusal(
    observation: GroupObservation,
    repair: Repair,
    site: RepairSite | string,
    hasLasted: boolean,
  ): Why | null {
    // While the group was not watched, the loss may have ended. The present one may be only a restart.
    const isConfirmed = this.#hasSeenRequest || hasLasted || isIrreversible(repair);
    const { action, facts } = this.#change(observation, { repair, site });
    return firstRefusal(action, facts) ?? (isConfirmed ? null : UNWATCHED);
  }

  async #wake(
    { claim, signal }: GroupObservation,
    repair: Repair,
    turn: ReturnType<typeof turnAt>,
  ): Promise<void> {
    const order = wakeRequestOf(repair, turn, this.#members.probes);
    if (order !== null) await this.#members.change(claim, order, signal);
  }

  async #send(
    observation: GroupObservation,
    repair: Repair,
    site: RepairSite,
  ): Promise<Why | null> {
    const { claim, view, signal } = observation;
    const step = repair.steps[repair.done];
    if (step === undefined) return null;
    const sent = await send(this.#ports, this.#change(observation, { repair, site }), {
      confirm: () =>
        signal.aborted || this.#ports.clock.monoMs() - view.probedMs > SEND_MS ? STALE : null,
      send: async (): Promise<Why | null> => {
        const order = memberChangeOf(repair, step, this.#members.probes);
        if (order === null)
          return this.#request(requestsOf(claim.workload.ref, repair, step, site));
        const answer = await this.#members.change(claim, order, signal);
        return answer.kind === 'refused' ? { reason: 'Refused', message: answer.reason } : null;
      },
    });
    return sent.kind === 'refused' ? sent.refusal : sent.result;
  }

  async #request(requests: readonly ApiRequest[]): Promise<Why | null> {
    for (const request of requests) {
      const reply = await this.#ports.cluster.send(request);
      if (reply.kind !== 'ok')
        return {
          reason: reply.kind === 'refused' ? 'Refused' : 'FactMissing',
          message: reply.message,
        };
    }
    return null;
  }

  #site({ claim }: GroupObservation, repair: Repair): Promise<RepairSite | string> {
    return readSite(this.#ports, claim.workload.ref, repair, [
      ...new Set(repair.steps.map(({ member }) => member)),
    ]);
  }

  #quietMs({ view }: GroupObservation): number {
    return this.#ages.fingerprint.of(fingerprintOf(this.#members.probes), view.probedMs);
  }

  #turn(
    observation: GroupObservation,
    repair: Repair,
    site: RepairSite | string,
    sentAgoMs: number,
  ) {
    const { probes } = this.#members;
    return turnAt(repair, probes, site, {
      sentAgoMs,
      quietMs: this.#quietMs(observation),
      isCalledFor: isAbout(repair, lossOf(observation.view, probes)),
      isWidespread: observation.facts.alsoPartitioned.length > 0,
    });
  }
}
