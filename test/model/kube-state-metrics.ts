// SPDX-License-Identifier: Apache-2.0
/** kube-state-metrics' series of Secrets, scraped from the model of the API server into the model of Prometheus. */
import type { ModelApiServer } from '../../src/offline/simulate/api-server.ts';
import type { VirtualClock } from '../../src/offline/simulate/virtual-clock.ts';
import { ModelPrometheus } from '../soak/telemetry/model-prometheus.ts';
import type { Labels, TimeSeries } from '../soak/telemetry/time-series.ts';

export const SECRETS = { group: '', resource: 'secrets' };

interface Place {
  readonly namespace: string;
  readonly name: string;
}

/** Stores the next revision of a release, as Helm does before it writes the objects. Returns its number. */
export const storeRevision = (server: ModelApiServer, { namespace, name }: Place): number => {
  const placeOf = (revision: number) => ({
    namespace,
    name: `sh.helm.release.v1.${name}.v${revision}`,
  });
  let revision = 1;
  while (server.find(SECRETS, placeOf(revision))) revision += 1;
  server.put(SECRETS, { metadata: placeOf(revision) });
  return revision;
};

/** Creates a Secret, or replaces its data. */
export const writeSecret = (server: ModelApiServer, place: Place, data: object): void => {
  if (server.find(SECRETS, place))
    server.update(SECRETS, place, (secret) => Object.assign(secret, { data }));
  else server.put(SECRETS, Object.assign({ metadata: place }, { data }));
};

/** It can be the `scrapes` of an operator's surroundings. */
export class ModelKubeStateMetrics {
  readonly prometheus: ModelPrometheus;
  readonly matchLabels: Labels = {};
  readonly trustedNamespaces: readonly string[] = ['kube-system'];
  /** While true, its scrapes fail. */
  isDown = false;
  /** The labels of a series besides `secret`. By default they are as with `honorLabels`. */
  labelsOf = (namespace: string): Labels => ({ namespace, job: 'ksm', instance: '10.0.0.9:8080' });
  readonly #server: ModelApiServer;
  #scraped: ReadonlySet<TimeSeries> = new Set();

  constructor(server: ModelApiServer, prometheus = new ModelPrometheus()) {
    [this.#server, this.prometheus] = [server, prometheus];
  }

  /** Scrapes from now on, as the clock advances. */
  scrapeOn(clock: VirtualClock, everyMs = 15_000): this {
    void (async () => {
      for (;;) {
        this.scrape(clock.wallMs());
        await clock.sleep(everyMs);
      }
    })();
    return this;
  }

  scrape(nowMs: number): void {
    const scraped = new Set<TimeSeries>();
    for (const { metadata } of this.isDown ? [] : this.#server.all(SECRETS)) {
      const labels = { ...this.labelsOf(metadata.namespace ?? ''), secret: metadata.name };
      const values = {
        kube_secret_created: Math.floor(Date.parse(metadata.creationTimestamp ?? '') / 1_000),
        kube_secret_metadata_resource_version: Number(metadata.resourceVersion),
      };
      for (const [name, value] of Object.entries(values)) {
        const series = this.prometheus.series(name, labels);
        series.append(nowMs, value);
        scraped.add(series);
      }
    }
    for (const gone of this.#scraped.difference(scraped)) gone.end(nowMs);
    this.#scraped = scraped;
  }
}
