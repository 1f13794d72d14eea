// SPDX-License-Identifier: Apache-2.0

import type { ClusterHealingPolicy, NamespaceFacts } from '../../api/cluster-healing-policy.ts';
import type { HealingAction } from '../../api/healing-action.ts';
import type { HealingApproval } from '../../api/healing-approval.ts';
import type { HealingPolicy } from '../../api/healing-policy.ts';
import type { HealingProposal } from '../../api/healing-proposal.ts';
import type { Incident, Violation } from '../../api/incident.ts';
import type { InvariantSpec } from '../../api/invariant-spec.ts';
import type { QuorumGroup } from '../../api/quorum-group.ts';
import type { ReleaseVerdict } from '../../api/release-verdict.ts';
import type { ReplicaHold } from '../../api/replica-hold.ts';
import type { ObjectMeta } from '../../api/scalars.ts';
import type { WorkloadFacts } from '../../base/domain/actions/healing.ts';
import type { ServiceFacts, WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { hasOrdinals, WORKLOAD_KINDS } from '../../base/domain/cluster/workload-kinds.ts';
import { CRON_JOBS, JOBS, type Run } from '../../base/domain/cluster/workloads/batch.ts';
import type { ReleaseId } from '../../base/domain/diagnosis/release.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import { parseIncident, parseViolation } from '../objects/parse-incident.ts';
import {
  type FaultyPolicy,
  faultyPolicy,
  parseClusterHealingPolicy,
  parseHealingAction,
  parseHealingApproval,
  parseHealingPolicy,
  parseHealingProposal,
  parseInvariantSpec,
  parseQuorumGroup,
  parseReleaseVerdict,
  parseReplicaHold,
} from '../objects/parse-kinds.ts';
import { controllerOf, type ObservedPod, observedPod } from '../objects/pod-facts.ts';
import { marksOf, textAt, textsAt } from '../objects/raw-json.ts';
import { revisionIn } from '../objects/revision.ts';
import { serviceFacts } from '../objects/service-facts.ts';
import { workloadWithStore } from '../objects/stores/recognize.ts';
import { ChangeLog, type Observation } from './changes/change-log.ts';
import type {
  ClusterState,
  StateChanges,
  WatchedChange,
  WatchedResource,
} from './cluster-state.ts';
import { FieldReverts } from './field-reverts.ts';
import { JobIndex } from './job-index.ts';
import { ObjectStore } from './object-store.ts';
import { PodIndex } from './pod-index.ts';
import { PolicyExpansion } from './policy-expansion.ts';
import { withinLimit } from './policy-limits.ts';
import { RouteIndex } from './route-index.ts';

const namespaceFacts = (raw: object): NamespaceFacts => ({
  name: textAt(raw, 'metadata', 'name'),
  uid: textAt(raw, 'metadata', 'uid'),
  ...marksOf(raw),
  deleting: textAt(raw, 'metadata', 'deletionTimestamp') !== '',
});

/** True when only the resourceVersion of a workload has changed. */
const isUnchanged = (before: WorkloadFacts | undefined, now: WorkloadFacts): boolean =>
  before !== undefined &&
  JSON.stringify({ ...before, resourceVersion: '' }) ===
    JSON.stringify({ ...now, resourceVersion: '' });

const invariantKey = ({ metadata, spec }: Violation): string =>
  `${metadata.namespace}/${'invariantRef' in spec ? spec.invariantRef.uid : ''}`;

const UNOBSERVED: Observation = { nowMs: () => 0, watchedSince: () => null };

type Place = Pick<WatchedChange, 'namespace' | 'name'>;

/** Knows the template hash of each revision, from the ReplicaSets. */
class RevisionIndex {
  /** By owner's uid and revision. */
  readonly #templates = new Map<string, string>();
  /** The key above, by namespace and name of the ReplicaSet. */
  readonly #keys = new Map<string, string>();

  /** Applies a change of a ReplicaSet; `null`: it was deleted. */
  see(namespace: string, name: string, replicaSet: object | null): void {
    const place = `${namespace}/${name}`;
    this.#templates.delete(this.#keys.get(place) ?? '');
    this.#keys.delete(place);
    const owner = controllerOf(replicaSet);
    const revision = revisionIn(textsAt(replicaSet, 'metadata', 'annotations'));
    const labels = textsAt(replicaSet, 'metadata', 'labels');
    const template = labels['pod-template-hash'] ?? labels['rollouts-pod-template-hash'];
    if (owner === null || revision === undefined || template === undefined) return;
    const key = `${namespace}/${owner.uid}/${revision}`;
    this.#keys.set(place, key);
    this.#templates.set(key, template);
  }

  /** The release that a workload rolls out or runs; `null`: its controller has not reported one. */
  releaseOf({ ref, annotations, update }: WorkloadFacts): ReleaseId | null {
    if (hasOrdinals(ref.kind)) return update.revision === '' ? null : { template: update.revision };
    const revision = revisionIn(annotations);
    const template = this.#templates.get(`${ref.namespace}/${ref.uid}/${revision}`);
    return template === undefined ? null : { template, revision };
  }
}

/**
 * Updates the typed view of the watched objects one change at a time: each object is parsed once, when it
 * changes, and no update scans a whole namespace.
 */
export class ClusterIndex implements ClusterState {
  readonly changes: ChangeLog;
  readonly #policies = new ObjectStore<HealingPolicy>();
  readonly #clusterPolicies = new ObjectStore<ClusterHealingPolicy>();
  readonly #invalid = new ObjectStore<FaultyPolicy>();
  readonly #actions = new ObjectStore<HealingAction>();
  readonly #incidents = new ObjectStore<Incident>();
  readonly #approvals = new ObjectStore<HealingApproval>();
  readonly #proposals = new ObjectStore<HealingProposal>();
  readonly #invariants = new ObjectStore<InvariantSpec>();
  readonly #violations = new ObjectStore<Violation>();
  /** The same, by `invariantKey` in the place of the namespace. */
  readonly #byInvariant = new ObjectStore<Violation>();
  readonly #groups = new ObjectStore<QuorumGroup>();
  readonly #holds = new ObjectStore<ReplicaHold>();
  readonly #verdicts = new ObjectStore<ReleaseVerdict>();
  readonly #revisions = new RevisionIndex();
  readonly #namespaces = new ObjectStore<NamespaceFacts>();
  readonly #services = new ObjectStore<ServiceFacts>();
  readonly routes = new RouteIndex();
  readonly #byKind = new Map<string, ObjectStore<WorkloadFacts>>(
    WORKLOAD_KINDS.map(({ kind }) => [kind, new ObjectStore()]),
  );
  readonly #replicaSets = new ObjectStore<string>();
  readonly #pods = new ObjectStore<ObservedPod>();
  readonly #owned = new PodIndex();
  readonly #jobs = new JobIndex();
  /** The workloads that no action applies to, by namespace and uid. */
  readonly #onlyWatched = new ObjectStore<WorkloadFacts>();
  /** Namespaces in which those have to be listed again. */
  readonly #outdated = new Set<string>();
  /** The workload of each uid. A pod can name any uid as that of its owner, also one of another namespace. */
  readonly #byUid = new Map<string, WorkloadFacts>();
  readonly #observation: Observation;
  readonly #reverts = new FieldReverts();
  readonly #expansion: PolicyExpansion;
  #workloads = new Map<string, WorkloadFacts | null>();

  /** The handler of each kind. It returns `false` when no field changed that the controllers read. */
  readonly #handlers: Partial<
    Record<WatchedResource, (place: Place, object: object | null) => unknown>
  > = {
    namespaces: ({ name }, object) => {
      this.#namespaces.set('', name, object && namespaceFacts(object));
      if (object === null) this.changes.forgetNamespace(name);
    },
    services: ({ namespace, name }, object) => {
      this.#services.set(namespace, name, object && serviceFacts(object));
      this.routes.seeService(namespace, name, object);
    },
    ingresses: ({ namespace, name }, object) =>
      this.routes.seeRoute('Ingress', namespace, name, object),
    httproutes: ({ namespace, name }, object) =>
      this.routes.seeRoute('HTTPRoute', namespace, name, object),
    ingressroutes: ({ namespace, name }, object) =>
      this.routes.seeRoute('IngressRoute', namespace, name, object),
    healingactions: ({ namespace, name }, object) => {
      this.#actions.set(namespace, name, object && parseHealingAction(object));
    },
    incidents: ({ namespace, name }, object) => {
      const incident = object && parseIncident(object);
      this.#incidents.set(namespace, name, incident);
      const other = incident === null ? object : null;
      const violation = other && parseViolation(other);
      const before = this.#violations.set(namespace, name, violation);
      if (before !== undefined) this.#byInvariant.set(invariantKey(before), name, null);
      if (violation !== null) this.#byInvariant.set(invariantKey(violation), name, violation);
    },
    invariantspecs: ({ namespace, name }, object) => {
      this.#invariants.set(namespace, name, object && parseInvariantSpec(object));
    },
    quorumgroups: ({ namespace, name }, object) => {
      this.#groups.set(namespace, name, object && parseQuorumGroup(object));
    },
    releaseverdicts: ({ namespace, name }, object) => {
      this.#verdicts.set(namespace, name, object && parseReleaseVerdict(object));
    },
    replicaholds: ({ namespace, name }, object) => {
      this.#holds.set(namespace, name, object && parseReplicaHold(object));
    },
    healingapprovals: ({ namespace, name }, object) => {
      this.#approvals.set(namespace, name, object && parseHealingApproval(object));
    },
    healingproposals: ({ namespace, name }, object) => {
      this.#proposals.set(namespace, name, object && parseHealingProposal(object));
    },
    healingpolicies: ({ namespace, name }, object) => {
      const policy = object && parseHealingPolicy(object);
      this.#policies.set(namespace, name, policy);
      this.#invalid.set(namespace, name, policy === null ? faultyPolicy(object) : null);
    },
    clusterhealingpolicies: ({ namespace, name }, object) => {
      const policy = object && parseClusterHealingPolicy(object);
      this.#clusterPolicies.set(namespace, name, policy);
      this.#invalid.set(namespace, name, policy === null ? faultyPolicy(object) : null);
    },
    ...Object.fromEntries(
      WORKLOAD_KINDS.map(({ resource, kind }) => [
        resource,
        (place: Place, object: object | null) => this.#applyWorkload(kind, place, object),
      ]),
    ),
    cronjobs: ({ namespace, name }, object) =>
      this.#jobs.setCronJob(namespace, name, object, this.#observation.nowMs()),
    jobs: ({ namespace, name }, object) =>
      this.#jobs.setJob(namespace, name, object, this.#observation.nowMs()),
    replicasets: ({ namespace, name }, object) => {
      const uid = object && textAt(object, 'metadata', 'uid');
      const before = this.#replicaSets.set(namespace, name, uid);
      if (before !== undefined && before !== uid) this.#owned.own(before, null);
      if (object !== null && uid !== null) this.#owned.own(uid, controllerOf(object));
      this.#revisions.see(namespace, name, object);
    },
    pods: ({ namespace, name }, object) => {
      const pod = object && observedPod(object);
      const before = this.#pods.set(namespace, name, pod);
      if (before !== undefined && before.facts.uid !== pod?.facts.uid) this.#owned.delete(before);
      return pod === null || this.#owned.put(pod);
    },
  };

  /** @param operatorNamespace where no ClusterHealingPolicy works */
  constructor(operatorNamespace = '', observation: Observation = UNOBSERVED) {
    this.changes = new ChangeLog(
      {
        hasNamespace: (name) => this.namespace(name) !== undefined,
        workload: ({ kind, namespace, name }) => this.#byKind.get(kind)?.get(namespace, name),
        allWorkloads: (namespace) => this.allWorkloads(namespace),
        service: (namespace, name) => this.#services.get(namespace, name),
        podsOf: (uid) => this.podsOf(uid),
      },
      observation,
    );
    this.#observation = observation;
    this.#expansion = new PolicyExpansion(operatorNamespace);
  }

  /** Applies one change. @returns false when no field that is read has changed, as in most pod updates */
  apply({ resource, object, ...place }: WatchedChange): boolean {
    const handler = this.#handlers[resource];
    const isRelevant = handler !== undefined && handler(place, object) !== false;
    this.changes.see(resource, place.namespace, place.name, object);
    if (isRelevant) this.#outdated.add(place.namespace);
    return isRelevant;
  }

  policies(): readonly HealingPolicy[] {
    return this.#expansion.list({
      own: {
        list: (namespace) =>
          (namespace === undefined ? this.#limited() : withinLimit(this.#policies.list(namespace)))
            .accepted,
      },
      cluster: this.#clusterPolicies.list(),
      namespaces: this.#namespaces.list(),
    });
  }

  clusterPolicies(): readonly ClusterHealingPolicy[] {
    return this.#clusterPolicies.list();
  }

  invalidPolicies(): readonly FaultyPolicy[] {
    const { refused } = this.#limited();
    return refused.length === 0 ? this.#invalid.list() : [...this.#invalid.list(), ...refused];
  }

  /** The policies of all namespaces, split by the limit of each; the same arrays until a policy changes. */
  #limited(): ReturnType<typeof withinLimit> {
    return this.#splitAll(this.#policies.list());
  }

  readonly #splitAll = oncePer((_: readonly HealingPolicy[]) => {
    const parts = this.#policies.namespaces().map((each) => withinLimit(this.#policies.list(each)));
    return {
      accepted: parts.flatMap(({ accepted }) => accepted),
      refused: parts.flatMap(({ refused }) => refused),
    };
  });

  actions(namespace?: string): readonly HealingAction[] {
    return this.#actions.list(namespace);
  }

  incidents(namespace?: string): readonly Incident[] {
    return this.#incidents.list(namespace);
  }

  approvals(): readonly HealingApproval[] {
    return this.#approvals.list();
  }

  proposals(namespace?: string): readonly HealingProposal[] {
    return this.#proposals.list(namespace);
  }

  invariants(): readonly InvariantSpec[] {
    return this.#invariants.list();
  }

  violations(namespace?: string): readonly Violation[] {
    return this.#violations.list(namespace);
  }

  violationsOf({ namespace, uid }: Pick<ObjectMeta, 'namespace' | 'uid'>): readonly Violation[] {
    return this.#byInvariant.list(`${namespace}/${uid}`);
  }

  holds(namespace?: string): readonly ReplicaHold[] {
    return this.#holds.list(namespace);
  }

  groups(namespace?: string): readonly QuorumGroup[] {
    return this.#groups.list(namespace);
  }

  verdicts(): readonly ReleaseVerdict[] {
    return this.#verdicts.list();
  }

  releaseOf(workload: WorkloadFacts): ReleaseId | null {
    return this.#revisions.releaseOf(workload);
  }

  namespace(name: string): NamespaceFacts | undefined {
    return this.#namespaces.get('', name);
  }

  namespaces(): readonly NamespaceFacts[] {
    return this.#namespaces.list();
  }

  namespaceAnnotations(name: string): Readonly<Record<string, string>> | null {
    return this.#namespaces.get('', name)?.annotations ?? null;
  }

  workloads(namespace: string): readonly WorkloadFacts[] {
    return [...this.#byKind.values()].flatMap((store) => store.list(namespace));
  }

  allWorkloads(namespace: string): readonly WorkloadFacts[] {
    this.#refresh(namespace);
    return [...this.workloads(namespace), ...this.#onlyWatched.list(namespace)];
  }

  runsOf(ref: WorkloadRef): readonly Run[] | null {
    const resources = [JOBS.resource, ...(ref.kind === JOBS.kind ? [] : [CRON_JOBS.resource])];
    return this.isCurrent(resources, ref.namespace) ? this.#jobs.runsOf(ref) : null;
  }

  isCurrent(resources: readonly string[], namespace: string): boolean {
    return (
      this.#observation === UNOBSERVED ||
      resources.every((each) => this.#observation.watchedSince(each, namespace) !== null)
    );
  }

  statefulSet(namespace: string, name: string): WorkloadFacts | undefined {
    return this.#byKind.get('StatefulSet')?.get(namespace, name);
  }

  pods(namespace: string): readonly ObservedPod[] {
    return this.#pods.list(namespace);
  }

  pod(uid: string): ObservedPod | undefined {
    return this.#owned.get(uid);
  }

  releasedPods(): readonly ObservedPod[] {
    return this.#owned.released();
  }

  withdrawnPods(): readonly ObservedPod[] {
    return this.#owned.withdrawn();
  }

  forcedPods(): readonly ObservedPod[] {
    return this.#owned.forced();
  }

  podsOf(workloadUid: string): readonly ObservedPod[] {
    const pods = this.#owned.of(workloadUid);
    const { ref, isInferred } = this.#byUid.get(workloadUid) ?? {};
    return ref === undefined
      ? pods
      : pods.filter(
          (pod) => pod.facts.namespace === ref.namespace && !(isInferred && pod.runsToCompletion),
        );
  }

  services(): readonly ServiceFacts[] {
    return this.#services.list();
  }

  takeChanges(): StateChanges {
    for (const namespace of this.#outdated) this.#refresh(namespace);
    const changes = {
      ...this.#owned.takeChanges(),
      workloads: this.#workloads,
      reverts: this.#reverts.take(),
      routes: this.routes.takeChanges(),
    };
    this.#workloads = new Map();
    return changes;
  }

  #refresh(namespace: string): void {
    if (!this.#outdated.delete(namespace)) return;
    const open = this.incidents(namespace).filter(({ status }) => status?.state !== 'Resolved');
    const isFree = ({ ref }: WorkloadFacts): boolean => {
      const known = this.#byUid.get(ref.uid);
      return (
        known === undefined || (known.isInferred === true && known.ref.namespace === namespace)
      );
    };
    const present = new Map(
      [
        ...this.#owned.otherOwners(namespace).filter(isFree),
        ...this.#jobs.workloads(
          namespace,
          new Set(open.map(({ spec }) => spec.subject.workload.uid)),
        ),
      ].map((each) => [each.ref.uid, each]),
    );
    for (const before of this.#onlyWatched.list(namespace)) {
      const { uid } = before.ref;
      if (present.has(uid)) continue;
      this.#onlyWatched.set(namespace, uid, null);
      if (this.#byUid.get(uid) === before) this.#report(uid, null);
    }
    for (const [uid, now] of present)
      if (this.#onlyWatched.set(namespace, uid, now) !== now) this.#report(uid, now);
  }

  #report(uid: string, workload: WorkloadFacts | null): void {
    const before = this.#byUid.get(uid);
    if (before?.isInferred && workload && !workload.isInferred)
      this.#onlyWatched.set(before.ref.namespace, uid, null);
    this.#workloads.set(uid, workload);
    if (workload === null) this.#byUid.delete(uid);
    else this.#byUid.set(uid, workload);
  }

  #applyWorkload(kind: string, place: Place, object: object | null): boolean {
    const store = this.#byKind.get(kind);
    const workload = object && workloadWithStore(object, kind);
    const before = store?.set(place.namespace, place.name, workload);
    if (before !== undefined && before.ref.uid !== workload?.ref.uid) {
      this.#report(before.ref.uid, null);
      this.#reverts.forget(before.ref.uid);
    }
    if (object === null || workload === null) return true;
    this.#reverts.see(workload.ref.uid, object);
    if (isUnchanged(before, workload)) return false;
    this.#report(workload.ref.uid, workload);
    return true;
  }
}
