// SPDX-License-Identifier: Apache-2.0
/** The counters of proxies that are polled more often than other series, for the workloads with `surge`. */
import type { UnixMs } from '../runtime/clock.ts';

/** The SDKs export spans as often. */
export const NEEDED_SCRAPE_SECONDS = 5;
/** Counters that are scraped less often would be too late for a surge, so they are not polled. */
export const SLOWEST_SCRAPE_SECONDS = 15;

/** A backend as the series of a proxy name it. */
export interface ProxyBackend {
  readonly exporter: string;
  /** That of the proxy. ingress-nginx names the Service, so there it is the Service's. */
  readonly namespace: string;
  readonly name: string;
}

export const backendKey = ({ exporter, namespace, name }: ProxyBackend): string =>
  JSON.stringify([exporter, namespace, name]);

/** What one pod of a proxy counted for a backend between two scrapes. */
export interface BackendCounts {
  readonly backend: ProxyBackend;
  /** The same for all counts of that pod. */
  readonly sender: string;
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
  readonly served: number;
  readonly failed: number;
  /** The total duration of the served requests. */
  readonly seconds: number;
}

/** The backends of one exporter in one namespace. */
export interface PolledProxy extends Omit<ProxyBackend, 'name'> {
  readonly backends: number;
  /** Without durations no queue shows, so nothing is polled. */
  readonly hasDurations: boolean;
  /** As measured; `null`: not known. */
  readonly scrapeSeconds: number | null;
  /** Why the last poll failed. */
  readonly problem: string | null;
}

export interface SurgePollingStatus {
  readonly intervalSeconds: number;
  readonly proxies: readonly PolledProxy[];
  /** Backends that are not polled, because there are too many. */
  readonly leftOut: number;
  /** Absent: not known yet. */
  readonly rowsPerHour?: number;
}
