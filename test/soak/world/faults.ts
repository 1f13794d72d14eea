// SPDX-License-Identifier: Apache-2.0
/** When each fault was present. Unlike the schedule, this includes what the operator did about it. */
import { templateHashOf } from '../cluster/objects.ts';
import type { World } from './world.ts';

/** A time in which one container leaked, or one pod ran a bad release. */
export interface Spell {
  /** The index of the event that caused it. */
  readonly event: number;
  readonly pod: string;
  readonly fromS: number;
  untilS: number;
}

export class Faults {
  readonly leaks: Spell[] = [];
  readonly badPods: Spell[] = [];
  /** The longest time for which a workload without a Service ran a detached pod beside all its replicas. */
  doubledS = 0;
  #singleAtS = 0;
  readonly #world: World;
  readonly #spells = new WeakMap<object, Map<number, Spell>>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Notes what is wrong in this second. */
  step(): void {
    const { episode, cluster, nowS } = this.#world;
    const isDoubled = episode.services.some(({ name, lacksService }) => {
      const ready = lacksService ? cluster.podsOf(name).filter(({ isEndpoint }) => isEndpoint) : [];
      return (
        ready.some(({ object }) => templateHashOf(object) === undefined) &&
        ready.length > cluster.workload(name).spec.replicas
      );
    });
    if (!isDoubled) this.#singleAtS = nowS;
    this.doubledS = Math.max(this.doubledS, nowS - this.#singleAtS);
    for (const pod of this.#world.cluster.pods.values()) {
      if (pod.object.metadata.deletionTimestamp !== undefined) continue;
      const { isBad, event } = pod.program;
      if (isBad) this.#extend(this.badPods, pod, event!, pod.name);
      for (const { upTo, event } of this.#world.growthsOf(pod))
        if (upTo === Infinity) this.#extend(this.leaks, pod.process!, event, pod.name);
    }
  }

  #extend(list: Spell[], owner: object, event: number, pod: string): void {
    const { nowS } = this.#world;
    const own = this.#spells.get(owner) ?? new Map<number, Spell>();
    const spell = own.get(event) ?? { event, pod, fromS: nowS, untilS: nowS };
    if (!own.has(event)) list.push(spell);
    spell.untilS = nowS;
    this.#spells.set(owner, own.set(event, spell));
  }
}
