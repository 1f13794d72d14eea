// SPDX-License-Identifier: Apache-2.0
/**
 * The kinds of the API group: what stands in their CustomResourceDefinitions besides the schemas of
 * spec and status. The detectors and actions that a policy can name come in as an argument.
 */

import type { z } from 'zod';
import type { Choosable } from './choice.ts';
import { clusterPolicySpecSchema, clusterPolicyStatusSchema } from './cluster-healing-policy.ts';
import { actionRecordSchema, healingActionStatusSchema } from './healing-action.ts';
import { healingApprovalSpecSchema, healingApprovalStatusSchema } from './healing-approval.ts';
import {
  healingPolicyStatusSchema,
  type PolicyChoices,
  policySpecSchema,
} from './healing-policy.ts';
import { anyIncidentSpecSchema, incidentStatusSchema } from './incident.ts';
import { invariantSpecSchema, invariantStatusSchema } from './invariant-spec.ts';
import { quorumGroupSpecSchema, quorumGroupStatusSchema } from './quorum-group.ts';
import { replicaHoldSpecSchema, replicaHoldStatusSchema } from './replica-hold.ts';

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
  readonly status: z.ZodType;
  readonly columns: readonly PrinterColumn[];
  /** Fields that a field selector may name, at most 8. */
  readonly selectable: readonly string[];
}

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
  description: 'Whether the policy is at work.',
};

const ACTIVE: PrinterColumn = {
  name: 'Active',
  type: 'string',
  jsonPath: '.status.triggers[?(@.state=="Firing")].name',
  description: 'The trigger that fires.',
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
  description: 'The mode in force after every cap.',
};

const clusterHealingPolicy = (choices: PolicyChoices): Kind => ({
  kind: 'ClusterHealingPolicy',
  plural: 'clusterhealingpolicies',
  singular: 'clusterhealingpolicy',
  shortName: 'chpol',
  scope: 'Cluster',
  description:
    'ClusterHealingPolicy is a HealingPolicy for every namespace that a selector chooses. All limits are counted in each namespace by itself. A workload that a HealingPolicy of its own namespace targets is left to that one.',
  spec: clusterPolicySpecSchema(choices).describe('What is wanted.'),
  status: clusterPolicyStatusSchema.describe('What is seen; never the source of a limit.'),
  columns: [
    { ...MODE, description: 'The mode in force after the cap of the operator.' },
    READY,
    {
      name: 'Namespaces',
      type: 'integer',
      jsonPath: '.status.namespaces',
      description: 'Namespaces selected now.',
    },
    {
      name: 'Workloads',
      type: 'integer',
      jsonPath: '.status.targets.workloads',
      description: 'Workloads selected in them.',
    },
    ACTIVE,
    LAST,
    {
      name: 'Overridden',
      type: 'string',
      jsonPath: '.status.conditions[?(@.type=="Overridden")].message',
      description: 'Workloads that are left to policies of their own namespaces.',
      priority: 1,
    },
    AGE,
  ],
  selectable: ['.spec.mode'],
});

const healingPolicy = (choices: PolicyChoices): Kind => ({
  kind: 'HealingPolicy',
  plural: 'healingpolicies',
  singular: 'healingpolicy',
  shortName: 'hpol',
  scope: 'Namespaced',
  description:
    'HealingPolicy says what to watch in the workloads of its namespace, what to do about it, and how far that may go.',
  spec: policySpecSchema(choices).describe('What is wanted.'),
  status: healingPolicyStatusSchema.describe('What is seen; never the source of a limit.'),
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
    'HealingAction records one action on one target: written before the effect, never changed, and the only memory that limits are counted from.',
  spec: actionRecordSchema(actions).describe('What is to be done and why; never changes.'),
  status: healingActionStatusSchema.describe('How far it has come.'),
  columns: [
    {
      name: 'Policy',
      type: 'string',
      jsonPath: '.spec.policyRef.name',
      description: 'The policy that wanted it.',
    },
    {
      name: 'Step',
      type: 'string',
      jsonPath: '.spec.step.name',
      description: 'The step of the policy.',
    },
    {
      name: 'Target',
      type: 'string',
      jsonPath: '.spec.target.name',
      description: 'What is acted on.',
    },
    {
      name: 'Mode',
      type: 'string',
      jsonPath: '.spec.mode',
      description: 'Whether it is carried out or only rehearsed.',
    },
    {
      name: 'Phase',
      type: 'string',
      jsonPath: '.status.phase',
      description: 'How far it has come.',
    },
    {
      name: 'Reason',
      type: 'string',
      jsonPath: '.status.reason',
      description: 'Why it ended as it did.',
    },
    {
      name: 'Message',
      type: 'string',
      jsonPath: '.status.message',
      description: 'Why, for people.',
      priority: 1,
    },
    AGE,
  ],
  selectable: ['.spec.policyRef.name', '.spec.target.name', '.spec.mode', '.status.phase'],
});

