// SPDX-License-Identifier: Apache-2.0
/** What Prometheus scrapes: the pods, cAdvisor, ingress-nginx, and series that only seem to be about this cluster. */
import { Random } from '../../../src/theory/series/random.ts';
import type { Process } from '../cluster/kubelet.ts';
import { isScraped, NAMESPACE, namespaceOf, PROXY, type Service } from '../episode.ts';
import { Broker } from '../workers/broker.ts';
import { addBystander } from '../world/bystander.ts';
import { CONTAINER, SIDECAR } from '../world/manifests.ts';
import type { Operation, Outcome } from '../world/traffic.ts';
import type { Condition, Pod, World } from '../world/world.ts';
import { BOUNDS, ROUTES, STATUS } from './histograms.ts';
import { ModelPrometheus, ScrapedHistogram } from './model-prometheus.ts';
import { CONFIRMED_NAMESPACES } from './polling.ts';
import {
  CADVISOR_MEMORY,
  cadvisorMemory,
  cpuSeconds,
  heapBytes,
  isDue,
  SIDECAR_MEMORY,
} from './sampling.ts';
import type { Labels, TimeSeries } from './time-series.ts';

const MICROMETER = 'http_server_requests_seconds';
const NGINX = 'nginx_ingress_controller_request_duration_seconds';
const CPU = 'container_cpu_usage_seconds_total';
const JVM_HEAP = ['jvm_gc_live_data_size_bytes', 'jvm_gc_max_data_size_bytes'];
const FOREIGN_RPS = 4;
/** The namespace of the pod that forges series. */
export const UNTRUSTED_NAMESPACE = 'lab';

type Foreign = Extract<Condition, { kind: 'foreign' }>;

/** A process that is scraped. */
interface Target {
  readonly name: string;
  readonly isUp: () => boolean;
  /** It will never be up again. */
  readonly isOver: () => boolean;
  readonly histograms: Map<string, ScrapedHistogram>;
}

const appLabels = (service: string, pod: string, ip: string): Labels => ({
  namespace: NAMESPACE,
  pod,
  container: CONTAINER,
  job: service,
  service,
  instance: `${ip}:8080`,
  method: 'GET',
});

const ingressLabels = (service: string, pod: string, ip: string): Labels => ({
  namespace: 'ingress-nginx',
  pod,
  instance: `${ip}:10254`,
  job: 'controller-metrics',
  service: 'controller-metrics',
  controller_namespace: 'ingress-nginx',
  controller_pod: pod,
  exported_namespace: NAMESPACE,
  exported_service: service,
  ingress: service,
  method: 'GET',
  path: '/',
});

const appendAll = (series: readonly TimeSeries[], nowMs: number, values: readonly number[]) => {
  for (const [index, each] of series.entries()) each.append(nowMs, values[index]!);
};

export class Scrapes {
  readonly prometheus = new ModelPrometheus();
  /** The value of `--prometheus-match-labels`. */
  readonly matchLabels: Labels;
  /** The namespaces whose series may describe other namespaces. The administrator adds that of the shared ingress. */
  readonly trustedNamespaces: readonly string[];
  readonly #world: World;
  readonly #random: Random;
  readonly #foreign: readonly Foreign[];
  /** On every series of this cluster. */
  readonly #external: Labels;
  readonly #targets = new Map<Process | string, Target>();
  readonly #memory = new Map<
    Process,
    {
      readonly pod: Pod;
      readonly series: readonly TimeSeries[];
      readonly ofSidecar: readonly TimeSeries[];
      readonly ofHeap: readonly TimeSeries[];
      readonly cpu: TimeSeries | undefined;
    }
  >();
  readonly #brokers: readonly Broker[];
  readonly #controller: string;
  readonly #forger: string;
  /** Where Prometheus finds the same counters of each pod. */
  readonly #ports: readonly number[];

