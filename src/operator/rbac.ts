// SPDX-License-Identifier: Apache-2.0
/**
 * Every right that the operator needs, with the call that needs it. The chart's roles are generated
 * from this; a call that is not listed here is refused by the API server and reported as a denial.
 *
 * Four scopes: what is granted in each watched namespace (or in all), what is granted cluster-wide in
 * any case, what besides where all namespaces are watched, and what in the operator's own namespace.
 */

import { BOUND_KINDS } from '../api/binding.ts';
import { PROPOSALS } from '../api/healing-proposal.ts';
import { GROUPS } from '../api/quorum-group.ts';
import { VERDICTS } from '../api/release-verdict.ts';
import { HOLDS } from '../api/replica-hold.ts';
import { TRACK_RECORDS } from '../api/track-record.ts';
import { claimsName } from '../base/domain/cluster/shards.ts';
import { isHealable, OPTIONAL_KINDS } from '../base/domain/cluster/workload-kinds.ts';
import {
  admissionPlace,
  permissionPolicies,
  proposerPolicy,
} from '../control/change/approval/admission-policy.ts';
import { waiverPolicy } from '../control/change/approval/waiver-policy.ts';
import { GITOPS_KINDS } from '../control/gitops/application.ts';
import { actions } from '../control/healing/actions/index.ts';
import { runbook } from '../control/healing/actions/runbook/action.ts';
import { revert } from '../control/healing/actions/undo/revert/action.ts';
import { rollback } from '../control/healing/actions/undo/rollback/action.ts';
import type { Action } from '../control/healing/execute/action.ts';
import { VERTICAL_AUTOSCALERS } from '../control/status/verification-input.ts';
import {
  APPROVALS,
  CLUSTER_POLICIES,
  INVARIANTS,
  LOGGED,
  WATCHED,
} from '../kubernetes/cache/cluster-state.ts';
import { EVENTS } from '../kubernetes/cache/watches/event-watch.ts';
import { PLATFORM_KINDS } from '../kubernetes/objects/platform/kinds.ts';
import { SCALERS } from '../kubernetes/objects/replica-owner.ts';
import { checkpointNames, unheardName } from './checkpoint/config-maps.ts';
import { type Grant, merged } from './grant.ts';

export type { Grant };

/** Stands for the name of the Lease and of the Deployment, which the chart knows. */
export const LEASE_NAME = 'LEASE_NAME';
/** Stands for the namespace of the operator, likewise. */
export const OPERATOR_NAMESPACE = 'OPERATOR_NAMESPACE';

const OWN = ['homeostat.dev'];
const FOR_CHANGES = 'What changed before an Incident.';
const FOR_PLATFORM = 'Faults of the platform.';
const TOTALS = 'The totals of each namespace.';
const FOR_NODE_MEMORY = 'Before a resize: how much memory is promised to the pods of the node.';
const FOR_TARGETS = 'Their changes, and policies that target them.';

const watches = (isNamespaced: boolean): readonly Grant[] =>
  [...WATCHED, ...LOGGED]
    .filter(({ namespaced }) => namespaced === isNamespaced)
    .map(({ group, resource, ...type }) => ({
      apiGroups: [group],
      resources: [resource],
      verbs: ['list', 'watch'],
      why: 'isOnlyLogged' in type ? FOR_CHANGES : 'Watched by the control loop.',
    }));

const platform = (isNamespaced: boolean): readonly Grant[] =>
  PLATFORM_KINDS.filter(({ namespaced }) => namespaced === isNamespaced).map(
    ({ group, resource }) => ({
      apiGroups: [group],
      resources: [resource],
      verbs: ['list'],
      why: FOR_PLATFORM,
    }),
  );

const whileGathering = 'Read live before each decision.';

const scaling: readonly Grant[] = [
  {
    apiGroups: OWN,
    resources: [HOLDS.resource],
    verbs: ['get', 'list', 'watch', 'create', 'delete'],
    why: 'One for each workload that is scaled.',
  },
  {
    apiGroups: OWN,
    resources: [`${HOLDS.resource}/status`],
    verbs: ['patch'],
    why: 'Each scaling change is recorded before it is sent.',
  },
  ...SCALERS.map(({ place: { group, resource } }) => ({
    apiGroups: [group],
    resources: [resource],
    verbs: ['list', 'patch'],
    why: 'The autoscale action raises their minimum.',
  })),
  {
    apiGroups: ['apps'],
    resources: ['deployments/scale', 'statefulsets/scale'],
    verbs: ['patch'],
    why: 'The autoscale action, where no autoscaler owns the replicas.',
  },
];

