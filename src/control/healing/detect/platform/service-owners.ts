// SPDX-License-Identifier: Apache-2.0
/**
 * Remembers which workload last served each Service that a route leads to. That distinguishes a Service whose
 * workload was deleted from one that never had pods.
 */

import type { ServiceFacts } from '../../../../base/domain/cluster/entity.ts';
import { isPartOf } from '../availability/services.ts';
import { serviceOf } from './backends.ts';
import type { ExaminedWorkload, View } from './finding.ts';

const keyOf = ({ namespace, name }: ServiceFacts): string => `${namespace}/${name}`;

export class ServiceOwners {
  #subjects: ReadonlyMap<string, ExaminedWorkload> = new Map();
  /** The uid of the workload, by the key of the Service. */
  #owners: ReadonlyMap<string, string> = new Map();

  follow(
    state: View['state'],
    namespaces: ReadonlySet<string>,
    subjects: ReadonlyMap<string, ExaminedWorkload>,
  ): void {
    this.#subjects = subjects;
    const services = new Set(
      [...namespaces].flatMap((namespace) =>
        state.routes
          .in(namespace)
          .flatMap(({ backends }) =>
            backends.flatMap(({ service }) => serviceOf(state, namespace, service) ?? []),
          ),
      ),
    );
    const owners = new Map<string, string>();
    for (const service of services) {
      const uid = this.#ownerOf(state, service);
      if (uid !== undefined) owners.set(keyOf(service), uid);
    }
    this.#owners = owners;
  }

  /** The previous owner stays, unless it has no Ready pod behind the Service and another workload has. */
  #ownerOf(state: View['state'], service: ServiceFacts): string | undefined {
    const serves = (uid = '') =>
      this.#subjects
        .get(uid)
        ?.pods.some(({ facts }) => facts.ready && isPartOf(service.selector, facts.labels));
    const previous = this.#owners.get(keyOf(service));
    if (serves(previous)) return previous;
    const current = state.workloads(service.namespace).find(({ ref }) => serves(ref.uid));
    return current?.ref.uid ?? previous;
  }

  /** `undefined`: the Service was never seen to have an owner. */
  isOwnerDeleted(state: View['state'], service: ServiceFacts): boolean | undefined {
    const uid = this.#owners.get(keyOf(service));
    if (uid === undefined) return undefined;
    return (
      !this.#subjects.has(uid) &&
      !state.workloads(service.namespace).some(({ ref }) => ref.uid === uid)
    );
  }
}
