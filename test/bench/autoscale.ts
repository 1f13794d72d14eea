// SPDX-License-Identifier: Apache-2.0
/**
 * Our scaling beside the HorizontalPodAutoscaler's and Knative's, on demand that no constant was chosen on.
 * `node test/bench/autoscale.ts [--quick] [--tuning] [--parts] [--only NAME] [--trace FILE] [--folder DIR]
 * [--proxy SEEDS] [--svg FILE] [--json FILE]`.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { simulate } from '../../src/offline/simulate/autoscale.ts';
import type { Score } from '../../src/offline/simulate/scaling/run.ts';
import { EMPTY_DEMAND } from '../../src/theory/control/demand.ts';
import { coverageOn } from './autoscale/band.ts';
import { burstyDemands } from './autoscale/bursts.ts';
import { type Contender, hpa, kpa, own, SURGING, score, USUAL } from './autoscale/contenders.ts';
import { type Demand, demandOfFile, demandsFor } from './autoscale/demands.ts';
import { demandsInFolder } from './autoscale/folder.ts';
import { FUZZ_STEPS, fuzzRun } from './autoscale/fuzz.ts';
import { compareBehindProxy } from './autoscale/proxy.ts';
import { spikyDemands } from './autoscale/spikes.ts';
import { compareEachSurge, compareSurges } from './autoscale/surges.ts';
import { benchFlags, COMMON_FLAGS } from './bench-flags.ts';
import { type Row, tableLines, verdictLines } from './ingest/rows.ts';

const flags = benchFlags({
  ...COMMON_FLAGS,
  quick: {
    type: 'boolean',
    default: false,
    about: 'every third demand, a tenth of the fuzzed runs',
  },
  tuning: { type: 'boolean', default: false, about: 'the demand that constants are chosen on' },
  parts: { type: 'boolean', default: false, about: 'also: ours without each of its parts' },
  only: { type: 'string', about: 'the demand of this name' },
  proxy: { type: 'string', about: 'only spikes behind a proxy, on these seeds (1,2), and ends' },
  svg: { type: 'string', about: 'draws the first demand into this file, and ends' },
  trace: { type: 'string', multiple: true, about: 'a CSV file instead, several times if you like' },
  folder: { type: 'string', about: 'also: each CSV file in it, in three stretches and two sizes' },
});

if (flags.proxy !== undefined) {
  const found = compareBehindProxy(flags.proxy.split(',').map(Number));
  for (const line of [...found.lines, '', ...verdictLines(found.rows)]) console.log(line);
  if (flags.json !== undefined)
    writeFileSync(flags.json, `${JSON.stringify(found.rows, null, 2)}\n`);
  process.exit();
}

const FUZZED_RUNS = flags.quick ? 1_000 : 10_000;

/** For those who would run as close to the limit as an HPA at 80 %. */
const THRIFTY = { coverage: 0.8, windowSeconds: 240, tolerance: 0.1 } as const;

const contenders = {
  'HPA 50 %': hpa(50),
  'HPA 60 %': hpa(60),
  'HPA 70 %': hpa(70),
  'HPA 80 %': hpa(80),
  KPA: kpa,
  'floor on HPA 70 %': hpa(70, own(USUAL)),
  'ours alone': own(USUAL),
  'ours alone, thrifty': own(THRIFTY),
  'floor, surge': hpa(70, own(SURGING)),
  'alone, surge': own(SURGING),
} as const satisfies Readonly<Record<string, Contender>>;

/** Ours without one of its parts: what is known of it is forgotten after each figure. */
const parts: Readonly<Record<string, Contender>> = {
  'without the trend': own({
    ...USUAL,
    without: (state) => ({ ...state, trust: { ...state.trust, trend: { came: 0, announced: 1 } } }),
  }),
  'without yesterday': own({ ...USUAL, without: (state) => ({ ...state, day: EMPTY_DEMAND.day }) }),
  'without the margin': own({ ...USUAL, without: (state) => ({ ...state, margin: 0 }) }),
  'without the reserve': own({ ...USUAL, tolerance: 0 }),
  'without the window': own({ ...USUAL, windowSeconds: 0 }),
};

