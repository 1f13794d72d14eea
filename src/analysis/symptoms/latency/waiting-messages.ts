// SPDX-License-Identifier: Apache-2.0
/**
 * The time that messages wait is latency of their consumer. No span shows it while the consumer is dead, so it is
 * found from what the producers and the broker report.
 */

import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { BACKLOG_CLASSES } from '../../../base/domain/telemetry/queue.ts';
import { humanDuration } from '../../../base/domain/text/duration.ts';
import type { BacklogSample } from '../../queues/backlog.ts';
import {
  ALLOWED_WAIT,
  BacklogAlarms,
  GROWTH,
  isGrowing,
  RECENT_MS,
  spaced,
} from '../../queues/backlog-alarms.ts';
import type { Consumption } from '../../queues/consumption.ts';
import { QueueStore } from '../../queues/queue-store.ts';
import { SLICE_MS } from '../../requests/traffic/slices.ts';
import { type Finding, faultKey, type Recheck, type WorkloadView } from '../../triggers/symptom.ts';
import { mostSevere } from '../excess.ts';
import { observedFor } from '../rechecks.ts';

/** Publishing must go on over this many exports: one that comes early after a gap in telemetry proves nothing. */
const EXPORTS = 5;
/** ln of the odds against a working consumer leaving no span. */
const EVIDENCE = 12;
/** A consumer that misses its export of metrics by this much has stopped. */
const OVERDUE_MS = 15_000;

const allowedWaitMs = ({ usualWaitMs }: Consumption): number =>
  Math.max(ALLOWED_WAIT.leastMs, ALLOWED_WAIT.times * usualWaitMs);

const found = (
  destination: string,
  { atMs, messages, waitMs }: BacklogSample,
  detail: string,
): Finding => ({
  state: 'firing',
  classification: BACKLOG_CLASSES.stalled,
  key: destination,
  summary: `${Math.round(messages)} messages to ${destination} are waiting, the oldest for ${humanDuration(waitMs)}; ${detail}`,
  sinceMs: atMs - waitMs,
  seen: { fromMs: atMs - waitMs, toMs: atMs, samples: messages, intervalMs: RECENT_MS / 3 },
  measures: { waitingMessages: Math.round(messages), waitMs },
});

/** ln of the odds against a working consumer leaving no span for one producer span. */
const evidenceOfMessage = ({ isSampledWithProducer, consumedShare }: Consumption): number =>
  isSampledWithProducer ? Math.min(2, -Math.log(1 - consumedShare)) : Math.log(1 + consumedShare);

/** A consumer that still exports metrics and no spans may only have lost its traces. */
const mayHaveLostTraces = (each: Consumption, sinceMs: UnixMs, nowMs: UnixMs): boolean => {
  const { metrics, spansMs, countedMs } = each;
  if (metrics === null || nowMs - metrics.atMs > metrics.intervalMs + OVERDUE_MS) return false;
  return Math.max(spansMs, countedMs) < Math.max(sinceMs + 4 * SLICE_MS, nowMs - RECENT_MS);
};

/** Where the broker reports the lag, it must show the backlog too. */
const isConfirmed = (reported: readonly BacklogSample[], sinceMs: UnixMs): boolean => {
  const newest = reported.at(-1);
  if (newest === undefined) return true;
  const before = reported.findLast(({ atMs }) => atMs < sinceMs)?.messages ?? 0;
  return newest.waitMs > 0 || newest.messages >= 2 * before + GROWTH.messages;
};

/** Finds messages that keep being published and are not consumed. */
const stalled = (each: Consumption, nowMs: UnixMs): Finding | undefined => {
  const { waiting, destination, consumedMs, competitorMs, reported } = each;
  if (waiting === null || waiting.newestMs - waiting.oldestMs < allowedWaitMs(each))
    return undefined;
  const { messages, spans, exports, oldestMs, newestMs, traceId } = waiting;
  const isTakenOver = competitorMs > oldestMs && newestMs - competitorMs < allowedWaitMs(each);
  if (isTakenOver || exports < EXPORTS || spans * evidenceOfMessage(each) < EVIDENCE) {
    return undefined;
  }
  if (!isConfirmed(reported, oldestMs)) return undefined;
  const isPublished =
    nowMs - newestMs <= Math.max(RECENT_MS / 3, (3 * (newestMs - oldestMs)) / exports);
  const sample = { atMs: newestMs, messages, waitMs: newestMs - oldestMs };
  return {
    ...found(destination, sample, `it has consumed none for ${humanDuration(nowMs - consumedMs)}`),
    state: isPublished && !mayHaveLostTraces(each, oldestMs, nowMs) ? 'firing' : 'suspect',
    traceIds: [traceId],
  };
};

/** Finds a backlog that keeps growing. */
const behind = (each: Consumption, isFiring: boolean, nowMs: UnixMs): Finding | undefined => {
  const isReported = each.reported.some(({ waitMs }) => waitMs > 0);
  const ends = spaced(isReported ? each.reported : each.traced);
  const [newest] = ends;
  if (newest === undefined) return undefined;
  // The further behind a consumer is, the less often it reaches a tracked message.
  const isRecent = nowMs - newest.atMs <= Math.max(RECENT_MS, isReported ? 0 : newest.waitMs / 4);
  if (!isRecent || newest.waitMs < allowedWaitMs(each)) return undefined;
  return isGrowing(ends, isFiring)
    ? found(each.destination, newest, 'it falls further behind')
    : undefined;
};

/**
 * After an operator restart, a stalled consumer's destinations are unknown. It must be seen to consume the recorded
 * destination for as long as it takes to detect a growing backlog.
 */
export const consumesAgain = (destination: string | undefined): Recheck => {
  const isLongEnough = observedFor((GROWTH.periods + 2) * GROWTH.periodMs);
  return (seen, nowMs) =>
    seen.view
      .use(QueueStore)
      .read(seen.view.workload, nowMs)
      .some((each) => destination === undefined || faultKey(each.destination) === destination) &&
    isLongEnough(seen, nowMs);
};

export class WaitingMessages {
  readonly #alarms = new BacklogAlarms();
  #hasFired = false;

  /** Returns the worst finding; `undefined` leaves the decision to request durations. */
  look(view: WorkloadView, nowMs: UnixMs): Finding | undefined {
    const consumptions = view.use(QueueStore).read(view.workload, nowMs);
    if (consumptions.length === 0) return undefined;
    const find = (each: Consumption) => (wasFiring: boolean) =>
      mostSevere([stalled(each, nowMs) ?? [], behind(each, wasFiring, nowMs) ?? []].flat());
    const findings = this.#alarms.next(
      consumptions.map((each) => [each.destination, find(each)]),
      view.containers,
      nowMs,
    );
    this.#hasFired ||= findings.length > 0;
    return mostSevere(findings) ?? this.#recovered(consumptions, nowMs);
  }

  /** Ends the signal even if the consumer has no baseline of durations. */
  #recovered(consumptions: readonly Consumption[], nowMs: UnixMs): Finding | undefined {
    if (!this.#hasFired) return undefined;
    const toMs = Math.max(...consumptions.flatMap((each) => [each.consumedMs, each.competitorMs]));
    if (nowMs - toMs > RECENT_MS) return undefined;
    const seen = { fromMs: toMs, toMs, samples: 1, intervalMs: RECENT_MS / 3 };
    return { state: 'fine', summary: 'its messages are being consumed again', seen };
  }
}
