// SPDX-License-Identifier: Apache-2.0
/**
 * What is published to queues and topics, and which workloads consume it. Each namespace has its own destinations
 * and its own limits, and telemetry counts in the namespace of the pod that sent it. Only namespaces that a detector
 * reads are followed.
 */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { ContainerFacts, WorkloadRef } from '../../base/domain/entity.ts';
import type { IdentityClaim } from '../../base/domain/identity-claim.ts';
import type { MetricPoint } from '../../base/domain/metrics.ts';
import { type Batch, PEER_KIND, SPAN_KIND, SPAN_TRAIT } from '../../base/domain/telemetry.ts';
import { fold } from '../core/hash-value.ts';
import { OnDemand } from '../core/on-demand.ts';
import type { Sender, Span } from '../core/span.ts';
import { throttle } from '../core/throttle.ts';
import { type Consumer, type Consumption, consumptionsOf } from './consumption.ts';
import { LAG_METRICS } from './group-lag.ts';
import { NamespaceQueues, type Source } from './namespace-queues.ts';

/** A namespace that no detector has read for this long is no longer followed. */
const UNREAD_MS = 3_600_000;
const SWEEP_MS = 60_000;
const MAX_NAME_CHARS = 96;
const MAX_LINKS = 128;
const CONSUMED_METRICS = ['messaging.client.consumed.messages', 'messaging.process.duration'];
/** The kubelet reports these of a frozen process too. */
const ABOUT_A_POD = /^(?:container|k8s)\./;
/** Exports of metrics that are closer together than this count as one. */
const SAME_EXPORT_MS = 5_000;
/** The default of the SDKs. */
const METRICS_INTERVAL_MS = 60_000;

/** What the API server says of pods. */
interface Pods {
  podUid(claim: IdentityClaim): string | null;
  hasWorkload(workload: WorkloadRef): boolean;
  containersOf(podUid: string): readonly ContainerFacts[];
}

interface Followed {
  readonly queues: NamespaceQueues;
  /** The workloads that have consumed something, by uid. */
  readonly consumers: Map<string, Consumer>;
}

/** A pod of a namespace that is followed. */
interface FollowedPod {
  readonly followed: Followed;
  readonly pod: ContainerFacts;
}

/** Messages of all traces share one table, and some senders number the spans of each trace from 1. */
const messageId = (spanId: number, traceWord: number): number =>
  fold(spanId / 2 ** 32, (spanId ^ Math.imul(traceWord, 0x9e3779b1)) >>> 0);

const shortened = (name: string): string => name.slice(0, MAX_NAME_CHARS).replace(/\p{C}/gu, ' ');

/** The name of the span stands in for a destination that it does not name. */
const destinationOf = (span: Span): string => shortened(span.peerName || span.name);

/** A message that was processed and failed has left the queue; one that could not be received has not. */
const isConsumption = (span: Span): boolean => {
  // A span that only acknowledges names no destination.
  if (span.peerKind === PEER_KIND.source) return span.peerName !== '' && !span.isError;
  return span.kind === SPAN_KIND.consumer && !(span.isError && span.has(SPAN_TRAIT.receives));
};

export class QueueBook {
  /** Messages and points for which a namespace had no room. */
  dropped = 0;
  readonly #pods: Pods;
  readonly #followed = new OnDemand<string, Followed>(UNREAD_MS);
  /** Those of the batch that is being taken in. */
  #senders: readonly (FollowedPod | null)[] = [];
  #nowMs: UnixMs = 0;
  readonly #isSweepDue = throttle(SWEEP_MS);

  constructor(pods: Pods) {
    this.#pods = pods;
  }

