// SPDX-License-Identifier: Apache-2.0
/** What ClusterHealingPolicies mean for one namespace now, by live reads. */
import { policyIn, selectsNamespace } from '../../api/cluster-healing-policy.ts';
import type { HealingPolicy } from '../../api/healing-policy.ts';
import { type Fact, unknown } from '../../base/domain/actions/fact.ts';
import { RECORDS } from '../../kubernetes/objects/healing-action.ts';
import {
  faultyPolicy,
  parseClusterHealingPolicy,
  parseHealingPolicy,
} from '../../kubernetes/objects/parse-kinds.ts';
import type { GatheredFacts } from '../safety/gathered-facts.ts';
import { bothFacts, type ReadPorts, readList } from './reads.ts';

const { group, version } = RECORDS;

/** Reads the policies of the namespace itself; an invalid one makes the result unknown, since it might take precedence. */
const readOwn = async (
  ports: ReadPorts,
  namespace: string,
): Promise<Fact<readonly HealingPolicy[]>> => {
  const fact = await readList(ports, { group, version, resource: 'healingpolicies', namespace });
  if (fact.kind === 'unknown') return fact;
  const faulty = fact.value.map(faultyPolicy).find((each) => each !== null);
  if (faulty !== undefined) {
    return unknown(
      `the targets of HealingPolicy ${namespace}/${faulty.metadata.name}: it is invalid (${faulty.message}), and it would take precedence over a ClusterHealingPolicy`,
    );
  }
  return { ...fact, value: fact.value.flatMap((each) => parseHealingPolicy(each) ?? []) };
};

/**
 * Reads every ClusterHealingPolicy that works in a namespace, as if each were a HealingPolicy there.
 * @param ownRead the HealingPolicies of that namespace; missing: they are read too
 */
export const gatherClusterPolicies = async (
  ports: ReadPorts,
  namespaceRead: Promise<GatheredFacts['namespace']>,
  operatorNamespace: string,
  ownRead?: Fact<readonly HealingPolicy[]>,
): Promise<Fact<readonly HealingPolicy[]>> => {
  const resource = 'clusterhealingpolicies';
  const [cluster, place] = await Promise.all([
    readList(ports, { group, version, resource }),
    namespaceRead,
  ]);
  if (place.kind === 'unknown') return place;
  const own = ownRead ?? (await readOwn(ports, place.value.name));
  return bothFacts(cluster, own, (items, ownPolicies) =>
    items
      .flatMap((each) => parseClusterHealingPolicy(each) ?? [])
      .filter((policy) => selectsNamespace(policy, place.value, operatorNamespace))
      .map((policy) => policyIn(policy, place.value.name, ownPolicies)),
  );
};
