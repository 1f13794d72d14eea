// SPDX-License-Identifier: Apache-2.0
/**
 * Objects of ours from a file of a person: the object with its defaults, or everything that is wrong
 * with it, each with its place and a sentence. The verdict is that of `kubectl apply`: nulls are
 * dropped first, and an unknown field is a mistake.
 */
import { z } from 'zod';
import { isRecord } from '../base/domain/runtime/json.ts';
import { oncePer } from '../base/domain/runtime/once-per.ts';
import { structuralSchema } from './crd-schema.ts';
import { type HealingPolicy, healingPolicyStatusSchema } from './healing-policy.ts';
import { API_VERSION, type ObjectMeta, objectNameSchema } from './scalars.ts';
import type { StructuralSchema } from './structural-schema.ts';

/** One thing that is wrong with an object. */
export interface ParseProblem {
  /** Place as the API server writes it, for example `spec.targets[0].name`. */
  readonly path: string;
  /** What must be, for example `must be one of Observe, DryRun, Auto, not "Always"`. */
  readonly message: string;
}

/** An object, or what is wrong with it. */
export type Parsed<T> =
  | { readonly kind: 'ok'; readonly value: T }
  | { readonly kind: 'problems'; readonly problems: readonly [ParseProblem, ...ParseProblem[]] };

/** Writes a problem as one sentence: `spec.mode` must be ... */
export const problemText = ({ path, message }: ParseProblem): string =>
  `\`${path}\`${message.startsWith('`') ? ': ' : ' '}${message}`;

const MAX_QUOTED = 64;

const quoted = (value: unknown): string => {
  const text = JSON.stringify(value) ?? String(value);
  return text.length > MAX_QUOTED ? `${text.slice(0, MAX_QUOTED)}...` : text;
};

const NOUNS: Readonly<Record<string, string>> = { string: 'characters', array: 'items' };

const amount = (origin: string, limit: number | bigint): string =>
  NOUNS[origin] === undefined ? String(limit) : `${limit} ${NOUNS[origin]}`;

/** Says what zod has no own sentence for; schemas with a message of their own come first. */
const sentence = (issue: z.core.$ZodRawIssue): string => {
  switch (issue.code) {
    case 'invalid_type':
      return issue.input === undefined
        ? 'is required'
        : `must be of type ${issue.expected}, not ${quoted(issue.input)}`;
    case 'invalid_value':
      return issue.input === undefined
        ? 'is required'
        : `must be one of ${issue.values.join(', ')}, not ${quoted(issue.input)}`;
    case 'too_small':
      return `must ${NOUNS[issue.origin] === undefined ? 'be' : 'have'} at least ${amount(issue.origin, issue.minimum)}`;
    case 'too_big':
      return `must ${NOUNS[issue.origin] === undefined ? 'be' : 'have'} at most ${amount(issue.origin, issue.maximum)}`;
    case 'invalid_format':
      return `must match ${issue.pattern ?? issue.format}, not ${quoted(issue.input)}`;
    case 'invalid_key':
      return 'must have shorter keys';
    default:
      return `is not valid: ${quoted(issue.input)}`;
  }
};

const pathText = (path: readonly PropertyKey[]): string =>
  path.reduce<string>(
    (text, step) =>
      typeof step === 'number'
        ? `${text}[${step}]`
        : text === ''
          ? String(step)
          : `${text}.${String(step)}`,
    '',
  );

/** Drops properties that are null, as the API server does before it fills in defaults. */
const withoutNulls = (value: unknown): unknown => {
  if (Array.isArray(value)) return value.map(withoutNulls);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([, each]) => each !== null)
      .map(([key, each]) => [key, withoutNulls(each)]),
  );
};

/** The fields of a schema; worked out once. */
const structureOf = oncePer(
  (schema: z.ZodType): StructuralSchema => structuralSchema(schema, 'spec'),
);

