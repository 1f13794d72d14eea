// SPDX-License-Identifier: Apache-2.0
/** `surge` beside Knative, on spikes that nothing announces, and its cost beside the HPA. */
import { STOCK_DELIVERY } from '../../../src/offline/simulate/scaling/telemetry.ts';
import { type Row, tableLines } from '../ingest/rows.ts';
import {
  type Contender,
  hpa,
  inPool,
  kpa,
  own,
  SURGING,
  SURGING_FREELY,
  score,
  USUAL,
} from './contenders.ts';
import type { Demand } from './demands.ts';
import { spikyDemand } from './spikes.ts';

export const FAMILIES = ['sudden spikes', 'rising spikes', 'spikes, few slow pods'] as const;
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
  'surge, on the HPA': hpa(70, own(SURGING)),
  'pool, caller': own(inPool(SURGING, 'caller')),
  'pool, proxy': own(inPool(SURGING, 'proxy')),
  'pool, scraped ingress': own(inPool(SURGING, 'ingress')),
  'pool, no report': own(inPool(SURGING, 'nothing')),
  'pool, no surge': own(inPool(USUAL, 'nothing')),
  'pool, caller, on the HPA': hpa(70, own(inPool(SURGING, 'caller'))),
  'no limit': own(SURGING_FREELY),
  'no limit, pool, caller': own(inPool(SURGING_FREELY, 'caller')),
  'no limit, on the HPA': hpa(70, own(SURGING_FREELY)),
};

type Name = keyof typeof CONTENDERS;

const REPORTED: readonly Name[] = ['pool, caller', 'pool, proxy', 'pool, scraped ingress'];
const COSTED: readonly Name[] = [
  'surge',
  ...REPORTED,
  'pool, no report',
  'surge, on the HPA',
  'pool, caller, on the HPA',
  'no limit',
  'no limit, on the HPA',
];

/** Other requests at the same rates show how much two runs differ by chance. */
const OTHER_SEED = 8;

const rowOf = (id: string, value: number, goal: number, unit = 'ratio'): Row => ({
  id: id.replaceAll(', ', '.').replaceAll(' ', '-'),
  value,
  unit,
  goal,
  better: 'lower',
});

/** Plays each demand with surges, and compares it with the HPA at 70 % and with a pool without them. */
export const compareEachSurge = (demands: Iterable<Demand>): { lines: string[]; rows: Row[] } => {
  const played = Array.from(demands, (demand) => {
    const { podHours } = score(demand, hpa(70));
    const of = (name: Name, seed?: number) => {
      const found = score(demand, CONTENDERS[name], seed);
      return { late: found.violatedSeconds, cost: found.podHours / podHours };
    };
    const [off, again] = [of('pool, no surge'), of('pool, no surge', OTHER_SEED)];
    return { name: demand.name, off, again, each: COSTED.map((name) => of(name)) };
  });
  const unreported = COSTED.indexOf('pool, no report');
  const later = played.filter(({ off, each }) => each[unreported]!.late > off.late);
  return {
    lines: tableLines(
      ["s late / cost, the HPA's is 1", 'pool, no surge', 'the same, other requests', ...COSTED],
      played.map(({ name, off, again, each }) => [
        name,
        ...[off, again, ...each].map(({ late, cost }) => `${late} / ${cost.toFixed(2)}`),
      ]),
    ),
    rows: [
      ...COSTED.map((name, i) =>
        rowOf(`each.${name}.podHours`, Math.max(...played.map(({ each }) => each[i]!.cost)), 1.5),
      ),
      rowOf('each.pool, no report.later', later.length, 0, 'demands'),
    ],
  };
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
      GOALS.map(([measure, goal]) =>
        rowOf(`spikes.${measure}`, ours(family, measure) / rival(family, measure), goal),
      );
    if (name === 'surge') rows.push(...ratios(''));
    if (REPORTED.includes(name as Name))
      rows.push(rowOf(`${name}.violatedSeconds`, ratios('')[0]!.value, 1.2));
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
