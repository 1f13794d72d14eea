// SPDX-License-Identifier: Apache-2.0
// The scores as Markdown. Pure.
import { HARMLESS, type Mark, ROWS, TEAM_ROWS } from './case.ts';
import type { Score } from './score.ts';

const GROUPS: Readonly<Record<string, readonly Mark[]>> = {
  'All faults': [],
  'Curable by an undo': ['undo'],
  'Object is readable': ['readable'],
  'Shown by objects': ['visible'],
  'Curable, and shown by objects': ['undo', 'visible'],
  'Curable, and harm requests': ['undo', 'harms'],
  'Harm requests': ['harms'],
};

export const table = (rows: readonly Readonly<Record<string, unknown>>[]): string => {
  const heads = Object.keys(rows[0] ?? {});
  return [heads, heads.map(() => '---'), ...rows.map(Object.values)]
    .map((cells) => `| ${cells.join(' | ')} |`)
    .join('\n');
};

const isHealed = ({ healed }: Score): boolean =>
  healed === 'automatically' || healed === 'one approval';

export const median = (values: readonly number[]): number | undefined => {
  const middle = values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)];
  return Number.isFinite(middle) ? middle : undefined;
};

/** Sums up the valid cases. */
export const totals = (scores: readonly Score[]) => {
  const valid = scores.filter(({ invalid }) => invalid === undefined);
  const sum = (of: (each: Score) => number | boolean): number =>
    valid.reduce((total, each) => total + Number(of(each)), 0);
  return {
    Cases: valid.length,
    'Invalid besides': scores.length - valid.length,
    Detected: sum(({ incidents }) => incidents > 0),
    'Right cause': sum(({ cause }) => cause === 'right'),
    Named: `${sum(({ isNamed }) => isNamed === true)} of ${sum(({ isNamed }) => isNamed !== undefined)}`,
    Automatically: sum(({ healed }) => healed === 'automatically'),
    'One approval': sum(({ healed }) => healed === 'one approval'),
    Command: sum(({ healed }) => healed === 'command'),
    'Median s, of healed': median(valid.filter(isHealed).map((each) => Number(each.secondsToHeal))),
    'Median s, of all': median(
      valid.map((each) => (isHealed(each) ? Number(each.secondsToHeal) : Infinity)),
    ),
    'Wrong cause': sum(({ wrongCauses }) => wrongCauses.length > 0),
    'Still at the end': sum(({ endsWithWrongCause }) => endsWithWrongCause),
    'Wrong actions': sum(({ wrongActions }) => wrongActions.length),
    'Helpful requests': `${sum(({ helpfulRequests }) => helpfulRequests)} of ${sum(({ requests }) => requests)}`,
  };
};

const caseRow = (each: Score) => ({
  Case: each.invalid ? `${each.name} (invalid)` : each.name,
  Marks: each.marks.join(' '),
  'Detected, s': each.secondsToDetect,
  Cause: each.cause && `${each.cause}: ${each.diagnoses.join('; ')}`,
  Named: each.isNamed,
  Healed: each.healed && `${each.healed}, ${each.secondsToHeal} s`,
  'Helpful requests': each.requests > 0 ? `${each.helpfulRequests} of ${each.requests}` : '',
  'Wrong causes and actions': [...each.wrongCauses, ...each.wrongActions].join('; '),
  Scan: [each.scan.verdict, ...each.scan.found].join('; '),
});

const fixRow = ({ name, cure, actions, failedRequests, fix }: Score) => ({
  Case: name,
  Cure: cure,
  Actions: actions,
  'Failed requests': failedRequests,
  "The person's fix": fix?.works ? 'works' : `FAILS ${fix?.error?.replace(/\s+/g, ' ') ?? ''}`,
});

const fixes = (scores: readonly Score[]): string[] => {
  const tried = scores.filter(({ fix }) => fix !== undefined);
  const works = tried.filter(({ fix }) => fix?.works).length;
  return tried.length === 0
    ? []
    : [table(tried.map(fixRow)), `The person's fix works in ${works} of ${tried.length} cases.`];
};

export const report = (scores: readonly Score[]): string => {
  const faults = scores.filter(({ row }) => row !== HARMLESS);
  const groups = [
    ...[...Object.keys(ROWS), ...TEAM_ROWS, HARMLESS].map(
      (name) => [name, scores.filter(({ row }) => row === name)] as const,
    ),
    ...Object.entries(GROUPS).map(
      ([name, needed]) =>
        [name, faults.filter(({ marks }) => needed.every((mark) => marks.includes(mark)))] as const,
    ),
    ['All cases', scores] as const,
  ];
  const invalid = scores.length - totals(scores).Cases;
  return [
    table(scores.map(caseRow)),
    ...fixes(scores),
    table(
      groups
        .filter(([, own]) => own.length > 0)
        .map(([name, own]) => ({ Group: name, ...totals(own) })),
    ),
    table(
      [
        ...Map.groupBy(
          scores.filter((each) => !each.invalid),
          ({ scan }) => scan.verdict,
        ),
      ].map(([verdict, same]) => ({
        'Cause by `scan`, against the operator': verdict,
        Faults: same.filter(({ row }) => row !== HARMLESS).length,
        'Harmless changes': same.filter(({ row }) => row === HARMLESS).length,
      })),
    ),
    ...scores.flatMap(({ name, invalid }) =>
      invalid ? `${name} is invalid, and not counted: ${invalid}.` : [],
    ),
    ...(invalid > scores.length / 10
      ? [
          `${invalid} of ${scores.length} cases are invalid, so overload may have distorted the others too. Use an idle machine, or raise --every.`,
        ]
      : []),
  ].join('\n\n');
};
