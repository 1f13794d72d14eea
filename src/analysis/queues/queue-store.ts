// SPDX-License-Identifier: Apache-2.0
/**
 * Tracks what is published to queues and topics, and which workloads consume it. Each namespace has its own
 * destinations and limits, and telemetry counts in the namespace of the pod that sent it. Only namespaces that a
 * detector reads are tracked.
 */

import type { ContainerFacts, WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { fold } from '../../base/domain/runtime/hash-value.ts';
import type { IdentityClaim } from '../../base/domain/telemetry/identity-claim.ts';
import type { MetricPoint } from '../../base/domain/telemetry/metrics.ts';
import {
  type Batch,
  PEER_KIND,
  SPAN_KIND,
  SPAN_TRAIT,
} from '../../base/domain/telemetry/telemetry.ts';
import { OnDemand } from '../core/on-demand.ts';
import type { Sender, Span } from '../core/span.ts';
import { throttle } from '../core/throttle.ts';
import { type Consumer, type Consumption, consumptionsOf } from './consumption.ts';
import { LAG_METRICS } from './group-lag.ts';
import { NamespaceQueues, type Source } from './namespace-queues.ts';

/** A namespace that no detector has read for this long is no longer tracked. */
const UNREAD_MS = 3_600_000;
const SWEEP_MS = 60_000;
const MAX_NAME_CHARS = 96;
const MAX_LINKS = 128;
const CONSUMED_METRICS = ['messaging.client.consumed.messages', 'messaging.process.duration'];
/** The kubelet reports these metrics even for a frozen process. */
const KUBELET_METRIC = /^(?:container|k8s)\./;
/** Exports of metrics that are closer together than this count as one. */
const SAME_EXPORT_MS = 5_000;
/** The default of the SDKs. */
const METRICS_INTERVAL_MS = 60_000;

interface PodLookup {
  podUid(claim: IdentityClaim): string | null;
  hasWorkload(workload: WorkloadRef): boolean;
  containersOf(podUid: string): readonly ContainerFacts[];
}

interface TrackedNamespace {
  readonly queues: NamespaceQueues;
  /** The workloads that have consumed something, by uid. */
  readonly consumers: Map<string, Consumer>;
}

interface TrackedPod {
  readonly tracked: TrackedNamespace;
  readonly pod: ContainerFacts;
}

/** Includes the trace id, because all traces share one table and some senders number each trace's spans from 1. */
const messageId = (spanId: number, traceWord: number): number =>
  fold(spanId / 2 ** 32, (spanId ^ Math.imul(traceWord, 0x9e3779b1)) >>> 0);

const shortened = (name: string): string => name.slice(0, MAX_NAME_CHARS).replace(/\p{C}/gu, ' ');

const destinationOf = (span: Span): string => shortened(span.peerName || span.name);

/** A message that was processed and failed has left the queue; one that could not be received has not. */
const isConsumption = (span: Span): boolean => {
  // A span that only acknowledges names no destination.
  if (span.peerKind === PEER_KIND.source) return span.peerName !== '' && !span.isFailed;
  return span.kind === SPAN_KIND.consumer && !(span.isFailed && span.has(SPAN_TRAIT.receives));
};

export class QueueStore {
  /** Messages and points dropped because of a namespace's limits. */
  dropped = 0;
  readonly #pods: PodLookup;
  readonly #tracked = new OnDemand<string, TrackedNamespace>(UNREAD_MS);
  /** The senders of the current batch. */
  #senders: readonly (TrackedPod | null)[] = [];
  #nowMs: UnixMs = 0;
  readonly #isSweepDue = throttle(SWEEP_MS);

  constructor(pods: PodLookup) {
    this.#pods = pods;
  }

  /** The destinations that a workload regularly consumes. The first call starts tracking its namespace. */
  read({ namespace, uid }: WorkloadRef, nowMs: UnixMs): readonly Consumption[] {
    const tracked = this.#tracked.read(namespace, nowMs, () => ({
      queues: new NamespaceQueues(() => {
        this.dropped += 1;
      }),
      consumers: new Map(),
    }));
    const consumer = tracked.consumers.get(uid);
    return consumer ? consumptionsOf(consumer, tracked.queues.queues.values(), nowMs) : [];
  }

  ingest({ signal, metrics = [] }: Batch, nowMs: UnixMs): void {
    this.#nowMs = nowMs;
    if (this.#tracked.size === 0 || signal !== 'metrics') return;
    let last: { claim: IdentityClaim; sender: TrackedPod | null } | undefined;
    for (const point of metrics) {
      const { claim } = point.series;
      if (last?.claim !== claim) {
        const [pod] = this.#pods.containersOf(this.#pods.podUid(claim) ?? '');
        last = { claim, sender: this.#senderOf(pod) };
      }
      const field = LAG_METRICS.get(point.series.quantity);
      if (field !== undefined) this.#takeLag(point, field, last.sender);
      else if (last.sender !== null) this.#takeMetric(point, last.sender);
    }
  }

  takeSenders(senders: readonly Sender[], nowMs: UnixMs): void {
    this.#senders = senders.map(({ pod }) => this.#senderOf(pod));
    for (const sender of this.#senders) {
      const consumer = sender?.tracked.consumers.get(sender.pod.ref.workload?.uid ?? '');
      if (consumer !== undefined) consumer.spansMs = nowMs;
    }
  }

  takeSpan(span: Span): void {
    const { kind } = span;
    if (kind < SPAN_KIND.producer && span.peerKind !== PEER_KIND.source) return;
    const sender = this.#senders[span.sender.index];
    if (!sender) return;
    if (isConsumption(span)) this.#takeConsumption(span, sender);
    else if (kind === SPAN_KIND.producer && !span.isFailed) {
      const { weight, traceId } = span;
      const message = { id: messageId(span.id, span.traceWord(3)), weight, traceId };
      sender.tracked.queues.publish(destinationOf(span), message, this.#nowMs);
    }
  }

  expire(nowMs: UnixMs): void {
    if (!this.#isSweepDue(nowMs)) return;
    this.#tracked.expire(nowMs, ({ queues, consumers }) => {
      for (const [uid, { workload, spansMs, metrics }] of consumers) {
        const isSilent = nowMs - Math.max(spansMs, metrics?.atMs ?? 0) > UNREAD_MS;
        if (isSilent && !this.#pods.hasWorkload(workload)) consumers.delete(uid);
      }
      queues.expire((uid) => consumers.has(uid), nowMs);
    });
  }

  #senderOf(pod: ContainerFacts | undefined): TrackedPod | null {
    const tracked = pod && this.#tracked.peek(pod.ref.pod.namespace);
    return pod && tracked ? { tracked, pod } : null;
  }

  #sourceOf({ tracked, pod }: TrackedPod, name: string): Source | undefined {
    const { workload } = pod.ref;
    if (workload === null) return undefined;
    if (!tracked.consumers.has(workload.uid)) {
      tracked.consumers.set(workload.uid, { workload, spansMs: this.#nowMs, metrics: null });
    }
    return tracked.queues.source(workload.uid, name, this.#nowMs);
  }

  #takeConsumption(span: Span, sender: TrackedPod): void {
    const source = this.#sourceOf(sender, destinationOf(span));
    if (source === undefined) return;
    const { queues } = sender.tracked;
    const nowMs = this.#nowMs;
    if (span.hasParent)
      queues.trace(source, messageId(span.parentId, span.traceWord(3)), true, nowMs);
    const links = Math.min(MAX_LINKS, span.linkCount);
    for (let link = 0; link < links; link += 1)
      queues.trace(source, messageId(span.linkId(link), span.linkTraceWord(link, 3)), false, nowMs);
    for (const each of queues.subscriptionsOf(source, nowMs)) {
      each.consume(1, sender.pod.startedAtMs ?? nowMs, nowMs);
    }
  }

  #takeMetric(point: MetricPoint, sender: TrackedPod): void {
    const { quantity } = point.series;
    if (CONSUMED_METRICS.includes(quantity)) this.#takeCount(point, sender);
    const consumer = sender.tracked.consumers.get(sender.pod.ref.workload?.uid ?? '');
    if (consumer === undefined || KUBELET_METRIC.test(quantity)) return;
    const { atMs = 0, intervalMs = METRICS_INTERVAL_MS } = consumer.metrics ?? {};
    const pauseMs = atMs === 0 ? 0 : this.#nowMs - atMs;
    if (atMs > 0 && Math.abs(pauseMs) < SAME_EXPORT_MS) return;
    // Pods export at different moments, so the interval is the longest recent pause, not counting outages.
    const isRegular = pauseMs <= 5 * METRICS_INTERVAL_MS;
    const longestMs = Math.max(METRICS_INTERVAL_MS, 0.9 * intervalMs, isRegular ? pauseMs : 0);
    consumer.metrics = { atMs: this.#nowMs, intervalMs: longestMs };
  }

  #takeCount(point: MetricPoint, sender: TrackedPod): void {
    if (point.kind !== 'increment' && point.kind !== 'distribution') return;
    const count = point.kind === 'increment' ? point.value : point.distribution.count;
    const attributes = new Map(point.series.attributes);
    const name = attributes.get('messaging.destination.name');
    const source = name === undefined ? undefined : this.#sourceOf(sender, shortened(name));
    if (source === undefined) return;
    const nowMs = this.#nowMs;
    for (const each of sender.tracked.queues.subscriptionsOf(source, nowMs)) {
      each.countedMs = nowMs;
      each.group = attributes.get('messaging.consumer.group.name') ?? each.group;
      if (count > 0) each.consume(count, sender.pod.startedAtMs ?? nowMs, nowMs);
    }
  }

  /** A Collector that scrapes the broker from elsewhere names the namespace, and must be authorized for it. */
  #takeLag(point: MetricPoint, field: 'lag' | 'offset', sender: TrackedPod | null): void {
    const { claim } = point.series;
    const { namespace = '', speaksFor = [namespace] } = claim;
    const named =
      claim.podUid === undefined && claim.podName === undefined && speaksFor.includes(namespace);
    const tracked = named ? this.#tracked.peek(namespace) : sender?.tracked;
    const attributes = new Map(point.series.attributes);
    const topic = attributes.get('messaging.destination.name');
    const group = attributes.get('messaging.consumer.group.name');
    if (point.kind !== 'level' || !tracked || topic === undefined || group === undefined) return;
    const partition = attributes.get('messaging.destination.partition.id') ?? '';
    const lag = tracked.queues.lag(shortened(topic), group, this.#nowMs);
    if (lag?.take(partition, field, point.value, this.#nowMs) === false) {
      this.dropped += 1;
    }
  }
}
