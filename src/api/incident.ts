// SPDX-License-Identifier: Apache-2.0
/**
 * Incident: one problem of a workload, with its evidence, what was decided, and how it ended. Further pods, container
 * runs and recurrences join it and are counted. Or a violation: a workload for which an InvariantSpec does not hold.
 */

import { z } from 'zod';
import { MAX_FAULT_KEY } from '../base/domain/diagnosis/open-fault.ts';
import { UNAVAILABLE } from '../base/domain/evidence/outage.ts';
import type { IncidentReason } from '../base/domain/reasons/status.ts';
import { workloadRefSchema } from './healing-action.ts';
import { modelNoteSchema, PROPOSAL_LIMITS } from './healing-proposal.ts';
import { incidentAlertsSchema } from './incident-alerts.ts';
import { incidentChangesFields } from './incident-changes.ts';
import { incidentConcurrencySchema } from './incident-concurrency.ts';
import { incidentCourseFields } from './incident-course.ts';
import { crashLogSchema } from './incident-crash.ts';
import { incidentDiagnosisSchema, observationFields } from './incident-diagnosis.ts';
import { incidentHarmSchema } from './incident-harm.ts';
import { investigationSchema } from './incident-investigation.ts';
import { modelCallsSchema } from './incident-model-calls.ts';
import { occurrencesSchema } from './incident-occurrences.ts';
import { incidentPlotSchema } from './incident-plot.ts';
import { problemsSchema } from './incident-problems.ts';
import { incidentSourceSchema } from './incident-source.ts';
import { incidentTimelineSchema } from './incident-timeline.ts';
import { incidentPlatformSchema, platformIncidentSpecSchema } from './platform-incident.ts';
import { policyRefSchema } from './policy-ref.ts';
import { groupIncidentSpecSchema, incidentQuorumSchema } from './quorum-incident.ts';
import { reachedLimitSchema } from './reached-limit.ts';
import { runbookFields } from './remediation-rule.ts';
import { manualStepSchema } from './replication.ts';
import { atomicList, immutable, mapOf, ruled } from './rule.ts';
import {
  conditionsSchema,
  nameSchema,
  type ObjectMeta,
  objectNameSchema,
  observedGenerationSchema,
  reasonSchema,
  timeSchema,
  uidSchema,
} from './scalars.ts';
import { gitBaselineSchema, incidentSuspensionSchema } from './suspension.ts';
import { incidentOutageSchema } from './unavailable.ts';

/**
 * States of an Incident. Only Resolved says that the problem is over. If it returns, the Incident is Flapping, which is
 * open again.
 */
export const INCIDENT_STATES = ['Open', 'Mitigating', 'Resolved', 'Flapping', 'Escalated'] as const;
/** One of {@link INCIDENT_STATES}. */
export type IncidentState = (typeof INCIDENT_STATES)[number];

/** How a Resolved Incident ended. */
export const INCIDENT_OUTCOMES = [
  'Healed',
  'FixedBySomeone',
  'GoneByItself',
  'NoLongerObserved',
  'Merged',
] as const;
/** One of {@link INCIDENT_OUTCOMES}. */
export type IncidentOutcome = (typeof INCIDENT_OUTCOMES)[number];

/** The length of `status.actions`. */
export const MAX_ACTIONS = 16;

/** Reason of an Incident that was resolved because its policy, trigger or workload is gone. */
export const NOT_WATCHED = 'NotWatched';

/** `spec.detector` of the Incidents that exist only to carry a request for approval to receivers. */
export const REQUEST_CAUSES = { group: 'QuorumAction', hold: 'AutoscaleApproval' } as const;

const finding = {
  policyRef: policyRefSchema.describe('The policy that watches the workload.'),
  detector: z.string().max(63).describe('The detector that found the problem.'),
  trigger: nameSchema.describe('The trigger of the policy.'),
  since: timeSchema
    .optional()
    .describe(
      'Set if the fault affects the whole workload: when it began. The pod is then the one where it showed first.',
    ),
};

const workload = workloadRefSchema.describe('The affected workload.');

