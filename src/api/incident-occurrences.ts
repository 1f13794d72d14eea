// SPDX-License-Identifier: Apache-2.0
/** What has happened in the course of a problem, and the bookkeeping that lets any leader go on counting. */
import { z } from 'zod';
import { atomicList } from './rule.ts';
import { nameSchema, objectNameSchema, timeSchema, uidSchema } from './scalars.ts';

/** Lengths of the lists. */
export const OCCURRENCE_LIMITS = { containers: 256, podNames: 10 } as const;

const counter = (description: string) => z.int32().min(0).describe(description);

const countedSchema = z.object({
  podUid: uidSchema.describe('UID of the pod.'),
  name: nameSchema.describe('Name of the container.'),
  ends: counter('Its terminations that are counted, or that came before the Incident.'),
  run: counter('Restart count of its last run in which the problem showed.').optional(),
  wasKilled: z.boolean().optional().describe('One of the counted terminations was an OOM kill.'),
  isReplaced: z.boolean().optional().describe('Its replacement is counted.'),
});

/** One entry of `Incident.status.occurrences.containers`. */
export type CountedContainer = z.output<typeof countedSchema>;

/** Schema of `Incident.status.occurrences`. */
export const occurrencesSchema = z.object({
  count: counter(
    'How often the problem has occurred: container runs that leaked, or periods with symptoms.',
  ),
  pods: counter('Pods in which the problem has shown.'),
  oomKills: counter('Containers that were OOM-killed.'),
  crashes: counter('Containers that terminated for another reason.'),
  replacements: counter('Pods that Homeostat has replaced.'),
  replacementsAfterKill: counter(
    'Of these, the pods whose container was OOM-killed before the replacement was done.',
  ),
  lastKilledAt: timeSchema.optional().describe('When a container was last OOM-killed.'),
  lastSeenAt: timeSchema.describe('When the problem was last observed, to within five minutes.'),
  lastOccurredAt: timeSchema.optional().describe('When `count` was last raised.'),
  podNames: atomicList(objectNameSchema, { max: OCCURRENCE_LIMITS.podNames })
    .optional()
    .describe('The newest pods in which the problem has shown.'),
  template: z
    .string()
    .max(128)
    .optional()
    .describe(
      'Hash of the pod template with the problem. A recurrence with it reopens the Incident.',
    ),
  removedBy: z
    .enum(['Homeostat', 'Other'])
    .optional()
    .describe('Who removed the last pod with the problem that is gone.'),
  containers: atomicList(countedSchema, { max: OCCURRENCE_LIMITS.containers })
    .optional()
    .describe('Bookkeeping: how far each existing container is counted.'),
});

/** `Incident.status.occurrences`. */
export type Occurrences = z.output<typeof occurrencesSchema>;
