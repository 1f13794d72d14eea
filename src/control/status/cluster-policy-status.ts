// SPDX-License-Identifier: Apache-2.0
/** Computes the status of a ClusterHealingPolicy by aggregating its status in each namespace. Pure. */

import {
  type ClusterHealingPolicy,
  type ClusterPolicyStatus,
  MAX_STORMS,
} from '../../api/cluster-healing-policy.ts';
import { withStalled } from '../../api/conditions.ts';
import type { HealingPolicyStatus, Mode } from '../../api/healing-policy.ts';
import type { Condition } from '../../api/scalars.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { timeText } from '../../base/domain/runtime/clock.ts';
import { TELEMETRY_IGNORED } from '../../base/domain/telemetry/cluster-labels.ts';
import {
  SOURCES_UNHEARD,
  UNHEARD_ADVICE,
  type UnheardSource,
  unheardText,
} from '../../base/domain/telemetry/unheard.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { VERIFIED } from '../verify/condition.ts';
import { withinLimit } from './condition-limit.ts';
import { SPAN_RATE_EXCEEDED } from './span-rate.ts';
import { lacksMemory } from './telemetry-coverage.ts';

/** The state of a ClusterHealingPolicy in one namespace. */
export interface NamespaceStatus {
  readonly namespace: string;
  /** The status that an equivalent HealingPolicy would have there. */
  readonly status: HealingPolicyStatus;
  /** Workloads that a HealingPolicy of the namespace overrides, each with that policy: `Deployment web (web-leaks)`. */
  readonly overridden: readonly string[];
}

/** Everything that the status is computed from. */
export interface ClusterStatusInput {
  readonly policy: ClusterHealingPolicy;
  readonly effectiveMode: Mode;
  /** One for each selected namespace. */
  readonly namespaceStatuses: readonly NamespaceStatus[];
  readonly unheard?: readonly UnheardSource[];
  readonly nowMs: UnixMs;
}

/** Conditions that indicate a problem when True. All others indicate one when False. */
const PROBLEM_WHEN_TRUE: ReadonlySet<string> = new Set([
  'Paused',
  'StormActive',
  'BreakerOpen',
  'Conflicted',
  'HealingRefused',
  'AlertsIgnored',
  SOURCES_UNHEARD,
  SPAN_RATE_EXCEEDED,
  TELEMETRY_IGNORED,
]);

/** How many namespaces a message names. The rest are only counted. */
const MAX_NAMED = 5;

/** `bank, shop` or `a, b, c, d, e and 195 more`. */
const namesText = (names: readonly string[]): string => {
  const named = names.slice(0, MAX_NAMED).join(', ');
  return names.length > MAX_NAMED ? `${named} and ${names.length - MAX_NAMED} more` : named;
};

interface NamespaceMessage {
  readonly namespace: string;
  readonly message: string;
}

/** Lists each distinct message once, prefixed by the namespaces that it applies to. */
const joinMessages = (messages: readonly NamespaceMessage[]): string =>
  [...Map.groupBy(messages, ({ message }) => message)]
    .map(([message, same]) => {
      const names = namesText(same.map(({ namespace }) => namespace));
      return message === '' ? names : `${names}: ${message}`;
    })
    .join('; ')
    .slice(0, 1024);

type ConditionFields = Pick<Condition, 'type' | 'status' | 'reason' | 'message'>;

const missesMemory = ({ telemetry = [] }: HealingPolicyStatus): boolean =>
  telemetry.some(lacksMemory);

