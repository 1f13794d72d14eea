// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { PodDirectory } from '../core/pod-directory.ts';
import { containerEntity, type EntityKey, podEntity } from './entity.ts';

/** A pod may need this long for its first export. */
const YOUNG_MS = 180_000;

export interface PodEntities {
  readonly podUid: string;
  /** The pod and its containers. */
  readonly entities: readonly EntityKey[];
  /** A Ready pod is expected to report. */
  readonly isReady: boolean;
  /** The pod may not have exported anything yet. */
  readonly isYoung: boolean;
}

/** Returns the entities under which the metrics of pods are stored. Unknown pods are left out. */
export const entitiesOfPods = (
  pods: PodDirectory,
  podUids: readonly string[],
  nowMs: UnixMs,
): readonly PodEntities[] =>
  podUids.flatMap((podUid) => {
    const containers = pods.containersOf(podUid);
    const [first] = containers;
    if (first === undefined) return [];
    const own = containers.map(({ ref }) => containerEntity(podUid, ref.container));
    return {
      podUid,
      entities: [podEntity(podUid), ...own],
      isReady: first.podReady,
      isYoung: nowMs - first.podCreatedAtMs < YOUNG_MS,
    };
  });