const demands: readonly Demand[] = (
  flags.trace === undefined
    ? demandsFor(flags.tuning ? 'tuning' : 'reporting')
    : flags.trace.map((file) => demandOfFile(file, readFileSync(file)))
)
  .filter(({ name }) => (flags.only ?? name) === name)
  .filter((_, i) => !flags.quick || i % 3 === 0);
const [shown] = demands;
if (shown === undefined) {
  console.error(`there is no demand ${flags.only ?? ''}`);
  process.exit(2);
}

if (flags.svg !== undefined) {
  writeFileSync(flags.svg, drawn(shown));
  process.exit();
}

/** The picture of `simulate`, from the same file that a person would have. */
function drawn({ name, perSecond, pod, goal }: Demand): string {
  const minutes = [...perSecond].flatMap((rate, second) =>
    second % 60 === 0 ? [`${second},${rate.toFixed(2)}`] : [],
  );
  return simulate({
    file: Buffer.from([`time,${name}`, ...minutes].join('\n')),
    podRate: pod.concurrency / pod.serviceSeconds,
    serviceSeconds: pod.serviceSeconds,
    startSeconds: pod.startSeconds,
    goal,
    replicas: { min: 1, max: 100 },
    utilization: 70,
    onHpa: true,
  }).svg;
}

const progress = (text: string): void => {
  if (process.stderr.isTTY) process.stderr.write(`\r\x1b[K${text}`);
};

interface Total {
  readonly violated: number;
  readonly podHours: number;
  readonly flaps: number;
  readonly each: readonly Score[];
}

const totalOf = (name: string, contender: Contender): Total => {
  const each = demands.map((demand) => {
    progress(`${name}: ${demand.name}`);
    return score(demand, contender);
  });
  const sum = (of: (one: Score) => number): number => each.reduce((all, one) => all + of(one), 0);
  return {
    violated: sum((one) => one.violatedSeconds),
    podHours: sum((one) => one.podHours),
    flaps: sum((one) => one.flaps),
    each,
  };
};

const totals = Object.fromEntries(
  Object.entries(contenders).map(([name, contender]) => [name, totalOf(name, contender)]),
) as Record<keyof typeof contenders, Total>;

const percent = (share: number): string => (100 * share).toFixed(share < 0.1 ? 2 : 1);
const tableOf = (found: Readonly<Record<string, Total>>): string[] =>
  tableLines(
    ['above the goal, % of the time', ...Object.keys(found)],
    [
      ...demands.map(({ name }, i) => [
        name,
        ...Object.values(found).map(({ each }) => {
          const { violatedSeconds = 0, seconds = 1 } = each[i] ?? {};
          return percent(violatedSeconds / seconds);
        }),
      ]),
      ['seconds in sum', ...Object.values(found).map(({ violated }) => String(violated))],
      ['pod-hours', ...Object.values(found).map(({ podHours }) => podHours.toFixed(0))],
      ['reversals in 10 min', ...Object.values(found).map(({ flaps }) => String(flaps))],
    ],
  );

const rows: Row[] = [];
const report = (id: string, value: number, goal: number, unit = 'ratio'): void => {
  rows.push({ id, value, unit, goal, better: 'lower' });
};

const rival = totals['HPA 70 %'];
const floor = totals['floor on HPA 70 %'];
report('floor.violated', floor.violated / rival.violated, 1 / 3);
report('floor.podHours', floor.podHours / rival.podHours, 1.25);
report('floor.flaps', floor.flaps / rival.flaps, 1);
const isWorse = (one: Score, i: number): boolean =>
  one.violatedSeconds > (rival.each[i]?.violatedSeconds ?? 0);
report('floor.worse', floor.each.filter(isWorse).length, 0, 'demands');
for (const target of [50, 60, 70, 80] as const) {
  const theirs = totals[`HPA ${target} %`];
  const ours = totals[target === 80 ? 'ours alone, thrifty' : 'ours alone'];
  report(`alone.${target}.violated`, ours.violated / theirs.violated, target === 70 ? 0.5 : 1);
  report(`alone.${target}.podHours`, ours.podHours / theirs.podHours, 1);
  if (target === 70) report('alone.70.flaps', ours.flaps / theirs.flaps, 0.2);
}

report('surge.violated', totals['alone, surge'].violated / totals.KPA.violated, 1);
report('surge.podHours', totals['alone, surge'].podHours / totals.KPA.podHours, 1);

