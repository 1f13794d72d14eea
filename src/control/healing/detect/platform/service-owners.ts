// SPDX-License-Identifier: Apache-2.0
import type { ServiceFacts } from '../../../../base/domain/cluster/entity.ts';
import { isPartOf } from '../availability/services.ts';
import { serviceOf } from './backends.ts';
import type { ExaminedWorkload, View } from './finding.ts';

const keyOf = ({ namespace, name }: ServiceFacts): string => `${namespace}/${name}`;

/** Remembers which workload last served each Service that a route leads to. */
export class ServiceOwners {
  #subjects: ReadonlyMap<string, ExaminedWorkload> = new Map();
  /** The uid of the workload. */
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
    this.#owners = new Map(
      [...services].flatMap((service) => {
        const serves = (uid = '') =>
          subjects
            .get(uid)
            ?.pods.some(({ facts }) => facts.ready && isPartOf(service.selector, facts.labels));
        const known = this.#owners.get(keyOf(service));
        const uid = serves(known)
          ? known
          : (state.workloads(service.namespace).find(({ ref }) => serves(ref.uid))?.ref.uid ??
            known);
        return uid === undefined ? [] : [[keyOf(service), uid] as const];
      }),
    );
  }

  /** `undefined`: it was never seen to have one. */
  isOwnerDeleted(state: View['state'], service: ServiceFacts): boolean | undefined {
    const uid = this.#owners.get(keyOf(service));
    if (uid === undefined) return undefined;
    return (
      !this.#subjects.has(uid) &&
      !state.workloads(service.namespace).some(({ ref }) => ref.uid === uid)
    );
  }
}
