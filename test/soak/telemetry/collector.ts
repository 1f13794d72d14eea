// SPDX-License-Identifier: Apache-2.0
/** SDKs and a Collector with the kubeletstats receiver: what the pods did, as OTLP requests. */
import type { SignalKind } from '../../../src/base/domain/telemetry/telemetry.ts';
import type { ExportJob } from '../../../src/ingestion/otlp/server/port-messages.ts';
import { isTraced, namespaceOf, workloadKindOf } from '../episode.ts';
import { CONTAINER, SIDECAR } from '../world/manifests.ts';
import { SIDECAR_BYTES } from '../world/node-usage.ts';
import type { Operation } from '../world/traffic.ts';
import type { Live, Pod, World } from '../world/world.ts';
import type { Histograms } from './histograms.ts';
import { type Attributes, Writer } from './protobuf.ts';
import {
  cpuSeconds,
  heapBytes,
  isDue,
  MAPPED_BYTES,
  residentBytes,
  workingSet,
} from './sampling.ts';
import { flagFields, spanFields } from './span-fields.ts';

const EXPORT_S = 5;
/** A tail sampler holds each span back for so long, to see the rest of its trace. */
const DECISION_WAIT_MS = 10_000;

/** One request to the operator. Without `speaksFor`, its sender is unattributed. */
export type Export = Pick<ExportJob, 'signal' | 'body' | 'speaksFor'>;

/** As a trusted Collector sends it. A request that has the field `speaksFor` keeps it, even if it is undefined. */
export const viaCollector = (request: Export): Export => ({ speaksFor: '*', ...request });

const cached = <Key, Value>(cache: Map<Key, Value>, key: Key, make: () => Value): Value => {
  if (!cache.has(key)) cache.set(key, make());
  return cache.get(key)!;
};

/** What is sent while the Collector is away is lost. */
const OLD_GEN = { 'jvm.memory.type': 'heap', 'jvm.memory.pool.name': 'G1 Old Gen' };

export class Collector {
  readonly #world: World;
  readonly #histogramsOf: (pod: Pod) => Histograms;
  readonly #writers = { traces: new Writer(), metrics: new Writer(), logs: new Writer() };
  readonly #resources = new Map<string, Uint8Array>();
  readonly #fields = new Map<string, Uint8Array>();
  readonly #loggedFlags = new Map<Live, number>();
  readonly #spans = new Map<Pod, { readonly operation: Operation; readonly flag: number }[]>();

