// SPDX-License-Identifier: Apache-2.0
/** Why a workload is unavailable, as far as the objects of Kubernetes say. */

import type { Advice } from '../diagnosis/advice.ts';
import type { UnixMs } from '../runtime/clock.ts';

/** API name of the trigger that finds outages. */
export const UNAVAILABLE = 'Unavailable';

/** No action for this reason is automatic, because the requests may be denied on purpose. */
export const RESPONSES_STOPPED = 'ResponsesStopped';

/** Nor for this one, which is only a warning until something corroborates it. */
export const RESPONSES_SHIFTED = 'ResponsesShifted';

/** Each reason, with the words that precede the workload's name in a title. */
export const OUTAGE_TITLES = {
  QuotaExceeded: 'Exceeded quota blocks',
  ServiceAccountMissing: 'Missing ServiceAccount of',
  PodsNotCreated: 'Pods are not created for',
  ClaimUnbound: 'Unbound volume claim of',
  NoCapacity: 'No node has capacity for',
  NodesCordoned: 'Cordoned nodes block',
  AffinityUnmet: 'No node matches',
  TaintNotTolerated: 'Tainted nodes block',
  Unschedulable: 'No node is found for',
  NotScheduled: 'No scheduler has seen the pods of',
  VolumeUnavailable: 'Cannot mount a volume of',
  ImageUnavailable: 'Cannot pull the image of',
  ConfigMissing: 'Missing ConfigMap or Secret of',
  ContainerNotCreated: 'Cannot create a container of',
  ProbePort: 'Probe on the wrong port in',
  Evicted: 'Evictions in',
  NodeLost: 'Lost node of',
  ServiceSelector: 'Service selects no pod of',
  ServicePort: 'Service port does not match',
  ServiceProtocol: 'Service protocol does not match',
  RouteBackend: 'A route does not lead to',
  ResponsesStopped: 'Good responses have stopped for',
  ResponsesShifted: 'Fewer good responses from',
  ScaledToZero: 'Requests arrive for the stopped',
  KilledByProbe: 'A probe kills the containers of',
  OOMKilled: 'OOM kills in',
  Crashing: 'Crashes in',
  NotReady: 'Pods are not Ready in',
  JobFailed: 'Failed run of',
  RunTooLong: 'Overdue run of',
  RunsPileUp: 'Unfinished runs of',
  ScheduleMissed: 'Missed schedule of',
} as const;

export type OutageReason = keyof typeof OUTAGE_TITLES;

/** The kind in `Outage.object` for the replicas of a workload, as opposed to its template. */
export const SCALE = 'Scale';

/** What points to a fault beside a shift of responses, and no client can cause. */
export interface Corroboration {
  readonly type: 'Deploy' | 'Restart' | 'Clue';
  /** A clause. */
  readonly text: string;
}

/** Good responses that have turned into another status. */
interface ShiftDetails {
  readonly status: number;
  /** The shift is known to have lasted until then. Its end shows a minute or two later. */
  readonly seenMs?: UnixMs;
  /** The share of good responses before the shift, and when it was found. */
  readonly formerShare: number;
  readonly share: number;
  /** It began no later than this. Missing if an earlier process of the operator found it. */
  readonly latestMs?: UnixMs | undefined;
  /** As in `Shift`. */
  readonly submissions?: 'Continue' | 'Ended' | undefined;
  readonly corroboration?: Corroboration | undefined;
}

/** The details in firing evidence of the trigger `unavailable`. Its texts come from the workload's own namespace. */
export interface Outage {
  readonly reason: OutageReason;
  /** A clause that names the object and quotes Kubernetes. */
  readonly message: string;
  /** What to do. A command, if any, comes last. */
  readonly advice: Advice;
  /** `message` split in two, if it ends with a quote, which can have any length. */
  readonly parts?: { readonly fact: string; readonly quote: string } | undefined;
  readonly ready: number;
  readonly desired: number;
  /** Nodes of the pods that have this reason. */
  readonly nodes: readonly string[];
  /** The Service that no longer leads to the pods. */
  readonly service?: string;
  /** The quota, ConfigMap or Secret that Kubernetes names as the obstacle, or the object whose change has stopped responses. */
  readonly object?: { readonly kind: string; readonly name: string };
  /** The object whose fault explains the outage. `shared`: the object is outside the workload's namespace. */
  readonly causedBy?: { readonly kind: string; readonly name: string; readonly shared: boolean };
  /** For `ResponsesStopped`: the HTTP status with which the workload's own pods now respond. */
  readonly status?: number;
  /** For `ResponsesStopped`: the uid of the Job or CronJob whose run failed as they stopped. */
  readonly jobUid?: string;
  /** Only for `ResponsesShifted`. */
  readonly shift?: ShiftDetails;
  /** For `ResponsesStopped` and `ResponsesShifted`: no change of the workload came before. */
  readonly isUnexplained?: true;
  /** Why the workload may still be available. */
  readonly doubt?: string;
}

/** Returns whether a reason only says how the program behaves, which a release, a leak or a callee may explain. */
export const isProgramFailure = (reason: string): boolean =>
  ['OOMKilled', 'KilledByProbe', 'Crashing', 'NotReady'].includes(reason);

export const isRedirect = (status = 0): boolean => status >= 300 && status < 400;

/** Returns whether an outage rests on the statuses of responses, and not on objects. It may then be intended. */
export const restsOnResponses = (outage: { readonly reason: string } | undefined): boolean =>
  outage?.reason === RESPONSES_STOPPED || outage?.reason === RESPONSES_SHIFTED;

/** Returns whether the pods are missing or not Ready, as opposed to their Service or their responses being wrong. */
export const concernsPods = ({ service, shift }: Outage): boolean =>
  service === undefined && !shift;

/** Returns whether an outage is a shift that nothing corroborates. It calls nobody, and gets no fix. */
export const isLoneShift = (
  outage: { readonly shift?: { readonly corroboration?: unknown } | undefined } | undefined,
): boolean => outage?.shift !== undefined && outage.shift.corroboration === undefined;

/** Returns whether the good responses have stopped, or become fewer, since a deploy. That may be what it was for. */
export const hasLostPages = (outage: Outage | undefined): boolean => {
  const { reason, shift, isUnexplained } = outage ?? {};
  if (shift) return shift.corroboration?.type === 'Deploy';
  return reason === RESPONSES_STOPPED && !isUnexplained;
};

/** Returns whether no request reaches the workload. */
export const isTotal = ({
  ready,
  service,
  reason,
}: {
  readonly reason: string;
  readonly ready: number;
  readonly service?: string | undefined;
}): boolean =>
  ready === 0 ||
  (service !== undefined && reason !== 'RouteBackend' && !restsOnResponses({ reason }));