  constructor(world: World) {
    const { server } = world.cluster;
    [this.#world, this.#random] = [world, new Random(world.episode.seed)];
    this.#ports = world.episode.seed % 5 === 0 ? [8080, 9090] : [8080];
    this.#brokers = world.episode.services
      .filter(({ queue }) => queue)
      .map((each) => new Broker(world, each, this.prometheus));
    this.#foreign = [...world.conditions].filter((each) => each.kind === 'foreign');
    const namesakes = this.#foreign.filter(({ how }) => how !== 'forged');
    this.#external = namesakes.length > 0 ? { cluster: 'prod' } : {};
    this.matchLabels = namesakes.every(({ how }) => how === 'matched') ? this.#external : {};
    this.trustedNamespaces = [...CONFIRMED_NAMESPACES, ...(world.episode.edge ? [PROXY] : [])];
    this.#controller = world.episode.edge
      ? ''
      : addBystander(server, 'ingress-nginx', 'controller');
    const isForged = namesakes.length < this.#foreign.length;
    this.#forger = isForged ? addBystander(server, UNTRUSTED_NAMESPACE, 'proxy') : '';
  }

  /** Counts a request that a pod has served. */
  served({ pod, service: { spec }, route, outcome, startMs, endMs }: Operation): void {
    const { process } = pod;
    if (spec.telemetry !== 'prometheus' || process === null) return;
    const target = this.#target(process, pod);
    for (const port of this.#ports)
      this.#histogram(target, MICROMETER, `${route}${outcome}${port}`, () => ({
        ...appLabels(spec.name, pod.name, pod.ip),
        instance: `${pod.ip}:${port}`,
        uri: ROUTES[route]!,
        status: String(STATUS[outcome]),
      })).observe((endMs - startMs) / 1_000);
  }

  /** Counts a request that came through the ingress controller. */
  entered({ name, telemetry }: Service, ms: number, outcome: Outcome): void {
    if (telemetry !== 'ingress') return;
    this.#histogram(this.#target('ingress'), NGINX, `${name}${outcome}`, () => ({
      ...ingressLabels(name, this.#controller, '10.2.0.2'),
      status: String(STATUS[outcome]),
    })).observe(ms / 1_000);
  }

  step(): void {
    const world = this.#world;
    const nowMs = world.clock.wallMs();
    for (const each of this.#foreign) this.#serveElsewhere(each);
    for (const each of this.#brokers) each.step();
    this.prometheus.isAway = world.condition('away', 'prometheus') !== undefined;
    if (this.prometheus.isAway) return;
    for (const [key, { name, isUp, isOver, histograms }] of this.#targets) {
      if (!isDue(world, world.episode.intervals.scrapeS, name)) continue;
      for (const histogram of histograms.values()) histogram[isUp() ? 'scrape' : 'end'](nowMs);
      if (isOver()) this.#targets.delete(key);
    }
    this.#findContainers();
    this.#scrapeKubelets(nowMs);
  }

  #target(key: Process | string, pod?: Pod): Target {
    if (!this.#targets.has(key)) {
      const isOver = (): boolean => pod !== undefined && pod.process !== key;
      const isUp = (): boolean => pod === undefined || (!isOver() && this.#world.isUp(pod));
      this.#targets.set(key, {
        name: pod?.name ?? String(key),
        isUp,
        isOver,
        histograms: new Map(),
      });
    }
    return this.#targets.get(key)!;
  }

  #histogram(
    { histograms }: Target,
    name: string,
    key: string,
    labels: () => Labels,
  ): ScrapedHistogram {
    if (!histograms.has(key))
      histograms.set(
        key,
        new ScrapedHistogram(this.prometheus, name, { ...this.#external, ...labels() }, BOUNDS),
      );
    return histograms.get(key)!;
  }

  #findContainers(): void {
    const world = this.#world;
    for (const pod of world.cluster.pods.values()) {
      if (!pod.process || this.#memory.has(pod.process) || !isScraped(world.serviceOf(pod).spec))
        continue;
      const labels = {
        ...this.#external,
        namespace: namespaceOf(world.serviceOf(pod).spec),
        pod: pod.name,
        container: CONTAINER,
        job: 'kubelet',
        id: `/kubepods/${pod.object.metadata.uid}/${pod.restarts}`,
        instance: `${pod.nodeName}:10250`,
      };
      const { spec } = world.serviceOf(pod);
      const names = world.episode.lacksRss ? CADVISOR_MEMORY.slice(0, 1) : CADVISOR_MEMORY;
      const { method: _, ...own } = {
        ...this.#external,
        ...appLabels(spec.name, pod.name, pod.ip),
      };
      const sidecar = { ...labels, container: SIDECAR.name, id: `${labels.id}-sidecar` };
      this.#memory.set(pod.process, {
        pod,
        series: names.map((name) => this.prometheus.series(name, labels)),
        cpu:
          world.episode.isAboutBackends || world.episode.nodeMemory
            ? this.prometheus.series(CPU, labels)
            : undefined,
        ofHeap: (spec.heap?.isReported ? JVM_HEAP : []).map((name) =>
          this.prometheus.series(name, own),
        ),
        ofSidecar: spec.sidecar ? names.map((name) => this.prometheus.series(name, sidecar)) : [],
      });
    }
  }

  #scrapeKubelets(nowMs: number): void {
    const world = this.#world;
    for (const [process, { pod, series, ofSidecar, ofHeap, cpu }] of this.#memory) {
      if (!isDue(world, world.episode.intervals.scrapeS, `cadvisor ${pod.nodeName}`)) continue;
      if (pod.process !== process) this.#memory.delete(process);
      if (pod.process !== process || !world.isUp(pod)) {
        for (const each of [...series, ...ofSidecar, ...ofHeap, cpu]) each?.end(nowMs);
        continue;
      }
      appendAll(series, nowMs, cadvisorMemory(world, pod));
      appendAll(ofSidecar, nowMs, SIDECAR_MEMORY);
      const heap = heapBytes(world, pod);
      if (heap) appendAll(ofHeap, nowMs, [heap.live, heap.most]);
      cpu?.append(nowMs, cpuSeconds(world, pod));
    }
  }

  /** One second of the requests that another cluster serves, or that a pod of another namespace makes up. */
  #serveElsewhere({ name, how, failsAtS, forS }: Foreign): void {
    const { nowS } = this.#world;
    const status = nowS >= failsAtS && nowS < failsAtS + forS ? '500' : '200';
    const isByPod = how !== 'forged' && this.#world.live(name).spec.telemetry === 'prometheus';
    const labels = (): Labels => {
      if (isByPod)
        return {
          ...appLabels(name, `${name}-6c8d7b5f9d-q4w8z`, '10.9.1.4'),
          uri: ROUTES[0]!,
          cluster: 'staging',
          status,
        };
      if (how !== 'forged')
        return {
          ...ingressLabels(name, 'controller-5f6d8c7b94-m2n9v', '10.9.0.7'),
          cluster: 'staging',
          status,
        };
      return {
        namespace: UNTRUSTED_NAMESPACE,
        pod: this.#forger,
        service: 'proxy',
        job: 'proxy',
        ingress: 'proxy',
        instance: '10.3.0.2:10254',
        exported_service: `${name}.${NAMESPACE}.svc.cluster.local`,
        status,
      };
    };
    const source = how === 'forged' ? how : 'staging';
    const histogram = this.#histogram(
      this.#target(source),
      isByPod ? MICROMETER : NGINX,
      `${name}${status}`,
      labels,
    );
    for (let count = 0; count < FOREIGN_RPS; count += 1)
      histogram.observe(0.03 * Math.exp(0.3 * this.#random.normal()));
  }
}
