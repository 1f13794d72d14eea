// SPDX-License-Identifier: Apache-2.0
/**
 * Times as people export them. Only the distances between them count, so a time without a zone is taken as
 * UTC, and of two readings of 01/02/2024 that one holds in which the rows lie closer together.
 */

const MONTHS = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];
const CLOCK =
  /(\d{1,2}):(\d{2})(?::(\d{2})(?:[.,](\d+))?)?\s*([ap]m)?\s*(z|utc|gmt|[+-]\d{2}:?\d{2})?$/i;
const YEAR_FIRST = /^(\d{4})[-/.](\d{1,2})[-/.](\d{1,2})$/;
const YEAR_LAST = /^(\d{1,2})[-/.](\d{1,2})[-/.](\d{4}|\d{2})$/;
const NAMED =
  /^(\d{1,2})[ -]([a-z]{3})[a-z]*[ -,]*(\d{4})$|^([a-z]{3})[a-z]* (\d{1,2}),? ?(\d{4})$/i;

type Order = 'day first' | 'month first';
type Day = readonly [year: number, month: number, day: number];

const dayOf = (text: string, order: Order): Day | null => {
  const first = YEAR_FIRST.exec(text);
  if (first !== null) return [Number(first[1]), Number(first[2]), Number(first[3])];
  const last = YEAR_LAST.exec(text);
  if (last !== null) {
    const [a, b, year] = [Number(last[1]), Number(last[2]), Number(last[3])];
    const full = year < 100 ? 2_000 + year : year;
    return order === 'day first' ? [full, b, a] : [full, a, b];
  }
  const named = NAMED.exec(text);
  if (named === null) return null;
  const month = MONTHS.indexOf((named[2] ?? named[4] ?? '').toLowerCase()) + 1;
  return [Number(named[3] ?? named[6]), month, Number(named[1] ?? named[5])];
};

const secondsOfClock = (clock: RegExpExecArray): number => {
  const [, hour, minute, second = '0', fraction = '', half, zone = ''] = clock;
  const isAfternoon = half?.toLowerCase() === 'pm';
  const hours = half === undefined ? Number(hour) : (Number(hour) % 12) + (isAfternoon ? 12 : 0);
  const offset = /([+-])(\d{2}):?(\d{2})/.exec(zone);
  const minutesEast =
    offset === null ? 0 : Number(`${offset[1]}1`) * (60 * Number(offset[2]) + Number(offset[3]));
  return (
    3_600 * hours + 60 * (Number(minute) - minutesEast) + Number(second) + Number(`0.${fraction}0`)
  );
};

/** Reads a date, with or without a time of day, as seconds since 1970. */
const readDate = (text: string, order: Order): number => {
  const clock = CLOCK.exec(text);
  const date = (clock === null ? text : text.slice(0, clock.index)).replace(/[T,\s]+$/, '');
  const day = dayOf(date, order);
  if (day === null) return Number.NaN;
  const [year, month, dayOfMonth] = day;
  if (month < 1 || month > 12 || dayOfMonth < 1 || dayOfMonth > 31) return Number.NaN;
  const midnight = Date.UTC(year, month - 1, dayOfMonth) / 1_000;
  return midnight + (clock === null ? 0 : secondsOfClock(clock));
};

const isNumber = (cell: string): boolean => /^\d+(?:[.,]\d+)?(?:e\+?\d+)?$/i.test(cell);

/** Days since 1900 as spreadsheets keep them: from 2009 to 2064. */
const isSerial = (value: number): boolean => value > 39_800 && value < 60_000;

/** Plain numbers: seconds, ms, µs or ns since 1970 by their size, or days of a spreadsheet. */
const readNumbers = (cells: readonly string[]): number[] => {
  const values = cells.map((cell) =>
    isNumber(cell) ? Number(cell.replace(',', '.')) : Number.NaN,
  );
  const known = values.filter(Number.isFinite);
  const size = known.reduce((most, value) => Math.max(most, value), 0);
  const isDays = known.every(isSerial) && known.some((value) => !Number.isInteger(value));
  const unit = isDays ? 86_400 : 1 / 1_000 ** Math.max(0, Math.floor(Math.log10(size / 1e9) / 3));
  // Days of a spreadsheet are cut at ten digits: back to whole milliseconds.
  return values.map((value) => Math.round(value * unit * 1_000) / 1_000);
};

const span = (times: readonly number[]): number => {
  let length = 0;
  for (let i = 1; i < times.length; i += 1)
    length += Math.abs((times[i] ?? 0) - (times[i - 1] ?? 0));
  return length;
};

const countOf = (times: readonly number[]): number => times.filter(Number.isFinite).length;

/** Reads a column of times, in seconds; NaN where a cell is none. */
export const readTimes = (cells: readonly string[]): number[] => {
  if (cells.filter(isNumber).length > cells.length / 2) return readNumbers(cells);
  const [a, b] = (['month first', 'day first'] as const).map((order) =>
    cells.map((cell) => readDate(cell, order)),
  ) as [number[], number[]];
  if (countOf(a) !== countOf(b)) return countOf(a) > countOf(b) ? a : b;
  return span(a.filter(Number.isFinite)) <= span(b.filter(Number.isFinite)) ? a : b;
};
