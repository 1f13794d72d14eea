// SPDX-License-Identifier: Apache-2.0
/**
 * A runtime or a data store may fill the size that its manifest gives it, so
 * growth towards a declared ceiling is no leak, unless:
 *
 * - memory has grown past the ceiling and the runtime's overhead; or
 * - the container ran out of memory before, or its template did so repeatedly, and it grows as fast again.
 *
 * A leak below the ceiling is for `live-heap.ts` and `full-heaps.ts`. This wraps the analysis of the trend,
 * and changes nothing for a container without a ceiling.
 */

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import {
  HEAP_RUNTIMES,
  type HeapCeiling,
  type HeapRuntime,
} from '../../base/domain/cluster/heap-ceiling.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { mib } from '../../base/domain/text/format.ts';
import type { BoundDetector } from '../core/detector.ts';
import type { ContainerView, DetectorView } from '../core/view.ts';
import { chooseMemorySource, type MemorySource } from '../windows/memory-source.ts';
import { LEAK_CLASSES } from './assess.ts';
import { isStarting } from './startup.ts';
import { TemplateHistory } from './template-history.ts';
import { keyOf, Wrapper } from './wrapper.ts';

/** The overhead gets at most this fraction of the gap below the limit: the rest is the time to replace a leaking pod. */
const GAP = { soft: 0.5, hard: 0.8 };
/** Memory that was past the ceiling counts as such for this long, so that a collection does not end a leak. */
const PAST_MS = 600_000;
/** A run that grows at less than this fraction of the rate of a killed one is not repeating it. */
const SAME_RATE = 0.7;

/** One run of a container with a ceiling. */
interface CeilingRun {
  /** As first seen: a runtime reads its ceiling at the start, and a resize does not change it. */
  readonly facts: ContainerFacts;
  readonly ceiling: HeapCeiling;
  readonly runtime: HeapRuntime;
  pastAtMs: UnixMs;
  /** The rate of the last growth that the trend analysis classified as a leak; 0 without any. */
  bytesPerSecond: number;
}

/** Returns whether a container holds more than its ceiling explains. Page cache counts only close to the limit. */
const isPast = (
  { facts, ceiling, runtime }: CeilingRun,
  { gauge, resident }: MemorySource,
): boolean => {
  const gapBytes = (facts.memoryLimitBytes ?? 0) - ceiling.bytes;
  const { mebibytes, fraction } = runtime.overhead;
  const overheadBytes = Math.min(
    mebibytes * 2 ** 20 + fraction * ceiling.bytes,
    (runtime.isHard || runtime.store ? GAP.hard : GAP.soft) * gapBytes,
  );
  return (
    (resident ?? gauge).newestValue > ceiling.bytes + overheadBytes ||
    gauge.newestValue > ceiling.bytes + GAP.hard * gapBytes
  );
};

const asWarming = (evidence: Evidence, { ceiling, runtime }: CeilingRun): Evidence => ({
  ...evidence,
  classification: 'warming',
  firing: false,
  summary: `${evidence.subject.container}: memory grows towards the ${runtime.store ? '' : 'heap '}ceiling of ${mib(ceiling.bytes, 2)} (${ceiling.setting}) that the pod declares, which is not a leak; it becomes one if memory grows past the ceiling`,
  measures: { ...evidence.measures, confirmations: 0, ceilingBytes: ceiling.bytes },
});

/** Applies the heap ceilings of one workload's containers to the results of a trend analysis. */
export class Ceilings extends Wrapper implements BoundDetector {
  readonly #runs = new Map<string, CeilingRun>();
  /** Consecutive OOM kills, each within a day of the previous one, and the last known growth rate (0: none). */
  readonly #kills = new TemplateHistory<{ count: number; bytesPerSecond: number }>();

  detect(view: DetectorView, nowMs: UnixMs): readonly Evidence[] {
    const declaring = view.containers().filter(({ facts }) => facts.heapCeiling !== undefined);
    const keys = new Set(declaring.map(({ facts }) => keyOf(facts.ref)));
    for (const key of this.#runs.keys()) if (!keys.has(key)) this.#runs.delete(key);
    const found = this.analysis.detect(view, nowMs);
    if (declaring.length === 0) return found;
    const verdicts = new Map(found.map((each) => [keyOf(each.subject), each]));
    for (const container of declaring) {
      const [{ facts }, run] = [container, this.#runOf(container)];
      const source = chooseMemorySource(container, nowMs);
      if (source === null || isStarting(facts)) continue;
      // An older sample belongs to the previous run.
      const { newestSampleMs } = source.gauge;
      if (newestSampleMs >= (facts.startedAtMs ?? 0) && isPast(run, source))
        run.pastAtMs = newestSampleMs;
      const trend = verdicts.get(keyOf(facts.ref));
      if (trend) verdicts.set(keyOf(facts.ref), this.#verdict(trend, facts, run, nowMs));
    }
    return [...verdicts.values()];
  }

  #verdict(evidence: Evidence, facts: ContainerFacts, run: CeilingRun, nowMs: UnixMs): Evidence {
    if (!(LEAK_CLASSES as ReadonlySet<string>).has(evidence.classification)) return evidence;
    run.bytesPerSecond = evidence.measures['slopeBytesPerSecond'] ?? 0;
    const isLeak = nowMs - run.pastAtMs < PAST_MS || this.#repeatsKill(facts, run);
    return isLeak ? evidence : asWarming(evidence, run);
  }

  /** One kill may be an accident, which must not get every pod of the template replaced whenever its heap fills. */
  #repeatsKill(facts: ContainerFacts, run: CeilingRun): boolean {
    // A data store refills after any kill, as it would after a restart.
    if (run.runtime.store) return false;
    const { count = 0, bytesPerSecond = 0 } = this.#kills.of(facts) ?? {};
    const wasKilled = count > 1 || facts.lastTermination?.reason === 'OOMKilled';
    return wasKilled && run.bytesPerSecond >= SAME_RATE * bytesPerSecond;
  }

  #runOf({ facts }: ContainerView): CeilingRun {
    const known = this.#runs.get(keyOf(facts.ref));
    const end = facts.lastTermination;
    if (known?.facts.restartCount === facts.restartCount) return known;
    if (end?.reason === 'OOMKilled') {
      const earlier = this.#kills.of(facts);
      const count = (earlier?.count ?? 0) + 1;
      // A run that died before its growth had a verdict does not erase the rate of earlier ones.
      const bytesPerSecond = known?.bytesPerSecond || (earlier?.bytesPerSecond ?? 0);
      this.#kills.note(facts, { count, bytesPerSecond }, end.finishedAtMs);
    }
    const ceiling = facts.heapCeiling as HeapCeiling;
    const runtime: HeapRuntime = HEAP_RUNTIMES[ceiling.setting];
    const run = { facts, ceiling, runtime, bytesPerSecond: 0, pastAtMs: -Infinity };
    this.#runs.set(keyOf(facts.ref), run);
    return run;
  }
}
