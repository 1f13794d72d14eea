// SPDX-License-Identifier: Apache-2.0
import {
  MAX_CHANGES,
  MAX_RESETS,
  type ReplicaChange,
  type ReplicaHoldStatus,
} from '../../../api/replica-hold.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import type { ScalingFacts } from './facts.ts';
import { withOverwritten, withoutRemoved } from './saved-values.ts';

const KEPT_MS = durationMs('72h');
/** A revert counts as the second one if it comes within this time after Homeostat resumed writing. */
const REVERT_MEMORY_MS = durationMs('1h');
const RESET_MEMORY_MS = durationMs('10m');

type Held = NonNullable<ReplicaHoldStatus['held']>;

/** How long nothing is written after somebody else has. */
export const yieldMsOf = ({ policy }: ScalingFacts): number =>
  durationMs(policy.spec.safety.cooldown.perTarget ?? '10m');

/** Adds a change, and forgets the oldest. */
export const withChange = (status: ReplicaHoldStatus, change: ReplicaChange): ReplicaHoldStatus => {
  const sinceMs = Date.parse(change.time) - KEPT_MS;
  const kept = (status.changes ?? []).filter(({ time }) => Date.parse(time) > sinceMs);
  return { ...status, wanted: change.to, changes: [...kept, change].slice(-MAX_CHANGES) };
};

const overruled = (
  status: ReplicaHoldStatus,
  { before, value }: Held,
  facts: ScalingFacts,
): ReplicaHoldStatus => {
  const { owner, nowMs, policy } = facts;
  const { generation } = policy.metadata;
  const last = status.overruled;
  const isSoon =
    last?.generation === generation &&
    nowMs - Date.parse(last.time) < yieldMsOf(facts) + REVERT_MEMORY_MS;
  const earlier = isSoon ? last.reverts : 0;
  const message = `${owner.manager || 'somebody'} set \`spec.${owner.field}\` of ${owner.text} from our ${value} to ${owner.value}`;
  const reverts = owner.value === before && owner.deployed === null ? earlier + 1 : 0;
  return {
    ...status,
    overruled: { time: new Date(nowMs).toISOString(), message, reverts, generation },
  };
};

/** A deploy restores its own value without objecting to ours, so we go on from that value at once. */
const redeployed = (
  status: ReplicaHoldStatus,
  held: Held,
  facts: ScalingFacts,
): ReplicaHoldStatus => {
  const { nowMs } = facts;
  const recent = (status.resets ?? []).filter((time) => nowMs - Date.parse(time) < RESET_MEMORY_MS);
  const resets = [...recent, new Date(nowMs).toISOString()];
  return resets.length < MAX_RESETS
    ? { ...status, resets }
    : overruled({ ...status, resets: undefined }, held, facts);
};

const setByAnother = (
  status: ReplicaHoldStatus,
  held: Held,
  facts: ScalingFacts,
): ReplicaHoldStatus => {
  const { git, uid, deployed, downtime } = facts.owner;
  if (downtime !== null) return status;
  if (git === null) return (deployed === null ? overruled : redeployed)(status, held, facts);
  // The object shows this tool as the owner from now on, unless the value looks like a default again.
  const { generation } = facts.policy.metadata;
  return git.isCertain ? status : { ...status, setByGit: { uid, generation } };
};

/** Returns the facts with the owner that a revert has shown. */
export const withLearnedOwner = (
  facts: ScalingFacts,
  { setByGit }: ReplicaHoldStatus,
): ScalingFacts => {
  const { owner, policy } = facts;
  const isLearned =
    setByGit?.uid === owner.uid && setByGit.generation === policy.metadata.generation;
  return isLearned && owner.git !== null
    ? { ...facts, owner: { ...owner, managedBy: owner.git.tool } }
    : facts;
};

/** Determines whether a recorded change took effect. */
const withIntentDecided = (
  { intent, ...status }: ReplicaHoldStatus,
  { owner }: ScalingFacts,
): ReplicaHoldStatus => {
  if (intent?.to !== owner.value) return status;
  const held = { uid: owner.uid, before: status.held?.before ?? intent.from, value: intent.to };
  return {
    ...withChange(status, intent),
    held: intent.how === 'Replicas' ? held : undefined,
    chargedAt: status.chargedAt ?? intent.time,
  };
};

/**
 * Reconciles a ReplicaHold's status with the replica owner after a write, a crash, or somebody else's edit. A floor is
 * read from the autoscaler's annotation; a change of plain replicas is known only from the ReplicaHold.
 */
export const settle = (recorded: ReplicaHoldStatus, facts: ScalingFacts): ReplicaHoldStatus => {
  const { owner, hold, nowMs, workload } = facts;
  const { uid, floor, bounds, value } = owner;
  const { held, ...status } = withIntentDecided(withoutRemoved(recorded, facts), facts);
  if (bounds !== null && floor?.hold === hold && floor.value === value) {
    return { ...status, held: { uid, before: bounds.min, value, until: floor.until } };
  }
  if (held?.uid !== uid) return status;
  // Whoever removes our annotation from an autoscaler, or applies our value, makes that value their own.
  const isApplied = owner.deployed === 'ServerSide' || owner.git?.isCertain === true;
  if (held.value === value) return bounds === null && !isApplied ? { ...status, held } : status;
  const isExpired = floor === null && Date.parse(held.until ?? '') <= nowMs;
  if (!isExpired) return setByAnother(withOverwritten(status, held, facts), held, facts);
  return withChange(value === held.before ? status : withOverwritten(status, held, facts), {
    time: new Date(nowMs).toISOString(),
    how: 'Floor',
    from: held.value,
    to: value,
    replicas: workload.desiredReplicas,
    because: `the floor expired at ${held.until}`,
  });
};
