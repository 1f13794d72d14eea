// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../domain/clock.ts';
import type { PodLevel } from '../core/view.ts';
import type { ViewSource } from '../windows/live-view.ts';
import { containerEntity, podEntity } from './entity.ts';
import type { MetricStore } from './metric-store.ts';
import type { MetricView } from './metric-view.ts';

/** Returns the fresh series of a gauge, of some containers and their pods. */
export const podLevels = (
  store: MetricStore,
  view: MetricView,
  sources: readonly ViewSource[],
  { quantity, nowMs }: { readonly quantity: string; readonly nowMs: UnixMs },
): readonly PodLevel[] => {
  const pods = new Map<string, Pick<PodLevel, 'podUid' | 'container'>>();
  for (const { facts } of sources) {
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
