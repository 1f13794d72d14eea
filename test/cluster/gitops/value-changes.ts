// SPDX-License-Identifier: Apache-2.0
import { at } from '../../../src/kubernetes/objects/raw-json.ts';
import type { AuditEvent } from '../../rig/control-plane/audit.ts';

/** Names a field of `spec`. */
export interface FieldPlace {
  readonly resource: string;
  readonly namespace: string;
  readonly name: string;
  readonly field: string;
}

/** Lists who changed a field to what, from the object's creation on. A fight shows as a long list. */
export const valueChanges = (
  audit: readonly AuditEvent[],
  { resource, namespace, name, field }: FieldPlace,
): readonly (readonly [user: string, value: unknown])[] =>
  audit
    .filter(
      ({ objectRef, responseStatus, requestURI }) =>
        objectRef?.resource === resource &&
        objectRef.namespace === namespace &&
        objectRef.name === name &&
        (responseStatus?.code ?? 500) < 300 &&
        !requestURI.includes('dryRun='),
    )
    // Lines are in the order of the answers, which is not always that of the writes.
    .toSorted((one, other) => versionOf(one) - versionOf(other))
    .map(({ user, responseObject }) => {
      const who = user.username.split(':').at(-1) ?? '';
      return [who, at(responseObject, 'spec', field)] as const;
    })
    .filter(([, value], index, all) => index === 0 || all[index - 1]?.[1] !== value);

const versionOf = ({ responseObject }: AuditEvent): number =>
  Number(at(responseObject, 'metadata', 'resourceVersion'));
