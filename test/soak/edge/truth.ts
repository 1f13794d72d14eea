// SPDX-License-Identifier: Apache-2.0
/** What the clients got, and when each fault was present. What the ingress itself fails counts for its own namespace. */

import { DEPLOYMENTS } from '../cluster/objects.ts';
import { namespaceOf, namespacesOf, PROXY } from '../episode.ts';
import { isAbandoned } from '../workers/broker.ts';
import type { World } from '../world/world.ts';
import { faultsIn } from './events.ts';
import { type Exchange, isServed } from './proxy.ts';

export const MINUTE_S = 60;
const FAILING_SHARE = 0.1;
const STEP_S = 10;

interface Second {
  readonly statuses: number[];
  lacksPods: boolean;
}

const isFailure = (status: number): boolean => !isServed(status);

export class Truth {
  readonly #world: World;
  readonly #seconds: ReadonlyMap<string, Second[]>;
  /** By the index of an event, then by second. */
  readonly #present: boolean[][];

  constructor(world: World) {
    this.#world = world;
    this.#seconds = new Map(namespacesOf(world.episode).map((each) => [each, []]));
    this.#present = world.episode.events.map(() => []);
  }

  /** Begins a second. */
  step(): void {
    const { cluster, nowS, episode } = this.#world;
    for (const seconds of this.#seconds.values()) seconds.push({ statuses: [], lacksPods: false });
    for (const { metadata, status } of cluster.server.peek(DEPLOYMENTS))
      this.#now(metadata.namespace!).lacksPods = status?.unavailableReplicas > 0;
    // A message that no worker takes counts as a failed request.
    for (const worker of episode.services.filter((each) => isAbandoned(this.#world, each))) {
      const rps = episode.services.find(({ name }) => name === worker.worksFor)?.rps ?? 1;
      this.#now(namespaceOf(worker)).statuses.push(...Array(Math.ceil(rps)).fill(504));
    }
    for (const [index, { isPresent }] of faultsIn(this.#world)) {
      const { atS, forS } = episode.events[index]!;
      this.#present[index]![nowS] = nowS < atS + forS && isPresent();
    }
  }

  add({ application, status, isProxyAtFault, isScan }: Exchange): void {
    if (isScan) return;
    this.#now(PROXY).statuses.push(isProxyAtFault ? status : 200);
    if (!isProxyAtFault) this.#now(namespaceOf(application)).statuses.push(status);
  }

  isPresent(event: number, atS: number): boolean {
    return this.#present[event]?.[atS] === true;
  }

  statuses(namespace: string, fromS: number, toS: number): readonly number[] {
    return this.#between(namespace, fromS, toS).flatMap(({ statuses }) => statuses);
  }

  isFailing(namespace: string, fromS: number, toS: number): boolean {
    const all = this.statuses(namespace, fromS, toS);
    return all.filter(isFailure).length >= Math.max(2, FAILING_SHARE * all.length);
  }

  /** Returns whether, in the minute before, requests failed or a rollout was stuck. */
  isBroken(namespace: string, atS: number): boolean {
    return (
      this.isFailing(namespace, atS - MINUTE_S, atS) ||
      this.#between(namespace, atS - MINUTE_S, atS).every(({ lacksPods }) => lacksPods)
    );
  }

  /** From the first failed request to the last, in each period without a pause of half a minute. */
  outages(namespace: string): readonly { fromS: number; toS: number }[] {
    const outages: { fromS: number; toS: number }[] = [];
    for (const [atS, { statuses }] of this.#seconds.get(namespace)!.entries()) {
      if (!statuses.some(isFailure) || !this.isFailing(namespace, atS - STEP_S, atS + STEP_S))
        continue;
      const last = outages.at(-1);
      if (last && atS - last.toS < MINUTE_S / 2) last.toS = atS + 1;
      else outages.push({ fromS: atS, toS: atS + 1 });
    }
    return outages;
  }

  /** For the story. */
  lines() {
    return [...this.#seconds.keys()].flatMap((namespace) =>
      this.outages(namespace).map(({ fromS, toS }) => {
        const all = this.statuses(namespace, fromS, toS);
        const failed = all.filter(isFailure);
        return {
          atS: fromS,
          text: `** for ${toS - fromS} s, ${failed.length} of ${all.length} requests fail in ${namespace}: ${[...new Set(failed)].join(', ')}`,
        };
      }),
    );
  }

  #now(namespace: string): Second {
    return this.#seconds.get(namespace)!.at(-1)!;
  }

  #between(namespace: string, fromS: number, toS: number): readonly Second[] {
    return this.#seconds.get(namespace)!.slice(Math.max(0, fromS), toS);
  }
}
