// SPDX-License-Identifier: Apache-2.0
/**
 * Asks for room: finds the containers in the state `NearLimit`, for a policy with a `resize` step. Their evidence fires
 * with `needsRoom`, whether or not the wrapped analysis has found a leak. in-room.ts has the states that follow.
 */

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import type { Evidence, TriggerRef } from '../../base/domain/evidence/evidence.ts';
import { isInsideHeap, NEAR_LIMIT } from '../../base/domain/evidence/room.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { wholeMib } from '../../base/domain/text/format.ts';
import type { BoundDetector } from '../core/detector.ts';
import type { ContainerView, DetectorView } from '../core/view.ts';
import { MEMORY_PREFERENCE } from '../windows/memory-source.ts';
import { measureOf, withMeasures } from './evaluation.ts';
import type { FactsOfPlateau } from './full-heaps.ts';
import {
  LEAST_SHARE,
  memoryOf,
  NEAR_SHARE,
  ofGrowth,
  riseToLimit,
  type Step,
} from './near-limit.ts';
import { usualReplacementMs } from './urgency.ts';
import { keyOf, Wrapper } from './wrapper.ts';

/** A smaller step, as a fraction of the limit, is no new high. */
const NEW_HIGH_SHARE = 0.0025;
/** Memory has stopped growing after this time without a new high. */
const FLAT_MS = 300_000;
/** A high is forgotten after this time, so that an old peak does not hide a new rise. */
const HIGH_KEPT_MS = 1_200_000;
/** A known leak gets room this long before its kill, or at twice its horizon, so that the restart never comes first. */
const AHEAD_MS = 600_000;

/** One run of a container under one limit. */
interface Run {
  readonly restartCount: number;
  readonly limitBytes: number;
  /** The newest result of the trend analysis, which leaves out what has not changed. */
  trend: Evidence | undefined;
  /** The highest newest sample of each gauge, indexed like `MEMORY_PREFERENCE`, and when one of them last rose. */
  highs: number[];
  highAtMs: UnixMs;
  /** The rate of the rise for which it needs room. */
  bytesPerMs: number | null;
  /** Whether the last evidence was more than the trend's, and so must be renewed or taken back. */
  isChanged: boolean;
}

const newestOf = (container: ContainerView): readonly number[] =>
  MEMORY_PREFERENCE.map((quantity) => container.newest(quantity) ?? 0);

/** Notes a new high. It builds no series, so a container that does not grow costs next to nothing. */
const hasNewHigh = (run: Run, container: ContainerView, nowMs: UnixMs): boolean => {
  const newest = newestOf(container);
  const isHigher = (bytes: number, index: number): boolean =>
    bytes > (run.highs[index] ?? 0) + NEW_HIGH_SHARE * run.limitBytes;
  if (!newest.some(isHigher)) return false;
  run.highs = newest.map((bytes, index) => Math.max(bytes, run.highs[index] ?? 0));
  run.highAtMs = nowMs;
  return true;
};

const withoutVerdict = (
  trigger: TriggerRef,
  { ref, restartCount, memoryLimitBytes }: ContainerFacts,
  nowMs: UnixMs,
): Evidence => ({
  detector: 'MemoryLeak',
  trigger,
  subject: ref,
  classification: 'unknown',
  firing: false,
  quantity: 'container.memory.working_set',
  window: { fromMs: nowMs, toMs: nowMs },
  newestSampleMs: 0,
  sampleIntervalMs: 0,
  samples: 0,
  summary: `${ref.container}: unknown, its memory has not been evaluated yet`,
  measures: { restartCount, limitBytes: memoryLimitBytes ?? 0, confirmations: 0 },
});

const withoutRoom = (run: Run, step: Step, isHigher: boolean, asks: boolean): Evidence => {
  const { memory, known, facts } = step;
  const { gauge, limitBytes, nowMs } = memory;
  if (isHigher) run.bytesPerMs = riseToLimit(memory, asks) ?? run.bytesPerMs;
  if (nowMs - run.highAtMs >= FLAT_MS || gauge.newestValue < LEAST_SHARE * limitBytes)
    run.bytesPerMs = null;
  if (known.firing) {
    const isSoon =
      measureOf(known, 'lower80TimeToOomMs') <
      Math.max(AHEAD_MS, 2 * measureOf(known, 'horizonMs'));
    const isNear = isSoon || run.bytesPerMs !== null || gauge.newestValue > NEAR_SHARE * limitBytes;
    return isNear && !isInsideHeap(known) ? withMeasures(known, { needsRoom: 1 }) : known;
  }
  // Where room was refused, a detached pod is tested beside its spare, which needs the measures of the trend.
  const isTested =
    facts.templateHash === '' &&
    ('runsUntilMs' in known.measures || 'plateauBytes' in known.measures);
  if (run.bytesPerMs === null || isTested) return known;
  const { untested } = known.measures;
  return {
    ...withMeasures(ofGrowth(step, run.bytesPerMs), {
      needsRoom: 1,
      ...(untested && { untested }),
    }),
    classification: NEAR_LIMIT,
    summary: `${facts.ref.container}: memory has risen to ${wholeMib(gauge.newestValue)}, and nears its limit of ${wholeMib(limitBytes)}`,
  };
};

