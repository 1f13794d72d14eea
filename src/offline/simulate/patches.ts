// SPDX-License-Identifier: Apache-2.0
/** JSON patches as the API server applies them. */

import { applyPatch, type Operation, Pointer } from 'rfc6902';
import type { ApiRequest } from '../../base/domain/cluster/cluster.ts';
import { isRecord } from '../../base/domain/runtime/json.ts';
import { type Answer, refuse } from './answers.ts';
import { type Preconditions, preconditionsHold } from './preconditions.ts';

type Json = Record<string, unknown>;

/**
 * Applies a merge patch (RFC 7396) to a copy. Not by `json-merge-patch` 1.0.2, which silently drops a label named
 * `prototype` or `constructor` and every key after it.
 */
export const mergePatch = (target: unknown, patch: unknown): unknown => {
  if (!isRecord(patch)) return patch;
  const result: Json = isRecord(target) ? { ...target } : {};
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete result[key];
    else if (value !== undefined) result[key] = mergePatch(result[key], value);
  }
  return result;
};

/** To the API server, what is missing equals null, and can be replaced. */
const leniently = (object: unknown, operation: Operation): Operation[] => {
  const { parent, value } = Pointer.fromJSON(operation.path).evaluate(object);
  if (value !== undefined || !isRecord(parent)) return [operation];
  if (operation.op === 'test' && operation.value === null) return [];
  return [operation.op === 'replace' ? { ...operation, op: 'add' } : operation];
};

/** Applies a JSON patch (RFC 6902) to a copy. */
const jsonPatch = <T>(target: T, operations: readonly Operation[]): T | Answer => {
  const result = structuredClone(target);
  for (const operation of operations) {
    const [error] = applyPatch(result, leniently(result, operation));
    if (error) return refuse(422, 'Invalid', `${operation.op}: ${operation.path}`);
  }
  // The API server stores no empty map, which a later `test` for null relies on.
  const { metadata } = Object(result);
  if (isRecord(metadata?.annotations) && Object.keys(metadata.annotations).length === 0)
    delete metadata.annotations;
  return result;
};

/** The whole object after a patch, or why it does not apply. */
export const appliedPatch = <T extends { readonly metadata: Required<Preconditions> }>(
  present: T,
  { body, patchType }: ApiRequest,
): T | Answer => {
  if (patchType === 'json') return jsonPatch(present, body as readonly Operation[]);
  const { uid, resourceVersion } = (body as { metadata?: Preconditions }).metadata ?? {};
  const wanted = { ...(uid && { uid }), ...(resourceVersion && { resourceVersion }) };
  return preconditionsHold(wanted, present)
    ? (mergePatch(present, body) as T)
    : refuse(409, 'Conflict', 'the object has been modified');
};
