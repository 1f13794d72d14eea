// SPDX-License-Identifier: Apache-2.0
/** Live reads for scaling: autoscalers, and workloads of any kind that has the scale subresource. */

import { type Fact, known, unknown } from '../../../base/domain/actions/fact.ts';
import type { PodFacts, WorkloadFacts } from '../../../base/domain/actions/healing.ts';
import type { ReplicaOwner } from '../../../base/domain/actions/scaling.ts';
import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import { selectorMatches } from '../../../base/domain/cluster/label-selector.ts';
import { parseQuantity } from '../../../base/domain/text/quantity-text.ts';
import { observedPods } from '../../../kubernetes/objects/ownership.ts';
import { type ObservedPod, workloadFacts } from '../../../kubernetes/objects/pod-facts.ts';
import { countAt, listAt, textAt } from '../../../kubernetes/objects/raw-json.ts';
import {
  groupVersionOf,
  isKedasOwn,
  SCALERS,
  type Scaler,
  workloadAsOwner,
} from '../../../kubernetes/objects/replica-owner.ts';
import { selectingBudget } from '../../../kubernetes/objects/selecting-facts.ts';
import {
  bothFacts,
  mapFact,
  type Place,
  type ReadPorts,
  readList,
  readObject,
} from '../../gather/reads.ts';
import { labelled } from '../../gather/workloads.ts';

const PODS = { group: '', version: 'v1', resource: 'pods' } as const;

/** A workload by its name. */
export type NamedWorkload = Omit<WorkloadRef, 'uid'>;

/** Lists autoscalers of all kinds; of a kind that is not installed there are none. */
export const readScalers = async (
  { cluster, clock }: ReadPorts,
  where: Pick<Place, 'namespace'>,
): Promise<Fact<readonly Scaler[]>> => {
  const found: Scaler[] = [];
  for (const type of SCALERS) {
    const reply = await cluster.send({ verb: 'list', ...type.place, ...where });
    if (reply.kind === 'refused' && reply.status === 404) continue;
    if (reply.kind !== 'ok') return unknown(`LIST ${type.place.resource}: ${reply.message}`);
    for (const raw of listAt(reply.body, 'items')) if (!isKedasOwn(raw)) found.push({ type, raw });
  }
  return known(found, clock.wallMs(), 'LIST of autoscalers');
};

/** Discovery documents by `apiVersion`, for several reads to share. */
export type DiscoveryCache = Map<string, Promise<Fact<unknown>>>;

/** Discovers the resource name of a kind; a known `null`: there is no such kind. */
const readPlace = async (
  ports: ReadPorts,
  { apiVersion, kind, namespace, name }: NamedWorkload,
  discovered: DiscoveryCache,
): Promise<Fact<Place | null>> => {
  const api = groupVersionOf(apiVersion);
  if (apiVersion === 'apps/v1') {
    const resource = `${kind.toLowerCase()}s`;
    return known({ ...api, resource, namespace, name }, ports.clock.wallMs(), kind);
  }
  const reading = discovered.getOrInsertComputed(apiVersion, () =>
    readObject(ports, { ...api, resource: '' }),
  );
  return mapFact(await reading, (discovery) => {
    const resource = listAt(discovery, 'resources')
      .filter((each) => textAt(each, 'kind') === kind)
      .map((each) => textAt(each, 'name'))
      .find((each) => !each.includes('/'));
    return resource === undefined ? null : { ...api, resource, namespace, name };
  });
};

/** A workload as the API server has it now. */
export interface Scalable {
  readonly workload: WorkloadFacts;
  readonly itself: ReplicaOwner;
  /** Selects its pods; empty: it does not say. */
  readonly labelSelector: string;
}

