// SPDX-License-Identifier: Apache-2.0
/**
 * The facts of a workload that no move changes, read with the operator's own readers from objects as an API server
 * would hold them. The cluster has enough nodes, in three zones, and the scheduler spreads pods evenly over them.
 */
import type { HealingPolicy } from '../../../api/healing-policy.ts';
import {
  type NodeFacts,
  type PodFacts,
  REVISION_LABEL,
  type WorkloadFacts,
} from '../../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { ARGO_HASH } from '../../../kubernetes/objects/argo-rollout.ts';
import { podFacts, workloadFacts } from '../../../kubernetes/objects/pod-facts.ts';
import { at, listAt, textAt, textsAt } from '../../../kubernetes/objects/raw-json.ts';
import type { SystemKind } from '../../../theory/quorum/remedies.ts';
import { groupKindOf } from '../group-kind.ts';
import { type Circumstances, type Inventory, podLabelsOf, targetableOf } from '../inventory.ts';
import type { Parsed } from '../rules.ts';

/** The label that names the zone of a node. */
export const ZONE = 'topology.kubernetes.io/zone';
/** The label that names a node. */
export const HOSTNAME = 'kubernetes.io/hostname';
/** Pod `i` runs in zone `i` modulo their number. */
export const ZONES = ['a', 'b', 'c'] as const;
/** The revision that the pods run. */
export const CURRENT_HASH = 'current';
/** The most replicas that a workload may start with, and how far autoscalers are usually followed. */
export const MAX_REPLICAS = 1_000;

const DAY_MS = 86_400_000;

export interface World extends Circumstances {
  readonly inventory: Inventory;
  /** Those that are not in mode Observe. One in mode DryRun is explored as if it acted. */
  readonly policies: readonly Parsed<HealingPolicy>[];
  readonly workload: WorkloadFacts;
  readonly rawPod: unknown;
  /** The container that has the problems. */
  readonly container: string;
  readonly isQuorum: boolean;
  readonly groupKind: SystemKind | null;
  /** Whether the input mentions zones. Otherwise the cluster may have only one, and its loss is not explored. */
  readonly hasZones: boolean;
  /** Whether anti-affinity or a spread constraint asks for different nodes, be it only as a preference. */
  readonly isSpread: boolean;
  /** No move goes beyond this. */
  readonly maxReplicas: number;
  pods(replicas: number): readonly PodFacts[];
  nodes(replicas: number): readonly NodeFacts[];
}

/** A LimitRange may add a limit that the template lacks. */
const withLimit = (container: unknown) => {
  const memory = textAt(container, 'resources', 'limits', 'memory') || '64Mi';
  const limits = { ...(at(container, 'resources', 'limits') as object), memory };
  const resources = { ...(at(container, 'resources') as object), limits };
  return { ...(container as object), name: textAt(container, 'name') || 'app', resources };
};

const rawPodOf = ({ workload }: Inventory, nowMs: UnixMs) => {
  const { kind, namespace, name } = workload.id;
  const template = at(workload.raw, 'spec', 'template');
  const containers = listAt(template, 'spec', 'containers').map(withLimit);
  const claims = listAt(workload.raw, 'spec', 'volumeClaimTemplates').map((each) => ({
    persistentVolumeClaim: { claimName: textAt(each, 'metadata', 'name') },
  }));
  const isStateful = kind === 'StatefulSet';
  const label = kind === 'Rollout' ? ARGO_HASH : 'pod-template-hash';
  const hash = { [isStateful ? REVISION_LABEL : label]: CURRENT_HASH };
  return {
    metadata: {
      namespace,
      name,
      uid: 'pod',
      resourceVersion: '1',
      creationTimestamp: new Date(nowMs - DAY_MS).toISOString(),
      labels: { ...podLabelsOf(workload), ...hash },
      annotations: textsAt(template, 'metadata', 'annotations'),
      ownerReferences: [
        { kind: isStateful ? kind : 'ReplicaSet', name, uid: 'owner', controller: true },
      ],
    },
    spec: {
      containers,
      initContainers: at(template, 'spec', 'initContainers'),
      hostNetwork: at(template, 'spec', 'hostNetwork'),
      resources: at(template, 'spec', 'resources'),
      volumes: [...listAt(template, 'spec', 'volumes'), ...claims],
    },
    status: {
      phase: 'Running',
      conditions: [{ type: 'Ready', status: 'True' }],
      containerStatuses: containers,
    },
  };
};

const workloadOf = ({ workload }: Inventory): WorkloadFacts => {
  const { ref } = targetableOf(workload);
  const metadata = {
    ...(at(workload.raw, 'metadata') as object),
    ...ref,
    resourceVersion: '1',
    generation: 1,
  };
  const status = {
    observedGeneration: 1,
    updateRevision: CURRENT_HASH,
    currentPodHash: CURRENT_HASH,
    stableRS: CURRENT_HASH,
  };
  return workloadFacts({ metadata, spec: at(workload.raw, 'spec'), status }, ref) as WorkloadFacts;
};

/** Lists the node labels by which a workload asks to be spread. */
const topologyKeysOf = ({ workload }: Inventory): readonly string[] => {
  const spec = at(workload.raw, 'spec', 'template', 'spec');
  const terms = (strength: string) =>
    listAt(
      spec,
      'affinity',
      'podAntiAffinity',
      `${strength}DuringSchedulingIgnoredDuringExecution`,
    );
  return [
    ...terms('required'),
    ...terms('preferred').map((each) => at(each, 'podAffinityTerm')),
    ...listAt(spec, 'topologySpreadConstraints'),
  ].map((each) => textAt(each, 'topologyKey'));
};

/** Lists the first items of an endless sequence, each built once. */
const sequence = <T>(item: (index: number) => T) => {
  const items: T[] = [];
  return (count: number): readonly T[] => {
    while (items.length < count) items.push(item(items.length));
    return items.slice(0, count);
  };
};

const nodeAt = (index: number): NodeFacts => ({
  name: `node-${index}`,
  labels: { [HOSTNAME]: `node-${index}`, [ZONE]: ZONES[index % ZONES.length] as string },
  isOpen: true,
  taints: [],
});

/** Reads the facts. */
export const worldOf = (inventory: Inventory, circumstances: Circumstances): World => {
  const rawPod = rawPodOf(inventory, circumstances.nowMs);
  const pod = podFacts(rawPod) as PodFacts;
  const workload = workloadOf(inventory);
  const keys = topologyKeysOf(inventory);
  const nodes = sequence(nodeAt);
  const groupKind = inventory.isAssumed ? null : groupKindOf(inventory);
  const hasZoneRule = inventory.invariants.some(
    ({ value: { spec } }) =>
      'noSingleZone' in spec || textAt(spec, 'votersSpread', 'topologyKey') === ZONE,
  );
  return {
    ...circumstances,
    inventory,
    workload,
    rawPod,
    policies: inventory.policies.filter(({ value }) => value.spec.mode !== 'Observe'),
    container: pod.containers[0]?.name ?? '',
    isQuorum: groupKind !== null,
    groupKind,
    hasZones: hasZoneRule || keys.includes(ZONE),
    isSpread: keys.length > 0,
    maxReplicas: MAX_REPLICAS,
    pods: sequence((index) => {
      const name = `${pod.name}-${index}`;
      return { ...pod, name, uid: name, nodeName: `node-${index}` };
    }),
    nodes: (replicas) => nodes(replicas + ZONES.length),
  };
};
