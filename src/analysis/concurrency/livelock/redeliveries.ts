// SPDX-License-Identifier: Apache-2.0
/**
 * A consumer group that processes the same offset again and again: a poison message, or batches that outlast
 * `max.poll.interval.ms` and are never committed. Neither fails a span, and the consumer's own lag stays 0.
 *
 * A consumer that starts over goes back to the offset at which it is stuck. So only offsets that follow a step back
 * are counted, and a partition needs a few counters however many messages it has.
 */
import { setNewest } from '../../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { Message, ObservedRequest } from '../observation/observed.ts';
import type { Loop } from './loop.ts';

/** Deliveries of one offset. Rollouts and rebalances repeat a message once or twice. */
const MIN_DELIVERIES = 4;
/** Restarts are blocked from this count on: the slow batches of a rebalance loop fire the latency trigger first. */
const EARLY_DELIVERIES = 3;
/** Error handlers that retry a few times and then skip the message are done sooner. */
const CONFIRMED_MS = 30_000;
const PROVEN_MS = 60_000;
/** Spans that start closer together may belong to one delivery: frameworks and clients each send their own. */
const SAME_DELIVERY_MS = 1_000;
const MIN_CALM_MS = 20_000;
/** Three times the default of `max.poll.interval.ms`, which a rebalance loop takes for each turn. */
export const MEMORY_MS = 900_000;
const MAX_PARTITIONS = 1_024;
const MAX_OFFSETS = 4;
const MAX_PODS = 16;

interface RepeatedOffset {
  readonly offset: number;
  readonly firstMs: UnixMs;
  readonly pods: Set<string>;
  traceIds: readonly string[];
  deliveries: number;
  /** False if each delivery went to a new pod, as when pods read a topic from its start to fill a cache. */
  hasReturned: boolean;
  lastMs: UnixMs;
  lastEndMs: UnixMs;
  longestPauseMs: number;
  arrivedMs: UnixMs;
}

interface Partition {
  readonly message: Message;
  /** The newest range of consecutive offsets. An offset inside it has certainly been delivered before. */
  low: number;
  high: number;
  previous: number;
  arrivedMs: UnixMs;
  repeated: RepeatedOffset[];
}

const countDelivery = (known: RepeatedOffset, request: ObservedRequest): void => {
  const { startMs, podUid, traceId } = request;
  if (startMs < Math.max(known.lastMs + SAME_DELIVERY_MS, known.lastEndMs)) return;
  known.deliveries += 1;
  known.hasReturned ||= known.pods.has(podUid);
  if (known.pods.size < MAX_PODS) known.pods.add(podUid);
  known.traceIds = [...new Set([...known.traceIds, traceId])].slice(-2);
  known.longestPauseMs = Math.max(known.longestPauseMs, startMs - known.lastMs);
  known.lastMs = startMs;
  known.lastEndMs = request.endMs ?? startMs;
  known.arrivedMs = request.arrivedMs;
};

const isCurrent = ({ arrivedMs, longestPauseMs }: RepeatedOffset, nowMs: UnixMs): boolean =>
  nowMs - arrivedMs <= Math.min(MEMORY_MS, Math.max(MIN_CALM_MS, 2 * longestPauseMs));

const isLooping = (each: RepeatedOffset, nowMs: UnixMs): boolean =>
  each.deliveries >= EARLY_DELIVERIES && each.hasReturned && isCurrent(each, nowMs);

const isConfirmed = ({ deliveries, firstMs, lastMs }: RepeatedOffset): boolean =>
  deliveries >= MIN_DELIVERIES && lastMs - firstMs >= CONFIRMED_MS;

