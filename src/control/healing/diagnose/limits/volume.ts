// SPDX-License-Identifier: Apache-2.0
/** Builds the advice to expand a PersistentVolumeClaim that is full or filling up. */

import type { ReachedLimit } from '../../../../api/reached-limit.ts';
import { hasOrdinals } from '../../../../base/domain/cluster/workload-kinds.ts';
import { parseQuantity } from '../../../../base/domain/text/quantity-text.ts';
import { controllerOf } from '../../../../kubernetes/objects/pod-facts.ts';
import { textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { editorOf, reachedLimit } from './edit.ts';

const GIB = 2 ** 30;
const GROWTH_FACTOR = 1.5;
/** The annotation with the ceiling of pvc-autoresizer, which expands the claim by itself up to there. */
const AUTORESIZER = 'resize.topolvm.io/storage_limit';

/** Returns `undefined` if the claim has no volume yet, is already being expanded, or will be expanded automatically. */
export const volumeLimit = (claim: unknown, isFull = false): ReachedLimit | undefined => {
  const current = textAt(claim, 'spec', 'resources', 'requests', 'storage');
  const requested = parseQuantity(current) ?? 0;
  const capacity = parseQuantity(textAt(claim, 'status', 'capacity', 'storage')) ?? 0;
  const autoresizerCeiling =
    parseQuantity(textAt(claim, 'metadata', 'annotations', AUTORESIZER)) ?? 0;
  if (capacity === 0 || Math.max(requested, autoresizerCeiling) > capacity) return undefined;

  const proposed = `${Math.ceil((GROWTH_FACTOR * capacity) / GIB)}Gi`;
  const name = textAt(claim, 'metadata', 'name');
  const namespace = textAt(claim, 'metadata', 'namespace');
  return reachedLimit(
    { kind: 'PersistentVolumeClaim', name, namespace },
    // A StatefulSet may own its claims, but never writes their size again. So it would not undo the edit, as other
    // owners may.
    hasOrdinals(controllerOf(claim)?.kind) ? undefined : editorOf(claim, 'resources'),
    {
      type: 'Volume',
      field: 'spec.resources.requests.storage',
      observed: isFull ? 'its volume is full' : 'its volume is filling up',
      note: 'that needs a StorageClass with `allowVolumeExpansion`, and cannot be undone',
      current,
      proposed,
    },
    { type: 'merge', body: { spec: { resources: { requests: { storage: proposed } } } } },
  );
};
