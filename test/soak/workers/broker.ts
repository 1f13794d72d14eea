// SPDX-License-Identifier: Apache-2.0
/** The queue of a worker, as the exporter of its broker reports it. */
import { namespaceOf, type QueueExporter, type Service } from '../episode.ts';
import type { ModelPrometheus } from '../telemetry/model-prometheus.ts';
import { isDue } from '../telemetry/sampling.ts';
import type { Labels, TimeSeries } from '../telemetry/time-series.ts';
import type { World } from '../world/world.ts';
import { troubleIn, works } from './events.ts';

/** Messages a second: those that arrive, and those that a pod finishes when it is well, behind a slow receiver, or lags. */
const RATE = { arrive: 2 / 3, finish: 4, slowly: 1 / 15, lagging: 1 / 3 } as const;
const PREFETCH = 4;
/** The messages that each partition gets at once, for each pod. */
const BURST = 400;
/** As recorded in test/fixtures/kafka: consumers commit this often, but in a backlog only after a batch of 25 s. */
const COMMIT = { everyS: 5, batch: 100 } as const;

interface Partition {
  readonly topic: string;
  readonly partition: string;
  length: number;
  done: number;
  /** Missing until the group has read from it. */
  committed?: number;
}

interface Counts {
  readonly waiting: number;
  readonly active: number;
  readonly consumers: number;
  readonly done: number;
  readonly isPaused: boolean;
  readonly partitions: readonly Partition[];
}

type Series = readonly (readonly [string, Labels, number])[];

const queue = 'default';

/** The series of kafka_exporter. */
const kafkaSeries = ({
  partitions,
  consumers,
}: Pick<Counts, 'partitions' | 'consumers'>): Series => [
  ...partitions.flatMap(({ topic, partition, length, done, committed }): Series => {
    if (committed === undefined) return [];
    const labels = { consumergroup: queue, topic, partition };
    return [
      ['kafka_consumergroup_lag', labels, Math.floor(done + length + 1e-6) - committed],
      ['kafka_consumergroup_current_offset', labels, committed],
    ];
  }),
  ['kafka_consumergroup_members', { consumergroup: queue }, consumers],
  ['kafka_brokers', {}, 1],
];

/** By the exporter, or by a trouble that has series of its own. */
const SERIES: Readonly<
  Record<QueueExporter, (counts: Counts) => Series> &
    Partial<Record<string, (counts: Counts) => Series>>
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
  kafka: kafkaSeries,
  // With `--no-offset.show-all`, the exporter reports only the partitions that have a member.
  'vanished-group': (counts) =>
    kafkaSeries(counts.consumers > 0 ? counts : { ...counts, partitions: [] }),
  stream: ({ waiting, consumers, done }) => [
    ['rabbitmq_queue_messages_ready', { vhost: '/', queue }, waiting + done],
    ['rabbitmq_queue_messages_unacked', { vhost: '/', queue }, 0],
    ['rabbitmq_queue_consumers', { vhost: '/', queue }, consumers],
    ['rabbitmq_queue_info', { vhost: '/', queue, queue_type: 'rabbit_stream_queue' }, 1],
    ['rabbitmq_stream_consumer_max_offset_lag', { vhost: '/', queue }, waiting],
  ],
  'auto-ack': ({ waiting, consumers, done }) => [
    ['rabbitmq_queue_messages_ready', { vhost: '/', queue }, waiting],
    ['rabbitmq_queue_messages_unacknowledged', { vhost: '/', queue }, 0],
    ['rabbitmq_queue_consumers', { vhost: '/', queue }, consumers],
    ['rabbitmq_queue_messages_delivered_noack_total', { vhost: '/', queue }, done],
  ],
  'rate-limit': ({ waiting, done }) => [
    ['bullmq_job_count', { queue, state: 'waiting' }, waiting],
    ['bullmq_job_count', { queue, state: 'active' }, 0],
    ['bullmq_job_completed_total', { queue }, done],
  ],
  redis: ({ waiting }) => [['redis_key_size', { db: 'db0', key: queue }, waiting]],
};

const GONE = ['deaf', 'one-queue', 'vanished-group'];

/** Returns whether a service has a queue, and all its pods have a fault that keeps them from it or a part of it. */
export const isAbandoned = (world: World, { name, queue: exporter }: Service): boolean => {
  const pods = exporter ? world.cluster.podsOf(name) : [];
  return (
    pods.length > 0 &&
    pods.every(
      (pod) =>
        pod.program.isBad || [...GONE, 'stuck-partition'].includes(troubleIn(world, pod) ?? ''),
    )
  );
};

