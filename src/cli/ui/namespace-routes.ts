// SPDX-License-Identifier: Apache-2.0
/**
 * The shared console's way to the operator: the routes that show a user only their namespaces. Every shard is asked,
 * since the console may not read which one owns a namespace.
 */

import { z } from 'zod';
import { readCredential } from '../../base/credential-file.ts';
import { systemClock } from '../../base/instrumentation/system-clock.ts';
import type { Missing } from '../../console/model/parts.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import { connectionFailureOf } from '../../kubernetes/client/transport/connection-failure.ts';
import type { Credentials } from '../../kubernetes/client/transport/credentials.ts';
import { startDeadline } from '../../kubernetes/client/transport/deadline.ts';
import { DelegatedClient } from '../../kubernetes/client/transport/delegated-client.ts';
import { mergePages } from '../merge-pages.ts';
import type { PodReply } from '../operator-pages.ts';
import { leaderlessProblem, type OperatorLink, type Presence } from './operator-link.ts';

/** Returns what is sent to the API server for a user: `authorization`, and any impersonation headers. */
type UserHeaders = () => Promise<Credentials['headers']>;

/** Every screen waits for the status. A query may first wait for a review of each namespace. */
const DEADLINE_MS = { status: 4_000, query: 12_000 } as const;
/** The shard does not watch the namespace. */
const MISDIRECTED = 421;

const statusSchema = z.object({ shard: z.string(), hasLeader: z.boolean().nullable() });
const namespacesSchema = z.object({ isAll: z.boolean(), namespaces: z.array(z.string()) });

/** What one shard answered. It has either a page or a problem. */
interface ShardReply extends PodReply {
  readonly url: string;
  /** 0: no response. */
  readonly status: number;
}

const failureText = (error: unknown): string => {
  if (error instanceof ApiError && error.reason === 'DeadlineExceeded')
    return 'does not respond in time';
  const { isTls, code, explanation } = connectionFailureOf(error);
  return isTls
    ? `cannot be trusted: its certificate must be current, for that name, and signed by the CA of --operator-ca-file (${code})`
    : `does not respond: ${explanation}`;
};

const problemsIn = (replies: readonly PodReply[]): string =>
  [...new Set(replies.flatMap(({ problem }) => problem ?? []))].join('; ');

const presenceOf = (replies: readonly ShardReply[]): Presence => {
  const shards = replies.map(({ url, page, problem }) => ({
    url,
    ...statusSchema.safeParse(page).data,
    problem: problem ?? `${url} cannot read its Lease`,
  }));
  const vacant = shards.filter(({ hasLeader }) => hasLeader === false);
  const unknown = shards.filter(({ hasLeader }) => typeof hasLeader !== 'boolean');
  const isSharded = shards.length > 1;
  const isPartial = shards.some(({ hasLeader }) => hasLeader === true);
  const problem = (message: string): Missing => ({
    what: isSharded ? 'a shard' : 'the operator',
    reason: 'NoOperator',
    isPartial,
    message,
    command: null,
  });
  const names = vacant.map(({ shard = '' }) => shard);
  const noLeader = isSharded
    ? leaderlessProblem(names, isPartial, null)
    : problem(
        'No operator is the leader, so nothing is detected or healed, and statuses are out of date.',
      );
  const why = problemsIn(unknown);
  const problems = [
    ...(vacant.length > 0 ? [noLeader] : []),
    ...(unknown.length > 0
      ? [problem(`It is not known whether the operator runs, so statuses may be old: ${why}.`)]
      : []),
  ];
  const running = isSharded ? `each of ${shards.length} shards has a leader` : 'it has a leader';
  const badge: Presence['badge'] =
    vacant.length > 0
      ? { health: 'critical', text: 'No leader', detail: noLeader.message }
      : unknown.length > 0
        ? { health: 'unknown', text: 'Unknown', detail: why }
        : { health: 'ok', text: 'Running', detail: running };
  const leaderless = (
    isSharded ? [...vacant, ...unknown] : replies.filter(({ status }) => status === 0)
  ).map(({ url }) => url);
  return { badge, problems, leader: '', leaderless };
};

