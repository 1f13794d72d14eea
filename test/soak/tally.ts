// SPDX-License-Identifier: Apache-2.0
/** Counts what happened in many episodes. An oracle over nothing passes, so the counts are part of the result. */
import { NEAR_S } from './draw.ts';
import type { Examined, Finding } from './examine.ts';
import { isMaskedCache, isMaskedRollout } from './oracles/expectations.ts';
import { ORACLES } from './oracles/index.ts';
import { isWorse, type Rates, totalOf } from './rates.ts';
import { labelOf } from './story.ts';

/** What is kept of an episode. */
export interface Summary {
  readonly seed: number;
  readonly seconds: number;
  readonly events: readonly string[];
  /** Kinds of events within two minutes of each other that touch the same service. */
  readonly pairs: readonly string[];
  readonly actions: readonly string[];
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
      ...new Map(
        asked.map(({ object }) => [
          object.metadata.uid,
          `request to approve a ${Object.keys(object.spec.action)}`,
        ]),
      ).values(),
    ],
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
  passed: 0,
  failed: 0,
  apart: 0,
  medianS: medianOf(findings.flatMap(({ afterS }) => afterS ?? [])),
  ...countsOf(findings.map(({ result }) => result)),
});

/** The result of a run of many episodes. An oracle without a recorded rate allows no failure. */
export const tallyOf = (
  summaries: readonly Summary[],
  cpuSeconds: number,
  rates: Rates['oracles'],
) => {
  const hours = summaries.reduce((sum, { seconds }) => sum + seconds, 0) / 3_600;
  const oracles = ORACLES.map(({ name, share, isStrict }) => {
    const isOwn = ({ oracle }: Finding): boolean => oracle === name;
    const own = summaries.flatMap(({ findings }) => findings.filter(isOwn));
    const results = resultsOf(own);
    const seedsWith = (result: Finding['result']): number[] =>
      summaries
        .filter(({ findings }) => findings.some((each) => isOwn(each) && each.result === result))
        .map(({ seed }) => seed);
    const sample = countsOf(
      summaries
        .map(({ findings }) => resultsOf(findings.filter(isOwn)))
        .filter(({ passed, failed }) => passed + failed > 0)
        .map(({ passed, failed }) => `${failed}/${passed + failed}`),
    );
    const recorded = isStrict ? undefined : rates[name];
    return {
      name,
      share,
      ...results,
      sample,
      recorded: recorded && totalOf(recorded),
      isMet: recorded ? !isWorse(sample, recorded) : results.failed === 0,
      about: Object.fromEntries(
        [...Map.groupBy(own, ({ about }) => about)].map(([about, all]) => [about, resultsOf(all)]),
      ),
      failedSeeds: seedsWith('failed'),
      apartSeeds: seedsWith('apart'),
    };
  });
  return {
    episodes: summaries.length,
    hours,
    hoursPerCpuMinute: (60 * hours) / cpuSeconds,
    oracles,
    ambiguous: summaries.filter(({ isAmbiguous }) => isAmbiguous).length,
    events: countsOf(summaries.flatMap(({ events }) => events)),
    pairs: countsOf(summaries.flatMap(({ pairs }) => pairs)),
    actions: countsOf(summaries.flatMap(({ actions }) => actions)),
  };
};

const listOf = (counts: Record<string, number>, most = Infinity): string =>
  Object.entries(counts)
    .slice(0, most)
    .map(([name, count]) => `${name} ${count}`)
    .join(', ');

const aboutText = (
  about: string,
  { passed, failed, apart, medianS }: ReturnType<typeof resultsOf>,
): string =>
  [
    about,
    passed + failed > 0 ? `${passed}/${passed + failed}` : [],
    medianS === undefined ? [] : `after ${medianS} s`,
    apart > 0 ? `(${apart} apart)` : [],
  ]
    .flat()
    .join(' ');

/** Formats a tally for a terminal. */
export const tallyText = (tally: ReturnType<typeof tallyOf>): string =>
  [
    `${tally.episodes} episodes, ${tally.hours.toFixed(1)} simulated hours, ${tally.hoursPerCpuMinute.toFixed(1)} per CPU minute`,
    `Events: ${listOf(tally.events)}`,
    `Pairs within two minutes (${Object.keys(tally.pairs).length} different), the most frequent: ${listOf(tally.pairs, 12)}`,
    `Actions: ${listOf(tally.actions)}`,
    `Episodes in which the truth cannot be seen: ${tally.ambiguous}`,
    ...tally.oracles.flatMap(
      ({ name, share, passed, failed, apart, isMet, recorded, about, failedSeeds }) => [
        `${isMet ? 'ok    ' : 'FAILED'} ${name}: ${passed} of ${passed + failed}` +
          (failed > 0
            ? `, ${((100 * passed) / (passed + failed)).toFixed(1)} % (goal ${Math.round(100 * share)} %)`
            : '') +
          (recorded
            ? `, recorded ${recorded.checked - recorded.failed} of ${recorded.checked}`
            : '') +
          (apart > 0 ? `, and ${apart} counted apart` : ''),
        ...(Object.keys(about).length > 1
          ? [
              `         ${Object.entries(about)
                .map(([what, each]) => aboutText(what, each))
                .join(', ')}`,
            ]
          : []),
        ...(failed > 0 ? [`         seeds: ${failedSeeds.join(' ')}`] : []),
      ],
    ),
  ].join('\n');
