// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { latencyText } from '../../../base/domain/text/format.ts';
import { SeasonalBaseline } from '../../../theory/series/seasonal-baseline.ts';
import type { Tally } from '../../histograms/tally.ts';
import type { Slice } from '../../requests/traffic/slices.ts';
import type { Finding } from '../../triggers/symptom.ts';
import { Excess, harmWording } from '../excess.ts';
import { type LatencyBounds, MEAN, type Statistic } from '../statistics.ts';

/** One statistic of a workload's durations, with its baseline and alarms. */
export class DurationTest {
  readonly statistic: Statistic;
  readonly baseline = new SeasonalBaseline();
  readonly excess = new Excess();
  /** The same test without the requests that the warm-up allowance covers. */
  readonly beyondWarmUp = new Excess();
  /** The statistic's value in the newest block. */
  newestMs = Number.POSITIVE_INFINITY;
  /** The value in the newest slice that was too slow; `null` if unknown. */
  #slowMs: number | null = null;
  /** The baseline is only the upper bound of a wide bucket. */
  #isUsualWide = false;

  constructor(statistic: Statistic) {
    this.statistic = statistic;
  }

  /** @param margin is added to the share of the requests that may be slow */
  take(slice: Slice, warming: Tally, bounds: LatencyBounds, margin: number): void {
    const [{ whole }, by] = [slice, this.statistic];
    const limit = by.limit + margin;
    const share = by.shareAbove(whole, bounds.boundMs);
    this.excess.ofSlowShare(slice, whole, { by, share, limit });
    const warm = by.beyondWarmUp(whole, warming, bounds);
    this.beyondWarmUp.ofSlowShare(slice, whole, { by, share: warm, limit });
    if (share > limit) this.#slowMs = by.shownMs(whole);
    else if (whole.isCoarse && this.baseline.usual === null) this.#noteUsual(whole);
  }

  learn(timeMs: UnixMs, requests: Tally, isOrdinary: boolean): void {
    const { statistic } = this;
    if (statistic.samples(requests) === 0) return;
    this.newestMs = statistic.levelMs(requests);
    if (isOrdinary) this.#noteUsual(requests);
    this.baseline.add(timeMs, this.newestMs, isOrdinary);
  }

  /** Includes only the values that the telemetry supports. */
  describe({ usualMs, boundMs }: LatencyBounds): Pick<Finding, 'summary' | 'wording' | 'measures'> {
    const { statistic, excess } = this;
    const name = statistic === MEAN ? 'the mean duration' : statistic.name;
    const usual = `${this.#isUsualWide ? 'at most ' : ''}${latencyText(usualMs)}`;
    const levels = { ...(!this.#isUsualWide && { usualMs }), boundMs };
    if (excess.state === 'fine')
      return {
        summary: `${name} is near its usual ${this.#isUsualWide ? 'level' : usual}`,
        measures: levels,
      };
    const latencyMs = this.#slowMs;
    const measures = {
      ...levels,
      ...(latencyMs !== null && { latencyMs }),
      [`${statistic.name}BoundMs`]: boundMs,
    };
    const value = `${latencyMs === null ? '' : `${latencyText(latencyMs)}, `}usually ${usual}`;
    const level = {
      type: 'Measurement',
      brief: `${name} is ${value}`,
      past: `${name} was ${value}`,
    } as const;
    if (statistic.judgesWholeSlice) return { summary: level.brief, wording: level, measures };
    const bound = latencyText(boundMs);
    const slow = harmWording(excess.share, [`take over ${bound}`, `took over ${bound}`]);
    const [wording, second] = latencyMs === null ? [slow, level] : [level, slow];
    return {
      summary: `${wording.brief}; ${second.brief}`,
      wording,
      measures: { ...measures, slowShare: excess.share },
    };
  }

  #noteUsual(requests: Tally): void {
    this.#isUsualWide = this.statistic.shownMs(requests) === null;
  }
}