const life = {
  pod: z
    .object({
      name: objectNameSchema.describe('Name of the pod.'),
      uid: uidSchema.describe('UID of the pod.'),
    })
    .describe('The pod.'),
  container: nameSchema.describe('The container.'),
  restartCount: z.int32().min(0).describe('Restart count of the container.'),
};

const invariantRef = z
  .object({
    name: objectNameSchema.describe('Name of the InvariantSpec.'),
    uid: uidSchema.describe('UID of the InvariantSpec.'),
  })
  .describe('The violated InvariantSpec. If set, there is no policy.');

/** An outage, or the cause of a symptom, may have no pod. */
const withoutPodSchema = z
  .object({ ...finding, subject: z.object({ workload }) })
  .refine(({ detector, since }) => detector === UNAVAILABLE || since !== undefined);

const withPodSchema = z.object({ ...finding, subject: z.object({ workload, ...life }) });

const subject = z.object({ workload, ...z.object(life).partial().shape });

/** Schema of what an incident of a policy is about: a workload, and where its problem first showed. */
export const incidentSpecSchema: z.ZodType<
  Omit<z.output<typeof withPodSchema>, 'subject'> & { subject: z.output<typeof subject> }
> = z.union([withPodSchema, withoutPodSchema]);

/** Schema of what a violation is about: one workload for which an InvariantSpec does not hold. */
export const violationSpecSchema = z.object({ invariantRef, subject: z.object({ workload }) });

/** Schema of an incident about a ReplicaHold that waits for an approval. */
export const holdIncidentSpecSchema = groupIncidentSpecSchema.omit({ groupRef: true }).extend({
  holdRef: z
    .object({
      name: objectNameSchema.describe('Name of the ReplicaHold.'),
      firing: z.string().max(512).optional().describe('For `addReplicas`: what has fired.'),
    })
    .describe('The ReplicaHold that is waiting for approval. If set, there is no pod.'),
});

/** Schema of `Incident.spec`, immutable: what the incident is about. */
export const anyIncidentSpecSchema = immutable(
  ruled(
    z.object({
      ...z.object(finding).partial().shape,
      invariantRef: invariantRef.optional(),
      groupRef: groupIncidentSpecSchema.shape.groupRef.optional(),
      holdRef: holdIncidentSpecSchema.shape.holdRef.optional(),
      objectRef: platformIncidentSpecSchema.shape.objectRef.optional(),
      subject: subject.describe(
        'The workload, and the container run in which its problem first showed, if there is one.',
      ),
    }),
    {
      cel: 'has(self.invariantRef) ? !has(self.policyRef) : has(self.groupRef) || has(self.holdRef) || has(self.objectRef) ? has(self.policyRef) && has(self.detector) : has(self.policyRef) && has(self.detector) && has(self.trigger) && (self.detector == "Unavailable" || has(self.since) || has(self.subject.pod) && has(self.subject.container) && has(self.subject.restartCount))',
      holds: (spec) => {
        if (spec.invariantRef !== undefined) return spec.policyRef === undefined;
        if (spec.groupRef !== undefined) return groupIncidentSpecSchema.safeParse(spec).success;
        if (spec.objectRef) return platformIncidentSpecSchema.safeParse(spec).success;
        return (spec.holdRef ? holdIncidentSpecSchema : incidentSpecSchema).safeParse(spec).success;
      },
      message:
        'must be about a container that a policy watches, or about a workload for which an InvariantSpec does not hold',
    },
  ),
);

/** `Incident.spec`. */
export type IncidentSpec = z.output<typeof incidentSpecSchema>;

/**
 * What a person hears of. Found: something is wrong. Asked: an action waits for an approval. Escalated: a person is
 * needed. Resolved: it is over.
 */
export const NEWS = ['Found', 'Asked', 'Escalated', 'Resolved'] as const;
/** One of {@link NEWS}. */
export type News = (typeof NEWS)[number];

/**
 * What a person hears of a problem that goes on. Killed: a leaking container was OOM-killed or crashed. Recurring: the
 * problem has returned after a cure, so the code needs a fix. Suspended: a rollback holds deploys. Decided: a user has
 * approved or rejected a request. Worsened: its impact has raised its severity. Recovered: its symptoms have ended.
 * Relapsed: they are back. Spread: a further workload has symptoms; it is sent as Found.
 */
