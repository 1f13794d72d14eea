// SPDX-License-Identifier: Apache-2.0
import type { Unread } from '../../../base/domain/runtime/unread.ts';
import { ApiError, isExpired, isTooLarge } from '../api-error.ts';
import { collectionPath, type KubeList, type KubeObject, type ResourceType } from '../resource.ts';
import type { ApiRequest, ApiResponse, Transport } from '../transport/transport.ts';

/** Most objects of a page: one big answer would stall the event loop (client-go tools/pager). */
export const PAGE_SIZE = 500;

/** Lists that may expire between two pages before that is told. */
const MAX_EXPIRED = 3;
/** What is left of a page that was longer than the transport takes. */
const SHRINK = 1 / 4;

/** What to list. */
export interface ListQuery {
  readonly type: ResourceType;
  /** Absent: all namespaces. */
  readonly namespace?: string | undefined;
  readonly labelSelector?: string | undefined;
  readonly fieldSelector?: string | undefined;
  /** Members of the objects that are left out. */
  readonly unread?: Unread | undefined;
}

/** How to list. */
export interface ListOptions
  extends Pick<ApiRequest, 'deadlineMs' | 'priority' | 'signal' | 'waitsForLogin'> {
  /** Runs on each page before the next is asked for; items of the answer are dropped when it returns. */
  readonly onPage: (items: readonly KubeObject[]) => void;
  /** Tells the caller to forget what it got: the list begins anew. */
  readonly restarted?: (() => void) | undefined;
}

/** A nil slice of Go comes as null; anything else that is no array is no list. */
function listOf(body: unknown): KubeList {
  const { metadata, items } = (body ?? {}) as {
    readonly metadata?: KubeList['metadata'];
    readonly items?: KubeList['items'] | null;
  };
  if (!Array.isArray(items) && items !== null) {
    const message = 'the response is not a list';
    throw new ApiError({ code: 200, reason: 'BadResponse', message, sent: 'yes' });
  }
  return { metadata: metadata ?? {}, items: items ?? [] };
}

/** Lets sockets and timers run between two pages. */
export const yieldTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Where a list is. */
interface Progress {
  limit: number;
  /** Token of the next page; `undefined`: the first. */
  next: string | undefined;
  expired: number;
}

/** Decides how a list goes on after an error. @throws the error when it does not */
function goOn(error: unknown, progress: Progress, restarted: ListOptions['restarted']): void {
  if (isTooLarge(error) && progress.limit > 1) {
    progress.limit = Math.ceil(progress.limit * SHRINK);
    return;
  }
  if (!isExpired(error) || progress.next === undefined) throw error;
  progress.expired += 1;
  if (progress.expired > MAX_EXPIRED) throw error;
  progress.next = undefined;
  restarted?.();
}

/**
 * Reads a collection in pages with quorum reads, so that the result never goes back in time. A page that is
 * longer than the transport takes is asked for again in smaller ones. When the snapshot expires between
 * pages (410) the list begins anew, a few times.
 *
 * @returns the last answer, with the resourceVersion of the snapshot
 * @throws ApiError
 */
export async function readPages(
  transport: Transport,
  { path, query, unread }: Pick<ApiRequest, 'path' | 'query' | 'unread'>,
  options: ListOptions,
): Promise<{ readonly version: string; readonly answer: ApiResponse }> {
  const { onPage, restarted, ...send } = options;
  const progress: Progress = { limit: PAGE_SIZE, next: undefined, expired: 0 };
  for (;;) {
    try {
      const place = { limit: String(progress.limit), continue: progress.next };
      const answer = await transport.request({
        ...send,
        method: 'GET',
        path,
        query: { ...query, ...place },
        unread,
      });
      const page = listOf(answer.body);
      onPage(page.items);
      progress.next = page.metadata.continue === '' ? undefined : page.metadata.continue;
      if (progress.next === undefined) {
        return { version: page.metadata.resourceVersion ?? '', answer };
      }
    } catch (error) {
      goOn(error, progress, restarted);
    }
    await yieldTurn();
  }
}

/**
 * Lists as {@link readPages} does.
 *
 * @returns the resourceVersion of the snapshot
 * @throws ApiError
 */
export async function listPages(
  transport: Transport,
  { type, namespace, labelSelector, fieldSelector, unread = {} }: ListQuery,
  options: ListOptions,
): Promise<string> {
  const path = collectionPath(type, namespace);
  const query = { labelSelector, fieldSelector };
  return (await readPages(transport, { path, query, unread: { items: unread } }, options)).version;
}
