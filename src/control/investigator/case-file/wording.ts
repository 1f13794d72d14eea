// SPDX-License-Identifier: Apache-2.0
/** The short forms in which items give times, objects and values. */

import { endText, type UnixMs } from '../../../base/domain/runtime/clock.ts';
import { textQuote } from '../../../base/domain/telemetry/quotation.ts';
import { humanDuration } from '../../../base/domain/text/duration.ts';
import { redact } from '../../../base/domain/text/redact.ts';
import { shownValue } from '../../healing/actions/undo/revert/difference.ts';

const HALF_DAY_MS = 43_200_000;
export const HIDDEN = '(value hidden)';

/** Cuts out the middle, since an error often has its reason at the end. */
export const shortened = (text: string, max: number): string => {
  if (text.length <= max) return text;
  const head = Math.ceil(max / 2);
  return `${text.slice(0, head)} ... ${text.slice(head + 5 - max)}`.toWellFormed();
};

/** No text can start a line of its own, and so none can pass for an item, a heading or an entry of the menu. */
export const oneLine = (text: string, max: number): string =>
  shortened(
    text
      .trim()
      .replace(/[\s\p{C}]+/gu, (gap) => (gap.includes('\n') ? ' ⏎ ' : ' '))
      .toWellFormed(),
    max,
  );

/** The time of day in UTC, with the date if it is not near. */
export const clockText = (ms: UnixMs | null, nowMs: UnixMs): string => {
  if (ms === null || Number.isNaN(ms)) return 'an unknown time';
  const text = endText(ms).slice(0, 19);
  return Math.abs(nowMs - ms) < HALF_DAY_MS ? text.slice(11) : text.replace('T', ' ');
};

export const agoText = (ms: UnixMs, nowMs: UnixMs): string =>
  `${clockText(ms, nowMs)} (${nowMs - ms < 1_000 ? 'just now' : `${humanDuration(nowMs - ms)} ago`})`;

export const timesText = (
  { count, firstMs, lastMs }: Readonly<Record<'count' | 'firstMs' | 'lastMs', number>>,
  nowMs: UnixMs,
): string => {
  const times = new Set([firstMs, lastMs].map((ms) => clockText(ms, nowMs)));
  return [...times].join('-') + (count > 1 ? ` x${count}` : '');
};

/** Joins the parts that are there. */
export const listed = (parts: readonly unknown[], separator = ', '): string =>
  parts.filter(Boolean).join(separator);

/** Writes a part of an object that holds no free-form value, as JSON without quotes. */
export const compact = (value: unknown): string =>
  redact(JSON.stringify(value ?? {}))
    .replaceAll('"', '')
    .replace(/^\{(.*)\}$/, '$1');

/** A checksum says only that it differs. */
export const quoted = (value: string): string =>
  textQuote(value.replace(/\b([\da-f]{8})[\da-f]{32,}\b/g, '$1..'));

/** Quotes a setting under the rule for the values of a revert. */
export const settingText = (path: string, value: unknown, isWithheld: boolean): string => {
  const text = isWithheld ? undefined : shownValue(path, value);
  return text === undefined ? HIDDEN : quoted(text);
};
