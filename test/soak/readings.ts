// SPDX-License-Identifier: Apache-2.0
/** Asks the operator now and then what a rule would read about each service, and notes the truth beside it. */
import type { AnalysisEngine } from '../../src/analysis/engine.ts';
import {
  type Figures,
  requestFigures,
  SERVED_MS,
} from '../../src/base/domain/telemetry/measured.ts';
import { NAMESPACE, workloadKindOf } from './episode.ts';
import type { Operation } from './world/traffic.ts';
import type { World } from './world/world.ts';

/** No multiple of an interval, so that readings fall into every phase of an export. */
const EVERY_S = 95;

/** What the operator said about the last minutes of a service. */
export interface Reading {
  readonly atS: number;
  readonly service: string;
  readonly figures: Figures;
  /** How long each request of those minutes really took, in seconds, in ascending order. */
  readonly durations: Float64Array;
}

export class Readings {
  readonly all: Reading[] = [];
  readonly #world: World;
  readonly #served = new Map<string, Pick<Operation, 'startMs' | 'endMs'>[]>();

  constructor(world: World) {
    this.#world = world;
    for (const name of world.services.keys()) this.#served.set(name, []);
  }

  /** Notes a request that a pod has served. */
  add({ service, peer, startMs, endMs }: Operation): void {
    if (peer === null) this.#served.get(service.spec.name)!.push({ startMs, endMs });
  }

  /** Takes the readings that are due in this second. */
  step(engine: Pick<AnalysisEngine, 'query'>): void {
    const { nowS, clock } = this.#world;
    if (nowS % EVERY_S !== 0) return;
    const [sinceMs, untilMs] = [clock.wallMs() - SERVED_MS, clock.wallMs()];
    for (const [name, served] of this.#served) {
      const recent = served.filter(({ endMs }) => endMs > sinceMs);
      this.#served.set(name, recent);
      const workload = {
        namespace: NAMESPACE,
        kind: workloadKindOf(this.#world.live(name).spec),
        name,
      };
      const range = { podUids: [], workload, besides: null, sinceMs, untilMs };
      const { all } = engine.query({ kind: 'served', ...range });
      if (all === null) continue;
      const durations = Float64Array.from(
        recent,
        ({ startMs, endMs }) => (endMs - startMs) / 1_000,
      );
      const figures = requestFigures(all, SERVED_MS);
      this.all.push({ atS: nowS, service: name, figures, durations: durations.sort() });
    }
  }
}
