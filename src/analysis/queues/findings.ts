// SPDX-License-Identifier: Apache-2.0
/** Words what the detector `Backlog` has found in a queue. */

import { BACKLOG_CLASSES, IDLE_CONSUMER } from '../../base/domain/telemetry/queue.ts';
import { humanDuration } from '../../base/domain/text/duration.ts';
import type { Finding } from '../triggers/symptom.ts';
import { RECENT_MS } from './backlog-alarms.ts';
import type { PolledQueue, QueueSample } from './polled-queues.ts';
import type { PartSample } from './progress.ts';

export type State = keyof typeof BACKLOG_CLASSES;

interface Fault {
  readonly state: State;
  readonly waitMs: number;
  /** The part that has been stuck for longest. */
  readonly part?: PartSample;
}

const consumerText = (state: State, { consumers, active }: QueueSample): string => {
  if (state === 'stuck') return 'it has gone on with newer messages elsewhere';
  if (state === 'slow') return 'it takes messages, but more arrive';
  if (state === 'busy')
    return active ? `it holds ${active}` : 'it has just held some, or holds those of another queue';
  if (consumers === 0) return 'the broker has no consumer for it';
  return active === 0
    ? 'it holds no message, as if it had stopped or were waiting for a rate limit'
    : 'no metric shows whether it holds a message';
};

const placeText = ({ partition, topic }: PartSample): string =>
  `${partition === undefined ? 'every partition' : `partition ${partition}`} of topic ${topic} in `;

const seenOf = ({ samples }: PolledQueue, now: QueueSample) => {
  const fromMs = samples[0]?.atMs ?? now.atMs;
  const intervalMs = Math.max(RECENT_MS / 3, (now.atMs - fromMs) / samples.length);
  return { fromMs, toMs: now.atMs, samples: samples.length, intervalMs };
};

export const firing = (queue: PolledQueue, now: QueueSample, fault: Fault): Finding => {
  const { state, waitMs, part } = fault;
  const [time, waitingMessages] = [humanDuration(waitMs), Math.round((part ?? now).waiting)];
  const course = now.isGone
    ? `has had no lag in its exporter's metrics for ${time}`
    : `has not ${state === 'slow' ? 'been empty' : 'drained'} for ${time}, and ${waitingMessages} messages are waiting`;
  return {
    state: 'firing',
    classification: BACKLOG_CLASSES[state],
    key: queue.watched.name,
    summary: `${part ? placeText(part) : ''}its queue ${queue.watched.name} ${course}; ${consumerText(state, now)}`,
    sinceMs: now.atMs - waitMs,
    seen: seenOf(queue, now),
    lastBadMs: now.atMs,
    measures: {
      ...(!now.isGone && { waitingMessages }),
      waitMs,
      ...(state === 'idle' && { [IDLE_CONSUMER]: 1 }),
      ...(/^\d+$/.test(part?.partition ?? '') && { partition: Number(part?.partition) }),
      ...(now.active !== undefined && { activeMessages: now.active }),
      ...(now.consumers !== undefined && { consumers: now.consumers }),
    },
  };
};

/** A topic that stood still from the start may have been left long ago, or be stuck. */
export const doubtsAbout = ({ topics, watched }: PolledQueue): readonly Finding[] =>
  topics
    .filter(({ isLeft, hasAlwaysStood }) => isLeft && hasAlwaysStood)
    .map(({ newest: { topic, waiting } }) => ({
      state: 'unknown',
      summary: `topic ${topic} in its queue ${watched.name} has ${Math.round(waiting)} waiting messages and has never been seen to move, so it is stuck or no longer read; if it is no longer read, delete the group's offsets of it. The other topics are still watched`,
    }));

export const fine = (queue: PolledQueue, now: QueueSample): Finding => {
  const left = queue.topics.find(({ isLeft }) => isLeft)?.newest.topic;
  const without = left ? `, without topic ${left}, which it no longer reads` : '';
  const summary = `${Math.round(now.waiting)} messages are waiting in its queue ${queue.watched.name}${without}`;
  return { state: 'fine', summary, seen: seenOf(queue, now) };
};
