// SPDX-License-Identifier: Apache-2.0
/**
 * How much data a function processes, by its arguments and before it is called. What it visits in a list or map is
 * counted by those, in `values.ts`. Slow work counts as the bytes that would take as long.
 */
import { type CelValue, isCelList } from '@bufbuild/cel';
import { ELEMENT_BYTES } from './meter.ts';

/** Parsing, comparing or adding a time, which is a protobuf message. */
export const TIME_BYTES = 256;

/** A function that fails throws, and an exception has a stack trace. */
export const FAULT_BYTES = 1_024;

/** `%f` makes a formatter for each number. */
const NUMBER_FORMAT_BYTES = 4_096;

/** Most string functions go character by character, and several allocate for each. */
const CHARACTER_BYTES = 8;

/** Characters that the engine compares or copies in the time of one byte. */
const NATIVE = 32;

const lengthOf = (value: CelValue | undefined): number =>
  typeof value === 'string' || value instanceof Uint8Array ? value.length : 0;

/** The bytes of a value, without the elements of a list or map. */
export const bytesOf = (value: CelValue): number =>
  typeof value === 'object' && value !== null && 'message' in value ? TIME_BYTES : lengthOf(value);

/** A search may compare the whole needle at each position. */
const searching = (text: number, needle: number): number => text + (text * needle) / NATIVE;

/** Each replacement copies the whole string. An empty needle is found as often as the count allows. */
const replacing = ([text, needle, replacement, count]: readonly CelValue[]): number => {
  const length = lengthOf(text);
  const asked = typeof count === 'bigint' ? Math.max(0, Number(count)) : length;
  const times = lengthOf(needle) === 0 ? asked : Math.min(asked, length / lengthOf(needle));
  const result = length + times * lengthOf(replacement);
  return searching(length, lengthOf(needle)) + result + times * (ELEMENT_BYTES + result / NATIVE);
};

const splitting = (text: CelValue | undefined, separator: CelValue | undefined): number => {
  if (typeof text !== 'string' || typeof separator !== 'string') return 0;
  const parts = text.length / Math.max(1, separator.length);
  return searching(text.length, separator.length) + parts * CHARACTER_BYTES;
};

const formatting = (text: CelValue | undefined, values: CelValue | undefined): number => {
  let bytes = lengthOf(text) * CHARACTER_BYTES;
  for (const value of isCelList(values) ? values : []) {
    // `%x` makes up to six characters of one, each by itself.
    bytes += typeof value === 'number' ? NUMBER_FORMAT_BYTES : 4 * CHARACTER_BYTES * bytesOf(value);
  }
  return bytes;
};

/** @param args the target of a method first */
export const bytesInside = (name: string, args: readonly CelValue[]): number => {
  const [first, second] = args;
  switch (name) {
    case 'contains':
    case 'indexOf':
    case 'lastIndexOf':
      return searching(lengthOf(first), lengthOf(second));
    case 'startsWith':
    case 'endsWith':
      return lengthOf(second);
    case 'replace':
      return replacing(args);
    case 'split':
      return splitting(first, second);
    case 'join':
      return isCelList(first) ? first.size * lengthOf(second) : 0;
    case 'format':
      return formatting(first, second);
    default: {
      const all = args.reduce<number>((sum, each) => sum + bytesOf(each), 0);
      const isOperator = name.startsWith('_') || name.startsWith('@');
      return isOperator
        ? all
        : args.reduce<number>((sum, each) => sum + (CHARACTER_BYTES - 1) * lengthOf(each), all);
    }
  }
};