/** A problem in any namespace shows in the condition, but the policy is Ready if it is Ready in one namespace. */
const merged = (type: string, namespaceStatuses: readonly NamespaceStatus[]): ConditionFields => {
  const rows = namespaceStatuses.flatMap(({ namespace, status }) => {
    const found = status.conditions?.find((each) => each.type === type);
    return found === undefined
      ? []
      : [{ ...found, namespace, isUrgent: type === 'TelemetryCovered' && missesMemory(status) }];
  });
  const isBad = ({ status }: ConditionFields): boolean =>
    status === (PROBLEM_WHEN_TRUE.has(type) ? 'True' : 'False');
  // Most namespaces lack some signal and the message is truncated, so gaps that prevent healing come first.
  const bad = rows.filter(isBad).toSorted((a, b) => Number(b.isUrgent) - Number(a.isUrgent));
  const good = rows.filter((row) => !isBad(row) && row.status !== 'Unknown');
  // A policy is verified only once it is in every namespace in which it selects something.
  const open = rows.filter(
    ({ status, reason }) => type === VERIFIED && status === 'Unknown' && reason !== 'NoTargets',
  );
  const active = good.filter(({ reason }) => reason !== 'Paused');
  const shown = (type === 'Ready' ? [active, good, bad, rows] : [bad, open, good, rows]).find(
    (each) => each.length > 0,
  );
  const { status = 'Unknown', reason = 'NotKnownYet' } = shown?.[0] ?? {};
  return {
    type,
    status,
    reason,
    message: shown === bad || shown === open ? joinMessages(shown) : '',
  };
};

const NO_NAMESPACE =
  'no namespace matches `spec.namespaceSelector`: check the labels with `kubectl get namespaces --show-labels`';

const ready = ({ effectiveMode, namespaceStatuses }: ClusterStatusInput): ConditionFields => {
  const type = 'Ready';
  if (namespaceStatuses.length === 0) {
    // The namespaces may be applied later, by something that waits for this policy.
    return { type, status: 'True', reason: 'NoNamespace', message: NO_NAMESPACE };
  }
  const found = merged(type, namespaceStatuses);
  const { workloads, pods } = targetsOf(namespaceStatuses);
  const sum = `mode ${effectiveMode}, ${namespaceStatuses.length} namespaces, ${workloads} workloads, ${pods} pods`;
  return found.status === 'True' ? { ...found, message: sum } : found;
};

const overridden = (namespaceStatuses: readonly NamespaceStatus[]): ConditionFields => {
  const messages = namespaceStatuses
    .filter((namespaceStatus) => namespaceStatus.overridden.length > 0)
    .map((namespaceStatus) => ({
      ...namespaceStatus,
      message: namesText(namespaceStatus.overridden),
    }));
  const holds = messages.length > 0;
  return {
    type: 'Overridden',
    status: holds ? 'True' : 'False',
    reason: holds ? 'OwnPolicy' : 'NoOwnPolicy',
    message: holds
      ? `overridden by HealingPolicies in these namespaces: ${joinMessages(messages)}`
      : '',
  };
};

/** No HealingPolicy has it: a tenant must neither learn of other namespaces, nor see any effect of a forger. */
const unheardConditions = ({ unheard = [] }: ClusterStatusInput): readonly ConditionFields[] => {
  if (unheard.length === 0) return [];
  const message = `${unheardText(unheard)} ${UNHEARD_ADVICE}`;
  return [{ type: SOURCES_UNHEARD, status: 'True', reason: 'SourceNotTrusted', message }];
};

const conditionsOf = (input: ClusterStatusInput): readonly Condition[] => {
  const { policy, namespaceStatuses, nowMs } = input;
  const types = namespaceStatuses.flatMap(
    ({ status }) => status.conditions?.map(({ type }) => type) ?? [],
  );
  const others = [...new Set(types)]
    .filter((type) => type !== 'Ready')
    .map((type) => merged(type, namespaceStatuses));
  const all = [ready(input), ...others, ...unheardConditions(input), overridden(namespaceStatuses)];
  return all.map((condition) => {
    const before = policy.status?.conditions?.find(({ type }) => type === condition.type);
    const isSame = before?.status === condition.status;
    return {
      ...condition,
      message: condition.message.slice(0, 1024),
      observedGeneration: policy.metadata.generation,
      lastTransitionTime: isSame ? before.lastTransitionTime : timeText(nowMs),
    };
  });
};

