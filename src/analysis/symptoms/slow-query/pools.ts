// SPDX-License-Identifier: Apache-2.0

import type { UnixMs } from '../../../domain/clock.ts';
import { Alarm } from '../../../theory/series/alarm.ts';
import { podLevels } from '../../metrics/pod-levels.ts';
import type { Finding, Seen, WorkloadView } from '../../triggers/symptom.ts';

/** Watches the connection pools of a workload by their metrics: one for which requests keep waiting is exhausted. */
export class Pools {
  readonly #alarm = new Alarm();
  #seen: Seen | null = null;
  #waiting = new Map<string, number>();

  /** `null`: no pool is told of, and none was exhausted. */
  look(view: WorkloadView, nowMs: UnixMs): Finding | null {
    const pools = podLevels(view, 'db.client.connection.pending_requests', nowMs);
    if (pools.length === 0) {
      if (this.#alarm.state !== 'firing') return null;
      return { state: 'unknown', summary: 'telemetry about its exhausted pool has stopped' };
    }
    const times = pools.map(({ timeMs }) => timeMs);
    const toMs = Math.max(...times);
    // No report counts twice: all pools must have told anew.
    if (this.#seen === null || Math.min(...times) > this.#seen.toMs || toMs < this.#seen.toMs) {
      const fromMs = Math.min(toMs, this.#seen?.toMs ?? toMs);
      const full = pools.filter(({ value }) => value > 0);
      // Among many pools some always has a request waiting for a moment: it must be the same one again.
      const lasts =
        this.#alarm.state !== 'suspect' || full.some(({ podUid }) => this.#waiting.has(podUid));
      this.#alarm.add(full.length > 0 && lasts ? Infinity : -Infinity, {
        fromMs: toMs,
        lengthMs: 0,
      });
      if (full.length > 0)
        this.#waiting = new Map(full.map(({ podUid, value }) => [podUid, value]));
      this.#seen = {
        fromMs,
        toMs,
        samples: (this.#seen?.samples ?? 0) + 1,
        intervalMs: toMs - fromMs,
      };
    }
    const [{ state, sinceMs }, seen] = [this.#alarm, this.#seen];
    if (state === 'fine') return { state, summary: 'no request waits for a connection', seen };
    const waitingRequests = [...this.#waiting.values()].reduce((sum, each) => sum + each, 0);
    return {
      state,
      sinceMs,
      seen,
      classification: 'pool-exhausted',
      summary: `its connection pool is exhausted, with ${waitingRequests} waiting`,
      measures: { waitingRequests },
      blame: ({ ref }) => this.#waiting.get(ref.pod.uid) ?? 0,
    };
  }
}
