// SPDX-License-Identifier: Apache-2.0
import type { IncidentDiagnosis } from '../../api/incident-diagnosis.ts';

type Chain = IncidentDiagnosis['chain'];

/** An affected service in the tree below the root cause. */
export interface Branch {
  readonly link: Chain[number];
  readonly parent: string;
  /** For each level from the root down to this one: whether it is the last of its siblings. */
  readonly isLast: readonly boolean[];
}

/** Lists the affected services depth first, each once, even if they call each other in a cycle. */
export const branchesOf = (root: string, chain: Chain): readonly Branch[] => {
  const names = new Set(chain.map(({ name }) => name));
  const left = Map.groupBy(chain, ({ through }) => (names.has(through) ? through : root));
  const below = (parent: string, path: readonly boolean[]): readonly Branch[] => {
    const children = left.get(parent) ?? [];
    left.delete(parent);
    return children.flatMap((link, index) => {
      const isLast = [...path, index === children.length - 1];
      return [{ link, parent, isLast }, ...below(link.name, isLast)];
    });
  };
  return below(root, []);
};
