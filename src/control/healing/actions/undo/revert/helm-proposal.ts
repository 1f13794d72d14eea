// SPDX-License-Identifier: Apache-2.0
/** Hands an undo to the approver's own `helm`, if a release has changed something that Homeostat cannot restore. */

import { MAX_REVERTED, type RevertProposal } from '../../../../../base/domain/actions/revert.ts';
import type { ObjectName, ObservedChange } from '../../../../../base/domain/diagnosis/change.ts';
import { helmRevisionsIn } from '../../../../../base/domain/diagnosis/deploy.ts';
import { keyOf } from '../../../../../kubernetes/cache/changes/reach.ts';

/**
 * Returns the proposal as a request for the plugin, or `undefined` unless Helm's own CLI has made the deploy.
 * @param proposal has no refusal. Its `objects` are those with a known healthy version, and may be none.
 * @param changes all changes of the undone deploys
 * @param unrestorable the changed objects that Homeostat cannot restore
 */
export const throughHelm = (
  proposal: RevertProposal,
  changes: readonly ObservedChange[],
  unrestorable: readonly ObjectName[],
): RevertProposal | undefined => {
  const { origin, fromMs = 0, toMs = 0 } = proposal.deploy ?? {};
  // The plugin looks for the release in this namespace, where another one may have the same name.
  if (
    origin?.kind !== 'Helm' ||
    changes.some(({ object }) => object.namespace !== origin.namespace)
  )
    return undefined;
  const revisions = helmRevisionsIn(changes.filter(({ object }) => object.name === origin.name));
  const others = unrestorable.filter(({ kind }) => kind !== 'Helm');
  return {
    ...proposal,
    helm: {
      release: origin.name,
      badRevision: revisions?.to,
      healthyRevision: revisions?.from,
      healthyBefore: new Date(fromMs).toISOString(),
      deployedAt: new Date(toMs).toISOString(),
      unrestorable: [...new Set(others.map(keyOf))].slice(0, MAX_REVERTED),
    },
  };
};
