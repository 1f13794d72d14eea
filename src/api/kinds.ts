// SPDX-License-Identifier: Apache-2.0
/**
 * The kinds of the API group: what stands in their CustomResourceDefinitions besides the schemas of
 * spec and status. The detectors and actions that a policy can name come in as an argument.
 */

import type { z } from 'zod';
import type { Choosable } from './choice.ts';
import { clusterPolicySpecSchema, clusterPolicyStatusSchema } from './cluster-healing-policy.ts';
import { CLUSTER_POLICY_CORE, INVARIANT_CORE, POLICY_CORE } from './core-fields.ts';
import { actionRecordSchema, healingActionStatusSchema } from './healing-action.ts';
import { healingApprovalSpecSchema, healingApprovalStatusSchema } from './healing-approval.ts';
import {
  healingPolicyStatusSchema,
  type PolicyChoices,
  policySpecSchema,
} from './healing-policy.ts';
import { healingProposalSpecSchema, healingProposalStatusSchema } from './healing-proposal.ts';
import { anyIncidentSpecSchema, incidentStatusSchema } from './incident.ts';
import { invariantSpecSchema, invariantStatusSchema } from './invariant-spec.ts';
import { quorumGroupSpecSchema, quorumGroupStatusSchema } from './quorum-group.ts';
import { releaseVerdictSpecSchema, releaseVerdictStatusSchema } from './release-verdict.ts';
import { replicaHoldSpecSchema, replicaHoldStatusSchema } from './replica-hold.ts';
import { trackRecordSpecSchema, trackRecordStatusSchema } from './track-record.ts';

/** A column of `kubectl get`. */
export interface PrinterColumn {
  readonly name: string;
  readonly type: 'string' | 'integer' | 'number' | 'date';
  readonly jsonPath: string;
  readonly description: string;
  /** 1: shown by `-o wide` only. */
  readonly priority?: 1;
}

/** A kind as registered. */
export interface Kind {
  readonly kind: string;
  readonly plural: string;
  readonly singular: string;
  readonly shortName: string;
  /** `Cluster`: its objects belong to no namespace. */
  readonly scope: 'Namespaced' | 'Cluster';
  /** One or two sentences for `kubectl explain` and the docs. */
  readonly description: string;
  readonly spec: z.ZodType;
  /** Paths of the fields that most users need, for a kind that they write. */
  readonly core?: readonly string[];
  readonly status: z.ZodType;
  /** True: users apply it, and their tools wait until it is reconciled. */
  readonly isApplied?: true;
  readonly columns: readonly PrinterColumn[];
  /** Fields that a field selector may name, at most 8. */
  readonly selectable: readonly string[];
}

const column = (
  name: string,
  type: PrinterColumn['type'],
  jsonPath: string,
  description: string,
): PrinterColumn => ({ name, type, jsonPath, description });

const AGE: PrinterColumn = {
  name: 'Age',
  type: 'date',
  jsonPath: '.metadata.creationTimestamp',
  description: 'Time since creation.',
};

const READY: PrinterColumn = {
  name: 'Ready',
  type: 'string',
  jsonPath: '.status.conditions[?(@.type=="Ready")].status',
  description: 'Whether the operator has accepted the policy.',
};

const ACTIVE: PrinterColumn = {
  name: 'Active',
  type: 'string',
  jsonPath: '.status.triggers[?(@.state=="Firing")].name',
  description: 'The trigger that is firing.',
};

const LAST: PrinterColumn = {
  name: 'Last',
  type: 'string',
  jsonPath: '.status.lastAction.phase',
  description: 'Phase of the newest action.',
};

const MODE: PrinterColumn = {
  name: 'Mode',
  type: 'string',
  jsonPath: '.status.effectiveMode',
  description: 'Effective mode after all caps.',
};

