// SPDX-License-Identifier: Apache-2.0
/**
 * Separates Kubernetes' own sentence in a message, whose object names are the answer, from what a hook, a webhook, a
 * driver or another controller has printed, which can contain data. Decisions read the whole message, so this is
 * applied only where a message is quoted.
 */

import { maskedLines, quoteOf } from '../../base/domain/telemetry/log-text.ts';
import { textQuote, withoutQuotes } from '../../base/domain/telemetry/quotation.ts';

/** Each pattern matches Kubernetes' part of a message, from its start. The first that matches counts. */
const OWN_PARTS: readonly { readonly reason: RegExp; readonly own: RegExp }[] = [
  // Of a hook's message in an unknown form, nothing counts as the kubelet's.
  { reason: /Hook/, own: /^(?:\w+Hook failed$|\w+ lifecycle hook .*? failed - error: |)/s },
  {
    reason: /Mount|Volume|Provisioning|SandBox|PodContainer|KillPod|NetworkNotReady/,
    own: /^.*?(?:\bdesc = |\bmount failed: |\bOutput: |with StorageClass "[^"]*": |network is not ready: )/s,
  },
  { reason: /Image/, own: /^.*?\bserver message: /is },
  { reason: /LoadBalancer/, own: /^Error \w+ load balancer: / },
  { reason: /^KEDAScalerFailed$/, own: /^/ },
  { reason: /^/, own: /^.*?\bdenied (?:the )?request: /s },
];

/** The reasons of the Events in which Kubernetes itself reports a failure or a wait. */
const OWN_REASON = new RegExp(
  `^(?:${[
    'Failed(?:Create|Delete|Scheduling|Mount|Binding|Sync|Validation|DaemonPod|Placement)?',
    'Failed(?:(?:Attach|Map)Volume|(?:Create|Kill)Pod(?:SandBox|Container)?|P(?:ostStart|reStop)Hook)',
    'FailedToRetrieveImagePullSecret|InspectFailed|ErrImageNeverPull|NetworkNotReady|NodeNotReady',
    'Unhealthy|ProbeWarning|BackOff|Evicted|Preempting|OutOf\\w+|DeadlineExceeded|BackoffLimitExceeded',
    'MissSchedule|TooManyMissedTimes|UnknownTimeZone|(?:Sync|Update)LoadBalancerFailed',
    '(?:External)?Provisioning(?:Failed)?|WaitForFirstConsumer|WaitForPodScheduled|VolumeMismatch',
  ].join('|')})$`,
);

interface Message {
  readonly reason: string;
  /** Has passed `messageOf`. */
  readonly message: string;
}

const filteredFrom = (start: number, message: string): string => {
  const quote = maskedLines(message.slice(start)).map(quoteOf).join(' ');
  return message.slice(0, start) + (quote && textQuote(quote));
};

/** Returns the message with its foreign part filtered, and marked so that `withoutQuotes` can take it out. */
export const filteredMessage = ({ reason, message }: Message): string => {
  const own = OWN_PARTS.values()
    .map((part) => (part.reason.test(reason) ? part.own.exec(message)?.[0] : undefined))
    .find((match) => match !== undefined);
  return own === undefined ? message : filteredFrom(own.length, message);
};

/** The same for an Event that may have any reason. An application or another controller may have written all of it. */
export const filteredEvent = (event: Message): string =>
  OWN_REASON.test(event.reason) ? filteredMessage(event) : filteredFrom(0, event.message);

/** Leaves only the class of the foreign part, for a text that is passed on without regard to `no-log-quotes`. */
export const ownMessage = (source: Message): string => withoutQuotes(filteredMessage(source));
