// SPDX-License-Identifier: Apache-2.0
/** The parts of a HealingAction and an Incident about reconciliation by Argo CD or Flux that a rollback or a revert suspends. */

import { z } from 'zod';
import { namesOf } from '../base/domain/reasons/actions.ts';
import { RESUME_REASONS } from '../base/domain/reasons/status.ts';
import { MAX_WRITTEN } from './revert.ts';
import { atomicList } from './rule.ts';
import { durationSchema, objectNameSchema, timeSchema, uidSchema } from './scalars.ts';

/** The kinds that get a label, so that Flux skips them. */
export const LABELLED_KINDS = [
  'Deployment',
  'StatefulSet',
  'DaemonSet',
  'Rollout',
  'ConfigMap',
  'Service',
  'Ingress',
  'HTTPRoute',
  'HorizontalPodAutoscaler',
] as const;

const suspendedObjectSchema = z.object({
  kind: z
    .enum(['Application', ...LABELLED_KINDS])
    .describe('Application for Argo CD; the kind of the restored object for Flux.'),
  namespace: objectNameSchema.describe('Namespace of the object.'),
  name: objectNameSchema.describe('Name of the object.'),
  uid: uidSchema.describe('UID of the object.'),
});

/** Schema of `HealingAction.spec.suspension`. */
export const suspensionSchema = z
  .object({
    object: suspendedObjectSchema.describe('The object whose reconciliation is suspended.'),
    parent: z
      .object({
        kind: z.enum(['ApplicationSet', 'Application']).describe('Its kind.'),
        namespace: objectNameSchema.describe('Its namespace.'),
        name: objectNameSchema.describe('Its name.'),
      })
      .optional()
      .describe('Argo CD: what manages the Application, and ignores its automated sync settings.'),
    others: atomicList(
      z.object({
        object: suspendedObjectSchema.describe('The object.'),
        previous: z.string().max(63).optional().describe("The label's previous value."),
      }),
      { max: MAX_WRITTEN },
    )
      .optional()
      .describe('Flux: further objects of a revert, which are suspended and resumed with it.'),
    label: z.string().max(317).optional().describe('Flux: the label that is set to `disabled`.'),
    previous: z
      .string()
      .max(4096)
      .optional()
      .describe(
        "What resuming restores: the label's previous value, or the Application's automated sync settings as JSON text.",
      ),
    badTemplate: z
      .string()
      .max(63)
      .describe('Hash of the pod template that is rolled back; empty for a revert.'),
    escalateAfter: durationSchema.describe('How long to wait for Git before escalating.'),
  })
  .describe(
    'Reconciliation that is suspended for a rollback or a revert, until Git no longer has the bad release.',
  );

/** `HealingAction.spec.suspension`. */
export type Suspension = z.output<typeof suspensionSchema>;

/** Schema of `HealingAction.status.suspension`. */
export const suspensionStatusSchema = z
  .object({
    state: z
      .enum(['Suspended', 'Overdue', 'Resuming', 'Resumed'])
      .describe(
        'Overdue: still suspended after `escalateAfter`, or undone by the parent before Git is fixed. Resuming: recorded before the request that resumes is sent.',
      ),
    reason: z.enum(namesOf(RESUME_REASONS)).optional().describe('Why the suspension ends.'),
    message: z.string().max(2048).describe('Human-readable explanation.'),
    revertedIn: z
      .string()
      .max(64)
      .optional()
      .describe('The commit that ended it, if that has what the last good one had.'),
    error: z
      .string()
      .max(2048)
      .optional()
      .describe('Why resuming has failed, and what to do. It is retried.'),
  })
  .describe('The state of `spec.suspension`, which outlasts the final phase of the action.');

/** `HealingAction.status.suspension`. */
export type SuspensionStatus = z.output<typeof suspensionStatusSchema>;

/** Schema of `Incident.status.gitBaseline`. */
export const gitBaselineSchema = z
  .object({
    templateHash: z.string().max(63).describe('Hash of the pod template that was live.'),
    deployHash: z.string().max(63).optional().describe('Hash of `source.deploy`, if that is set.'),
    digest: z
      .string()
      .max(63)
      .optional()
      .describe(
        'Digest of the pod template and its configuration in the sources, or of the Helm release.',
      ),
    revision: z.string().max(64).optional().describe('The commit that was read.'),
    path: z.string().max(512).optional().describe('OCI: the directory that was read.'),
    manifestsDigest: z
      .string()
      .max(160)
      .optional()
      .describe("OCI: Flux's digest of the manifests."),
    refusal: z
      .string()
      .max(1024)
      .optional()
      .describe(
        'Why a fix could not be recognized. The rollback is refused if a revert could not be either.',
      ),
  })
  .describe(
    'With `git: Suspend`: what the workload was made from before the rollback. A change of it ends the suspension.',
  );

/** `Incident.status.gitBaseline`. */
export type GitBaseline = z.output<typeof gitBaselineSchema>;

/** Schema of `Incident.status.suspension`. */
export const incidentSuspensionSchema = z
  .object({
    since: timeSchema.describe('When the suspension began.'),
    held: z.string().max(1024).describe('What is not deployed meanwhile.'),
    resumeCommand: z
      .string()
      .max(4608)
      .describe('The command that resumes, which deploys whatever Git has.'),
  })
  .describe('Set while a rollback or a revert of this Incident keeps Argo CD or Flux suspended.');
