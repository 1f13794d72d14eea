// SPDX-License-Identifier: Apache-2.0
/** The rules of the platform, which `scan` and the operator share. They are documented in docs/reference/platform.md. Pure. */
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

/** An object gets the first finding that applies, and so does a victim. */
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

/** It outlasts the version of an API and the recreation of the object. */
export const objectKey = ({
  apiVersion,
  kind,
  namespace,
  name,
}: Omit<WorkloadRef, 'uid'>): string =>
  `${apiVersion.replace(/[^/]*$/, '')}${kind}/${namespace}/${name}`;

/** Includes what has not lasted long enough yet. */
export const platformFindings = (view: View): readonly PlatformFinding[] => {
  const all = RULES.flatMap((rule) => rule(view)).sort(
    (a, b) => Number(!!a.note) - Number(!!b.note),
  );
  return [...Map.groupBy(all, ({ object }) => objectKey(object)).values()].flatMap((same) =>
    same.slice(0, 1),
  );
};

export const hasLasted = ({ sinceMs, waitMs }: PlatformFinding, nowMs: number): boolean =>
  sinceMs !== null && nowMs - sinceMs >= waitMs;

/** By the uid of each victim. */
export const causesOfVictims = <Found extends PlatformFinding>(
  findings: readonly Found[],
): ReadonlyMap<string, Found> =>
  new Map(
    findings
      .toReversed()
      .flatMap((each) =>
        (each.victims ?? [])
          .filter(({ isExplained }) => isExplained)
          .map(({ workload }) => [workload.uid, each] as const),
      ),
  );

/** Follows references and backends to the first cause of each finding that has one. In a cycle, one member is the cause. */
export const rootCauses = <Found extends PlatformFinding>(
  findings: readonly Found[],
): ReadonlyMap<Found, Found> => {
  const byName = new Map(findings.map((each) => [objectText(each.object), each]));
  const byVictim = causesOfVictims(findings);
  const causes = new Map<Found, Found>();
  const rootOf = (finding: Found): Found => {
    let root = finding;
    for (let next = causes.get(root); next; next = causes.get(root)) root = next;
    return root;
  };
  for (const each of findings) {
    const { needs = [], backends = [] } = each;
    const cause = [
      ...needs.map((to) => byName.get(objectText(to))),
      ...backends.map(({ uid }) => byVictim.get(uid)),
    ].find((other) => other && rootOf(other) !== each);
    if (cause) causes.set(each, rootOf(cause));
  }
  return new Map([...causes.keys()].map((each) => [each, rootOf(each)]));
};
