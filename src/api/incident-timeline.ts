// SPDX-License-Identifier: Apache-2.0
/** The values that led to the violation of a temporal rule, as an Incident keeps them. */
import { z } from 'zod';
import { timeText, type UnixMs } from '../base/domain/runtime/clock.ts';
import { atomicList } from './rule.ts';
import { timeSchema } from './scalars.ts';

/** Entries up to and including the violation. One more is added when the rule holds again. */
export const MAX_TIMELINE = 12;

const MAX_VALUES = 256;

/** The most memory that an entry takes. */
export const TIMELINE_ENTRY_BYTES = 2 * MAX_VALUES + 128;

const entrySchema = z.object({
  time: timeSchema.describe('When the values were observed.'),
  values: z.string().max(MAX_VALUES).describe('What changed, with the values.'),
});

/** Schema of `Incident.status.timeline`. */
export const incidentTimelineSchema = atomicList(entrySchema, { max: MAX_TIMELINE + 1 }).describe(
  'For a temporal InvariantSpec: the last changes of its conditions before the violation, the violation, and its end.',
);

/** One entry of `Incident.status.timeline`. */
export type TimelineEntry = z.output<typeof entrySchema>;

/** Makes an entry. Its text is copied, because a slice would keep the whole text in memory. */
export const timelineEntry = (atMs: UnixMs, values: string): TimelineEntry => ({
  time: timeText(atMs),
  values: structuredClone(values.slice(0, MAX_VALUES)),
});
