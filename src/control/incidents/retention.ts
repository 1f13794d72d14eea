// SPDX-License-Identifier: Apache-2.0
/**
 * Decides which finished HealingActions and closed Incidents may be deleted. Pure.
 *
 * Limits are counted from these objects, so none is deleted while it is within the longest window of any policy in its
 * namespace: that would refund budget, close a breaker or forget a recurrence. Beyond that window, the history limits
 * and `ttl` of its policy decide. Their number is therefore bounded by the sum of all history limits plus the objects
 * within the longest window.
 */
import type { HealingAction } from '../../api/healing-action.ts';
import type { HealingPolicy } from '../../api/healing-policy.ts';
import type { Incident, Violation } from '../../api/incident.ts';
import { lookBackMs } from '../../api/limits.ts';
import { policyUidOf } from '../../api/policy-ref.ts';
import type { ObjectMeta } from '../../api/scalars.ts';
import type { ApiRequest } from '../../base/domain/cluster/cluster.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { isOpen, isSuspending, phaseOf } from '../../kubernetes/objects/healing-action.ts';

/** An object that may be deleted, in exactly the version that was evaluated. */
export type Expired = Pick<ObjectMeta, 'namespace' | 'name' | 'uid' | 'resourceVersion'>;

/** Everything that expiry is computed from. */
export interface ExpiryInput {
  readonly nowMs: UnixMs;
  /** Every policy of the namespace. The list must be complete. */
  readonly policies: readonly HealingPolicy[];
  readonly records: readonly HealingAction[];
  readonly incidents: readonly Incident[];
}

/** What may be deleted. */
export interface ExpiredObjects {
  readonly records: readonly Expired[];
  readonly incidents: readonly Expired[];
}

/** How long the objects of a deleted policy are kept: the default of `history.ttl`. */
const ORPHAN_TTL_MS = durationMs('168h');
/** Extends every window slightly, to allow for clock skew between writers and readers. */
const SLACK_MS = 60_000;

/** Returns the longest window, in ms, over which any policy counts HealingActions. */
export const longestWindowMs = (policies: readonly HealingPolicy[]): number =>
  Math.max(0, ...policies.map(({ spec: { safety } }) => lookBackMs(safety)));

interface Aged {
  readonly meta: ObjectMeta;
  readonly policyUid: string;
  /** Objects that share one history limit: one class of outcome of one policy. */
  readonly group: string;
  readonly endedAtMs: UnixMs;
}

const endMs = (meta: ObjectMeta, text: string | undefined): UnixMs => {
  const ended = Date.parse(text ?? meta.creationTimestamp);
  // An object without a valid time is kept.
  return Number.isNaN(ended) ? Number.POSITIVE_INFINITY : ended;
};

const agedRecord = (record: HealingAction): Aged => {
  const phase = phaseOf(record);
  const isGood = phase === 'Succeeded' || phase === 'Simulated';
  const policyUid = policyUidOf(record);
  return {
    meta: record.metadata,
    policyUid,
    group: `${policyUid}/${isGood ? 'successful' : 'failed'}`,
    endedAtMs: endMs(record.metadata, record.status?.finishedAt),
  };
};

const agedIncident = (incident: Incident): Aged => {
  const policyUid = policyUidOf(incident);
  return {
    meta: incident.metadata,
    policyUid,
    group: `${policyUid}/incidents`,
    endedAtMs: endMs(incident.metadata, incident.status?.closedAt),
  };
};

interface Limits {
  readonly ttlMs: number;
  readonly count: number;
}

const limitsOf = (policy: HealingPolicy | undefined, group: string): Limits => {
  if (policy === undefined) return { ttlMs: ORPHAN_TTL_MS, count: Number.POSITIVE_INFINITY };
  const { successfulActionsLimit, failedActionsLimit, ttl } = policy.spec.history;
  const ttlMs = durationMs(ttl);
  if (group.endsWith('/successful')) return { ttlMs, count: successfulActionsLimit };
  if (group.endsWith('/failed')) return { ttlMs, count: failedActionsLimit };
  return { ttlMs, count: successfulActionsLimit + failedActionsLimit };
};

