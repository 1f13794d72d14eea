// SPDX-License-Identifier: Apache-2.0
/**
 * Whether a fault follows the pods of a new template. It does not if the previous pods have it too. Nor does it if the
 * new pods first served well, unless the previous pods still do, or the fault builds up inside each pod.
 */

import type { ContainerFacts } from '../../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { shareRatio } from '../../../theory/series/alarm.ts';
import type { Tally } from '../../histograms/tally.ts';
import type { PodShare, Slice } from '../../requests/traffic/slices.ts';
import { BLOCK } from '../../symptoms/blocks.ts';

/** With more steps, every other one is dropped. */
const STEPS = 96;
/** Log odds (1,000 to 1) required to show that requests were free of the fault. */
const PROOF = 7;
/** The share that raised an alarm is more often too high than too low. */
const DISCOUNT = 0.75;
/** Latency grows steadily if each quarter of the time adds this much, and at least this part of what any adds. */
const GROWTH = { factor: 1.15, ofLargest: 0.25 } as const;
/** Pods fail at the same age if their onsets are `apartMs` apart, and their ages at onset are `times` closer. */
const AGEING = { apartMs: 30_000, times: 3, goodSteps: 2 } as const;

/** A share of failed or slow requests that has raised an alarm. */
export interface RequestFault {
  readonly sinceMs: UnixMs;
  readonly share: number;
  /** The share that is still normal. */
  readonly limit: number;
  /** The per-pod sum that the fault raises. */
  readonly amount: 'errors' | 'totalMs';
  shareOf(requests: Tally): number;
}

/**
 * - `release`: it follows the new pods.
 * - `buildsUp`: it grows inside each of them.
 * - `shared`: the previous pods have it too.
 * - `later`: it began after the new pods had served well.
 * - `open`: the previous pods have yet to report on the same time.
 */
export type Origin = 'release' | 'buildsUp' | 'shared' | 'later' | 'open';

/** One slice in which the new template has requests. */
interface TimelineStep extends Pick<Slice, 'fromMs' | 'lengthMs'> {
  readonly own: Tally;
  readonly former: Tally | undefined;
  readonly pods: readonly (PodShare & { readonly uid: string; readonly startedMs: UnixMs })[];
}

const sum = (values: readonly number[]): number => values.reduce((all, each) => all + each, 0);
const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[(values.length - 1) >> 1] ?? 0;
const spread = (values: readonly number[]): number => Math.max(...values) - Math.min(...values);

const perCall = (pods: readonly PodShare[], amount: RequestFault['amount']): number =>
  sum(pods.map((pod) => pod[amount])) / Math.max(1, sum(pods.map(({ calls }) => calls)));

/** Returns whether some stretch of the steps was free of the fault. A short one proves nothing, however busy. */
const wasSpared = (
  steps: readonly TimelineStep[],
  whose: 'own' | 'former',
  fault: RequestFault,
): boolean => {
  const [good, bad] = [fault.limit / 2, DISCOUNT * fault.share];
  let evidence = 0;
  for (const { [whose]: requests, lengthMs } of steps) {
    if (requests === undefined || bad <= good) continue;
    const ratio = -requests.samples * shareRatio(fault.shareOf(requests), good, bad);
    evidence = Math.max(0, evidence + Math.min(ratio, (1.01 * PROOF * lengthMs) / BLOCK.lengthMs));
    if (evidence >= PROOF) return true;
  }
  return false;
};

const hasGrownSteadily = (steps: readonly TimelineStep[]): boolean => {
  const meansMs = steps.map(({ pods }) => perCall(pods, 'totalMs'));
  const end = (quarter: number): number => Math.round((quarter * meansMs.length) / 4);
  const levels = [0, 1, 2, 3].map((at) => median(meansMs.slice(end(at), end(at + 1))));
  const rises = levels.slice(1).map((level, at) => level - (levels[at] ?? 0));
  const least = GROWTH.ofLargest * Math.max(...rises);
  return (
    steps.length >= levels.length &&
    rises.every((rise, at) => rise > Math.max(least, (GROWTH.factor - 1) * (levels[at] ?? 0)))
  );
};

