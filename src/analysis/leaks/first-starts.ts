// SPDX-License-Identifier: Apache-2.0
import type { ContainerFacts } from '../../domain/entity.ts';

/**
 * The API server shows only when a pod last became Ready. After a failed probe or a lost node that would make a new pod
 * seem to need far longer than it does, and healthy growth seem urgent.
 */
export class FirstStarts {
  #readyAfterMs = new Map<string, number>();

  /** Gives the facts with the shortest time to Ready that was seen of each pod. */
  of(containers: readonly ContainerFacts[]): readonly ContainerFacts[] {
    const known = this.#readyAfterMs;
    this.#readyAfterMs = new Map();
    return containers.map((facts) => {
      const { uid } = facts.ref.pod;
      const readyAfterMs = Math.min(facts.readyAfterMs ?? Infinity, known.get(uid) ?? Infinity);
      if (readyAfterMs === Infinity) return facts;
      this.#readyAfterMs.set(uid, readyAfterMs);
      return readyAfterMs === facts.readyAfterMs ? facts : { ...facts, readyAfterMs };
    });
  }
}
