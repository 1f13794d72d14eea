// SPDX-License-Identifier: Apache-2.0
/**
 * The rules that find faults of the platform, such as a lost node or a dead webhook. `homeostat scan` and the
 * operator's `PlatformWatch` both call `platformFindings`. Each rule is a pure function of a `View`, and is
 * documented in docs/reference/platform.md.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { objectText } from '../../../../base/domain/evidence/platform.ts';
import { stuckDeletions } from './deletions.ts';
import { deadDns } from './dns.ts';
import { failingNodes } from './failing-nodes.ts';
import type { PlatformFinding, View } from './finding.ts';
import { blockedDrains, lostNodes, unhealthyNodes } from './nodes.ts';
import { failedObjects } from './objects.ts';
import { emptyRoutes } from './routes.ts';
import { deadWebhooks } from './webhooks.ts';

/** In order of precedence: an object gets the first finding that applies, and a victim gets the first cause. */
const RULES = [
  lostNodes,
  failingNodes,
  unhealthyNodes,
  blockedDrains,
  deadDns,
  deadWebhooks,
  stuckDeletions,
  failedObjects,
  emptyRoutes,
];

/** A key that stays the same when the API version changes, or the object is recreated. */
export const objectKey = ({
  apiVersion,
  kind,
  namespace,
  name,
}: Omit<WorkloadRef, 'uid'>): string =>
  `${apiVersion.replace(/[^/]*$/, '')}${kind}/${namespace}/${name}`;

/** Returns one finding for each object, even if it has not lasted long enough yet. */
export const platformFindings = (view: View): readonly PlatformFinding[] => {
  // A finding with a note may be intended, so any other comes first.
  const all = RULES.flatMap((rule) => rule(view)).sort(
    (a, b) => Number(!!a.note) - Number(!!b.note),
  );
  const byObject = Map.groupBy(all, ({ object }) => objectKey(object));
  return [...byObject.values()].flatMap((findings) => findings.slice(0, 1));
};

export const hasLasted = ({ sinceMs, waitMs }: PlatformFinding, nowMs: number): boolean =>
  sinceMs !== null && nowMs - sinceMs >= waitMs;

/** Returns the first finding that explains each victim, by the victim's uid. */
export const causesOfVictims = <T extends PlatformFinding>(
  findings: readonly T[],
): ReadonlyMap<string, T> => {
  const causes = new Map<string, T>();
  // In reverse, so that the first finding overwrites the later ones.
  for (const finding of findings.toReversed())
    for (const { workload, isExplained } of finding.victims ?? [])
      if (isExplained) causes.set(workload.uid, finding);
  return causes;
};

/**
 * Maps each finding that another one causes to its root cause, by following `needs` and `backends`. In a cycle, one
 * member is the cause.
 */
export const rootCauses = <T extends PlatformFinding>(
  findings: readonly T[],
): ReadonlyMap<T, T> => {
  const byName = new Map(findings.map((each) => [objectText(each.object), each]));
  const byVictim = causesOfVictims(findings);
  const causes = new Map<T, T>();
  const rootOf = (finding: T): T => {
    let root = finding;
    for (let next = causes.get(root); next; next = causes.get(root)) root = next;
    return root;
  };
  for (const each of findings) {
    const { needs = [], backends = [] } = each;
    const cause = [
      ...needs.map((to) => byName.get(objectText(to))),
      ...backends.map(({ uid }) => byVictim.get(uid)),
      // A finding that already leads back to this one is skipped, which breaks cycles.
    ].find((other) => other && rootOf(other) !== each);
    if (cause) causes.set(each, rootOf(cause));
  }
  return new Map([...causes.keys()].map((each) => [each, rootOf(each)]));
};