const healingApproval: Kind = {
  kind: 'HealingApproval',
  plural: 'healingapprovals',
  singular: 'healingapproval',
  shortName: 'happ',
  scope: 'Namespaced',
  description:
    'HealingApproval lets one HealingAction that waits for a person run, or ends it. The right to create it is the right to approve.',
  spec: healingApprovalSpecSchema.describe('What is said, and who says it; never changes.'),
  status: healingApprovalStatusSchema.describe('What became of it.'),
  columns: [
    {
      name: 'Action',
      type: 'string',
      jsonPath: '.spec.actionRef.name',
      description: 'The action that it is about.',
    },
    {
      name: 'Decision',
      type: 'string',
      jsonPath: '.spec.decision',
      description: 'What is said to it.',
    },
    { name: 'Approver', type: 'string', jsonPath: '.spec.approver', description: 'Who says it.' },
    {
      name: 'Result',
      type: 'string',
      jsonPath: '.status.result',
      description: 'Whether it counted.',
    },
    {
      name: 'Message',
      type: 'string',
      jsonPath: '.status.message',
      description: 'Why, for people.',
      priority: 1,
    },
    AGE,
  ],
  selectable: ['.spec.actionRef.name'],
};

const incident: Kind = {
  kind: 'Incident',
  plural: 'incidents',
  singular: 'incident',
  shortName: 'inc',
  scope: 'Namespaced',
  description:
    'Incident tells of one finding about one life of one container: the evidence, and what was decided about it. Or of a workload for which an InvariantSpec does not hold, or whose quorum is in trouble.',
  spec: anyIncidentSpecSchema.describe('What it is about; never changes.'),
  status: incidentStatusSchema.describe('What is known and what became of it.'),
  columns: [
    {
      name: 'Workload',
      type: 'string',
      jsonPath: '.spec.subject.workload.name',
      description: 'The workload in trouble.',
    },
    {
      name: 'Pod',
      type: 'string',
      jsonPath: '.spec.subject.pod.name',
      description: 'The pod in trouble.',
    },
    {
      name: 'Cause',
      type: 'string',
      jsonPath: '.status.cause.type',
      description: 'What is believed to be wrong.',
    },
    { name: 'State', type: 'string', jsonPath: '.status.state', description: 'What became of it.' },
    { name: 'Reason', type: 'string', jsonPath: '.status.reason', description: 'Why.' },
    {
      name: 'Message',
      type: 'string',
      jsonPath: '.status.message',
      description: 'Why, for people.',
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
  singular: 'invariantspec',
  shortName: 'inv',
  scope: 'Namespaced',
  description:
    'InvariantSpec says what must hold of workloads of its namespace. It is watched, and no healing action may make it worse.',
  spec: invariantSpecSchema(invariants).describe('What must hold.'),
  status: invariantStatusSchema.describe('Whether it holds.'),
  columns: [
    {
      name: 'Holds',
      type: 'string',
      jsonPath: `${HOLDS}.status`,
      description: 'Whether it holds of every workload.',
    },
    {
      name: 'Since',
      type: 'date',
      jsonPath: `${HOLDS}.lastTransitionTime`,
      description: 'Since when.',
    },
    {
      name: 'Enforcement',
      type: 'string',
      jsonPath: '.spec.enforcement',
      description: 'Whether it is watched, or stands before actions, or both.',
      priority: 1,
    },
    AGE,
    {
      name: 'Message',
      type: 'string',
      jsonPath: `${HOLDS}.message`,
      description: 'A counterexample with its figures.',
    },
  ],
  selectable: ['.spec.enforcement'],
});

const column = (
  name: string,
  type: PrinterColumn['type'],
  jsonPath: string,
  description: string,
): PrinterColumn => ({ name, type, jsonPath, description });

const quorumGroup: Kind = {
  kind: 'QuorumGroup',
  plural: 'quorumgroups',
  singular: 'quorumgroup',
  shortName: 'qgroup',
  scope: 'Namespaced',
  description:
    'QuorumGroup shows which members of a database reach each other, and records each move of its leader before it is sent. Only the operator writes it.',
  spec: quorumGroupSpecSchema.describe('What it is about; never changes.'),
  status: quorumGroupStatusSchema.describe('What is seen and done.'),
  columns: [
    column('Verdict', 'string', '.status.verdict', 'What is seen.'),
    column('Leader', 'string', '.status.leader', 'Who leads.'),
    column('Phase', 'string', '.status.phase', 'What is done.'),
    column('Reason', 'string', '.status.reason', 'What stands in the way.'),
    { ...column('Summary', 'string', '.status.summary', 'The verdict for people.'), priority: 1 },
    AGE,
  ],
  selectable: ['.status.verdict', '.status.phase'],
};

const replicaHold: Kind = {
  kind: 'ReplicaHold',
  plural: 'replicaholds',
  singular: 'replicahold',
  shortName: 'rhold',
  scope: 'Namespaced',
  description:
    'ReplicaHold records how one policy scales one workload: demand, forecast, what is held, and each change before it is sent. Only the operator writes it.',
  spec: replicaHoldSpecSchema.describe('What it is about; never changes.'),
  status: replicaHoldStatusSchema.describe('What is seen, decided and held.'),
  columns: [
    column('Owner', 'string', '.status.owner', 'Who owns the replicas.'),
    column('Demand', 'number', '.status.demand.present', 'Requests a second.'),
    column('Expected', 'number', '.status.demand.expected', 'Requests a second soon.'),
    column('Wanted', 'integer', '.status.wanted', 'Replicas held, advised or simulated.'),
    column('Replicas', 'integer', '.status.replicas', 'Replicas that it has.'),
    column('Phase', 'string', '.status.phase', 'What is done.'),
    column('Reason', 'string', '.status.reason', 'What decided.'),
    { ...column('Message', 'string', '.status.message', 'Why, for people.'), priority: 1 },
    AGE,
  ],
  selectable: ['.spec.policyRef.name', '.spec.workload.name', '.status.phase'],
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
  incident,
  invariantSpec(choices),
  quorumGroup,
  replicaHold,
];
