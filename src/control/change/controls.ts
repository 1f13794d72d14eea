// SPDX-License-Identifier: Apache-2.0
/** Live reads of the objects with which users pause Homeostat: the policy, its namespace and the operator's. */
import type { HealingPolicy } from '../../api/healing-policy.ts';
import { GROUP, VERSION } from '../../api/scalars.ts';
import { type Fact, unknown } from '../../base/domain/actions/fact.ts';
import { parseHealingPolicy } from '../../kubernetes/objects/parse-kinds.ts';
import { marksOf, textsAt } from '../../kubernetes/objects/raw-json.ts';
import { gatherClusterPolicies } from '../gather/cluster-policies.ts';
import { mapFact, type ReadPorts, readObject } from '../gather/reads.ts';
import type { ChangeFacts, Controls } from '../safety/change-facts.ts';
import type { Refusal } from '../safety/guard-table.ts';
import { policyText } from '../safety/object-names.ts';

/** Where HealingPolicies are read. */
export const POLICIES = { group: GROUP, version: VERSION, resource: 'healingpolicies' } as const;

/** A policy as it was when a change was proposed. */
export interface PolicyIdentity {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}

const getNamespace = (ports: ReadPorts, name: string): Promise<Fact<unknown>> =>
  readObject(ports, { group: '', version: 'v1', resource: 'namespaces', name });

/** Reads the labels and annotations of a namespace. */
export const readNamespace = async (
  ports: ReadPorts,
  name: string,
): Promise<Controls['namespace']> => {
  const fact = await getNamespace(ports, name);
  if (fact.kind === 'unknown') return fact;
  if (fact.value === null) return unknown(`${fact.source}: the namespace does not exist`);
  return { ...fact, value: { name, ...marksOf(fact.value) } };
};

/** Reads the annotations of the operator's namespace. */
export const readOperatorAnnotations = async (
  ports: ReadPorts,
  operatorNamespace: string,
): Promise<Controls['operatorAnnotations']> =>
  mapFact(await getNamespace(ports, operatorNamespace), (raw) =>
    textsAt(raw, 'metadata', 'annotations'),
  );

/** Reads a HealingPolicy; unknown when it is no longer the same object. */
export const readPolicy = async (
  ports: ReadPorts,
  { namespace, name, uid }: PolicyIdentity,
): Promise<Controls['policy']> => {
  const fact = await readObject(ports, { ...POLICIES, namespace, name });
  if (fact.kind === 'unknown') return fact;
  const policy = parseHealingPolicy(fact.value);
  if (policy === null) return unknown(`${fact.source}: the policy was deleted or is invalid`);
  return policy.metadata.uid === uid
    ? { ...fact, value: policy }
    : unknown(`${fact.source}: the policy was deleted and created again`);
};

/** Finds a ClusterHealingPolicy among those that select its namespace; unknown when it is no longer one of them. */
export const clusterPolicyAmong = (
  policies: Fact<readonly HealingPolicy[]>,
  { namespace, name, uid }: PolicyIdentity,
): Controls['policy'] => {
  if (policies.kind === 'unknown') return policies;
  const policy = policies.value.find(({ metadata }) => metadata.uid === uid);
  return policy === undefined
    ? unknown(
        `ClusterHealingPolicy ${name} was deleted, is invalid, or no longer selects namespace ${namespace}`,
      )
    : { ...policies, value: policy };
};

/** Reads the controls of a change again. */
export const readControls = async (
  ports: ReadPorts,
  { policy: seen, plan, operatorNamespace }: ChangeFacts,
): Promise<Controls> => {
  const namespaceRead = readNamespace(ports, plan.target.workload.namespace);
  const policyRead = async (): Promise<Controls['policy']> => {
    if (seen.kind === 'unknown') return seen;
    const { metadata, cluster } = seen.value;
    if (cluster === undefined) return readPolicy(ports, metadata);
    // The HealingPolicies stay as the watch showed them: a typo in one must not stop a repair halfway.
    const own = { ...seen, value: cluster.own };
    const selecting = await gatherClusterPolicies(ports, namespaceRead, operatorNamespace, own);
    return clusterPolicyAmong(selecting, metadata);
  };
  const [policy, namespace, operatorAnnotations] = await Promise.all([
    policyRead(),
    namespaceRead,
    readOperatorAnnotations(ports, operatorNamespace),
  ]);
  return { policy, namespace, operatorAnnotations };
};

/** Refuses a change that was proposed under an earlier spec of its policy. */
export const editedPolicy = (
  { policy: before }: Controls,
  { policy: now }: Controls,
): Refusal | null =>
  before.kind === 'known' &&
  now.kind === 'known' &&
  before.value.metadata.generation !== now.value.metadata.generation
    ? {
        reason: 'TargetChanged',
        message: `${policyText(now.value)} was edited after this change was proposed; it is evaluated again`,
      }
    : null;
