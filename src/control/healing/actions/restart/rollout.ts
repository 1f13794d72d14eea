// SPDX-License-Identifier: Apache-2.0

import { at } from '../../../../kubernetes/objects/raw-json.ts';
import type { ActionFacts } from '../../execute/action.ts';

/** Says why the restart of a pod of an Argo Rollout needs approval. */
export const argoNotAllowed = ({ workload, policyParams }: ActionFacts): string | null =>
  workload.argo === undefined || at(policyParams, 'argoRollouts') === 'Allow'
    ? null
    : `${workload.ref.name} is an Argo Rollout, and the step does not set \`restart.argoRollouts: Allow\``;