/** Translates a query route into the one for a namespace; without a namespace, for all that the user may read. */
const routeOf = (path: string, scope: string | null) => {
  const { pathname, search, searchParams } = new URL(path, 'https://operator');
  const namespace = searchParams.get('namespace') ?? scope;
  const prefix = namespace === null ? '' : `/namespaces/${encodeURIComponent(namespace)}`;
  return { namespace, route: `${prefix}${pathname.replace(/^\/telemetry/, '')}${search}` };
};

const mergedReply = (replies: readonly ShardReply[], namespace: string | null): PodReply => {
  const pages = replies.flatMap((reply) => ('page' in reply ? [reply.page] : []));
  const problem = problemsIn(replies.filter(({ status }) => status !== MISDIRECTED));
  if (pages.length === 0)
    return { problem: problem || `it does not watch namespace ${namespace} at the moment` };
  // A namespace has one owner, so what the other shards lack does not matter.
  if (namespace !== null) return { page: pages[0] };
  return { page: mergePages(pages), ...(problem !== '' && { problem }) };
};

/** The connections to the operator, which all users share. */
export class NamespaceRoutes {
  readonly #shards: readonly { readonly url: string; readonly client: DelegatedClient }[];

  /**
   * @param urls one for each shard
   * @param caFile PEM file that is read again each minute; empty: the system's CAs
   * @throws Error if a URL is not https
   */
  constructor({ urls, caFile }: { readonly urls: readonly string[]; readonly caFile: string }) {
    const loadCredentials = async (): Promise<Credentials> => ({
      tls: caFile === '' ? {} : { ca: Buffer.from(await readCredential(caFile)) },
      headers: {},
    });
    this.#shards = urls.map((url) => ({
      url,
      client: new DelegatedClient({ server: url, loadCredentials }, systemClock),
    }));
  }

  /** The operator as one user sees it. @param scope the namespace of health and map; `null`: all that they may read */
  linkFor(headers: UserHeaders, scope: string | null): OperatorLink {
    return {
      presence: async () => presenceOf(await this.#ask(headers, '/status', DEADLINE_MS.status)),
      difference: async ({ namespace, name }) => {
        const { route } = routeOf(`/revert?${new URLSearchParams({ name })}`, namespace);
        return mergedReply(await this.#ask(headers, route, DEADLINE_MS.status), namespace);
      },
      query: async (path, presence) => {
        const { namespace, route } = routeOf(path, scope);
        const replies = await this.#ask(headers, route, DEADLINE_MS.query, presence?.leaderless);
        return mergedReply(replies, namespace);
      },
    };
  }

  /** The watched namespaces in which a user may list Incidents. `problem` says why some may be missing. */
  async namespacesOf(
    headers: UserHeaders,
  ): Promise<{ isAll: boolean; names: readonly string[]; problem: string }> {
    const replies = await this.#ask(headers, '/namespaces', DEADLINE_MS.query);
    const found = replies.flatMap(({ page }) => namespacesSchema.safeParse(page).data ?? []);
    return {
      isAll: found.some(({ isAll }) => isAll),
      names: [...new Set(found.flatMap(({ namespaces }) => namespaces))].sort(),
      problem: problemsIn(replies),
    };
  }

  async close(): Promise<void> {
    await Promise.all(this.#shards.map(({ client }) => client.close()));
  }

  /** @param skipped URLs of shards that are not asked, so that one that is away delays no other */
  async #ask(
    headers: UserHeaders,
    path: string,
    deadlineMs: number,
    skipped: readonly string[] = [],
  ): Promise<readonly ShardReply[]> {
    if (this.#shards.length === 0)
      return [{ url: '', status: 0, problem: 'the console was started without --operator-url' }];
    const sent = await headers().catch(() => null);
    if (sent === null) return [{ url: '', status: 0, problem: 'there are no credentials for you' }];
    const { signal, end } = startDeadline(systemClock, deadlineMs, undefined);
    const replies = this.#shards.map(async ({ url, client }): Promise<ShardReply> => {
      if (skipped.includes(url))
        return { url, status: 0, problem: `${url} is away, or has no leader` };
      try {
        const { status, text } = await client.send({ method: 'GET', path, headers: sent, signal });
        if (status === 200) return { url, status, page: JSON.parse(text) };
        return { url, status, problem: text.trim().slice(0, 300) || `${url} returned ${status}` };
      } catch (error) {
        return { url, status: 0, problem: `${url} ${failureText(error)}` };
      }
    });
    return Promise.all(replies).finally(end);
  }
}
