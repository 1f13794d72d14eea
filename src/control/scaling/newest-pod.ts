// SPDX-License-Identifier: Apache-2.0
/** Reads what the watch cache does not keep of a pod: its mounts, and the access modes of its claims. */
import { type Fact, known, unknown } from '../../base/domain/actions/fact.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { type ReadPorts, readObject } from '../gather/reads.ts';
import type { NewestPod, ScalingFacts } from './decide/facts.ts';

const CORE = { group: '', version: 'v1' } as const;

const writableHostPathOf = (pod: unknown): string | undefined => {
  const written = ['containers', 'initContainers']
    .flatMap((list) => listAt(pod, 'spec', list))
    .flatMap((container) => listAt(container, 'volumeMounts'))
    .filter((mount) => at(mount, 'readOnly') !== true)
    .map((mount) => textAt(mount, 'name'));
  return listAt(pod, 'spec', 'volumes')
    .filter((volume) => at(volume, 'hostPath') !== undefined)
    .map((volume) => textAt(volume, 'name'))
    .find((name) => written.includes(name));
};

/** An added pod will be like the newest one. */
export const readNewestPod = async (
  ports: ReadPorts,
  pods: ScalingFacts['pods'],
): Promise<Fact<NewestPod>> => {
  const [pod] = pods.toSorted((a, b) => b.createdAtMs - a.createdAtMs);
  if (pod === undefined) return unknown('the workload has no pods');
  const read = (resource: string, name: string) =>
    readObject(ports, { ...CORE, resource, namespace: pod.namespace, name });
  const raw = await read('pods', pod.name);
  if (raw.kind === 'unknown') return raw;
  if (raw.value === null) return unknown(`pod ${pod.name} no longer exists`);
  const accessModes: Record<string, readonly string[]> = {};
  for (const name of pod.claims) {
    const claim = await read('persistentvolumeclaims', name);
    if (claim.kind === 'unknown') return claim;
    accessModes[name] = listAt(claim.value, 'spec', 'accessModes').map(String);
  }
  const writableHostPath = writableHostPathOf(raw.value);
  return known({ pod, accessModes, writableHostPath }, raw.observedAtMs, raw.source);
};
