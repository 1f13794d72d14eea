// SPDX-License-Identifier: Apache-2.0
/**
 * The format of what is saved: one line of JSON for each workload, and one for the memory of each container. A line needs
 * no other, so any that do not fit can be left out. A change that older versions would misread needs a new
 * `FORMAT` in `checkpoint/format.ts`; fields that they do not know are ignored.
 */
import { z } from 'zod';
import { amount, text } from '../core/saved-schemas.ts';
import { isMeasure, type Measure } from '../signals/signals.ts';

const timeMs = z.number().min(0).max(8.64e15);
const index = z.int().min(0);
const list = <T extends z.ZodType>(item: T, most = 2_048) => z.array(item).max(most);

const party = z.object({
  key: text,
  name: text,
  namespace: text.optional(),
  saidBy: z.string().optional(),
  workload: z
    .object({ apiVersion: text, kind: text, namespace: text, name: text, uid: text })
    .nullable(),
  isDatabase: z.boolean(),
  isTraced: z.boolean(),
  seenMs: timeMs,
  names: list(z.string()),
});

const signal = z.object({
  measure: z.custom<Measure>(isMeasure),
  step: text.optional(),
  callee: index.optional(),
  goodStart: amount.optional(),
  usual: z.object({ count: amount, odd: amount }).refine(({ count, odd }) => odd <= count),
  values: list(z.number()),
  distanceMs: amount.min(1),
  onsetMs: timeMs.optional(),
});

const step = z.object({
  seen: amount,
  times: amount,
  repetitions: list(z.enum(['repeated', 'fanned']), 2),
});

const operation = z.object({
  name: text,
  seenMs: timeMs,
  signals: list(signal),
  form: z.object({ requests: amount, steps: list(z.tuple([text, step])) }),
  callees: list(z.tuple([text, index])),
  answerers: list(index),
});

const pattern = z.object({
  level: z.enum(['info', 'warning', 'error']),
  name: text,
  words: list(text, 64),
  firstMs: timeMs,
  toMs: timeMs,
  onsetMs: timeMs.optional(),
  usualTimes: amount,
});

const flows = z.object({
  parties: list(party),
  operations: list(operation),
  logs: z
    .object({
      slots: amount,
      sinceMs: timeMs,
      newestMs: timeMs,
      hasLogged: z.boolean(),
      patterns: list(pattern, 256),
    })
    .optional(),
  changes: list(z.object({ kind: z.enum(['Configuration', 'Scaling']), atMs: timeMs, text }), 64),
  basis: text.optional(),
});

const templates = z.object({
  rollout: z.object({ template: text, former: text, sinceMs: timeMs, isReturn: z.boolean() }),
  known: list(text),
});

const buckets = z.object({
  quantity: text,
  startMs: timeMs,
  stepMs: amount.min(1),
  columns: list(list(z.int().nullable()), 5),
});

/** One line. */
export const entrySchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('workload'),
    /** Empty for a service whose pods are not known. */
    uid: text,
    templates: templates.optional(),
    flows: flows.optional(),
    /** By the question of their shard; each checks its own data. */
    detectors: list(z.tuple([text, z.unknown()])),
  }),
  z.object({
    kind: z.literal('container'),
    podUid: text,
    container: text,
    startedMs: timeMs,
    windows: list(buckets, 64),
  }),
]);

/** See {@link entrySchema}. */
export type Entry = z.output<typeof entrySchema>;

/** No baseline is sure of more than three digits, which take a quarter of the room. The share of a volume needs four. */
const rounded = (_: string, value: unknown): unknown => {
  if (typeof value !== 'number' || Number.isInteger(value)) return value;
  return Math.abs(value) >= 100
    ? Math.round(value)
    : Number(value.toPrecision(Math.abs(value) < 1 ? 4 : 3));
};

/** Writes one line. */
export const lineOf = (entry: {
  readonly kind: Entry['kind'];
  readonly [field: string]: unknown;
}): string => `${JSON.stringify(entry, entry.kind === 'workload' ? rounded : undefined)}\n`;
