// SPDX-License-Identifier: Apache-2.0
/**
 * The status of a ClusterHealingPolicy with shards. Pure. Every field has one writer: each shard writes its own entry
 * of `status.shards`, and the first shard adds the entries up into the other fields.
 */

import {
  type ClusterPolicyStatus,
  MAX_STORMS,
  type ShardPolicyStatus,
  storedStorms,
} from '../../api/cluster-healing-policy.ts';
import { withStalled } from '../../api/conditions.ts';
import type { Condition } from '../../api/scalars.ts';
import type { ShardIdentity } from '../../base/domain/cluster/shards.ts';
import { timeText } from '../../base/domain/runtime/clock.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { type ClusterStatusInput, clusterPolicyStatus } from './cluster-policy-status.ts';
import { withinLimit } from './condition-limit.ts';

/** Messages in an entry are cut to this length, so that the entries of all shards fit into one object. */
const MAX_MESSAGE = 256;

const NO_OWNED_NAMESPACE =
  'no shard owns a namespace that matches `spec.namespaceSelector`. A new or moving namespace gets its owner within a minute; otherwise check its labels, and run `kubectl homeostat doctor`';

const shortened = <T extends { readonly message?: string | undefined }>(rows: readonly T[] = []) =>
  rows.map((row) => ({ ...row, message: (row.message ?? '').slice(0, MAX_MESSAGE) }));

/** A namespace that has left must find its storm when its next owner begins, so the storm stays for its cooldown. */
const stormsOfLeft = (input: ClusterStatusInput, { name, all }: ShardIdentity) => {
  const { policy, namespaceStatuses, nowMs } = input;
  const { shards = [], storms = [] } = policy.status ?? {};
  const isFirst = name === all[0];
  // Until the first shard reports, `storms` is as an operator without shards left it.
  const unsharded = shards.some((entry) => entry.name === name) ? [] : [{ name: '', storms }];
  const inherited = [...unsharded, ...shards]
    .filter((entry) => entry.name === name || (isFirst && !all.includes(entry.name)))
    .flatMap((entry) => entry.storms ?? []);
  const here = new Set(namespaceStatuses.map(({ namespace }) => namespace));
  const cooldownMs = durationMs(policy.spec.safety.storm.cooldown);
  return [...new Map(inherited.map((storm) => [storm.namespace, storm])).values()]
    .filter(({ namespace }) => !here.has(namespace))
    .map((storm) => ({ ...storm, until: storm.until ?? timeText(nowMs) }))
    .filter(({ until }) => nowMs - Date.parse(until) < cooldownMs);
};

const ownEntry = (input: ClusterStatusInput, shard: ShardIdentity): ShardPolicyStatus => {
  const before = input.policy.status?.shards?.find(({ name }) => name === shard.name);
  const policy = { ...input.policy, status: before ?? {} };
  const {
    storms: own = [],
    effectiveMode: _,
    ...status
  } = clusterPolicyStatus({ ...input, policy });
  const storms = [...own, ...stormsOfLeft(input, shard)].slice(0, MAX_STORMS);
  return {
    name: shard.name,
    ...status,
    conditions: shortened(status.conditions),
    triggers: shortened(status.triggers),
    ...(storms.length === 0 ? {} : { storms }),
  };
};

type Fields = Pick<Condition, 'status' | 'reason' | 'message'>;

const conditionOf = (entry: ShardPolicyStatus | undefined, type: string) =>
  entry?.conditions?.find((each) => each.type === type);

/** A shard that does nothing must not be hidden by the others, which are Ready. */
const readyUnlessFine = (current: readonly ShardPolicyStatus[], all: readonly string[]) => {
  const names = (isMeant: (entry: ShardPolicyStatus | undefined) => boolean): string =>
    all.filter((name) => isMeant(current.find((entry) => entry.name === name))).join(', ');
  const leaderless = names((entry) => conditionOf(entry, 'Ready')?.reason === 'NoLeader');
  if (leaderless !== '') {
    const message = `nothing is healed in the namespaces of shards without a leader: ${leaderless}`;
    return { status: 'False', reason: 'NoLeader', message } satisfies Fields;
  }
  const silent = names((entry) => entry === undefined);
  const message = `these shards have not reported on this version of the policy: ${silent}`;
  return silent === ''
    ? null
    : ({ status: 'Unknown', reason: 'NotKnownYet', message } satisfies Fields);
};

const summary = (
  input: ClusterStatusInput,
  entries: readonly ShardPolicyStatus[],
  all: readonly string[],
): ClusterPolicyStatus => {
  const { policy, effectiveMode, nowMs } = input;
  const current = entries.filter((each) => each.observedGeneration === policy.metadata.generation);
  const working = current.filter(({ namespaces = 0 }) => namespaces > 0);
  // Shards add up as the namespaces of one shard do.
  const sum = clusterPolicyStatus({
    ...input,
    unheard: [],
    namespaceStatuses: working.map((entry) => ({
      namespace: `shard ${entry.name}`,
      status: {
        ...entry,
        conditions: entry.conditions?.filter(({ type }) => type !== 'Overridden') ?? [],
      },
      overridden: [],
    })),
  });
  const total = (field: 'namespaces' | 'namespacesMissingMemory'): number =>
    working.reduce((count, entry) => count + (entry[field] ?? 0), 0);
  const { workloads, pods } = sum.targets ?? {};
  const message = `mode ${effectiveMode}, ${total('namespaces')} namespaces in ${working.length} shards, ${workloads} workloads, ${pods} pods`;
  const replacing = ({ type, status }: Condition): Partial<Fields> | undefined => {
    if (type === 'Ready')
      return (
        readyUnlessFine(current, all) ??
        (status === 'True' ? { message: working.length > 0 ? message : NO_OWNED_NAMESPACE } : {})
      );
    if (type !== 'Overridden') return undefined;
    return working.map((entry) => conditionOf(entry, type)).find((each) => each?.status === 'True');
  };
  const conditions = (sum.conditions ?? []).map((condition) => {
    const next = { ...condition, ...replacing(condition) };
    const before = policy.status?.conditions?.find(({ type }) => type === next.type);
    const isSame = before?.status === next.status;
    return { ...next, lastTransitionTime: isSame ? before.lastTransitionTime : timeText(nowMs) };
  });
  const lastAction = entries
    .flatMap((entry) => entry.lastAction ?? [])
    .toSorted((a, b) => Date.parse(a.time) - Date.parse(b.time))
    .at(-1);
  const storms = storedStorms({ shards: [...entries] }).slice(0, MAX_STORMS);
  return {
    ...sum,
    conditions: withinLimit(withStalled(conditions)),
    namespaces: total('namespaces'),
    namespacesMissingMemory: total('namespacesMissingMemory'),
    ...(lastAction === undefined ? {} : { lastAction }),
    ...(storms.length === 0 ? {} : { storms }),
  };
};

/** Computes the whole status as one shard writes it. @param input has the namespaces of that shard only */
export const shardPolicyStatus = (
  input: ClusterStatusInput,
  shard: ShardIdentity,
): ClusterPolicyStatus => {
  const before = input.policy.status ?? {};
  const isFirst = shard.name === shard.all[0];
  const others = (before.shards ?? []).filter(
    ({ name }) => name !== shard.name && (!isFirst || shard.all.includes(name)),
  );
  const shards = [...others, ownEntry(input, shard)].toSorted((a, b) => (a.name < b.name ? -1 : 1));
  return { ...(isFirst ? summary(input, shards, shard.all) : before), shards };
};