const totals: readonly Grant[] = [
  { apiGroups: OWN, resources: [TRACK_RECORDS.resource], verbs: ['get', 'create'], why: TOTALS },
  {
    apiGroups: OWN,
    resources: [`${TRACK_RECORDS.resource}/status`],
    verbs: ['patch'],
    why: TOTALS,
  },
];

const proposals: readonly Grant[] = [
  {
    apiGroups: OWN,
    resources: [PROPOSALS.resource],
    verbs: ['list', 'watch', 'create', 'delete'],
    why: 'What models propose. The operator creates one only for an answer of its own endpoint.',
  },
  {
    apiGroups: OWN,
    resources: [`${PROPOSALS.resource}/status`],
    verbs: ['patch'],
    why: 'What became of a proposal.',
  },
];

const gitops: readonly Grant[] = Object.values(GITOPS_KINDS).map(({ group, resource }) => ({
  apiGroups: [group],
  resources: [resource],
  verbs: ['get'],
  why: 'Which commit a bad release came from, and whether Argo CD leaves the replicas to others.',
}));

/** Granted in each watched namespace. */
const watched: readonly Grant[] = [
  ...watches(true),
  ...platform(true),
  ...scaling,
  ...proposals,
  ...gitops,
  {
    apiGroups: [VERTICAL_AUTOSCALERS.group],
    resources: [VERTICAL_AUTOSCALERS.resource],
    verbs: ['list'],
    why: 'The condition Verified of a policy: whether a VPA conflicts with it or with an HPA.',
  },
  {
    apiGroups: OWN,
    resources: [GROUPS.resource],
    verbs: ['get', 'list', 'watch', 'create', 'delete'],
    why: 'One for each quorum target.',
  },
  {
    apiGroups: OWN,
    resources: [`${GROUPS.resource}/status`],
    verbs: ['patch'],
    why: 'The observed state; each leader transfer is recorded before it is sent.',
  },
  {
    apiGroups: OWN,
    resources: [VERDICTS.resource],
    verbs: ['list', 'watch', 'create', 'delete'],
    why: 'One for each selected workload.',
  },
  {
    apiGroups: OWN,
    resources: [`${VERDICTS.resource}/status`],
    verbs: ['patch'],
    why: 'The verdict on each release.',
  },
  ...totals,
  {
    apiGroups: [''],
    resources: ['endpoints'],
    verbs: ['get'],
    why: "Patroni's leader record; read only for quorum targets.",
  },
  ...OPTIONAL_KINDS.map(({ group, resource, kind }) => ({
    apiGroups: [group],
    resources: [resource],
    verbs: [...(isHealable(kind) ? ['get'] : []), 'list', 'watch'],
    why: FOR_TARGETS,
  })),
  { apiGroups: [''], resources: ['pods'], verbs: ['patch'], why: 'The steer action.' },
  { apiGroups: [''], resources: ['pods/eviction'], verbs: ['create'], why: 'The steer action.' },
  { apiGroups: [''], resources: ['pods'], verbs: ['get', 'list'], why: whileGathering },
  {
    apiGroups: ['apps'],
    resources: ['deployments', 'replicasets', 'statefulsets'],
    verbs: ['get', 'list'],
    why: whileGathering,
  },
  {
    apiGroups: [''],
    resources: ['services'],
    verbs: ['list'],
    why: whileGathering,
  },
  {
    apiGroups: ['networking.k8s.io'],
    resources: ['networkpolicies'],
    verbs: ['list'],
    why: whileGathering,
  },
  {
    apiGroups: ['policy'],
    resources: ['poddisruptionbudgets'],
    verbs: ['list'],
    why: whileGathering,
  },
  ...Object.values(BOUND_KINDS).map(({ group, resource }) => ({
    apiGroups: [group],
    resources: [resource],
    verbs: ['get', 'list'],
    why: 'Objects that InvariantSpecs bind; read only for those.',
  })),
  {
    apiGroups: [''],
    resources: ['persistentvolumeclaims'],
    verbs: ['get'],
    why: 'The PersistentVolumeClaims of the pod that a decision is about.',
  },
  {
    apiGroups: OWN,
    resources: ['healingactions', 'healingpolicies'],
    verbs: ['get', 'list'],
    why: whileGathering,
  },
  {
    apiGroups: OWN,
    resources: ['healingactions'],
    verbs: ['create'],
    why: 'Each action is recorded before it is carried out.',
  },
  {
    apiGroups: OWN,
    resources: ['healingactions/status'],
    verbs: ['patch'],
    why: 'The progress of an action; the epoch of a new leader.',
  },
  {
    apiGroups: OWN,
    resources: ['incidents'],
    verbs: ['create'],
    why: 'One for each detected problem.',
  },
  {
    apiGroups: OWN,
    resources: ['healingpolicies/status', 'incidents/status'],
    verbs: ['patch'],
    why: 'The observed state.',
  },
  {
    apiGroups: OWN,
    resources: ['healingactions', 'incidents'],
    verbs: ['delete'],
    why: 'Finished ones are deleted when they expire.',
  },
  {
    apiGroups: OWN,
    resources: [APPROVALS.resource],
    verbs: ['list', 'watch'],
    why: 'Decisions on actions that are waiting for approval.',
  },
  {
    apiGroups: OWN,
    resources: [`${APPROVALS.resource}/status`],
    verbs: ['patch'],
    why: 'Whether an approval was counted.',
  },
  {
    apiGroups: OWN,
    resources: [APPROVALS.resource],
    verbs: ['delete'],
    why: 'Old ones are deleted after the object that they refer to.',
  },
  {
    apiGroups: OWN,
    resources: [INVARIANTS.resource],
    verbs: ['list', 'watch'],
    why: `Watched by the control loop. ${whileGathering}`,
  },
  {
    apiGroups: OWN,
    resources: [`${INVARIANTS.resource}/status`],
    verbs: ['patch'],
    why: 'The observed state.',
  },
  {
    apiGroups: ['metrics.k8s.io'],
    resources: ['pods'],
    verbs: ['list'],
    why: 'An independent source of memory metrics.',
  },
  {
    apiGroups: [EVENTS.group],
    resources: [EVENTS.resource],
    verbs: ['list', 'watch'],
    why: 'Who else scaled, evicted or restarted: kept for `kubectl homeostat why`. Why a pod is not Ready, for the trigger `unavailable`.',
  },
  {
    apiGroups: ['events.k8s.io'],
    resources: ['events'],
    verbs: ['create', 'patch'],
    why: 'Emitted on the target and the Incident; repeats become a series.',
  },
  ...actions.flatMap(({ id, rbac }) => rbac.map((rule) => ({ ...rule, why: `The ${id} action.` }))),
];

