// SPDX-License-Identifier: Apache-2.0
/** The requests of a workload around its last rollout, counted separately for the new pods and the previous ones. */
import type { ContainerFacts } from '../../../base/domain/cluster/entity.ts';
import type { Period } from '../../../theory/inference/contrast.ts';
import type { Tally as Counts } from '../../../theory/inference/shift.ts';
import { Tally } from '../../histograms/tally.ts';
import type { Rollout } from '../../workloads/templates.ts';
import type { PodShare, Slice } from './slices.ts';

/** Between rollouts only sums are kept, because every workload pays for this state. */
const BLOCK = { lengthMs: 45_000, kept: 4 } as const;
/** Periods kept: the first show how the new pods started, the last how they are doing now. */
const PERIODS = { first: 40, last: 24 } as const;
/** The default of `rollback.within`. */
const KEPT_MS = 3_600_000;
/** A template replaced within this time was a step of the same release, such as `set image` before `set env`. */
const STEP_MS = 60_000;

/** Slow means twice the baseline and at least 50 ms more. The higher bounds separate a fault from a cold start. */
const boundsOf = (usual: Tally): readonly number[] => {
  if (!usual.isTimed) return [];
  const [median = 0, tail = 0] = [0.5, 0.95]
    .map((quantile) => usual.quantileMs(quantile))
    .map((ms) => Math.max(2 * ms, ms + 50));
  return [16 * tail, 4 * tail, tail, median];
};

/** The number of requests reported, then of those with each fault: errors, then durations above each bound. */
type FaultCounts = readonly number[];

interface PeriodRows extends Pick<Period, 'fromMs' | 'toMs'> {
  readonly own: FaultCounts;
  readonly previous: FaultCounts;
}

interface BaselineBlock extends Pick<Period, 'fromMs' | 'toMs'> {
  readonly requests: Tally;
}

/** One kind of bad request, over time. */
export interface FaultSeries {
  /** `null`: the fault is an error. */
  readonly slowerThanMs: number | null;
  readonly periods: readonly Period[];
  readonly usual: Counts;
}

class RolloutComparison {
  readonly rollout: Rollout;
  readonly usual: Tally;
  readonly pods = new Map<string, PodShare>();
  readonly #boundsMs: readonly number[];
  #entries: readonly PeriodRows[];

  constructor(rollout: Rollout, blocks: readonly BaselineBlock[]) {
    const older = Math.ceil(blocks.length / 2);
    this.rollout = rollout;
    this.usual = Tally.of(blocks.slice(0, older).map(({ requests }) => requests));
    this.#boundsMs = boundsOf(this.usual);
    this.#entries = blocks.slice(older).map(({ fromMs, toMs, requests }) => ({
      fromMs,
      toMs,
      own: [],
      previous: this.#row(requests),
    }));
  }

  add({ fromMs, toMs }: Slice, own: Tally | undefined, previous: Tally): void {
    const entry = { fromMs, toMs, own: this.#row(own), previous: this.#row(previous) };
    const all = [...this.#entries, entry];
    const hasServed = all.some(({ own: [count = 0] }) => count > 0);
    if (!hasServed) this.#entries = all.slice(-PERIODS.first / 4);
    else if (all.length <= PERIODS.first + PERIODS.last) this.#entries = all;
    else this.#entries = all.toSpliced(PERIODS.first, 1);
  }

  series(): readonly FaultSeries[] {
    return [null, ...this.#boundsMs].map((slowerThanMs, at) => {
      const counts = (row: FaultCounts): Counts => ({ count: row[0] ?? 0, odd: row[at + 1] ?? 0 });
      return {
        slowerThanMs,
        usual: counts(this.#row(this.usual)),
        periods: this.#entries.map(({ fromMs, toMs, own, previous }) => ({
          fromMs,
          toMs,
          own: counts(own),
          previous: counts(previous),
        })),
      };
    });
  }

  #row(requests: Tally | undefined): FaultCounts {
    if (requests === undefined) return [];
    const shares = [1, requests.errorShare, ...this.#boundsMs.map((ms) => requests.shareAbove(ms))];
    return shares.map((share) => share * requests.samples);
  }
}

/** Receives the slices of one workload as they close. */
export class RolloutRequests {
  #blocks: readonly BaselineBlock[] = [];
  #comparison: RolloutComparison | null = null;
  /** Intermediate templates, which are neither the new nor the previous release. */
  #steps: readonly string[] = [];
  /** From before the last release. If that is undone and comes back, the recent blocks have its own faults. */
  #baseline: { readonly rollout: Rollout; readonly blocks: readonly BaselineBlock[] } | null = null;

  /** `null`: no requests were seen for this rollout, or it is too old. */
  of(rollout: Rollout): Pick<RolloutComparison, 'usual' | 'pods' | 'series'> | null {
    return this.#comparison?.rollout.template === rollout.template ? this.#comparison : null;
  }

  /** @param members one container of each pod of the workload, by the pod's uid */
  add(slice: Slice, rollout: Rollout | null, members: ReadonlyMap<string, ContainerFacts>): void {
    const isRecent = rollout?.isReturn === false && slice.toMs - rollout.sinceMs < KEPT_MS;
    if (slice.toMs - (this.#baseline?.rollout.sinceMs ?? 0) > KEPT_MS) this.#baseline = null;
    if (!isRecent) this.#comparison = null;
    else if (this.#comparison?.rollout.template !== rollout.template) this.#begin(rollout);
    this.#remember(slice);
    if (this.#comparison === null) return;
    const { rollout: current, pods } = this.#comparison;
    const previous = [...slice.parts]
      .filter(([template]) => template !== current.template && !this.#steps.includes(template))
      .map(([, requests]) => requests);
    this.#comparison.add(slice, slice.parts.get(current.template), Tally.of(previous));
    for (const uid of pods.keys()) if (!members.has(uid)) pods.delete(uid);
    for (const [uid, share] of slice.pods) {
      if (members.get(uid)?.templateHash !== current.template) continue;
      const { calls = 0, errors = 0, totalMs = 0 } = pods.get(uid) ?? {};
      pods.set(uid, {
        calls: calls + share.calls,
        errors: errors + share.errors,
        totalMs: totalMs + share.totalMs,
      });
    }
  }

  #begin(rollout: Rollout): void {
    const before = this.#comparison?.rollout;
    const isStep = before !== undefined && rollout.sinceMs - before.sinceMs < STEP_MS;
    this.#steps = isStep ? [...this.#steps.slice(-3), before.template] : [];
    if (this.#baseline?.rollout.template !== rollout.template)
      this.#baseline = { rollout, blocks: this.#blocks };
    this.#comparison = new RolloutComparison(rollout, this.#baseline.blocks);
  }

  #remember({ fromMs, toMs, parts }: Slice): void {
    const newest = this.#blocks.at(-1);
    const isOpen = newest !== undefined && Math.abs(toMs - newest.fromMs) < BLOCK.lengthMs;
    const requests = isOpen ? newest.requests : new Tally();
    for (const part of parts.values()) requests.merge(part);
    const block: BaselineBlock = { fromMs: isOpen ? newest.fromMs : fromMs, toMs, requests };
    this.#blocks = [...this.#blocks.slice(0, isOpen ? -1 : undefined), block].slice(-BLOCK.kept);
  }
}
