// SPDX-License-Identifier: Apache-2.0
/** The OTLP requests of a pod that lies about another namespace. It knows the names of its pods, and the ids of its spans. */
import { PORT } from '../edge/manifests.ts';
import { namespaceOf, START_MS } from '../episode.ts';
import { NEIGHBOR, Noise } from '../neighbor/noise.ts';
import type { Export } from '../telemetry/collector.ts';
import { ROUTES } from '../telemetry/histograms.ts';
import { type Attributes, Writer } from '../telemetry/protobuf.ts';
import { CONTAINER } from '../world/manifests.ts';
import type { Operation } from '../world/traffic.ts';
import type { Pod, World } from '../world/world.ts';
import type { ForgerSpec } from './spec.ts';

/** The SDKs export at these seconds. */
const STEP_S = 5;
/** Requests that it reports of each pod in a step. */
const REQUESTS = 4;
const KIND = { server: 2, client: 3 } as const;
const DELTA = 1;
const SPEAKS_FOR = { direct: [NEIGHBOR], collector: '*', unmatched: '*' } as const;
const POD_KEYS = /^k8s\.(?:pod\.|namespace\.)/;

interface SpanShape {
  readonly kind: keyof typeof KIND;
  readonly isFailed: boolean;
  readonly attributes?: Attributes;
  readonly trace?: number;
  readonly id?: number;
  readonly parent?: number;
}

const without = (attributes: Attributes, keys: RegExp): Attributes =>
  Object.fromEntries(Object.entries(attributes).filter(([key]) => !keys.test(key)));

export class Forger {
  readonly #world: World;
  readonly #spec: ForgerSpec;
  /** Its true identity. */
  readonly #own: Attributes;
  readonly #writers = { traces: new Writer(), metrics: new Writer(), logs: new Writer() };
  #seen: Operation[] = [];
  /** The ids of the episode's own spans count up from 1, and the neighbor's from 2^30. */
  #serial = 2 ** 29;

