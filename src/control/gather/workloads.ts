// SPDX-License-Identifier: Apache-2.0
/** Live reads of pods, their owners and workloads. */

import type { HealingPolicy, PolicyTarget } from '../../api/healing-policy.ts';
import { selectingTarget } from '../../api/policy-target.ts';
import { type Fact, known } from '../../base/domain/actions/fact.ts';
import type { PodFacts, WorkloadFacts } from '../../base/domain/actions/healing.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import {
  collectionOf,
  isHealable,
  isOptionalKind,
  typeOf,
} from '../../base/domain/cluster/workload-kinds.ts';
import { CRON_JOBS, JOBS } from '../../base/domain/cluster/workloads/batch.ts';
import { hasWatchOnlyOwner, inferredWorkloads } from '../../kubernetes/objects/other-owners.ts';
import {
  observedPods,
  replicaSetOwners,
  workloadUidOf,
} from '../../kubernetes/objects/ownership.ts';
import {
  controllerOf,
  type ObservedPod,
  podFacts,
  workloadFacts,
} from '../../kubernetes/objects/pod-facts.ts';
import { at, textAt, textsAt } from '../../kubernetes/objects/raw-json.ts';
import { selectorAt } from '../../kubernetes/objects/selecting-facts.ts';
import type { OwnedFacts } from './population.ts';
import { bothFacts, mapFact, type Place, type ReadPorts, readList, readObject } from './reads.ts';

const APPS = { group: 'apps', version: 'v1' } as const;
const REPLICA_SET = 'ReplicaSet';

type Labels = Readonly<Record<string, string>>;

/** Lets the API server leave out what lacks these labels: of ten thousand pods a workload has a few. */
export const labelled = (labels: Labels): Pick<Place, 'labelSelector'> => {
  const labelSelector = Object.entries(labels)
    .map(([name, value]) => `${name}=${value}`)
    .join(',');
  return labelSelector === '' ? {} : { labelSelector };
};

/** Pods with their owners, and the ReplicaSets that link them. */
export interface OwnedPods {
  readonly pods: readonly (OwnedFacts & { readonly pod: ObservedPod })[];
  readonly replicaSets: readonly unknown[];
}

/** Lists the pods with these labels, or all of a namespace, with their owners. */
export const readPods = async (
  ports: ReadPorts,
  namespace: string,
  labels: Labels = {},
): Promise<Fact<OwnedPods>> => {
  const [pods, replicaSets] = await Promise.all([
    readList(ports, { group: '', version: 'v1', resource: 'pods', namespace, ...labelled(labels) }),
    readList(ports, { ...APPS, resource: 'replicasets', namespace, ...labelled(labels) }),
  ]);
  return bothFacts(pods, replicaSets, (items, sets) => {
    const owners = replicaSetOwners(sets);
    const owned = observedPods(items).map((pod) => {
      return { ...pod, pod, workloadUid: workloadUidOf(pod, owners) };
    });
    return { pods: owned, replicaSets: sets };
  });
};

/** Labels that the expressions of a workload's selector leave no choice about: `app in (web)`. */
const pinnedLabels = (workload: unknown): Labels =>
  Object.fromEntries(
    (selectorAt(workload, 'selector').matchExpressions ?? []).flatMap(
      ({ key, operator, values }) =>
        operator === 'In' && values?.length === 1 ? values.map((value) => [key, value]) : [],
    ),
  );

/** Reads a workload by name; a known `null`: it does not exist, or is of a kind that we do not know. */
export const readWorkload = async (
  ports: ReadPorts,
  ref: Pick<WorkloadRef, 'kind' | 'namespace' | 'name'>,
): Promise<Fact<WorkloadFacts | null>> => {
  if (!isHealable(ref.kind)) return known(null, ports.clock.wallMs(), ref.kind);
  const place = { ...collectionOf(ref.kind), namespace: ref.namespace, name: ref.name };
  const fact = await readObject(ports, place);
  if (fact.kind === 'unknown') return fact;
  if (fact.value === null) return { ...fact, value: null };
  const facts = workloadFacts(fact.value, typeOf(ref.kind));
  return facts === null
    ? { kind: 'unknown', missing: `${fact.source}: the object has no name or uid` }
    : {
        ...fact,
        value: { ...facts, podLabels: { ...pinnedLabels(fact.value), ...facts.podLabels } },
      };
};

