// SPDX-License-Identifier: Apache-2.0
/**
 * HealingAction: the immutable write-ahead record of one action on one target. Written before the
 * effect; every limit is recomputed from these records, never from memory.
 */

import { z } from 'zod';
import { RESTART_EXCEPTIONS } from '../base/domain/actions/healing.ts';
import { BLOCK_REASONS } from '../base/domain/actions/verdict.ts';
import { MAX_TOGETHER } from '../base/domain/evidence/deadlock.ts';
import { namesOf, RESULT_REASONS } from '../base/domain/reasons/actions.ts';
import { approvalCaseSchema } from './approval-case.ts';
import { type Choosable, choiceFields, exactlyOne } from './choice.ts';
import { proposalRefSchema } from './healing-proposal.ts';
import { imagesSchema, newImageSchema } from './new-image.ts';
import { policyRefSchema } from './policy-ref.ts';
import { reachedLimitSchema } from './reached-limit.ts';
import { jobResultSchema, jobSchema, ruleSchema } from './remediation-rule.ts';
import { changeReturnedSchema, MAX_REQUESTS, revertSchema, worsenedSchema } from './revert.ts';
import { atomicList, immutable, mapOf, transitionRuled } from './rule.ts';
import {
  conditionsSchema,
  durationSchema,
  nameSchema,
  type ObjectMeta,
  objectNameSchema,
  observedGenerationSchema,
  timeSchema,
  uidSchema,
} from './scalars.ts';
import { suspensionSchema, suspensionStatusSchema } from './suspension.ts';
import { trialSchema, trialStatusSchema } from './trial.ts';

export const TARGET_KINDS = [
  'Pod',
  'Deployment',
  'StatefulSet',
  'DaemonSet',
  'Rollout',
  'CronJob',
  'Job',
] as const;

/** Phases in which something is still to be done. */
export const OPEN_PHASES = [
  'Planned',
  'AwaitingApproval',
  'Admitted',
  'Executing',
  'Settling',
  'Verifying',
  'Undoing',
] as const;
/** Phases that never change again. */
export const TERMINAL_PHASES = [
  'Succeeded',
  'Failed',
  'Inconclusive',
  'Undone',
  'Blocked',
  'Rejected',
  'Expired',
  'Simulated',
] as const;
/** Every phase of a record. */
export const PHASES = [...OPEN_PHASES, ...TERMINAL_PHASES] as const;
/** One of {@link PHASES}. */
export type Phase = (typeof PHASES)[number];

/** Reasons of a terminal phase other than Blocked, which carries a block reason. */
export const OUTCOME_REASONS = namesOf(RESULT_REASONS);

/** Schema of a reference to a workload, as records and incidents carry it. */
export const workloadRefSchema = z.object({
  apiVersion: z.string().max(64).describe('API version of the workload.'),
  kind: z.string().max(63).describe('Kind of the workload.'),
  name: objectNameSchema.describe('Name of the workload.'),
  uid: uidSchema.describe('UID of the workload.'),
});

/** Schema of what an invariant said of each state that an action was expected to pass through. */
const judgedInvariantSchema = z.object({
  name: objectNameSchema.describe('Name of the InvariantSpec.'),
  states: atomicList(
    z.object({
      verdict: z
        .enum(['True', 'False', 'Unknown'])
        .describe('Whether it holds in this state; Unknown: data is missing.'),
      values: z.string().max(256).describe('What was observed, with the values.'),
    }),
    { max: 9 },
  ).describe('The current state, then each state that the action passes through.'),
});

/** What an invariant said, as a record carries it. */
export type RecordedInvariant = z.output<typeof judgedInvariantSchema>;

/** One request that may be sent, with what must hold of what it changes. */
export const intentSchema = z.object({
  seq: z.int32().min(0).describe('Position in the sending order, from 0.'),
  verb: z.string().max(63).describe('The operation, as the action names it.'),
  /** Path of the request, without query. */
  path: z.string().max(1024).describe('Path of the request, without query.'),
  preconditions: z
    .object({
      uid: uidSchema.describe('UID that the target must have.'),
      resourceVersion: z
        .string()
        .max(64)
        .describe('Resource version of the target when the action was planned.'),
    })
    .describe('Preconditions on the target, checked by the API server.'),
  body: z
    .string()
    .max(8192)
    .optional()
    .describe(
      'Request body, as JSON text. A rollback masks the values of variables and arguments, and names the revision that has them in a last `test` operation.',
    ),
});

const togetherSchema = z.object({
  name: objectNameSchema.describe('Name of the pod.'),
  uid: uidSchema.describe('UID of the pod.'),
  container: nameSchema.describe('The affected container.'),
  workload: workloadRefSchema.describe('The controller that owns the pod.'),
  policyRef: policyRefSchema.describe('The policy whose guards and budgets apply to the pod.'),
  trigger: nameSchema.describe('Trigger of that policy that fired.'),
  step: nameSchema.describe('Step of that policy.'),
});