const stepBack = (partition: Partition, offset: number, request: ObservedRequest): void => {
  const { startMs, podUid, traceId, arrivedMs } = request;
  // The same offset twice in a row may be two spans of one delivery.
  const wasSeen = offset >= partition.low && offset < partition.previous;
  const worth = (each: RepeatedOffset): number =>
    each.deliveries < MIN_DELIVERIES || isCurrent(each, arrivedMs) ? each.deliveries : 0;
  partition.repeated = [
    ...partition.repeated
      .toSorted((a, b) => worth(b) - worth(a) || a.offset - b.offset)
      .slice(0, MAX_OFFSETS - 1),
    {
      offset,
      firstMs: startMs,
      pods: new Set([podUid]),
      traceIds: [traceId],
      deliveries: wasSeen ? 2 : 1,
      hasReturned: false,
      lastMs: startMs,
      lastEndMs: request.endMs ?? startMs,
      longestPauseMs: 0,
      arrivedMs,
    },
  ];
};

const follow = (partition: Partition, offset: number, request: ObservedRequest): void => {
  const known = partition.repeated.find((each) => each.offset === offset);
  if (known !== undefined) countDelivery(known, request);
  else if (offset <= partition.previous) stepBack(partition, offset, request);
  if (offset > partition.high + 1) partition.low = offset;
  partition.high = Math.max(partition.high, offset);
  partition.previous = offset;
  partition.arrivedMs = request.arrivedMs;
};

const loopOf = (
  { group, topic, partition }: Message,
  stuck: RepeatedOffset,
  isSampled: boolean,
): Loop => {
  const { offset, deliveries, firstMs, lastMs, traceIds } = stuck;
  const isProven = isConfirmed(stuck) && lastMs - firstMs >= PROVEN_MS;
  const who = group === '' ? 'a consumer' : `consumer group ${group}`;
  const caveat = isSampled
    ? 'Traces are sampled, so the consumer may be stuck at a slightly lower offset.'
    : !isProven && 'It has lasted less than a minute, so a retry may still end it.';
  return {
    isConfirmed: isConfirmed(stuck),
    sinceMs: firstMs,
    traceIds,
    measures: { offset, deliveries },
    finding: {
      kind: 'RepeatedMessage',
      subject: `${topic}/${partition}${group === '' ? '' : ` (${group})`}`,
      summary: `${who} keeps processing offset ${offset} of ${topic}, partition ${partition} (at least ${deliveries} times)`,
      certainty: isProven ? 'Proven' : 'Suspected',
      ...(caveat && { caveat }),
      remedies: [
        `If the message at offset ${offset} or one after it cannot be processed, fix the consumer or send that message to a dead-letter topic.`,
        'If commits fail after rebalances, lower `max.poll.records` or raise `max.poll.interval.ms`.',
      ],
    },
  };
};

export class Redeliveries {
  /** Least recently consumed first. */
  readonly #partitions = new Map<string, Partition>();

  /** @param requests ordered by start */
  add(requests: readonly ObservedRequest[]): void {
    for (const request of requests) {
      const { message, podUid, arrivedMs } = request;
      if (message === null || message.offset === null || message.partition === '') continue;
      const { group, topic, offset } = message;
      // Without a group, each pod may be meant to read every message.
      const key = JSON.stringify([group || podUid, topic, message.partition]);
      const known = this.#partitions.get(key);
      if (known !== undefined) follow(known, offset, request);
      setNewest(
        this.#partitions,
        key,
        known ?? { message, low: offset, high: offset, previous: offset, arrivedMs, repeated: [] },
        MAX_PARTITIONS,
      );
    }
  }

  /** One loop for each stuck partition. Also drops expired state. */
  loops(nowMs: UnixMs, isSampled: boolean): readonly Loop[] {
    return [...this.#partitions].flatMap(([key, partition]) => {
      if (nowMs - partition.arrivedMs > MEMORY_MS) this.#partitions.delete(key);
      partition.repeated = partition.repeated.filter((each) => nowMs - each.arrivedMs <= MEMORY_MS);
      const [stuck] = partition.repeated
        .filter((each) => isLooping(each, nowMs))
        .sort((a, b) => Number(isConfirmed(b)) - Number(isConfirmed(a)) || a.firstMs - b.firstMs);
      return stuck === undefined ? [] : [loopOf(partition.message, stuck, isSampled)];
    });
  }
}
