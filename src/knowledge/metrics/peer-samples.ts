// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../domain/clock.ts';
import type { PeerSample } from '../../domain/group-standing.ts';
import type { Speaker } from './measure.ts';
import type { MetricView } from './metric-view.ts';

const quantity = 'etcd_network_active_peers';
const RECEIVED = 'etcd_network_peer_received_bytes_total';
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
      const present = view.presence(entity, nowMs);
      const isCounted = present.some((each) => each.quantity === RECEIVED && each.isFresh);
      const newestMs = present.find((each) => each.quantity === quantity)?.newestMs;
      if (newestMs === undefined || newestMs > nowMs + AHEAD_MS) return [];
      return view.levels({ entity, quantity }, Math.max(nowMs, newestMs)).flatMap((level) => {
        const { Local: local, Remote: remote } = Object.fromEntries(level.attributes);
        if (!level.known || local === undefined || remote === undefined) return [];
        const heard = view.lastGrowth({ entity, quantity: RECEIVED, attributes: { From: remote } });
        return {
          podUid,
          local,
          remote,
          isUp: level.value > 0,
          timeMs: level.timeMs,
          ...(isCounted && { heard }),
        };
      });
    }),
  );
