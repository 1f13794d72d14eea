// SPDX-License-Identifier: Apache-2.0
/** Why a workload is unavailable, as far as the objects of Kubernetes say. */

import type { Advice } from '../diagnosis/advice.ts';

/** API name of the trigger that finds outages. */
export const UNAVAILABLE = 'Unavailable';

/** No action for this reason is automatic, because the requests may be denied on purpose. */
export const RESPONSES_STOPPED = 'ResponsesStopped';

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
  /** For `ResponsesStopped`: no change came before the responses stopped. */
  readonly isUnexplained?: true;
  /** Why the workload may still be available. */
  readonly doubt?: string;
}

/** Returns whether a reason only says how the program behaves, which a release, a leak or a callee may explain. */
export const isProgramFailure = (reason: string): boolean =>
  ['OOMKilled', 'KilledByProbe', 'Crashing', 'NotReady'].includes(reason);

export const isRedirect = (status = 0): boolean => status >= 300 && status < 400;

/**
 * Returns whether a workload responds with 404 or a redirect since a deploy. A 401 or 403 does not count: it may be a
 * security control, which Homeostat never lifts.
 */
export const hasLostPages = (outage: Outage | undefined): boolean =>
  outage?.reason === RESPONSES_STOPPED &&
  outage.isUnexplained === undefined &&
  (outage.status === 404 || isRedirect(outage.status));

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
  (service !== undefined && reason !== 'RouteBackend' && reason !== RESPONSES_STOPPED);
