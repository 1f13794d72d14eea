// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import { SLICE_MS, type Slice } from '../requests/traffic/slices.ts';
import type { Finding, Seen } from '../triggers/symptom.ts';

/** Silence says nothing for this long, or for some of the usual pauses; but never for longer than the most. */
const PATIENCE_MS = { least: 30_000, most: 600_000 } as const;
/** Metrics come on time; the calls of a quiet service come at random. */
const PAUSES = { ofExports: 3, ofCalls: 6 } as const;
const WINDOW_SLICES = 12;

/** Nobody tells of requests. */
export const NO_REQUESTS: Finding = {
  state: 'unknown',
  lacks: 'requests',
  summary:
    'no request telemetry is received: its pods must send server or consumer spans, or `http.server.request.duration`, with `k8s.pod.uid`',
};

/** Hands out each slice with calls once, and knows whether they still come. */
export class SliceReader {
  #read: readonly (Omit<Seen, 'intervalMs'> & Pick<Slice, 'openedMs' | 'lengthMs'>)[] = [];

  /** Gives those that are new. */
  next(slices: readonly Slice[], nowMs: UnixMs): readonly Slice[] {
    // What lies ahead is from before the clock was set back.
    const read = this.#read.filter(({ openedMs }) => openedMs <= nowMs);
    const afterMs = read.at(-1)?.openedMs ?? Number.NEGATIVE_INFINITY;
    const fresh = slices.filter(
      ({ openedMs, parts }) => openedMs > afterMs && openedMs <= nowMs && parts.size > 0,
    );
    for (const { fromMs, toMs, openedMs, lengthMs, parts } of fresh) {
      const samples = [...parts.values()].reduce((sum, part) => sum + part.samples, 0);
      read.push({ fromMs, toMs, openedMs, lengthMs, samples });
    }
    this.#read = read.slice(-WINDOW_SLICES);
    return fresh;
  }

  /** What was read of late; `null`: nothing comes. */
  seen(nowMs: UnixMs): Seen | null {
    const [first, last] = [this.#read[0], this.#read.at(-1)];
    if (first === undefined || last === undefined) return null;
    const pauseMs = (last.openedMs - first.openedMs) / Math.max(1, this.#read.length - 1);
    const intervalMs = Math.round(Math.max(last.lengthMs, pauseMs));
    const pauses = last.lengthMs > SLICE_MS ? PAUSES.ofExports : PAUSES.ofCalls;
    const patienceMs = Math.min(PATIENCE_MS.most, Math.max(PATIENCE_MS.least, pauses * intervalMs));
    if (nowMs - last.openedMs > patienceMs) return null;
    const samples = this.#read.reduce((sum, each) => sum + each.samples, 0);
    return { fromMs: Math.min(first.fromMs, last.fromMs), toMs: last.toMs, samples, intervalMs };
  }
}