export type Update =
  | 'Killed'
  | 'Recurring'
  | 'Suspended'
  | 'Decided'
  | 'Worsened'
  | 'Recovered'
  | 'Relapsed'
  | 'Spread';

export const MAX_AFFECTED = 64;

/** Of a notification, from the least severe. */
export const SEVERITIES = ['info', 'warning', 'error', 'critical'] as const;

/** What came of a decision. Pending: nothing has changed yet. Applied: the change is being verified. */
export const DECISION_RESULTS = ['Pending', 'Applied', 'Succeeded', 'Failed', 'Rejected'] as const;
/** One of {@link DECISION_RESULTS}. */
export type DecisionResult = (typeof DECISION_RESULTS)[number];
/** How many decisions are recorded for a receiver. */
export const MAX_DECISIONS = 16;

/** The alerts that a problem can have, named after the news that starts each. */
export const ALERTS = ['Found', 'Asked', 'Escalated'] as const;
/** One of {@link ALERTS}. */
export type AlertKind = (typeof ALERTS)[number];

const toldSchema = z.object({
  news: z
    .enum(NEWS)
    .optional()
    .describe(
      'Type of the last notification delivered to the receiver. Unset if none has been delivered yet.',
    ),
  time: timeSchema.describe('When that notification was delivered, or first attempted.'),
  since: timeSchema.describe('When the problem began.'),
  asked: atomicList(objectNameSchema, { max: 16 })
    .optional()
    .describe('Approval requests sent to the receiver: HealingAction names or request IDs.'),
  decided: atomicList(
    z.object({
      uid: uidSchema.describe('UID of the HealingAction, or else of the HealingApproval.'),
      result: z.enum(DECISION_RESULTS).describe('What had come of the decision.'),
    }),
    { max: MAX_DECISIONS },
  )
    .optional()
    .describe('Approvals and rejections sent to the receiver.'),
  firing: atomicList(z.enum(ALERTS), { max: ALERTS.length })
    .optional()
    .describe('Alertmanager only: the alerts that are firing.'),
  resolved: atomicList(
    z.object({
      alert: z.enum(ALERTS).describe('The alert.'),
      time: timeSchema.describe('When the alert ended.'),
      severity: z.enum(SEVERITIES).optional().describe('Its label.'),
    }),
    { max: ALERTS.length },
  )
    .optional()
    .describe('Alertmanager only: resolved alerts, which are resent for five minutes.'),
  thread: z
    .string()
    .max(64)
    .optional()
    .describe("The receiver's ID for the first message, or the dedup key of the PagerDuty alert."),
  replacedThread: z
    .string()
    .max(64)
    .optional()
    .describe('The dedup key of the previous PagerDuty alert, until that is resolved.'),
  severity: z.enum(SEVERITIES).optional().describe('The highest severity sent to the receiver.'),
  alertSeverity: z
    .enum(SEVERITIES)
    .optional()
    .describe('Alertmanager only: the label of `firing`.'),
  pagedAt: timeSchema.optional().describe('When the current alert was opened.'),
  recovery: z
    .enum(['Recovered', 'Relapsed'])
    .optional()
    .describe('What the receiver last heard about a recovery.'),
  kills: z
    .int32()
    .min(0)
    .optional()
    .describe('OOM kills and crashes that the receiver has been told of.'),
  needsCodeFixSince: timeSchema
    .optional()
    .describe('Set once the receiver has been told that the code needs a fix.'),
  affected: atomicList(z.string().max(320), { max: MAX_AFFECTED })
    .optional()
    .describe('The other workloads that were named to the receiver.'),
  suspendedSince: timeSchema
    .optional()
    .describe('Set once the receiver has been told that deploys are held.'),
  isBack: z
    .boolean()
    .optional()
    .describe(
      'The problem recurred soon after it was resolved, so the resolution is sent only once it stays away.',
    ),
  failure: z
    .object({
      since: timeSchema.describe('First attempt that failed.'),
      message: z.string().max(256).describe('Why the latest notification was not delivered.'),
    })
    .optional()
    .describe('Set while a notification cannot be delivered.'),
});

/** What one receiver of notices was told of a problem. */
export type Told = z.output<typeof toldSchema>;

