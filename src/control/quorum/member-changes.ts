// SPDX-License-Identifier: Apache-2.0

import { groupCharge, maybeSent, type QuorumGroupStatus } from '../../api/quorum-group.ts';
import type { MemberChangeRecord } from '../../api/replication.ts';
import type { PodFacts } from '../../base/domain/actions/healing.ts';
import type { Why } from '../../base/domain/reasons/controllers.ts';
import { atStakeFor, disputeIn } from '../../theory/replication/at-stake.ts';
import { requestApproval } from '../change/approval/request.ts';
import { admit, type Change, send } from '../change/pipeline.ts';
import { ChangeReporter } from '../change/reporter.ts';
import { staleProbe } from './deadline.ts';
import { settledEviction } from './decide/eviction.ts';
import {
  MEMBER_ACTIONS,
  type MemberAction,
  type MemberChangeFacts,
} from './decide/member-change-guards.ts';
import {
  ended,
  isOpenFence,
  proposeMemberChanges,
  reasonToRemove,
  settledDisconnection,
  settledFence,
  settledRecovery,
} from './decide/member-changes.ts';
import type { MemberClient } from './member-client.ts';
import type { GroupObservation } from './move-leader.ts';
import type { QuorumPorts } from './ports.ts';
import { blocked, type GroupRecord, withEntry } from './record.ts';
import { unfence } from './unfence.ts';

type Entry = MemberChangeRecord;
type Seen = Omit<GroupObservation, 'group'>;

/** Nothing is sent on an older probe. */
const SEND_MS = 2_000;
/** The pause after a fence could not be removed: each attempt can delay the next probe. */
const RETRY_MS = 5_000;

/** The pause between two disconnections. A proxy that only checks the role sends some clients back each time. */
const REPEAT_MS = 5_000;

const CALLS = {
  Fence: 'fence',
  Disconnect: 'disconnect',
  Reload: 'reload',
  Restart: 'restart',
} as const;
const WHAT: Readonly<Record<MemberAction, (pod: string) => string>> = {
  Fence: (pod) => `making the previous primary ${pod} refuse writes`,
  Disconnect: (pod) => `disconnecting the clients of the previous primary ${pod}`,
  Reload: (pod) => `reloading the replica ${pod}`,
  Restart: (pod) => `restarting the database server of the replica ${pod}`,
};

/** Begins the entry of a change to a member. */
export const begun = (
  { facts, claim }: Seen,
  pod: PodFacts,
  entry: Pick<Entry, 'action' | 'outcome' | 'message'>,
): Entry => ({
  ...entry,
  time: new Date(facts.nowMs).toISOString(),
  policyUid: facts.policy.metadata.uid,
  member: pod.name,
  podUid: pod.uid,
  ...(entry.action === 'Fence' && { target: claim.target }),
});

/** Gives an entry to each fenced member that has none: the record may have been deleted, or the request may have been late. */
const adopted = (seen: Seen, entries: readonly Entry[]): readonly Entry[] =>
  seen.facts.pods
    .filter(
      ({ name }) =>
        seen.view.sight.replication?.progress.members.some(
          (each) => each.name === name && each.isFenced,
        ) && !entries.some((each) => each.member === name && isOpenFence(each) && maybeSent(each)),
    )
    .map((pod) =>
      begun(seen, pod, { action: 'Fence', outcome: 'Done', message: 'it was already fenced' }),
    )
    .reduce(withEntry, entries);

/**
 * Carries out `fence` and `reload`. A change is recorded first and sent only in the same step, and its outcome is read
 * from the member, so after a crash nothing is sent twice. Only a disconnection is repeated, under its first entry.
 */
export class MemberChanges {
  readonly #ports: QuorumPorts;
  readonly #record: GroupRecord;
  readonly #members: MemberClient;
  readonly #reporter: ChangeReporter;
  /** By member: the time of the last entry whose request this process has sent. */
  readonly #sent = new Map<string, string>();
  /** By member: the time of the last fence that this process has tried to remove. */
  readonly #removed = new Map<string, string>();
  #retryMs = Number.NEGATIVE_INFINITY;
  #repeatMs = Number.NEGATIVE_INFINITY;

  constructor(ports: QuorumPorts, record: GroupRecord, members: MemberClient) {
    this.#ports = ports;
    this.#record = record;
    this.#members = members;
    this.#reporter = new ChangeReporter(ports.observer);
  }

