// SPDX-License-Identifier: Apache-2.0
/**
 * What the watches have seen, as the loop reads it. It may be stale: nothing disruptive is decided
 * from it alone, every decision gathers live facts first. Lists are the same array until something in
 * them changes, so callers can cache what they compute from it.
 */

import type { ClusterHealingPolicy, NamespaceFacts } from '../../api/cluster-healing-policy.ts';
import type { HealingAction } from '../../api/healing-action.ts';
import type { HealingApproval } from '../../api/healing-approval.ts';
import type { HealingPolicy } from '../../api/healing-policy.ts';
import { type HealingProposal, PROPOSALS } from '../../api/healing-proposal.ts';
import type { Incident, Violation } from '../../api/incident.ts';
import type { InvariantSpec } from '../../api/invariant-spec.ts';
import { GROUPS, type QuorumGroup } from '../../api/quorum-group.ts';
import { type ReleaseVerdict, VERDICTS } from '../../api/release-verdict.ts';
import { HOLDS, type ReplicaHold } from '../../api/replica-hold.ts';
import type { ObjectMeta } from '../../api/scalars.ts';
import type { WorkloadFacts } from '../../base/domain/actions/healing.ts';
import type { ServiceDelta, ServiceFacts, WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { OPTIONAL_KINDS } from '../../base/domain/cluster/workload-kinds.ts';
import type { Run } from '../../base/domain/cluster/workloads/batch.ts';
import type { ReleaseId } from '../../base/domain/diagnosis/release.ts';
import type { FieldRevert } from '../../base/domain/evidence/livelock.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { FaultyPolicy } from '../objects/parse-kinds.ts';
import type { ObservedPod } from '../objects/pod-facts.ts';
import type { ChangeLog } from './changes/change-log.ts';
import type { PodChanges } from './pod-index.ts';
import type { RouteIndex } from './route-index.ts';

/** Watched only where all namespaces are, and where there are any: see `OptionalWatch`. */
export const CLUSTER_POLICIES = {
  group: 'homeostat.dev',
  version: 'v1alpha1',
  resource: 'clusterhealingpolicies',
  kind: 'ClusterHealingPolicy',
  namespaced: false,
} as const;

/** Only mode Approve and actions that always need approval use them. */
export const APPROVALS = {
  group: 'homeostat.dev',
  version: 'v1alpha1',
  resource: 'healingapprovals',
  kind: 'HealingApproval',
  namespaced: true,
} as const;

/** A decision reads them live, so healing does not wait for their watch. */
export const INVARIANTS = {
  group: 'homeostat.dev',
  version: 'v1alpha1',
  resource: 'invariantspecs',
  kind: 'InvariantSpec',
  namespaced: true,
} as const;

/** Only autoscaling needs them. */
export const REPLICA_HOLDS = { ...HOLDS, kind: 'ReplicaHold', namespaced: true } as const;

/** Only `quorum` targets need them. */
export const QUORUM_GROUPS = { ...GROUPS, kind: 'QuorumGroup', namespaced: true } as const;

/** Only the verdicts on releases need them. */
export const RELEASE_VERDICTS = { ...VERDICTS, kind: 'ReleaseVerdict', namespaced: true } as const;

/** Kinds that healing can work without: see `OptionalWatch`. */
export const OPTIONAL = [
  CLUSTER_POLICIES,
  APPROVALS,
  PROPOSALS,
  INVARIANTS,
  REPLICA_HOLDS,
  QUORUM_GROUPS,
  RELEASE_VERDICTS,
  ...OPTIONAL_KINDS,
] as const;

const logged = <Resource extends string>(group: string, resource: Resource, kind: string) =>
  ({
    group,
    version: 'v1',
    resource,
    kind,
    namespaced: kind !== 'Node',
    isOnlyLogged: true,
  }) as const;

/** Watched for the change log, and routes for `unavailable` too. Without the permission, their changes are unknown. */
export const LOGGED = [
  logged('', 'limitranges', 'LimitRange'),
  logged('', 'nodes', 'Node'),
  logged('', 'resourcequotas', 'ResourceQuota'),
  {
    ...logged('autoscaling', 'horizontalpodautoscalers', 'HorizontalPodAutoscaler'),
    version: 'v2',
  },
  logged('gateway.networking.k8s.io', 'httproutes', 'HTTPRoute'),
  logged('networking.k8s.io', 'ingresses', 'Ingress'),
  logged('networking.k8s.io', 'networkpolicies', 'NetworkPolicy'),
  logged('policy', 'poddisruptionbudgets', 'PodDisruptionBudget'),
  { ...logged('traefik.io', 'ingressroutes', 'IngressRoute'), version: 'v1alpha1' },
] as const;

/** The collections that are always watched, by plural resource name. */
export const WATCHED = [
  { group: '', version: 'v1', resource: 'namespaces', kind: 'Namespace', namespaced: false },
  { group: '', version: 'v1', resource: 'pods', kind: 'Pod', namespaced: true },
  { group: '', version: 'v1', resource: 'services', kind: 'Service', namespaced: true },
  { group: 'apps', version: 'v1', resource: 'deployments', kind: 'Deployment', namespaced: true },
  { group: 'apps', version: 'v1', resource: 'replicasets', kind: 'ReplicaSet', namespaced: true },
  { group: 'apps', version: 'v1', resource: 'statefulsets', kind: 'StatefulSet', namespaced: true },
  {
    group: 'homeostat.dev',
    version: 'v1alpha1',
    resource: 'healingactions',
    kind: 'HealingAction',
    namespaced: true,
  },
  {
    group: 'homeostat.dev',
    version: 'v1alpha1',
    resource: 'healingpolicies',
    kind: 'HealingPolicy',
    namespaced: true,
  },
  {
    group: 'homeostat.dev',
    version: 'v1alpha1',
    resource: 'incidents',
    kind: 'Incident',
    namespaced: true,
  },
] as const;

/** Plural name of a watched collection. */
export type WatchedResource = (
  | typeof WATCHED
  | typeof OPTIONAL
  | typeof LOGGED
)[number]['resource'];

/** False for a resource that only enriches the service graph or the change log: healing neither needs it nor waits for it. */
export const isNeededToHeal = (resource: WatchedResource): boolean =>
  resource !== 'services' && LOGGED.every((each) => each.resource !== resource);

/** One change of a watched object. */
export interface WatchedChange {
  readonly resource: WatchedResource;
  /** Empty for what has no namespace. */
  readonly namespace: string;
  readonly name: string;
  /** The raw object as it is now; `null`: it is gone. */
  readonly object: object | null;
}

/** The typed view of what was watched. */
export interface ClusterState {
  readonly changes: ChangeLog;
  /** What each policy means in each namespace: see `PolicyExpansion`. */
  policies(): readonly HealingPolicy[];
  clusterPolicies(): readonly ClusterHealingPolicy[];
  /** Policies of either kind that are invalid, or are beyond the limit of their namespace: reported and never acted on. */
  invalidPolicies(): readonly FaultyPolicy[];
  actions(namespace?: string): readonly HealingAction[];
  incidents(namespace?: string): readonly Incident[];
  /** Of all namespaces. */
  approvals(): readonly HealingApproval[];
  proposals(namespace?: string): readonly HealingProposal[];
  /** The InvariantSpecs of all namespaces. */
  invariants(): readonly InvariantSpec[];
  /** Incidents about these. */
  violations(namespace?: string): readonly Violation[];
  /** The Incidents about one InvariantSpec. */
  violationsOf(invariant: Pick<ObjectMeta, 'namespace' | 'uid'>): readonly Violation[];
  holds(namespace?: string): readonly ReplicaHold[];
  groups(namespace?: string): readonly QuorumGroup[];
  /** Of all namespaces. */
  verdicts(): readonly ReleaseVerdict[];
  /** The release that a workload rolls out or runs; `null`: not seen yet. */
  releaseOf(workload: WorkloadFacts): ReleaseId | null;
  /** `undefined`: not seen. */
  namespace(name: string): NamespaceFacts | undefined;
  /** With shards, only those of this one. */
  namespaces(): readonly NamespaceFacts[];
  /** Annotations of a namespace; `null`: not seen. */
  namespaceAnnotations(name: string): Readonly<Record<string, string>> | null;
  /** Those that can be healed. */
  workloads(namespace: string): readonly WorkloadFacts[];
  /** Also CronJobs, Jobs, and other owners of pods. */
  allWorkloads(namespace: string): readonly WorkloadFacts[];
  /** Of a CronJob or a Job, oldest first; `null`: they are not watched now. */
  runsOf(workload: WorkloadRef): readonly Run[] | null;
  /** `undefined`: not seen, or gone. */
  statefulSet(namespace: string, name: string): WorkloadFacts | undefined;
  pods(namespace: string): readonly ObservedPod[];
  /** One pod by uid; `undefined`: not seen, or gone. */
  pod(uid: string): ObservedPod | undefined;
  /** Pods that carry the mark of having been taken out of their ReplicaSet. */
  releasedPods(): readonly ObservedPod[];
  /** Pods that `steer` keeps clients off. */
  withdrawnPods(): readonly ObservedPod[];
  /** Pods that `recoverQuorum` has restarted as a group of one. */
  forcedPods(): readonly ObservedPod[];
  /** The pods that a workload owns, directly or through its ReplicaSets. */
  podsOf(workloadUid: string): readonly ObservedPod[];
  /** The Services of all namespaces that select pods; each the same object until it changes. */
  services(): readonly ServiceFacts[];
  /** Whether these resources of a namespace are being watched, so that what is missing does not exist. */
  isCurrent(resources: readonly string[], namespace: string): boolean;
  /** Ingresses, HTTPRoutes and IngressRoutes. */
  readonly routes: Pick<RouteIndex, 'in' | 'brokenIn' | 'hasService' | 'portsOf'>;
  /** What changed since the last call. There can be only one caller, because the call clears the changes. */
  takeChanges(): StateChanges;
}

/** The changes since the last call of `takeChanges`. */
export interface StateChanges extends PodChanges {
  /** Workloads that were added, changed or deleted, by uid; `null`: gone. */
  readonly workloads: ReadonlyMap<string, WorkloadFacts | null>;
  /** Writes to workloads that undid those of another field manager, oldest first. */
  readonly reverts: readonly FieldRevert[];
  readonly routes?: readonly ServiceDelta[];
}

/** Pods as the watches saw them, proven to be a few seconds old at most; `null` instead: not proven. */
export interface Neighbours {
  /** What happened before this moment is in it. */
  readonly observedAtMs: UnixMs;
  /** The pods that a workload owns. */
  podsOf(workloadUid: string): readonly ObservedPod[];
}
