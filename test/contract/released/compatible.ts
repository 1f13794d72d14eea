// SPDX-License-Identifier: Apache-2.0
/** Compares the schema of a released version with today's: what would break objects or programs. */
import { isDeepStrictEqual } from 'node:util';
import type { StructuralSchema } from '../../../src/api/structural-schema.ts';

/** Limits that may widen only: 1 for those that may grow, -1 for those that may shrink. */
const LIMITS = {
  maximum: 1,
  maxLength: 1,
  maxItems: 1,
  maxProperties: 1,
  minimum: -1,
  minLength: -1,
  minItems: -1,
} as const;

const SAME = [
  'type',
  'format',
  'default',
  'x-kubernetes-int-or-string',
  'x-kubernetes-list-type',
  'x-kubernetes-list-map-keys',
] as const;

/** A list of words is a limit of their length. */
const limitsOf = (schema: StructuralSchema): StructuralSchema => {
  const lengths = schema.enum?.map((word) => String(word).length);
  return lengths === undefined
    ? schema
    : { ...schema, minLength: Math.min(...lengths), maxLength: Math.max(...lengths) };
};

const fitsPattern = (before: StructuralSchema, { pattern }: StructuralSchema): boolean =>
  pattern === undefined ||
  pattern === before.pattern ||
  before.enum?.every((word) => new RegExp(pattern).test(String(word))) === true;

/** A field that had to be written never takes a default that it has since. */
const fieldNow = (
  before: StructuralSchema,
  now: StructuralSchema,
  name: string,
): StructuralSchema | undefined => {
  const field = now.properties?.[name];
  const wasWritten =
    before.required?.includes(name) === true && before.properties?.[name]?.default === undefined;
  return field !== undefined && wasWritten ? { ...field, default: undefined } : field;
};

const narrowed = (before: StructuralSchema, now: StructuralSchema): readonly string[] =>
  Object.entries(LIMITS).flatMap(([name, direction]) => {
    const [was = Infinity * direction, is = Infinity * direction] = [limitsOf(before), now].map(
      (schema) => schema[name as keyof typeof LIMITS],
    );
    return (is - was) * direction < 0 ? [`${name} was ${was} and is ${is}`] : [];
  });

const changed = (before: StructuralSchema, now: StructuralSchema): readonly string[] => [
  ...SAME.filter((key) => !isDeepStrictEqual(before[key], now[key])).map((key) => `another ${key}`),
  ...narrowed(before, now),
  ...(fitsPattern(before, now) ? [] : ['another pattern']),
  ...(now.enum === undefined ? [] : (before.enum ?? [])).flatMap((value) =>
    now.enum?.includes(value) ? [] : [`no value ${value}`],
  ),
  ...(now.required ?? []).flatMap((name) =>
    before.required?.includes(name) ? [] : [`${name} is required`],
  ),
  // A default for what old objects do not have would appear in them.
  ...Object.entries(now.properties ?? {}).flatMap(([name, { default: filledIn }]) =>
    filledIn === undefined || before.properties?.[name] !== undefined
      ? []
      : [`${name} is filled in`],
  ),
];

/** Says what of a released schema is gone or narrower, each with its place. */
export const incompatibilities = (
  before: StructuralSchema,
  now: StructuralSchema | undefined,
  path: string,
): readonly string[] => {
  if (now === undefined) return [`${path}: gone`];
  const below: (readonly [string, StructuralSchema | undefined, StructuralSchema | undefined])[] = [
    ...Object.entries(before.properties ?? {}).map(
      ([name, field]) => [`.${name}`, field, fieldNow(before, now, name)] as const,
    ),
    ['[]', before.items, now.items],
    ['.*', before.additionalProperties, now.additionalProperties],
  ];
  return [
    ...changed(before, now).map((each) => `${path}: ${each}`),
    ...below.flatMap(([step, was, is]) =>
      was === undefined ? [] : incompatibilities(was, is, `${path}${step}`),
    ),
  ];
};
