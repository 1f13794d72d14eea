// SPDX-License-Identifier: Apache-2.0
import type { Process } from '../cluster/kubelet.ts';
import { Edge } from '../edge/edge.ts';
import { isScraped, type Service } from '../episode.ts';
import type { Operation, Outcome, Witness } from '../world/traffic.ts';
import type { Pod, World } from '../world/world.ts';
import { Collector, type Export, viaCollector } from './collector.ts';
import { BOUNDS, DEFAULT_BOUNDS, Histograms } from './histograms.ts';
import { MetricsServer } from './sampling.ts';
import { Scrapes } from './scrapes.ts';

/** Everything through which the operator learns of requests and memory. */
export class Telemetry implements Witness {
  readonly metricsServer: MetricsServer;
  /** `null`: the cluster has no Prometheus. */
  readonly scrapes: Scrapes | null;
  readonly edge: Edge | undefined;
  readonly #world: World;
  readonly #collector: Collector;
  readonly #histograms = new WeakMap<Process, Histograms>();

  constructor(world: World) {
    this.#world = world;
    this.metricsServer = new MetricsServer(world);
    this.scrapes = world.episode.services.some(isScraped) ? new Scrapes(world) : null;
    this.edge = world.episode.edge && new Edge(world, this.scrapes?.prometheus);
    this.#collector = new Collector(world, (pod) => this.#histogramsOf(pod));
  }

  operation(operation: Operation): void {
    this.#collector.add(operation);
    const { pod, service, peer, route, outcome, startMs, endMs } = operation;
    if (peer !== null) return;
    this.scrapes?.served(operation);
    this.edge?.operation(operation);
    if (service.spec.telemetry === 'traces+metrics')
      this.#histogramsOf(pod).observe(route, outcome, endMs - startMs);
  }

  entered(service: Service, ms: number, outcome: Outcome): void {
    this.scrapes?.entered(service, ms, outcome);
  }

  /** Takes the samples that are due in this second, and returns the OTLP requests of a trusted Collector. */
  step(): readonly Export[] {
    this.metricsServer.step();
    this.scrapes?.step();
    return [...this.#collector.step(), ...(this.edge?.step() ?? [])].map(viaCollector);
  }

  #histogramsOf(pod: Pod): Histograms {
    const process = pod.process!;
    const bounds = this.#world.serviceOf(pod).spec.hasDefaultBuckets ? DEFAULT_BOUNDS : BOUNDS;
    if (!this.#histograms.has(process)) this.#histograms.set(process, new Histograms(bounds));
    return this.#histograms.get(process)!;
  }
}
