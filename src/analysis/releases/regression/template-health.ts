// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import type { ContainerFacts } from '../../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { amount, tallySchema } from '../../core/saved-schemas.ts';
import { Tally } from '../../histograms/tally.ts';
import type { Crashed } from '../../symptoms/crashes.ts';

/** Between one and two times this much request history is kept. */
const HISTORY = { samples: 200, slices: 6 } as const;
/** One crash may be an accident. */
const CRASHES = 2;

/** What is saved of a template so that it can be a baseline after its pods are gone. */
export const templateHealthSchema = z.object({
  served: tallySchema,
  isReady: z.boolean(),
  readyAfterMs: amount.nullable(),
});

/** How the pods of one template behave, or last behaved if it has none left. */
export class TemplateHealth {
  containers: readonly ContainerFacts[] = [];
  /** The containers that have crashed and not recovered. */
  crashed: readonly Crashed[] = [];
  isReady = false;
  /** False for a template that was replaced before any of its pods had started. */
  hasBeenReady = false;
  /** The shortest time to Ready of its pods; `null` if unknown. */
  readyAfterMs: number | null = null;
  /** When it last had a pod. */
  presentMs: UnixMs = 0;
  /** The template was found worse than its predecessor, so it cannot be a baseline. */
  hasRegressed = false;
  /** The requests of its newest slice. */
  newest = new Tally();
  #older = new Tally();
  #newer = new Tally();
  #slices = 0;

  /** Its most recent requests. */
  get served(): Tally {
    return Tally.of([this.#older, this.#newer]);
  }

  get keepsCrashing(): boolean {
    return this.crashed.some(({ timesMs }) => timesMs.length >= CRASHES);
  }

  save(): unknown {
    return { served: this.served.save(), isReady: this.isReady, readyAfterMs: this.readyAfterMs };
  }

  restore({ served, isReady, readyAfterMs }: z.output<typeof templateHealthSchema>): void {
    this.#older = Tally.from(served);
    [this.isReady, this.readyAfterMs] = [isReady, readyAfterMs];
    this.hasBeenReady ||= isReady;
  }

  follow(containers: readonly ContainerFacts[], crashed: readonly Crashed[], nowMs: UnixMs): void {
    this.containers = containers;
    if (containers.length === 0) return;
    this.presentMs = nowMs;
    this.crashed = crashed;
    this.isReady = containers.some(({ podReady }) => podReady);
    this.hasBeenReady ||= this.isReady;
    for (const { readyAfterMs: ms } of containers) {
      if (ms !== undefined) this.readyAfterMs = Math.min(ms, this.readyAfterMs ?? ms);
    }
  }

  serve(requests: Tally): void {
    this.newest = requests;
    this.#newer.merge(requests);
    this.#slices += 1;
    if (this.#newer.samples < HISTORY.samples || this.#slices < HISTORY.slices) return;
    this.#older = this.#newer;
    this.#newer = new Tally();
    this.#slices = 0;
  }
}
