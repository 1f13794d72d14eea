// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { SLICE_MS, type Slice } from '../requests/traffic/slices.ts';
import type { Finding, SampleSummary } from '../triggers/symptom.ts';

/** Telemetry counts as stopped after several of its usual intervals, within these bounds. */
const TIMEOUT_MS = { least: 30_000, most: 600_000 } as const;
/** Metrics arrive on schedule, but a quiet service's calls arrive at random. */
const PAUSES = { ofExports: 3, ofCalls: 6 } as const;
const WINDOW_SLICES = 12;

export const NO_REQUESTS: Finding = {
  state: 'unknown',
  lacks: 'requests',
  summary:
    'no request telemetry is received: its pods must send server or consumer spans, or `http.server.request.duration`, with `k8s.pod.uid`',
};

/** Returns each non-empty slice once, and tracks whether slices still arrive. */
export class SliceReader {
  #read: readonly (Omit<SampleSummary, 'intervalMs'> & Pick<Slice, 'openedMs' | 'lengthMs'>)[] = [];

  next(slices: readonly Slice[], nowMs: UnixMs): readonly Slice[] {
    // Entries in the future are from before the clock was set back.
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

  /** The recently read window; `null` if telemetry has stopped. */
  seen(nowMs: UnixMs): SampleSummary | null {
    const [first, last] = [this.#read[0], this.#read.at(-1)];
    if (first === undefined || last === undefined) return null;
    const pauseMs = (last.openedMs - first.openedMs) / Math.max(1, this.#read.length - 1);
    const intervalMs = Math.round(Math.max(last.lengthMs, pauseMs));
    const pauses = last.lengthMs > SLICE_MS ? PAUSES.ofExports : PAUSES.ofCalls;
    const timeoutMs = Math.min(TIMEOUT_MS.most, Math.max(TIMEOUT_MS.least, pauses * intervalMs));
    if (nowMs - last.openedMs > timeoutMs) return null;
    const samples = this.#read.reduce((sum, each) => sum + each.samples, 0);
    return { fromMs: Math.min(first.fromMs, last.fromMs), toMs: last.toMs, samples, intervalMs };
  }
}
