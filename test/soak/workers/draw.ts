// SPDX-License-Identifier: Apache-2.0
/** Turns a seed into an application whose chart also has a worker, without probes or a Service. */
import { seedOf } from '../../../src/theory/series/random.ts';
import { backendEpisode } from '../backends/draw.ts';
import { Dice } from '../dice.ts';
import { operation } from '../edge/events.ts';
import type { Episode, Service } from '../episode.ts';
import { sharedRelease, stuckWorker } from './events.ts';

const [APP, WORKER, STORE] = ['web', 'worker', 'db'];
/** Long enough for the restart of the store to open an Incident. */
const STORE_START_S = 25;
const VARIANTS = [...sharedRelease.variants, ...stuckWorker.variants];

/** Consecutive seeds go through all faults. A worker turns deaf when the store restarts. */
export const drawWorkers = (seed: number): Episode => {
  const variant = VARIANTS[seed % VARIANTS.length]!;
  const dice = new Dice(seedOf(`workers ${seed}`));
  const isStuck = stuckWorker.variants.includes(variant);
  const base = backendEpisode(
    seed,
    isStuck ? [stuckWorker, variant, WORKER] : [sharedRelease, variant, APP],
  );
  const drawn = base.services.find(({ name }) => name === APP)!;
  const application: Service = {
    ...drawn,
    probesBackend: false,
    setup: { ...drawn.setup!, usesHelm: true },
  };
  const worker: Service = {
    ...application,
    name: WORKER,
    worksFor: APP,
    rps: 0,
    probes: 'none',
    hasBudget: false,
    replicas: dice.pick([1, 1, 3]),
    strategy: dice.pick(['default', 'recreate'] as const),
  };
  const fault = base.events[0]!;
  const restart = { ...fault, kind: operation.name, variant: 'restart', service: STORE, size: 0 };
  return {
    ...base,
    services: base.services.flatMap((each) => {
      if (each === drawn) return [application, worker];
      return each.name === STORE ? { ...each, startS: STORE_START_S } : each;
    }),
    events: [fault, ...(isStuck ? [restart] : [])],
  };
};