const clusterHealingPolicy = (choices: PolicyChoices): Kind => ({
  kind: 'ClusterHealingPolicy',
  plural: 'clusterhealingpolicies',
  isApplied: true,
  singular: 'clusterhealingpolicy',
  shortName: 'chpol',
  scope: 'Cluster',
  description:
    'ClusterHealingPolicy applies a HealingPolicy to every namespace that a selector matches. All limits are counted per namespace. A HealingPolicy that targets the same workload takes precedence.',
  spec: clusterPolicySpecSchema(choices).describe('The desired behavior.'),
  core: CLUSTER_POLICY_CORE,
  status: clusterPolicyStatusSchema.describe(
    'The observed state. Limits are never computed from it.',
  ),
  columns: [
    { ...MODE, description: "Effective mode after the operator's cap." },
    READY,
    {
      name: 'Namespaces',
      type: 'integer',
      jsonPath: '.status.namespaces',
      description: 'Namespaces currently selected.',
    },
    {
      name: 'Workloads',
      type: 'integer',
      jsonPath: '.status.targets.workloads',
      description: 'Workloads selected in those namespaces.',
    },
    ACTIVE,
    LAST,
    {
      name: 'Overridden',
      type: 'string',
      jsonPath: '.status.conditions[?(@.type=="Overridden")].message',
      description: 'Workloads for which a HealingPolicy in their own namespace takes precedence.',
      priority: 1,
    },
    AGE,
  ],
  selectable: ['.spec.mode'],
});

const healingPolicy = (choices: PolicyChoices): Kind => ({
  kind: 'HealingPolicy',
  plural: 'healingpolicies',
  isApplied: true,
  singular: 'healingpolicy',
  shortName: 'hpol',
  scope: 'Namespaced',
  description:
    'HealingPolicy defines which failures to detect in the workloads of its namespace, how to remediate them, and the safety limits.',
  spec: policySpecSchema(choices).describe('The desired behavior.'),
  core: POLICY_CORE,
  status: healingPolicyStatusSchema.describe(
    'The observed state. Limits are never computed from it.',
  ),
  columns: [
    MODE,
    READY,
    ACTIVE,
    LAST,
    {
      name: 'Breaker',
      type: 'string',
      jsonPath: '.status.breaker.state',
      description: 'State of the circuit breaker.',
      priority: 1,
    },
    AGE,
  ],
  selectable: ['.spec.mode'],
});

const healingAction = ({ actions }: PolicyChoices): Kind => ({
  kind: 'HealingAction',
  plural: 'healingactions',
  singular: 'healingaction',
  shortName: 'hact',
  scope: 'Namespaced',
  description:
    'HealingAction records one action on one target. It is created before the change is made, its spec is immutable, and safety limits are counted from these objects.',
  spec: actionRecordSchema(actions).describe('The planned action and its cause. Immutable.'),
  status: healingActionStatusSchema.describe('Progress of the action.'),
  columns: [
    column('Policy', 'string', '.spec.policyRef.name', 'The policy that proposed the action.'),
    column('Step', 'string', '.spec.step.name', 'The step of the policy.'),
    column('Target', 'string', '.spec.target.name', 'The object acted on.'),
    {
      name: 'Mode',
      type: 'string',
      jsonPath: '.spec.mode',
      description:
        'Mode of this action, not of its policy. Approve under a policy in Auto: its step asks, or `spec.approvalReason` says why.',
    },
    column('Phase', 'string', '.status.phase', 'Progress of the action.'),
    column('Reason', 'string', '.status.reason', 'Reason for the outcome.'),
    {
      name: 'Message',
      type: 'string',
      jsonPath: '.status.message',
      description: 'Human-readable explanation.',
      priority: 1,
    },
    AGE,
  ],
  selectable: ['.spec.policyRef.name', '.spec.target.name', '.spec.mode', '.status.phase'],
});

const healingApproval: Kind = {
  kind: 'HealingApproval',
  plural: 'healingapprovals',
  isApplied: true,
  singular: 'healingapproval',
  shortName: 'happ',
  scope: 'Namespaced',
  description:
    'HealingApproval approves or rejects one action that is waiting for approval. Anyone with permission to create it can approve.',
  spec: healingApprovalSpecSchema.describe('The decision and the approver. Immutable.'),
  status: healingApprovalStatusSchema.partial().describe('Whether the approval took effect.'),
  columns: [
    column('Action', 'string', '.spec.actionRef.name', 'The action to approve or reject.'),
    column('Decision', 'string', '.spec.decision', 'The decision.'),
    column('Approver', 'string', '.spec.approver', 'The approver.'),
    column('Result', 'string', '.status.result', 'Whether the approval was counted.'),
    {
      name: 'Message',
      type: 'string',
      jsonPath: '.status.message',
      description: 'Human-readable explanation.',
      priority: 1,
    },
    AGE,
  ],
  selectable: ['.spec.actionRef.name'],
};

