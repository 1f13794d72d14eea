// SPDX-License-Identifier: Apache-2.0
/** The output of `verify` for a terminal. */
import { counted } from '../../base/domain/text/format.ts';
import { objectText } from '../../control/verify/finding.ts';
import { ANY_NAME } from '../../control/verify/inventory.ts';
import { OVERDUE } from '../../control/verify/model-check.ts';
import { modelVerdictOf, type WorkloadResult } from '../../control/verify/report.ts';
import type { Page } from '../page.ts';
import type { Place } from './documents.ts';
import { generalGaps, type LocatedFinding, type Result } from './result.ts';

/** Longer lists are cut, except with `-o wide`. */
const MAX_LISTED = 5;

const listed = (names: readonly string[], isWide: boolean): string =>
  isWide || names.length <= MAX_LISTED
    ? names.join(', ')
    : `${names.slice(0, MAX_LISTED).join(', ')} and ${names.length - MAX_LISTED} more`;

const heading = ({ file, line }: Place, object: string) =>
  line === 0
    ? [{ strong: object }]
    : [{ strong: `${file}:${line}` }, object === '' ? '' : `  ${object}`];

const printFinding = (page: Page, finding: LocatedFinding, isWide: boolean): void => {
  const { level, rule, object, message, workloads, counterexample, fix } = finding;
  const label = `${level} ${rule}`;
  page.line(
    ...heading(finding, object),
    '  ',
    level === 'note' ? { faint: label } : { warn: label },
  );
  page.beside(4, [], message);
  if (workloads.length > 1) page.beside(4, [], `Also: ${listed(workloads.slice(1), isWide)}`);
  const { steps = [], loopStart } = counterexample ?? {};
  for (const [index, { actor, event }] of steps.entries()) {
    if (index === loopStart) page.line({ faint: '      The loop begins here:' });
    page.beside(10, [`      ${index + 1}.`], `${actor}: ${event}`);
  }
  if (loopStart !== undefined) page.line({ faint: `      Back to step ${loopStart + 1}.` });
  if (fix === undefined) return;
  const places = fix.edits.flatMap(({ file, line }) => (line === 0 ? [] : `${file}:${line}`));
  const where = places.length === 0 ? '' : ` (${[...new Set(places)].join(', ')})`;
  page.beside(9, [{ good: '    Fix:' }], `${fix.description}${where}`);
};

const namesOf = (results: readonly WorkloadResult[]): readonly string[] =>
  results.map(({ workload }) => objectText(workload));

const printUnchecked = (page: Page, { unchecked, isRulesAlone }: Result, isWide: boolean): void => {
  for (const [message, same] of Map.groupBy(unchecked, (each) => each.message)) {
    const names = same.map(({ object, file, line }) =>
      line === 0 ? object : `${object} (${file}:${line})`,
    );
    page.beside(0, [], { warn: `Not checked: ${listed(names, isWide)}: ${message}` });
  }
  if (!isRulesAlone && unchecked.some(({ cause }) => cause === 'SelectsNothing'))
    page.beside(0, [], { faint: 'If they should match, check kinds, names, selectors and -n' });
};

/** The reason in the report names the field that makes a step a rule, which reads as if the policy lacked it. */
const isAboutRules = (reason: string): boolean => reason.includes('`actions[].triggers`');

/** Says what the verdict does not cover. */
const printGaps = (page: Page, result: Result, isWide: boolean): void => {
  const { workloads, skipped, unselected } = result;
  const say = (text: string): void => page.beside(0, [], { faint: text });
  const open = workloads.filter(({ isCutShort }) => isCutShort);
  for (const [bounds, same] of Map.groupBy(open, (each) => each.bounds))
    page.beside(0, [], { warn: `Inconclusive: ${listed(namesOf(same), isWide)}: ${bounds}` });
  if (
    open.some(({ states, bounds, isPartial }) => !isPartial && (states > 0 || bounds === OVERDUE))
  )
    say('The limits are --max-states and --timeout');
  for (const text of generalGaps(result)) page.beside(0, [], { warn: text });
  if (unselected.length > 0)
    say(
      `Not explored, because nothing selects them: ${listed(unselected.map(objectText), isWide)}`,
    );
  const rules = workloads.flatMap(({ notExplored }) => notExplored);
  for (const [reason, same] of Map.groupBy(rules, (each) => each.reason)) {
    const names = new Set(same.map(({ object }) => objectText(object)));
    const why = isAboutRules(reason)
      ? 'because the model checker skips rules (steps with `triggers`)'
      : reason;
    say(`Not explored, ${why}: ${listed([...names], isWide)}`);
  }
  const assumed = [
    ...new Set(
      namesOf(
        workloads.filter(({ isAssumed, workload }) => isAssumed && workload.name !== ANY_NAME),
      ),
    ),
  ];
  if (assumed.length > 0)
    say(`Not in the input, so their pods were not explored: ${listed(assumed, isWide)}`);
  const kinds = Object.entries(skipped).map(([kind, count]) => `${count} ${kind}`);
  if (kinds.length > 0) say(`Skipped: ${listed(kinds, isWide)}`);
};

