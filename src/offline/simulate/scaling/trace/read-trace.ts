// SPDX-License-Identifier: Apache-2.0
/**
 * Reads the demand of a service from a CSV file, as Grafana, Prometheus or a spreadsheet write it: one column
 * of times and one of requests a second. What a file leaves open is asked, not guessed.
 */
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { CsvError, parse } from 'csv-parse/sync';
import { counted } from '../../../../base/domain/text/format.ts';
import { readFigure, secondsInHeader, styleOf, TraceError } from './figures.ts';
import { readTimes } from './times.ts';

/** What a person may add to a file. */
export interface TraceOptions {
  /** The name of the column with the requests. */
  readonly column?: string | undefined;
  /** Seconds that a value counts: 60 for requests a minute. It is a released key of the JSON output. */
  readonly perSeconds?: number | undefined;
}

/** A demand as it was recorded. */
export interface Trace {
  /** Name of the column. */
  readonly name: string;
  /** Seconds since the first row, rising, and the requests a second at these times. */
  readonly seconds: readonly number[];
  readonly rates: readonly number[];
  /** What was left out or taken for something, in words for people. */
  readonly notes: readonly string[];
}

interface Column {
  readonly index: number;
  readonly header: string;
  readonly cells: readonly string[];
}

/** The cells of one row. */
type TableRow = readonly string[];

/** @param isSample a sample is cut anywhere, and is tried with separators that are not the file's */
const splitTable = (text: string, delimiter: string, isSample: boolean): TableRow[] => {
  try {
    return parse(text, {
      delimiter,
      // `rtrim` would refuse a header with PromQL's own quotes in it, so the end of a cell is trimmed below.
      ltrim: true,
      relax_quotes: true,
      relax_column_count: true,
      skip_records_with_empty_values: true,
      skip_records_with_error: isSample,
    }).map((cells) => cells.map((cell) => cell.trim().replace(/^"(.*)"$/s, '$1')));
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    throw new TraceError(
      `the file is not valid CSV (${error.message}): correct it, or export it again`,
    );
  }
};

