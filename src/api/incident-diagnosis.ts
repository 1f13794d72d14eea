// SPDX-License-Identifier: Apache-2.0

import { z } from 'zod';
import { CAUSE_VERDICTS } from '../base/domain/diagnosis/release.ts';
import { OBSERVATION_TYPES } from '../base/domain/evidence/observation.ts';
import { atomicList } from './rule.ts';
import { timeSchema, uidSchema } from './scalars.ts';

/** How much of a diagnosis an Incident holds. */
export const DIAGNOSIS_LIMITS = {
  name: 253,
  text: 512,
  rows: 32,
  signs: 5,
  traces: 3,
  others: 3,
} as const;

const name = z.string().max(DIAGNOSIS_LIMITS.name);
const text = z.string().max(DIAGNOSIS_LIMITS.text);

const suspect = z.object({
  name: name.describe('Name in the service graph.'),
  workloadUid: uidSchema.optional().describe('UID of its workload.'),
  kind: z.string().max(63).describe('Type of fault, such as Rollout or SlowQuery.'),
  percent: z
    .int32()
    .min(0)
    .max(100)
    .describe(
      'Score that orders the suspects. It is a calibrated probability only if `check` is Telemetry and traces show the fault.',
    ),
  fact: z
    .boolean()
    .optional()
    .describe('Kubernetes reports this fault, so texts show no probability.'),
});

/** Beside a sentence of evidence. */
export const observationFields = {
  type: z
    .string()
    .max(63)
    .optional()
    .describe(`One of ${Object.keys(OBSERVATION_TYPES).join(', ')}.`),
  topic: z
    .string()
    .max(63)
    .optional()
    .describe('A hash that stays the same while only the measured values change.'),
  fact: text.optional().describe('The sentence without its subject.'),
};

/** Schema of `Incident.status.diagnosis`. */
export const incidentDiagnosisSchema = z.object({
  since: timeSchema.describe('When the failure began.'),
  cause: suspect
    .extend({
      errorClass: z
        .string()
        .max(63)
        .optional()
        .describe('Class of the error that shows it, such as NoSpace or ReadOnly.'),
      pod: name.optional().describe('The only replica that has the fault.'),
    })
    .optional()
    .describe('The most likely root cause. Unset if no evidence points to one.'),
  check: z
    .string()
    .max(63)
    .optional()
    .describe(
      'The check that decided the cause. With NotKnown, `cause` only says where the fault shows.',
    ),
  restart: z
    .object({
      verdict: z
        .enum(['MayHelp', 'Wait', 'CannotHelp'])
        .describe('With Wait, something else is likelier for now.'),
      check: z.string().max(63).describe('The check that gave the verdict.'),
    })
    .optional()
    .describe('Whether new pods can end the fault. Set if the policy has a step that runs trials.'),
  doubt: text
    .optional()
    .describe('Why the root cause is not confirmed. If set, the cause is only a guess.'),
  contradiction: text
    .optional()
    .describe(
      'A clue that the cause does not explain. Texts then call the cause suspected. It changes no action.',
    ),
  release: z
    .object({
      template: z.string().max(320).describe('Template hash of its pods.'),
      verdict: z.enum(CAUSE_VERDICTS).describe('Only with Cause can a rollback be automatic.'),
      check: z.string().max(63).describe('The check that gave the verdict, such as SlowStart.'),
    })
    .optional()
    .describe(
      'Whether the last release caused the fault. Set if the fault is confirmed to be in a workload whose release is a suspect.',
    ),
  impact: z
    .object({
      workload: name.describe('The service nearest to users in which it was observed.'),
      text: text.describe('What was observed.'),
      brief: text.optional().describe('Only its main value.'),
      past: text.optional().describe('The same in the past tense.'),
      severity: z
        .int32()
        .min(0)
        .max(1000)
        .describe('Failed requests per thousand. A slow request counts as a part of a failed one.'),
      observedAt: timeSchema.describe('When it was observed.'),
    })
    .optional()
    .describe('The worst harm to requests so far.'),
  others: atomicList(
    suspect.extend({
      evidence: text.optional().describe('The strongest evidence for this suspect.'),
      observed: text.optional().describe('The same without its subject.'),
    }),
    { max: DIAGNOSIS_LIMITS.others },
  ).describe('The next most likely causes.'),
  chain: atomicList(
    z.object({
      name: name.describe('The affected service.'),
      workloadUid: uidSchema.optional().describe('UID of its workload.'),
      through: name.describe('The next service on the path to the root cause.'),
      suffers: text.describe('The symptom that the service shows.'),
    }),
    { max: DIAGNOSIS_LIMITS.rows },
  ).describe('Affected services, nearest to the root cause first.'),
  evidence: atomicList(
    z.object({
      text: text.describe('What was observed.'),
      subject: name.optional().describe('The service that it is about.'),
      ...observationFields,
      brief: text.optional().describe('The fact without its statistics.'),
      traceIds: atomicList(z.string().max(32), { max: DIAGNOSIS_LIMITS.traces }).describe(
        'Example traces.',
      ),
    }),
    { max: DIAGNOSIS_LIMITS.signs },
  ).describe('Evidence for the root cause, strongest first.'),
  symptoms: atomicList(
    z.object({
      workload: z.string().max(320).describe('Namespace and name of the workload.'),
      detector: z.string().max(63).describe('The detector that fired.'),
    }),
    { max: DIAGNOSIS_LIMITS.rows },
  ).describe('Symptoms that are grouped into this Incident and get no Incident of their own.'),
  advice: text.describe(
    'Suggested manual remediation, or what to check first if the cause is not confirmed.',
  ),
  nextStep: z
    .object({
      subject: name.optional().describe('The service that it is about.'),
      first: text.optional().describe('What to check before that.'),
      text: text.describe('What to do.'),
      command: text.optional().describe('A command for that.'),
      type: z
        .string()
        .max(63)
        .optional()
        .describe(
          'ReviewFirst: `first` is about a suspect change. NotAlone: an undo would break another workload.',
        ),
    })
    .optional()
    .describe('The parts of `advice`.'),
});

/** `Incident.status.diagnosis`. */
export type IncidentDiagnosis = z.output<typeof incidentDiagnosisSchema>;
