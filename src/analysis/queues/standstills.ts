// SPDX-License-Identifier: Apache-2.0
/** Decides which parts of a queue stand still, and for how long that counts against the consumer. */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { RECENT_MS } from './backlog-alarms.ts';
import type { PolledQueue } from './polled-queues.ts';
import type { Progress } from './progress.ts';

/**
 * A part stands still over at least so many scrapes, in two of which messages arrive, and so many in all. A length that
 * only jumps, or does not change at all, may be KEDA's fallback or the last value of an exporter that has lost its
 * broker. So it counts only after `restingMs`, and only if the consumer is known to be idle or other parts move.
 */
const STANDSTILL = { scrapes: 3, rises: 2, arrivals: 5, restingMs: 300_000 } as const;
/** The old pods of a release may stop reading this long before the first new one is created, or after they are deleted. */
const HANDOVER_MS = { before: 60_000, after: 40_000 } as const;

/** From the creation of the first new pod until the last old one was deleted. */
export interface Release {
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
}

export interface Standing {
  readonly part: Progress;
  readonly stoodMs: number;
  /** The consumer has gone on with other parts meanwhile. */
  readonly isOvertaken: boolean;
}

/**
 * Kafka keeps the offsets of a topic that a group has left, so its lag grows for days. Such a topic has stopped with a
 * release, or before it was first seen, and the group has read another since.
 */
export const markLeftTopics = ({ topics }: PolledQueue, release: Release | undefined): void => {
  const readMs = Math.max(...topics.map(({ finished }) => finished.afterMs));
  for (const topic of topics) {
    const { standstill, finished, hasAlwaysStood } = topic;
    const stoppedWithRelease =
      release !== undefined &&
      standstill.base.atMs >= release.fromMs - HANDOVER_MS.before &&
      finished.afterMs <= release.toMs + HANDOVER_MS.after;
    if ((hasAlwaysStood || stoppedWithRelease) && readMs >= standstill.sinceMs) topic.isLeft = true;
  }
};

/** Returns when the standstill of a part began, if it counts. */
const countedFromMs = ({ newest, standstill }: Progress, mayRest: boolean): UnixMs | undefined => {
  const { base, scrapes, rises, sinceMs } = standstill;
  const isFed =
    scrapes >= STANDSTILL.scrapes &&
    rises >= STANDSTILL.rises &&
    newest.messages - base.messages >= STANDSTILL.arrivals;
  if (isFed) return base.atMs;
  return mayRest && newest.atMs - sinceMs >= STANDSTILL.restingMs ? sinceMs : undefined;
};

/** Returns the standstills that count, the longest first. */
export const standstillsOf = (queue: PolledQueue, isIdle: boolean): readonly Standing[] => {
  const { topics, partitions } = queue;
  const nowMs = queue.newest?.atMs ?? 0;
  const movedMs = Math.max(...topics.map(({ finished }) => finished.atMs));
  // A consumer reads its partitions in turn, so one is overtaken only by messages that are newer than its own.
  const overtakenMs = (fromMs: UnixMs): UnixMs =>
    Math.min(
      movedMs,
      ...partitions.flatMap(({ finished }) =>
        finished.atMs > Math.max(fromMs, movedMs - RECENT_MS) ? finished.arrivedMs : [],
      ),
    );
  const left = new Set(topics.filter(({ isLeft }) => isLeft).map(({ newest }) => newest.topic));
  const together = topics.flatMap((part) => {
    const fromMs = countedFromMs(part, isIdle);
    return fromMs ? { part, stoodMs: nowMs - Math.max(fromMs, movedMs), isOvertaken: false } : [];
  });
  const alone = [...topics, ...partitions].flatMap((part) => {
    const fromMs = countedFromMs(part, part.newest.messages >= STANDSTILL.arrivals);
    return fromMs ? { part, stoodMs: overtakenMs(fromMs) - fromMs, isOvertaken: true } : [];
  });
  return [...together, ...alone]
    .filter(({ part, stoodMs }) => stoodMs > 0 && !left.has(part.newest.topic))
    .sort((a, b) => b.stoodMs - a.stoodMs);
};
