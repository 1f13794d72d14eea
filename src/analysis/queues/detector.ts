// SPDX-License-Identifier: Apache-2.0
/** Finds queues that no longer drain, from the metrics of their brokers, and says what those show of the consumer. */

import { z } from 'zod';
import { durationFrom } from '../../api/scalars.ts';
import { QUEUE } from '../../base/domain/cluster/marks.ts';
import type { RecordedFault } from '../../base/domain/diagnosis/open-fault.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { BACKLOG_CLASSES } from '../../base/domain/telemetry/queue.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import {
  defineSymptom,
  type Finding,
  type Recheck,
  type Watch,
  type WorkloadView,
} from '../triggers/symptom.ts';
import { ALLOWED_WAIT, BacklogAlarms, isGrowing, RECENT_MS, spaced } from './backlog-alarms.ts';
import { doubtsAbout, fine, firing, type State } from './findings.ts';
import { type PolledQueue, PolledQueues, type QueueSample } from './polled-queues.ts';
import { markLeftTopics, type Release, type Standing, standstillsOf } from './standstills.ts';
import { UsualWait } from './usual-wait.ts';

/** The consumer is idle if it has been gone, and held no message, for this long. It may have finished one when the standstill began. */
const IDLE_MS = 40_000;
/** A consumer that stops after a minute with this many times its usual work may be rate-limited, and gets `waitMs`. */
const RATE_LIMIT = { times: 1.5, minuteMs: 60_000, waitMs: 900_000 } as const;

/** After a fault, its Incident and the verification of its fix need all-clears for this long. */
const RECOVERY_MS = 900_000;

/** The order in which the queues of one consumer are reported. */
const ORDER: readonly (string | undefined)[] = Object.values(BACKLOG_CLASSES);

/**
 * Only a missing consumer is idle. One that reads a stream, uses auto-ack or obeys a rate limit holds no message either.
 * @param all the queues of the consumer, which may have no room for this one while it works on another
 */
const stateOf = (queue: PolledQueue, now: QueueSample, all: readonly PolledQueue[]): State => {
  const holds = ({ heldMs }: PolledQueue): boolean => now.atMs - heldMs < IDLE_MS;
  const isDisconnected = now.consumers === 0 && now.atMs - queue.connectedMs >= IDLE_MS;
  if (isDisconnected) return holds(queue) ? 'stalled' : 'idle';
  return all.some(holds) ? 'busy' : 'stalled';
};

/** A consumer that holds no message, and whose broker cannot say whether it is there, may be waiting for a rate limit. */
const mayBeLimited = ({ samples }: PolledQueue, now: QueueSample, waitMs: number): boolean => {
  if (now.active !== 0 || now.consumers !== undefined || waitMs >= RATE_LIMIT.waitMs) return false;
  const stoppedMs = now.atMs - waitMs;
  const first = samples.find(({ done }) => done !== undefined);
  const last = samples.findLast(({ atMs }) => atMs <= stoppedMs - RATE_LIMIT.minuteMs);
  if (first?.done === undefined || last?.done === undefined) return false;
  const usual = Math.max(0, last.done - first.done) / (last.atMs - first.atMs);
  return (now.done ?? 0) - last.done > RATE_LIMIT.times * usual * (stoppedMs - last.atMs);
};