export class Broker {
  readonly #world: World;
  readonly #worker: Service;
  readonly #prometheus: ModelPrometheus;
  readonly #partitions: readonly Partition[];
  #exported: readonly TimeSeries[] = [];

  constructor(world: World, worker: Service, prometheus: ModelPrometheus) {
    [this.#world, this.#worker, this.#prometheus] = [world, worker, prometheus];
    const topics = world.episode.events[0]?.variant === 'left-topic' ? ['old', 'new'] : ['old'];
    this.#partitions = topics.flatMap((topic) =>
      (worker.queue === 'kafka' ? ['0', '1', '2'] : ['0']).map((partition) => ({
        topic,
        partition,
        length: 0,
        done: 0,
      })),
    );
  }

  /** Plays one second. */
  step(): void {
    const world = this.#world;
    const { name, calls, freezes } = this.#worker;
    const pods = world.cluster.podsOf(name).filter((pod) => world.isUp(pod) && !pod.program.isBad);
    const troubles = pods.map((pod) => troubleIn(world, pod));
    const count = (...some: readonly (string | undefined)[]): number =>
      troubles.filter((each) => some.includes(each)).length;
    const isUp =
      count('dead-broker') === 0 &&
      calls.every((store) => world.cluster.podsOf(store).some((pod) => world.isUp(pod)));
    if (isUp && count('empty-queue', 'failing-producer') === 0) this.#produce(pods.length);
    if (isUp) for (const trouble of troubles) this.#consume(trouble, troubles);
    if (!isDue(world, world.episode.intervals.scrapeS, 'broker')) return;
    const frozen = freezes ? count('deaf') : 0;
    const sum = (field: 'length' | 'done') =>
      Math.floor(this.#partitions.reduce((total, each) => total + each[field], 0));
    const active = Math.min(
      sum('length'),
      PREFETCH * (frozen + count('long-job', 'slow-receiver')),
    );
    const counts = {
      waiting: sum('length') - active,
      active,
      consumers: pods.length + frozen - count(...GONE, 'paused'),
      done: sum('done'),
      isPaused: count('paused') > 0,
      partitions: this.#partitions,
    };
    const seriesOf = SERIES[world.episode.events[0]?.variant ?? ''] ?? SERIES[this.#worker.queue!];
    this.#export(isUp ? seriesOf(counts) : []);
  }

  #produce(pods: number): void {
    const { nowS, episode } = this.#world;
    const { variant = '', atS = 0 } = episode.events[0] ?? {};
    const isBurst = ['burst', 'rate-limit'].includes(variant) && nowS === atS;
    for (const each of this.#partitions) {
      if (each.topic === 'new' && nowS < atS) continue;
      each.length += RATE.arrive / this.#partitions.length + (isBurst ? BURST * pods : 0);
    }
  }

  /** A pod empties one partition before it turns to the next. A limit or a lag is shared by all pods. */
  #consume(trouble: string | undefined, all: readonly (string | undefined)[]): void {
    const rates: Partial<Record<string, number>> = {
      'slow-receiver': RATE.slowly,
      'auto-ack': RATE.lagging / all.length,
    };
    let rate = works(this.#world, trouble) ? RATE.finish : (rates[trouble ?? ''] ?? 0);
    for (const each of this.#partitions) {
      const isStuck = each.partition === '1' && all.includes('stuck-partition');
      if (rate <= 0 || isStuck || each.topic !== (trouble === 'left-topic' ? 'new' : 'old'))
        continue;
      const finished = Math.min(each.length, rate);
      [each.length, each.done, rate] = [
        each.length - finished,
        each.done + finished,
        rate - finished,
      ];
      this.#commit(each, trouble === 'slow-receiver');
    }
  }

  #commit(each: Partition, fetchesOne: boolean): void {
    const hasEndedBatch =
      fetchesOne || each.length === 0 || each.done - (each.committed ?? 0) >= COMMIT.batch;
    if (hasEndedBatch && this.#world.nowS % COMMIT.everyS === 0)
      each.committed = Math.floor(each.done);
  }

  #export(all: Series): void {
    const [nowMs, before] = [this.#world.clock.wallMs(), this.#exported];
    const target = { namespace: namespaceOf(this.#worker), job: 'broker' };
    this.#exported = all.map(([metric, labels, value]) => {
      const series = this.#prometheus.series(metric, { ...target, ...labels });
      series.append(nowMs, value);
      return series;
    });
    // A series that has just got a sample ignores this.
    for (const series of before) series.end(nowMs);
  }
}
