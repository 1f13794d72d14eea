// SPDX-License-Identifier: Apache-2.0
/** Finds out why the operator reports nothing about a workload, as far as the caller's permissions allow. */
import { policyIn, selectsNamespace } from '../../api/cluster-healing-policy.ts';
import { selectingTarget, type Targetable } from '../../api/policy-target.ts';
import { hasResource } from '../../kubernetes/client/discovery.ts';
import { BUILT_IN } from '../../kubernetes/client/resource.ts';
import {
  parseClusterHealingPolicy,
  parseHealingPolicy,
} from '../../kubernetes/objects/parse-kinds.ts';
import { marksOf } from '../../kubernetes/objects/raw-json.ts';
import type { Cluster } from '../cluster.ts';
import { KINDS } from '../kinds.ts';

/** `null`: some policies cannot be read. */
const isSelected = async (cluster: Cluster, workload: Targetable): Promise<boolean | null> => {
  const { namespace } = cluster;
  const own = await cluster.list({ type: KINDS.policies, namespace });
  const policies = own.items.flatMap((raw) => parseHealingPolicy(raw) ?? []);
  if (policies.some((policy) => selectingTarget(policy, workload))) return true;
  const wide = await cluster.list({ type: KINDS.clusterPolicies });
  const candidates = wide.items
    .flatMap((raw) => parseClusterHealingPolicy(raw) ?? [])
    .filter((policy) => selectingTarget(policyIn(policy, namespace, []), workload));
  if (candidates.length === 0) return own.missing === '' && wide.missing === '' ? false : null;
  const raw = await cluster.get(BUILT_IN.namespaces, { name: namespace }).catch(() => null);
  if (raw === null) return null;
  const facts = { name: namespace, ...marksOf(raw) };
  if (candidates.some((policy) => selectsNamespace(policy, facts, ''))) return true;
  return own.missing === '' ? false : null;
};

/** Why there is no verdict. */
export interface Silence {
  readonly reason: 'NotInstalled' | 'NotSelected' | 'NoResponse';
  readonly message: string;
}

/** Explains the silence. Only `NoResponse` may end by itself. */
export const explainSilence = async (
  cluster: Cluster,
  workload: Targetable,
  program: string,
): Promise<Silence> => {
  if (!(await hasResource(cluster.transport, KINDS.verdicts))) {
    const message =
      'the cluster has no ReleaseVerdict CRD: install Homeostat, or upgrade it together with its CRDs';
    return { reason: 'NotInstalled', message };
  }
  const { kind, name, namespace } = workload.ref;
  const title = `${kind} ${name} in ${namespace}`;
  const selected = await isSelected(cluster, workload);
  if (selected === false) {
    const message = `no policy selects ${title}, so its releases get no verdict: add it to the \`targets\` of a HealingPolicy`;
    return { reason: 'NotSelected', message };
  }
  const causes = `${selected ? '' : 'no policy selects it, or '}the operator is not running or does not watch this namespace`;
  const message = `the operator reports nothing about ${title}: ${causes}. Run \`${program} status -n ${namespace}\``;
  return { reason: 'NoResponse', message };
};