const specFields = {
  policyRef: policyRefSchema.describe('The policy that proposed the action, and its generation.'),
  incidentRef: z
    .object({ name: objectNameSchema.describe('Name of the Incident.') })
    .describe('The Incident that the action responds to.'),
  target: z
    .object({
      apiVersion: z.string().max(64).describe('API version of the target.'),
      kind: z.enum(TARGET_KINDS).describe('Kind of the target.'),
      namespace: objectNameSchema.describe('Namespace of the target.'),
      name: objectNameSchema.describe('Name of the pod.'),
      uid: uidSchema.describe(
        'UID of the pod: a replacement with the same name is a different target.',
      ),
      resourceVersion: z
        .string()
        .max(64)
        .describe('Resource version of the pod when the action was planned.'),
      container: nameSchema.describe('The affected container.'),
      podCreatedAt: timeSchema.describe('When the target was created.'),
      nodeName: z
        .string()
        .max(253)
        .optional()
        .describe('For a DaemonSet: the node, on which the replacement runs too.'),
    })
    .describe(
      "The object acted on. For a rollback or a revert, a pod that shows the workload's failure. If a revert has no such pod, and for a Job or CronJob, the workload itself.",
    ),
  workload: workloadRefSchema.describe('The controller that owns the target.'),
  together: atomicList(togetherSchema, { max: MAX_TOGETHER - 1 })
    .optional()
    .describe(
      'The other pods of a call cycle, in the same namespace. They are evicted together with the target. For a revert: one pod of each further workload.',
    ),
  peersBefore: atomicList(uidSchema, { max: 256 }).describe(
    "UIDs of the workload's pods before the action, used to recognize the replacement.",
  ),
  step: z
    .object({
      index: z.int32().min(0).describe("Index of the step in the policy's `actions`."),
      name: nameSchema.describe('Name of the step.'),
      attempt: z.int32().min(1).describe('Attempt number, including this attempt.'),
    })
    .describe('The policy step that this action carries out.'),
  mode: z
    .enum(['DryRun', 'Approve', 'Auto'])
    .describe(
      'DryRun: only a server-side dry run. Approve: carried out after a user approves it. Auto: carried out without approval. Under a policy in mode Auto, an action that must ask has the mode Approve.',
    ),
  approvalReason: z
    .string()
    .max(1024)
    .optional()
    .describe(
      'What the operator could not check and an approver should. If set, approval is required even in Auto mode.',
    ),
  approvalCase: approvalCaseSchema.optional(),
  proposal: proposalRefSchema.optional(),
  cause: z
    .object({
      type: z.string().max(63).describe('The suspected cause.'),
      trigger: nameSchema.describe('Trigger of the policy that fired.'),
      summary: z.string().max(1024).describe('One-sentence summary of what was observed.'),
      quantity: z.string().max(128).describe('The metric in which it was observed.'),
      /** Figures of the evidence, as decimal text: names carry the unit. */
      measures: mapOf(z.string().max(64), z.string().max(64), 48).describe(
        'Evidence values as decimal strings; each name includes the unit.',
      ),
      observedAt: timeSchema.describe('Time of the newest sample.'),
      since: timeSchema
        .optional()
        .describe('When the symptom began, if it affects the whole workload.'),
    })
    .describe('Why.'),
  intents: atomicList(intentSchema, { max: MAX_REQUESTS }).describe(
    'The API requests that may be sent, recorded before the first is sent.',
  ),
  undo: atomicList(intentSchema, { max: MAX_REQUESTS })
    .optional()
    .describe(
      'Undo requests: one for each reversible request, with the same `seq`. One with the next `seq` is sent after all others.',
    ),
  undoUnavailableReason: z
    .string()
    .max(512)
    .optional()
    .describe('Why the action cannot be undone.'),
  undoCommand: z
    .string()
    .max(1024)
    .optional()
    .describe(
      'A command with which a user can undo the action: for a rollback, it brings the release back.',
    ),
  suspension: suspensionSchema.optional(),
  revert: revertSchema.optional(),
  trial: trialSchema.optional(),
  exceptions: atomicList(z.enum(RESTART_EXCEPTIONS), { max: RESTART_EXCEPTIONS.length })
    .optional()
    .describe(
      'For a leak: what its approval allows for every present pod of the workload. Cooldown: a restart despite the default cooldowns and budget. Rollout: a restart during a stuck or slow rollout.',
    ),
  images: imagesSchema.optional(),
  rule: ruleSchema.optional(),
  job: jobSchema.optional(),
  raisedLimit: reachedLimitSchema
    .optional()
    .describe('For `raiseLimit`: the limit, and the edit that makes the higher value last.'),
  missingPermission: z
    .string()
    .max(1024)
    .optional()
    .describe(
      'Only in mode DryRun: the permission that Approve and Auto will need. Without it, the API server could not check the requests.',
    ),
  fallback: z
    .string()
    .max(1024)
    .optional()
    .describe(
      'Why a less disruptive method is not used: for a restart, why the replacement cannot start first.',
    ),
  predicted: z
    .object({
      /** Ready replicas of the workload in each intermediate state. */
      readyReplicas: atomicList(z.int32().min(0), { max: 8 }).describe(
        'Ready replicas in each state that the action passes through.',
      ),
      desiredReplicas: z.int32().min(0).describe('Desired replicas.'),
      keepsReady: z
        .boolean()
        .optional()
        .describe('True if the number of ready replicas never drops.'),
      invariants: atomicList(judgedInvariantSchema, { max: 32 })
        .optional()
        .describe('The InvariantSpecs that were evaluated, and their results.'),
    })
    .describe('The expected impact on the workload.'),
  /** 1 + the highest generation among live restarts of the workload, container and cause before this pod was created. */
  lineageGeneration: z
    .int32()
    .min(1)
    .describe(
      'Consecutive restarts of the container and its predecessors for this cause, including this one.',
    ),
  budgetsCharged: atomicList(nameSchema, { max: 20 }).describe(
    'Budgets that the action is charged to.',
  ),
  limits: z
    .object({
      timeout: durationSchema.describe('How long the action is attempted.'),
      settle: durationSchema.describe('How long the replacement may take to become Ready.'),
      approval: durationSchema
        .optional()
        .describe(
          'How long to wait for approval, from the creation of the HealingAction. Approve mode only.',
        ),
      verify: z
        .object({
          initialDelay: durationSchema.describe('Delay before verification samples count.'),
          window: durationSchema.describe('Length of the verification window.'),
          interval: durationSchema.describe('Interval between verification checks.'),
          minSamples: z
            .int32()
            .min(1)
            .describe('Minimum number of samples for a conclusive result.'),
        })
        .describe('How success is verified.'),
      horizon: durationSchema
        .optional()
        .describe('Horizon of the detector, where the evidence has one.'),
      resolution: durationSchema
        .optional()
        .describe('Resolution of the detector, where the evidence has one.'),
    })
    .describe('Limits of the policy at the time of planning.'),
  fencing: z
    .object({
      leaseName: objectNameSchema.describe('Name of the Lease.'),
      epoch: z.int().min(0).describe('Epoch of the leader that created the HealingAction.'),
      holder: z.string().max(253).describe('Identity of that leader.'),
    })
    .describe('The operator replica that created the HealingAction.'),
};

