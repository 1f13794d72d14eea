// SPDX-License-Identifier: Apache-2.0
/**
 * Drops the data from the name of a span or a route. A name is the program's own by convention, and identifies an operation,
 * so its unknown words stay unless its form shows that a value was put into it.
 */
import { DROPPED } from './context.ts';
import { isPersonalNoun } from './vocabulary.ts';
import { withoutData } from './without-data.ts';
import { knownPartsOf } from './words.ts';

const ROUTE = /^(?:(?:HTTP )?[A-Z]+ )?\/\S*$/;
const STATEMENT = /^(?:select|insert|update|delete|with)\b/i;
/** Four words, a quote, or a mail address beside other words. */
const SENTENCE = /(?: \S+){3}| ["']| \S+@/;

const segmentOf = (segment: string, index: number, all: readonly string[]): string => {
  const before = all[index - 1] ?? '';
  const isValue =
    /^\p{L}[\p{L}._+-]*$/u.test(segment) && (isPersonalNoun(before) || before === 'search');
  return /.@|%/.test(segment) || (isValue && knownPartsOf(segment) !== segment) ? DROPPED : segment;
};

/** @param masked has passed `redact` */
export const nameWithoutData = (masked: string): string => {
  if (ROUTE.test(masked)) return masked.split('/').map(segmentOf).join('/');
  if (STATEMENT.test(masked)) return masked.replace(/'(?:[^']|'')*'?/g, '?');
  return SENTENCE.test(masked) ? withoutData(masked) : masked;
};