/** Granted cluster-wide whatever is watched. */
const cluster: readonly Grant[] = [
  ...watches(false),
  ...platform(false),
  { apiGroups: [''], resources: ['namespaces'], verbs: ['get'], why: whileGathering },
  {
    apiGroups: ['admissionregistration.k8s.io'],
    resources: ['validatingadmissionpolicies', 'validatingadmissionpolicybindings'],
    resourceNames: [
      admissionPlace(OPERATOR_NAMESPACE, LEASE_NAME).name,
      waiverPolicy(admissionPlace(OPERATOR_NAMESPACE, LEASE_NAME)).place.name,
      proposerPolicy(admissionPlace(OPERATOR_NAMESPACE, LEASE_NAME)).place.name,
    ],
    verbs: ['get'],
    why: 'Approvals, waivers and proposals count only if the admission policies verify their author.',
  },
  {
    apiGroups: [''],
    resources: ['nodes'],
    verbs: ['list'],
    why: 'Where replicas are and could be; read only for InvariantSpecs that ask for spread, for pods that find no node or fail only on some, and to find the zone of a fault.',
  },
  {
    apiGroups: [''],
    resources: ['nodes'],
    verbs: ['get'],
    why: 'Those of the members of a quorum target, and those on which alone a release crashes.',
  },
];

/** Granted cluster-wide besides, unless only some namespaces are watched: then nothing needs it. */
const everywhere: readonly Grant[] = [
  {
    apiGroups: OWN,
    resources: [CLUSTER_POLICIES.resource],
    verbs: ['list', 'watch'],
    why: `Watched by the control loop. ${whileGathering}`,
  },
  {
    apiGroups: OWN,
    resources: [`${CLUSTER_POLICIES.resource}/status`],
    verbs: ['patch'],
    why: 'The observed state.',
  },
];

/** Granted in the operator's own namespace. */
const own: readonly Grant[] = [
  {
    apiGroups: OWN,
    resources: ['incidents'],
    verbs: ['list', 'watch', 'create', 'delete'],
    why: FOR_PLATFORM,
  },
  { apiGroups: OWN, resources: ['incidents/status'], verbs: ['patch'], why: FOR_PLATFORM },
  ...totals,
  {
    apiGroups: ['coordination.k8s.io'],
    resources: ['leases'],
    resourceNames: [LEASE_NAME],
    verbs: ['get', 'create', 'update', 'patch', 'watch'],
    // RBAC limits `create` to a name only where the request has one: an update of a Lease that is not there.
    why: 'Leader election. The chart creates the Lease; the operator recreates it if it is deleted.',
  },
  {
    apiGroups: ['apps'],
    resources: ['deployments'],
    resourceNames: [LEASE_NAME],
    verbs: ['get'],
    why: "The operator's own Deployment, which has the same name as the Lease and owns a recreated Lease.",
  },
  {
    apiGroups: ['events.k8s.io'],
    resources: ['events'],
    verbs: ['create', 'patch'],
    why: "Emitted on the operator's own Deployment: which replica is the leader, or that there is none.",
  },
  {
    apiGroups: [''],
    resources: ['pods'],
    verbs: ['list', 'watch', 'patch'],
    why: 'Each replica publishes its address on its own pod, and discovers the others that way.',
  },
];

