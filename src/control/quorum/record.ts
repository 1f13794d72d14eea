// SPDX-License-Identifier: Apache-2.0

import {
  GROUPS,
  HEARTBEAT_MS,
  type LeaderMove,
  MAX_MOVES,
  type QuorumGroup,
  type QuorumGroupStatus,
  type Withdrawal,
} from '../../api/quorum-group.ts';
import { groupConditions } from '../../api/quorum-group-conditions.ts';
import type { Repair } from '../../api/repair.ts';
import type { MemberChangeRecord } from '../../api/replication.ts';
import { unfinishedText } from '../../base/domain/actions/unfinished.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { Why } from '../../base/domain/reasons/controllers.ts';
import type { EventReason } from '../../base/domain/reasons/events.ts';
import { QUORUM_GROUPS } from '../../kubernetes/cache/cluster-state.ts';
import { openRecord } from '../../kubernetes/cache/open-record.ts';
import { isSameStatus, writeStatus } from '../../kubernetes/client/write-status.ts';
import { parseQuorumGroup } from '../../kubernetes/objects/parse-kinds.ts';
import type { ChangeResult } from '../change/reporter.ts';
import { MEMBER_ACTIONS } from './decide/member-change-guards.ts';
import { repairEventNotes } from './decide/repair/proposal.ts';
import {
  isStopReason,
  isUnfinished,
  RECORD_DELETED,
  stopped,
  unfinishedRepair,
} from './decide/repair/unfinished.ts';
import type { QuorumPorts } from './ports.ts';

/** Records in a status what blocks a change. */
export const blocked = (
  status: QuorumGroupStatus,
  { reason, message }: Why,
): QuorumGroupStatus => ({
  ...status,
  phase: reason === 'NotApproved' ? 'AwaitingApproval' : 'Blocked',
  reason,
  message: message.slice(0, 1024),
});

/** Appends to a list of the status. If it is full, drops the oldest entry that has ended. */
export const withEntry = <Entry extends Withdrawal | MemberChangeRecord>(
  entries: readonly Entry[],
  entry: Entry,
): Entry[] => {
  const spare =
    entries.length < MAX_MOVES ? undefined : entries.find(({ endedAt }) => endedAt !== undefined);
  return [...entries.filter((each) => each !== spare), entry];
};

/** Positions change at every probe. They are written with other changes, and with the heartbeat. */
const withoutPositions = (status: QuorumGroupStatus | undefined) =>
  status && {
    ...status,
    members: status.members.map(({ replication, ...member }) => ({
      ...member,
      replication: replication && { ...replication, position: undefined, lagSeconds: undefined },
    })),
  };

/** Logs a repair that Homeostat does not continue, with all commands that finish it, and emits an Event with the first. */
export const reportUnfinished = (
  { log, events }: QuorumPorts,
  regarding: WorkloadRef,
  repair: Repair,
): void => {
  const { action, member, reason = '', message } = repair;
  const left = unfinishedRepair(repair, regarding);
  const { commands } = left;
  const problem = `${action} ${member} is unfinished: ${message}`;
  log.warn('a repair is unfinished', {
    entity: `${regarding.namespace}/${regarding.name}`,
    reason,
    detail: unfinishedText(left),
  });
  // Half a command must not be offered.
  const next = `${problem}. Next command: ${commands[0]}`;
  const note = commands.length > 0 && next.length <= 1024 ? next : problem.slice(0, 1024);
  events.emit({ type: 'Warning', reason: 'RepairUnfinished', action: 'Watch', note, regarding });
};

/** A state that is missing here is not an end, or follows one. */
const RESULTS: Partial<
  Record<
    LeaderMove['outcome'] | Withdrawal['outcome'] | MemberChangeRecord['outcome'] | Repair['state'],
    ChangeResult
  >
> = {
  Done: 'Succeeded',
  Withdrawn: 'Succeeded',
  NotDone: 'Failed',
  Overtaken: 'Inconclusive',
  Cancelled: 'Blocked',
  Rejected: 'Rejected',
  Simulated: 'Simulated',
};

