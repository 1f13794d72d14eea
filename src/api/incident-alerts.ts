// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { atomicList } from './rule.ts';
import { objectNameSchema } from './scalars.ts';

export const MAX_ALERTS = 8;

export const incidentAlertsSchema = atomicList(
  z.object({
    name: z.string().max(253).describe('The name of the alert.'),
    workload: objectNameSchema.describe('The workload that it is about.'),
  }),
  { max: MAX_ALERTS },
).describe('The alerts of triggers with `reportOnly` that have fired during this Incident.');
