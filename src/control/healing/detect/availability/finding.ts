// SPDX-License-Identifier: Apache-2.0
/** The types that the availability checks share, and helpers that quote Kubernetes in the message of a finding. */

import type { NodeFacts, PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { ServiceFacts } from '../../../../base/domain/cluster/entity.ts';
import type { Advice } from '../../../../base/domain/diagnosis/advice.ts';
import type { Outage } from '../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { unlessWithheld } from '../../../../base/domain/telemetry/quotation.ts';
import { filteredEvent, filteredMessage } from '../../../../kubernetes/objects/foreign-text.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';

/** One reason for which a workload is unavailable, and has been for long enough. */
export interface Finding
  extends Pick<
    Outage,
    | 'reason'
    | 'message'
    | 'service'
    | 'object'
    | 'doubt'
    | 'causedBy'
    | 'status'
    | 'jobUid'
    | 'shift'
    | 'isUnexplained'
  > {
  readonly sinceMs: UnixMs;
  /** What to do. */
  readonly fix: string;
  /** Arguments of kubectl that show more, without the namespace. */
  readonly command: string;
  /** Replaces `fix` and `command`. */
  readonly advice?: Advice | undefined;
  /** The reason of the Event, waiting state or termination that the message quotes. */
  readonly cites?: string | undefined;
  readonly parts?: Outage['parts'];
  /** The pods that have this reason; the message is about the first. */
  readonly pods?: readonly PodFacts[];
  readonly container?: string;
  /** The admission webhook that could not be called. */
  readonly webhook?: {
    readonly name: string;
    readonly error: string;
    /** A Ready backend would end the error, which is not true of a bad certificate. */
    readonly isConnectionError: boolean;
  };
  /** Only for a failed Job. Jobs that failed in the same way have the same signature. */
  readonly signature?: string;
  /** The fault may be doing no harm right now, so any other finding comes first. */
  readonly isLatent?: boolean;
  /** The fault follows a change and has lasted for `afterChange`, but perhaps not yet for `after`. */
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

/** History taken from the timestamps of objects. A one-time scan needs it, since it has no earlier evaluation. */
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
  /** How long a fault must last before it is a finding. */
  readonly afterMs: number;
  /** Missing: `afterMs` also applies to a total outage that follows a change. */
  readonly afterChangeMs?: number | undefined;
  /** How long a pod may wait for a node, if that wait is likely to end by itself. */
  readonly nodeWithinMs: number;
  readonly eventsOf: EventsOf;
  /** Set only in a scan. */
  readonly past?: Past;
  /** On these nodes a pod that has not started is not waited for. */
  readonly failingNodes?: ReadonlySet<string | null> | undefined;
  /** The recent requests to a Service that failed at an ingress controller after a time; `null`: not read yet. */
  readonly failuresAt?: ((service: ServiceFacts, fromMs: UnixMs) => number | null) | undefined;
  /** `null`: they were not read yet. Empty if they cannot be read. */
  readonly nodes: () => readonly NodeFacts[] | null;
}

const oneLine = (words: string): string => words.replace(/\s+/g, ' ').trim().replace(/\.$/, '');

const formatted = (reason: string, message: string): string => {
  const line = oneLine(message);
  return line === '' ? reason : `${reason} (${line})`;
};

/** Formats a reason of Kubernetes and its message as `kubectl describe` has them, on one line and without data. */
export const quoted = (event: Pick<ObjectEvent, 'reason' | 'message'>): string =>
  formatted(event.reason, filteredMessage(event));

/** Quotes an Event that may have any reason, and so any author. */
export const quotedEvent = (event: ObjectEvent, isWithheld: () => boolean): string =>
  unlessWithheld(formatted(event.reason, filteredEvent(event)), isWithheld);

/** Applies `no-log-quotes` to the texts that `quoted` and `saying` have built. */
export const withheldFinding = (finding: Finding, isWithheld: () => boolean): Finding => {
  const { parts } = finding;
  const message = unlessWithheld(finding.message, isWithheld);
  const quote = unlessWithheld(parts?.quote ?? '', isWithheld);
  const fix = unlessWithheld(finding.fix, isWithheld);
  if (message === finding.message && quote === (parts?.quote ?? '') && fix === finding.fix)
    return finding;
  return { ...finding, message, fix, ...(parts && { parts: { ...parts, quote } }) };
};

/**
 * Builds a message from our fact and a quote of Kubernetes, with `joint` between them. `parts` has the two separately.
 */
export const saying = (
  fact: string,
  event: Pick<ObjectEvent, 'reason' | 'message'> | undefined,
  joint = ': ',
): Pick<Finding, 'message' | 'parts' | 'cites'> => {
  if (event === undefined) return { message: fact };
  // `Unhealthy`, the reason of every failed probe, adds nothing to the fact.
  const named = event.reason === 'Unhealthy' ? fact : fact + joint + event.reason;
  const message = filteredMessage(event);
  return {
    message: fact + joint + formatted(event.reason, message),
    cites: event.reason,
    parts: { fact: named, quote: oneLine(message) },
  };
};

/**
 * Each pattern captures a name, as in `exceeded quota: compute`, `configmap "app" not found` or `couldn't find key url
 * in Secret shop/db`.
 */
const NAMED_OBJECTS = [
  { kind: 'ResourceQuota', pattern: /(?:exceeded|failed) quota: ([\w.-]+)/ },
  { kind: 'ConfigMap', pattern: /(?:configmap "|in ConfigMap [\w-]+\/)([\w.-]+)/ },
  { kind: 'Secret', pattern: /(?:secret "|in Secret [\w-]+\/)([\w.-]+)/ },
] as const;

/** Finds the object that a message of the kubelet or the API server is about. They have no field for it. */
export const obstacleIn = (message = ''): Pick<Finding, 'object'> => {
  for (const { kind, pattern } of NAMED_OBJECTS) {
    const name = pattern.exec(message)?.[1];
    if (name !== undefined) return { object: { kind, name } };
  }
  return {};
};
