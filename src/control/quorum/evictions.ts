// SPDX-License-Identifier: Apache-2.0

import { groupCharge, maybeSent, type QuorumGroupStatus } from '../../api/quorum-group.ts';
import type { MemberChangeRecord } from '../../api/replication.ts';
import type { Fact } from '../../base/domain/actions/fact.ts';
import type { Why } from '../../base/domain/reasons/controllers.ts';
import { ReadCache } from '../../base/domain/runtime/read-cache.ts';
import { requestApproval } from '../change/approval/request.ts';
import { dryRun } from '../change/dry-run.ts';
import { eviction } from '../change/eviction.ts';
import { admit, type Change, send } from '../change/pipeline.ts';
import { ChangeReporter } from '../change/reporter.ts';
import { gatherWatchedInvariantInputs } from '../gather/invariants.ts';
import type { DryRunResult } from '../safety/change-facts.ts';
import { readSurvival } from './adapters/etcd/survival.ts';
import { staleProbe } from './deadline.ts';
import { proposeEviction } from './decide/eviction.ts';
import {
  type EvictionFacts,
  type EvictionReads,
  evictIsolatedAction,
} from './decide/eviction-guards.ts';
import { ended } from './decide/member-changes.ts';
import { begun } from './member-changes.ts';
import type { GroupObservation } from './move-leader.ts';
import { type QuorumPorts, REPEAT_READ_MS } from './ports.ts';
import { blocked, type GroupRecord, withEntry } from './record.ts';

/** Nothing is sent on an older probe. */
const SEND_MS = 3_000;

/** Carries out `steer.evictIsolated`. An eviction is recorded first, names the UID of its pod, and is never sent again. */
export class MemberEvictions {
  readonly #ports: QuorumPorts;
  readonly #record: GroupRecord;
  readonly #reads: ReadCache<EvictionReads>;
  readonly #dryRuns: ReadCache<Fact<DryRunResult>>;
  readonly #reporter: ChangeReporter;

  constructor(ports: QuorumPorts, record: GroupRecord) {
    this.#ports = ports;
    this.#record = record;
    this.#reads = new ReadCache(ports.clock, 1);
    this.#dryRuns = new ReadCache(ports.clock, 1);
    this.#reporter = new ChangeReporter(ports.observer);
  }

  /** @returns the status to write; `null`: an eviction was admitted, and the status is written */
  async step(seen: GroupObservation, status: QuorumGroupStatus): Promise<QuorumGroupStatus | null> {
    const ports = this.#ports;
    const { view, facts, claim, group } = seen;
    // Every other action comes first, and a repair may already count on this pod.
    const proposed = status.phase === 'Watching' ? proposeEviction(view, facts, status) : undefined;
    if (proposed === undefined) {
      this.#reporter.idle();
      return status;
    }
    const { pod, entries } = proposed;
    const read = () => this.#read(seen, pod);
    const outcome = facts.mode === 'DryRun' ? 'Simulated' : 'Pending';
    const entry = begun(seen, pod, { action: 'Evict', outcome, message: status.summary });
    const change: Change<EvictionFacts, Why> = {
      action: evictIsolatedAction,
      facts: {
        ...proposed,
        ...(await this.#reads.get(pod.uid, REPEAT_READ_MS, read)),
        managedBy: claim.target.managedBy,
      },
      charge: maybeSent(entry) ? groupCharge(claim.workload.ref.uid, 'memberChanges', entry) : null,
      reporter: this.#reporter,
    };
    const request = (isDryRun: boolean) =>
      eviction(pod, { preconditions: { uid: pod.uid }, dryRun: isDryRun });
    let { approval } = status;
    const write = (written: MemberChangeRecord) =>
      this.#record.write({ ...status, approval, memberChanges: withEntry(entries, written) });
    const admitted = await admit(ports, change, {
      dryRun: () =>
        this.#dryRuns.get(pod.uid, REPEAT_READ_MS, () => dryRun(ports, [request(true)])),
      approve: async () => {
        const result = await requestApproval(ports, facts.snapshot, {
          kind: 'quorumgroup',
          record: group,
          what: `evicting the isolated member ${pod.name}, so that its clients reconnect to the others`,
          terms: [
            'Evict',
            pod.uid,
            status.steered?.findLast(({ podUid }) => podUid === pod.uid)?.time,
          ].join(),
        });
        ({ approval } = result);
        return result.refusal;
      },
      refresh: read,
      record: async () => {
        const isRecorded = await write(entry);
        return { result: isRecorded, isRecorded };
      },
    });
    if (admitted.kind === 'refused') return blocked({ ...status, approval }, admitted.refusal);
    if (!admitted.result || !maybeSent(entry)) return null;
    const sent = await send(ports, change, {
      confirm: () => staleProbe(ports.clock, view, SEND_MS),
      send: () => ports.cluster.send(request(false)),
    });
    const refusal =
      sent.kind === 'refused' ? sent.refusal : sent.result.kind === 'refused' && sent.result;
    if (refusal !== false) await write(ended(entry, 'Cancelled', refusal.message, facts.nowMs));
    return null;
  }

  async #read(
    { view, facts: { workload, pods } }: GroupObservation,
    { name, uid }: EvictionFacts['pod'],
  ): Promise<EvictionReads> {
    const { peerUrls = [] } =
      view.sight.membership?.members.find((each) => each.name === name) ?? {};
    const [survival, invariantInputs] = await Promise.all([
      readSurvival(this.#ports, workload.ref, name, peerUrls),
      gatherWatchedInvariantInputs(this.#ports, { workload, pods, podUid: uid }),
    ]);
    return { survival, invariantInputs };
  }
}
