// SPDX-License-Identifier: Apache-2.0
// The tables of the benchmark.
import { RULES } from '../../../src/analysis/diagnosis/attribution.ts';
import { DOUBTS } from '../../../src/analysis/diagnosis/doubt.ts';
import { DISCOUNTS } from '../../../src/analysis/diagnosis/explained.ts';
import { FEATURES } from '../../../src/analysis/diagnosis/features.ts';
import { isSymptom } from '../../../src/analysis/diagnosis/finding.ts';
import { quantile } from '../../../src/theory/series/quantile.ts';
import { type Row, tableLines } from '../ingest/rows.ts';
import { alerted, type Case, isRightKind, withInterval } from './case.ts';
import { type Answer, heldOut, prepared, type Systems } from './held-out.ts';

const GOAL_SECONDS = 5;

const line = (what: string, value: string): string => `  ${what.padEnd(40)} ${value}`;
const countOf = <T>(all: readonly T[], isSo: (each: T) => unknown): number =>
  all.filter(isSo).length;
const shareOf = <T>(all: readonly T[], isSo: (each: T) => unknown): string =>
  withInterval(countOf(all, isSo), all.length);

const caseLines = ({ incident, rank, found: [first], innocent }: Answer): readonly string[] => {
  const [suspect] = first?.suspects ?? [];
  const said =
    suspect && `${suspect.kind} ${suspect.probability.toFixed(2)} ${suspect.signs[0]?.text}`;
  return [
    line(
      incident.id,
      `rank ${rank}: ${said ?? 'nothing seen'}${first?.doubt ? ` (${first.doubt})` : ''}`,
    ),
    ...(innocent ? [line('', `INNOCENT ${innocent.suspects[0].signs[0]?.text}`)] : []),
  ];
};

const loudest = (incident: Case): string | undefined =>
  alerted(incident)
    .findings.filter((each) => isSymptom(each) && each.call === undefined)
    .sort((a, b) => b.evidence - a.evidence || (b.excessMs ?? 0) - (a.excessMs ?? 0))[0]?.at.name;

const triggerLines = (cases: readonly Case[]): readonly string[] => {
  const all = cases.flatMap(({ triggers }) => triggers ?? []);
  if (all.length === 0) return [];
  const due = all.filter(({ isDue }) => isDue);
  return [
    line(
      'a trigger fires, where one should',
      shareOf(due, ({ hasFired }) => hasFired),
    ),
    line(
      'a trigger fires before the fault',
      shareOf(all, ({ early }) => early),
    ),
  ];
};

