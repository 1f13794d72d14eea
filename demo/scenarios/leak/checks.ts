// SPDX-License-Identifier: Apache-2.0
import type { AuditEvent } from '../../../test/rig/control-plane/audit.ts';
import type { Check } from '../../check.ts';
import {
  type ObservedAction,
  permissionsSufficed,
  sentAt,
  tookEffect,
  type WithConditions,
  wasVerified,
} from '../../observed.ts';

/** What was observed during a leak. */
export interface LeakFacts {
  /** How many times the leak was to be healed. */
  readonly leaks: number;
  readonly actions: readonly ObservedAction[];
  readonly requests: { readonly answered: number; readonly failures: readonly string[] };
  /** Pods whose container was restarted. */
  readonly killed: readonly string[];
  readonly audit: readonly AuditEvent[];
  readonly policy: WithConditions;
  /** Reasons of the Events in the namespace. */
  readonly eventReasons: readonly string[];
}

const replacementCameFirst = (action: ObservedAction): Check => {
  const { name = 'no pod', readyAt } = action.status?.replacement ?? {};
  const evictedAt = sentAt(action, 1) ?? '';
  const hasPassed = readyAt !== undefined && readyAt <= evictedAt;
  return {
    claim: 'the replacement was Ready first',
    hasPassed,
    detail: hasPassed ? name : `${name} was Ready at ${readyAt}, the eviction at ${evictedAt}`,
  };
};

/** The most that a pod was seen to use, and the highest limit that its kubelet reported. */
export interface Peak {
  readonly usedBytes: number;
  readonly limitBytes: number;
}

export const mebibytes = (bytes: number): number => Math.round(bytes / 2 ** 20);

/** Checks that a pod got a higher limit, and that it needed it before it was replaced. */
export const roomChecks = (originalBytes: number, peak: Peak | undefined): readonly Check[] => {
  const { usedBytes = 0, limitBytes = originalBytes } = peak ?? {};
  return [
    {
      claim: 'the pod got a higher limit in place',
      hasPassed: limitBytes > originalBytes,
      detail: `from ${mebibytes(originalBytes)} to ${mebibytes(limitBytes)} MiB`,
    },
    {
      claim: 'the restart waited for the proof',
      hasPassed: usedBytes > originalBytes,
      detail: `the pod reached ${mebibytes(usedBytes)} MiB`,
    },
  ];
};

/** Checks that the leak was healed without harm. */
export const leakChecks = (facts: LeakFacts): readonly Check[] => {
  const { leaks, actions, requests, killed, audit, policy, eventReasons } = facts;
  const evicted = audit
    .filter((event) => event.objectRef?.subresource === 'eviction' && tookEffect(event))
    .map(({ objectRef }) => objectRef?.name);
  const targets = actions.map(({ spec }) => spec.target.name);
  const isReported = eventReasons.includes('Recurring');
  const recurrence = {
    claim: 'the recurring leak was reported',
    hasPassed: isReported,
    detail: `${isReported ? 'an' : 'no'} Event with reason Recurring`,
  };
  return [
    {
      claim: 'no request was lost',
      hasPassed: requests.answered > 0 && requests.failures.length === 0,
      detail:
        requests.failures.length === 0
          ? `${requests.answered} sent, ${requests.answered} answered`
          : `${requests.failures.length} failed, the first at ${requests.failures[0]}`,
    },
    {
      claim: 'no container ran out of memory',
      hasPassed: killed.length === 0,
      detail: killed.length === 0 ? '0 restarts' : `restarted: ${killed.join(', ')}`,
    },
    {
      claim: 'only the leaking pod was evicted',
      hasPassed: targets.length === leaks && evicted.join() === targets.join(),
      detail: `audit log: ${evicted.join(', ') || 'no eviction'}`,
    },
    ...actions.flatMap((action) => [replacementCameFirst(action), wasVerified(action)]),
    permissionsSufficed(policy),
    ...(leaks === 1 ? [] : [recurrence]),
  ];
};