/** The object of another operator is never read: all that is known of it follows from its pods. */
export const readInferredWorkload = async (
  ports: ReadPorts,
  owner: WorkloadRef,
): Promise<Fact<WorkloadFacts | null>> =>
  mapFact(await readPods(ports, owner.namespace), ({ pods }) => {
    const own = pods.filter(
      ({ workloadUid, pod }) => workloadUid === owner.uid && hasWatchOnlyOwner(pod, owner),
    );
    return inferredWorkloads(own.map(({ pod }) => ({ pod, owner })))[0] ?? null;
  });

const templatePodOf = (workload: unknown, template: unknown): PodFacts | null => {
  const { metadata, spec } = Object(template);
  const { labels, annotations } = Object(metadata);
  return spec
    ? podFacts({ metadata: { ...Object(at(workload, 'metadata')), labels, annotations }, spec })
    : null;
};

/** Reads a Job or CronJob, and the pod that it would create. The default roles may list them, but not get them. */
export const readBatchWorkload = async (
  ports: ReadPorts,
  { apiVersion, kind, namespace, name }: WorkloadRef,
): Promise<{ workload: Fact<WorkloadFacts | null>; target: Fact<PodFacts | null> }> => {
  const { group, version, resource } = kind === JOBS.kind ? JOBS : CRON_JOBS;
  const place = { group, version, resource, namespace, fieldSelector: `metadata.name=${name}` };
  const raw = mapFact(await readList(ports, { ...place, isWhole: true }), (items) =>
    items.find((each) => at(each, 'metadata', 'name') === name),
  );
  return {
    workload: mapFact(raw, (found) => workloadFacts(found, { apiVersion, kind })),
    target: mapFact(raw, (found) =>
      templatePodOf(found, at(at(found, 'spec', 'jobTemplate') ?? found, 'spec', 'template')),
    ),
  };
};

/** Reads the pod that a workload would create, under the workload's own name and UID. */
export const readTemplatePod = async (
  ports: ReadPorts,
  { kind, namespace, name }: WorkloadRef,
): Promise<Fact<PodFacts | null>> => {
  if (!isHealable(kind)) return known(null, ports.clock.wallMs(), kind);
  return mapFact(await readObject(ports, { ...collectionOf(kind), namespace, name }), (raw) =>
    templatePodOf(raw, at(raw, 'spec', 'template')),
  );
};

/** Reads the workloads that one target of a policy can select, and maybe more. */
const readCandidates = async (
  ports: ReadPorts,
  namespace: string,
  { kind, resourceName, selector }: PolicyTarget,
): Promise<Fact<readonly WorkloadFacts[]>> => {
  if (!isHealable(kind)) return known([], ports.clock.wallMs(), kind);
  if (resourceName !== undefined) {
    const fact = await readWorkload(ports, { kind, namespace, name: resourceName });
    return mapFact(fact, (workload) => (workload === null ? [] : [workload]));
  }
  const place = { ...collectionOf(kind), namespace };
  const fact = await readList(
    ports,
    { ...place, ...labelled(selector?.matchLabels ?? {}) },
    isOptionalKind(kind),
  );
  const type = typeOf(kind);
  return mapFact(fact, (items) =>
    items.map((item) => workloadFacts(item, type)).filter((each) => each !== null),
  );
};

/** Reads the workloads that a policy selects. */
export const readSelected = async (
  ports: ReadPorts,
  policy: HealingPolicy,
): Promise<Fact<readonly WorkloadFacts[]>> => {
  const { namespace } = policy.metadata;
  const lists = await Promise.all(
    policy.spec.targets.map((target) => readCandidates(ports, namespace, target)),
  );
  const all = lists.reduce((a, b) => bothFacts(a, b, (some, more) => [...some, ...more]));
  return mapFact(all, (workloads) => {
    const selected = workloads.filter((each) => selectingTarget(policy, each) !== undefined);
    return [...new Map(selected.map((each) => [each.ref.uid, each])).values()];
  });
};

