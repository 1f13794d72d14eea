// SPDX-License-Identifier: Apache-2.0
import type {
  ApiReply,
  ClusterPort,
  ApiRequest as PortRequest,
} from '../../base/domain/cluster/cluster.ts';
import { FIELD_MANAGER } from '../../base/domain/cluster/cluster.ts';
import { refusalCause, withoutQuotedValues } from '../../base/domain/cluster/refusal-cause.ts';
import type { Unread } from '../../base/domain/runtime/unread.ts';
import { ApiError, apiErrorFromStatus } from './api-error.ts';
import {
  collectionPath,
  groupPath,
  type KubeObject,
  objectPath,
  type ResourceType,
} from './resource.ts';
import type { ApiRequest, Method, Transport } from './transport/transport.ts';
import { readPages } from './watch/list.ts';
import type { Guard } from './write-guard.ts';

const METHODS: Readonly<Record<PortRequest['verb'], Method>> = {
  get: 'GET',
  list: 'GET',
  create: 'POST',
  patch: 'PATCH',
  delete: 'DELETE',
};

const PATCH_TYPES = {
  merge: 'application/merge-patch+json',
  json: 'application/json-patch+json',
} as const;

/** Reads need no fence: they change nothing. */
const isRead = (request: PortRequest): boolean => request.verb === 'get' || request.verb === 'list';

function pathOf(request: PortRequest): string {
  if (request.resource === '') return groupPath(request.group, request.version);
  const type: ResourceType = {
    group: request.group,
    version: request.version,
    resource: request.resource,
    kind: '',
    namespaced: request.namespace !== undefined,
  };
  if (request.name === undefined) return collectionPath(type, request.namespace);
  return objectPath(
    type,
    { namespace: request.namespace, name: request.name },
    request.subresource,
  );
}

function bodyOf(request: PortRequest): unknown {
  if (request.verb !== 'delete' || request.dryRun !== true) return request.body;
  return { apiVersion: 'v1', kind: 'DeleteOptions', ...(request.body ?? {}), dryRun: ['All'] };
}

function callOf(request: PortRequest, guard: Guard): ApiRequest {
  const read = isRead(request);
  return {
    method: METHODS[request.verb],
    path: pathOf(request),
    query: {
      dryRun: request.dryRun === true && request.verb !== 'delete' ? 'All' : undefined,
      fieldManager:
        request.verb === 'create' || request.verb === 'patch' ? FIELD_MANAGER : undefined,
      labelSelector: request.labelSelector,
      fieldSelector: request.fieldSelector,
    },
    contentType: request.patchType === undefined ? undefined : PATCH_TYPES[request.patchType],
    body: bodyOf(request),
    // An effect is judged again before it is sent again.
    retries: read ? undefined : 0,
    deadlineMs: read ? undefined : guard.writeDeadlineMs,
    beforeSend: read ? undefined : () => guard.check(request),
    priority: read ? 'normal' : 'critical',
  };
}

function replyOf(error: ApiError, request: PortRequest): ApiReply {
  const { code, reason, retryAfterMs } = error;
  const read = isRead(request);
  const message =
    request.isConfidential && code > 0 ? withoutQuotedValues(error.message) : error.message;
  if (error.sent === 'no') return { kind: 'notSent', message: `${reason}: ${message}` };
  const isCertain = error.outcome === 'refused' || refusalCause(code, message) !== null;
  if (code === 0 || (!read && !isCertain)) {
    return { kind: 'unknown', message: `${reason}: ${message}` };
  }
  return { kind: 'refused', status: code, reason, message, retryAfterMs };
}

/** An eviction that two budgets forbid is answered with 201 and a `Status` that says Failure. */
function isFailure(body: unknown): boolean {
  if (typeof body !== 'object' || body === null) return false;
  const { kind, status } = body as Readonly<Record<string, unknown>>;
  return kind === 'Status' && status === 'Failure';
}

/** Drops what nobody reads of an object of a list, before the next page is asked for. */
export type Trim = (
  collection: Pick<PortRequest, 'group' | 'resource'>,
  object: KubeObject,
) => KubeObject;

/** Sends a list in pages, and answers as if it had come in one. */
async function sendList(
  transport: Transport,
  call: ApiRequest,
  keep: (object: KubeObject) => KubeObject,
): Promise<ApiReply> {
  const { path, query, unread, priority, signal } = call;
  const items: KubeObject[] = [];
  const place = { path, query, unread };
  const { answer, version } = await readPages(transport, place, {
    priority,
    signal,
    onPage: (page) => {
      for (const item of page) items.push(keep(item));
    },
    restarted: () => {
      items.length = 0;
    },
  });
  const body = { ...(answer.body as object), metadata: { resourceVersion: version }, items };
  return { kind: 'ok', status: answer.status, body };
}

/**
 * Sends the requests of decisions and effects over a transport. Every write is fenced by `guard` right
 * before its bytes leave, has the guard's deadline, and is sent once.
 * @param bulkOf names what need not be parsed of the objects of a list
 */
export function createClusterPort(
  transport: Transport,
  guard: Guard,
  trim: Trim = (_, object) => object,
  bulkOf: (collection: Parameters<Trim>[0]) => Unread = () => ({}),
): ClusterPort {
  const list = (request: PortRequest, call: ApiRequest): Promise<ApiReply> => {
    if (request.isWhole === true) return sendList(transport, call, (object) => object);
    const lean = { ...call, unread: { items: bulkOf(request) } };
    return sendList(transport, lean, (object) => trim(request, object));
  };
  return {
    send: async (request, signal) => {
      const read = isRead(request);
      const signals = [signal, read ? undefined : guard.signal].filter(
        (each) => each !== undefined,
      );
      try {
        const call = { ...callOf(request, guard), signal: AbortSignal.any(signals) };
        if (request.verb === 'list') return await list(request, call);
        const answer = await transport.request(call);
        // Without a code in it the outcome is unknown, as after a 500.
        if (isFailure(answer.body)) return replyOf(apiErrorFromStatus(answer.body, 500), request);
        return { kind: 'ok', status: answer.status, body: answer.body };
      } catch (error) {
        if (error instanceof ApiError) return replyOf(error, request);
        return { kind: 'notSent', message: error instanceof Error ? error.message : String(error) };
      }
    },
  };
}
