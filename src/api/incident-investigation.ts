// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { timeSchema } from './scalars.ts';

export const INVESTIGATION_LIMITS = {
  errors: 6,
  probes: 4,
  claims: 2,
  dependencies: 12,
  workers: 3,
  checked: 14,
  name: 253,
  line: 400,
} as const;
const MAX = INVESTIGATION_LIMITS;

const ATOMIC = { 'x-kubernetes-list-type': 'atomic' } as const;

const name = z.string().max(MAX.name);
/** No enum, so that a stored value stays readable when it is no longer used. */
const word = z.string().max(63);
const workload = z.string().max(320).describe('The workload, as `KIND/NAME`.');
const count = z.int().min(0);

const errorSchema = z.object({
  workload,
  container: word.describe('The container that logged it.'),
  errorClass: word.optional().describe('The class of the error, if it has one.'),
  line: z
    .string()
    .max(MAX.line)
    .optional()
    .describe(
      'The error, without its data. Missing with `homeostat.dev/no-log-quotes`. Clients can influence it.',
    ),
  history: word.describe(
    '`New`, `MoreFrequent`, or `Unknown` if the logs do not reach back far enough.',
  ),
  pods: z.array(name).max(5).meta(ATOMIC).describe('The pods that logged it.'),
  continues: z
    .boolean()
    .describe('Whether it was repeated up to the last read, or ended a container.'),
  cleanPods: count.describe('How many replicas were read and did not log it.'),
});

const probeSchema = z.object({
  workload,
  probe: word.describe('`Readiness`, `Liveness` or `Startup`.'),
  result: word.describe('`Status`, `Redirect`, `Timeout`, `Refused` or `Failed`.'),
  status: count.optional().describe('The HTTP status of the response.'),
  output: z.string().max(MAX.line).optional().describe('What a failed command printed; masked.'),
});

const claimSchema = z.object({ workload, name: name.describe('The PersistentVolumeClaim.') });

const dependencySchema = z.object({
  workload,
  host: name.describe('The Service or host that it depends on.'),
  server: workload.optional().describe('The workload behind that, as `KIND/NAME`.'),
  sources: z
    .array(
      z.object({
        type: word.describe('`Setting`, `Error`, `Secret`, `Release` or `Port`.'),
        name: name.describe('The setting, host, Secret, Helm release or port.'),
      }),
    )
    .max(5)
    .meta(ATOMIC)
    .describe('What shows the dependency, the strongest first.'),
  state: word.describe('`Ready`, `Degraded`, `Down`, `Stopped`, `Missing` or `Outside`.'),
  earlierState: word.optional().describe('Its state earlier in the fault, if it is Ready again.'),
  restartedAt: timeSchema.optional().describe('A start of its containers near the fault.'),
  changedAt: timeSchema.optional().describe('Its last change near the fault.'),
});

const workerSchema = z.object({
  workload,
  state: word.describe(
    '`Stopped`, `Slowed`, `Busy`, `Paused`, `Fails`, `Down`, `Working` or `Unknown`. Without waiting work, none of these is a fault.',
  ),
  errorClass: word.optional().describe('The class of the error that it repeats, if that has one.'),
  line: z
    .string()
    .max(MAX.line)
    .optional()
    .describe('That error, without its data. Missing with `homeostat.dev/no-log-quotes`.'),
});

const checkedSchema = z.object({
  workload,
  what: word.describe('`Logs` or `Events`.'),
  result: word.describe('`Read`, `Pending`, `Disabled`, `Forbidden` or `Failed`.'),
  pods: count.describe('How many pods were read.'),
});

export const investigationSchema = z
  .object({
    since: timeSchema.describe('The onset with which logs and Events were compared.'),
    errors: z
      .array(errorSchema)
      .max(MAX.errors)
      .meta(ATOMIC)
      .describe('Errors in logs that are not usual. Needs the chart value `readPodLogs`.'),
    probes: z
      .array(probeSchema)
      .max(MAX.probes)
      .meta(ATOMIC)
      .describe('Probes that failed or warned.'),
    fullClaims: z
      .array(claimSchema)
      .max(MAX.claims)
      .meta(ATOMIC)
      .describe('Claims on which a container found no space.'),
    dependencies: z
      .array(dependencySchema)
      .max(MAX.dependencies)
      .meta(ATOMIC)
      .describe('Backends, and their backends.'),
    workers: z
      .array(workerSchema)
      .max(MAX.workers)
      .meta(ATOMIC)
      .optional()
      .describe('Workloads that use the same broker or database, and serve no requests.'),
    checked: z
      .array(checkedSchema)
      .max(MAX.checked)
      .meta(ATOMIC)
      .describe('What was read, and what could not be.'),
  })
  .describe('What was seen in the failing workload and its backends while the symptoms lasted.');

export type IncidentInvestigation = z.output<typeof investigationSchema>;
