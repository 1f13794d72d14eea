// SPDX-License-Identifier: Apache-2.0
/** What can be wrong with the objects around workloads: nodes, DNS, webhooks, routes, and the kinds of other operators. */
import type { ObjectName } from '../diagnosis/change.ts';

/** The `spec.detector` of Incidents about such objects. The names of these Incidents begin with `platform-`. */
export const PLATFORM = 'Platform';

export const isPlatformIncident = (incident: string): boolean => incident.startsWith('platform-');

/** Each reason, with the words that precede the object in a title. */
export const PLATFORM_TITLES = {
  NodeNotReady: 'Unready',
  NodeUnhealthy: 'Unhealthy',
  PodsFailOnNode: 'Pods fail on',
  DrainBlocked: 'Blocked drain of',
  DnsUnavailable: 'No DNS server behind',
  WebhookUnavailable: 'No answer from',
  ConditionFailed: 'Failure of',
  ProgressOverdue: 'No progress of',
  DeletionStuck: 'Stuck deletion of',
  NoAddress: 'No address for',
  NoBackend: 'No pod behind',
  ClaimPending: 'No volume for',
  CertificateNotRenewed: 'Overdue renewal of',
  SlowCrashLoop: 'Repeated crashes in',
  RouteFailing: 'Requests fail on',
  ProxyFailing: 'Requests fail at the proxy in',
} as const;

export type PlatformReason = keyof typeof PLATFORM_TITLES;

export const objectText = ({ kind, namespace, name }: ObjectName): string =>
  namespace === '' ? `${kind} ${name}` : `${kind} ${namespace}/${name}`;

const SHOWN_NAMES = 3;

/** For example `a, b, c and 4 more`. */
export const someOf = (names: readonly string[], total = names.length): string => {
  const shown = names.slice(0, SHOWN_NAMES);
  return shown.join(', ') + (total > shown.length ? ` and ${total - shown.length} more` : '');
};

/** The warning that goes with advice to delete a Node. */
export const NODE_DELETION =
  'Delete the Node only once the machine is off: its pods are replaced then, and two writers can corrupt a volume';