const healingProposal: Kind = {
  kind: 'HealingProposal',
  plural: 'healingproposals',
  singular: 'healingproposal',
  shortName: 'hprop',
  scope: 'Namespaced',
  description:
    "HealingProposal is a model's choice from the menu in the case file of an Incident. If it passes every guard, it becomes a HealingAction that always asks for approval.",
  spec: healingProposalSpecSchema.describe('The choice, its reasons and the proposer. Immutable.'),
  status: healingProposalStatusSchema.describe('What became of the proposal.'),
  columns: [
    column('Incident', 'string', '.spec.incidentRef.name', 'The Incident of the case file.'),
    column('Entry', 'string', '.spec.entry', 'The chosen entry of the menu.'),
    column('Result', 'string', '.status.result', 'Whether the proposal was accepted.'),
    column('Verdict', 'string', '.status.verdict', 'How its HealingAction has ended.'),
    column('Reason', 'string', '.status.reason', 'Reason for the result or the verdict.'),
    { ...column('Message', 'string', '.status.message', 'Explanation.'), priority: 1 },
    AGE,
  ],
  selectable: ['.spec.incidentRef.name'],
};

const incident: Kind = {
  kind: 'Incident',
  plural: 'incidents',
  singular: 'incident',
  shortName: 'inc',
  scope: 'Namespaced',
  description:
    'Incident reports one problem, its evidence, and what was decided about it. The problem is a failing container or workload, a violated InvariantSpec, or an unhealthy quorum.',
  spec: anyIncidentSpecSchema.describe('What the Incident is about. Immutable.'),
  status: incidentStatusSchema.describe('The evidence, diagnosis and outcome.'),
  columns: [
    column('Workload', 'string', '.spec.subject.workload.name', 'The affected workload.'),
    column('Pod', 'string', '.spec.subject.pod.name', 'The affected pod.'),
    column('Cause', 'string', '.status.cause.type', 'The suspected cause.'),
    {
      name: 'State',
      type: 'string',
      jsonPath: '.status.state',
      description: 'Whether the problem is open, being fixed, escalated or resolved.',
    },
    column('Reason', 'string', '.status.reason', 'Why.'),
    {
      name: 'Message',
      type: 'string',
      jsonPath: '.status.message',
      description: 'Human-readable explanation.',
      priority: 1,
    },
    {
      name: 'Impact',
      type: 'string',
      jsonPath: '.status.summary.impact',
      description: 'What the problem has done so far.',
      priority: 1,
    },
    AGE,
  ],
  selectable: ['.spec.policyRef.name', '.spec.subject.workload.name', '.status.state'],
};

const HOLDS = '.status.conditions[?(@.type=="Holds")]';

const invariantSpec = ({ invariants }: Choices): Kind => ({
  kind: 'InvariantSpec',
  plural: 'invariantspecs',
  isApplied: true,
  singular: 'invariantspec',
  shortName: 'inv',
  scope: 'Namespaced',
  description:
    'InvariantSpec defines a condition that workloads in its namespace must satisfy. Violations are reported, and actions that would make them worse are blocked.',
  spec: invariantSpecSchema(invariants).describe(
    'The invariant and the workloads that it applies to.',
  ),
  core: INVARIANT_CORE,
  status: invariantStatusSchema.describe('Whether the invariant holds.'),
  columns: [
    {
      name: 'Holds',
      type: 'string',
      jsonPath: `${HOLDS}.status`,
      description: 'Whether the invariant holds for every workload.',
    },
    {
      name: 'Since',
      type: 'date',
      jsonPath: `${HOLDS}.lastTransitionTime`,
      description: 'When the result last changed.',
    },
    {
      name: 'Enforcement',
      type: 'string',
      jsonPath: '.spec.enforcement',
      description: 'Whether the invariant is monitored, gates actions, or both.',
      priority: 1,
    },
    AGE,
    {
      name: 'Message',
      type: 'string',
      jsonPath: `${HOLDS}.message`,
      description: 'A counterexample with its values.',
    },
  ],
  selectable: ['.spec.enforcement'],
});

