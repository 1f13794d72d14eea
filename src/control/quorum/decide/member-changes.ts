// SPDX-License-Identifier: Apache-2.0
/** Proposes fences, disconnections, reloads and restarts of single members, and reads their outcomes from later probes. */

import { isActingMode } from '../../../api/healing-policy.ts';
import { fence, reload, stepOf } from '../../../api/quorum.ts';
import { maybeSent } from '../../../api/quorum-group.ts';
import type { MemberChangeRecord } from '../../../api/replication.ts';
import { stepMode, stepsInUse } from '../../../api/step-mode.ts';
import type { PodFacts } from '../../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { allows } from '../../../theory/quorum/remedies.ts';
import { disputeIn } from '../../../theory/replication/at-stake.ts';
import {
  membersToReload,
  reasonToUnfence,
  replacedPrimaries,
} from '../../../theory/replication/plan.ts';
import type { MemberProgress } from '../../../theory/replication/progress.ts';
import { firstRefusal } from '../../safety/guard-table.ts';
import { type GroupFacts, groupChangeFacts } from './facts.ts';
import {
  MEMBER_ACTIONS,
  type MemberAction,
  type MemberChangeFacts,
} from './member-change-guards.ts';
import type { GroupView } from './view.ts';

type Entry = MemberChangeRecord;

/** A change that has had no effect after this time has failed. Patroni reloads within its cycle of 10 s. */
const EFFECT_MS: Readonly<Record<Entry['action'], number>> = {
  Fence: 10_000,
  Reload: 25_000,
  Restart: 60_000,
  Disconnect: 10_000,
  Evict: 10_000,
};

/** Tells whether a member may refuse writes because of this entry. */
export const isOpenFence = ({ action, endedAt }: Entry): boolean =>
  action === 'Fence' && endedAt === undefined;

/** Ends an entry. One that was simulated stays so. */
export const ended = <T extends { readonly outcome: string }>(
  entry: T,
  outcome: T['outcome'],
  why: string,
  nowMs: UnixMs,
): T => ({
  ...entry,
  outcome: entry.outcome === 'Simulated' ? entry.outcome : outcome,
  endedAt: new Date(nowMs).toISOString(),
  message: why.slice(0, 1024),
});

const memberIn = ({ sight }: GroupView, name: string): MemberProgress | undefined =>
  sight.replication?.progress.members.find((each) => each.name === name);

export const isOverdue = ({ action, time }: Entry, nowMs: UnixMs): boolean =>
  nowMs - Date.parse(time) >= EFFECT_MS[action];

/** Says why a fence is removed; `null`: it stays. A pause never delays that. */
export const reasonToRemove = (entry: Entry, view: GroupView, facts: GroupFacts): string | null => {
  const pod = facts.pods.find(({ uid }) => uid === entry.podUid);
  if (pod === undefined) return 'its pod is gone';
  const step = stepOf(fence, facts.policy.spec.actions);
  if (step === null) return 'the policy has no `fence` action';
  const mode = stepMode(facts.mode, facts.policy, fence.id);
  if (entry.outcome === 'Simulated' ? mode !== 'DryRun' : !isActingMode(mode))
    return `the mode is ${mode}`;
  const proposed = groupChangeFacts(facts, view, { name: step.name, action: fence.id }, [pod.name]);
  const mark = firstRefusal(
    MEMBER_ACTIONS.Fence,
    { ...proposed, action: 'Fence', pod, entries: [] },
    ['protected'],
  );
  if (mark !== null) return mark.message;
  const { replication } = view.sight;
  return replication === undefined ? null : reasonToUnfence(replication.progress, entry.member);
};

/**
 * Reads from the member whether a fence that should stay is in place.
 * @param wasRemoved an earlier removal failed, perhaps only in the member's file
 */
export const settledFence = (
  entry: Entry,
  view: GroupView,
  { nowMs, pods }: GroupFacts,
  wasRemoved: boolean,
): Entry => {
  const member = memberIn(view, entry.member);
  if (member?.answer !== 'ok' || entry.outcome === 'Simulated') return entry;
  if (member.isFenced) return { ...entry, outcome: 'Done' };
  // That was no user's decision, and must not keep the member from being fenced again.
  if (wasRemoved)
    return member.isReplaced
      ? ended(entry, 'Undone', 'the member has been replaced again', nowMs)
      : entry;
  if (entry.outcome === 'Pending')
    return isOverdue(entry, nowMs)
      ? ended(entry, 'NotDone', 'the member accepts writes', nowMs)
      : entry;
  const hasRestarted = pods
    .find(({ uid }) => uid === entry.podUid)
    ?.containers.some(({ startedAtMs }) => (startedAtMs ?? Infinity) > Date.parse(entry.time));
  return hasRestarted
    ? ended(entry, 'Undone', 'the member has restarted', nowMs)
    : ended(entry, 'Overruled', 'somebody else has removed the fence', nowMs);
};

/**
 * Reads the outcome of a reload or restart. Its entry stays open until the replica recovers, so it is not repeated.
 * @param wasSent false: an earlier leader recorded it, and may have died before sending it
 */
