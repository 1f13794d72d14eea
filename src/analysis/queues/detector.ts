// SPDX-License-Identifier: Apache-2.0
/** Finds queues that no longer drain, from the metrics of their brokers, and says what those show of the consumer. */

import { z } from 'zod';
import { durationFrom } from '../../api/scalars.ts';
import { QUEUE } from '../../base/domain/cluster/marks.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { BACKLOG_CLASSES, IDLE_CONSUMER } from '../../base/domain/telemetry/queue.ts';
import { durationMs, humanDuration } from '../../base/domain/text/duration.ts';
import { defineSymptom, type Finding, type Watch, type WorkloadView } from '../triggers/symptom.ts';
import { ALLOWED_WAIT, BacklogAlarms, isGrowing, RECENT_MS, spaced } from './backlog-alarms.ts';
import { type PolledQueue, PolledQueues, type QueueSample } from './polled-queues.ts';
import { UsualWait } from './usual-wait.ts';

/**
 * A queue stands still over at least so many scrapes, in which so many messages arrive. A length that does not change
 * at all may be the last value of an exporter that has lost its broker, or a marker that no consumer ever reads. So it
 * counts only for a consumer that is known to be idle, and after `restingMs`.
 */
const STANDSTILL = { scrapes: 3, arrivals: 5, restingMs: 300_000 } as const;
/** The consumer is idle if it has held no message for this long. It may have finished one when the standstill began. */
const IDLE_MS = 40_000;

type State = keyof typeof BACKLOG_CLASSES;
/** The order in which the queues of one consumer are reported. */
const ORDER: readonly (string | undefined)[] = Object.values(BACKLOG_CLASSES);

/** @param all the queues of the consumer, which may have no room for this one while it works on another */
const stateOf = (queue: PolledQueue, now: QueueSample, all: readonly PolledQueue[]): State => {
  const holds = ({ heldMs }: PolledQueue): boolean => now.atMs - heldMs < IDLE_MS;
  const isDisconnected = now.consumers === 0 && now.atMs - queue.connectedMs >= IDLE_MS;
  if (isDisconnected) return holds(queue) ? 'stalled' : 'idle';
  if (all.some(holds)) return 'busy';
  return now.active === undefined ? 'stalled' : 'idle';
};

const consumerText = (state: State, { consumers, active }: QueueSample): string => {
  if (state === 'slow') return 'it takes messages, but more arrive';
  if (state === 'busy')
    return active ? `it holds ${active}` : 'it has just held some, or holds those of another queue';
  if (consumers === 0) return 'the broker has no consumer for it';
  return state === 'idle' ? 'it holds no message' : 'no metric shows whether it holds a message';
};

const seenOf = ({ samples }: PolledQueue, now: QueueSample) => {
  const fromMs = samples[0]?.atMs ?? now.atMs;
  const intervalMs = Math.max(RECENT_MS / 3, (now.atMs - fromMs) / samples.length);
  return { fromMs, toMs: now.atMs, samples: samples.length, intervalMs };
};

const found = (queue: PolledQueue, now: QueueSample, state: State, waitMs: number): Finding => {
  const { name } = queue.watched;
  const course = state === 'slow' ? 'has not been empty' : 'has not drained';
  return {
    state: 'firing',
    classification: BACKLOG_CLASSES[state],
    key: name,
    summary: `its queue ${name} ${course} for ${humanDuration(waitMs)}, and ${Math.round(now.waiting)} messages are waiting; ${consumerText(state, now)}`,
    sinceMs: now.atMs - waitMs,
    seen: seenOf(queue, now),
    lastBadMs: now.atMs,
    measures: {
      waitingMessages: Math.round(now.waiting),
      waitMs,
      ...(state === 'idle' && { [IDLE_CONSUMER]: 1 }),
      ...(now.active !== undefined && { activeMessages: now.active }),
      ...(now.consumers !== undefined && { consumers: now.consumers }),
    },
  };
};

/** Says why nothing can be said of a queue now. */
const whyUnknown = ({ watched, newest, problem }: PolledQueue, nowMs: UnixMs) => {
  const queue = `its queue ${watched.name}`;
  if (watched.problem) return `${queue} is not read: ${watched.problem}`;
  if (newest !== undefined && nowMs - newest.atMs <= RECENT_MS)
    return newest.paused ? `${queue} is paused` : undefined;
  return `nothing is known of ${queue}: ${problem ?? 'no recent scrape was read from Prometheus'}`;
};

class BacklogWatch implements Watch {
  readonly #alarms = new BacklogAlarms();
  readonly #usual = new UsualWait();
  readonly #leastMs: number;
  /** The standstill of each queue at the last look. */
  #standing: ReadonlyMap<string, { readonly fromMs: UnixMs; readonly toMs: UnixMs }> = new Map();