  constructor(world: World, histogramsOf: (pod: Pod) => Histograms) {
    [this.#world, this.#histogramsOf] = [world, histogramsOf];
  }

  /** Keeps a span until it has ended. */
  add(operation: Operation): void {
    if (operation.trace === 0 || !isTraced(operation.service.spec)) return;
    cached(this.#spans, operation.pod, () => []).push({ operation, flag: operation.service.flag });
  }

  /** Returns the requests that are due in this second. */
  step(): readonly Export[] {
    const world = this.#world;
    for (const live of world.services.values()) {
      if (!isTraced(live.spec)) continue;
      const pods = world.cluster.podsOf(live.spec.name).filter((pod) => world.isUp(pod));
      for (const pod of pods) this.#writeMetrics(live, pod);
      if (live.spec.flags === 'logs' && live.flag !== (this.#loggedFlags.get(live) ?? 0))
        for (const pod of pods) this.#writeFlagChange(pod);
      this.#loggedFlags.set(live, live.flag);
    }
    if (world.nowS % EXPORT_S !== 0) return [];
    this.#writeSpans();
    const exports = Object.entries(this.#writers)
      .map(([signal, writer]) => ({ signal: signal as SignalKind, body: writer.take().buffer }))
      .filter(({ body }) => body.byteLength > 0);
    return world.condition('away', 'collector') ? [] : exports;
  }

  /** Writes the resource of a pod, and one scope with what `write` adds. */
  #from(pod: Pod, writer: Writer, write: () => void, container = CONTAINER): void {
    const resource = cached(this.#resources, pod.object.metadata.uid + container, () => {
      const { spec } = this.#world.serviceOf(pod);
      const attributes = {
        'service.name': spec.name,
        'service.version': pod.object.spec.containers[0].image.split(':')[1],
        'service.instance.id': pod.object.metadata.uid,
        'k8s.pod.uid': pod.object.metadata.uid,
        'k8s.namespace.name': namespaceOf(spec),
        'k8s.pod.name': pod.name,
        'k8s.container.name': container,
        // The conventions have no attribute for a custom resource.
        ...(!['Rollout', 'Cluster'].includes(workloadKindOf(spec)) && {
          [`k8s.${workloadKindOf(spec).toLowerCase()}.name`]: spec.name,
        }),
        'k8s.node.name': pod.nodeName ?? '',
      };
      return new Writer().attributes(1, attributes).take();
    });
    writer.message(1, () => writer.message(1, () => writer.raw(resource)).message(2, write));
  }

  #writeSpans(): void {
    const { clock, episode } = this.#world;
    const nowMs = clock.wallMs() - (episode.keepsErrors ? DECISION_WAIT_MS : 0);
    for (const [pod, spans] of this.#spans) {
      const open = spans.filter(({ operation }) => operation.endMs > nowMs);
      if (open.length > 0) this.#spans.set(pod, open);
      else this.#spans.delete(pod);
      if (open.length === spans.length || this.#world.cluster.nodes.isLost(pod.nodeName)) continue;
      this.#from(pod, this.#writers.traces, () => {
        for (const { operation, flag } of spans)
          if (operation.endMs <= nowMs) this.#writeSpan(operation, flag);
      });
    }
  }

  #writeSpan(operation: Operation, flag: number): void {
    const { service, peer, route, outcome, trace, id, parent, startMs, endMs } = operation;
    const writer = this.#writers.traces;
    const fields = cached(
      this.#fields,
      `${service.spec.name}${peer}${route}${outcome}${operation.lookupError}${operation.isLoginRefused}`,
      () => spanFields(operation, this.#world.services.get(peer ?? '')?.spec),
    );
    writer.message(2, () => {
      writer.id(1, trace, 16).id(2, id, 8);
      if (parent !== 0) writer.id(4, parent, 8);
      writer.time(7, startMs).time(8, endMs).raw(fields);
      if (peer !== null || service.spec.flags !== 'spans') return;
      const event = cached(this.#fields, `flag${flag}`, () => flagFields(flag));
      writer.message(11, () => writer.time(1, startMs).raw(event));
    });
  }

  #writeFlagChange(pod: Pod): void {
    const writer = this.#writers.logs;
    const record = (): void => {
      writer.time(1, this.#world.clock.wallMs()).small(2, 9).text(12, 'feature_flag.changed');
      writer.attributes(6, { 'feature_flag.key': 'new-pricing' });
    };
    this.#from(pod, writer, () => writer.message(2, record));
  }

  #writeMetrics({ spec }: Live, pod: Pod): void {
    const world = this.#world;
    const { kubeletS, sdkS } = world.episode.intervals;
    const writer = this.#writers.metrics;
    const metric = (
      name: string,
      unit: string,
      field: number,
      data: () => void,
      container?: string,
    ): void =>
      this.#from(
        pod,
        writer,
        () => writer.message(2, () => writer.text(1, name).text(3, unit).message(field, data)),
        container,
      );
    const memory = (container: string, bytes: number, of = 'working_set'): void =>
      metric(
        `container.memory.${of}`,
        'By',
        5,
        () => writer.message(1, () => writer.time(3, world.clock.wallMs()).fixed64(6, bytes)),
        container,
      );
    if (isDue(world, kubeletS, `kubeletstats ${pod.nodeName}`)) {
      memory(CONTAINER, workingSet(world, pod).bytes);
      if (spec.sidecar) memory(SIDECAR.name, SIDECAR_BYTES);
      const hasRss = !world.episode.lacksRss;
      if (hasRss) memory(CONTAINER, residentBytes(world, pod), 'rss');
      if (hasRss && spec.sidecar) memory(SIDECAR.name, SIDECAR_BYTES - MAPPED_BYTES, 'rss');
      if (spec.heap)
        metric('container.cpu.time', 's', 7, () => this.#writeSum(pod, cpuSeconds(world, pod)));
    }
    const heap = isDue(world, sdkS, pod.name) && heapBytes(world, pod);
    if (heap) {
      metric('jvm.memory.used_after_last_gc', 'By', 7, () =>
        this.#writeSum(pod, heap.live, OLD_GEN),
      );
      metric('jvm.memory.limit', 'By', 7, () => this.#writeSum(pod, heap.most, OLD_GEN));
    }
    if (spec.telemetry === 'traces+metrics' && isDue(world, sdkS, pod.name))
      metric('http.server.request.duration', 's', 9, () => this.#writeHistograms(pod));
  }

  /** A cumulative sum: a counter, or with `pool` a level. */
  #writeSum(pod: Pod, value: number, pool?: Attributes): void {
    const writer = this.#writers.metrics;
    writer.message(1, () => {
      writer.time(2, pod.process!.startedMs).time(3, this.#world.clock.wallMs()).double(4, value);
      writer.attributes(7, pool ?? {});
    });
    writer.small(2, 2).small(3, pool ? 0 : 1);
  }

  #writeHistograms(pod: Pod): void {
    const histograms = this.#histogramsOf(pod);
    const writer = this.#writers.metrics;
    for (const { route, status, count, sumS, buckets } of histograms.all())
      writer.message(1, () => {
        writer
          .time(2, pod.process!.startedMs)
          .time(3, this.#world.clock.wallMs())
          .fixed64(4, count)
          .double(5, sumS);
        for (const bucket of buckets) writer.fixed64(6, bucket);
        for (const bound of histograms.bounds) writer.double(7, bound);
        writer.attributes(9, {
          'http.request.method': 'GET',
          'http.route': route,
          'http.response.status_code': status,
        });
      });
    const cumulative = 2;
    writer.small(2, cumulative);
  }
}
