// SPDX-License-Identifier: Apache-2.0
/** The queue of a worker, as the exporter of its broker reports it. */
import { namespaceOf, type QueueExporter, type Service } from '../episode.ts';
import type { ModelPrometheus } from '../telemetry/model-prometheus.ts';
import { isDue } from '../telemetry/sampling.ts';
import type { Labels } from '../telemetry/time-series.ts';
import type { World } from '../world/world.ts';
import { troubleIn } from './events.ts';

/** Messages a second: those that arrive, and those that a pod finishes when it is well, or behind a slow receiver. */
const RATE = { arrive: 2 / 3, finish: 4, slowly: 1 / 15 } as const;
const PREFETCH = 4;

interface Counts {
  readonly waiting: number;
  readonly active: number;
  readonly consumers: number;
  readonly done: number;
  readonly isPaused: boolean;
}

const queue = 'default';

const SERIES: Readonly<
  Record<QueueExporter, (counts: Counts) => readonly (readonly [string, Labels, number])[]>
> = {
  rabbitmq: ({ waiting, active, consumers, done }) => [
    ['rabbitmq_queue_messages_ready', { vhost: '/', queue }, waiting],
    ['rabbitmq_queue_messages_unacked', { vhost: '/', queue }, active],
    ['rabbitmq_queue_consumers', { vhost: '/', queue }, consumers],
    ['rabbitmq_channel_messages_acked_total', { vhost: '/', queue, channel: '<0.9.0>' }, done],
  ],
  bullmq: ({ waiting, active, done, isPaused }) =>
    Object.entries({
      waiting: isPaused ? 0 : waiting,
      paused: isPaused ? waiting : 0,
      active,
      completed: Math.min(100, done),
    }).map(([state, count]) => ['bullmq_job_count', { queue, state }, count]),
  kafka: ({ waiting, active, consumers, done }) => [
    ['kafka_consumergroup_lag', { consumergroup: queue, partition: '0' }, waiting + active],
    ['kafka_consumergroup_current_offset', { consumergroup: queue, partition: '0' }, done],
    ['kafka_consumergroup_members', { consumergroup: queue }, consumers],
  ],
  redis: ({ waiting }) => [['redis_key_size', { db: 'db0', key: queue }, waiting]],
};

/** Returns whether a service has a queue, and all its pods have a fault that keeps them from it. */
export const isAbandoned = (world: World, { name, queue: exporter }: Service): boolean => {
  const pods = exporter ? world.cluster.podsOf(name) : [];
  return (
    pods.length > 0 &&
    pods.every(
      (pod) => pod.program.isBad || ['deaf', 'one-queue'].includes(troubleIn(world, pod) ?? ''),
    )
  );
};

export class Broker {
  readonly #world: World;
  readonly #worker: Service;
  readonly #prometheus: ModelPrometheus;
  #length = 0;
  #done = 0;

  constructor(world: World, worker: Service, prometheus: ModelPrometheus) {
    [this.#world, this.#worker, this.#prometheus] = [world, worker, prometheus];
  }

  /** Plays one second. */
  step(): void {
    const world = this.#world;
    const { name, calls, queue: exporter, freezes } = this.#worker;
    const pods = world.cluster.podsOf(name).filter((pod) => world.isUp(pod) && !pod.program.isBad);
    const troubles = pods.map((pod) => troubleIn(world, pod));
    const count = (...some: readonly (string | undefined)[]): number =>
      troubles.filter((each) => some.includes(each)).length;
    const isUp =
      count('dead-broker') === 0 &&
      calls.every((store) => world.cluster.podsOf(store).some((pod) => world.isUp(pod)));
    if (isUp) {
      if (count('empty-queue', 'failing-producer') === 0) this.#length += RATE.arrive;
      const rate = RATE.finish * count(undefined) + RATE.slowly * count('slow-receiver');
      const finished = Math.min(this.#length, rate);
      this.#length -= finished;
      this.#done += finished;
    }
    const frozen = freezes ? count('deaf') : 0;
    if (!isDue(world, world.episode.intervals.scrapeS, 'broker')) return;
    const active = Math.min(
      Math.floor(this.#length),
      PREFETCH * (frozen + count('long-job', 'slow-receiver')),
    );
    const counts = {
      waiting: Math.floor(this.#length) - active,
      active,
      consumers: pods.length + frozen - count('deaf', 'one-queue', 'paused'),
      done: Math.floor(this.#done),
      isPaused: count('paused') > 0,
    };
    const target = { namespace: namespaceOf(this.#worker), job: 'broker' };
    for (const [metric, labels, value] of SERIES[exporter!](counts)) {
      const series = this.#prometheus.series(metric, { ...target, ...labels });
      if (isUp) series.append(world.clock.wallMs(), value);
      else series.end(world.clock.wallMs());
    }
  }
}
