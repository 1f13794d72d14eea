// SPDX-License-Identifier: Apache-2.0
/** Schemas of saved state that several detectors share. Restored data comes from outside the process. */
import { z } from 'zod';
import { MAX_FAULT_KEY } from '../../base/domain/diagnosis/open-fault.ts';

/** A count, a duration or a time. */
export const amount = z.number().min(0).max(Number.MAX_SAFE_INTEGER);
/** A name, a statement or a message. */
export const text = z.string().max(8_192);

export const timeMs = z.number().min(0).max(8.64e15);
export const list = <T extends z.ZodType>(item: T, max = 2_048) => z.array(item).max(max);

/** See `SavedBaseline`. */
export const baselineSchema = z.object({
  timeMs: amount,
  recent: z.array(amount).max(1_024),
  days: z.array(z.tuple([z.int(), z.array(z.number().nullable()).max(1_024)])).max(64),
});

/** See `SavedTally`. */
export const tallySchema = z.object({
  samples: amount,
  calls: amount,
  errors: amount,
  tellsErrors: z.boolean(),
  durations: z.array(z.tuple([z.int().min(0).max(65_535), amount])).max(4_096),
  meanMs: amount.optional(),
});

/** See `RecordedFault`. */
export const faultSchema = z.object({
  sinceMs: timeMs,
  classification: z.string().max(63),
  summary: text,
  measures: z.record(z.string().max(64), z.number()),
  key: z.string().max(MAX_FAULT_KEY).optional(),
});