/** States of a trigger, in order of precedence. */
const STATES = ['Firing', 'Inactive', 'Unknown'] as const;

const triggerOf = ({ policy, namespaceStatuses, nowMs }: ClusterStatusInput, name: string) => {
  const rows = namespaceStatuses.flatMap(({ namespace, status }) => {
    const found = status.triggers?.find((each) => each.name === name);
    return found === undefined ? [] : [{ ...found, namespace }];
  });
  const state = STATES.find((each) => rows.some((row) => row.state === each)) ?? 'Unknown';
  const before = policy.status?.triggers?.find((each) => each.name === name);
  const since =
    before?.state === state && before.since !== undefined ? before.since : timeText(nowMs);
  const same = rows.filter((row) => row.state === state);
  const message =
    state === 'Firing' ? joinMessages(same) : (same[0]?.message ?? 'no telemetry yet');
  return { name, state, since, message };
};

/** Adds up the counters of several statuses. */
const summed = <K extends string>(
  names: readonly K[],
  rows: readonly (Readonly<Record<K, number>> | undefined)[],
): Record<K, number> =>
  Object.fromEntries(
    names.map((name) => [name, rows.reduce((sum, row) => sum + (row?.[name] ?? 0), 0)]),
  ) as Record<K, number>;

const targetsOf = (namespaceStatuses: readonly NamespaceStatus[]) =>
  summed(
    ['workloads', 'pods', 'healthy', 'protected'],
    namespaceStatuses.map(({ status }) => status.targets),
  );

/** The storm of each namespace must be stored, because no other object records when it ended. */
const stormsOf = ({ policy, namespaceStatuses, nowMs }: ClusterStatusInput) => {
  const cooldownMs = durationMs(policy.spec.safety.storm.cooldown);
  const endMs = ({ until }: { readonly until?: string | undefined }): number =>
    until === undefined ? Number.POSITIVE_INFINITY : Date.parse(until);
  return namespaceStatuses
    .flatMap(({ namespace, status: { storm } }) => (storm ? [{ namespace, ...storm }] : []))
    .filter((storm) => nowMs - endMs(storm) < cooldownMs)
    .toSorted((a, b) => Number(endMs(a) < endMs(b)) - Number(endMs(a) > endMs(b)))
    .slice(0, MAX_STORMS);
};

/** Computes the status of a ClusterHealingPolicy. */
export const clusterPolicyStatus = (input: ClusterStatusInput): ClusterPolicyStatus => {
  const { policy, effectiveMode, namespaceStatuses } = input;
  const storms = stormsOf(input);
  // The clock is the same in every namespace.
  const windows = namespaceStatuses[0]?.status.windows;
  const lastAction = namespaceStatuses
    .flatMap(({ namespace, status }) =>
      status.lastAction === undefined ? [] : [{ ...status.lastAction, namespace }],
    )
    .toSorted((a, b) => Date.parse(a.time) - Date.parse(b.time))
    .at(-1);
  return {
    observedGeneration: policy.metadata.generation,
    effectiveMode,
    conditions: withinLimit(withStalled(conditionsOf(input))),
    namespaces: namespaceStatuses.length,
    namespacesMissingMemory: namespaceStatuses.filter(({ status }) => missesMemory(status)).length,
    targets: targetsOf(namespaceStatuses),
    triggers: policy.spec.triggers.map(({ name }) => triggerOf(input, name)),
    ...(windows === undefined ? {} : { windows }),
    ...(storms.length === 0 ? {} : { storms }),
    ...(lastAction === undefined ? {} : { lastAction }),
    counts: summed(
      ['planned', 'executed', 'effective', 'ineffective', 'blocked'],
      namespaceStatuses.map(({ status }) => status.counts),
    ),
  };
};
