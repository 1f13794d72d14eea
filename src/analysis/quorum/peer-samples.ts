// SPDX-License-Identifier: Apache-2.0

import type { PeerSample } from '../../base/domain/cluster/group-standing.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { MetricView } from '../metrics/metric-view.ts';
import type { PodEntities } from '../metrics/pod-entities.ts';
import type { Increment } from '../metrics/stored-series.ts';

const quantity = 'etcd_network_active_peers';
const RECEIVED = 'etcd_network_peer_received_bytes_total';
/** A sender whose clock is further ahead is ignored: its old samples would look current. */
const AHEAD_MS = 500;

/** Each stream between two members carries three keep-alives in this time. etcd counts them as from member 0. */
const BEATS_MS = 5_000;
const JITTER_MS = 150;

/** Bytes per second over the newest consecutive increments that cover whole keep-alive periods. */
const rateOf = (trail: readonly Increment[]): readonly number[] => {
  let [bytes, spanMs] = [0, 0];
  for (const { fromMs, toMs, value } of trail) {
    if (toMs + spanMs !== trail[0]?.toMs) return [];
    bytes += value;
    spanMs += toMs - fromMs;
    if (spanMs > JITTER_MS && (spanMs + JITTER_MS) % BEATS_MS < 2 * JITTER_MS)
      return [(1_000 * bytes) / spanMs];
  }
  return [];
};

/** The median of the newest windows, because a keep-alive at the moment of a scrape can fall into either window. */
const pulseOf = (trail: readonly Increment[], newestMs: UnixMs): number | undefined => {
  const rates = trail.flatMap(({ toMs }, index) =>
    newestMs - toMs < BEATS_MS / 2 ? rateOf(trail.slice(index)) : [],
  );
  return rates.sort((a, b) => a - b)[rates.length >> 1];
};

/** @param trail the increments of the keep-alives, newest first */
export const pulsesOf = (
  trail: readonly Increment[],
  newestMs: UnixMs,
): Pick<PeerSample, 'pulse' | 'pulseBefore'> => {
  const pulse = pulseOf(trail, newestMs);
  const earlier = trail.filter(({ toMs }) => newestMs - toMs > BEATS_MS);
  return pulse === undefined ? {} : { pulse, pulseBefore: pulseOf(earlier, earlier[0]?.toMs ?? 0) };
};

/** What each member currently reports about its peers, without stale or conflicting values. */
export const peerSamples = (
  view: MetricView,
  pods: readonly PodEntities[],
  nowMs: UnixMs,
): readonly PeerSample[] =>
  pods.flatMap(({ podUid, entities }) =>
    entities.flatMap((entity) => {
      const present = view.presence(entity, nowMs);
      const isCounted = present.some((each) => each.quantity === RECEIVED && each.isFresh);
      const newestMs = present.find((each) => each.quantity === quantity)?.newestMs;
      if (newestMs === undefined || newestMs > nowMs + AHEAD_MS) return [];
      const trail = view.trail({ entity, quantity: RECEIVED, attributes: { From: '0' } });
      const pulses = pulsesOf(trail, newestMs);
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
          ...pulses,
        };
      });
    }),
  );
