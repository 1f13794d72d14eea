// SPDX-License-Identifier: Apache-2.0
/**
 * The writes of scaling. Each names the resourceVersion that it was decided on, so none overwrites a user's edit. One
 * patch sets the floor and the annotation with the previous value and field manager; hand-back.ts has the second patch.
 */

import type { Floor, ReplicaOwner } from '../../../base/domain/actions/scaling.ts';
import type { ApiRequest } from '../../../base/domain/cluster/cluster.ts';
import { DOWNSCALER_SAVED, FLOOR, HELD } from '../../../base/domain/cluster/marks.ts';

/** Builds the patch that brings an owner to the desired state. */
export const ownerPatch = ({
  place,
  resourceVersion,
  field,
  value,
  isSet,
  bounds,
  floor,
  previous,
  saved,
}: ReplicaOwner): ApiRequest => {
  // When a floor is removed, the annotation keeps the previous manager until the second patch.
  const note = floor === null && previous === undefined ? null : { ...floor, previous };
  const marks = {
    labels: { [HELD]: note && 'true' },
    annotations: {
      [FLOOR]: note && JSON.stringify(note),
      ...(saved !== undefined && { [DOWNSCALER_SAVED]: String(saved) }),
    },
  };
  return {
    verb: 'patch',
    patchType: 'merge',
    ...place,
    body: {
      metadata: { resourceVersion, ...(bounds && marks) },
      spec: { [field]: isSet ? value : null },
    },
  };
};

/** The owner without our floor; a value that somebody else has set meanwhile stays. A downscaler gets the user's value to restore. */
export const withoutFloor = (owner: ReplicaOwner): ReplicaOwner => {
  const { floor, bounds, value, saved } = owner;
  // Only a ScaledObject can be without a minimum, and its default is 0.
  if (floor !== null && saved !== undefined)
    return { ...owner, floor: null, saved: floor.before ?? 0 };
  return bounds !== null && floor?.value === value
    ? { ...owner, floor: null, value: bounds.min, isSet: floor.before !== null }
    : { ...owner, floor: null };
};

/** The owner with a value of ours; an autoscaler's own minimum needs no floor. */
export const withValue = (
  owner: ReplicaOwner,
  value: number,
  lease: Pick<Floor, 'hold' | 'until'>,
): ReplicaOwner => {
  if (owner.bounds === null) return { ...owner, value, isSet: true };
  const plain = withoutFloor(owner);
  if (value <= plain.value) return plain;
  const floor = { ...lease, before: plain.isSet ? plain.value : null, value };
  return { ...owner, value, isSet: true, floor };
};