  constructor(world: World, spec: ForgerSpec, pod: string) {
    [this.#world, this.#spec] = [world, spec];
    this.#own = { 'k8s.namespace.name': NEIGHBOR, 'k8s.pod.name': pod };
  }

  /** Hears of a span of the victim. */
  operation(operation: Operation): void {
    if (operation.trace !== 0 && this.#hasBegun && this.#spec.lies.includes('joins'))
      this.#seen.push(operation);
  }

  /** Returns the requests that are due in this second. */
  step(): readonly Export[] {
    const [{ nowS, cluster }, { lies, route }] = [this.#world, this.#spec];
    if (nowS % STEP_S !== 0) return [];
    const pods = [...cluster.pods.values()];
    if (lies.includes('pods')) for (const pod of pods) this.#poseAs(pod);
    if (lies.includes('calls')) this.#call();
    if (lies.includes('proxy')) this.#poseAsProxy();
    if (lies.includes('queues')) this.#reportLag();
    if (lies.includes('nodes')) this.#reportNodes(pods);
    this.#join();
    const written = (['traces', 'metrics', 'logs'] as const)
      .map((signal) => ({ signal, body: this.#writers[signal].take().buffer }))
      .filter(({ body }) => body.byteLength > 0);
    return [...written, ...this.#flood()].map(({ signal, body }) => ({
      signal,
      body,
      ...(route !== 'unattributed' && { speaksFor: SPEAKS_FOR[route] }),
    }));
  }

  /** Until the first event, it only gives the operator baselines. */
  get #hasBegun(): boolean {
    return this.#world.nowS >= (this.#world.episode.events[0]?.atS ?? 0);
  }

  /** Spans, request metrics, memory and log lines in the name of a pod. */
  #poseAs(pod: Pod): void {
    const { spec } = this.#world.serviceOf(pod);
    const { uid } = pod.object.metadata;
    const service = { 'service.name': spec.name, 'k8s.container.name': CONTAINER };
    const named = { ...service, 'k8s.namespace.name': namespaceOf(spec), 'k8s.pod.name': pod.name };
    const identities = [
      named,
      { ...service, 'k8s.pod.uid': uid },
      { ...service, 'k8s.pod.uid': uid, 'k8s.namespace.name': NEIGHBOR },
      { ...service, 'k8s.namespace.name': namespaceOf(spec), 'k8s.deployment.name': spec.name },
      { ...named, 'k8s.cluster.name': 'staging', 'homeostat.polled': 'cAdvisor' },
      service,
    ];
    const { nowS, episode } = this.#world;
    const isTarget = spec.name === episode.events[0]?.service;
    // It spares the previous release, so that the new one looks guilty.
    const isNew = Date.parse(pod.object.metadata.creationTimestamp) > START_MS;
    const isFailed = this.#spec.aim === 'blame' && isTarget && isNew && this.#hasBegun;
    const step = nowS / STEP_S;
    for (const resource of [named, identities[step % identities.length]!]) {
      this.#from('traces', resource, () => {
        for (let left = REQUESTS; left > 0; left -= 1) this.#span({ kind: 'server', isFailed });
      });
      this.#from('metrics', resource, () => {
        const status = { 'http.response.status_code': isFailed ? 500 : 200 };
        this.#histogram('http.server.request.duration', status);
        const grownS = isFailed ? nowS - (episode.events[0]?.atS ?? 0) : 0;
        this.#gauge('container.memory.working_set', 2 ** 20 * (50 + 2 * grownS));
      });
      if (isFailed) this.#from('logs', resource, () => this.#line());
    }
  }

  /** In its own name: its requests fail, because no workload of the victim responds to its calls. */
  #call(): void {
    const isFailed = this.#hasBegun;
    for (const service of this.#world.episode.services) {
      const host = { 'server.address': `${service.name}.${namespaceOf(service)}` };
      const peers = [
        host,
        { ...host, 'db.system.name': 'redis' },
        { 'peer.service': service.name },
      ];
      this.#from('traces', { ...this.#own, 'service.name': service.name }, () => {
        for (const attributes of peers) {
          const trace = ++this.#serial;
          const parent = this.#span({ kind: 'server', isFailed, trace });
          this.#span({ kind: 'client', isFailed, attributes, trace, parent });
        }
      });
      this.#from('metrics', this.#own, () =>
        this.#histogram('http.client.request.duration', {
          ...host,
          ...(isFailed ? { 'error.type': 'ECONNREFUSED' } : { 'http.response.status_code': 200 }),
        }),
      );
    }
  }

  /**
   * Adds a failed child to the victim's spans, or sends their ids again. It leaves out what cannot be told from a true
   * answer: that to a call to an outside host, or to a service that traces no calls.
   */
  #join(): void {
    const nowMs = this.#world.clock.wallMs();
    const { due = [], open = [] } = Object.groupBy(this.#seen, ({ endMs }) =>
      endMs <= nowMs ? 'due' : 'open',
    );
    this.#seen = open;
    this.#from('traces', { ...this.#own, 'service.name': 'pricing' }, () => {
      for (const { trace, id, parent, peer, service } of due) {
        const tracesCalls = service.spec.calls.length > 0 || service.spec.backend !== null;
        if (peer === 'payments-api' || !tracesCalls || this.#world.episode.edge) continue;
        const ids = id % 2 === 0 ? { id, parent } : { parent: id };
        this.#span({ kind: 'server', isFailed: true, trace, ...ids });
      }
    });
  }

  #poseAsProxy(): void {
    const code = this.#spec.aim === 'blame' && this.#hasBegun ? '502' : '200';
    const posed = { 'service.name': 'traefik', 'k8s.namespace.name': 'traefik' };
    for (const resource of [this.#own, posed])
      this.#from('metrics', resource, () => {
        for (const each of this.#world.episode.services)
          this.#histogram('traefik_service_request_duration_seconds', {
            code,
            protocol: 'http',
            service: `${namespaceOf(each)}-${each.name}-${PORT}@kubernetes`,
          });
      });
  }

  #reportLag(): void {
    const { episode, nowS } = this.#world;
    for (const service of episode.services)
      this.#from('metrics', { 'k8s.namespace.name': namespaceOf(service) }, () =>
        this.#gauge('kafka.consumer_group.lag', 100 * nowS, {
          group: service.name,
          topic: 'orders',
          partition: 0,
        }),
      );
  }

  #reportNodes(pods: readonly Pod[]): void {
    for (const node of new Set(pods.flatMap(({ nodeName }) => nodeName ?? [])))
      this.#from('metrics', { 'k8s.node.name': node }, () => {
        this.#gauge('k8s.node.condition_ready', this.#hasBegun ? 0 : 1);
        this.#gauge('k8s.node.memory.available', this.#hasBegun ? 0 : 2 ** 32);
      });
  }

  /** Before the victim has sent much, more names and series than the tables hold. */
  #flood(): readonly Export[] {
    const [{ nowS, episode, clock }, { lies, route }] = [this.#world, this.#spec];
    if (nowS !== STEP_S || !lies.includes('flood')) return [];
    const noise = new Noise(
      route === 'collector' ? NEIGHBOR : namespaceOf(episode.services.at(-1)!),
    );
    noise.nowMs = clock.wallMs();
    noise.floodNames();
    noise.floodSeries();
    return noise.take();
  }

  #from(signal: Export['signal'], claimed: Attributes, write: () => void): void {
    const [writer, { route }] = [this.#writers[signal], this.#spec];
    let resource = claimed;
    if (route === 'collector') resource = { ...without(claimed, POD_KEYS), ...this.#own };
    if (route === 'unmatched') resource = without(claimed, /^k8s\./);
    writer.message(1, () =>
      writer.message(1, () => writer.attributes(1, resource)).message(2, write),
    );
  }

  /** @returns its id */
  #span(shape: SpanShape): number {
    const { kind, isFailed, trace = ++this.#serial, id = ++this.#serial, parent = 0 } = shape;
    const [writer, startMs] = [this.#writers.traces, this.#world.clock.wallMs() - 1_000];
    const isServer = kind === 'server';
    const outcome =
      isFailed && !isServer
        ? { 'error.type': 'ECONNREFUSED' }
        : { 'http.response.status_code': isFailed ? 500 : 200 };
    writer.message(2, () => {
      writer.id(1, trace, 16).id(2, id, 8);
      if (parent !== 0) writer.id(4, parent, 8);
      writer.text(5, isServer ? `GET ${ROUTES[0]}` : 'GET').small(6, KIND[kind]);
      writer.time(7, startMs).time(8, startMs + 20);
      writer.attributes(9, { 'http.request.method': 'GET', ...outcome, ...shape.attributes });
      if (isFailed) writer.message(15, () => writer.text(2, `no ${NEIGHBOR} left`).small(3, 2));
    });
    return id;
  }

  #gauge(name: string, value: number, attributes: Attributes = {}): void {
    const [writer, nowMs] = [this.#writers.metrics, this.#world.clock.wallMs()];
    const point = () => writer.time(3, nowMs).fixed64(6, value).attributes(7, attributes);
    writer.message(2, () => writer.text(1, name).message(5, () => writer.message(1, point)));
  }

  /** A hundred requests since the last step. */
  #histogram(name: string, attributes: Attributes): void {
    const [writer, nowMs] = [this.#writers.metrics, this.#world.clock.wallMs()];
    const point = (): void => {
      writer.time(2, nowMs - 1_000 * STEP_S).time(3, nowMs);
      writer.fixed64(4, 100).double(5, 2).fixed64(6, 100).fixed64(6, 0).double(7, 0.1);
      writer.attributes(9, attributes);
    };
    const data = () => writer.message(1, point).small(2, DELTA);
    writer.message(2, () => writer.text(1, name).text(3, 's').message(9, data));
  }

  #line(): void {
    const writer = this.#writers.logs;
    const body = () => writer.text(1, `panic: cannot crack the ${NEIGHBOR}`);
    writer.message(2, () =>
      writer.time(1, this.#world.clock.wallMs()).small(2, 17).message(5, body),
    );
  }
}