/** The most characters of the title, and of each line of the summary. */
export const SUMMARY_LIMITS = { title: 400, line: 2048 } as const;
/** How many kills an Incident lists. */
export const MAX_KILL_TIMES = 32;

const summaryLine = (description: string) =>
  z.string().max(SUMMARY_LIMITS.line).describe(description);

const summarySchema = z.object({
  cause: summaryLine('What is wrong, and where.'),
  impact: summaryLine('What the problem has done so far, and what is expected next.'),
  response: summaryLine('What was done, why nothing is done, or how the problem ended.'),
  todo: summaryLine('What a user should do.'),
});

/** Schema of `Incident.status`. */
export const incidentStatusSchema = z.object({
  state: z
    .enum(INCIDENT_STATES)
    .describe(
      'Open: no action taken yet. Mitigating: an action is in progress. Escalated: needs manual intervention.',
    ),
  /** Why the state is what it is: a block reason, or the outcome of an action. */
  reason: reasonSchema<IncidentReason>()
    .optional()
    .describe('Machine-readable reason: what blocked an action, or its outcome.'),
  message: z.string().max(2048).optional().describe('Human-readable explanation.'),
  title: z
    .string()
    .max(SUMMARY_LIMITS.title)
    .optional()
    .describe('The problem, named by its cause.'),
  summary: summarySchema
    .optional()
    .describe(
      'The Incident in four lines. The wording may change: programs read the other fields.',
    ),
  killTimes: atomicList(timeSchema, { max: MAX_KILL_TIMES })
    .optional()
    .describe('The first and the latest values of `occurrences.lastKilledAt`, oldest first.'),
  outcome: z
    .enum(INCIDENT_OUTCOMES)
    .optional()
    .describe(
      'Set while Resolved: how the problem ended. Healed: by Homeostat. NoLongerObserved: it is not known to be over or, with `outcomeDoubt`, it ended for an unknown reason. Merged: see `foldedInto`.',
    ),
  outcomeDoubt: z
    .enum(['ChangesNotObserved', 'FixUnknown'])
    .optional()
    .describe(
      'Set if the problem is over, but `outcome` may not say why. ChangesNotObserved: a fix may have been missed. FixUnknown: what ended it was not determined.',
    ),
  problems: problemsSchema.optional(),
  affectedWorkloads: z
    .int()
    .min(0)
    .max(2 ** 31 - 1)
    .optional()
    .describe(
      'How many other workloads of this namespace have had problems that belong to the Incident. Set only if the lists may be too short for them.',
    ),
  alerts: incidentAlertsSchema.optional(),
  crashLog: crashLogSchema.optional(),
  investigation: investigationSchema.optional(),
  harm: incidentHarmSchema.optional(),
  occurrences: occurrencesSchema.optional().describe('What has happened since `openedAt`.'),
  current: z
    .object(life)
    .optional()
    .describe('Where the problem shows now. `spec.subject` keeps where it first showed.'),
  needsCodeFixSince: timeSchema
    .optional()
    .describe('When the problem first returned after an action of Homeostat had helped.'),
  blockedUntil: timeSchema
    .optional()
    .describe('When the refusal in `reason` ends at the latest, if that is known.'),
  previousRefusal: z
    .object({
      reason: reasonSchema<IncidentReason>().describe('Machine-readable reason of the refusal.'),
      message: z.string().max(2048).describe('Human-readable explanation.'),
    })
    .optional()
    .describe('What last blocked an action, once `reason` has changed to something else.'),
  leaderToMove: objectNameSchema
    .optional()
    .describe(
      'The pod that leads a quorum group and cannot be restarted until leadership is transferred.',
    ),
  manualStep: manualStepSchema
    .optional()
    .describe(
      'What you can do while a primary or its synchronous standby blocks the action, while data is at risk, or when only its own tool can undo a whole deploy. The Incident is Escalated for as long as only you can move the primary.',
    ),
  expectedKill: z
    .object({
      pod: objectNameSchema.describe('The pod that reaches its limit first.'),
      time: timeSchema.describe('When that is expected.'),
      message: z.string().max(1024).describe('Why Homeostat does not replace the pod.'),
    })
    .optional()
    .describe('Set while a leak is about to end in an OOM kill that only you can prevent.'),
  reachedLimits: atomicList(reachedLimitSchema, { max: 4 })
    .optional()
    .describe('The limits that the workload has run into, each with the edit that raises it.'),
  openedAt: timeSchema.describe('When the problem was detected.'),
  closedAt: timeSchema
    .optional()
    .describe(
      'When the Incident was resolved or escalated. An escalated problem is not over. Unset while it is Escalated only because the harm lasts.',
    ),
  cause: z
    .object({
      type: z.string().max(63).describe('The suspected cause.'),
      summary: z.string().max(1024).describe('One-sentence summary of the suspected cause.'),
    })
    .optional()
    .describe('The diagnosis.'),
  diagnosis: incidentDiagnosisSchema
    .optional()
    .describe('The root cause and the affected services.'),
  concurrency: incidentConcurrencySchema.optional(),
  ...incidentChangesFields,
  ...incidentCourseFields,
  outage: incidentOutageSchema.optional().describe('What the trigger `unavailable` last found.'),
  foldedInto: z
    .string()
    .max(320)
    .optional()
    .describe('Namespace and name of the Incident of which this turned out to be a symptom.'),
  supersededBy: z
    .string()
    .max(320)
    .optional()
    .describe(
      'Namespace and name of the Incident of a later fault, which reached the workload before this one was resolved. It does not count against the actions of this one.',
    ),
  /** Newest evidence: figures as decimal text, names carry the unit. */
  evidence: atomicList(
    z.object({
      quantity: z.string().max(128).describe('The metric in which the problem was observed.'),
      workload: objectNameSchema
        .optional()
        .describe('Name of the workload in which it was observed.'),
      classification: z.string().max(63).describe("The detector's class, such as leak."),
      observedAt: timeSchema.describe('Time of the newest sample.'),
      summary: z.string().max(1024).describe('One-sentence summary of what was observed.'),
      ...observationFields,
      key: z
        .string()
        .max(MAX_FAULT_KEY)
        .optional()
        .describe(
          'The statement, log pattern, pod template, volume or route in which it was observed. A restarted operator checks there whether it is over.',
        ),
      measures: mapOf(z.string().max(64), z.string().max(64), 48).describe(
        'Evidence values as decimal strings; each name includes the unit.',
      ),
    }),
    { max: 4 },
  )
    .optional()
    .describe('The newest evidence.'),
  actions: atomicList(objectNameSchema, { max: MAX_ACTIONS })
    .optional()
    .describe('The newest HealingActions created for this Incident.'),
  proposals: atomicList(modelNoteSchema, { max: PROPOSAL_LIMITS.notes })
    .optional()
    .describe('What models have proposed, the open and newest first. None of it is confirmed.'),
  ...runbookFields,
  platform: incidentPlatformSchema.optional(),
  quorum: incidentQuorumSchema.optional(),
  source: incidentSourceSchema.optional(),
  gitBaseline: gitBaselineSchema.optional(),
  suspension: incidentSuspensionSchema.optional(),
  modelCalls: modelCallsSchema.optional(),
  plot: incidentPlotSchema.optional(),
  timeline: incidentTimelineSchema.optional(),
  notices: mapOf(z.string().max(63), toldSchema, 16)
    .optional()
    .describe(
      'Notification state, by receiver name, of the problem that this Incident is part of. Only one Incident of the problem stores it.',
    ),
  observedGeneration: observedGenerationSchema,
  conditions: conditionsSchema.optional().describe('Conditions of the Incident.'),
});

/** `Incident.status`. */
export type IncidentStatus = z.output<typeof incidentStatusSchema>;

/** An Incident as read from the API server. */
export interface Incident {
  readonly metadata: ObjectMeta;
  readonly spec: IncidentSpec;
  readonly status?: IncidentStatus;
}

/** An Incident about an InvariantSpec that does not hold for a workload, a quorum, a ReplicaHold or the platform: no healing answers it. */
export interface Violation {
  readonly metadata: ObjectMeta;
  readonly spec: z.output<
    | typeof violationSpecSchema
    | typeof groupIncidentSpecSchema
    | typeof holdIncidentSpecSchema
    | typeof platformIncidentSpecSchema
  >;
  readonly status?: IncidentStatus;
}
