// SPDX-License-Identifier: Apache-2.0

import type { NodeFacts, PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { ServiceFacts } from '../../../../base/domain/cluster/entity.ts';
import type { Advice } from '../../../../base/domain/diagnosis/advice.ts';
import type { Outage } from '../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';

/** One reason for which a workload is unavailable, and has been for long enough. */
export interface Finding
  extends Pick<
    Outage,
    'reason' | 'message' | 'service' | 'object' | 'doubt' | 'causedBy' | 'status' | 'isUnexplained'
  > {
  readonly sinceMs: UnixMs;
  /** What to do. */
  readonly fix: string;
  /** Arguments of kubectl that show more, without the namespace. */
  readonly command: string;
  /** Replaces `fix` and `command`. */
  readonly advice?: Advice | undefined;
  /** The reason of the Event, the wait or the termination that the message has. */
  readonly cites?: string | undefined;
  readonly parts?: Outage['parts'];
  /** The pods that have this reason; the message is about the first. */
  readonly pods?: readonly PodFacts[];
  readonly container?: string;
  /** The admission webhook that could not be called. `isConnectionError`: a Ready backend ends that, unlike a bad certificate. */
  readonly webhook?: {
    readonly name: string;
    readonly error: string;
    readonly isConnectionError: boolean;
  };
  /** Of a failed Job: the same for all that have failed in the same way. */
  readonly signature?: string;
  /** It is only expected to recur, so it must not hide what is wrong now. */
  readonly isLatent?: boolean;
  /** It has lasted for `afterChange`, and perhaps not yet for `after`. */
  readonly followsChange?: boolean;
}

/** An Event of Kubernetes. */
export interface ObjectEvent {
  readonly firstMs?: UnixMs | undefined;
  readonly reason: string;
  readonly message: string;
  readonly lastMs: UnixMs;
}

/** Returns the Events of an object, newest first; `null`: they were not read yet, so ask again. */
export type EventsOf = (object: {
  readonly namespace: string;
  readonly uid: string;
}) => readonly ObjectEvent[] | null;

/** What the timestamps of the objects say, for a scan, which has no earlier evaluation to remember. */
export interface Past {
  /** The pods of the workload, also those whose ReplicaSet was not read. */
  readonly pods: readonly ObservedPod[];
  /** When an object of the workload's namespace last changed. */
  changedAtMs(kind: string, name: string): UnixMs;
  /** By the uid of each pod that is in a crash loop. */
  readonly crashingSinceMs: ReadonlyMap<string, UnixMs>;
}

/** What is the same for all pods of a workload in one evaluation. */
export interface Evaluation {
  readonly nowMs: UnixMs;
  readonly afterMs: number;
  /** Missing: `afterMs` also applies to a total outage that follows a change. */
  readonly afterChangeMs?: number | undefined;
  readonly nodeWithinMs: number;
  readonly eventsOf: EventsOf;
  readonly past?: Past;
  /** On these nodes a pod that has not started is not waited for. */
  readonly failingNodes?: ReadonlySet<string | null> | undefined;
  /** The recent requests to a Service that failed at an ingress controller after a time; `null`: not read yet. */
  readonly failuresAt?: ((service: ServiceFacts, fromMs: UnixMs) => number | null) | undefined;
  /** `null`: they were not read yet. Empty if they cannot be read. */
  readonly nodes: () => readonly NodeFacts[] | null;
}

const oneLine = (words: string): string => words.replace(/\s+/g, ' ').trim().replace(/\.$/, '');

/** Formats a reason and its message as `kubectl describe` has them, on one line. */
export const quoted = ({ reason, message }: Pick<ObjectEvent, 'reason' | 'message'>): string => {
  const line = oneLine(message);
  return line === '' ? reason : `${reason} (${line})`;
};

/** Ends a fact with the words of Kubernetes, and also keeps the two apart. */
export const saying = (
  fact: string,
  event: Pick<ObjectEvent, 'reason' | 'message'> | undefined,
  joint = ': ',
): Pick<Finding, 'message' | 'parts' | 'cites'> => {
  if (event === undefined) return { message: fact };
  // The reason of a failed probe says nothing.
  const named = event.reason === 'Unhealthy' ? fact : fact + joint + event.reason;
  return {
    message: fact + joint + quoted(event),
    cites: event.reason,
    parts: { fact: named, quote: oneLine(event.message) },
  };
};

const OBSTACLES = [
  ['ResourceQuota', /(?:exceeded|failed) quota: ([\w.-]+)/],
  ['ConfigMap', /(?:configmap "|in ConfigMap [\w-]+\/)([\w.-]+)/],
  ['Secret', /(?:secret "|in Secret [\w-]+\/)([\w.-]+)/],
] as const;

/** Finds the object that a message of the kubelet or the API server is about. They have no field for it. */
export const obstacleIn = (message = ''): Pick<Finding, 'object'> => {
  for (const [kind, pattern] of OBSTACLES) {
    const name = pattern.exec(message)?.[1];
    if (name !== undefined) return { object: { kind, name } };
  }
  return {};
};
