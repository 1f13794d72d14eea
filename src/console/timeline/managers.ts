// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { at, listAt, textAt, timeAt } from '../../kubernetes/objects/raw-json.ts';

/** The API server writes whole seconds, and controllers act a moment later. */
export const NEAR_MS = 5_000;

/** `kubectl-client-side-apply` becomes `kubectl apply`. */
export const managerName = (manager = ''): string =>
  manager.replace(/^kubectl-(client-side-)?/, 'kubectl ');

/**
 * Finds who changed a field of an object at a time, as `metadata.managedFields` has it: the program, such as
 * `kubectl-edit` or `argocd-controller`. Each manager has only its last change there.
 * @param isLast true for the last change of the field: one by the subresource `scale` has no time there
 * @returns empty: nobody is known
 */
export const changedBy = (
  object: KubeObject,
  {
    field,
    atMs,
    isLast,
  }: { readonly field: string; readonly atMs: UnixMs; readonly isLast: boolean },
): string => {
  const found = listAt(object, 'metadata', 'managedFields').find((entry) => {
    const time = timeAt(entry, 'time');
    return (
      at(entry, 'fieldsV1', 'f:spec', `f:${field}`) !== undefined &&
      (time === null ? isLast : Math.abs(time - atMs) <= NEAR_MS)
    );
  });
  return managerName(textAt(found, 'manager'));
};
