// SPDX-License-Identifier: Apache-2.0
/** The fields of a HealingAction that tries a remedy on one pod before it applies it to the others. */

import { z } from 'zod';
import { TRIAL_MEASURES, TRIAL_VERDICTS } from '../base/domain/actions/trial.ts';
import { GUARD_REASONS, namesOf, RESULT_REASONS } from '../base/domain/reasons/actions.ts';
import { atomicList } from './rule.ts';
import { count, objectNameSchema, timeSchema, uidSchema } from './scalars.ts';

const actionReasonSchema = z.enum(namesOf({ ...RESULT_REASONS, ...GUARD_REASONS }));

export const MAX_TRIAL_POINTS = 40;

export const trialSchema = z
  .object({
    measure: z
      .enum(TRIAL_MEASURES)
      .describe(
        'What the trial pod must do better: fail fewer requests, serve them faster, stay Ready, or run without a restart. Backlog: its queue must drain.',
      ),
    minSeconds: count('How long the trial pod is observed at least, once it is Ready.'),
    slowMs: count('For Latency: a request that takes longer than this counts as slow.').optional(),
    callerUid: uidSchema
      .optional()
      .describe(
        'The workload whose requests show the failure, if the pods report none themselves.',
      ),
    client: z
      .object({
        kind: z.string().max(63).describe('Kind of the workload.'),
        name: objectNameSchema.describe('Name of the workload.'),
      })
      .optional()
      .describe(
        'Set if a backend is restarted for that workload. All its pods are replaced first, and the recovery of the client is the result.',
      ),
    errorClass: z
      .string()
      .max(63)
      .optional()
      .describe('Class of a logged error that a new pod is unlikely to end.'),
    warning: z.string().max(256).optional().describe('Why the remedy is unlikely to help.'),
    suspicion: z.string().max(63).optional().describe('Machine-readable reason to try the remedy.'),
    singledOutBy: z
      .string()
      .max(63)
      .optional()
      .describe(
        'What shows, without a log, that the pod fails while other replicas work: CpuTime or Requests.',
      ),
    revision: z
      .string()
      .max(253)
      .optional()
      .describe('Hash of the pod template. The trial stops if it changes.'),
    helped: z
      .object({
        times: count('How often.'),
        meanSeconds: count('Mean time until the next failure.'),
      })
      .optional()
      .describe('Set if the same remedy has helped this workload before.'),
  })
  .describe('Set if the action is a trial: how one pod is compared with the others.');

const podFields = {
  name: objectNameSchema.describe('Name of the pod.'),
  uid: uidSchema.describe('UID of the pod.'),
};

const tally = (whose: string) =>
  z
    .object({
      total: count('Requests; for Readiness and Survival, pods.'),
      bad: count('Those that failed, were slow, were not Ready or have restarted.'),
    })
    .describe(whose);

export const trialStatusSchema = z
  .object({
    stage: z
      .enum(['Comparing', 'Extending', 'Stopping'])
      .describe(
        'Comparing: one pod has the remedy. Extending: it helped, and the other pods get it one by one. Stopping: what can be put back is put back.',
      ),
    current: z
      .object({ ...podFields, since: timeSchema.describe('When its turn began.') })
      .describe('The pod that is being replaced or changed, or was last.'),
    pod: z
      .object({ ...podFields, since: timeSchema.describe('When the comparison began.') })
      .optional()
      .describe('The trial pod: the first one with the remedy.'),
    verdict: z
      .enum(TRIAL_VERDICTS)
      .optional()
      .describe(
        'Better: the trial pod clearly did better. NotBetter: it failed too, which rules the remedy out. The others prove nothing: it got no traffic, the other pods recovered too, it failed for another reason, or the difference may be chance.',
      ),
    summary: z.string().max(1024).optional().describe('What the comparison showed.'),
    completed: count('Pods that have the remedy and keep it.'),
    stop: z
      .object({
        since: timeSchema.describe('When it began to stop.'),
        putsBack: z.boolean().describe('True if the change to the current pod can be undone.'),
        reason: actionReasonSchema.describe('The reason with which the action will end.'),
        message: z.string().max(1024).describe('Human-readable explanation.'),
      })
      .optional()
      .describe('Why the trial stops.'),
    points: atomicList(
      z.object({
        time: timeSchema.describe('Start of the interval.'),
        trial: tally('The trial pod.'),
        others: tally('The pods without the remedy, and requests whose pod is not known.'),
      }),
      { max: MAX_TRIAL_POINTS },
    )
      .optional()
      .describe('The comparison over time, oldest first. It may begin before the trial.'),
  })
  .describe(
    'Progress and result of a trial. A restart by a rule compares nothing, and begins with Extending. So does that of a backend or of one bad replica, which is compared afterwards.',
  );

export type TrialStatus = z.output<typeof trialStatusSchema>;