/** Returns the start of the suffix with the largest sum; -1 if no sum is positive. */
const changePoint = (values: readonly number[]): number => {
  let [best, most, total] = [-1, 0, 0];
  for (let at = values.length - 1; at >= 0; at -= 1) {
    total += values[at] ?? 0;
    if (total > most) [best, most] = [at, total];
  }
  return best;
};

/** A leak exhausts each container at the same age; a dependency fails for all at the same time. */
const beginsAtOneAge = (
  steps: readonly TimelineStep[],
  { amount, sinceMs, share }: RequestFault,
): boolean => {
  const earlier = steps.filter(({ fromMs }) => fromMs < sinceMs);
  const usual = median(earlier.map(({ pods }) => perCall(pods, amount)));
  const worst = Math.max(usual, ...(steps.at(-1)?.pods ?? []).map((pod) => perCall([pod], amount)));
  const points = steps.flatMap(({ pods, fromMs }) => pods.map((pod) => ({ ...pod, fromMs })));
  const runs = Map.groupBy(points, ({ uid, startedMs }) => `${uid}/${startedMs}`);
  const onsets = [...runs.values()].flatMap((run) => {
    const at = changePoint(run.map((each) => each[amount] - (each.calls * (usual + worst)) / 2));
    return at >= AGEING.goodSteps && at < run.length - 1 ? (run[at] ?? []) : [];
  });
  const apartMs = spread(onsets.map(({ fromMs }) => fromMs));
  const agesMs = onsets.map(({ fromMs, startedMs }) => fromMs - startedMs);
  // With few requests, onsets differ by chance: the later pods must have served enough in between, and without the fault.
  const firstMs = Math.min(...onsets.map(({ fromMs }) => fromMs));
  const spared = points.filter(
    ({ uid, fromMs }) =>
      fromMs >= firstMs && onsets.some((onset) => onset.uid === uid && fromMs < onset.fromMs),
  );
  const isSpared =
    share * sum(spared.map(({ calls }) => calls)) >= PROOF &&
    perCall(spared, amount) - usual <= (worst - usual) / 4;
  return apartMs >= AGEING.apartMs && AGEING.times * spread(agesMs) <= apartMs && isSpared;
};

/** The requests of a new template over time. */
export class RolloutTimeline {
  #steps: TimelineStep[] = [];

  /** @param containers those of the new template */
  add(
    { fromMs, lengthMs, pods: shares }: Slice,
    requests: Pick<TimelineStep, 'own' | 'former'>,
    containers: readonly ContainerFacts[],
  ): void {
    const starts = new Map<string, UnixMs>();
    for (const { ref, startedAtMs } of containers) {
      starts.set(ref.pod.uid, Math.max(startedAtMs ?? 0, starts.get(ref.pod.uid) ?? 0));
    }
    const pods = [...starts].flatMap(([uid, startedMs]) => {
      const share = shares.get(uid);
      return share === undefined || share.calls === 0 ? [] : { ...share, uid, startedMs };
    });
    if (this.#steps.length >= STEPS) this.#steps = this.#steps.filter((_, at) => at % 2 === 0);
    this.#steps.push({ fromMs, lengthMs, ...requests, pods });
  }

  /** @param hasPreviousPods pods of the previous template are still Ready */
  originOf(fault: RequestFault, hasPreviousPods: boolean): Origin {
    const steps = this.#steps;
    // Pods export at different moments, so the slice of the onset may hold the previous pods' time before it.
    const since = steps.filter(({ fromMs }) => fromMs > fault.sinceMs);
    const beside = since.flatMap(({ former }) => former ?? []);
    const bad = sum(beside.map((each) => each.samples * fault.shareOf(each)));
    const samples = sum(beside.map((each) => each.samples));
    if (bad > 1 && bad > Math.max(fault.limit, fault.share / 2) * samples) return 'shared';
    if (wasSpared(since, 'former', fault)) return 'release';
    const earlier = steps.filter(({ fromMs }) => fromMs < fault.sinceMs);
    if (!wasSpared(earlier, 'own', fault)) {
      return hasPreviousPods && since.length === 0 ? 'open' : 'release';
    }
    const grows = fault.amount === 'totalMs' && [earlier, steps].every(hasGrownSteadily);
    return grows || beginsAtOneAge(steps, fault) ? 'buildsUp' : 'later';
  }
}
