// SPDX-License-Identifier: Apache-2.0
/** Reads the difference of a revert from the operator's Secret. The open query routes do not know who asks, so they lack it. */
import type { ObjectDifference } from '../base/domain/actions/revert.ts';
import { textsAt } from '../kubernetes/objects/raw-json.ts';
import { type Cluster, isAllowed } from './cluster.ts';
import { installationOf } from './doctor/installation.ts';
import { KINDS } from './kinds.ts';

/** @throws ApiError */
export const readDifference = async (
  cluster: Cluster,
  operator: string,
  action: { readonly namespace: string; readonly name: string },
): Promise<
  | { readonly page: { readonly objects: readonly ObjectDifference[] } }
  | { readonly problem: string }
> => {
  const { leaseName, revertSecret } = await installationOf({ cluster, operator });
  const secret = { namespace: operator, name: revertSecret || `${leaseName}-revert` };
  if (!(await isAllowed(cluster, { verb: 'get', type: KINDS.secrets, ...secret })))
    return {
      problem: `you may not read Secret ${operator}/${secret.name}, which has the values; the shared console shows them to everyone who may read the changed objects`,
    };
  // Loaded only here, so that the other commands start quickly.
  const { storedEntry } = await import('../control/healing/actions/undo/revert/value-store.ts');
  const { differencesOf } = await import('../control/healing/actions/undo/revert/difference.ts');
  const entry = storedEntry(textsAt(await cluster.get(KINDS.secrets, secret), 'data'), action);
  if (entry === undefined)
    return {
      problem: `Secret ${operator}/${secret.name} has no values for ${action.namespace}/${action.name}: only a revert has any, for up to a day after it has ended`,
    };
  const objects = await differencesOf(entry.edits, ({ namespace, name, ...type }) =>
    isAllowed(cluster, { verb: 'get', type, namespace, name }),
  );
  return { page: { objects } };
};
