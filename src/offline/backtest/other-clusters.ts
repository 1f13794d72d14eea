// SPDX-License-Identifier: Apache-2.0
/**
 * A backtest rebuilds the pods that only telemetry knows from their names. Another cluster that runs the same template
 * has ReplicaSets of the same name, so its pods must be told from this cluster's former ones first.
 */
import {
  CLUSTER_LABELS,
  differingLabel,
  NAMING_LABELS,
  type OtherCluster,
  otherClusterText,
} from '../../base/domain/telemetry/cluster-labels.ts';
import { controllerOf } from '../../kubernetes/objects/pod-facts.ts';
import { countAt } from '../../kubernetes/objects/raw-json.ts';
import { POD_SUFFIX } from './assumed-objects.ts';
import type { Life } from './lives.ts';
import { isNamedAfter } from './past-pods.ts';
import type { Heard, HeardOrigin, Recording } from './recording.ts';

/** A pod that is heard this close to the end of the recording still runs. */
const RUNNING_MS = 75_000;

/** Finds a label that sets a pod apart from the listed pods of its workload, or from others that ran beside it. */
const labelAgainst = (
  pod: Heard,
  { exporter, labels }: HeardOrigin,
  listed: readonly HeardOrigin[],
  peers: readonly Heard[],
): string | undefined => {
  const differences = (origins: readonly HeardOrigin[]) =>
    origins
      .filter((other) => other.exporter === exporter)
      .map((other) => differingLabel(labels, other.labels, CLUSTER_LABELS));
  if (differences(listed).includes(undefined)) return undefined;
  const beside = peers.filter((each) => each.firstMs < pod.lastMs && pod.firstMs < each.lastMs);
  const isForeign = (label: string): boolean =>
    label in labels &&
    listed.length > 0 &&
    listed.every((own) => own.labels[label] !== labels[label]);
  return (
    NAMING_LABELS.find(isForeign) ??
    differences(beside.flatMap(({ origins = [] }) => origins)).find(Boolean)
  );
};

/** A pod still runs at the end, though the listed pods of its ReplicaSet do too, and are all that it wants. */
const isSurplus = (pod: Heard, lives: readonly Life[], { pods, toMs }: Recording): boolean => {
  const runs = ({ lastMs }: Heard): boolean => toMs - lastMs <= RUNNING_MS;
  if (!runs(pod)) return false;
  const owner = lives.find(({ first }) => isNamedAfter(pod, first.object));
  const { object, atMs = Number.POSITIVE_INFINITY } = owner?.later.at(-1) ?? owner?.first ?? {};
  if (object?.kind !== 'ReplicaSet' || atMs > toMs) return false;
  const running = lives.filter(
    ({ first, fromMs }) =>
      controllerOf(first.object)?.uid === object.metadata.uid &&
      fromMs < pod.lastMs - RUNNING_MS &&
      pods.some((each) => each.name === first.object.metadata.name && runs(each)),
  );
  return running.length >= Math.max(1, countAt(object.spec, 1, 'replicas'));
};

/** Removes the pods that may be of another cluster from a recording, and says so in its notes. */
export const withoutOtherClusters = (recording: Recording, lives: readonly Life[]): Recording => {
  const objects = lives.map(({ first }) => first.object);
  const namespaces = new Set(objects.map(({ metadata }) => metadata.namespace));
  const keys = new Set(
    objects
      .filter(({ kind }) => kind === 'Pod')
      .flatMap(({ metadata }) => [metadata.uid, `${metadata.namespace}/${metadata.name}`]),
  );
  const isListed = ({ uid, namespace, name }: Heard) => keys.has(uid || `${namespace}/${name}`);
  const objection = (
    pod: Heard,
    listed: readonly HeardOrigin[],
    peers: readonly Heard[],
  ): OtherCluster | null => {
    const { namespace, origins = [] } = pod;
    const isPolled = origins.some(({ exporter }) => exporter !== '');
    const label =
      origins.map((each) => labelAgainst(pod, each, listed, peers)).find(Boolean) ??
      (isPolled && isSurplus(pod, lives, recording) ? 'pod' : undefined);
    if (label === undefined) return null;
    const [own, other] = new Set(listed.flatMap(({ labels }) => labels[label] ?? []));
    const source = isPolled ? 'prometheus' : 'otlp';
    return { namespace, source, label, own: other === undefined ? own : undefined };
  };
  const workloads = Map.groupBy(
    recording.pods.filter(
      ({ name, namespace }) => name !== '' && (lives.length === 0 || namespaces.has(namespace)),
    ),
    ({ namespace, name }) => `${namespace}/${name.replace(POD_SUFFIX, '')}`,
  );
  const found = new Map<Heard, OtherCluster>();
  for (const peers of workloads.values()) {
    const listed = peers.filter(isListed).flatMap(({ origins = [] }) => origins);
    for (const pod of peers) {
      const why = isListed(pod) ? null : objection(pod, listed, peers);
      if (why !== null) found.set(pod, why);
    }
  }
  return {
    ...recording,
    pods: recording.pods.filter((pod) => !found.has(pod)),
    notes: [...new Set([...recording.notes, ...[...found.values()].map(otherClusterNote)])],
  };
};

/** Says what a backtest ignored. */
export const otherClusterNote = (found: OtherCluster): string =>
  `Namespace ${found.namespace}: ${otherClusterText(found)}`;
