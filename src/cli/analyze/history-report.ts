// SPDX-License-Identifier: Apache-2.0
/** The verdict on a history, as data and as text. */
import { countedWithCommas } from '../../base/domain/text/format.ts';
import type { RecordedOperation } from '../../offline/consistency/history-operations.ts';
import type { Linearizability } from '../../offline/consistency/linearizability.ts';
import type { Page } from '../page.ts';

/** One line of a counterexample. */
interface Row {
  readonly process: string;
  readonly operation: string;
  readonly line: number;
  /** Null when the outcome is unknown. */
  readonly endLine: number | null;
  /** The places of its two events among all, from 0. */
  readonly start: number;
  readonly end: number | null;
  /** `source`: shown because it wrote a value that another observed. */
  readonly role: 'conflict' | 'source';
}

/** What `-o json` prints. */
export interface HistoryReport {
  readonly verdict: Linearizability<RecordedOperation>['verdict'];
  readonly format: string;
  readonly operations: number;
  readonly unknownOutcomes: number;
  readonly keys: number;
  readonly steps: number;
  readonly budget: number;
  readonly undecidedKeys: readonly string[];
  readonly counterexample: {
    readonly key: string | null;
    readonly minimal: boolean;
    readonly operations: readonly Row[];
  } | null;
  readonly notes: readonly string[];
}

const rowAs =
  (role: Row['role']) =>
  ({ process, text, line, endLine, start, end }: RecordedOperation): Row => ({
    process,
    operation: text,
    line,
    endLine,
    start,
    end: endLine === null ? null : end,
    role,
  });

const explanations = (conflict: readonly RecordedOperation[], hasSources: boolean): string[] => [
  ...(conflict.length === 1 && !hasSources
    ? [
        'No earlier or concurrent writes produce this result. Check that the history has every write, and set --initial if the value was not absent at first.',
      ]
    : []),
  ...(conflict.some(({ kind }) => kind === 'mismatch')
    ? [
        'A failed cas counts as proof that the value was not the expected one. If it can fail for other reasons, use --failed-cas ignore.',
      ]
    : []),
];

/** Puts the result of the check together with what was read. */
export const historyReport = (
  read: Pick<HistoryReport, 'format' | 'budget' | 'notes'> & {
    readonly operations: readonly RecordedOperation[];
  },
  result: Linearizability<RecordedOperation>,
): HistoryReport => {
  const { format, operations, budget, notes } = read;
  const report = {
    verdict: result.verdict,
    format,
    operations: operations.length,
    unknownOutcomes: operations.filter(({ endLine }) => endLine === null).length,
    keys: new Set(operations.map(({ key }) => key)).size,
    steps: result.steps,
    budget,
    undecidedKeys: result.verdict === 'Unknown' ? result.undecidedKeys.filter(Boolean) : [],
    counterexample: null,
    notes,
  };
  if (result.verdict !== 'NotLinearizable') return report;
  const { operations: conflict, sources, isMinimal } = result.counterexample;
  const rows = [...sources.map(rowAs('source')), ...conflict.map(rowAs('conflict'))];
  return {
    ...report,
    counterexample: {
      key: result.key || null,
      minimal: isMinimal,
      operations: rows.sort((a, b) => a.start - b.start),
    },
    notes: [...explanations(conflict, sources.length > 0), ...notes],
  };
};

const [MAX_ROWS, MAX_TEXT] = [20, 60];

/** Appended values differ at their end, so that is kept. */
const shortened = (text: string): string =>
  text.length <= MAX_TEXT ? text : `${text.slice(0, 17)}...${text.slice(20 - MAX_TEXT)}`;

/** Draws each operation as a bar. Only the order of the events is to scale. */
const printRows = (page: Page, rows: readonly Row[], isWide: boolean): void => {
  const events = rows.flatMap(({ start, end }) => [start, end ?? []].flat()).sort((a, b) => a - b);
  const columns = new Map(events.map((event, index) => [event, 2 * index]));
  const bar = ({ start, end }: Row): string => {
    const [from = 0, to = 2 * events.length] = [columns.get(start), columns.get(end ?? -1)];
    return `${'.'.repeat(from)}[${'='.repeat(to - from - 1)}${end === null ? '?' : ']'}`;
  };
  page.table(
    ['LINES', 'PROCESS', 'OPERATION', rows.length > MAX_ROWS ? '' : 'TIME'],
    rows.map((row) => [
      `${row.line}-${row.endLine ?? '?'}`,
      row.process,
      `${isWide ? row.operation : shortened(row.operation)}${row.role === 'source' ? ' *' : ''}`,
      rows.length > MAX_ROWS ? '' : bar(row),
    ]),
  );
};

const printCounterexample = (
  page: Page,
  { key, minimal, operations }: NonNullable<HistoryReport['counterexample']>,
  isWide: boolean,
): void => {
  const rows = isWide ? operations : operations.slice(-MAX_ROWS);
  const say = (text: string) => page.beside(0, [], text);
  page.line();
  say(
    `No order explains these operations${key === null ? '' : ` on key ${key}`}, whichever of the other writes took effect:`,
  );
  page.line();
  printRows(page, rows, isWide);
  page.line();
  if (rows.some(({ role }) => role === 'source'))
    say('* For context: the last write of a value that is observed here.');
  if (rows.length < operations.length)
    say(`These are the last ${rows.length} of ${operations.length}; -o wide shows all.`);
  if (!minimal) say('The counterexample may not be minimal: raise --budget to reduce it further.');
};

/** Prints the verdict first. */
export const printHistoryReport = (page: Page, report: HistoryReport, isWide: boolean): void => {
  const { verdict, operations, unknownOutcomes, keys, budget, undecidedKeys } = report;
  const head = {
    Linearizable: { good: 'Linearizable' },
    NotLinearizable: { bad: 'Not linearizable' },
    Unknown: { warn: 'Unknown' },
  }[verdict];
  const unknown = unknownOutcomes > 0 ? `, ${unknownOutcomes} with an unknown outcome` : '';
  page.line(
    head,
    `: ${countedWithCommas(operations, 'operation')} on ${countedWithCommas(keys, 'key')}${unknown}`,
  );
  if (verdict === 'Unknown') {
    const which =
      undecidedKeys.length > 0
        ? ` with ${countedWithCommas(undecidedKeys.length, 'key')} undecided, such as ${undecidedKeys[0]}`
        : '';
    page.beside(
      0,
      [],
      `The budget of ${countedWithCommas(budget, 'step')} ended${which}. This is not a pass: raise --budget, or record with fewer concurrent clients for each key.`,
    );
  }
  if (report.counterexample !== null) printCounterexample(page, report.counterexample, isWide);
  for (const note of report.notes) page.beside(0, [], note);
};
