// SPDX-License-Identifier: Apache-2.0

import {
  groupCharge,
  maybeSent,
  type QuorumGroupStatus,
  type Withdrawal,
} from '../../api/quorum-group.ts';
import type { Fact } from '../../base/domain/actions/fact.ts';
import type { PodFacts } from '../../base/domain/actions/healing.ts';
import { SERVING, WITHDRAWN } from '../../base/domain/cluster/marks.ts';
import type { Why } from '../../base/domain/reasons/controllers.ts';
import { ReadCache } from '../../base/domain/runtime/read-cache.ts';
import { disputeIn } from '../../theory/replication/at-stake.ts';
import { requestApproval } from '../change/approval/request.ts';
import { dryRun } from '../change/dry-run.ts';
import { admit, type Change, send } from '../change/pipeline.ts';
import { ChangeReporter } from '../change/reporter.ts';
import { gatherWatchedInvariantInputs } from '../gather/invariants.ts';
import type { DryRunResult } from '../safety/change-facts.ts';
import { staleProbe } from './deadline.ts';
import type { GroupFacts } from './decide/facts.ts';
import { ended } from './decide/member-changes.ts';
import {
  type ClientService,
  type SteerFacts,
  type SteerReads,
  steerAction,
} from './decide/steer-guards.ts';
import { proposeWithdrawal, reasonToReturn, stillUnfitOf } from './decide/steering.ts';
import type { GroupView } from './decide/view.ts';
import type { GroupObservation } from './move-leader.ts';
import type { QuorumPorts } from './ports.ts';
import { REPEAT_READ_MS } from './ports.ts';
import { blocked, type GroupRecord, withEntry } from './record.ts';
import {
  clientServices,
  misuseOfLabel,
  readLabel,
  readServices,
  returning,
  withdrawing,
} from './serving-label.ts';

/** Nothing is sent on an older probe. */
const SEND_MS = 5_000;

const begun = (
  pod: PodFacts,
  outcome: Withdrawal['outcome'],
  message: string,
  { nowMs, policy }: GroupFacts,
): Withdrawal => ({
  time: new Date(nowMs).toISOString(),
  policyUid: policy.metadata.uid,
  member: pod.name,
  podUid: pod.uid,
  outcome,
  message,
});

/**
 * Carries out `steer`. The pod's label is the source of truth: a withdrawal is recorded before it is sent and its
 * outcome is read from the pod, so a lost response or a crash needs no special handling.
 */
export class ClientSteering {
  readonly #ports: QuorumPorts;
  readonly #record: GroupRecord;
  /** When each pod was last confirmed to be cut off, or first seen, by uid. */
  #provenMs = new Map<string, number>();
  readonly #reads: ReadCache<SteerReads>;
  readonly #services: ReadCache<readonly ClientService[]>;
  readonly #dryRuns: ReadCache<Fact<DryRunResult>>;
  readonly #reporter: ChangeReporter;

  constructor(ports: QuorumPorts, record: GroupRecord) {
    this.#ports = ports;
    this.#record = record;
    this.#reads = new ReadCache(ports.clock, 1);
    this.#services = new ReadCache(ports.clock, 1);
    this.#dryRuns = new ReadCache(ports.clock, 1);
    this.#reporter = new ChangeReporter(ports.observer);
  }

  /**
   * Returns members, and withdraws at most one.
   * @returns the status to go on with; `null`: a withdrawal was proposed, and the status is written
   */
  async step(
    seen: GroupObservation,
    desired: QuorumGroupStatus,
  ): Promise<QuorumGroupStatus | null> {
    const { group, view, facts } = seen;
    const steered = await this.#followAll(group.status?.steered ?? [], view, facts);
    const status = { ...desired, ...(steered.length > 0 && { steered }) };
    // A QuorumGroup holds one request for approval, and a leader transfer comes first because it cures the fault.
    const isFree = ['Watching', 'Blocked'].includes(status.phase) && status.reason !== 'Rejected';
    // A switchover can need approval even in mode Auto, and readers must not get old data until somebody answers.
    const runsBeside =
      !isFree && status.phase !== 'Moving' && facts.mode !== 'Approve' && !!view.sight.replication;
    // While it is in doubt which primary has the data, a withdrawal needs approval too, and a fence is asked for first.
    const isDisputed = disputeIn(view.sight.replication?.progress) !== undefined;
    const mayPropose = isDisputed ? status.phase === 'Watching' : isFree || runsBeside;
    const proposed = mayPropose ? proposeWithdrawal(view, facts, steered) : undefined;
    if (proposed === undefined) {
      this.#reporter.idle();
      return status;
    }
    await this.#withdraw(seen, status, proposed, runsBeside);
    return null;
  }

  /** Returns members while the QuorumGroup can be neither read nor created: undoing needs no record. */
  async returnOnly(view: GroupView, facts: GroupFacts): Promise<void> {
    await this.#followAll([], view, facts);
  }

