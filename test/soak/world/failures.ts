// SPDX-License-Identifier: Apache-2.0
/** How many requests of each service failed, and how many of those its telemetry shows. */
import type { Service } from '../episode.ts';
import type { Operation, Outcome, Witness } from './traffic.ts';
import type { World } from './world.ts';

export const BUCKET_S = 30;

export interface Bucket {
  requests: number;
  failed: number;
  observed: number;
}

export class Failures implements Witness {
  /** By service, and then by the time divided by `BUCKET_S`. */
  readonly buckets = new Map<string, Bucket[]>();
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
    for (const name of world.services.keys()) this.buckets.set(name, []);
  }

  operation({ service: { spec }, peer, outcome, trace }: Operation): void {
    if (peer === null && spec.telemetry !== 'none' && spec.telemetry !== 'ingress')
      this.#add(spec, outcome, spec.telemetry !== 'traces' || trace !== 0);
  }

  entered(service: Service, _ms: number, outcome: Outcome): void {
    if (service.telemetry === 'ingress') this.#add(service, outcome, true);
  }

  #add({ name }: Service, outcome: Outcome, isObserved: boolean): void {
    const buckets = this.buckets.get(name)!;
    while (buckets.length * BUCKET_S <= this.#world.nowS)
      buckets.push({ requests: 0, failed: 0, observed: 0 });
    const bucket = buckets.at(-1)!;
    bucket.requests += 1;
    if (outcome === 'ok') return;
    bucket.failed += 1;
    if (isObserved) bucket.observed += 1;
  }
}