/** Returns whether a permission is one of those that are granted for `revert` by kind and namespace. */
export const isForRevert = (verb: string, resource: string): boolean =>
  rbac.revert.some(({ resources, verbs }) => resources.includes(resource) && verbs.includes(verb));

const onRequest = ({ id, rbacOnRequest = [] }: Action): readonly Grant[] =>
  merged(rbacOnRequest.map((rule) => ({ ...rule, why: `The ${id} action.` })));

/** The rules of the operator by scope, one for each resource. */
export const rbac = {
  watched: merged(watched),
  cluster: merged(cluster),
  everywhere: merged(everywhere),
  own: merged(own),
  /** In the operator's own namespace, with the chart value `checkpoint.enabled`. */
  checkpoint: merged([
    {
      apiGroups: [''],
      resources: ['configmaps'],
      resourceNames: [...checkpointNames(LEASE_NAME), unheardName(LEASE_NAME)],
      verbs: ['get', 'create', 'patch'],
      why: 'The checkpoint of baselines, open faults and notified sources, written with server-side apply.',
    },
  ]),
  /** Part of `watched`, and granted in the namespaces of the chart value `gitops.namespaces` too. */
  gitops: merged(gitops),
  /** In the operator's own namespace, where there are shards. Here the name stands for that of the installation. */
  shards: merged([
    {
      apiGroups: [''],
      resources: ['configmaps'],
      resourceNames: [claimsName(LEASE_NAME)],
      verbs: ['get', 'create', 'patch'],
      why: 'Which shard owns which namespace. The chart creates it; the operator recreates it if it is deleted.',
    },
  ]),
  /** In each watched namespace, with the chart value `rbac.rollback`. */
  rollback: onRequest(rollback),
  /** In the namespaces of the chart value `runbooks.namespaces`. */
  runbook: onRequest(runbook),
  /** In the namespaces of the chart value `revert.namespaces`, for the kinds of `revert.kinds`. */
  revert: onRequest(revert),
  /** In the operator's own namespace, with `revert.enabled`. The name stands for that of the installation. */
  revertOwn: merged([
    {
      apiGroups: [''],
      resources: ['secrets'],
      resourceNames: [`${LEASE_NAME}-revert`],
      verbs: ['get', 'patch'],
      why: 'The values of reverts and recent deploys. The chart creates it.',
    },
  ]),
  /** Cluster-wide, with `revert.enabled` or `runbooks.namespaces`. */
  revertCluster: merged([
    {
      apiGroups: ['admissionregistration.k8s.io'],
      resources: ['validatingadmissionpolicies', 'validatingadmissionpolicybindings'],
      resourceNames: Object.values(
        permissionPolicies(admissionPlace(OPERATOR_NAMESPACE, LEASE_NAME)),
      ).map(({ place }) => place.name),
      verbs: ['get'],
      why: "The approval of a revert counts only if these policies check the approver's permissions.",
    },
  ]),
  /** Cluster-wide, with `rbac.nodeMetrics`. */
  nodeMetrics: merged([
    {
      apiGroups: ['metrics.k8s.io'],
      resources: ['nodes'],
      verbs: ['get'],
      why: 'Whether a node has the memory that a resize or the raiseLimit action would let a pod use.',
    },
  ]),
  /** Cluster-wide, with `rbac.nodePods` and `watchNamespaces`. Without the latter, `watched` includes it. */
  nodePods: merged(
    [
      { apiGroups: ['', 'metrics.k8s.io'], resources: ['pods'] },
      { apiGroups: OWN, resources: ['healingactions'] },
    ].map((rule) => ({ ...rule, verbs: ['list'], why: FOR_NODE_MEMORY })),
  ),
  /** In each watched namespace, with `model.url`. */
  model: merged([
    {
      apiGroups: ['discovery.k8s.io'],
      resources: ['endpointslices'],
      verbs: ['list'],
      why: 'The case file for the model endpoint.',
    },
  ]),
  /** In each watched namespace, with `rbac.configMaps`. */
  configMaps: merged([
    {
      apiGroups: [''],
      resources: ['configmaps'],
      verbs: ['get'],
      why: "Which keys change in those that pods refer to, whether those that a rollback needs exist, and Patroni's leader record; their data is kept only for a revert.",
    },
  ]),
} as const satisfies Record<string, readonly Grant[]>;
