// SPDX-License-Identifier: Apache-2.0
/** TrackRecord: the totals of one namespace, which outlive its Incidents and HealingActions. */
import { z } from 'zod';
import {
  type Counts,
  INCIDENT_COUNTERS,
  REMEDY_COUNTERS,
} from '../base/domain/actions/track-record.ts';
import { atomicList } from './rule.ts';
import { GROUP, type ObjectMeta, timeSchema, VERSION } from './scalars.ts';

export const TRACK_RECORDS = { group: GROUP, version: VERSION, resource: 'trackrecords' } as const;
export const TRACK_RECORD_NAME = 'homeostat';

/** Beyond `named` daily rows, there is at most one more for each day and action. */
export const ROW_LIMITS = { recent: 200, named: 200, days: 1_200 } as const;

export const MAX_SUBJECT = 320;
export const MAX_REASONS = 64;

const totalsSchema = <K extends string>(counters: Readonly<Record<K, string>>, subject: string) => {
  const fields = Object.entries<string>(counters).map(([name, text]) => [
    name,
    z.int().min(0).optional().describe(text),
  ]);
  const row = z.object({
    time: timeSchema.describe('When it ended, or the start of the day in UTC.'),
    subject: z
      .string()
      .max(MAX_SUBJECT)
      .describe(`Kind and name of the ${subject}. Empty if dropped for lack of space.`),
    action: z.string().max(63).optional().describe('The remedy, in `remedies`.'),
    reasons: atomicList(z.string().max(63), { max: MAX_REASONS })
      .optional()
      .describe(
        'In `remedies`, the named reasons to ask, also those that were waived. Missing if there were none, they were not recorded, or `subject` is empty.',
      ),
    counts: z
      .object(Object.fromEntries(fields))
      .describe('The counters that are not zero.') as z.ZodType as z.ZodType<Counts<K>>,
  });
  return z.object({
    recent: atomicList(
      row.extend({ id: z.string().max(32).describe('Identifies what was counted.') }),
      { max: ROW_LIMITS.recent },
    ).describe('The newest, one by one, so that none is counted twice.'),
    days: atomicList(row, { max: ROW_LIMITS.days }).describe('The earlier ones, added up by day.'),
    addedUntil: timeSchema.optional().describe('What ended until this time is in `days`.'),
  });
};

export type Totals<K extends string> = z.output<ReturnType<typeof totalsSchema<K>>>;
export type Row<K extends string> = Totals<K>['days'][number];
export type Entry<K extends string> = Totals<K>['recent'][number];

export const trackRecordSpecSchema = z.object({});

export const trackRecordStatusSchema = z.object({
  remedies: totalsSchema(
    REMEDY_COUNTERS,
    'policy, followed by the step if that is a rule, or by `Proposals` for what models have chosen',
  )
    .optional()
    .describe('What came of the HealingActions.'),
  incidents: totalsSchema(INCIDENT_COUNTERS, 'workload')
    .optional()
    .describe('How the Incidents ended.'),
});

export type TrackRecordStatus = z.output<typeof trackRecordStatusSchema>;

export interface TrackRecord {
  readonly metadata: ObjectMeta;
  readonly status: TrackRecordStatus;
}
