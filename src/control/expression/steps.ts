// SPDX-License-Identifier: Apache-2.0
/**
 * What functions take inside, in the unit of {@link Limits.maxCost}. The same formula bounds an expression
 * by its schema before it runs, and counts by the values as it runs.
 */
import { type CelValue, isCelList } from '@bufbuild/cel';
import { patternSize } from './pattern.ts';
import { itemsIn, textLength } from './results.ts';
import type { Schema } from './schema.ts';

/** How large an argument is. */
export interface Extent {
  /** Characters. */
  readonly length: number;
  /** Elements. */
  readonly items: number;
  /** Steps to compare it with an equal one. */
  readonly comparing: number;
}

/** Comparing two objects field by field. */
const OBJECT_STEPS = 10_000;

/** Reading a time from text, or its parts in a zone. */
const TIME_STEPS = 60;

const comparing = (schema: Schema): number => {
  switch (schema.kind) {
    case 'string':
    case 'bytes':
      return 1 + schema.maxLength / 100;
    case 'list':
      return 1 + schema.maxItems * comparing(schema.element);
    case 'map':
      return 1 + schema.maxItems * (1 + comparing(schema.value));
    case 'object':
    case 'json':
    case 'dyn':
      return OBJECT_STEPS;
    default:
      return 1;
  }
};

const hasItems = ({ kind }: Schema): boolean => /^(?:list|map|object|json|dyn)$/.test(kind);

/** How large a value of this schema can be. */
export const extentOfSchema = (schema: Schema): Extent => ({
  length: textLength(schema),
  items: hasItems(schema) ? itemsIn(schema) : 0,
  comparing: comparing(schema),
});

/** How large a value is, as far as that is known without going through it. */
export const extentOfValue = (value: CelValue): Extent => {
  if (typeof value === 'string' || value instanceof Uint8Array) {
    return { length: value.length, items: 0, comparing: 1 + value.length / 100 };
  }
  const items = isCelList(value) ? value.size : 0;
  return { length: 0, items, comparing: 1 + items };
};

const NOTHING: Extent = { length: 0, items: 0, comparing: 1 };

/** Small patterns go on to the next character in one step; large ones may be in many states at once. */
const stepsPerCharacter = (pattern: string): number => Math.max(1, patternSize(pattern) / 4 - 4);

/**
 * Steps that a function takes inside.
 * @param pattern of `matches`
 */
export const stepsInside = (name: string, args: readonly Extent[], pattern?: string): number => {
  const [first = NOTHING, second = NOTHING, third = NOTHING] = args;
  switch (name) {
    case '_==_':
    case '_!=_':
      return Math.min(first.comparing, second.comparing);
    case '@in':
      return Math.min(second.comparing, (1 + second.items) * first.comparing);
    case 'matches':
      return first.length * (pattern === undefined ? 1 : stepsPerCharacter(pattern));
    case 'replace':
      return (first.length * (1 + first.length + third.length)) / 100;
    case 'timestamp':
    case 'duration':
      return TIME_STEPS;
    case 'join':
    case 'format':
      return (first.length + second.length) / 20 + first.items + second.items;
    default:
      if (/^get[A-Z]/.test(name)) return args.length > 1 ? TIME_STEPS : 1;
      // Operators on numbers take no time of their own, and a list knows its size.
      return /^[a-z]/i.test(name) && first.items === 0 ? (first.length + second.length) / 20 : 0;
  }
};