/**
 * A container that has exited with a full heap starts again under the raised limit, which it never nears. Its rise to
 * the original limit is reported as a new pod's would be, since it may exit again before the trend has a result.
 */
const asRefilling = (run: Run, step: Step, originalLimitBytes: number): Evidence => {
  const { memory, known, facts } = step;
  if (known.classification !== 'unknown') return known;
  run.bytesPerMs =
    riseToLimit({ ...memory, limitBytes: originalLimitBytes }, false) ?? run.bytesPerMs;
  if (run.bytesPerMs === null) return known;
  return {
    ...withMeasures(ofGrowth(step, run.bytesPerMs), { originalLimitBytes }),
    classification: NEAR_LIMIT,
    firing: false,
    summary: `${facts.ref.container}: memory has risen to ${wholeMib(memory.gauge.newestValue)} again`,
  };
};

/** Returns the run of a container, unless it is far from its limit and there is nothing to take back. */
const runOf = (
  container: ContainerView,
  before: Run | undefined,
  fresh: Evidence | undefined,
): Run | undefined => {
  const facts: FactsOfPlateau = container.facts;
  const { restartCount, memoryLimitBytes: limitBytes, originalLimitBytes } = facts;
  if (limitBytes === null || (originalLimitBytes && !facts.failsOnPlateau)) return undefined;
  const { isChanged = false } = before ?? {};
  const trend = fresh ?? before?.trend;
  const isHigh = newestOf(container).some((bytes) => bytes >= LEAST_SHARE * limitBytes);
  if (!(isHigh || originalLimitBytes || trend?.firing || isChanged)) return undefined;
  if (before?.restartCount === restartCount && before.limitBytes === limitBytes)
    return Object.assign(before, { trend });
  const start = { highs: [], highAtMs: 0, bytesPerMs: null };
  return { restartCount, limitBytes, trend: fresh, isChanged, ...start };
};

interface Round {
  /** The resize needs approval. */
  readonly asks: boolean;
  readonly trigger: TriggerRef;
  readonly nowMs: UnixMs;
  readonly replacementMs: () => number;
}

/** Returns the evidence that replaces the trend's; `undefined` if that stands. */
const evaluate = (run: Run, container: ContainerView, round: Round): Evidence | undefined => {
  const [{ facts }, { nowMs }, wasChanged] = [container, round, run.isChanged];
  const { originalLimitBytes } = facts;
  if (nowMs - run.highAtMs > HIGH_KEPT_MS) run.highs = [];
  const isHigher = hasNewHigh(run, container, nowMs);
  if (!(isHigher || wasChanged || originalLimitBytes || run.trend?.firing)) return undefined;

  const known = run.trend ?? withoutVerdict(round.trigger, facts, nowMs);
  const memory = memoryOf(container, nowMs);
  const step = memory && { facts, memory, known, replacementMs: round.replacementMs() };
  let evidence = known;
  if (step)
    evidence = originalLimitBytes
      ? asRefilling(run, step, originalLimitBytes)
      : withoutRoom(run, step, isHigher, round.asks);
  run.isChanged = evidence !== known;
  return run.isChanged || wasChanged ? evidence : undefined;
};

/** Wraps the analysis of one workload. */
export class GivingRoom extends Wrapper implements BoundDetector {
  readonly #policy: Pick<Round, 'trigger' | 'asks'>;
  #runs = new Map<string, Run>();

  constructor(analysis: BoundDetector, policy: Pick<Round, 'trigger' | 'asks'>) {
    super(analysis);
    this.#policy = policy;
  }

  detect(view: DetectorView, nowMs: UnixMs): readonly Evidence[] {
    const found = new Map(
      this.analysis.detect(view, nowMs).map((each) => [keyOf(each.subject), each]),
    );
    const present = new Map<string, Run>();
    let usualMs: number | undefined;
    const replacementMs = (): number => {
      usualMs ??= usualReplacementMs(view.containers().map(({ facts }) => facts));
      return usualMs;
    };
    for (const container of view.containers()) {
      const key = keyOf(container.facts.ref);
      const run = runOf(container, this.#runs.get(key), found.get(key));
      if (run === undefined) continue;
      present.set(key, run);
      const evidence = evaluate(run, container, { ...this.#policy, nowMs, replacementMs });
      if (evidence !== undefined) found.set(key, evidence);
    }
    this.#runs = present;
    return [...found.values()];
  }
}