const specSchema = <A extends z.ZodType<Readonly<Record<string, unknown>>>>(action: A) => {
  const described = action.describe('The action with its parameters resolved.');
  return immutable(z.object({ ...specFields, action: described }));
};

/**
 * Schema of `HealingAction.spec`, immutable, with a field for each registered action. They come in as
 * an argument, because `api` must not import `execute`.
 */
export const actionRecordSchema = (actions: readonly Choosable[]) => {
  const fields = choiceFields(actions);
  return specSchema(exactlyOne(z.object(fields), 'action', Object.keys(fields)));
};

/**
 * Schema of a `HealingAction.spec` that the API server has taken. Whatever action it names, it can be
 * read: a record of an action that this process does not have is driven by nobody.
 */
export const healingActionSpecSchema = specSchema(z.record(z.string(), z.unknown()));

/** `HealingAction.spec`. */
export type HealingActionSpec = z.output<typeof healingActionSpecSchema>;

const REASONS = [...new Set([...OUTCOME_REASONS, ...BLOCK_REASONS])];
const terminal = TERMINAL_PHASES.map((phase) => `'${phase}'`).join(', ');

/** Schema of `HealingAction.status`; every write carries metadata.resourceVersion. */
export const healingActionStatusSchema = transitionRuled(
  z.object({
    phase: z.enum(PHASES).describe('Current phase of the action.'),
    reason: z
      .enum(REASONS)
      .optional()
      .describe('Machine-readable reason why the action ended, is deferred or is being undone.'),
    message: z.string().max(2048).optional().describe('Human-readable explanation.'),
    /** The leader that may write this record now: the newest epoch wins. */
    fence: z
      .object({
        epoch: z
          .int()
          .min(0)
          .describe('Epoch of the leader that currently owns the HealingAction.'),
        holder: z.string().max(253).describe('Identity of that leader.'),
      })
      .optional()
      .describe('The leader that may write this HealingAction: the highest epoch wins.'),
    /** Each sending of an intent: written with `sentAt` before the call, completed after it. */
    steps: atomicList(
      z.object({
        seq: z.int32().min(0).describe('The `seq` of the intent.'),
        undo: z.boolean().optional().describe('True if this is the `undo` intent with that `seq`.'),
        sentAt: timeSchema.describe('Recorded before the request was sent.'),
        observedAt: timeSchema
          .optional()
          .describe('When the request was known to be applied or refused.'),
        httpStatus: z.int32().min(0).max(599).optional().describe('HTTP status of the response.'),
        note: z.string().max(1024).optional().describe('Message of the response.'),
      }),
      { max: 64 },
    )
      .optional()
      .describe('Each attempt to send an intent: recorded before the call and completed after it.'),
    approval: z
      .object({
        deadline: timeSchema.describe('Approvals created after this time are ignored.'),
        name: objectNameSchema.optional().describe('The HealingApproval that decided the request.'),
        approver: z
          .string()
          .max(253)
          .optional()
          .describe('The user who created the HealingApproval.'),
        approvedBy: z
          .string()
          .max(253)
          .optional()
          .describe('The user whose approval waits for a guard. The action can still be rejected.'),
        problem: z
          .string()
          .max(2048)
          .optional()
          .describe('What blocks the action, besides the missing decision.'),
        blockedUntil: timeSchema
          .optional()
          .describe(
            'When the guard that an approved action waits for stops refusing, if that is known.',
          ),
        leaderToMove: objectNameSchema
          .optional()
          .describe(
            'The pod that leads a quorum group: the approved action waits until leadership is transferred.',
          ),
      })
      .optional()
      .describe('The approval request and its decision, in Approve mode.'),
    decideBy: timeSchema
      .optional()
      .describe(
        'While approval is awaited: the latest time at which an approval is expected to prevent the failure, such as the next OOM kill. It follows the estimate. A later approval still counts until `approval.deadline`.',
      ),
    admittedAt: timeSchema.optional().describe('When the guards passed.'),
    /** First moment at which the effect was known to be done. */
    actedAt: timeSchema.optional().describe('When the change was first known to be applied.'),
    /** One time for each intent that is in force; taking one back removes the last. */
    doneAt: atomicList(timeSchema, { max: MAX_REQUESTS })
      .optional()
      .describe('When each intent that is in effect was known to be applied, in order.'),
    extraIntent: intentSchema
      .optional()
      .describe(
        'A request in flight whose target was not known in advance, such as the eviction of a pod that blocks a rollback.',
      ),
    nextAttemptAt: timeSchema.optional().describe('When a refused request is retried.'),
    replacement: z
      .object({
        name: objectNameSchema.describe('Name of the pod.'),
        uid: uidSchema.describe('UID of the pod.'),
        readyAt: timeSchema.optional().describe('When the pod became Ready.'),
      })
      .optional()
      .describe('The pod that replaced the target.'),
    replacementRan: z
      .boolean()
      .optional()
      .describe(
        'True if a new pod started, but did not become Ready before the action was undone.',
      ),
    verification: z
      .object({
        startedAt: timeSchema.describe('Samples count from this time.'),
        samples: z.int32().min(0).describe('Samples seen.'),
        newestSampleAt: timeSchema.optional().describe('Time of the newest sample.'),
        beforeTimeToOom: z.string().max(32).optional().describe('Time to OOM before the action.'),
        afterTimeToOom: z.string().max(32).optional().describe('Time to OOM after the action.'),
        worsened: worsenedSchema.optional(),
        verdict: z
          .enum(['Effective', 'Ineffective', 'Inconclusive'])
          .optional()
          .describe('Result of the verification.'),
      })
      .optional()
      .describe('Verification that the action helped.'),
    trial: trialStatusSchema.optional(),
    newImage: newImageSchema.optional(),
    job: jobResultSchema.optional().describe('For a runbook: how its Job ended.'),
    suspension: suspensionStatusSchema.optional(),
    changeReturned: changeReturnedSchema.optional(),
    finishedAt: timeSchema.optional().describe('When the action reached its final phase.'),
    observedGeneration: observedGenerationSchema,
    conditions: conditionsSchema.optional().describe('Conditions of the action.'),
  }),
  {
    cel: `!(oldSelf.phase in [${terminal}]) || self.phase == oldSelf.phase`,
    message: 'must not leave a final `phase`: plan another action',
  },
  {
    cel: '!has(oldSelf.fence) || (has(self.fence) && self.fence.epoch >= oldSelf.fence.epoch)',
    message: 'must not lower `fence.epoch`: a newer leader owns this HealingAction',
  },
);

/** `HealingAction.status`. */
export type HealingActionStatus = z.output<typeof healingActionStatusSchema>;

/** A HealingAction as read from the API server. */
export interface HealingAction {
  readonly metadata: ObjectMeta;
  readonly spec: HealingActionSpec;
  readonly status?: HealingActionStatus;
}
