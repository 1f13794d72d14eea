// SPDX-License-Identifier: Apache-2.0
/** Plays the scrapes of an exporter to the real reader of queues and the real detector, on a virtual clock. */
import type { WatchedQueue } from '../../../src/base/domain/telemetry/queue.ts';
import type { JsonApi } from '../../../src/ingestion/prometheus/http-api.ts';
import { QueueReader } from '../../../src/ingestion/prometheus/queue-reader.ts';
import { ModelPrometheus } from '../../soak/telemetry/model-prometheus.ts';
import type { Labels, TimeSeries } from '../../soak/telemetry/time-series.ts';
import { Watched } from '../../unit/analysis/watched.ts';

export type Sample = readonly [metric: string, labels: Labels, value: number];

/** A workload with the pods `a` and `b`, which consumes one queue. */
export class WatchedGroup {
  readonly worker: Watched;
  readonly #store = new ModelPrometheus();
  readonly #reader: QueueReader;
  readonly #queues: readonly WatchedQueue[];
  #exported: readonly TimeSeries[] = [];

  /** @param real a Prometheus to poll instead of the model, and the time of the first poll */
  constructor(name: string, real?: { readonly api: JsonApi; readonly startMs: number }) {
    this.worker = new Watched('Backlog', real ? { startMs: real.startMs } : {});
    this.#reader = new QueueReader(real?.api ?? this.#store, {
      matchLabels: {},
      trustedNamespaces: [],
    });
    this.#queues = [{ consumer: this.worker.pods.get('a')!.ref.workload!, name }];
  }

  /** Stores a scrape in the model, and polls it. */
  scrape(samples: readonly Sample[], seconds: number): Promise<string> {
    const { worker } = this;
    const before = this.#exported;
    this.#exported = samples.map(([metric, labels, value]) => {
      const series = this.#store.series(metric, { namespace: 'shop', ...labels });
      series.append(worker.nowMs, value);
      return series;
    });
    // A series that has just got a sample ignores this.
    for (const series of before) series.end(worker.nowMs);
    return this.poll(seconds);
  }

  /** Reads the queue, and lets the time until the next poll pass. Returns the classification that fires, or the state. */
  async poll(seconds: number): Promise<string> {
    const { worker } = this;
    const readings = await this.#reader.read(this.#queues, worker.nowMs);
    worker.engine.query({ kind: 'watch-queues', queues: this.#queues });
    worker.engine.query({ kind: 'queue-readings', readings });
    worker.run(seconds, { isLost: true, perSecond: 0 });
    return worker.evidence?.firing ? worker.evidence.classification : worker.state;
  }
}
