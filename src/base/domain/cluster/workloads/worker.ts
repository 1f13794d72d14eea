// SPDX-License-Identifier: Apache-2.0
/** A worker takes its work from a broker or a database, and serves no requests. No probe or proxy shows that it stops. */

import type { ServiceFacts, WorkloadRef } from '../entity.ts';
import { isBatch } from './batch.ts';

/** The name of a port that serves only metrics or probes. */
export const MONITORING_PORT = /metric|prom|health|probe|monitor|exporter|telemetry/;
/** The default ports of databases, caches, brokers and their proxies, and the names that charts give them. */
export const STORE_PORT =
  /^(?:1433|1521|2379|3306|4222|5432|5672|6033|6379|6432|6446|8123|9042|9092|9200|11211|22121|26257|26379|27017)$|postgres|pgbouncer|mysql|mariadb|redis|valkey|mongo|memcache|amqp|kafka/;
/** The name of a Service that a chart adds for a scraper. */
export const MONITORING_SERVICE = /-(?:metrics|monitoring|exporter)$/;

export interface WorkerCandidate {
  readonly ref: WorkloadRef;
  /** An Ingress or another route leads to it. */
  readonly isRouted: boolean;
  readonly isStore: boolean;
  /** The Services that select its pods. */
  readonly services: readonly Pick<ServiceFacts, 'name' | 'ips' | 'targetPorts'>[];
}

const isForMonitoring = ({ name, targetPorts = [] }: WorkerCandidate['services'][number]) =>
  MONITORING_SERVICE.test(name) || targetPorts.every((port) => MONITORING_PORT.test(`${port}`));

/** A StatefulSet must have a headless Service, so that is no sign of requests. */
export const isWorker = ({ ref, isRouted, isStore, services }: WorkerCandidate): boolean =>
  !isRouted &&
  !isStore &&
  !isBatch(ref) &&
  ref.kind !== 'DaemonSet' &&
  services.every(
    (each) => isForMonitoring(each) || (ref.kind === 'StatefulSet' && each.ips.length === 0),
  );