  /** @returns the status to go on with; `null`: a change was admitted, and nothing else is done in this step */
  async step(seen: GroupObservation, before: QuorumGroupStatus): Promise<QuorumGroupStatus | null> {
    const memberChanges = await this.settle(seen, seen.group.status?.memberChanges ?? []);
    const status = { ...before, ...(memberChanges.length > 0 && { memberChanges }) };
    const { next, repeats } = proposeMemberChanges(seen.view, seen.facts, memberChanges);
    if (next !== undefined) return await this.#change(seen, status, next);
    this.#reporter.idle();
    if (this.#ports.clock.monoMs() < this.#repeatMs) return status;
    for (const { facts, entry } of repeats)
      await this.#send(seen, this.#changeOf(facts, entry, null), entry);
    return status;
  }

  /** Reads the outcomes of earlier changes, and removes the fences that are no longer needed. That needs no record. */
  settle(seen: Seen, entries: readonly Entry[]): Promise<Entry[]> {
    const { view, facts, claim } = seen;
    const { clock } = this.#ports;
    return Promise.all(
      adopted(seen, entries).map(async (entry) => {
        if (entry.endedAt !== undefined) return entry;
        if (entry.action !== 'Fence') return this.#settled(entry, seen);
        const why = reasonToRemove(entry, view, facts);
        if (why === null)
          return settledFence(entry, view, facts, this.#removed.get(entry.member) === entry.time);
        if (clock.monoMs() < this.#retryMs) return entry;
        // A new pod that has inherited the fence gets an entry of its own.
        const isGone = !facts.pods.some(({ uid }) => uid === entry.podUid);
        const failure = isGone ? null : await unfence(this.#ports, claim.workload.ref, entry);
        if (failure === null) return ended(entry, 'Undone', why, facts.nowMs);
        this.#removed.set(entry.member, entry.time);
        this.#retryMs = clock.monoMs() + RETRY_MS;
        return {
          ...entry,
          message: `the fence could not be removed yet: ${failure}`.slice(0, 1024),
        };
      }),
    );
  }

  #settled(entry: Entry, { view, facts }: Seen): Entry {
    if (entry.action === 'Evict') return settledEviction(entry, view, facts);
    const wasSent = this.#sent.get(entry.member) === entry.time;
    if (entry.action !== 'Disconnect') return settledRecovery(entry, view, facts, wasSent);
    return settledDisconnection(wasSent ? { ...entry, outcome: 'Done' } : entry, view, facts);
  }

  #changeOf(
    facts: MemberChangeFacts,
    entry: Entry,
    reporter: ChangeReporter | null,
  ): Change<MemberChangeFacts, Why> {
    const { uid } = facts.group.workload.ref;
    const charge = maybeSent(entry) ? groupCharge(uid, 'memberChanges', entry) : null;
    return { action: MEMBER_ACTIONS[facts.action], facts, charge, reporter };
  }

  /** @returns why nothing was changed; `null`: something may have been */
  async #send(
    { view, claim, signal }: Seen,
    change: Change<MemberChangeFacts, Why>,
    { member, time }: Entry,
  ): Promise<string | null> {
    const { clock } = this.#ports;
    const { action } = change.facts;
    const sent = await send(this.#ports, change, {
      confirm: () => staleProbe(clock, view, SEND_MS),
      send: () => this.#members.changeMember(claim, CALLS[action], member, signal),
    });
    if (action === 'Disconnect') this.#repeatMs = clock.monoMs() + REPEAT_MS;
    if (sent.kind === 'refused') return sent.refusal.message;
    if (sent.result.kind === 'refused') return sent.result.reason;
    // No probe shows a disconnection, so only its answer counts.
    if (action !== 'Disconnect' || sent.result.kind === 'ok') this.#sent.set(member, time);
    return null;
  }

  async #change(
    seen: GroupObservation,
    status: QuorumGroupStatus,
    proposed: MemberChangeFacts,
  ): Promise<QuorumGroupStatus | null> {
    const ports = this.#ports;
    const { view, group } = seen;
    const { action, pod, entries, group: facts } = proposed;
    const outcome = facts.mode === 'DryRun' ? 'Simulated' : 'Pending';
    const entry = begun(seen, pod, { action, outcome, message: status.summary });
    const change = this.#changeOf(proposed, entry, this.#reporter);
    let { approval } = status;
    const write = (written: Entry) =>
      this.#record.write({ ...status, approval, memberChanges: withEntry(entries, written) });
    const admitted = await admit(ports, change, {
      dryRun: { skipped: 'because the database has no dry run' },
      approve: async () => {
        // An approval is used up by a change that had an effect, or by a restart that may have had one.
        const used = entries.findLast(
          (each) => maybeSent(each) && (each.outcome !== 'NotDone' || each.action !== 'Fence'),
        );
        const progress = view.sight.replication?.progress;
        // The approval of a fence has settled which primary is the right one.
        const atStake =
          action === 'Disconnect' ? disputeIn(progress) : atStakeFor(progress, pod.name);
        const result = await requestApproval(ports, facts.snapshot, {
          kind: 'quorumgroup',
          record: group,
          what: WHAT[action](pod.name) + (atStake ? ` (${atStake})` : ''),
          terms: [action, pod.uid, used?.time, atStake ?? []].flat().join(),
          isAlwaysNeeded: atStake !== undefined && maybeSent(entry),
        });
        ({ approval } = result);
        return result.refusal;
      },
      record: async () => {
        const isRecorded = await write(entry);
        return { result: isRecorded, isRecorded };
      },
    });
    if (admitted.kind === 'refused') return blocked({ ...status, approval }, admitted.refusal);
    if (!admitted.result || !maybeSent(entry)) return null;
    const refusal = await this.#send(seen, change, entry);
    if (refusal !== null) await write(ended(entry, 'Cancelled', refusal, facts.nowMs));
    return null;
  }
}