/** What to write instead, where an unknown field usually asks for something that the object cannot do. */
const INSTEAD: Readonly<Record<string, string>> = {
  newLogPattern: 'to match a text, write the trigger `logText: { contains: TEXT }`',
  addReplicas:
    'added replicas are always removed when the triggers end, so to keep them, scale with a `runbook`',
};

/** Finds fields that the schema does not have: the API server would drop them without a word. */
const unknownFields = (
  value: unknown,
  schema: StructuralSchema | undefined,
  path: string,
): readonly ParseProblem[] => {
  if (schema === undefined) return [];
  if (Array.isArray(value)) {
    return value.flatMap((each, i) => unknownFields(each, schema.items, `${path}[${i}]`));
  }
  const { properties } = schema;
  if (!isRecord(value) || properties === undefined) return [];
  const instead = INSTEAD[path.split('.').at(-1) ?? ''];
  const names = Object.keys(properties).join(', ') + (instead ? `; ${instead}` : '');
  return Object.entries(value).flatMap(([name, each]) =>
    Object.hasOwn(properties, name)
      ? unknownFields(each, properties[name], `${path}.${name}`)
      : [{ path: `${path}.${name}`, message: `is not a known field: expected one of ${names}` }],
  );
};

const textMap = z.record(z.string(), z.string());

const metadataSchema = z.object({
  name: objectNameSchema,
  namespace: z.string().default('default'),
  uid: z.string().default(''),
  resourceVersion: z.string().default(''),
  generation: z.number().default(0),
  creationTimestamp: z.string().default(''),
  deletionTimestamp: z.string().optional(),
  labels: textMap.optional(),
  annotations: textMap.optional(),
});

/** Fields that are undefined are left out: with exact optional properties that differs from absent. */
const compact = <T extends object>(value: T) =>
  Object.fromEntries(Object.entries(value).filter(([, each]) => each !== undefined)) as T;

/** An object of ours, its defaults filled in. */
export interface ParsedObject<Spec> {
  readonly metadata: ObjectMeta;
  readonly spec: Spec;
  readonly status?: unknown;
}

/**
 * Reads an object from a file, which lacks what the server would set (uid, versions): that is left empty.
 * @param specSchema with everything that it may name
 */
export const parseObject = <Spec>(
  raw: unknown,
  kind: string,
  specSchema: z.ZodType<Spec>,
): Parsed<ParsedObject<Spec>> => {
  const schema = z.object({
    apiVersion: z.literal(API_VERSION),
    kind: z.literal(kind),
    metadata: metadataSchema,
    spec: specSchema,
    status: z.unknown().optional(),
  });
  const written = withoutNulls(raw);
  const parsed = schema.safeParse(written, { error: sentence });
  const spec = isRecord(written) ? written['spec'] : undefined;
  const [first, ...rest] = [
    ...unknownFields(spec, structureOf(specSchema), 'spec'),
    ...(parsed.error?.issues ?? []).map(({ path, message }) => ({
      path: pathText(path) || 'the object',
      message,
    })),
  ];
  if (!parsed.success || first !== undefined) {
    return { kind: 'problems', problems: [first as ParseProblem, ...rest] };
  }
  const { metadata, spec: filledIn, status } = parsed.data;
  return {
    kind: 'ok',
    value: { metadata: compact(metadata) as ObjectMeta, spec: filledIn as Spec, status },
  };
};

/** Reads a HealingPolicy as {@link parseObject} does. A status that cannot be read is left out: it is a view. */
export const parseHealingPolicy = (
  raw: unknown,
  specSchema: z.ZodType<HealingPolicy['spec']>,
): Parsed<HealingPolicy> => {
  const parsed = parseObject(raw, 'HealingPolicy', specSchema);
  if (parsed.kind === 'problems') return parsed;
  const { metadata, spec, status: said } = parsed.value;
  const status = healingPolicyStatusSchema.safeParse(said);
  return {
    kind: 'ok',
    value: { metadata, spec, ...(status.success ? { status: status.data } : {}) },
  };
};