const reference = ({ namespace, name, uid, resourceVersion }: ObjectMeta): Expired => ({
  namespace,
  name,
  uid,
  resourceVersion,
});

const expiredOf = (
  aged: readonly Aged[],
  policies: ReadonlyMap<string, HealingPolicy>,
  bounds: { readonly nowMs: UnixMs; readonly keepMs: number },
): readonly Expired[] => {
  const groups = Map.groupBy(aged, ({ group }) => group);
  return [...groups].flatMap(([group, members]) => {
    const newestFirst = members.toSorted((a, b) => b.endedAtMs - a.endedAtMs);
    const limits = limitsOf(policies.get(newestFirst[0]?.policyUid ?? ''), group);
    return newestFirst
      .filter(({ endedAtMs }, index) => {
        const ageMs = bounds.nowMs - endedAtMs;
        return ageMs > bounds.keepMs && (index >= limits.count || ageMs > limits.ttlMs);
      })
      .map(({ meta }) => reference(meta));
  });
};

/** Lists the finished HealingActions and closed Incidents that may be deleted. O(n log n). */
export const expire = (input: ExpiryInput): ExpiredObjects => {
  const { nowMs, policies, records, incidents } = input;
  const byUid = new Map(policies.map((policy) => [policy.metadata.uid, policy]));
  const bounds = { nowMs, keepMs: longestWindowMs(policies) + SLACK_MS };
  const isActive = (record: HealingAction): boolean => isOpen(record) || isSuspending(record);
  const ended = records.filter((record) => !isActive(record));
  // An Incident is kept while an active HealingAction refers to it.
  const inUse = new Set(records.filter(isActive).map(({ spec }) => spec.incidentRef.name));
  const closed = incidents.filter(
    ({ metadata, status }) => status?.state === 'Resolved' && !inUse.has(metadata.name),
  );
  return {
    records: expiredOf(ended.map(agedRecord), byUid, bounds),
    incidents: expiredOf(closed.map(agedIncident), byUid, bounds),
  };
};

/** The limit of Incidents about InvariantSpecs in one namespace. Each violation by each workload opens one. */
export const MAX_VIOLATIONS = 1_000;

/**
 * Lists the resolved violations of one namespace that are past their retention. Those of InvariantSpecs are deleted
 * sooner, oldest first, to leave half of {@link MAX_VIOLATIONS} for new ones.
 */
export const expiredViolations = (
  violations: readonly Violation[],
  nowMs: UnixMs,
): readonly Expired[] => {
  const violatesInvariant = ({ spec }: Violation): boolean => 'invariantRef' in spec;
  const closedMs = ({ metadata, status }: Violation): UnixMs => endMs(metadata, status?.closedAt);
  const resolved = violations
    .filter(({ status }) => status?.state === 'Resolved')
    .sort((a, b) => closedMs(a) - closedMs(b));
  const excess = Math.max(0, violations.filter(violatesInvariant).length - MAX_VIOLATIONS / 2);
  const displaced = new Set(resolved.filter(violatesInvariant).slice(0, excess));
  return resolved
    .filter((each) => displaced.has(each) || nowMs - closedMs(each) > ORPHAN_TTL_MS)
    .map(({ metadata }) => reference(metadata));
};

/** Builds the delete request for an expired object, with the evaluated version as its precondition. */
export const deletion = (
  resource:
    | 'healingactions'
    | 'healingapprovals'
    | 'healingproposals'
    | 'incidents'
    | 'quorumgroups'
    | 'releaseverdicts',
  { namespace, name, uid, resourceVersion }: Expired,
): ApiRequest => ({
  verb: 'delete',
  group: 'homeostat.dev',
  version: 'v1alpha1',
  resource,
  namespace,
  name,
  body: {
    apiVersion: 'v1',
    kind: 'DeleteOptions',
    preconditions: { uid, resourceVersion },
  },
});
