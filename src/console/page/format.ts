// SPDX-License-Identifier: Apache-2.0
import type { PlotUnit } from '../model/plot.ts';

/** Stands for a value that is not known. */
export const UNKNOWN = '–';

const significant = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 3 });
const whole = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });
const decimal = (value: number): string =>
  (Math.abs(value) < 1_000 ? significant : whole).format(value);

const BYTE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

const FORMATS: Readonly<Record<PlotUnit, (value: number) => string>> = {
  bytes: (value) => {
    const power = Math.min(Math.floor(Math.log2(Math.max(Math.abs(value), 1)) / 10), 4);
    return `${decimal(value / 1024 ** power)} ${BYTE_UNITS[power]}`;
  },
  perSecond: (value) => `${decimal(value)}/s`,
  ratio: (value) => (value > 0 && value < 0.0001 ? '<0.01%' : `${decimal(value * 100)}%`),
  milliseconds: (value) => (value < 1_000 ? `${decimal(value)} ms` : `${decimal(value / 1_000)} s`),
  count: decimal,
};

/** Writes a value with its unit. */
export const valueText = (value: number | null | undefined, unit: PlotUnit): string =>
  value === null || value === undefined ? UNKNOWN : FORMATS[unit](value);

/** Such as `1 pod` or `10,000 pods`. */
export const counted = (count: number, one: string, many = `${one}s`): string =>
  `${whole.format(count)} ${count === 1 ? one : many}`;

/** Writes a duration in its largest unit that still gives 2 or more. */
export const durationText = (ms: number): string => {
  const seconds = Math.round(Math.abs(ms) / 1_000);
  if (seconds < 120) return `${seconds}s`;
  if (seconds < 7_200) return `${Math.round(seconds / 60)}m`;
  if (seconds < 172_800) return `${Math.round(seconds / 3_600)}h`;
  return `${Math.round(seconds / 86_400)}d`;
};

/** Writes a duration to the second while that matters, as in `2m 4s`. */
export const exactDurationText = (ms: number): string => {
  const seconds = Math.round(ms / 1_000);
  return seconds < 120 || seconds >= 3_600
    ? durationText(ms)
    : `${Math.floor(seconds / 60)}m ${seconds % 60}s`;
};

/** Such as `5m ago` or `in 30s`. */
export const relativeText = (atMs: number, nowMs: number): string =>
  atMs > nowMs ? `in ${durationText(atMs - nowMs)}` : `${durationText(nowMs - atMs)} ago`;

const timeFormat = (options: Intl.DateTimeFormatOptions): ((ms: number) => string) => {
  // Created on first use: loading the calendar data would delay the first screen.
  let format: Intl.DateTimeFormat | undefined;
  return (ms) => {
    format ??= new Intl.DateTimeFormat('en-US', { hourCycle: 'h23', ...options });
    return format.format(ms);
  };
};

const MINUTES = { hour: '2-digit', minute: '2-digit' } as const;
const SECONDS = { ...MINUTES, second: '2-digit' } as const;
const DAY = { month: 'short', day: 'numeric' } as const;

/** The local time of day, with seconds. */
export const clockText = timeFormat(SECONDS);

/** The local date and time, with the time zone. */
export const dateTimeText = timeFormat({
  ...DAY,
  ...SECONDS,
  year: 'numeric',
  timeZoneName: 'short',
});

const minuteText = timeFormat(MINUTES);
const dayText = timeFormat({ ...DAY, ...MINUTES });

/** Labels a time on an axis that covers `spanMs`. */
export const tickText = (ms: number, spanMs: number): string => {
  if (spanMs > 86_400_000) return dayText(ms);
  return spanMs > 20 * 60_000 ? minuteText(ms) : clockText(ms);
};

/** Starts a text with a capital letter, unless its first word looks like a name, as in `web: ...` or `web-1 ...`. */
export const capitalized = (text: string): string =>
  text.replace(/^[a-z](?=[a-z]*(?:\s|$))/, (letter) => letter.toUpperCase());
