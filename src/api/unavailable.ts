// SPDX-License-Identifier: Apache-2.0
/** The trigger `unavailable`, and what it adds to an Incident. */
import { z } from 'zod';
import { OUTAGE_TITLES, UNAVAILABLE } from '../base/domain/evidence/outage.ts';
import { atomicList } from './rule.ts';
import { durationFrom, timeSchema } from './scalars.ts';

export const UNAVAILABLE_DEFAULTS = { after: '1m', afterChange: '10s', nodeWithin: '10m' } as const;

export const OUTAGE_LIMITS = { message: 448, nodes: 16, replicas: 32 } as const;

/** The control loop evaluates it, because the analysis knows no workload that has no pod. */
export const unavailable = {
  id: UNAVAILABLE,
  params: z
    .object({
      after: durationFrom('10s', '24h')
        .optional()
        .describe(
          `How long a replica may be missing, in addition to the time that it needs to start. Defaults to ${UNAVAILABLE_DEFAULTS.after}.`,
        ),
      afterChange: durationFrom('10s', '24h')
        .optional()
        .describe(
          `Shortens \`after\` if no request can reach a workload that served until a change. A start that the manifest explains, as with the strategy Recreate or a startup probe, still gets its time. Defaults to ${UNAVAILABLE_DEFAULTS.afterChange}, unless you set \`after\` or a rule names the trigger.`,
        ),
      nodeWithin: durationFrom('10s', '24h')
        .optional()
        .describe(
          `How long a pod may wait for a node, if a node autoscaler has announced one, or if other replicas are Ready and one more node would help. Defaults to ${UNAVAILABLE_DEFAULTS.nodeWithin}.`,
        ),
      platform: z
        .boolean()
        .optional()
        .describe('No effect. Faults of the platform are always reported.'),
      shifts: z
        .boolean()
        .optional()
        .describe('No effect. Shifts to 3xx or 4xx are always reported.'),
    })
    .describe(
      'Watches for workloads that lack Ready replicas, or whose Service no longer leads to them, and for Jobs that fail, hang or do not start. It also reports faults of the platform, and good responses that turn into 3xx or 4xx. Most of this needs no telemetry. It leads only to a `revert`, or to a request to restart the one pod that is no longer Ready.',
    ),
} as const;

const name = z.string().max(253);
const percent = z.int32().min(0).max(100);

/** Schema of `Incident.status.outage`. */
export const incidentOutageSchema = z.object({
  workload: name.describe('The unavailable workload.'),
  reason: z
    .string()
    .max(63)
    .describe(`One of ${Object.keys(OUTAGE_TITLES).join(', ')}.`),
  message: z.string().max(OUTAGE_LIMITS.message).describe('What Kubernetes says.'),
  parts: z
    .object({
      fact: z.string().max(OUTAGE_LIMITS.message).describe('What has happened.'),
      quote: z
        .string()
        .max(OUTAGE_LIMITS.message)
        .describe('The message of the Event or the container.'),
    })
    .optional()
    .describe('The message in two, if it ends with a quote.'),
  ready: z.int32().min(0).describe('Replicas that are Ready and do not keep crashing.'),
  desired: z
    .int32()
    .min(0)
    .describe('Replicas that the workload asks for; 0 for a CronJob or a Job.'),
  replicas: atomicList(
    z.object({
      time: timeSchema.describe('When the operator first saw these numbers.'),
      ready: z.int32().min(0).describe('Ready replicas.'),
      desired: z.int32().min(0).describe('Desired replicas.'),
    }),
    { max: OUTAGE_LIMITS.replicas },
  )
    .optional()
    .describe('The latest changes of `ready` and `desired`, oldest first, including the recovery.'),
  nodes: atomicList(name, { max: OUTAGE_LIMITS.nodes }).describe('Nodes of the affected pods.'),
  causedBy: z
    .object({
      kind: z.string().max(63).describe('Kind of the object.'),
      name: name.describe('Name of the object.'),
      shared: z
        .boolean()
        .describe("Its Incident is in the operator's namespace, and not in this one."),
    })
    .optional()
    .describe('The object whose fault explains this one, such as a Node.'),
  service: name.optional().describe('The Service that no longer leads to the pods.'),
  shift: z
    .object({
      status: z.int32().min(0).describe('The HTTP status that has risen most.'),
      formerPercent: percent.describe('Good responses among all, before the shift.'),
      percent: percent.describe('Good responses among all, when the shift was found.'),
      submissions: z
        .string()
        .max(63)
        .optional()
        .describe('`Continue` or `Ended`: the responses with status 202, if they were usual.'),
      corroboration: z
        .string()
        .max(OUTAGE_LIMITS.message)
        .optional()
        .describe('The change or clue that points to a fault too. Without one, nobody is paged.'),
    })
    .optional()
    .describe('For `ResponsesShifted`: the good responses that have turned into others.'),
});

/** `Incident.status.outage`. */
export type IncidentOutage = z.output<typeof incidentOutageSchema>;
