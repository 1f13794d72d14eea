// SPDX-License-Identifier: Apache-2.0
/** `surge` beside Knative, on spikes that nothing announces. */
import { STOCK_DELIVERY } from '../../../src/offline/simulate/scaling/telemetry.ts';
import { type Row, tableLines } from '../ingest/rows.ts';
import { type Contender, kpa, own, SURGING, score, USUAL } from './contenders.ts';
import { spikyDemand } from './spikes.ts';

const FAMILIES = ['sudden spikes', 'rising spikes', 'spikes, few slow pods'] as const;
const GOALS = [
  ['violatedSeconds', 1.2],
  ['podHours', 1.1],
  ['flaps', 0.1],
] as const;

const CONTENDERS = {
  surge: own(SURGING),
  'surge, with the gauge': own({ ...SURGING, delivery: { ...STOCK_DELIVERY, hasGauge: true } }),
  'surge, 10 s later': own({ ...SURGING, delivery: { ...STOCK_DELIVERY, transitSeconds: 11 } }),
  'no surge': own(USUAL),
};

export const compareSurges = (seeds: readonly number[]): { lines: string[]; rows: Row[] } => {
  const demands = FAMILIES.flatMap((family) => seeds.map((seed) => spikyDemand(family, seed)));
  const played = (contender: Contender) => {
    const scores = demands.map((demand) => ({ ...score(demand, contender), name: demand.name }));
    return (family: string, measure: (typeof GOALS)[number][0]): number =>
      scores.reduce((sum, each) => sum + (each.name.startsWith(family) ? each[measure] : 0), 0);
  };
  const rival = played(kpa);
  const rows: Row[] = [];
  const cells = Object.entries(CONTENDERS).map(([name, contender]) => {
    const ours = played(contender);
    const ratios = (family: string) =>
      GOALS.map(([measure, goal]): Row => {
        const value = ours(family, measure) / rival(family, measure);
        return { id: `spikes.${measure}`, value, unit: 'ratio', goal, better: 'lower' };
      });
    if (name === 'surge') rows.push(...ratios(''));
    return [
      name,
      ...['', ...FAMILIES].map((family) =>
        ratios(family)
          .map(({ value }) => value.toFixed(2))
          .join(' / '),
      ),
    ];
  });
  return {
    lines: [...tableLines(["late / cost / reversals, Knative's are 1", 'all', ...FAMILIES], cells)],
    rows,
  };
};
