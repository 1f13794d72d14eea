// SPDX-License-Identifier: Apache-2.0
/**
 * Finds holds by the labels and annotations on the suspended objects, which works even if their HealingAction was
 * deleted. A hold is one HealingAction's share in a suspension.
 */
import { listAt } from '../../../kubernetes/objects/raw-json.ts';
import { type ReadPorts, readIfPermitted } from '../../gather/reads.ts';
import { isAmong } from '../../gitops/application.ts';
import { collectionFor, type Hold, holdsOn } from '../../gitops/suspension.ts';

/** The part of the cluster that one installation is responsible for. */
export interface SuspensionScope {
  /** Applications as `NAMESPACE/NAME`. */
  readonly argocdSuspendable?: readonly string[];
  /** Empty or missing: all. */
  readonly watchNamespaces?: readonly string[];
}

/** Holds, and what could not be read. */
export interface FoundHolds {
  readonly holds: readonly Hold[];
  readonly unread: readonly string[];
}

/** Reads the holds on the listed Applications, except those of another installation's namespaces. */
export const readApplicationHolds = async (
  ports: ReadPorts,
  { argocdSuspendable = [], watchNamespaces = [] }: SuspensionScope,
): Promise<FoundHolds> => {
  const holds: Hold[] = [];
  const unread: string[] = [];
  // An entry with a wildcard in its name, such as `argocd/shop-*`, becomes just `argocd`. All Applications of that
  // namespace are then listed, and `isOwn` below drops those that do not match.
  const places = new Set(argocdSuspendable.map((each) => each.replace(/\/.*\*.*/, '')));
  for (const place of places) {
    const [namespace = '', name] = place.split('/');
    const isCoveredByList = name !== undefined && places.has(namespace);
    if (isCoveredByList) continue;
    const read = await readIfPermitted(ports, {
      ...collectionFor('Application'),
      namespace,
      ...(name && { name }),
    });
    if (read.kind === 'unknown') {
      unread.push(read.missing);
      continue;
    }
    const applications = name ? [read.value] : listAt(read.value, 'items');
    holds.push(...applications.flatMap((each) => holdsOn('Application', each)));
  }
  const isOwn = ({ action, object }: Hold): boolean =>
    isAmong(argocdSuspendable, object) &&
    (watchNamespaces.length === 0 || watchNamespaces.includes(action.namespace));
  return { holds: holds.filter(isOwn), unread };
};
