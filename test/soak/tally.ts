// SPDX-License-Identifier: Apache-2.0
/** Counts what happened in many episodes. An oracle over nothing passes, so the counts are part of the result. */
import { NEAR_S } from './draw.ts';
import { actionsOf } from './edge/cases.ts';
import type { Examined, Finding } from './examine.ts';
import { isMaskedCache, isMaskedRollout } from './oracles/expectations.ts';
import { ORACLES } from './oracles/index.ts';
import type { Oracle } from './oracles/oracle.ts';
import { isWorse, type Rates, type Sample, totalOf } from './rates.ts';
import { labelOf } from './story.ts';

/** What is kept of an episode. */
export interface Summary {
  readonly seed: number;
  readonly seconds: number;
  readonly events: readonly string[];
  /** Kinds of events within two minutes of each other that touch the same service. */
  readonly pairs: readonly string[];
  readonly actions: readonly string[];
  /** The kind of each fault that an action ended, and whether the first such action was approved. */
  readonly cures: readonly string[];
  /** Its schedule has something of which nobody could know the truth. */
  readonly isAmbiguous: boolean;
  readonly findings: readonly Finding[];
}

export const summaryOf = (run: Examined): Summary => {
  const { episode, schedule, recorder, findings } = run;
  const asked = recorder.records.filter(
    ({ object }) => object.status?.phase === 'AwaitingApproval',
  );
  return {
    seed: episode.seed,
    seconds: run.world.nowS,
    events: schedule.map(labelOf),
    pairs: schedule.flatMap((one, index) =>
      schedule
        .slice(index + 1)
        .filter(
          ({ atS, touches }) =>
            atS - one.atS <= NEAR_S && touches.some((name) => one.touches.includes(name)),
        )
        .map((other) => [one.kind, other.kind].sort().join(' + ')),
    ),
    actions: [
      ...recorder.actions.map(
        ({ type, isAutomatic }) => `${isAutomatic ? 'automatic' : 'approved'} ${type}`,
      ),
      ...[...recorder.resizes.values()].flatMap(({ isAutomatic, isHealthy }) => [
        `${isAutomatic ? 'automatic' : 'approved'} resize`,
        ...(isHealthy ? ['resize of a container without a leak'] : []),
      ]),
      ...new Map(
        asked.map(({ object }) => [
          object.metadata.uid,
          `request to approve a ${Object.keys(object.spec.action)}`,
        ]),
      ).values(),
    ],
    cures: schedule.flatMap(({ index, kind }) => {
      const cure = actionsOf(run).find(({ ends }) => ends.includes(index));
      return cure ? `${kind} ${cure.isAutomatic ? 'automatically' : 'with approval'}` : [];
    }),
    isAmbiguous: schedule.some((event) => isMaskedRollout(run, event) || isMaskedCache(run, event)),
    findings: findings.map((each) => (each.result === 'passed' ? { ...each, message: '' } : each)),
  };
};

const countsOf = (names: readonly string[]): Record<string, number> =>
  Object.fromEntries(
    [...Map.groupBy(names, (name) => name)]
      .map(([name, all]) => [name, all.length] as const)
      .sort(([, a], [, b]) => b - a),
  );

const medianOf = (values: readonly number[]): number | undefined =>
  values.toSorted((a, b) => a - b)[values.length >> 1];

const resultsOf = (findings: readonly Finding[]) => ({
  cases: findings.length,
  passed: 0,
  failed: 0,
  missed: 0,
  unchecked: 0,
  medianS: medianOf(findings.flatMap(({ afterS }) => afterS ?? [])),
  ...countsOf(findings.map(({ result }) => result)),
});

const [ALL, CLEAR] = ['all', 'clear'];

const isIn = (rate: string, { part = CLEAR }: Finding): boolean => rate === ALL || part === rate;

/**
 * What did not pass in a hard part is taken as a share of all cases: some parts have nothing but misses, so only their
 * size can get worse.
 */
