// SPDX-License-Identifier: Apache-2.0
/** Turns the metrics that the operator reads from a member into the samples that a Collector's would give. Pure. */

import type { PeerSample } from '../../base/domain/cluster/group-standing.ts';
import type { MemberId, PeerMetrics } from '../../base/domain/evidence/quorum.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Increment } from '../metrics/stored-series.ts';
import { pulsesOf } from './peer-samples.ts';

const KEEP_ALIVES = '0';
const MAX_TRAIL = 16;
/** Three probes of a group with a silent member. */
const STALE_MS = 4_500;

/** The newest reading of one member, and what the earlier ones add. */
export interface PeerReadings extends PeerMetrics {
  readonly timeMs: UnixMs;
  /** Between which readings each peer's last message came. */
  readonly heard: ReadonlyMap<MemberId, NonNullable<PeerSample['heard']>>;
  /** The increments of the keep-alives, newest first. Empty after the first reading. */
  readonly trail: readonly Increment[];
}

/** Adds a reading. The history starts again after a restart of the member, or a gap. */
export const withReading = (
  before: PeerReadings | undefined,
  now: PeerMetrics,
  timeMs: UnixMs,
): PeerReadings => {
  const growthOf = (id: MemberId) => (now.received.get(id) ?? 0) - (before?.received.get(id) ?? 0);
  if (
    before === undefined ||
    timeMs <= before.timeMs ||
    timeMs - before.timeMs > STALE_MS ||
    [...before.received.keys()].some((id) => growthOf(id) < 0)
  )
    return { ...now, timeMs, heard: new Map(), trail: [] };
  const window = { fromMs: before.timeMs, toMs: timeMs };
  const heard = [...now.received.keys()].flatMap((id) => {
    const last = growthOf(id) > 0 ? window : before.heard.get(id);
    return last ? [[id, last] as const] : [];
  });
  const trail = [{ ...window, value: growthOf(KEEP_ALIVES) }, ...before.trail].slice(0, MAX_TRAIL);
  return { ...now, timeMs, heard: new Map(heard), trail };
};

/** One reading gives no sample: etcd reports a peer as active whose messages no longer arrive. */
export const samplesOf = (
  podUid: string,
  { peers, received, heard, trail, timeMs }: PeerReadings,
  nowMs: UnixMs,
): readonly PeerSample[] => {
  if (trail.length === 0 || Math.abs(nowMs - timeMs) > STALE_MS) return [];
  const pulses = received.has(KEEP_ALIVES) ? pulsesOf(trail, timeMs) : {};
  return peers.map((peer) => ({
    podUid,
    ...peer,
    timeMs,
    ...(received.size > 0 && { heard: heard.get(peer.remote) ?? null }),
    ...pulses,
  }));
};