/**
 * Walks from a pod up to its workload with live reads. A known `null`: it has no owner, or one
 * of an unsupported kind.
 */
export const walkOwners = async (
  ports: ReadPorts,
  pod: ObservedPod,
): Promise<Fact<WorkloadFacts | null>> => {
  const { namespace } = pod.facts;
  const noOwner = (source: string): Fact<null> => ({
    kind: 'known',
    value: null,
    observedAtMs: ports.clock.wallMs(),
    source,
  });
  let owner = pod.facts.controller;
  if (owner?.kind === REPLICA_SET) {
    const place = { ...APPS, resource: 'replicasets', namespace, name: owner.name };
    const replicaSet = await readObject(ports, place);
    if (replicaSet.kind === 'unknown') return replicaSet;
    const isSame = textAt(replicaSet.value, 'metadata', 'uid') === owner.uid;
    owner = isSame ? controllerOf(replicaSet.value) : null;
  }
  if (owner === null || owner.kind === REPLICA_SET) return noOwner(`owner of ${pod.facts.name}`);
  const workload = await readWorkload(ports, { kind: owner.kind, namespace, name: owner.name });
  if (workload.kind === 'known' && workload.value?.ref.uid !== owner.uid) {
    return { ...workload, value: null };
  }
  return workload;
};

/** What ties the newest ReplicaSet of a Deployment to it. */
const REVISION = 'deployment.kubernetes.io/revision';

/** Finds the label of the ReplicaSet that a Deployment fills now; `null`: its controller has not caught up. */
const currentHash = (
  { ref, generation, observedGeneration, annotations, argo, update }: WorkloadFacts,
  replicaSets: readonly unknown[],
): string | null => {
  if (argo !== undefined) return update.revision || null;
  const revision = annotations[REVISION];
  if (revision === undefined || observedGeneration < generation) return null;
  const current = replicaSets.find(
    (each) =>
      controllerOf(each)?.uid === ref.uid &&
      textsAt(each, 'metadata', 'annotations')[REVISION] === revision,
  );
  return textAt(current, 'metadata', 'labels', 'pod-template-hash') || null;
};

/** A workload as it is seen while an effect settles. */
export interface SeenWorkload {
  /** The further lists that an action follows, by name. */
  readonly followed?: Readonly<Record<string, readonly unknown[]>>;
  /** A mark forbids quoting what its pods, or those that an action follows, have printed. */
  readonly isTextWithheld?: boolean;
  /** The workload now; `null`: it is gone. */
  readonly workload: WorkloadFacts | null;
  /** Its pods now. */
  readonly pods: readonly ObservedPod[];
  /** Hash of the ReplicaSet that a Deployment fills now, or of a Rollout's stable one; `null`: that is not known. */
  readonly templateHash: string | null;
  /** The further workloads of a revert, or the client of a backend that is tried. */
  readonly others?: readonly SeenWorkload[];
  /** Another deploy has written one of the action's objects since it was admitted. */
  readonly isRedeployed?: boolean;
}

/** Observes a workload and its pods; unknown while any of it cannot be read. */
export const observeWorkload = async (
  ports: ReadPorts,
  ref: WorkloadRef,
): Promise<Fact<SeenWorkload>> => {
  const workload = await readWorkload(ports, ref);
  if (workload.kind === 'unknown') return workload;
  const same = workload.value?.ref.uid === ref.uid ? workload.value : null;
  // The pod labels of a deleted workload are unknown, so all pods are listed.
  const seen = await readPods(ports, ref.namespace, same?.podLabels);
  return mapFact(seen, ({ pods, replicaSets }) => ({
    workload: same,
    pods: pods.filter(({ workloadUid }) => workloadUid === ref.uid).map(({ pod }) => pod),
    templateHash: same && currentHash(same, replicaSets),
  }));
};
