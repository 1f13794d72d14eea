// SPDX-License-Identifier: Apache-2.0
/**
 * Whoever scales a workload down for a while may save our value where we cannot see it, and put it back later. The
 * ReplicaHold remembers such a value, so that it does not come back as the user's.
 */
import type { ReplicaHoldStatus } from '../../../api/replica-hold.ts';
import type { ReplicaOwner } from '../../../base/domain/actions/scaling.ts';
import { timeText } from '../../../base/domain/runtime/clock.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import type { ScalingFacts } from './facts.ts';

const KEPT_MS = durationMs('744h');

/** A manifest or an editor says what the user wants. Scripts also use `kubectl patch` and `kubectl scale`. */
const isChosen = ({ deployed, git, manager }: ReplicaOwner): boolean =>
  deployed !== null || git !== null || manager === 'kubectl-edit';

/** Notes that somebody else has replaced our value, if that looks like a downtime. */
export const withOverwritten = (
  status: ReplicaHoldStatus,
  held: NonNullable<ReplicaHoldStatus['held']>,
  { owner, nowMs }: ScalingFacts,
): ReplicaHoldStatus => {
  const { uid, value, downtime, saved } = owner;
  const isDowntime = downtime !== null || value <= Math.max(1, held.before - 1);
  // On an autoscaler, `withoutFloor` corrects the downscaler's own annotation.
  if (!isDowntime || value > held.value || isChosen(owner) || saved === held.value) return status;
  // If we scaled up during the downtime, the tool may restore either the first value that it found, or the last.
  const first = status.overwritten?.to === held.before ? status.overwritten : undefined;
  const before = first?.before ?? held.before;
  const values = [...(first?.values.slice(0, 1) ?? []), held.value].filter(
    (each) => each !== before,
  );
  return values.length === 0
    ? status
    : { ...status, overwritten: { uid, before, values, to: value, time: timeText(nowMs) } };
};

/** Takes a remembered value that is back as ours again, and forgets it once the field has moved on. */
export const withRestoredValue = (
  recorded: ReplicaHoldStatus,
  facts: ScalingFacts,
): readonly [ReplicaHoldStatus, ScalingFacts] => {
  const { overwritten, ...forgotten } = recorded;
  if (overwritten === undefined) return [recorded, facts];
  const { owner, hold, nowMs } = facts;
  const { uid, value, bounds, floor } = owner;
  const { before, values, to, time } = overwritten;
  if (uid !== overwritten.uid || nowMs - Date.parse(time) > KEPT_MS) return [forgotten, facts];
  const ours = bounds === null ? [recorded.held?.value, recorded.intent?.to] : [floor?.value];
  if (value === to || ours.includes(value)) return [recorded, facts];
  if (!values.includes(value) || isChosen(owner)) return [forgotten, facts];
  if (bounds === null) return [{ ...forgotten, held: { uid, before, value } }, facts];
  // As a floor that has expired, it is removed whatever the mode. It stays remembered until that has succeeded.
  const restored = {
    floor: { hold, before, value, until: time },
    bounds: { ...bounds, min: before },
  };
  return [recorded, { ...facts, owner: { ...owner, ...restored } }];
};

/** Forgets the value of a restored floor that has been removed. */
export const withoutRemoved = (
  status: ReplicaHoldStatus,
  { owner }: ScalingFacts,
): ReplicaHoldStatus => {
  const { overwritten, ...rest } = status;
  return rest.held?.until === overwritten?.time && owner.value === overwritten?.before
    ? rest
    : status;
};
