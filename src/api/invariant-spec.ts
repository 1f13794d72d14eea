// SPDX-License-Identifier: Apache-2.0
/**
 * InvariantSpec: what must hold of workloads, whoever changes them. It is watched, and no action may make it
 * worse. A field stands here only when something reads it and a test fails when it is ignored.
 */
import { z } from 'zod';
import type { WorkloadFacts } from '../base/domain/actions/healing.ts';
import { type Choosable, type Chosen, choiceFields, chosenField, exactlyOne } from './choice.ts';
import { atomicList, listBy, ruled, setOf } from './rule.ts';
import {
  conditionsSchema,
  durationSchema,
  type ObjectMeta,
  objectNameSchema,
  observedGenerationSchema,
  timeSchema,
} from './scalars.ts';
import { isSelected, selectionFields, selectionRule } from './workload-selection.ts';

/** What an invariant is for. */
export const ENFORCEMENTS = ['Monitor', 'Gate', 'Both'] as const;

/** Characters of the `tests` of a CEL rule, as JSON. The API server cannot limit `given`, which has no schema. */
export const MAX_TESTS_LENGTH = 32_768;

/** Far above any real test, and below what overflows the stack of a copy or a comparison. */
export const MAX_TESTS_DEPTH = 500;

const isDeeperThan = (value: unknown, levels: number): boolean =>
  typeof value === 'object' &&
  value !== null &&
  (levels === 0 || Object.values(value).some((each) => isDeeperThan(each, levels - 1)));

/** Tells whether `tests` exceed the length, or are nested too deeply to be kept. */
export const areTooLong = (tests: unknown): boolean =>
  isDeeperThan(tests, MAX_TESTS_DEPTH) || JSON.stringify(tests ?? []).length > MAX_TESTS_LENGTH;

const exceptionSchema = z.object({
  names: setOf(objectNameSchema, { min: 1, max: 32 }).describe('Names of workloads to exclude.'),
  until: timeSchema.describe(
    'When the exception expires, such as 2026-06-01T12:00:00Z. Every exception must expire.',
  ),
  reason: z.string().min(1).max(256).describe('Why the exception exists.'),
});

const settings = {
  description: z.string().max(1024).optional().describe('Human-readable purpose of the invariant.'),
  target: ruled(z.object(selectionFields), selectionRule).describe(
    'Workloads in the same namespace, each evaluated separately.',
  ),
  enforcement: z
    .enum(ENFORCEMENTS)
    .default('Both')
    .describe(
      'Monitor: violations are reported. Gate: actions that would make the invariant worse are blocked. Both: Monitor and Gate. `temporal`, `recoversWithin` and `availabilitySLO` never block an action.',
    ),
  for: durationSchema
    .default('0s')
    .describe('How long the invariant must be false before a violation is reported.'),
  onUnknown: z
    .enum(['Block', 'Allow'])
    .default('Block')
    .describe(
      'What the gate does when data is missing. Block: the action is blocked. Allow: the invariant does not block it.',
    ),
  exceptions: atomicList(exceptionSchema, { max: 16 })
    .optional()
    .describe('Workloads that are temporarily exempt.'),
};

/**
 * Builds the schema of `InvariantSpec.spec`, with a field for each template. They come in as an argument, because
 * `api` must not import `plan`.
 */
export const invariantSpecSchema = (templates: readonly Choosable[]) => {
  const fields: Record<string, z.ZodType> = { ...choiceFields(templates) };
  return exactlyOne(z.object({ ...settings, ...fields }), 'invariant', Object.keys(fields));
};

/** A spec that the API server has taken: whatever template it names, it can be read. */
export const storedInvariantSpecSchema = z.looseObject(settings);

/** `InvariantSpec.spec` with every default filled in; {@link invariantOf} says what must hold. */
export type InvariantSpecFields = z.output<typeof storedInvariantSpecSchema>;

/** Schema of `InvariantSpec.status`. */
export const invariantStatusSchema = z.object({
  observedGeneration: observedGenerationSchema,
  conditions: conditionsSchema
    .optional()
    .describe(
      'The `Holds` condition gives the result, when it last changed, and a counterexample. `Ready` only says whether the spec is valid.',
    ),
  workloads: listBy(
    'workload',
    z.object({
      workload: z.string().max(320).describe('Kind and name of the workload.'),
      verdict: z
        .enum(['False', 'Unknown'])
        .describe('False: the invariant is violated. Unknown: data is missing.'),
      since: timeSchema.describe('When the result last changed.'),
      values: z.string().max(1024).describe('What was observed, with the values.'),
    }),
    { max: 50 },
  )
    .optional()
    .describe('Workloads for which the invariant is violated or unknown.'),
});

/** `InvariantSpec.status`. */
export type InvariantStatus = z.output<typeof invariantStatusSchema>;

/** An InvariantSpec as read from the API server, defaults filled in. */
export interface InvariantSpec {
  readonly metadata: ObjectMeta;
  readonly spec: InvariantSpecFields;
  readonly status?: InvariantStatus;
}

/** The template that an invariant names, with its parameters: only the template reads them. */
export const invariantOf = (spec: InvariantSpecFields): Chosen => {
  const fields = Object.entries(spec).filter(([name]) => !Object.hasOwn(settings, name));
  const { field, params } = chosenField(Object.fromEntries(fields));
  return { type: `${field.charAt(0).toUpperCase()}${field.slice(1)}`, params };
};

/** The exception that holds for a workload now; `undefined`: none does. */
export const exceptionFor = (
  { exceptions = [] }: InvariantSpecFields,
  { ref }: Pick<WorkloadFacts, 'ref'>,
  nowMs: number,
): { readonly until: string; readonly reason: string } | undefined =>
  exceptions.find(({ names, until }) => names.includes(ref.name) && nowMs < Date.parse(until));

/** Tells whether an invariant is about a workload, exceptions or not. */
export const isAbout = (
  { metadata, spec }: Pick<InvariantSpec, 'metadata' | 'spec'>,
  workload: Pick<WorkloadFacts, 'ref' | 'labels'>,
): boolean => workload.ref.namespace === metadata.namespace && isSelected(spec.target, workload);
