// SPDX-License-Identifier: Apache-2.0
/** Requests a second as dashboards and spreadsheets write them: with units, groups of digits, a comma. */

/** Steps of a thousand, as Grafana shortens them. */
const SHORT: Readonly<Record<string, number>> = {
  k: 1e3,
  m: 1e6,
  mil: 1e6,
  b: 1e9,
  bil: 1e9,
  g: 1e9,
};
const SECONDS: Readonly<Record<string, number>> = {
  s: 1,
  sec: 1,
  second: 1,
  m: 60,
  min: 60,
  minute: 60,
};

/** A number, a short form of thousands, and what is counted in which time. */
const FIGURE =
  /^([-+]?\d[\d., '’_]*(?:e[-+]?\d+)?)\s*(k|mil|m|bil|b|g)?\s*((?:[a-z]*\s*(?:\/|per )\s*(s|sec|second|m|min|minute))|[rq]ps|reqps|ops|rpm|cpm|opm|reqpm|requests?|req)?$/i;

/** How a column writes its numbers. */
interface Style {
  readonly point: '.' | ',';
}

/** Thrown with a message for the person who has the file. */
export class TraceError extends Error {}

/** Groups of three digits and nothing else: 1.234 or 1,234,567, but not 0.125. */
const looksGrouped = (text: string): boolean => /^[-+]?[1-9]\d{0,2}([.,]\d{3})+$/.test(text);

/** Finds out which of point and comma begins the fraction; where a file leaves it open, a person must say. */
export const styleOf = (cells: readonly string[], separator: string): Style => {
  const numbers = cells.map((cell) => FIGURE.exec(cell)?.[1]?.trim() ?? '');
  const both = numbers.find((text) => text.includes('.') && text.includes(','));
  if (both !== undefined)
    return { point: both.lastIndexOf(',') > both.lastIndexOf('.') ? ',' : '.' };
  // Whoever separates fields by commas writes fractions with a point.
  if (separator === ',') return { point: '.' };
  const commas = numbers.filter((text) => text.includes(','));
  if (commas.some((text) => !looksGrouped(text))) return { point: ',' };
  const points = numbers.filter((text) => text.includes('.'));
  if (points.some((text) => !looksGrouped(text))) return { point: '.' };
  const unclear = commas[0] ?? points[0];
  if (unclear === undefined) return { point: '.' };
  throw new TraceError(
    `${unclear} is ambiguous between a thousand and a fraction: export the values without thousands separators`,
  );
};

/**
 * Reads one cell as a rate in requests a second; NaN where it is none.
 * @param perSeconds what a figure counts that names no unit itself
 */
export const readFigure = (cell: string, { point }: Style, perSeconds = 1): number => {
  const found = FIGURE.exec(cell.trim());
  if (found === null) return Number.NaN;
  const [, digits = '', short = '', unit = '', time = 's'] = found;
  const group = point === ',' ? /[. '’_]/g : /[, '’_]/g;
  const value = Number(digits.replace(group, '').replace(',', '.'));
  const named = /pm$/i.test(unit) ? 60 : (SECONDS[time.toLowerCase()] ?? 1);
  const seconds = /^(req(uests?)?)?$/i.test(unit) ? perSeconds : named;
  return (value * (SHORT[short.toLowerCase()] ?? 1)) / seconds;
};

/** Seconds that a figure counts, by the words above its column; `null`: they do not say. */
export const secondsInHeader = (header: string): number | null => {
  if (/(\/|per[ _]?)(h|hour)\b|hourly/i.test(header)) return 3_600;
  if (/(\/|per[ _]?)(m|min|minute)\b|[a-z]pm\b/i.test(header)) return 60;
  return /(\/|per[ _]?)(s|sec|second)\b|[rq]ps\b|rate\(/i.test(header) ? 1 : null;
};
