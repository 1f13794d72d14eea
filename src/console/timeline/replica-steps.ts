// SPDX-License-Identifier: Apache-2.0
/** The steps in which the Deployment controller scaled ReplicaSets, from its Events. */

import type { KubernetesEvent } from '../../base/domain/cluster/told-event.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** One change of the size of a ReplicaSet. */
export interface Step {
  readonly atMs: UnixMs;
  readonly replicaSet: string;
  readonly isGrowing: boolean;
  /** `null`: the Event does not say. */
  readonly from: number | null;
  readonly to: number;
}

/** `Scaled up replica set web-5d from 1 to 3`, or `... to 3 from 1`, or without a `from`, by version. */
const SCALED = /(up|down) replica set (\S+)(?: from (\d+))? to (\d+)(?: from (\d+))?/;

/** Lists the steps, oldest first. A repeated Event keeps only its first and its last time. */
export const stepsOf = (events: readonly KubernetesEvent[]): readonly Step[] =>
  events
    .flatMap(({ reason, message, firstMs, lastMs }) => {
      const found = SCALED.exec(message);
      if (reason !== 'ScalingReplicaSet' || found === null) return [];
      const [, direction, replicaSet = '', before, to, from = before] = found;
      return [...new Set([firstMs, lastMs])].map((atMs) => ({
        atMs,
        replicaSet,
        isGrowing: direction === 'up',
        from: from === undefined ? null : Number(from),
        to: Number(to),
      }));
    })
    .sort((a, b) => a.atMs - b.atMs);