const statesOf = ({
  moves = [],
  steered = [],
  memberChanges = [],
  repair,
}: Partial<QuorumGroupStatus> = {}) => [
  ...moves.map(({ time, outcome }) => ({ action: 'moveLeader', key: time, state: outcome })),
  ...steered.map(({ time, member, outcome }) => ({
    action: 'steer',
    key: time + member,
    state: outcome,
  })),
  ...memberChanges.map(({ time, member, action, outcome }) => ({
    action: action === 'Evict' ? 'steer' : MEMBER_ACTIONS[action].id,
    key: time + member,
    state: outcome,
  })),
  ...(repair ? [{ action: repair.action, key: repair.member, state: repair.state }] : []),
];

/** Lists the changes that ended between two statuses, for `homeostat_actions_total`. */
const endedChanges = (
  before: QuorumGroupStatus | undefined,
  now: QuorumGroupStatus,
): readonly (readonly [action: string, result: ChangeResult])[] => {
  const known = new Set(statesOf(before).map((each) => JSON.stringify(each)));
  return statesOf(now).flatMap((each) => {
    const result = RESULTS[each.state];
    return result === undefined || known.has(JSON.stringify(each))
      ? []
      : [[each.action, result] as const];
  });
};

const newOutcomes = <Entry extends Withdrawal | MemberChangeRecord>(
  before: readonly Entry[] = [],
  now: readonly Entry[] = [],
): readonly Entry[] =>
  now.filter(
    ({ member, time, outcome }) =>
      outcome !== 'Pending' &&
      outcome !== before.findLast((each) => each.member === member && each.time === time)?.outcome,
  );

/** One QuorumGroup as this leader last wrote it, since the watch may be behind. After a failure it is read again. */
export class GroupRecord {
  /** Why nothing can be recorded; `null`: it can. */
  failure: string | null = null;
  /** The last status that was known to be stored, also when the QuorumGroup is gone. */
  last: QuorumGroupStatus | undefined;
  readonly #ports: QuorumPorts;
  #group: QuorumGroup | null;

  constructor(ports: QuorumPorts, group: QuorumGroup | null = null) {
    this.#ports = ports;
    this.#group = group;
  }

  /** The stored status. */
  get status(): QuorumGroupStatus | undefined {
    return this.#group?.status;
  }

