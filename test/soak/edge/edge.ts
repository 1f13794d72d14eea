// SPDX-License-Identifier: Apache-2.0
/** Connects the shared ingress of a world to its telemetry and to the record of what clients got. */
import type { Episode } from '../episode.ts';
import { scheduleEvents } from '../events/index.ts';
import type { Export } from '../telemetry/collector.ts';
import type { ModelPrometheus } from '../telemetry/model-prometheus.ts';
import { type Operation, Traffic } from '../world/traffic.ts';
import { World } from '../world/world.ts';
import { RequestMetrics } from './metrics.ts';
import { Traefik } from './proxy.ts';
import { ProxySpans } from './spans.ts';
import { Truth } from './truth.ts';

const EXPORT_S = 5;

export class Edge {
  readonly proxy: Traefik;
  readonly truth: Truth;
  readonly #world: World;
  readonly #spans = new ProxySpans();
  readonly #metrics: RequestMetrics | undefined;

  /** @param prometheus missing: the ingress sends traces */
  constructor(world: World, prometheus: ModelPrometheus | undefined) {
    this.#world = world;
    this.#metrics = prometheus && new RequestMetrics(world, prometheus);
    this.truth = new Truth(world);
    this.proxy = new Traefik(world, (exchange) => {
      this.truth.add(exchange);
      if (exchange.proxy === undefined) return;
      const leftS = (exchange.startMs - world.clock.wallMs() + exchange.ms) / 1_000;
      world.at(world.nowS + leftS, () => (this.#metrics ?? this.#spans).add(exchange));
    });
  }

  operation(operation: Operation): void {
    this.#metrics?.served(operation);
  }

  /** Comes before the requests of each second, and returns the OTLP requests that are due. */
  step(): readonly Export[] {
    this.truth.step();
    this.proxy.scan();
    this.#metrics?.scrape((application) => this.proxy.routeOf(application) !== undefined);
    return this.#world.nowS % EXPORT_S === 0 ? this.#spans.flush() : [];
  }
}

const ignore = (): void => undefined;

/** Plays an episode without the operator, so that what counts as a fault never depends on what it did. */
export const playUnattended = async (episode: Episode): Promise<Truth> => {
  const world = new World(episode);
  await world.begin();
  scheduleEvents(world);
  const truth = new Truth(world);
  const proxy = new Traefik(world, (exchange) => truth.add(exchange));
  const traffic = new Traffic(world, { operation: ignore, entered: ignore }, proxy);
  while (world.nowS < episode.seconds) {
    world.step();
    truth.step();
    traffic.step();
    await world.clock.advance(1_000);
  }
  return truth;
};