const sampleOf = (rate: string, episodes: readonly (readonly Finding[])[]): Sample =>
  countsOf(
    episodes.flatMap((findings) => {
      const own = findings.filter((each) => isIn(rate, each));
      const { length } = rate === CLEAR ? own : findings;
      return length === 0
        ? []
        : `${own.filter(({ result }) => result !== 'passed').length}/${length}`;
    }),
  );

/** The record of a part that never occurred. */
const withoutMisses = (all: Sample): Sample =>
  countsOf(
    Object.entries(all).flatMap(([result, count]) =>
      Array(count).fill(result.replace(/^\d+/, '0')),
    ),
  );

const isReplayOf = (baseline: Rates | undefined, summaries: readonly Summary[]): boolean =>
  baseline?.episodes === summaries.length && baseline.from === summaries[0]?.seed;

const oracleTallyOf = (
  { name, share, isStrict }: Omit<Oracle, 'check'>,
  summaries: readonly Summary[],
  baseline: Rates | undefined,
) => {
  const record = baseline?.oracles[name];
  const missedBefore = isReplayOf(baseline, summaries) ? baseline?.missedSeeds?.[name] : undefined;
  const episodes = summaries.map(({ findings }) =>
    findings.filter(({ oracle }) => oracle === name),
  );
  const own = episodes.flat();
  const parts = new Set(own.flatMap(({ part }) => part ?? []).sort());
  const samples = Object.fromEntries(
    [ALL, CLEAR, ...parts].map((rate) => [rate, sampleOf(rate, episodes)]),
  );
  const rates = Object.entries(samples).map(([rate, sample]) => {
    const recorded = record && (record[rate] ?? withoutMisses(record[ALL] ?? {}));
    const seeds = summaries
      .filter((_, index) =>
        episodes[index]!.some((each) => isIn(rate, each) && each.result !== 'passed'),
      )
      .map(({ seed }) => seed);
    const holds = (): boolean => {
      if (recorded === undefined || (isStrict && rate === CLEAR)) return seeds.length === 0;
      // Episodes are deterministic, so the same seeds leave no room for chance.
      if (missedBefore) return totalOf(sample).failed <= totalOf(recorded).failed;
      return !isWorse(sample, recorded);
    };
    return {
      rate,
      ...resultsOf(own.filter((each) => isIn(rate, each))),
      seeds,
      recorded: recorded && totalOf(recorded),
      isMet: holds(),
    };
  });
  const clear = rates.find(({ rate }) => rate === CLEAR)!;
  const missedSeeds = rates.find(({ rate }) => rate === ALL)!.seeds;
  return {
    name,
    share,
    meetsGoal: clear.passed >= share * clear.cases,
    missedSeeds,
    flipped: missedBefore && {
      worse: missedSeeds.filter((seed) => !missedBefore.includes(seed)),
      better: missedBefore.filter((seed) => !missedSeeds.includes(seed)),
    },
    rates,
    samples,
    isMet: rates.every(({ isMet }) => isMet),
    about: Object.fromEntries(
      [...Map.groupBy(own, ({ about }) => about)].map(([about, all]) => [about, resultsOf(all)]),
    ),
    tags: Object.fromEntries(
      [...new Set(own.flatMap(({ tags = [] }) => tags))]
        .sort()
        .map((tag) => [tag, resultsOf(own.filter(({ tags }) => tags?.includes(tag)))]),
    ),
    failedSeeds: clear.seeds,
  };
};

/** The result of a run of many episodes. Without a recorded rate, every case of an oracle must pass. */
export const tallyOf = (
  summaries: readonly Summary[],
  cpuSeconds: number,
  baseline: Rates | undefined,
  applied: readonly Omit<Oracle, 'check'>[] = ORACLES,
) => {
  const hours = summaries.reduce((sum, { seconds }) => sum + seconds, 0) / 3_600;
  const oracles = applied.map((oracle) => oracleTallyOf(oracle, summaries, baseline));
  return {
    episodes: summaries.length,
    hours,
    hoursPerCpuMinute: (60 * hours) / cpuSeconds,
    oracles,
    ambiguous: summaries.filter(({ isAmbiguous }) => isAmbiguous).length,
    events: countsOf(summaries.flatMap(({ events }) => events)),
    pairs: countsOf(summaries.flatMap(({ pairs }) => pairs)),
    actions: countsOf(summaries.flatMap(({ actions }) => actions)),
    cures: countsOf(summaries.flatMap(({ cures }) => cures)),
  };
};

