// SPDX-License-Identifier: Apache-2.0
/**
 * ReplicaHold: the record of one policy scaling one workload. Each change is written here before it is sent.
 *
 * It is no HealingAction: that is one action on one pod, with an end. It has no owner: what it holds is given back
 * before it is deleted.
 */

import { z } from 'zod';
import type { Charge } from '../base/domain/actions/scaling.ts';
import type { ControllerReason } from '../base/domain/reasons/controllers.ts';
import { workloadRefSchema } from './healing-action.ts';
import { MODES } from './healing-policy.ts';
import { policyRefSchema, policyUidOf } from './policy-ref.ts';
import { atomicList, immutable } from './rule.ts';
import {
  conditionsSchema,
  count,
  GROUP,
  type ObjectMeta,
  objectNameSchema,
  reasonSchema,
  sentence,
  timeSchema,
  uidSchema,
  VERSION,
} from './scalars.ts';

/** Where holds live. */
export const HOLDS = { group: GROUP, version: VERSION, resource: 'replicaholds' } as const;

/** Changes that a status has room for: one every ten seconds over the longest period of a pace. */
export const MAX_CHANGES = 180;

/** So many resets within ten minutes come from a controller that applies in a loop, and not from deploys. */
export const MAX_RESETS = 6;

/** Schema of `ReplicaHold.spec`, immutable. */
export const replicaHoldSpecSchema = immutable(
  z.object({
    policyRef: policyRefSchema.describe(
      'The policy that scales the workload, and its generation when scaling began.',
    ),
    workload: workloadRefSchema.describe('The scaled workload.'),
  }),
);

const figure = (description: string) => z.number().min(0).describe(description);

const changeSchema = z.object({
  time: timeSchema.describe('When the decision was made.'),
  how: z
    .enum(['Floor', 'Replicas', 'Advised', 'Simulated'])
    .describe(
      'Floor: the minimum of an autoscaler. Replicas: the replicas of the workload. Advised, Simulated: nothing was written.',
    ),
  from: count('The value before.'),
  to: count('The value after.'),
  replicas: count('Replicas that the workload had at that time, whoever set them.'),
  because: z.string().max(256).describe('Human-readable explanation.'),
});

/** One change of a floor or of the replicas. */
export type ReplicaChange = z.output<typeof changeSchema>;