const plainText = (bytes: Uint8Array): string =>
  legacyHookDecode(bytes)
    .normalize('NFKC')
    .replace(/\r\n?/g, '\n')
    // The fence of a copied block, and the line that tells Excel the separator.
    .replace(/^(?:```.*|"?sep=.?"?)$/gim, '');

interface Table {
  readonly separator: string;
  readonly rows: readonly TableRow[];
  /** Rows among and below the data that are none. */
  readonly others: number;
  readonly columns: readonly Column[];
}

const LEAST_ROWS = 3;

const namesTime = (header: string): boolean => /time|date|stamp|^second|^ts$/i.test(header);

const isFigure = (cell: string): boolean => Number.isFinite(readFigure(cell, { point: '.' }));
const shareOfCells = (cells: readonly string[], holds: (cell: string) => boolean): number => {
  const filled = cells.filter((cell) => cell !== '');
  return filled.length === 0 ? 0 : filled.filter(holds).length / filled.length;
};
const timesIn = (cells: readonly string[]): number =>
  readTimes(cells).filter(Number.isFinite).length;

const isValue = (cell: string): boolean => isFigure(cell) || timesIn([cell]) === 1;
const isDate = (cell: string): boolean => isValue(cell) && !isFigure(cell);

/** The rows of data are those with a time or number in two cells. */
const isData = (cells: TableRow): boolean => cells.filter(isValue).length >= 2;

/** Where the rows begin: also those before the first complete one, whose time or number is missing. */
const startOf = (all: readonly TableRow[], first: number): number => {
  const complete = all[first] ?? [];
  // A header may have a number for a name, such as a status code, but then it has a word above the times.
  const isIncomplete = (cells: TableRow): boolean =>
    !cells.some(namesTime) &&
    cells.some((cell, i) => isValue(cell) && isFigure(cell) === isFigure(complete[i] ?? '')) &&
    cells.every((cell, i) => isValue(cell) || !isDate(complete[i] ?? '') || !/\p{L}/u.test(cell));
  return all.slice(0, first).findLastIndex((row) => !isIncomplete(row)) + 1;
};

const tableWith = (text: string, separator: string, isSample = false): Table => {
  const all = splitTable(text, separator, isSample);
  const first = all.findIndex(isData);
  const rows = first < 0 ? [] : all.slice(first).filter(isData);
  const width = rows.reduce((most, cells) => Math.max(most, cells.length), 0);
  // The lines above may hold units or groups: the names are where most cells are filled, and one is about time.
  const filled = (cells: TableRow): number =>
    cells.filter((cell) => cell !== '').length + (cells.some(namesTime) ? 0.5 : 0);
  const start = first < 0 ? all.length : startOf(all, first);
  const above = all.slice(Math.max(0, start - 3), start);
  const names = above.toSorted((a, b) => filled(b) - filled(a))[0] ?? [];
  const columns = Array.from({ length: width }, (_, index) => ({
    index,
    header: names[index] ?? '',
    cells: rows.map((cells) => cells[index] ?? ''),
  }));
  const others = all.length - start - rows.length;
  return { separator, rows, others, columns };
};

/** Enough text to see what separates the cells. */
const SAMPLE = 20_000;

const tableOf = (text: string): Table => {
  // A series may begin late, or end early: then only one end of the file has values.
  const sample =
    text.length <= 2 * SAMPLE ? text : `${text.slice(0, SAMPLE)}\n${text.slice(-SAMPLE)}`;
  const { separator } = [',', ';', '\t', '|']
    .map((each) => tableWith(sample, each, true))
    .reduce((best, each) => (each.rows.length > best.rows.length ? each : best));
  return tableWith(text, separator);
};

const nameOf = ({ header, index }: Column): string => header || `column ${index + 1}`;

const timeColumn = (columns: readonly Column[]): Column | undefined => {
  const found = columns.filter(({ cells }) => timesIn(cells) > 0.9 * cells.length);
  const dated = found.find(({ cells }) => shareOfCells(cells, isFigure) < 0.5);
  const named = found.find(({ header }) => namesTime(header));
  return dated ?? named ?? found.find(({ cells }) => isRising(readTimes(cells)));
};

const isRising = (values: readonly number[]): boolean =>
  values.every((value, i) => i === 0 || value > (values[i - 1] ?? 0));

const ABOUT_REQUESTS = /req|rps|qps|rate|throughput|hits|calls|demand|load|value|count/i;

const figureColumn = (
  columns: readonly Column[],
  time: Column,
  wanted: string | undefined,
): Column => {
  const found = columns.filter(
    (column) => column !== time && shareOfCells(column.cells, isFigure) > 0.5,
  );
  const names = found.map(nameOf).join(', ');
  if (wanted !== undefined) {
    const named = found.find((column) => nameOf(column).toLowerCase() === wanted.toLowerCase());
    if (named !== undefined) return named;
    throw new TraceError(`no numeric column is named ${wanted}; found: ${names}`);
  }
  const likely = found.filter(({ header }) => ABOUT_REQUESTS.test(header));
  const [only, ...more] = likely.length === 1 ? likely : found;
  if (only === undefined) throw new TraceError('there is no numeric column besides the times');
  if (more.length === 0) return only;
  throw new TraceError(`several columns are numeric: choose the one with the requests: ${names}`);
};

interface Point {
  readonly at: number;
  readonly value: number;
}

/** Rising times; of two rows with the same time, the later one counts. */
const inOrder = (points: readonly Point[], notes: string[]): Point[] => {
  const byTime = new Map(points.map((point) => [point.at, point]));
  const again = points.length - byTime.size;
  if (again > 0.1 * points.length) {
    throw new TraceError('the same times occur more than once: export one series, or their sum');
  }
  if (again > 0)
    notes.push(`skipped because a later row has the same time: ${counted(again, 'row')}`);
  return [...byTime.values()].sort((a, b) => a.at - b.at);
};

/** A counter tells requests since its start, which may come again. */
const fromCounter = (points: readonly Point[]): Point[] =>
  points.slice(1).map(({ at, value }, i) => {
    const before = points[i] ?? { at, value };
    const grown = value >= before.value ? value - before.value : value;
    return { at, value: grown / (at - before.at) };
  });

/** More is no recording but a wrong time, and would be played second by second. */
const MOST_DAYS = 92;
/** So many times the usual distance is a gap. */
const GAP = 3;

const checkTimes = (points: readonly Point[], notes: string[]): void => {
  const steps = points.slice(1).map(({ at }, i) => at - (points[i]?.at ?? at));
  const usual = steps.toSorted((a, b) => a - b)[steps.length >> 1] ?? 0;
  const gaps = steps.filter((step) => step > GAP * usual);
  const missing = gaps.reduce((sum, step) => sum + step, 0);
  const days = steps.reduce((sum, step) => sum + step, 0) / 86_400;
  if (days > MOST_DAYS) {
    throw new TraceError(
      `the times span ${days.toFixed(0)} days, and at most ${MOST_DAYS} can be replayed: is one of them wrong?`,
    );
  }
  if (missing > 0) {
    notes.push(`interpolated over ${(missing / 3_600).toFixed(1)} hours without data`);
  }
};

const isCounter = (header: string): boolean =>
  /_(total|count)\b/.test(header) && !/rate|increase|delta/i.test(header);

/** Reads a file. @throws {TraceError} with what a person can do about it */
export const readTrace = (bytes: Uint8Array, options: TraceOptions = {}): Trace => {
  const table = tableOf(plainText(bytes));
  if (table.rows.length < LEAST_ROWS) {
    throw new TraceError(
      `a trace needs a column of times, one of requests per second, and at least ${LEAST_ROWS} rows; ${table.rows.length} such rows were found`,
    );
  }
  const time = timeColumn(table.columns);
  if (time === undefined) throw new TraceError('no column has a time in every row');
  const column = figureColumn(table.columns, time, options.column);
  const style = styleOf(column.cells, table.separator);
  const times = readTimes(time.cells);
  const counts = isCounter(column.header);
  const per = counts ? 1 : (options.perSeconds ?? secondsInHeader(column.header) ?? 1);
  const notes: string[] = [];
  const points = column.cells
    .map((cell, i) => ({ at: times[i] ?? Number.NaN, value: readFigure(cell, style, per) }))
    .filter(({ at, value }) => Number.isFinite(at) && value >= 0 && Number.isFinite(value));
  const dropped = column.cells.length - points.length + table.others;
  if (dropped > 0)
    notes.push(`skipped because the time or the value is missing: ${counted(dropped, 'row')}`);
  const ordered = inOrder(points, notes);
  checkTimes(ordered, notes);
  if (counts) notes.push(`${nameOf(column)} is a counter: its rate was used`);
  const rates = counts ? fromCounter(ordered) : ordered;
  const start = rates[0]?.at ?? 0;
  return {
    name: nameOf(column),
    seconds: rates.map(({ at }) => at - start),
    rates: rates.map(({ value }) => value),
    notes,
  };
};

/** Draws a line between the figures of a trace: requests a second, for each second. */
export const ratesOf = ({ seconds, rates }: Trace): Float64Array => {
  const every = new Float64Array(Math.floor(seconds.at(-1) ?? 0));
  let next = 1;
  return every.map((_, second) => {
    while ((seconds[next] ?? Number.POSITIVE_INFINITY) <= second) next += 1;
    const [from, to] = [seconds[next - 1] ?? 0, seconds[next] ?? second];
    const share = (second - from) / Math.max(1e-9, to - from);
    return (rates[next - 1] ?? 0) * (1 - share) + (rates[next] ?? 0) * share;
  });
};