/** Describes how the incidents of one system were answered. @param goal for the share with the cause first */
export const systemReport = (
  name: string,
  answers: readonly Answer[],
  { goal, showsCases }: { readonly goal: number | null; readonly showsCases: boolean },
): { readonly lines: readonly string[]; readonly rows: readonly Row[] } => {
  const cases = answers.map(({ incident }) => incident);
  const right = answers.filter(({ rank }) => rank === 1);
  const commonest = Math.max(
    ...[...Map.groupBy(cases, ({ root }) => root).values()].map(({ length }) => length),
  );
  const waits = Float64Array.from(
    answers.flatMap(({ namedAtMs, incident: { onsetMs } }) =>
      namedAtMs && onsetMs ? (namedAtMs - onsetMs) / 1_000 : [],
    ),
  );
  const most = (key: 'delayMs' | 'cpuMs'): number =>
    Math.max(...cases.map((each) => each[key] / 1_000));
  const share = (id: string, isSo: (each: Answer) => unknown, least: number | null): Row => ({
    id: `${name}.${id}`,
    value: countOf(answers, isSo) / answers.length,
    unit: 'share',
    goal: least,
    better: 'higher',
  });
  const lower = (id: string, value: number, unit: string, limit: number | null): Row => ({
    id: `${name}.${id}`,
    value,
    unit,
    goal: limit,
    better: 'lower',
  });
  return {
    lines: [
      ...(showsCases ? answers.flatMap(caseLines) : []),
      line(
        'cause first',
        shareOf(answers, ({ rank }) => rank === 1),
      ),
      line(
        'within three',
        shareOf(answers, ({ rank }) => rank <= 3),
      ),
      line(
        'of the first: right kind',
        shareOf(right, ({ found, incident }) => isRightKind(found[0]!.suspects[0], incident)),
      ),
      line(
        'cause named as sure',
        shareOf(answers, ({ isSure }) => isSure),
      ),
      line(
        'an innocent named as sure, at any time',
        shareOf(answers, ({ innocent }) => innocent),
      ),
      line(
        'nothing seen',
        shareOf(answers, ({ found }) => found.length === 0),
      ),
      line(
        'baseline: the one-line rule',
        cases.some(({ byRule }) => byRule !== undefined)
          ? shareOf(cases, ({ byRule, root }) => byRule === root)
          : 'not applied',
      ),
      ...triggerLines(cases),
      line(
        'baseline: the loudest service',
        shareOf(cases, (each) => loudest(each) === each.root),
      ),
      line('baseline: always the same answer', withInterval(commonest, cases.length)),
      ...(waits.length === 0
        ? []
        : [
            line(
              'sure after',
              `${quantile(waits, 0.5).toFixed(0)} s in the median, nine in ten within ${quantile(waits, 0.9).toFixed(0)} s`,
            ),
          ]),
    ],
    rows: [
      share('top1', ({ rank }) => rank === 1, goal),
      share('top3', ({ rank }) => rank <= 3, null),
      share('sure', ({ isSure }) => isSure, goal && 0.5),
      lower(
        'harmful',
        countOf(answers, ({ isHarmful }) => isHarmful),
        'incidents',
        0,
      ),
      lower('delay', most('delayMs'), 'CPU s', GOAL_SECONDS),
      // It grows with the history, which a running operator has taken in before the incident.
      lower('slowest', most('cpuMs'), 'CPU s', null),
    ],
  };
};

const RANGES = [
  [0, 0.5],
  [0.5, 0.75],
  [0.75, 0.9],
  [0.9, 1],
] as const;

/** How often the first suspect is right, by its probability. */
export const calibrationLines = (answers: readonly Answer[]): readonly string[] =>
  RANGES.map(([from, to]) => {
    // Answers of one incident are much alike: its first in each range counts.
    const claims = answers.flatMap(
      (each) =>
        each.claims.find(({ probability }) => probability > from && probability <= to) ?? [],
    );
    return line(
      `right when it says ${from} to ${to}`,
      shareOf(claims, ({ isRight }) => isRight),
    );
  });

/** The result over all systems, and the same without each part. The weights are fitted again each time. */
export const ablationLines = (systems: Systems): readonly string[] => {
  const whole = prepared(systems);
  const row = (title: string, all: typeof whole, leftOut: string): string[] => {
    console.error(`ablation: ${title}`);
    const answers = [...heldOut(all, leftOut).values()].flat();
    const counts = [
      countOf(answers, ({ rank }) => rank === 1),
      countOf(answers, ({ isSure }) => isSure),
      countOf(answers, ({ innocent, isHarmful }) => innocent || isHarmful),
    ];
    return [
      title,
      ...counts.map(String),
      answers.reduce((sum, { loss }) => sum + loss, 0).toFixed(1),
    ];
  };
  const rows = (kind: string, parts: object, isOfCandidates: boolean): string[][] =>
    Object.keys(parts).map((name) =>
      row(`no ${kind} ${name}`, isOfCandidates ? prepared(systems, name) : whole, name),
    );
  return tableLines(
    ['', 'cause first', 'sure', 'innocent', 'log loss'],
    [
      row('all parts', whole, ''),
      ...rows('rule', RULES, true),
      ...rows('discount', DISCOUNTS, true),
      ...rows('feature', FEATURES, false),
      ...rows('doubt', DOUBTS, false),
    ],
  );
};
