// SPDX-License-Identifier: Apache-2.0
import type { ReachedLimit } from '../../../../api/reached-limit.ts';
import { hasOrdinals } from '../../../../base/domain/cluster/workload-kinds.ts';
import { parseQuantity } from '../../../../base/domain/text/quantity-text.ts';
import { controllerOf } from '../../../../kubernetes/objects/pod-facts.ts';
import { textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { editorOf, reachedLimit } from './edit.ts';

const GIB = 2 ** 30;
/** The ceiling of pvc-autoresizer, which expands the claim by itself up to there. */
const AUTORESIZER = 'resize.topolvm.io/storage_limit';

/** Proposes half as much again; nothing while the claim is being expanded, or will be. */
export const volumeLimit = (claim: unknown, isFull = false): ReachedLimit | undefined => {
  const current = textAt(claim, 'spec', 'resources', 'requests', 'storage');
  const [requested = 0, capacity = 0, automatic = 0] = [
    current,
    textAt(claim, 'status', 'capacity', 'storage'),
    textAt(claim, 'metadata', 'annotations', AUTORESIZER),
  ].map((text) => parseQuantity(text) ?? 0);
  if (capacity === 0 || Math.max(requested, automatic) > capacity) return undefined;
  const proposed = `${Math.ceil((1.5 * capacity) / GIB)}Gi`;
  const [name, namespace] = [
    textAt(claim, 'metadata', 'name'),
    textAt(claim, 'metadata', 'namespace'),
  ];
  return reachedLimit(
    { kind: 'PersistentVolumeClaim', name, namespace },
    // A StatefulSet may own its claims, but never writes their size again.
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
