// SPDX-License-Identifier: Apache-2.0
//
// Requests about one object that no fence holds back: the Lease is read and written with them. Whatever is done
// as the leader goes through `cluster-port.ts`.
import { FIELD_MANAGER } from '../../base/domain/cluster/cluster.ts';
import { ApiError } from './api-error.ts';
import {
  apiVersionOf,
  type KubeObject,
  type ObjectName,
  type ObjectState,
  objectPath,
  type ResourceType,
} from './resource.ts';
import type { ApiRequest, Transport } from './transport/transport.ts';

/** How to send a request. */
export type SendOptions = Pick<ApiRequest, 'deadlineMs' | 'priority' | 'signal'>;

/** Reads one object from the store behind the API server, never from a cache. @throws ApiError */
export async function getObject(
  transport: Transport,
  type: ResourceType,
  at: ObjectName,
  options: SendOptions = {},
): Promise<KubeObject> {
  const answer = await transport.request({ ...options, method: 'GET', path: objectPath(type, at) });
  return answer.body as KubeObject;
}

/**
 * Makes an object by PUT to its name, which a right on that name suffices for. Only for kinds that allow it, such as
 * Lease. @returns null when there is one already @throws ApiError
 */
export async function putNewObject(
  transport: Transport,
  type: ResourceType,
  object: KubeObject,
  options: SendOptions = {},
): Promise<KubeObject | null> {
  try {
    const answer = await transport.request({
      ...options,
      method: 'PUT',
      path: objectPath(type, object.metadata),
      query: { fieldManager: FIELD_MANAGER },
      body: { apiVersion: apiVersionOf(type), kind: type.kind, ...object },
    });
    return answer.body as KubeObject;
  } catch (error) {
    if (lacksVersion(error)) return null;
    throw error;
  }
}

/** An update must name the version that it follows; what is made has none (apiserver: registry/store.go). */
const lacksVersion = (error: unknown): boolean =>
  error instanceof ApiError &&
  error.code === 422 &&
  error.causes.some(({ field }) => field === 'metadata.resourceVersion');

/** Changes an object by merge patch, guarded by uid and resourceVersion (409). @throws ApiError */
export async function mergePatch(
  transport: Transport,
  target: { readonly type: ResourceType; readonly state: ObjectState },
  change: {
    readonly metadata?: Readonly<Record<string, unknown>>;
    readonly [field: string]: unknown;
  },
  options: SendOptions = {},
): Promise<KubeObject> {
  const { type, state } = target;
  const { uid, resourceVersion } = state;
  const answer = await transport.request({
    ...options,
    method: 'PATCH',
    path: objectPath(type, state),
    query: { fieldManager: FIELD_MANAGER },
    contentType: 'application/merge-patch+json',
    body: { ...change, metadata: { ...change.metadata, uid, resourceVersion } },
  });
  return answer.body as KubeObject;
}
