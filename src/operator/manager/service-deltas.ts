// SPDX-License-Identifier: Apache-2.0
import { type ServiceDelta, type ServiceFacts, serviceKey } from '../../base/domain/entity.ts';

/** Computes which Services changed since the last round, so that only changes cross to the analysis worker. */
export class ServiceDeltas {
  #sent = new Map<string, ServiceFacts>();

  /** Takes all Services that are there now. */
  next(services: readonly ServiceFacts[]): readonly ServiceDelta[] {
    const deltas: ServiceDelta[] = [];
    const sent = new Map<string, ServiceFacts>();
    for (const service of services) {
      const key = serviceKey(service);
      if (!isSame(this.#sent.get(key), service)) deltas.push({ kind: 'upsert', service });
      sent.set(key, service);
    }
    for (const [key, { namespace, name }] of this.#sent) {
      if (!sent.has(key)) deltas.push({ kind: 'delete', service: { namespace, name } });
    }
    this.#sent = sent;
    return deltas;
  }
}

/** A status update creates a new object with the same facts. */
const isSame = (before: ServiceFacts | undefined, now: ServiceFacts): boolean =>
  before === now || JSON.stringify(before) === JSON.stringify(now);