export const settledRecovery = (
  entry: Entry,
  view: GroupView,
  { nowMs, pods }: GroupFacts,
  wasSent: boolean,
): Entry => {
  const isPending = entry.outcome === 'Pending';
  if (!pods.some(({ uid }) => uid === entry.podUid))
    return ended(entry, 'NotDone', 'its pod is gone', nowMs);
  const condition = memberIn(view, entry.member)?.condition;
  if (condition === 'CaughtUp' || condition === 'Primary')
    return ended(entry, isPending ? 'Done' : entry.outcome, 'the member has caught up', nowMs);
  // One that is catching up has been helped, however long that takes.
  if (!isPending || condition === 'Lagging' || !isOverdue(entry, nowMs)) return entry;
  // No restart may follow a reload that was perhaps never tried. Ending the entry makes room for another reload.
  return entry.action === 'Reload' && !wasSent
    ? ended(entry, 'NotDone', 'it had no effect, and may not have been sent', nowMs)
    : { ...entry, outcome: 'NotDone', message: 'the member still does not replicate' };
};

/** A disconnection is repeated, so its entry stays open for as long as the member is a second primary. */
export const settledDisconnection = (entry: Entry, view: GroupView, facts: GroupFacts): Entry => {
  const { replication } = view.sight;
  const why = facts.pods.some(({ uid }) => uid === entry.podUid)
    ? replication && reasonToUnfence(replication.progress, entry.member)
    : 'its pod is gone';
  return why
    ? ended(entry, entry.outcome === 'Pending' ? 'NotDone' : entry.outcome, why, facts.nowMs)
    : entry;
};

interface Wanted {
  readonly action: MemberAction;
  readonly step: string;
  readonly member: MemberProgress;
}

/** A restart is tried only where the network is known to have worked, and the server has not restarted since. */
const nextRecovery = (member: MemberProgress, tried: readonly Entry[], mayRestart: boolean) => {
  const last = tried.at(-1);
  if (last === undefined) return 'Reload';
  const hasReloadFailed = last.action === 'Reload' && last.outcome === 'NotDone';
  return mayRestart && hasReloadFailed && member.condition === 'Stuck' ? 'Restart' : undefined;
};

/** Only a member that refuses writes loses its clients, so whatever holds back a fence holds back that too. */
const nextContainment = (member: MemberProgress, open: readonly Entry[], disconnects: boolean) => {
  const isSimulated = open.some((each) => isOpenFence(each) && each.outcome === 'Simulated');
  if (member.isFenced || member.refusesWrites || isSimulated)
    return disconnects ? 'Disconnect' : undefined;
  return open.some(isOpenFence) ? undefined : 'Fence';
};

const wantedChanges = (
  { sight: { replication }, course }: GroupView,
  { policy, mode }: GroupFacts,
  openFor: (member: string) => readonly Entry[],
): readonly Wanted[] => {
  if (replication === undefined || !course.isSteady || mode === 'Observe') return [];
  const { kind, progress } = replication;
  const fencing =
    allows(kind, course.finding.verdict, 'fence') && stepOf(fence, stepsInUse(policy));
  if (fencing)
    return replacedPrimaries(progress).flatMap((member) => {
      const disconnects = fencing.params.disconnectClients === true;
      const action = nextContainment(member, openFor(member.name), disconnects);
      return action === undefined ? [] : { action, step: fencing.name, member };
    });
  const step = allows(kind, course.finding.verdict, 'reload') && stepOf(reload, stepsInUse(policy));
  if (!step) return [];
  return membersToReload(progress).flatMap((member) => {
    const tried = openFor(member.name).filter(
      ({ outcome }) => outcome !== 'Simulated' || stepMode(mode, policy, reload.id) === 'DryRun',
    );
    const action = nextRecovery(member, tried, step.params.restart !== false);
    return action === undefined ? [] : { action, step: step.name, member };
  });
};

/** Finds the entry of the disconnection that a change would only repeat. */
const repeatedBy = ({ action, pod, entries, group }: MemberChangeFacts): Entry | undefined =>
  entries.find(
    (each) =>
      action === 'Disconnect' &&
      each.action === action &&
      each.podUid === pod.uid &&
      each.endedAt === undefined &&
      (each.outcome !== 'Simulated' || group.mode === 'DryRun'),
  );

/** Proposes the next change: of several, one that no guard refuses. Also lists the disconnections that go on. */
export const proposeMemberChanges = (
  view: GroupView,
  group: GroupFacts,
  entries: readonly Entry[],
) => {
  const openFor = (name: string) =>
    entries.filter(({ member, endedAt }) => member === name && endedAt === undefined);
  const isPresent = (name: string) => (pod: PodFacts) => pod.name === name && !pod.deleting;
  const wanted = wantedChanges(view, group, openFor).flatMap(({ action, step, member }) => {
    const pod = group.pods.find(isPresent(member.name));
    if (pod === undefined) return [];
    const proposed = { name: step, action: MEMBER_ACTIONS[action].id };
    return { ...groupChangeFacts(group, view, proposed, [pod.name]), action, pod, entries };
  });
  const isFree = (facts: MemberChangeFacts): boolean =>
    firstRefusal(MEMBER_ACTIONS[facts.action], facts, ['protected', 'cooldown', 'quorum']) === null;
  // Writes that are lost weigh more than writes that fail.
  const candidates = wanted
    .filter((facts) => repeatedBy(facts) === undefined)
    .toSorted((a, b) => Number(b.action === 'Fence') - Number(a.action === 'Fence'));
  const isDisputed = disputeIn(view.sight.replication?.progress) !== undefined;
  return {
    next: candidates.find(isFree) ?? candidates[0],
    repeats: wanted.flatMap((facts) => {
      const entry = repeatedBy(facts);
      return entry && maybeSent(entry) && isActingMode(facts.group.mode) && !isDisputed
        ? { facts, entry }
        : [];
    }),
  };
};
