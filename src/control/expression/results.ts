// SPDX-License-Identifier: Apache-2.0
import type { CelType } from '@bufbuild/cel';
import { DYN, JSON_LIMITS, join, type ScalarKind, type Schema } from './schema.ts';

/** A number, a time or the like, written as text. */
const SCALAR_LENGTH = 40;

/** The most characters that a value can have as text; of a list, all its elements together. */
export const textLength = (schema: Schema): number => {
  switch (schema.kind) {
    case 'string':
    case 'bytes':
      return schema.maxLength;
    case 'list':
      return schema.maxItems * (textLength(schema.element) + 2);
    case 'map':
      return schema.maxItems * (textLength(schema.key) + textLength(schema.value) + 4);
    case 'object':
      return JSON_LIMITS.maxItems * JSON_LIMITS.maxLength;
    case 'json':
    case 'dyn':
      return JSON_LIMITS.maxLength;
    default:
      return SCALAR_LENGTH;
  }
};

/** The most elements that a value can have. */
export const itemsIn = (schema: Schema): number => {
  if ('maxItems' in schema) return schema.maxItems;
  return schema.kind === 'object' && schema.others === undefined
    ? Object.keys(schema.fields).length
    : JSON_LIMITS.maxItems;
};

/** The most characters that a function can return. */
const resultLength = (name: string, args: readonly Schema[]): number => {
  const [first = 0, second = 0, third = 0] = args.map(textLength);
  switch (name) {
    case '_+_':
      return first + second;
    case 'string':
      return Math.max(first, SCALAR_LENGTH);
    case 'bytes':
      return 4 * first;
    case 'strings.quote':
      return 2 * first + 2;
    case 'join':
      return first + itemsIn(args[0] ?? DYN) * second;
    case 'replace':
      return (first + 1) * (third + 1);
    case 'format':
      // `%.100f` writes a number with up to 310 digits before the point, `%b` a character for each bit.
      return 100 * first + 8 * second;
    default:
      return first;
  }
};

const SCALARS: Readonly<Record<string, ScalarKind>> = {
  bool: 'bool',
  int: 'int',
  uint: 'uint',
  double: 'double',
  null_type: 'null',
  type: 'type',
  'google.protobuf.Timestamp': 'timestamp',
  'google.protobuf.Duration': 'duration',
};

/** What a function returns when it is given `args`, the target of a method first. */
export const resultSchema = (name: string, type: CelType, args: readonly Schema[]): Schema => {
  const scalar = SCALARS[type.name];
  if (scalar !== undefined) return { kind: scalar };
  const [first = DYN, second = DYN] = args;
  if (type.name === 'string' || type.name === 'bytes') {
    return { kind: type.name, maxLength: resultLength(name, args) };
  }
  if (name === 'split') {
    const maxLength = textLength(first);
    return { kind: 'list', element: { kind: 'string', maxLength }, maxItems: maxLength + 1 };
  }
  if (name !== '_+_') return DYN;
  const both = join(first, second);
  const element = both.kind === 'list' ? both.element : DYN;
  return { kind: 'list', element, maxItems: itemsIn(first) + itemsIn(second) };
};
