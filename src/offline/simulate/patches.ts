// SPDX-License-Identifier: Apache-2.0
/** JSON patches as the API server applies them. */

import type { ApiRequest } from '../../base/domain/cluster/cluster.ts';
import { isRecord } from '../../base/domain/runtime/json.ts';
import { type Answer, refuse } from './answers.ts';
import { type Preconditions, preconditionsHold } from './preconditions.ts';

type Json = Record<string, unknown>;

/** Applies a merge patch (RFC 7396) to a copy. */
export const mergePatch = (target: unknown, patch: unknown): unknown => {
  if (!isRecord(patch)) return patch;
  const result: Json = isRecord(target) ? { ...target } : {};
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete result[key];
    else if (value !== undefined) result[key] = mergePatch(result[key], value);
  }
  return result;
};

const unescapeToken = (token: string): string => token.replaceAll('~1', '/').replaceAll('~0', '~');

/** A failed `test` of a JSON patch; the API server answers it with 422. */
class FailedTest extends Error {}

const parentOf = (root: unknown, tokens: readonly string[]): Json =>
  tokens.slice(0, -1).reduce<unknown>((value, token) => {
    if (!isRecord(value) && !Array.isArray(value)) throw new FailedTest('no such path');
    return (value as Json)[token];
  }, root) as Json;

type Operation = { op: string; path: string; value?: unknown };

const apply = (parent: Json, key: string, { op, path, value }: Operation): void => {
  switch (op) {
    case 'test':
      // As the API server does it: what is missing equals null.
      if (JSON.stringify(parent[key] ?? null) !== JSON.stringify(value)) throw new FailedTest(path);
      break;
    case 'remove':
      if (Array.isArray(parent)) parent.splice(Number(key), 1);
      else delete parent[key];
      break;
    case 'add':
      if (Array.isArray(parent)) parent.splice(key === '-' ? parent.length : Number(key), 0, value);
      else parent[key] = value;
      break;
    case 'replace':
      parent[key] = value;
      break;
    default:
      throw new FailedTest(`no operation ${op}`);
  }
};

/** Applies a JSON patch (RFC 6902; add, replace, remove, test) to a copy. */
const jsonPatch = (target: unknown, operations: readonly Operation[]): unknown => {
  const result = structuredClone(target);
  for (const operation of operations) {
    const tokens = operation.path.split('/').slice(1).map(unescapeToken);
    const parent = parentOf(result, tokens);
    if (!isRecord(parent) && !Array.isArray(parent)) throw new FailedTest(operation.path);
    apply(parent, tokens.at(-1) ?? '', operation);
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
  if (patchType === 'json') {
    try {
      return jsonPatch(present, body as readonly Operation[]) as T;
    } catch (error) {
      if (error instanceof FailedTest) return refuse(422, 'Invalid', `test: ${error.message}`);
      throw error;
    }
  }
  const { uid, resourceVersion } = (body as { metadata?: Preconditions }).metadata ?? {};
  const wanted = { ...(uid && { uid }), ...(resourceVersion && { resourceVersion }) };
  return preconditionsHold(wanted, present)
    ? (mergePatch(present, body) as T)
    : refuse(409, 'Conflict', 'the object has been modified');
};
