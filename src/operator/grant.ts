// SPDX-License-Identifier: Apache-2.0
import type { RbacRule } from '../control/healing/execute/action.ts';

/** A rule with its reason. */
export interface Grant extends RbacRule {
  /** Objects that it is limited to; absent: all. */
  readonly resourceNames?: readonly string[];
  /** The call that needs it, for whoever reviews the roles. */
  readonly why: string;
}

/** The order in which people read verbs. */
const VERBS = ['get', 'list', 'watch', 'create', 'update', 'patch', 'delete'];

/** Makes one rule of each resource, with every verb and every reason, sorted by group and resource. */
export const merged = (grants: readonly Grant[]): readonly Grant[] => {
  const rows = grants.flatMap(({ apiGroups, resources, ...rest }) =>
    apiGroups.flatMap((group) => resources.map((resource) => ({ group, resource, ...rest }))),
  );
  const byResource = Map.groupBy(rows, ({ group, resource, resourceNames = [] }) =>
    [group, resource, ...resourceNames].join(' '),
  );
  return [...byResource]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([, same]) => {
      const { group, resource, resourceNames } = same[0] as (typeof same)[number];
      const verbs = new Set(same.flatMap((row) => row.verbs));
      return {
        apiGroups: [group],
        resources: [resource],
        ...(resourceNames === undefined ? {} : { resourceNames }),
        verbs: [...verbs].toSorted((a, b) => VERBS.indexOf(a) - VERBS.indexOf(b)),
        why: [...new Set(same.map(({ why }) => why))].join(' '),
      };
    });
};