/** Schema of `ReplicaHold.status`; every write tests metadata.resourceVersion. */
export const replicaHoldStatusSchema = z.object({
  phase: z
    .enum(['Watching', 'Holding', 'Advising', 'Simulating', 'AwaitingApproval', 'Blocked'])
    .describe(
      'Watching: no change is needed. Holding: a value set by Homeostat is in effect. Advising: GitOps, a controller or a server-side apply owns the field, so the recommendation is only exported as a metric. Simulating: Observe or DryRun mode. Blocked: nothing is changed; see `reason`.',
    ),
  reason: reasonSchema<ControllerReason>().describe(
    'Machine-readable reason for the decision, or for what blocks it.',
  ),
  message: sentence('Human-readable explanation.'),
  mode: z.enum(MODES).optional().describe('Effective mode.'),
  owner: z
    .string()
    .max(320)
    .optional()
    .describe('Kind and name of the object whose field is written.'),
  replicas: count('Current replicas of the workload, whoever set them.').optional(),
  wanted: count(
    'The replica floor or replica count that is set, recommended or simulated.',
  ).optional(),
  demand: z
    .object({
      source: z.enum(['spans', 'metrics']).describe('Source of the request count.'),
      present: figure('Current requests per second.'),
      expected: figure('Peak request rate expected before a new pod would be Ready.'),
      upper: figure('Upper bound of the forecast, at 90% confidence.'),
      serviceSeconds: figure('Service time of a request, excluding queueing.'),
      horizonSeconds: figure('How far the forecast looks ahead.'),
    })
    .optional()
    .describe('Demand and forecast. Unset if unknown.'),
  asked: z
    .object({
      present: count('Replicas needed for the current demand.'),
      expected: count('Replicas needed for the forecast demand.'),
      upper: count(
        'Replicas needed for the upper bound of the forecast, or to work off an overload: the target of a scale-up, unless the cost limit applies.',
      ),
      recent: count(
        'The highest `upper` within the scale-down stabilization window, after the cost limit.',
      ),
      max: count('The maximum of the policy and the autoscaler.').optional(),
    })
    .optional()
    .describe('Replicas recommended at each step of the decision.'),
  surge: z
    .object({
      state: z
        .enum([
          'NoQueue',
          'Surging',
          'NoRise',
          'SlowDependency',
          'WorkersBlocked',
          'TelemetryTooLate',
          'Unknown',
          'WorkersBusy',
          'ShortBursts',
          'CostLimited',
        ])
        .describe(
          'NoQueue: ready for a surge. Surging: pods are added for a queue. Every other state prevents a surge.',
        ),
      queueSource: z
        .enum(['Server', 'Callers', 'Proxy', 'None'])
        .optional()
        .describe(
          "What shows a queue: the pods' own durations, those of callers or an ingress, or a proxy's gauge. None: it cannot be seen, and a surge is estimated when all workers are busy.",
        ),
      message: sentence('Human-readable explanation.'),
    })
    .optional()
    .describe(
      'Whether requests queue, and what prevents a surge. Unset without `autoscale.surge`.',
    ),
  held: z
    .object({
      uid: uidSchema.describe('UID of the object whose field is set.'),
      before: count('The value before the first change.'),
      value: count('The value that Homeostat set.'),
      until: timeSchema.optional().describe('When the replica floor expires unless it is renewed.'),
    })
    .optional()
    .describe('The value currently in effect.'),
  undo: sentence(
    'Command that restores the original value if no operator is running to do it.',
  ).optional(),
  resets: atomicList(timeSchema, { max: MAX_RESETS })
    .optional()
    .describe('When deployments recently overwrote the value that Homeostat set, oldest first.'),
  intent: changeSchema.optional().describe('A change that may have been sent.'),
  changes: atomicList(changeSchema, { max: MAX_CHANGES })
    .optional()
    .describe('Recent changes, oldest first.'),
  chargedAt: timeSchema
    .optional()
    .describe('Time of the first write, the only one that is charged to budgets.'),
  overruled: z
    .object({
      time: timeSchema.describe('When the change was observed.'),
      message: sentence('Who changed the field, and to what.'),
      reverts: count(
        "Consecutive times that Homeostat's value was reverted. At two, Homeostat stops writing.",
      ),
      generation: z
        .int()
        .min(0)
        .describe('Generation of the policy. A later generation resets the count.'),
    })
    .optional()
    .describe('The last time that someone else changed the value that Homeostat set.'),
  overwritten: z
    .object({
      uid: uidSchema.describe('UID of the object whose field was lowered.'),
      before: count("The value before Homeostat's first change."),
      values: atomicList(count('A value that Homeostat set.'), { max: 2 }).describe(
        'The first and the last value that was overwritten.',
      ),
      to: count('The value that the field was lowered to.'),
      time: timeSchema.describe('When the change was observed.'),
    })
    .optional()
    .describe(
      "Values of Homeostat that another tool may have saved before it scaled down. If one is restored, it does not become the user's minimum.",
    ),
  setByGit: z
    .object({
      uid: z.string().max(64).describe('UID of the object that has the field.'),
      generation: z
        .int()
        .min(0)
        .describe('Generation of the policy. With a later generation, Homeostat tries once more.'),
    })
    .optional()
    .describe(
      'Flux or Argo CD has reverted a field that looked like a default. So Git sets it, and Homeostat only advises.',
    ),
  firing: z
    .string()
    .max(512)
    .optional()
    .describe('For `addReplicas`: what has last fired, such as `alert QueueBacklog`.'),
  approval: z
    .object({
      terms: objectNameSchema.describe('Hash of the settings that need approval.'),
      request: z
        .string()
        .max(63)
        .optional()
        .describe('ID of this request, for `spec.request` of a HealingApproval.'),
      what: z.string().max(1024).optional().describe('The proposed change.'),
      problem: z.string().max(1024).optional().describe('What keeps an approval from counting.'),
      since: timeSchema.describe('Approvals created before this time are ignored.'),
      deadline: timeSchema.describe(
        'Approvals created after this time are ignored, and approval is requested again.',
      ),
      decision: z.enum(['Approve', 'Reject']).optional().describe('The decision.'),
      name: objectNameSchema.optional().describe('The HealingApproval that decided the request.'),
      approver: z
        .string()
        .max(253)
        .optional()
        .describe('The user who created the HealingApproval.'),
    })
    .optional()
    .describe('The approval request and its decision, in Approve mode.'),
  conditions: conditionsSchema
    .optional()
    .describe(
      'Ready: the demand is known and nothing blocks scaling. Holding: a value that the operator set is in effect. AwaitingApproval: an approval request is pending.',
    ),
  learned: z
    .string()
    .max(32_768)
    .optional()
    .describe('Saved forecast state, for the next leader. Its format may change.'),
});

/** `ReplicaHold.status`. */
export type ReplicaHoldStatus = z.output<typeof replicaHoldStatusSchema>;

/** A ReplicaHold as read from the API server. */
export interface ReplicaHold {
  readonly metadata: ObjectMeta;
  readonly spec: z.output<typeof replicaHoldSpecSchema>;
  readonly status?: ReplicaHoldStatus;
}

/** Identifies the one charge of a ReplicaHold. */
export const holdChargeId = (name: string): string => `replicahold/${name}`;

/** Lists what budgets count of holds: the first write of each. */
export const chargesOf = (holds: readonly ReplicaHold[]): readonly Charge[] =>
  holds.flatMap((hold) => {
    // A change that was recorded may have been sent.
    const time = hold.status?.chargedAt ?? hold.status?.intent?.time;
    const whose = { policyUid: policyUidOf(hold), workloadUid: hold.spec.workload.uid };
    return time === undefined
      ? []
      : [{ ...whose, id: holdChargeId(hold.metadata.name), atMs: Date.parse(time) }];
  });

/** Lists the replicas that we may have set on the workload itself: by a change that may have been sent, or the last. */
export const heldReplicas = ({
  spec,
  status,
}: ReplicaHold): readonly Readonly<Record<'before' | 'value', number>>[] => {
  const held = status?.held?.uid === spec.workload.uid ? [status.held] : [];
  const intent = status?.intent;
  return intent?.how === 'Replicas'
    ? [{ before: held[0]?.before ?? intent.from, value: intent.to }, ...held]
    : held;
};

/** Says what was done, for people. @param owner kind and name of who owns the replicas */
export const changeText = ({ how, from, to, replicas }: ReplicaChange, owner: string): string =>
  ({
    Floor: `${to > from ? 'raised' : 'lowered'} the minimum of ${owner} from ${from} to ${to}`,
    Replicas: `scaled from ${from} to ${to}`,
    Advised: `advised ${to} replicas where there were ${replicas}`,
    Simulated: `would have held ${to} replicas where there were ${replicas}`,
  })[how];

/** A passing obstacle, such as a gap in telemetry, changes the phase and leaves the request pending. */
export const isAwaitingDecision = ({ status }: ReplicaHold): boolean =>
  status?.approval !== undefined && status.approval.decision === undefined;
