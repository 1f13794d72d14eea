// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../domain/clock.ts';
import type { PeerSample } from '../../domain/group-standing.ts';
import type { Speaker } from './measure.ts';
import type { MetricView } from './metric-view.ts';

const quantity = 'etcd_network_active_peers';
/** A sender whose clock is further ahead is not heard: what it said long ago would pass for news. */
const AHEAD_MS = 500;

/** Lists what members say of their peers now; nothing of what is stale or contested. */
export const peerSamples = (
  view: MetricView,
  speakers: readonly Speaker[],
  nowMs: UnixMs,
): readonly PeerSample[] =>
  speakers.flatMap(({ podUid, entities }) =>
    entities.flatMap((entity) => {
      const newestMs = view
        .presence(entity, nowMs)
        .find((each) => each.quantity === quantity)?.newestMs;
      if (newestMs === undefined || newestMs > nowMs + AHEAD_MS) return [];
      return view.levels({ entity, quantity }, Math.max(nowMs, newestMs)).flatMap((level) => {
        const { Local: local, Remote: remote } = Object.fromEntries(level.attributes);
        if (!level.known || local === undefined || remote === undefined) return [];
        return { podUid, local, remote, isUp: level.value > 0, timeMs: level.timeMs };
      });
    }),
  );
