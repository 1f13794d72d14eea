// SPDX-License-Identifier: Apache-2.0
/**
 * A storm is many pods that newly go wrong together. What has been broken for long is the normal state of the
 * namespace, so every storm has an end, even if nothing recovers.
 */
import type { HealingPolicy } from '../../api/healing-policy.ts';
import type { CountOrPercent } from '../../api/scalars.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { isAbove } from './healthy-floor.ts';
import { nameList } from './object-names.ts';

/** How long an unhealthy pod counts, and one on a lost node, whose replacement is likely to find no capacity. */
const COUNTS_MS = { pod: 600_000, lostNode: 3_600_000 } as const;
/** Pods that keep losing their readiness always look new, and missing ones have no age. This limits both. */
const LONGEST_STORM_MS = 3_600_000;

/** An unhealthy replica whose cause may be shared with others. */
export interface FailedReplica {
  /** For messages: `pod web-1`. */
  readonly text: string;
  /** `null`: not known. */
  readonly sinceMs: UnixMs | null;
  readonly isNodeLost: boolean;
  /** Its workload is new, and it has not been Ready yet. */
  readonly isFirstStart: boolean;
}

/** Replicas of all workloads that a policy targets. */
export interface Population {
  readonly total: number;
  readonly healthy: number;
  /** The unhealthy ones, except those with a cause of their own, such as an OOM kill. */
  readonly failed: readonly FailedReplica[];
}

/** Begin and end of the present or last storm of a policy; `endedAtMs` is `null` while it lasts. */
export interface Storm {
  readonly sinceMs: UnixMs;
  readonly endedAtMs: UnixMs | null;
}

/** A storm that blocks actions now. */
export interface ActiveStorm {
  /** Names its pods. */
  readonly message: string;
  /** When it is over if no pod recovers and no other fails. */
  readonly endsAtMs: UnixMs;
}

/** One pod of two is a large share, but not many. A count is taken as it is. */
const areMany = (count: number, total: number, limit: CountOrPercent): boolean =>
  isAbove(count, total, limit) && (count > 1 || !String(limit).endsWith('%'));

/** Returns when an unhealthy replica stops being new. */
export const countsUntilMs = ({ sinceMs, isNodeLost }: FailedReplica): UnixMs =>
  (sinceMs ?? Number.POSITIVE_INFINITY) + (isNodeLost ? COUNTS_MS.lostNode : COUNTS_MS.pod);

/** Reads the storm that the policy's status remembers. */
const storedStorm = ({ status }: HealingPolicy): Storm | null => {
  const { since, until } = status?.storm ?? {};
  if (since === undefined) return null;
  return { sinceMs: Date.parse(since), endedAtMs: until === undefined ? null : Date.parse(until) };
};

/** When the cooldown after a storm ends. That of a storm which is still stored as lasting begins now at the earliest. */
const cooledAtMs = (policy: HealingPolicy, { endedAtMs }: Storm, nowMs: UnixMs): UnixMs =>
  (endedAtMs ?? nowMs) + durationMs(policy.spec.safety.storm.cooldown);

/** When a storm that is seen now began: one that returns within its cooldown has not ended. */
const beganAtMs = (policy: HealingPolicy, nowMs: UnixMs): UnixMs => {
  const stored = storedStorm(policy);
  return stored !== null && nowMs <= cooledAtMs(policy, stored, nowMs) ? stored.sinceMs : nowMs;
};

/** @param lastMs from then on, only pods on lost nodes count */
const findStorm = (
  policy: HealingPolicy,
  { total, failed }: Population,
  { nowMs, lastMs }: { readonly nowMs: UnixMs; readonly lastMs: UnixMs },
): ActiveStorm | null => {
  const { unhealthyAbove } = policy.spec.safety.storm;
  const recent = failed
    .map((each) => ({
      text: each.text,
      untilMs: Math.min(countsUntilMs(each), each.isNodeLost ? Number.POSITIVE_INFINITY : lastMs),
    }))
    .filter(({ untilMs }) => untilMs > nowMs)
    .toSorted((a, b) => b.untilMs - a.untilMs);
  // Long-broken pods are left out of the total too, or they would hide a storm among the others.
  const others = total - failed.length;
  const decisive = recent.find((_, i) => areMany(i + 1, others + i + 1, unhealthyAbove));
  if (decisive === undefined) return null;
  return {
    message: `${recent.length} of ${others + recent.length} pods have recently become unhealthy (${nameList(recent.map(({ text }) => text))}), \`spec.safety.storm.unhealthyAbove\` is ${unhealthyAbove}`,
    endsAtMs: decisive.untilMs,
  };
};

/** Finds the storm that blocks the actions of a policy now; `null`: there is none. */
export const activeStorm = (
  policy: HealingPolicy,
  population: Population,
  nowMs: UnixMs,
): ActiveStorm | null =>
  findStorm(policy, population, { nowMs, lastMs: beganAtMs(policy, nowMs) + LONGEST_STORM_MS });

/** Returns the end of the cooldown that the last storm is in; `null` if there is none. */
export const stormCooldownEndMs = (policy: HealingPolicy, nowMs: UnixMs): UnixMs | null => {
  const stored = storedStorm(policy);
  if (stored === null) return null;
  const endedAtMs = Math.min(stored.endedAtMs ?? nowMs, stored.sinceMs + LONGEST_STORM_MS);
  const endMs = cooledAtMs(policy, { ...stored, endedAtMs }, nowMs);
  return endMs > nowMs ? endMs : null;
};

/**
 * Computes the storm that the policy's status remembers next. One that is too old to block is still remembered as
 * lasting, or it would begin anew.
 * @param population `null`: it tells nothing, which neither begins nor ends a storm
 */
export const nextStorm = (
  policy: HealingPolicy,
  population: Population | null,
  nowMs: UnixMs,
): Storm | null => {
  const stored = storedStorm(policy);
  if (population === null) return stored;
  if (findStorm(policy, population, { nowMs, lastMs: Number.POSITIVE_INFINITY }) !== null)
    return { sinceMs: beganAtMs(policy, nowMs), endedAtMs: null };
  return stored?.endedAtMs === null ? { ...stored, endedAtMs: nowMs } : stored;
};
