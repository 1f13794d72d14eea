// SPDX-License-Identifier: Apache-2.0
/**
 * The DaemonSet controller with `RollingUpdate`. Source: kubernetes, pkg/controller/daemon.
 *
 * Left out: `maxSurge`, node selectors, `minReadySeconds`, and the scheduler: a pod always fits on its node.
 */
import { type ModelObject, PODS } from '../../../src/offline/simulate/api-server.ts';
import {
  type Api,
  DAEMON_SETS,
  isActive,
  isOwnedBy,
  isReady,
  type Json,
  markDeleted,
  NODES,
  ownedBy,
  REVISION_HASH,
  templateHashOf,
  timestamp,
} from './objects.ts';
import { suffixOf } from './replica-sets.ts';
import { syncRevision } from './stateful-sets.ts';

const TOLERATIONS = [
  ['not-ready', 'NoExecute'],
  ['unreachable', 'NoExecute'],
  ['unschedulable', 'NoSchedule'],
].map(([name, effect]) => ({ key: `node.kubernetes.io/${name}`, operator: 'Exists', effect }));

const tolerationsOf = ({ spec }: ModelObject): Json[] => [
  ...(spec.template.spec.tolerations ?? []),
  ...TOLERATIONS,
];

/** A node that is not Ready also has a NoSchedule taint. Its pod stays, but no longer counts. */
const shouldRun = (set: ModelObject, node: ModelObject): boolean =>
  (node.spec.taints ?? []).every((taint: Json) =>
    tolerationsOf(set).some(
      ({ key = taint.key, effect = taint.effect }) => key === taint.key && effect === taint.effect,
    ),
  );

const podOf = (set: ModelObject, nodeName: string, hash: string, serial: number) => {
  const [{ name, namespace }, { metadata, spec }] = [set.metadata, set.spec.template];
  const matchFields = [{ key: 'metadata.name', operator: 'In', values: [nodeName] }];
  const nodeAffinity = {
    requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ matchFields }] },
  };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      ...metadata,
      name: `${name}-${suffixOf(`${name}${serial}`, 5)}`,
      namespace,
      labels: { ...metadata.labels, [REVISION_HASH]: hash },
      ownerReferences: ownedBy(set),
    },
    spec: { ...spec, nodeName, tolerations: tolerationsOf(set), affinity: { nodeAffinity } },
  };
};

export const syncDaemonSet = (
  api: Api,
  set: ModelObject,
  hash: string,
  serial: (() => number) | null,
): void => {
  const [{ server, clock }, { metadata, spec, status }] = [api, set];
  if (status?.observedGeneration !== metadata.generation)
    syncRevision(api, set, `${metadata.name}-${hash}`, { [REVISION_HASH]: hash });
  const nodes = server
    .peek(NODES)
    .flatMap((node) => (shouldRun(set, node) ? node.metadata.name : []));
  const pods = server.peek(PODS).filter((pod) => isOwnedBy(pod, set));
  const vacant = nodes.filter((node) => pods.every((pod) => pod.spec.nodeName !== node));
  const lastTransitionTime = timestamp(clock.wallMs());
  const conditions = [{ type: 'PodScheduled', status: 'True', lastTransitionTime }];
  for (const node of serial ? vacant : [])
    server.put(PODS, {
      ...podOf(set, node, hash, serial!()),
      status: { phase: 'Pending', conditions },
    });
  const old = pods.filter((pod) => isActive(pod) && templateHashOf(pod) !== hash);
  const unavailable = vacant.length + pods.filter((pod) => !isActive(pod) || !isReady(pod)).length;
  const spare = Math.max(0, spec.updateStrategy.rollingUpdate.maxUnavailable - unavailable);
  for (const each of [
    ...old.filter((pod) => !isReady(pod)),
    ...old.filter(isReady).slice(0, spare),
  ])
    server.update(PODS, each.metadata, (pod) => markDeleted(pod, clock.wallMs()));
  const counted = pods.filter((pod) => nodes.includes(pod.spec.nodeName));
  const ready = counted.filter(isReady).length;
  server.update(DAEMON_SETS, metadata, (next) => {
    next.status = {
      observedGeneration: metadata.generation,
      desiredNumberScheduled: nodes.length,
      currentNumberScheduled: counted.length,
      numberMisscheduled: pods.length - counted.length,
      numberReady: ready,
      // The API server omits these when they are zero.
      numberAvailable: ready || undefined,
      numberUnavailable: nodes.length - ready || undefined,
      updatedNumberScheduled:
        counted.filter((pod) => templateHashOf(pod) === hash).length || undefined,
    };
  });
};