  /** Reads the record, or creates it; `null`: see `failure`. */
  async open({ namespace, ...workload }: WorkloadRef): Promise<QuorumGroup | null> {
    const seen = this.#ports.state.groups(namespace);
    if (seen.some(({ metadata }) => metadata.uid === this.#group?.metadata.uid)) return this.#group;
    const read = await openRecord(
      this.#ports,
      QUORUM_GROUPS,
      { namespace, name: workload.name },
      { workload },
    );
    const group = read.kind === 'known' ? parseQuorumGroup(read.value) : null;
    this.#group = group?.spec.workload.uid === workload.uid ? group : null;
    if (read.kind === 'unknown') this.failure = read.missing;
    else if (this.#group === null)
      this.failure = 'its QuorumGroup belongs to another StatefulSet or version: delete it';
    if (this.#group?.status !== undefined) this.last = this.#group.status;
    else if (this.#group !== null) await this.#restore(this.#group);
    return this.#group;
  }

  /**
   * Deleting a QuorumGroup may be meant to stop its repair, so the repair is cancelled. The new one shows what is left.
   */
  async #restore({ metadata }: QuorumGroup): Promise<void> {
    const { last } = this;
    if (last === undefined || !isUnfinished(last.repair)) return;
    const why: Why = { reason: RECORD_DELETED, message: 'its QuorumGroup was deleted' };
    const endedAt = new Date(this.#ports.clock.wallMs()).toISOString();
    const repair = stopped({ ...last.repair, state: 'Cancelled', endedAt }, why, metadata);
    await this.write({ ...last, phase: 'Watching', approval: undefined, repair });
  }

  /** Writes a status if it has changed, and emits Events. @returns whether it is stored */
  async write(desired: QuorumGroupStatus): Promise<boolean> {
    const { cluster, clock } = this.#ports;
    const group = this.#group;
    if (group === null) return false;
    const observedAt = group.status?.observedAt ?? '';
    const isRecent = Math.abs(clock.wallMs() - Date.parse(observedAt)) < HEARTBEAT_MS;
    // The conditions follow from the rest, so they never cause a write.
    const unchanged = { observedAt, conditions: group.status?.conditions };
    if (
      !isRecent ||
      !isSameStatus(withoutPositions(group.status), withoutPositions({ ...desired, ...unchanged }))
    ) {
      const conditions = groupConditions(group, desired, clock.wallMs());
      const status = { ...desired, conditions, observedAt: new Date(clock.wallMs()).toISOString() };
      const reply = await writeStatus(cluster, GROUPS.resource, group, status);
      this.#group = reply.kind === 'ok' ? parseQuorumGroup(reply.body) : null;
      if (reply.kind !== 'ok') {
        this.failure = `its QuorumGroup cannot be written: ${reply.message}`;
        return false;
      }
      this.last = status;
      for (const ended of endedChanges(group.status, status))
        this.#ports.observer?.ended?.(...ended);
      this.#reportStoppedRepair(group, status);
      this.#emitEvents(group, status);
    }
    this.failure = null;
    return true;
  }

  #reportStoppedRepair(
    { metadata, spec, status }: QuorumGroup,
    { repair }: QuorumGroupStatus,
  ): void {
    if (
      isUnfinished(repair) &&
      isStopReason(repair.reason) &&
      repair.reason !== status?.repair?.reason
    )
      reportUnfinished(this.#ports, { ...spec.workload, namespace: metadata.namespace }, repair);
  }

  #emitEvents(
    { metadata: { namespace, name }, spec, status: before }: QuorumGroup,
    now: QuorumGroupStatus,
  ): void {
    const { events, log } = this.#ports;
    const emit = (isFine: boolean, reason: EventReason, note: string): void => {
      log.info('the state of a quorum group has changed', {
        entity: `${namespace}/${name}`,
        reason,
        detail: note,
      });
      const regarding = { ...spec.workload, namespace };
      events.emit({
        type: isFine ? 'Normal' : 'Warning',
        reason,
        action: 'Watch',
        note: note.slice(0, 1024),
        regarding,
      });
    };
    if (before === undefined) return;
    if (before.summary !== now.summary)
      emit(now.verdict === 'Healthy', 'QuorumChanged', `${now.verdict}: ${now.summary}`);
    const move = now.moves.at(-1);
    if (
      move !== undefined &&
      move.outcome !== 'Pending' &&
      !isSameStatus(move, before.moves.at(-1))
    ) {
      emit(
        move.outcome !== 'NotDone',
        'LeaderMoveEnded',
        `${move.outcome}: from ${move.from} to ${move.to}: ${move.message}`,
      );
    }
    for (const { member, outcome, message } of newOutcomes(before.steered, now.steered))
      emit(outcome !== 'NotDone', 'ClientsSteered', `${outcome}: ${member}: ${message}`);
    for (const { action, member, outcome, message } of newOutcomes(
      before.memberChanges,
      now.memberChanges,
    ))
      emit(
        outcome !== 'NotDone' && outcome !== 'Cancelled',
        'MemberChanged',
        `${action} ${outcome}: ${member}: ${message}`,
      );
    for (const note of repairEventNotes(before.repair, now.repair))
      emit(now.repair?.state === 'Done', 'RepairChanged', note);
    const isNew =
      now.reason !== before.reason || now.approval?.request !== before.approval?.request;
    // A group without members is not watched, which its summary has already reported.
    if (now.reason !== undefined && isNew && now.members.length > 0)
      emit(false, 'LeaderMoveBlocked', `${now.reason}: ${now.message}`);
  }
}
