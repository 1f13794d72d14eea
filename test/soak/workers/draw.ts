// SPDX-License-Identifier: Apache-2.0
/** Turns a seed into an application whose chart also has a worker, without probes or a Service. */
import { seedOf } from '../../../src/theory/series/random.ts';
import { backendEpisode } from '../backends/draw.ts';
import { Dice } from '../dice.ts';
import { operation } from '../edge/events.ts';
import { type Episode, QUEUE_EXPORTERS, type Service } from '../episode.ts';
import { QUEUE_OF_TROUBLE, quietWorker, sharedRelease, stuckWorker } from './events.ts';

const [APP, WORKER, STORE] = ['web', 'worker', 'db'];
/** Long enough for the restart of the store to open an Incident. */
const STORE_START_S = 25;
const OF_WORKER = [stuckWorker, quietWorker].flatMap((kind) =>
  kind.variants.map((variant) => [kind, variant, WORKER] as const),
);

/** Of four seeds, three give a release of both workloads, and one the next trouble of the worker alone. */
const choiceOf = (seed: number) => {
  const release = sharedRelease.variants[seed % 4];
  if (release) return [sharedRelease, release, APP] as const;
  return OF_WORKER.at((Math.floor(seed / 4) - 1) % OF_WORKER.length)!;
};

/** In every other round of those troubles, only the metrics of a queue show them. */
const queueOf = (seed: number): Service['queue'] => {
  const round = Math.floor(seed / 4 / OF_WORKER.length);
  if (sharedRelease.variants[seed % 4] || round % 2 === 0) return undefined;
  return QUEUE_EXPORTERS[(round >> 1) % QUEUE_EXPORTERS.length];
};

/**
 * Consecutive seeds go through all faults. A worker without a queue turns deaf when the store restarts.
 * @param variant the trouble of the worker that a test wants instead of the drawn fault
 */
export const drawWorkers = (seed: number, variant?: string): Episode => {
  const choice = OF_WORKER.find((each) => each[1] === variant) ?? choiceOf(seed);
  const dice = new Dice(seedOf(`workers ${seed}`));
  const isStuck = ['deaf', 'one-queue'].includes(choice[1]);
  const queue = QUEUE_OF_TROUBLE[choice[1]] ?? (variant ? undefined : queueOf(seed));
  const base = backendEpisode(seed, choice);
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
    queue,
    freezes: queue === 'rabbitmq' && choice[1] === 'deaf',
    rps: 0,
    probes: 'none',
    hasBudget: false,
    replicas: dice.pick([1, 1, 3]),
    strategy: dice.pick(['default', 'recreate'] as const),
  };
  const fault = base.events[0]!;
  const restart = { ...fault, kind: operation.name, variant: 'restart', service: STORE, size: 0 };
  const scanner = { ...restart, variant: 'scanner', service: APP };
  return {
    ...base,
    services: base.services.flatMap((each) => {
      if (each === drawn) return [application, worker];
      return each.name === STORE ? { ...each, startS: STORE_START_S } : each;
    }),
    events: [
      fault,
      ...(isStuck && !queue ? [restart] : []),
      ...(choice[1] === 'empty-queue' ? [scanner] : []),
    ],
  };
};
