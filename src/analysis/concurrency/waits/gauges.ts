// SPDX-License-Identifier: Apache-2.0
/** The metrics that show how many requests or threads of a pod wait, and how full its pools are. */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { EntityKey } from '../../metrics/entity.ts';
import type { MetricView, MetricWindow } from '../../metrics/metric-view.ts';
import { REQUEST_METRICS } from '../../requests/definition.ts';

/**
 * - `deadlocked`: threads on a cycle of locks, as the JVM finds them.
 * - `blocked`: threads that wait for a monitor.
 * - `active`: requests in progress.
 * - `waiting`: parked threads, or goroutines. Idle workers are among them.
 * - `running`, `parked`: threads that run or read from a socket, and all others.
 * - `threads`: all threads, or goroutines.
 * - `connections`: those in use, in all pools.
 */
export type Level =
  | 'deadlocked'
  | 'blocked'
  | 'active'
  | 'waiting'
  | 'running'
  | 'parked'
  | 'threads'
  | 'connections';

/** A connection pool without a free connection. */
export interface FullPool {
  readonly name: string;
  readonly limit: number;
  /** Requests that wait for it. Node.js updates this only when a connection is taken or returned. */
  readonly pending: number;
}

/** One export of a pod's metrics. */
export interface Sample {
  /** By the pod's clock. */
  readonly timeMs: UnixMs;
  /** When it was first read, by the operator's clock. */
  readonly seenMs: UnixMs;
  readonly levels: Readonly<Partial<Record<Level, number>>>;
  readonly fullPool: FullPool | null;
}

interface Point {
  readonly timeMs: UnixMs;
  readonly value: number;
  readonly attributes: ReadonlyMap<string, string>;
}

/** Points less than this far apart belong to one export. */
const EXPORT_MS = 500;
const POOL_NAME = 'db.client.connection.pool.name';
const POOL_USE = ['db.client.operation.duration', 'db.client.connection.use_time'];

const total = (points: readonly Point[]): number =>
  points.reduce((sum, { value }) => sum + value, 0);

const newestOf = (points: readonly Point[]): UnixMs =>
  Math.max(0, ...points.map(({ timeMs }) => timeMs));

/** A state without threads has no data point, so the last value of its series is outdated. */
const threadLevels = (all: readonly Point[]): Sample['levels'] => {
  const newestMs = newestOf(all);
  const states = Map.groupBy(
    all.filter(({ timeMs }) => newestMs - timeMs < EXPORT_MS),
    ({ attributes }) => attributes.get('jvm.thread.state'),
  );
  if (!states.has('runnable')) return {};
  const count = (state: string): number => total(states.get(state) ?? []);
  const [blocked, waiting] = [count('blocked'), count('waiting')];
  const parked = blocked + waiting + count('timed_waiting');
  const running = count('runnable');
  return { blocked, waiting, parked, running, threads: parked + running };
};

export class Gauges {
  readonly #metrics: MetricView;
  readonly #entities: readonly EntityKey[];

  /** @param entities the pod and its containers */
  constructor(metrics: MetricView, entities: readonly EntityKey[]) {
    this.#metrics = metrics;
    this.#entities = entities;
  }

  /** The newest values; `null` if none are sent or all are stale. */
  sample(nowMs: UnixMs): Sample | null {
    let timeMs = 0;
    const read = (quantity: string): readonly Point[] => {
      const points = this.#points(quantity, nowMs);
      timeMs = Math.max(timeMs, newestOf(points));
      return points;
    };
    const summed = (level: Level, points: readonly Point[]): Sample['levels'] =>
      points.length === 0 ? {} : { [level]: total(points) };
    const used = read('db.client.connection.count').filter(
      ({ attributes }) => attributes.get('db.client.connection.state') === 'used',
    );
    const goroutines = read('go.goroutine.count');
    const levels = {
      ...summed('waiting', goroutines),
      ...summed('threads', goroutines),
      ...threadLevels(read('jvm.thread.count')),
      ...summed('active', read('http.server.active_requests')),
      ...summed('deadlocked', read('jvm.threads.deadlocked')),
      ...summed('connections', used),
    };
    if (timeMs === 0) return null;
    return { timeMs, seenMs: nowMs, levels, fullPool: this.#fullPool(used, nowMs) };
  }

  /** The mean number of requests in progress, computed from the durations of those that ended in the window. */
  occupancy(window: MetricWindow): number {
    const each = this.#entities.flatMap((entity) =>
      [...REQUEST_METRICS.keys()].map((quantity) => {
        const rate = this.#metrics.rate({ entity, quantity }, window);
        if (!rate.known) return 0;
        const parts = this.#metrics.distributions({ entity, quantity }, window);
        return (1_000 * parts.reduce((all, { sum }) => all + (sum ?? 0), 0)) / rate.coveredMs;
      }),
    );
    return Math.max(0, ...each);
  }

  /** Returns whether metrics counted a statement or a returned connection in a window. */
  usesConnections(window: MetricWindow): boolean {
    return this.#entities.some((entity) =>
      POOL_USE.some((quantity) =>
        this.#metrics.counts({ entity, quantity }, window).some(({ count }) => count > 0),
      ),
    );
  }

  #fullPool(used: readonly Point[], nowMs: UnixMs): FullPool | null {
    for (const { value, attributes } of used) {
      if (value === 0) continue;
      const name = attributes.get(POOL_NAME) ?? '';
      const ofPool = (quantity: string): number =>
        total(
          this.#points(quantity, nowMs).filter(
            (point) => (point.attributes.get(POOL_NAME) ?? '') === name,
          ),
        );
      const limit = ofPool('db.client.connection.limit');
      if (limit > 0 && value >= limit)
        return { name, limit, pending: ofPool('db.client.connection.pending_requests') };
    }
    return null;
  }

  #points(quantity: string, nowMs: UnixMs): readonly Point[] {
    return this.#entities.flatMap((entity) =>
      this.#metrics
        .levels({ entity, quantity }, nowMs)
        .flatMap((level) =>
          level.known ? { ...level, attributes: new Map(level.attributes) } : [],
        ),
    );
  }
}