/** Finds a consumer that finishes messages and falls behind. What is too early to tell is suspect. */
const lagging = (queue: PolledQueue, now: QueueSample, allowedMs: number, wasFiring: boolean) => {
  const ends = spaced(queue.samples);
  const grows = isGrowing(ends, wasFiring);
  // Without a finished message in the last period, it is not known that the consumer is only slow.
  const works = queue.topics.some(({ finished }) => finished.atMs > (ends[1]?.atMs ?? now.atMs));
  if (grows && works && now.waitMs >= allowedMs) return 'firing';
  return grows || ends.length < 2 ? 'suspect' : undefined;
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
  /** The longest standstill of each queue at the last look. */
  readonly #standing = new WeakMap<PolledQueue, (Standing & { sinceMs: UnixMs }) | undefined>();
  /** When a pod of an earlier template was last seen. */
  #oldPodMs: UnixMs = 0;
  /** When it last had a fault; Infinity: one of an earlier process is open. */
  #faultMs = Number.NEGATIVE_INFINITY;

  constructor(leastMs: number) {
    this.#leastMs = leastMs;
  }

  appliesTo({ use, workload }: WorkloadView): boolean {
    return use(PolledQueues).of(workload.uid).length > 0;
  }

  look(view: WorkloadView, nowMs: UnixMs): Finding {
    const all = view.use(PolledQueues).of(view.workload.uid);
    const release = this.#releaseOf(view, nowMs);
    for (const queue of all) markLeftTopics(queue, release);
    const findings = this.#alarms.next(
      all.map((each) => [each.watched.name, (was) => this.#find(each, view, was, nowMs)]),
      view.containers,
      nowMs,
    );
    const rank = ({ state, classification }: Finding): number =>
      state === 'firing' ? ORDER.indexOf(classification) : ORDER.length;
    const [worst] = findings.toSorted((a, b) => rank(a) - rank(b));
    this.#faultMs = worst ? nowMs : Math.min(this.#faultMs, nowMs);
    if (worst !== undefined) return worst;
    // A topic that has always stood must not keep the fault of another from ending.
    const [doubt] = nowMs - this.#faultMs > RECOVERY_MS ? all.flatMap(doubtsAbout) : [];
    if (doubt !== undefined) return doubt;
    const known = all.find((each) => !each.newest?.isGone && !whyUnknown(each, nowMs));
    if (known?.newest !== undefined) return fine(known, known.newest);
    if (all[0] === undefined)
      return { state: 'unknown', summary: `it names no queue in the annotation ${QUEUE}` };
    const gone = `the exporter reports no lag of its queue ${all[0].watched.name}`;
    return { state: 'unknown', summary: whyUnknown(all[0], nowMs) ?? gone };
  }

  /** To a new process, a topic that is stuck looks like one that was left. */
  recheck({ classification, measures }: RecordedFault): Recheck | null {
    this.#faultMs = Number.POSITIVE_INFINITY;
    if (classification !== BACKLOG_CLASSES.stuck || 'partition' in measures) return null;
    return ({ view }) =>
      view
        .use(PolledQueues)
        .of(view.workload.uid)
        .every(({ topics }) => topics.every((each) => !each.hasAlwaysStood));
  }

  #releaseOf({ rollout, containers }: WorkloadView, nowMs: UnixMs): Release | undefined {
    if (rollout === null) return undefined;
    if (containers.some((each) => each.templateHash !== rollout.template)) this.#oldPodMs = nowMs;
    return { fromMs: rollout.sinceMs, toMs: Math.max(rollout.sinceMs, this.#oldPodMs) };
  }

  /** A standstill that the same processes have ended may be their schedule. */
  #learn(queue: PolledQueue, now: Standing | undefined, view: WorkloadView, nowMs: UnixMs): void {
    const before = this.#standing.get(queue);
    this.#standing.set(queue, now && { ...now, sinceMs: now.part.standstill.sinceMs });
    if (before === undefined) return;
    const isBack = before.part.newest.isGone && !queue.newest?.isGone;
    const hasEnded = isBack || before.part.finished.atMs > before.sinceMs;
    if (
      hasEnded &&
      view.containers.every(({ startedAtMs }) => (startedAtMs ?? nowMs) <= before.sinceMs)
    )
      this.#usual.add(before.stoodMs, nowMs);
  }

  #find(queue: PolledQueue, view: WorkloadView, wasFiring: boolean, nowMs: UnixMs) {
    const { newest: now } = queue;
    const summary = whyUnknown(queue, nowMs);
    if (summary !== undefined || now === undefined) {
      this.#standing.delete(queue);
      return { state: 'unknown', summary: summary ?? '' } as const;
    }
    const state = stateOf(queue, now, view.use(PolledQueues).of(view.workload.uid));
    // A group without Ready pods is expected to vanish.
    const isAbsent = now.isGone ? view.containers.some((each) => each.podReady) : state === 'idle';
    const standing = standstillsOf(queue, isAbsent);
    this.#learn(queue, standing[0], view, nowMs);
    const allowedMs = Math.max(this.#leastMs, ALLOWED_WAIT.times * this.#usual.ms(nowMs));
    const overdue = standing.filter(({ stoodMs }) => stoodMs >= allowedMs);
    const stuck = overdue.filter(({ isOvertaken }) => isOvertaken);
    // A topic says more than its partitions.
    const { part } = stuck.find((each) => queue.topics.includes(each.part)) ?? stuck[0] ?? {};
    if (part && state !== 'idle') {
      const waitMs = now.atMs - part.standstill.sinceMs;
      return firing(queue, now, { state: 'stuck', waitMs, part: part.newest });
    }
    const waitMs = overdue.find(({ isOvertaken }) => !isOvertaken)?.stoodMs;
    if (waitMs && !mayBeLimited(queue, now, waitMs)) return firing(queue, now, { state, waitMs });
    const lag = now.waiting > 0 ? lagging(queue, now, allowedMs, wasFiring) : undefined;
    // The sum also grows by a partition that is about to count as stuck.
    if (lag === 'firing' && !standing.some(({ isOvertaken }) => isOvertaken))
      return firing(queue, now, { state: 'slow', waitMs: now.waitMs });
    if (lag === undefined && standing.length === 0 && !now.isGone) return undefined;
    const suspected = firing(queue, now, { state, waitMs: standing[0]?.stoodMs ?? 0 });
    return { ...suspected, state: 'suspect' as const };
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
