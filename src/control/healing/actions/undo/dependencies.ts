// SPDX-License-Identifier: Apache-2.0
/**
 * Checks that the objects which only the previous template refers to still exist. Deploy tools prune them with the
 * release, and the restored pods could then not start.
 */

import { at } from '../../../../kubernetes/objects/raw-json.ts';
import {
  type Reference,
  referenceKey,
  referencesOf,
} from '../../../../kubernetes/objects/template-references.ts';
import type { Place } from '../../../gather/reads.ts';
import { nameList } from '../../../safety/object-names.ts';
import type { Templates } from '../../diagnose/release/undo.ts';
import type { ActionFacts } from '../../execute/action.ts';

/** The kinds that the operator may be permitted to read. Secrets are not among them, whatever RBAC says. */
const RESOURCES: Readonly<Record<string, string>> = {
  ConfigMap: 'configmaps',
  PersistentVolumeClaim: 'persistentvolumeclaims',
  ServiceAccount: 'serviceaccounts',
};
/** Limit of reads for one decision; further objects count as unreadable. */
const MAX_READS = 32;

/** Returns the references that only `to` has. Going back makes nothing worse for objects that both templates need. */
export const onlyOfPrevious = ({ from, to }: Templates): readonly Reference[] => {
  const present = new Set(referencesOf(from).map(referenceKey));
  return referencesOf(to).filter((each) => !present.has(referenceKey(each)));
};

/** Identifies the object of a reference, without the key of its data that the reference may name. */
const objectKey = ({ kind, name }: Reference): string => referenceKey({ kind, name });

/** Returns where to read the objects that only the previous template refers to. */
export const dependencies = (
  needed: readonly Reference[],
  facts: ActionFacts,
): Readonly<Record<string, Place>> => {
  const { namespace } = facts.workload.ref;
  const places = new Map(
    needed.flatMap((each) => {
      const resource = RESOURCES[each.kind];
      if (resource === undefined) return [];
      return [
        [objectKey(each), { group: '', version: 'v1', resource, namespace, name: each.name }],
      ];
    }),
  );
  return Object.fromEntries([...places].slice(0, MAX_READS));
};

const stateOf = (
  reference: Reference,
  facts: ActionFacts,
): 'present' | 'missing' | 'unreadable' => {
  // `undefined`: the object was not read, or reading it is forbidden. `null`: it does not exist.
  const object = at(facts.dependencies, objectKey(reference));
  if (object === undefined) return 'unreadable';
  if (object === null || at(object, 'metadata', 'deletionTimestamp') !== undefined)
    return 'missing';
  const { key } = reference;
  const hasKey =
    key === undefined || (at(object, 'data', key) ?? at(object, 'binaryData', key)) !== undefined;
  return hasKey ? 'present' : 'missing';
};

/** Lists the references in a state. `key a of ConfigMap b` is left out if `ConfigMap b` is listed itself. */
const namesOf = (
  state: 'missing' | 'unreadable',
  needed: readonly Reference[],
  facts: ActionFacts,
): string => {
  const matching = needed.filter((each) => stateOf(each, facts) === state);
  const listedReferences = new Set(matching.map(referenceKey));
  const names = matching
    .filter((each) => each.key === undefined || !listedReferences.has(objectKey(each)))
    .map(({ kind, name, key }) => `${key === undefined ? '' : `key ${key} of `}${kind} ${name}`);
  return nameList(names);
};

/** Describes the missing objects, as a clause about the workload; `null` if none is known to be missing. */
export const missingDependencies = (
  needed: readonly Reference[],
  facts: ActionFacts,
): string | null => {
  const names = namesOf('missing', needed, facts);
  return names === ''
    ? null
    : `cannot start pods of its previous template, because this no longer exists: ${names}. Deploy the previous release as a whole, or restore what is missing`;
};

/** Says what a user has to check because the operator cannot; `null`: nothing. */
export const unreadableDependencies = (
  needed: readonly Reference[],
  facts: ActionFacts,
): string | null => {
  const names = namesOf('unreadable', needed, facts);
  return names === ''
    ? null
    : `the previous template needs ${names}, which the operator cannot read: check that it still exists`;
};
