// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../../base/domain/clock.ts';
import type { NodeFacts, PodFacts } from '../../../base/domain/healing.ts';
import type { Outage } from '../../../base/domain/outage.ts';

/** One reason for which a workload is unavailable, and has been for long enough. */
export interface Finding extends Pick<Outage, 'reason' | 'message' | 'service' | 'doubt'> {
  readonly sinceMs: UnixMs;
  /** What to do. */
  readonly fix: string;
  /** Arguments of kubectl that show more, without the namespace. */
  readonly command: string;
  /** The pods that have this reason; the message is about the first. */
  readonly pods?: readonly PodFacts[];
  readonly container?: string;
  /** It is only expected to recur, so it must not hide what is wrong now. */
  readonly isLatent?: boolean;
}

/** An Event of Kubernetes. */
export interface ObjectEvent {
  readonly reason: string;
  readonly message: string;
  readonly lastMs: UnixMs;
}

/** Returns the Events of an object, newest first; `null`: they were not read yet, so ask again. */
export type EventsOf = (object: {
  readonly namespace: string;
  readonly uid: string;
}) => readonly ObjectEvent[] | null;

/** What is the same for all pods of a workload in one evaluation. */
export interface Evaluation {
  readonly nowMs: UnixMs;
  readonly afterMs: number;
  readonly nodeWithinMs: number;
  readonly eventsOf: EventsOf;
  /** `null`: they were not read yet. Empty if they cannot be read. */
  readonly nodes: () => readonly NodeFacts[] | null;
}

/** Formats a reason and its message as `kubectl describe` has them, on one line. */
export const quoted = ({ reason, message }: Pick<ObjectEvent, 'reason' | 'message'>): string => {
  const line = message.replace(/\s+/g, ' ').trim().replace(/\.$/, '');
  return line === '' ? reason : `${reason} (${line})`;
};
