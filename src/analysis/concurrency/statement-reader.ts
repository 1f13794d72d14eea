// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { SLICE_MS } from '../requests/traffic/slices.ts';
import type { Finding, SampleSummary } from '../triggers/symptom.ts';
import type { Observation, ObservedRequest } from './observation/observed.ts';

/** After this long without a statement, the state is unknown. */
const SILENCE_MS = 300_000;

/** The finding for a workload whose statements are not seen. */
export const NO_STATEMENTS: Finding = {
  state: 'unknown',
  lacks: 'statements',
  summary:
    'no database spans are received: its pods must send them with their statements, and with `k8s.pod.uid`',
};

/** Reads the finished requests of a workload that used a database, each once. */
export class StatementReader {
  #cursor = 0;
  #seen: SampleSummary | null = null;

  next(observation: Observation, nowMs: UnixMs): readonly ObservedRequest[] {
    const { requests, cursor } = observation.finished(this.#cursor);
    this.#cursor = cursor;
    const found = requests.filter(
      ({ steps, isProbe }) => !isProbe && steps.some(({ kind }) => kind === 'database'),
    );
    if (found.length > 0) {
      const { fromMs = nowMs, samples = 0 } = this.seen(nowMs) ?? {};
      this.#seen = { fromMs, toMs: nowMs, samples: samples + found.length, intervalMs: SLICE_MS };
    }
    return found;
  }

  /** `null` if no statement arrived recently. */
  seen(nowMs: UnixMs): SampleSummary | null {
    return this.#seen !== null && nowMs - this.#seen.toMs < SILENCE_MS ? this.#seen : null;
  }
}