const listOf = (counts: Record<string, number>, most = Infinity): string =>
  Object.entries(counts)
    .slice(0, most)
    .map(([name, count]) => `${name} ${count}`)
    .join(', ');

type OracleTally = ReturnType<typeof oracleTallyOf>;

const rateText = ({
  cases,
  passed,
  unchecked,
  seeds,
  recorded,
}: OracleTally['rates'][number]): string =>
  [
    `${passed} of ${cases} (${((100 * passed) / cases).toFixed(1)} %)`,
    unchecked > 0 ? `${unchecked} unchecked` : [],
    passed < cases ? `the rest in ${seeds.length} episodes` : [],
    recorded?.checked ? `recorded as not passed: ${recorded.failed} of ${recorded.checked}` : [],
  ]
    .flat()
    .join(', ');

const markOf = (isMet: boolean): string => (isMet ? 'ok    ' : 'FAILED');

const flipLines = ({ flipped }: OracleTally): string[] => {
  const { worse = [], better = [] } = flipped ?? {};
  return [
    worse.length > 0 ? `         seeds that passed in the record: ${worse.join(' ')}` : [],
    better.length > 0 ? `         seeds that now pass: ${better.join(' ')}` : [],
  ].flat();
};

const oracleLines = (oracle: OracleTally): string[] => {
  const { name, share, rates, about, tags, isMet } = oracle;
  const [all, ...parts] = rates.filter(({ cases }) => cases > 0);
  if (all === undefined) return [`       ${name}: no cases`];
  const groups = [about, tags].map((group) =>
    Object.entries(group).map(
      ([what, { passed, cases, medianS }]) =>
        `${what} ${passed}/${cases}${medianS === undefined ? '' : ` after ${medianS} s`}`,
    ),
  );
  const partLines = parts.map((part) => {
    const label =
      part.rate === CLEAR ? `clear cases (goal ${Math.round(100 * share)} %)` : part.rate;
    const seeds = part.failed > 0 || !part.isMet ? `; seeds ${part.seeds.join(' ')}` : '';
    return `${markOf(part.isMet)}   ${label}: ${rateText(part)}${seeds}`;
  });
  return [
    `${markOf(isMet)} ${name}: ${rateText(all)}`,
    ...(all.passed < all.cases ? partLines : []),
    ...flipLines(oracle),
    ...groups.filter(({ length }) => length > 1).map((group) => `         ${group.join(', ')}`),
  ];
};

export type Tally = ReturnType<typeof tallyOf>;

/** One line for each oracle that passes although its clear cases are below its goal. */
export const missedGoals = ({ oracles }: Tally): string[] =>
  oracles
    .filter(({ isMet, meetsGoal }) => isMet && !meetsGoal)
    .map(({ name, share, rates }) => {
      const { passed, cases } = rates.find(({ rate }) => rate === CLEAR)!;
      return `${name}: ${passed} of ${cases} clear cases, goal ${Math.round(100 * share)} %`;
    });

/** Formats a tally for a terminal. */
export const tallyText = (tally: Tally): string =>
  [
    `${tally.episodes} episodes, ${tally.hours.toFixed(1)} simulated hours, ${tally.hoursPerCpuMinute.toFixed(1)} per CPU minute`,
    `Events: ${listOf(tally.events)}`,
    `Pairs within two minutes (${Object.keys(tally.pairs).length} different), the most frequent: ${listOf(tally.pairs, 12)}`,
    `Actions: ${listOf(tally.actions)}`,
    `Faults that an action ended: ${listOf(tally.cures)}`,
    `Episodes in which the truth cannot be seen: ${tally.ambiguous}`,
    ...tally.oracles.flatMap(oracleLines),
    ...missedGoals(tally).map((goal) => `Missed goal, which fails no run: ${goal}`),
  ].join('\n');
