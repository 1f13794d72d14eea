// SPDX-License-Identifier: Apache-2.0

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** As many as a Deployment keeps revisions. */
const KEPT = 10;

/** The newest change of a workload's pod template. */
export interface Rollout {
  /** Hashes of the templates. */
  readonly template: string;
  readonly former: string;
  /** Creation of the oldest pod that the template had then. */
  readonly sinceMs: UnixMs;
  /** The workload went back to a template that is older than the previous one. */
  readonly isReturn: boolean;
}

/** The newest rollout, and the templates in the order of their appearance. */
export interface SavedTemplates {
  readonly rollout: Rollout;
  readonly known: readonly string[];
}

/**
 * Detects rollouts from pods alone, so it works for every kind of workload. The current template is the last to appear
 * among those with pods: a pod that the old ReplicaSet replaces during a rollout changes nothing.
 */
export class Templates {
  rollout: Rollout | null = null;
  /** In the order of their appearance. */
  #known: readonly string[] = [];
  #current: string | undefined;

  /** `undefined`: no rollout was seen. */
  save(): SavedTemplates | undefined {
    return this.rollout === null ? undefined : { rollout: this.rollout, known: this.#known };
  }

  /** Continues from the state of another process. The current pods may show a later rollout. */
  restore({ rollout, known }: SavedTemplates, pods: Iterable<ContainerFacts>): void {
    [this.rollout, this.#known, this.#current] = [rollout, known, rollout.template];
    this.follow(pods);
  }

  /** Takes one container of each pod that the workload has now. */
  follow(pods: Iterable<ContainerFacts>): void {
    const active = [...pods]
      .filter(({ templateHash, podLeaving }) => templateHash !== '' && podLeaving !== true)
      .sort((a, b) => a.podCreatedAtMs - b.podCreatedAtMs);
    const hashes = new Set(active.map(({ templateHash }) => templateHash));
    const known = [...new Set([...this.#known, ...hashes])];
    this.#known = known.filter((hash, at) => hashes.has(hash) || at >= known.length - KEPT);
    const template = known.findLast((hash) => hashes.has(hash));
    const first = active.find(({ templateHash }) => templateHash === template);
    if (template === undefined || first === undefined || template === this.#current) return;
    const former = this.#current ?? known.at(-2);
    this.#current = template;
    if (former === undefined) return;
    const isReturn = known.indexOf(template) < known.indexOf(former);
    this.rollout = { template, former, sinceMs: first.podCreatedAtMs, isReturn };
  }
}
