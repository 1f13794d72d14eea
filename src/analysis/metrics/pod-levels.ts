// SPDX-License-Identifier: Apache-2.0

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Use } from '../core/stores.ts';
import { containerEntity, podEntity } from './entity.ts';
import { MetricStore } from './metric-store.ts';
import { MetricView } from './metric-view.ts';

/** The newest value of one series of a pod. */
export interface PodLevel {
  readonly podUid: string;
  /** Missing: the series names only the pod. */
  readonly container?: string;
  readonly attributes: ReadonlyMap<string, string>;
  readonly timeMs: UnixMs;
  readonly value: number;
}

/** Returns the fresh series of a canonical gauge, of some containers and their pods. */
export const podLevels = (
  { use, containers }: { readonly use: Use; readonly containers: readonly ContainerFacts[] },
  quantity: string,
  nowMs: UnixMs,
): readonly PodLevel[] => {
  const [store, view] = [use(MetricStore), use(MetricView)];
  const pods = new Map<string, Pick<PodLevel, 'podUid' | 'container'>>();
  for (const facts of containers) {
    if (facts.podLeaving === true) continue;
    const { pod, container } = facts.ref;
    const owners = [
      [podEntity(pod.uid), { podUid: pod.uid }],
      [containerEntity(pod.uid, container), { podUid: pod.uid, container }],
    ] as const;
    for (const [entity, owner] of owners) {
      if (store.record(entity)?.quantities.has(quantity)) pods.set(entity, owner);
    }
  }
  return [...pods].flatMap(([entity, owner]) =>
    view
      .levels({ entity, quantity }, nowMs)
      .flatMap((level) =>
        level.known ? [{ ...level, ...owner, attributes: new Map(level.attributes) }] : [],
      ),
  );
};