/** One demand: the HPA at 70 %, and ours on it and alone. */
interface Compared extends Readonly<Record<'rival' | 'floor' | 'alone', Score>> {
  readonly name: string;
}

const compared = demands.map(({ name }, i): Compared => {
  const of = ({ each }: Total): Score => each[i] as Score;
  return { name, rival: of(rival), floor: of(floor), alone: of(totals['ours alone']) };
});
const seeds = (flags.tuning ? [1, 2] : [2_000, 2_001]).slice(flags.quick ? 1 : 0);
const generated =
  (flags.trace ?? flags.only) === undefined
    ? [...seeds.flatMap(burstyDemands), ...seeds.flatMap(spikyDemands)]
    : [];
const surgeSeeds = flags.tuning ? seeds : seeds.map((seed) => seed + 2_000);
const surges = generated.length > 0 ? compareSurges(surgeSeeds) : { lines: [], rows: [] };
rows.push(...surges.rows);
const inFolder =
  flags.folder === undefined
    ? []
    : [...demandsInFolder(flags.folder, (file, why) => console.log(`${file} is left out: ${why}`))];
for (const further of [generated, inFolder]) {
  for (const demand of further) {
    progress(demand.name);
    compared.push({
      name: demand.name,
      rival: score(demand, contenders['HPA 70 %']),
      floor: score(demand, contenders['floor on HPA 70 %']),
      alone: score(demand, contenders['ours alone']),
    });
  }
}

const eachSurge = compareEachSurge([
  ...(generated.length > 0
    ? [...surgeSeeds.flatMap(burstyDemands), ...surgeSeeds.flatMap(spikyDemands)]
    : demands),
  ...inFolder,
]);
rows.push(...eachSurge.rows);

const WAYS = ['floor', 'alone'] as const;
const costOf = (one: Compared, way: (typeof WAYS)[number]): number =>
  one[way].podHours / one.rival.podHours;
for (const way of WAYS) {
  report(`each.${way}.podHours`, Math.max(...compared.map((one) => costOf(one, way))), 1.5);
  const later = compared.filter((one) => one[way].violatedSeconds > one.rival.violatedSeconds);
  report(`each.${way}.later`, later.length, 0, 'demands');
}
const comparedLines = tableLines(
  [
    'against the HPA at 70 %',
    'HPA, s late',
    ...WAYS.flatMap((way) => [`${way}, s late`, `${way}, cost`]),
  ],
  compared.map((one) => [
    one.name,
    String(one.rival.violatedSeconds),
    ...WAYS.flatMap((way) => [String(one[way].violatedSeconds), costOf(one, way).toFixed(2)]),
  ]),
);

const covered = demands.map((demand) => coverageOn(demand, 0.95));
const band = covered.reduce((sum, share) => sum + share, 0) / covered.length;
report('band.off', Math.abs(band - 0.95), 0.02);

let broken = 0;
const began = performance.now();
for (let seed = 0; seed < FUZZED_RUNS; seed += 1) {
  const found = fuzzRun(seed);
  if (found === null) continue;
  broken += 1;
  console.log(`run ${seed}: ${found}`);
}
report('fuzz.violations', broken, 0, 'runs');
report('decision.cost', (performance.now() - began) / FUZZED_RUNS / FUZZ_STEPS, 2, 'ms');
progress('');

console.log(
  `${demands.length} demands for ${flags.tuning ? 'tuning' : 'reporting'}, ${FUZZED_RUNS} fuzzed runs, Node ${process.version}.\n`,
);
for (const line of tableOf(totals)) console.log(line);
console.log('');
for (const line of [...comparedLines, '', ...surges.lines, '', ...eachSurge.lines])
  console.log(line);
if (flags.parts) {
  console.log('');
  const found = Object.entries(parts).map(([name, part]) => [name, totalOf(name, part)] as const);
  progress('');
  for (const line of tableOf({
    'ours alone': totals['ours alone'],
    ...Object.fromEntries(found),
  })) {
    console.log(line);
  }
}
console.log(
  `\nThe band that 95 % shall stay below held ${percent(band)} %, from ${percent(Math.min(...covered))} to ${percent(Math.max(...covered))} % of the time.\n`,
);
for (const line of verdictLines(rows)) console.log(line);
if (flags.json !== undefined) writeFileSync(flags.json, `${JSON.stringify(rows, null, 2)}\n`);