  async #followAll(
    steered: readonly Withdrawal[],
    view: GroupView,
    facts: GroupFacts,
  ): Promise<Withdrawal[]> {
    const cutOff = stillUnfitOf(view);
    this.#provenMs = new Map(
      facts.pods.map(({ uid, name }) => [
        uid,
        (cutOff.includes(name) ? undefined : this.#provenMs.get(uid)) ?? view.probedMs,
      ]),
    );
    const entries = await this.#adopt(steered, facts);
    return await Promise.all(entries.map((each) => this.#follow(each, view, facts)));
  }

  /** Gives an entry to each withdrawn pod that has none: the record may have been deleted. */
  async #adopt(steered: readonly Withdrawal[], facts: GroupFacts): Promise<readonly Withdrawal[]> {
    let all = steered;
    for (const pod of facts.pods.filter(({ labels }) => labels[SERVING] === WITHDRAWN)) {
      const isKnown = steered.some(
        ({ podUid, endedAt }) => podUid === pod.uid && endedAt === undefined,
      );
      if (!isKnown && (await readLabel(this.#ports, pod)) === WITHDRAWN)
        all = withEntry(
          all,
          begun(pod, 'Withdrawn', 'the pod was already labeled as withdrawn', facts),
        );
    }
    return all;
  }

  async #follow(entry: Withdrawal, view: GroupView, facts: GroupFacts): Promise<Withdrawal> {
    if (entry.endedAt !== undefined) return entry;
    const pod = facts.pods.find(({ uid }) => uid === entry.podUid);
    if (pod === undefined) return ended(entry, 'Returned', 'its pod is gone', facts.nowMs);
    const isSimulated = entry.outcome === 'Simulated';
    if (!isSimulated && pod.labels[SERVING] !== WITHDRAWN)
      return await this.#missed(entry, pod, view, facts);
    const unprovenMs = view.probedMs - (this.#provenMs.get(pod.uid) ?? 0);
    const services = view.sight.replication
      ? await this.#services.get('', REPEAT_READ_MS, () =>
          readServices(this.#ports, pod.namespace).then(clientServices),
        )
      : [];
    const why = reasonToReturn(pod, { isSimulated, unprovenMs, services }, view, facts);
    if (why === null) return isSimulated ? entry : { ...entry, outcome: 'Withdrawn' };
    const reply = isSimulated ? null : await this.#ports.cluster.send(returning(pod));
    return reply === null || reply.kind === 'ok'
      ? ended(entry, 'Returned', why, facts.nowMs)
      : {
          ...entry,
          message: `the pod could not be returned to the Service yet: ${reply.message}`.slice(
            0,
            1024,
          ),
        };
  }

  /** The watch does not show the pod as withdrawn, but may be behind. */
  async #missed(
    entry: Withdrawal,
    pod: PodFacts,
    view: GroupView,
    facts: GroupFacts,
  ): Promise<Withdrawal> {
    const label = await readLabel(this.#ports, pod);
    if (label === null || label === WITHDRAWN) return entry;
    if (entry.outcome === 'Pending')
      return ended(entry, 'NotDone', 'its label was not changed', facts.nowMs);
    return view.servesSinceMs.has(pod.name)
      ? ended(entry, 'Returned', 'the member is serving again', facts.nowMs)
      : ended(entry, 'Overruled', 'somebody else has set its label', facts.nowMs);
  }

  async #read({ pod, group: { workload, pods } }: SteerFacts): Promise<SteerReads> {
    const services = await readServices(this.#ports, pod.namespace);
    return {
      services: clientServices(services),
      misuse: await misuseOfLabel(this.#ports, workload.ref, pod, services),
      invariantInputs: await gatherWatchedInvariantInputs(this.#ports, {
        workload,
        pods,
        podUid: pod.uid,
      }),
    };
  }

  /** @param runsBeside another action has the phase and the request for approval, and keeps them */
  async #withdraw(
    { group, view, facts }: GroupObservation,
    status: QuorumGroupStatus,
    proposed: SteerFacts,
    runsBeside: boolean,
  ): Promise<void> {
    const ports = this.#ports;
    const { pod } = proposed;
    const entry = begun(
      pod,
      facts.mode === 'DryRun' ? 'Simulated' : 'Pending',
      status.summary,
      facts,
    );
    const last = group.status?.steered?.findLast(({ outcome }) => outcome !== 'NotDone');
    let { approval } = status;
    const write = (written: Withdrawal) =>
      this.#record.write({
        ...status,
        approval,
        steered: withEntry(status.steered ?? [], written),
      });
    const change: Change<SteerFacts, Why> = {
      action: steerAction,
      facts: {
        ...proposed,
        ...(await this.#reads.get(pod.uid, REPEAT_READ_MS, () => this.#read(proposed))),
      },
      charge: maybeSent(entry) ? groupCharge(facts.workload.ref.uid, 'steered', entry) : null,
      reporter: this.#reporter,
    };
    const admitted = await admit(ports, change, {
      dryRun: () =>
        this.#dryRuns.get(pod.uid, REPEAT_READ_MS, () => dryRun(ports, [withdrawing(pod)])),
      approve: async () => {
        if (runsBeside) return null;
        const dispute = disputeIn(view.sight.replication?.progress);
        const result = await requestApproval(ports, facts.snapshot, {
          kind: 'quorumgroup',
          record: group,
          what: `keeping new clients off ${pod.name}${dispute ? ` (${dispute})` : ''}`,
          terms: ['steer', pod.uid, last?.time, dispute ?? []].flat().join(),
          isAlwaysNeeded: dispute !== undefined && maybeSent(entry),
        });
        ({ approval } = result);
        return result.refusal;
      },
      refresh: () => this.#read(proposed),
      record: async () => {
        const isRecorded = await write(entry);
        return { result: isRecorded, isRecorded };
      },
    });
    if (admitted.kind === 'refused') {
      await this.#record.write(
        runsBeside ? status : blocked({ ...status, approval }, admitted.refusal),
      );
      return;
    }
    if (!admitted.result || !maybeSent(entry)) return;
    const sent = await send(ports, change, {
      confirm: () => staleProbe(ports.clock, view, SEND_MS),
      send: () => ports.cluster.send(withdrawing(pod)),
    });
    if (sent.kind === 'refused')
      await write(ended(entry, 'NotDone', sent.refusal.message, facts.nowMs));
  }
}