  /** Returns what a workload usually consumes. Its namespace is followed from the first call on. */
  read({ namespace, uid }: WorkloadRef, nowMs: UnixMs): readonly Consumption[] {
    const followed = this.#followed.read(namespace, nowMs, () => ({
      queues: new NamespaceQueues(() => {
        this.dropped += 1;
      }),
      consumers: new Map(),
    }));
    const consumer = followed.consumers.get(uid);
    return consumer ? consumptionsOf(consumer, followed.queues.queues.values(), nowMs) : [];
  }

  ingest({ signal, metrics = [] }: Batch, nowMs: UnixMs): void {
    this.#nowMs = nowMs;
    if (this.#followed.size === 0 || signal !== 'metrics') return;
    let last: { claim: IdentityClaim; sender: FollowedPod | null } | undefined;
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
      const consumer = sender?.followed.consumers.get(sender.pod.ref.workload?.uid ?? '');
      if (consumer !== undefined) consumer.spansMs = nowMs;
    }
  }

  takeSpan(span: Span): void {
    const { kind } = span;
    if (kind < SPAN_KIND.producer && span.peerKind !== PEER_KIND.source) return;
    const sender = this.#senders[span.sender.index];
    if (!sender) return;
    if (isConsumption(span)) this.#takeConsumption(span, sender);
    else if (kind === SPAN_KIND.producer && !span.isError) {
      const { weight, traceId } = span;
      const message = { id: messageId(span.id, span.traceWord(3)), weight, traceId };
      sender.followed.queues.publish(destinationOf(span), message, this.#nowMs);
    }
  }

  /** Forgets namespaces that nobody reads, and workloads that are gone. */
  expire(nowMs: UnixMs): void {
    if (!this.#isSweepDue(nowMs)) return;
    this.#followed.expire(nowMs, ({ queues, consumers }) => {
      for (const [uid, { workload, spansMs, metrics }] of consumers) {
        const isSilent = nowMs - Math.max(spansMs, metrics?.atMs ?? 0) > UNREAD_MS;
        if (isSilent && !this.#pods.hasWorkload(workload)) consumers.delete(uid);
      }
      queues.expire((uid) => consumers.has(uid), nowMs);
    });
  }

  #senderOf(pod: ContainerFacts | undefined): FollowedPod | null {
    const followed = pod && this.#followed.peek(pod.ref.pod.namespace);
    return pod && followed ? { followed, pod } : null;
  }

  #sourceOf({ followed, pod }: FollowedPod, name: string): Source | undefined {
    const { workload } = pod.ref;
    if (workload === null) return undefined;
    if (!followed.consumers.has(workload.uid)) {
      followed.consumers.set(workload.uid, { workload, spansMs: this.#nowMs, metrics: null });
    }
    return followed.queues.source(workload.uid, name, this.#nowMs);
  }

  #takeConsumption(span: Span, sender: FollowedPod): void {
    const source = this.#sourceOf(sender, destinationOf(span));
    if (source === undefined) return;
    const { queues } = sender.followed;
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

  #takeMetric(point: MetricPoint, sender: FollowedPod): void {
    const { quantity } = point.series;
    if (CONSUMED_METRICS.includes(quantity)) this.#takeCount(point, sender);
    const consumer = sender.followed.consumers.get(sender.pod.ref.workload?.uid ?? '');
    if (consumer === undefined || ABOUT_A_POD.test(quantity)) return;
    const { atMs = 0, intervalMs = METRICS_INTERVAL_MS } = consumer.metrics ?? {};
    const pauseMs = atMs === 0 ? 0 : this.#nowMs - atMs;
    if (atMs > 0 && Math.abs(pauseMs) < SAME_EXPORT_MS) return;
    // Pods export at different moments, so the longest recent pause is the interval. An outage is not.
    const isRhythm = pauseMs <= 5 * METRICS_INTERVAL_MS;
    const longestMs = Math.max(METRICS_INTERVAL_MS, 0.9 * intervalMs, isRhythm ? pauseMs : 0);
    consumer.metrics = { atMs: this.#nowMs, intervalMs: longestMs };
  }

  #takeCount(point: MetricPoint, sender: FollowedPod): void {
    if (point.kind !== 'increment' && point.kind !== 'distribution') return;
    const count = point.kind === 'increment' ? point.value : point.distribution.count;
    const attributes = new Map(point.series.attributes);
    const name = attributes.get('messaging.destination.name');
    const source = name === undefined ? undefined : this.#sourceOf(sender, shortened(name));
    if (source === undefined) return;
    const nowMs = this.#nowMs;
    for (const each of sender.followed.queues.subscriptionsOf(source, nowMs)) {
      each.countedMs = nowMs;
      each.group = attributes.get('messaging.consumer.group.name') ?? each.group;
      if (count > 0) each.consume(count, sender.pod.startedAtMs ?? nowMs, nowMs);
    }
  }

  /** A Collector that reads the broker from elsewhere names the namespace, and must be allowed to speak for it. */
  #takeLag(point: MetricPoint, field: 'lag' | 'offset', sender: FollowedPod | null): void {
    const { claim } = point.series;
    const { namespace = '', speaksFor = [namespace] } = claim;
    const named =
      claim.podUid === undefined && claim.podName === undefined && speaksFor.includes(namespace);
    const followed = named ? this.#followed.peek(namespace) : sender?.followed;
    const attributes = new Map(point.series.attributes);
    const topic = attributes.get('messaging.destination.name');
    const group = attributes.get('messaging.consumer.group.name');
    if (point.kind !== 'level' || !followed || topic === undefined || group === undefined) return;
    const partition = attributes.get('messaging.destination.partition.id') ?? '';
    const lag = followed.queues.lag(shortened(topic), group, this.#nowMs);
    if (lag?.take(partition, field, point.value, this.#nowMs) === false) {
      this.dropped += 1;
    }
  }
}
