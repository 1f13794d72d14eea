// SPDX-License-Identifier: Apache-2.0
import { FUNCTION_NAMES, shownName } from './functions.ts';
import { nearestName, remedyFor } from './nearest-name.ts';
import { nameOf, type Schema, type Structure } from './schema.ts';

const MACROS = new Map([
  ['all', 'xs.all(x, x > 0)'],
  ['exists', 'xs.exists(x, x > 0)'],
  ['exists_one', 'xs.exists_one(x, x > 0)'],
  ['existsOne', 'xs.existsOne(x, x > 0)'],
  ['filter', 'xs.filter(x, x > 0)'],
  ['map', 'xs.map(x, x + 1)'],
  ['has', 'has(a.b)'],
]);

/** Functions that people know from Kubernetes or elsewhere, and what does the same here. */
const KNOWN_ELSEWHERE = new Map([
  ['isGreaterThan', '`quantity(a) > quantity(b)`'],
  ['isLessThan', '`quantity(a) < quantity(b)`'],
  ['compareTo', '`quantity(a) > quantity(b)`'],
  ['asApproximateFloat', '`quantity(a)`, which is a number'],
  ['asInteger', '`int(quantity(a))`'],
  ['isQuantity', '`quantity(a)`'],
  ['len', '`size(a)`'],
  ['length', '`size(a)`'],
  ['count', '`xs.filter(x, x > 0).size()`'],
  ['every', '`xs.all(x, x > 0)`'],
  ['some', '`xs.exists(x, x > 0)`'],
  ['any', '`xs.exists(x, x > 0)`'],
  ['find', "`a.matches('^web-')`"],
  ['toLowerCase', '`a.lowerAscii()`'],
  ['now', 'the variable `now`'],
  ['bind', 'the value itself, each time'],
  ['sum', 'a metric that is a sum'],
  ['distinct', '`xs.exists(x, x != xs[0])` to check whether they differ'],
  ['unique', '`xs.exists(x, x != xs[0])` to check whether they differ'],
  ['orValue', '`has(a.b) ? a.b : 0`'],
]);

/**
 * Says what to write instead of a function that does not exist.
 * @param shown the function as it was written, `math.max` for example
 */
export const unknownFunction = (name: string, shown: string): string => {
  const macro = MACROS.get(name);
  if (macro !== undefined) return `\`${name}\` is written as \`${macro}\``;
  const near = nearestName(name, [...FUNCTION_NAMES, ...MACROS.keys()]);
  const remedy = KNOWN_ELSEWHERE.get(name) ?? (near === undefined ? undefined : `\`${near}\``);
  const absent = `there is no function \`${shown}\``;
  return remedy === undefined ? absent : `${absent}: write ${remedy}`;
};

/** Says what to write instead of a field of something that has none. */
export const noFields = (of: Schema, field: string): string => {
  const isSize = /^(?:size|length|count)$/.test(field);
  if (of.kind === 'list' && !isSize) {
    return `${nameOf(of)} has no fields: write \`xs.all(x, x.${field} ...)\` to check each of them, \`xs[0].${field}\` for one`;
  }
  const remedy = isSize ? 'write `size(a)`' : "a name with dots is read as `a['b.c']`";
  return `${nameOf(of)} has no fields: ${remedy}`;
};

/** Says what to write instead of a field that does not exist. */
export const unknownField = ({ name, fields }: Structure, field: string): string => {
  const names = Object.keys(fields);
  const dotted = names.find((each) => each.startsWith(`${field}.`));
  const remedy =
    dotted === undefined ? remedyFor(field, names) : `write \`['${dotted}']\` for a name with dots`;
  return `${name} has no field \`${field}\`: ${remedy}`;
};

const arithmetic = (name: string, kinds: readonly string[]): string | undefined => {
  if (!/^(?:_([-+*/%<>]|[<>]=)_|-_)$/.test(name)) return undefined;
  if (kinds.includes('duration')) return "write a time as `duration('5m')`";
  if (kinds.includes('json')) {
    return 'write `int(...)` or `double(...)` around what the schema does not know';
  }
  if (kinds.includes('int') && kinds.includes('double')) {
    return 'write `double(...)` around the integer, or `2.0` for `2`';
  }
  if (kinds.includes('string') && kinds.includes('double')) {
    return "write an amount as `quantity('400Mi')`, and a number without quotes";
  }
  if (kinds.includes('string') && kinds.length > 1)
    return 'write `int(...)` or `string(...)` around one';
  return undefined;
};

/** Where figures or an object were written instead of one of their fields. */
const wholeObject = (given: readonly Schema[]): string | undefined => {
  const whole = given.find((each) => each.kind === 'object');
  const [first] = whole?.kind === 'object' && given.length > 1 ? Object.keys(whole.fields) : [];
  return first === undefined ? undefined : `write one of its fields, such as \`a.${first}\``;
};

/** Says why a function or an operator cannot take what it is given, and what to write instead. */
export const wrongArguments = (name: string, given: readonly Schema[]): string => {
  const kinds: readonly string[] = given.map(({ kind }) => kind);
  const taken = given.length === 0 ? 'nothing' : given.map(nameOf).join(' and ');
  const remedy = taken.includes('quantity')
    ? 'write `quantity(...)` around each amount'
    : kinds.includes('null')
      ? 'a field is never null: use `has(a.b)`'
      : (wholeObject(given) ?? arithmetic(name, kinds));
  const refusal = `\`${shownName(name)}\` cannot take ${taken}`;
  return remedy === undefined ? refusal : `${refusal}: ${remedy}`;
};