/** Reads a workload of any kind; a known `null`: it does not exist. */
export const readScalable = async (
  ports: ReadPorts,
  named: NamedWorkload,
  discovered: DiscoveryCache = new Map(),
): Promise<Fact<Scalable | null>> => {
  const { apiVersion, kind } = named;
  const found = await readPlace(ports, named, discovered);
  if (found.kind === 'unknown' || found.value === null) return mapFact(found, () => null);
  const place = found.value;
  const object = await readObject(ports, place);
  if (object.kind === 'unknown') return object;
  const facts = workloadFacts(object.value, { apiVersion, kind });
  if (facts === null) return { ...object, value: null };
  const scale =
    apiVersion === 'apps/v1' ? object : await readObject(ports, { ...place, subresource: 'scale' });
  if (scale.kind === 'unknown') return scale;
  if (scale.value === null) return unknown(`the kind ${kind} has no scale subresource`);
  const desiredReplicas = countAt(scale.value, 0, 'spec', 'replicas');
  const value = {
    workload: { ...facts, desiredReplicas },
    itself: workloadAsOwner(object.value, place, desiredReplicas),
    labelSelector: textAt(scale.value, 'status', 'selector'),
  };
  return { ...object, value };
};

/** Lists the pods of a workload whose kind no watch follows. */
export const readPodsOf = async (
  ports: ReadPorts,
  { workload: { ref }, labelSelector }: Scalable,
): Promise<Fact<readonly ObservedPod[]>> =>
  labelSelector === ''
    ? unknown(`the scale subresource of ${ref.kind} ${ref.name} has no \`status.selector\``)
    : mapFact(
        await readList(ports, { ...PODS, namespace: ref.namespace, labelSelector }),
        observedPods,
      );

/** Lists the PodDisruptionBudgets that select this pod, with their `minAvailable`. */
export const readMinAvailable = async (ports: ReadPorts, { namespace, labels }: PodFacts) => {
  const place = { group: 'policy', version: 'v1', resource: 'poddisruptionbudgets', namespace };
  return mapFact(await readList(ports, place), (items) =>
    items.flatMap((raw) => {
      const budget = selectingBudget(raw);
      if (budget === null || !selectorMatches(budget.selector, labels)) return [];
      return [{ name: budget.name, pods: countAt(raw, 0, 'spec', 'minAvailable') }];
    }),
  );
};

const cores = (containers: readonly unknown[], text: (container: unknown) => string): number =>
  containers.reduce<number>((all, each) => all + (parseQuantity(text(each)) ?? 0), 0);

/** Reads the cores that some pods use together, by metrics.k8s.io, and that one may use: its limit, else its request. */
export const readCpu = async (
  ports: ReadPorts,
  workload: WorkloadFacts,
  pods: readonly [PodFacts, ...PodFacts[]],
): Promise<Fact<{ readonly used: number; readonly ofOnePod: number }>> => {
  const { namespace } = workload.ref;
  const [pod, listed] = await Promise.all([
    readObject(ports, { ...PODS, namespace, name: pods[0].name }),
    readCoresByPod(ports, workload),
  ]);
  if (listed.kind === 'unknown') return listed;
  const own = pods.flatMap(({ name }) => listed.value.get(name) ?? []);
  if (own.length < pods.length)
    return unknown(`metrics.k8s.io has metrics for ${own.length} of the ${pods.length} pods`);
  if (pod.kind === 'known' && pod.value === null) return unknown(`pod ${pods[0].name} is gone`);
  return bothFacts(pod, listed, (raw) => ({
    used: own.reduce((sum, each) => sum + each, 0),
    ofOnePod: cores(
      listAt(raw, 'spec', 'containers'),
      (each) =>
        textAt(each, 'resources', 'limits', 'cpu') || textAt(each, 'resources', 'requests', 'cpu'),
    ),
  }));
};

/** Reads the cores that each pod of a workload uses, by its name. */
export const readCoresByPod = async (
  ports: ReadPorts,
  { ref: { namespace }, podLabels }: WorkloadFacts,
): Promise<Fact<ReadonlyMap<string, number>>> => {
  const metrics = { ...PODS, group: 'metrics.k8s.io', version: 'v1beta1' };
  const usedBy = (pod: unknown): number =>
    cores(listAt(pod, 'containers'), (each) => textAt(each, 'usage', 'cpu'));
  return mapFact(
    await readList(ports, { ...metrics, namespace, ...labelled(podLabels) }),
    (pods) => new Map(pods.map((pod) => [textAt(pod, 'metadata', 'name'), usedBy(pod)])),
  );
};
