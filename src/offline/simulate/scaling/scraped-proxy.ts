// SPDX-License-Identifier: Apache-2.0
/**
 * How the counters of a proxy reach the operator, if nothing else reports. Prometheus scrapes each pod of the proxy at
 * its own time, and two polls read it: the usual one, and that of `prometheus.surgeInterval`. Delays are rounded up to
 * whole seconds. test/contract/scaling/proxy-delivery.test.ts compares this with the real poller and analysis.
 */
import type { QueueSample } from '../../../theory/control/queue-sample.ts';
import {
  asOnlySample,
  KEPT_INTERVALS,
  type ScrapedInterval,
  scrapedSample,
} from '../../../theory/control/scraped-sample.ts';

/** Something that happens whenever the time, divided by `seconds`, leaves `phase`. */
interface Beat {
  readonly seconds: number;
  readonly phase: number;
}

export interface ProxyDelivery {
  /** One for each pod of the proxy. They share the requests evenly. */
  readonly scrapes: readonly Beat[];
  readonly poll: Beat;
  readonly surgePoll?: Beat;
}

type Ended = QueueSample['newest'];

/** A scrape is stored, queried and passed on within this time. */
const TRANSIT_SECONDS = 1;
/** The usual poll is evaluated 3 s back, and its reports wait for the next round of the analysis. */
const USUAL = { settleSeconds: 3, waitSeconds: 1 } as const;
/** The forecast reads at least a step, up to the end of a slice. */
const [STEP_SECONDS, SLICE_SECONDS] = [10, 5];

const lastBeat = ({ seconds, phase }: Beat, time: number): number =>
  phase + seconds * Math.floor((time - phase) / seconds);

export class ScrapedProxy {
  readonly #delivery: ProxyDelivery;
  readonly #ended: (from: number, to: number) => Ended;

  /** @param ended what all pods of the proxy count from one time until before another */
  constructor(delivery: ProxyDelivery, ended: (from: number, to: number) => Ended) {
    this.#delivery = delivery;
    this.#ended = ended;
  }

  /**
   * The requests that the forecast reads at a time, and the seconds that they cover. The analysis spreads what each
   * poll adds evenly over its time, and reads whole slices.
   */
  step(time: number): { readonly ended: Ended; readonly seconds: number } {
    const { scrapes, poll } = this.#delivery;
    const { at } = this.#usualPoll(time);
    const scraped = Math.min(...scrapes.map((each) => lastBeat(each, at)));
    const end = lastBeat({ seconds: SLICE_SECONDS, phase: 0 }, scraped);
    const seconds = Math.max(STEP_SECONDS, poll.seconds);
    const sum = { served: 0, failed: 0, seconds: 0, callSeconds: 0 };
    for (const scrape of scrapes)
      for (let polled = at; lastBeat(scrape, polled) > end - seconds; polled -= poll.seconds) {
        const [from, to] = [lastBeat(scrape, polled - poll.seconds), lastBeat(scrape, polled)];
        const overlap = Math.min(end, to) - Math.max(end - seconds, from);
        if (overlap <= 0) continue;
        const part = scaled(this.#ended(from, to), overlap / (to - from) / scrapes.length);
        sum.served += part.served;
        sum.failed += part.failed;
        sum.seconds += part.seconds;
      }
    return { ended: sum, seconds };
  }

  sample(time: number, seconds: number, readyPods: number): QueueSample {
    const { scrapes, surgePoll } = this.#delivery;
    if (surgePoll === undefined) return this.#usualSample(time, seconds, readyPods);
    const pods = scrapes.map((scrape) => {
      const intervals: ScrapedInterval[] = [];
      const read = (at: number) => lastBeat(scrape, lastBeat(surgePoll, at) - TRANSIT_SECONDS);
      const needed = 2 * (seconds + scrape.seconds);
      for (let to = read(time); intervals.length < KEPT_INTERVALS && read(time) - to < needed;) {
        const from = read(to - 1 + TRANSIT_SECONDS);
        const ended = this.#ended(from, to);
        intervals.unshift({ from, to, ...scaled(ended, 1 / scrapes.length) });
        to = from;
      }
      return intervals;
    });
    const periods = scrapedSample(pods, seconds, lastBeat(surgePoll, time));
    return periods ? asOnlySample(periods, readyPods) : this.#usualSample(time, seconds, readyPods);
  }

  #usualPoll(time: number): { readonly at: number; readonly arrived: number } {
    const began = lastBeat(this.#delivery.poll, time - USUAL.waitSeconds);
    return { at: began - USUAL.settleSeconds, arrived: began + USUAL.waitSeconds };
  }

  /** The analysis spreads what a poll adds evenly over the time since the scrape that the poll before has read. */
  #usualSample(time: number, seconds: number, readyPods: number): QueueSample {
    const { scrapes, poll } = this.#delivery;
    const { at, arrived } = this.#usualPoll(time);
    const scraped = (by: number) => Math.min(...scrapes.map((each) => lastBeat(each, by)));
    const to = scraped(at);
    const from = Math.min(scraped(at - poll.seconds), scraped(to - 1));
    const newest = scaled(this.#ended(from, to), seconds / (to - from));
    const periods = { newest, previous: newest, seconds, delaySeconds: arrived - from };
    return asOnlySample(periods, readyPods);
  }
}

const scaled = ({ served, failed, seconds }: Ended, share: number): Ended => ({
  served: share * served,
  failed: share * failed,
  seconds: share * seconds,
  callSeconds: 0,
});