  constructor(leastMs: number) {
    this.#leastMs = leastMs;
  }

  appliesTo({ use, workload }: WorkloadView): boolean {
    return use(PolledQueues).of(workload.uid).length > 0;
  }

  look(view: WorkloadView, nowMs: UnixMs): Finding {
    const all = view.use(PolledQueues).of(view.workload.uid);
    this.#learn(all, view, nowMs);
    const findings = this.#alarms.next(
      all.map((each) => [each.watched.name, (was) => this.#find(each, all, was, nowMs)]),
      view.containers,
      nowMs,
    );
    const rank = ({ state, classification }: Finding): number =>
      state === 'firing' ? ORDER.indexOf(classification) : ORDER.length;
    const [worst] = findings.toSorted((a, b) => rank(a) - rank(b));
    if (worst !== undefined) return worst;
    const known = all.find((each) => whyUnknown(each, nowMs) === undefined);
    if (known?.newest !== undefined)
      return {
        state: 'fine',
        summary: `${Math.round(known.newest.waiting)} messages are waiting in its queue ${known.watched.name}`,
        seen: seenOf(known, known.newest),
      };
    const summary = all[0] && whyUnknown(all[0], nowMs);
    return { state: 'unknown', summary: summary ?? `it names no queue in the annotation ${QUEUE}` };
  }

  /** A standstill that the same processes have ended may be their schedule. */
  #learn(all: readonly PolledQueue[], { containers }: WorkloadView, nowMs: UnixMs): void {
    const standing = new Map<string, { fromMs: UnixMs; toMs: UnixMs }>();
    for (const { watched, standstill, newest } of all) {
      if (standstill === undefined || newest === undefined || newest.paused) continue;
      const before = this.#standing.get(watched.name);
      const hasEnded = before !== undefined && before.fromMs !== standstill.first.atMs;
      if (
        hasEnded &&
        containers.every(({ startedAtMs }) => (startedAtMs ?? nowMs) <= before.fromMs)
      )
        this.#usual.add(before.toMs - before.fromMs, nowMs);
      standing.set(watched.name, { fromMs: standstill.first.atMs, toMs: newest.atMs });
    }
    this.#standing = standing;
  }

  #find(queue: PolledQueue, all: readonly PolledQueue[], wasFiring: boolean, nowMs: UnixMs) {
    const { newest: now, standstill, samples } = queue;
    const summary = whyUnknown(queue, nowMs);
    if (summary !== undefined || now === undefined || standstill === undefined)
      return { state: 'unknown', summary: summary ?? '' } as const;
    if (now.waiting === 0) return undefined;
    const allowedMs = Math.max(this.#leastMs, ALLOWED_WAIT.times * this.#usual.ms(nowMs));
    const stoodMs = now.atMs - standstill.first.atMs;
    const state = stateOf(queue, now, all);
    const isFed = now.messages - standstill.first.messages >= STANDSTILL.arrivals;
    const counts = isFed || (state === 'idle' && stoodMs >= STANDSTILL.restingMs);
    if (stoodMs >= allowedMs && standstill.scrapes >= STANDSTILL.scrapes && counts)
      return found(queue, now, state, stoodMs);
    const ends = spaced(samples);
    const grows = isGrowing(ends, wasFiring);
    // Without a finished message in the last period, it is not known that the consumer is only slow.
    const works = standstill.first.atMs > (ends[1]?.atMs ?? now.atMs);
    if (grows && works && now.waitMs >= allowedMs) return found(queue, now, 'slow', now.waitMs);
    const isUndecided = grows || ends.length < 2;
    return isUndecided
      ? { ...found(queue, now, state, stoodMs), state: 'suspect' as const }
      : undefined;
  }
}

const DEFAULT_WAIT = `${ALLOWED_WAIT.leastMs / 1_000}s`;

export const backlog = defineSymptom({
  id: 'Backlog',
  title: 'A queue no longer drains',
  needs: [],
  quantity: 'queue.length',
  params: z
    .object({
      allowedWait: durationFrom('30s', '24h')
        .optional()
        .describe(
          `For how long a queue may keep its messages. Raise it for a consumer that works in batches. Defaults to ${DEFAULT_WAIT}.`,
        ),
    })
    .describe(
      `Watches the queues that a workload names in the annotation \`${QUEUE}\` or in a KEDA ScaledObject. Needs the chart value \`prometheus.url\`.`,
    ),
  reference: 'the length of the queue, and the messages that its consumers hold and finish',
  watch: ({ allowedWait = DEFAULT_WAIT }) => new BacklogWatch(durationMs(allowedWait)),
});
