// SPDX-License-Identifier: Apache-2.0
/** `surge` beside Knative when only a proxy reports, by how often it is scraped and polled. */
import { STOCK_DELIVERY } from '../../../src/offline/simulate/scaling/telemetry.ts';
import { type Row, tableLines } from '../ingest/rows.ts';
import { type Contender, kpa, own, SURGING, score } from './contenders.ts';
import { spikyDemand } from './spikes.ts';
import { FAMILIES } from './surges.ts';

interface Setup {
  readonly scrapeSeconds: number;
  /** `prometheus.surgeInterval`. */
  readonly surgeSeconds?: number;
  readonly proxyPods: number;
  readonly goal?: number;
}

const POLL_SECONDS = 15;
const SETUPS: readonly Setup[] = [
  { scrapeSeconds: 15, proxyPods: 1 },
  { scrapeSeconds: 5, proxyPods: 1 },
  { scrapeSeconds: 5, surgeSeconds: 5, proxyPods: 1, goal: 1.2 },
  { scrapeSeconds: 5, surgeSeconds: 5, proxyPods: 2, goal: 1.2 },
  { scrapeSeconds: 5, surgeSeconds: 2, proxyPods: 1, goal: 1.2 },
];

/**
 * Spikes begin on the minute, so a single run would always meet scrapes and polls at the same moment. Each demand is
 * played once for each of these, which moves the scrape through its interval, and each poll through the scrape's.
 */
const SHIFTS = [0, 1, 2, 3, 4];

const contenderOf = ({ scrapeSeconds, surgeSeconds, proxyPods }: Setup, shift: number) => {
  const at = (seconds: number, steps: number): number =>
    Math.floor((seconds * (steps % SHIFTS.length)) / SHIFTS.length);
  const phase = at(scrapeSeconds, shift);
  const scrapes = Array.from({ length: proxyPods }, (_, pod) => ({
    seconds: scrapeSeconds,
    phase: phase + Math.floor((pod * scrapeSeconds) / proxyPods),
  }));
  const after = (seconds: number) => ({ seconds, phase: phase + at(seconds, 2 * shift) });
  const onlyProxy = {
    scrapes,
    poll: after(POLL_SECONDS),
    ...(surgeSeconds && { surgePoll: after(surgeSeconds) }),
  };
  return own({ ...SURGING, delivery: { ...STOCK_DELIVERY, onlyProxy } });
};

export const compareBehindProxy = (seeds: readonly number[]): { lines: string[]; rows: Row[] } => {
  const demands = FAMILIES.map((family) => seeds.map((seed) => spikyDemand(family, seed)));
  const played = (contenders: readonly Contender[]) => {
    const families = demands.map((each) =>
      each.flatMap((demand) => contenders.map((contender) => score(demand, contender))),
    );
    return [families.flat(), ...families].map((scores) => ({
      late: scores.reduce((sum, each) => sum + each.violatedSeconds, 0) / scores.length,
      cost: scores.reduce((sum, each) => sum + each.podHours, 0) / scores.length,
    }));
  };
  const rival = played([kpa]);
  const rows: Row[] = [];
  const cells = SETUPS.map((setup) => {
    const { scrapeSeconds, surgeSeconds = 'off', proxyPods, goal } = setup;
    const ratios = played(SHIFTS.map((shift) => contenderOf(setup, shift))).map((ours, at) => ({
      late: ours.late / rival[at]!.late,
      cost: ours.cost / rival[at]!.cost,
    }));
    const id = `proxy.${scrapeSeconds}.${surgeSeconds}.${proxyPods}.violatedSeconds`;
    if (goal) rows.push({ id, value: ratios[0]!.late, unit: 'ratio', goal, better: 'lower' });
    return [
      `${scrapeSeconds} s, ${surgeSeconds}, ${proxyPods}`,
      ...ratios.map(({ late, cost }) => `${late.toFixed(2)} / ${cost.toFixed(2)}`),
    ];
  });
  const head = "only a proxy (scrape, surgeInterval, pods): late / cost, Knative's are 1";
  return { lines: tableLines([head, 'all', ...FAMILIES], cells), rows };
};
