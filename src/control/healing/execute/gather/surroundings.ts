// SPDX-License-Identifier: Apache-2.0
/** Reads the objects around a pod: the Services, NetworkPolicies and PodDisruptionBudgets of its namespace, and its claims. */
import { type Fact, known } from '../../../../base/domain/actions/fact.ts';
import type { PodFacts, PodSurroundings } from '../../../../base/domain/actions/healing.ts';
import { listAt } from '../../../../kubernetes/objects/raw-json.ts';
import {
  selectingBudget,
  selectingNetworkPolicy,
  selectingService,
} from '../../../../kubernetes/objects/selecting-facts.ts';
import { type Place, type ReadPorts, readAround, readObject } from '../../../gather/reads.ts';

const COLLECTIONS = [
  { place: { group: '', version: 'v1', resource: 'services' }, read: selectingService },
  {
    place: { group: 'networking.k8s.io', version: 'v1', resource: 'networkpolicies' },
    read: selectingNetworkPolicy,
  },
  {
    place: { group: 'policy', version: 'v1', resource: 'poddisruptionbudgets' },
    read: selectingBudget,
  },
] as const;

/** Reads the objects that select pods, and the access modes of the pod's claims. Unknown if any read fails. */
export const gatherSurroundings = async (
  ports: ReadPorts,
  { namespace, claims }: PodFacts,
): Promise<Fact<PodSurroundings>> => {
  const claimPlace = (name: string): Place => ({
    group: '',
    version: 'v1',
    resource: 'persistentvolumeclaims',
    namespace,
    name,
  });
  const [lists, volumes] = await Promise.all([
    Promise.all(COLLECTIONS.map(({ place }) => readAround(ports, { ...place, namespace }))),
    Promise.all(claims.map((name) => readObject(ports, claimPlace(name)))),
  ]);
  for (const fact of [...lists, ...volumes]) if (fact.kind === 'unknown') return fact;
  const selecting = COLLECTIONS.flatMap(({ read }, index) => {
    const list = lists[index];
    return list?.kind === 'known' ? list.value.map(read).filter((each) => each !== null) : [];
  });
  const accessModes = claims.map((name, index) => {
    const volume = volumes[index];
    const object = volume?.kind === 'known' ? volume.value : null;
    return [name, listAt(object, 'spec', 'accessModes').map(String)] as const;
  });
  return known(
    { selecting, claims: Object.fromEntries(accessModes) },
    ports.clock.wallMs(),
    `the objects that select pods in ${namespace}`,
  );
};