const VERDICTS = {
  Holds: { good: 'holds within these bounds' },
  Violated: { warn: 'violated' },
  Inconclusive: { warn: 'inconclusive' },
} as const;

const printVerdict = (page: Page, result: Result, isWide: boolean): void => {
  const { workloads, unchecked, faults, unread } = result;
  const verdict = modelVerdictOf({ workloads, unchecked: [...unchecked, ...faults, ...unread] });
  if (isWide && workloads.length > 0) {
    const rows = workloads.map((each) => [
      objectText(each.workload),
      each.verdict,
      String(each.states),
      each.bounds,
    ]);
    page.table(['WORKLOAD', 'VERDICT', 'STATES', 'BOUNDS'], rows);
  }
  const states = workloads.reduce((sum, each) => sum + each.states, 0);
  const explored = workloads.filter((each) => !each.isAssumed && each.states > 0).length;
  const left = workloads.flatMap((each) => each.notExplored).map(({ object }) => object);
  const rules = new Set(left.filter(({ kind }) => kind === 'InvariantSpec').map(objectText));
  const without = [
    rules.size > 0 && counted(rules.size, 'InvariantSpec'),
    left.some(({ kind }) => kind !== 'InvariantSpec') && 'the parts that were not explored',
  ].filter(Boolean);
  const except = without.length === 0 ? '' : `, without ${without.join(' and ')}`;
  page.line(
    'Model check: ',
    VERDICTS[verdict],
    `: ${counted(explored, 'workload')}, ${counted(states, 'state')}, one problem and one fault at a time${except}`,
  );
};

/** Rules often leave the model check inconclusive, which says nothing against their policies. */
const printValidRules = (page: Page, result: Result, isWide: boolean): void => {
  const { faults, findings, workloads, unchecked, isRulesAlone } = result;
  if (faults.length > 0 || findings.some(({ level }) => level !== 'note')) return;
  const doubtful = new Set(isRulesAlone ? [] : unchecked.map(({ object }) => object));
  const names = workloads
    .flatMap(({ notExplored }) => notExplored)
    .flatMap(({ object, reason }) => (isAboutRules(reason) ? objectText(object) : []))
    .filter((name) => !doubtful.has(name));
  if (names.length === 0) return;
  const text = `No mistake was found in ${listed([...new Set(names)], isWide)}. The model checker does not explore rules: they are only validated.`;
  page.beside(0, [], text);
};

/** Prints the problems, the findings, and a summary. */
export const printResult = (page: Page, result: Result, isWide: boolean): void => {
  const { files, objects, faults, findings, workloads, unchecked, isRulesAlone } = result;
  for (const fault of faults) {
    page.line(...heading(fault, fault.object));
    page.beside(4, [], fault.message);
  }
  for (const finding of findings) printFinding(page, finding, isWide);
  printUnchecked(page, result, isWide);
  printGaps(page, result, isWide);
  printVerdict(page, result, isWide);
  const notes = findings.filter(({ level }) => level === 'note').length;
  const open = workloads.filter(({ isCutShort }) => isCutShort).length;
  const ifAny = (count: number, what: string) => (count === 0 ? [] : [counted(count, what)]);
  const wrong = [
    ...ifAny(faults.length, 'problem'),
    ...ifAny(findings.length - notes, 'warning'),
    ...ifAny(open, 'inconclusive workload'),
    ...(isRulesAlone
      ? []
      : ifAny(new Set(unchecked.map(({ object }) => object)).size, 'unchecked object')),
  ];
  const clean = result.verdict === 'Holds' ? 'no problems found' : 'inconclusive';
  const summary = [
    ...(wrong.length > 0
      ? wrong
      : [isRulesAlone ? 'no problems found in the rules themselves' : clean]),
    ...ifAny(notes, 'note'),
  ];
  const source = files === 0 ? 'the cluster' : counted(files, 'file');
  page.line(`${counted(objects, 'object')} in ${source}: ${summary.join(', ')}`);
  printValidRules(page, result, isWide);
};