const quorumGroup: Kind = {
  kind: 'QuorumGroup',
  plural: 'quorumgroups',
  singular: 'quorumgroup',
  shortName: 'qgroup',
  scope: 'Namespaced',
  description:
    'QuorumGroup shows which members of a database can reach each other, and records each leader transfer before it is sent. Only the operator writes it.',
  spec: quorumGroupSpecSchema.describe('What the Incident is about. Immutable.'),
  status: quorumGroupStatusSchema.describe('The observed state and the actions taken.'),
  columns: [
    column('Verdict', 'string', '.status.verdict', 'The observed state of the group.'),
    column('Leader', 'string', '.status.leader', 'The current leader.'),
    column('Phase', 'string', '.status.phase', 'What the operator is doing.'),
    column('Reason', 'string', '.status.reason', 'What blocks an action.'),
    { ...column('Summary', 'string', '.status.summary', 'Human-readable verdict.'), priority: 1 },
    AGE,
  ],
  selectable: ['.status.verdict', '.status.phase'],
};

const NEWEST = '.status.releases[0]';

const releaseVerdict: Kind = {
  kind: 'ReleaseVerdict',
  plural: 'releaseverdicts',
  singular: 'releaseverdict',
  shortName: 'rverdict',
  scope: 'Namespaced',
  description:
    'ReleaseVerdict shows how each of the latest releases of one workload compares with the release before it. Only the operator writes it.',
  spec: releaseVerdictSpecSchema.describe('The workload. Immutable.'),
  status: releaseVerdictStatusSchema.describe('The releases and their verdicts.'),
  columns: [
    column('Revision', 'integer', `${NEWEST}.revision`, 'Revision of the newest release.'),
    column('Verdict', 'string', `${NEWEST}.verdict`, 'Verdict on the newest release.'),
    column('Reason', 'string', `${NEWEST}.reason`, 'Reason for the verdict.'),
    { ...column('Message', 'string', `${NEWEST}.message`, 'Explanation.'), priority: 1 },
    AGE,
  ],
  selectable: ['.spec.workload.name'],
};

const replicaHold: Kind = {
  kind: 'ReplicaHold',
  plural: 'replicaholds',
  singular: 'replicahold',
  shortName: 'rhold',
  scope: 'Namespaced',
  description:
    'ReplicaHold records how one policy scales one workload: the demand, the forecast, the replica floor, and each change before it is sent. Only the operator writes it.',
  spec: replicaHoldSpecSchema.describe('What the Incident is about. Immutable.'),
  status: replicaHoldStatusSchema.describe('The observed demand and the scaling decisions.'),
  columns: [
    column('Owner', 'string', '.status.owner', 'The object that controls the replica count.'),
    column('Demand', 'number', '.status.demand.present', 'Requests per second.'),
    column('Expected', 'number', '.status.demand.expected', 'Forecast requests per second.'),
    column(
      'Wanted',
      'integer',
      '.status.wanted',
      'Replica count that is set, recommended or simulated.',
    ),
    column('Replicas', 'integer', '.status.replicas', 'Current replicas of the workload.'),
    column('Phase', 'string', '.status.phase', 'What the operator is doing.'),
    column('Reason', 'string', '.status.reason', 'Reason for the decision.'),
    {
      ...column('Message', 'string', '.status.message', 'Human-readable explanation.'),
      priority: 1,
    },
    AGE,
  ],
  selectable: ['.spec.policyRef.name', '.spec.workload.name', '.status.phase'],
};

const trackRecord: Kind = {
  kind: 'TrackRecord',
  plural: 'trackrecords',
  singular: 'trackrecord',
  shortName: 'trec',
  scope: 'Namespaced',
  description:
    'TrackRecord keeps the totals of the Incidents and HealingActions of its namespace for 90 days. Only the operator writes it; `kubectl homeostat report` prints it.',
  spec: trackRecordSpecSchema.describe('Empty: there is nothing to configure.'),
  status: trackRecordStatusSchema.describe('The totals. No action depends on them.'),
  columns: [AGE],
  selectable: [],
};

/** What can be chosen in the objects of this process. */
export interface Choices extends PolicyChoices {
  /** What an InvariantSpec can name. */
  readonly invariants: readonly Choosable[];
}

/** Lists the kinds, sorted. */
export const kinds = (choices: Choices): readonly Kind[] => [
  clusterHealingPolicy(choices),
  healingAction(choices),
  healingApproval,
  healingPolicy(choices),
  healingProposal,
  incident,
  invariantSpec(choices),
  quorumGroup,
  releaseVerdict,
  replicaHold,
  trackRecord,
];
