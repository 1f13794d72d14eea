// SPDX-License-Identifier: Apache-2.0
/** The calls to one workload. An SDK, a sidecar and an ingress may report the same ones, so sources are never added up. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { isInTime } from '../../theory/control/queue-sample.ts';
import { KEPT_MS, Reports, type Sample, sampleOf } from './reports.ts';

/** All callers wait in the same queues, so some of them are enough. */
const MAX_CALLERS = 64;

const reported = ({ newest, weight }: Sample): number => (newest.served + newest.failed) / weight;

export class CallerReports {
  readonly #sources = new Map<string, Map<string, Reports>>();

  /** `undefined`: there are enough callers. @param source one of a fixed set, which no sender chooses */
  of(source: string, caller: string): Reports | undefined {
    const known = this.#sources.get(source)?.get(caller);
    if (known !== undefined) return known;
    const callers = this.#sources.get(source) ?? new Map<string, Reports>();
    if (callers.size >= MAX_CALLERS) return undefined;
    this.#sources.set(source, callers.set(caller, new Reports()));
    return callers.get(caller);
  }

  /** Of the sources that are in time, or else of all, the one that has reported the most calls. */
  sample(seconds: number, nowMs: UnixMs): Sample | null {
    const all = [...this.#sources.values()]
      .flatMap((callers) => sampleOf([...callers.values()], seconds, nowMs) ?? [])
      .sort((a, b) => reported(b) - reported(a));
    return all.find((each) => isInTime(each) && reported(each) > 0) ?? all[0] ?? null;
  }

  expire(nowMs: UnixMs): void {
    for (const callers of this.#sources.values())
      for (const [caller, { heardMs }] of callers)
        if (Math.abs(nowMs - heardMs) > KEPT_MS) callers.delete(caller);
  }
}
