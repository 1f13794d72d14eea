// SPDX-License-Identifier: Apache-2.0
/**
 * Marks the quotes in sentences of the analysis. Those sentences are joined, shortened and stored in many fields, and the
 * marks let a quote be taken out of all of them for a reader who may not see it.
 */
import { classifyError } from './logs/error-classes.ts';

const MARKS = /[«»\u201c\u201d]/g;
/** A quote that was shortened has an ellipsis, or nothing, in place of its closing mark. */
const LOG_QUOTE = /«[^»\u2026]*[»\u2026]?/g;
const ANY_QUOTE = /«[^»\u2026]*[»\u2026]?|\u201c[^\u201d\u2026]*[\u201d\u2026]?/g;

const unmarked = (text: string): string => text.replace(MARKS, '"').replaceAll('…', '...');

/** @param text has passed `withoutData` */
export const logQuote = (text: string): string => `«${unmarked(text)}»`;

/** Quotes a span's error, an alert's summary or a part of an Event. @param text has passed `withoutData` */
export const textQuote = (text: string): string => `“${unmarked(text)}”`;

export const hasQuote = (sentence: string): boolean => /[«\u201c]/.test(sentence);

/** Writes the name of an error class in plain words: `missing file`. */
export const classText = (name: string): string => name.replace(/\B[A-Z]/g, ' $&').toLowerCase();

const classOf = (quote: string): string =>
  `(${classText(classifyError(quote)[0] ?? 'text not shown')})`;

const without = <T>(quotes: RegExp, data: T): T => {
  if (typeof data === 'string') return data.replace(quotes, classOf) as T;
  if (Array.isArray(data)) return data.map((each) => without(quotes, each)) as T;
  if (data?.constructor !== Object) return data;
  const entries = Object.entries(data).map(([name, each]) => [name, without(quotes, each)]);
  return Object.fromEntries(entries);
};

/** Copies plain data, with the class of an error in place of each quote of a log. */
export const withoutLogQuotes = <T>(data: T): T => without(LOG_QUOTE, data);

/** The same for the quotes of logs, spans and alerts. */
export const withoutQuotes = <T>(data: T): T => without(ANY_QUOTE, data);

/** Takes the quotes out of a sentence if they are withheld. `isWithheld` is called only if there is one. */
export const unlessWithheld = (sentence: string, isWithheld: () => boolean): string =>
  hasQuote(sentence) && isWithheld() ? withoutQuotes(sentence) : sentence;
