// SPDX-License-Identifier: Apache-2.0
import {
  type ClusterHealingPolicy,
  type NamespaceFacts,
  policyIn,
  selectsNamespace,
} from '../../api/cluster-healing-policy.ts';
import type { HealingPolicy } from '../../api/healing-policy.ts';

/** What was watched of policies and namespaces. A list is the same array until something in it changes. */
export interface PolicySources {
  readonly own: { list(namespace?: string): readonly HealingPolicy[] };
  readonly cluster: readonly ClusterHealingPolicy[];
  readonly namespaces: readonly NamespaceFacts[];
}

interface Expanded {
  readonly from: readonly unknown[];
  readonly policy: HealingPolicy;
}

/**
 * Puts a HealingPolicy in each namespace for every ClusterHealingPolicy that selects it. Each stays the same
 * object while nothing that it means there changes, so callers can cache what they compute from it.
 */
export class PolicyExpansion {
  readonly #operatorNamespace: string;
  #sources: readonly unknown[] = [];
  #expanded = new Map<string, Expanded>();
  #policies: readonly HealingPolicy[] = [];

  constructor(operatorNamespace: string) {
    this.#operatorNamespace = operatorNamespace;
  }

  /** Lists the policies of the namespaces, and those that stand for ClusterHealingPolicies. */
  list({ own, cluster, namespaces }: PolicySources): readonly HealingPolicy[] {
    const written = own.list();
    if (cluster.length === 0) return written;
    const sources = [written, cluster, namespaces];
    if (sources.every((each, index) => each === this.#sources[index])) return this.#policies;
    this.#sources = sources;
    const expanded = new Map<string, Expanded>();
    for (const policy of cluster) {
      for (const namespace of namespaces) {
        if (!selectsNamespace(policy, namespace, this.#operatorNamespace)) continue;
        const each = this.#expand(policy, namespace.name, own.list(namespace.name));
        expanded.set(each.policy.metadata.uid, each);
      }
    }
    this.#expanded = expanded;
    this.#policies = [...written, ...[...expanded.values()].map(({ policy }) => policy)];
    return this.#policies;
  }

  /** The status of a ClusterHealingPolicy is written often, and most writes change nothing for one namespace. */
  #expand(cluster: ClusterHealingPolicy, namespace: string, own: readonly HealingPolicy[]) {
    const policy = policyIn(cluster, namespace, own);
    const { uid, generation, deletionTimestamp } = policy.metadata;
    const { since, until } = policy.status?.storm ?? {};
    const from = [own, generation, deletionTimestamp, since, until];
    const before = this.#expanded.get(uid);
    return before?.from.every((each, index) => each === from[index]) === true
      ? before
      : { from, policy };
  }
}
