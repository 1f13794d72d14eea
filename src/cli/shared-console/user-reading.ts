// SPDX-License-Identifier: Apache-2.0
/** All that the console holds for one identity in one namespace, or in all: connections, watches and recent reads. */
import type { Clock } from '../../base/domain/runtime/clock.ts';
import { ReadCache } from '../../base/domain/runtime/read-cache.ts';
import { VERSION } from '../../base/version.ts';
import type { ConsoleSettings, Reach } from '../../console/reader.ts';
import type { Backend } from '../../console/server.ts';
import type { Endpoint } from '../../kubernetes/client/transport/credentials.ts';
import { createTransport } from '../../kubernetes/client/transport/transport.ts';
import { Cluster, isAllowed } from '../cluster.ts';
import { KINDS } from '../kinds.ts';
import { type LiveParts, LiveReader } from '../ui/live-reader.ts';
import type { NamespaceRoutes } from '../ui/namespace-routes.ts';
import { liveWriters } from '../ui/writers.ts';
import { REVIEW_LIMITS, UserLists } from './user-lists.ts';

const MAX_READS = 128;
const KEEP_MS = { permissions: 10_000, namespaces: 30_000 } as const;
/** Each reading has a budget of its own, so no user waits for another. */
const RATE_LIMITS = { qps: 50, burst: 200, reservedQps: 1 } as const;

/** What is the same for all users. None of it holds an object of the cluster. */
export interface Common {
  readonly settings: Omit<ConsoleSettings, 'scope'>;
  readonly clusterName: string;
  readonly routes: Pick<NamespaceRoutes, 'linkFor' | 'namespacesOf'>;
  readonly clock: Clock;
}

/** Connects to the API server as one user. */
export const clusterAt = (endpoint: Endpoint, { clock, clusterName }: Common): Cluster => {
  const userAgent = () => `homeostat-console/${VERSION}`;
  const transport = createTransport({ endpoint, clock, userAgent, limits: RATE_LIMITS });
  // The address inside the cluster would mean nothing to a user.
  return new Cluster(transport, { namespace: 'default', server: '', context: clusterName });
};

class UserReader extends LiveReader {
  readonly #parts: LiveParts;
  readonly #readable: () => Promise<{ readonly names: readonly string[] }>;

  constructor(parts: LiveParts, readable: () => Promise<{ readonly names: readonly string[] }>) {
    super(parts);
    this.#parts = parts;
    this.#readable = readable;
  }

  async reach(): Promise<Reach> {
    const { cluster, recent } = this.#parts;
    // If the review fails, the screens say why. To ask for a namespace would hide that.
    const isAll = await recent.throttle('reads all', KEEP_MS.permissions, () =>
      isAllowed(cluster, { verb: 'list', type: KINDS.incidents }, REVIEW_LIMITS).catch(() => true),
    );
    const listed = isAll ? await this.#namespaces() : null;
    const { names } =
      listed ?? (await recent.throttle('readable', KEEP_MS.namespaces, this.#readable));
    return { isAll, namespaces: names };
  }

  /** `null` if the user may not list them. The only one that they can get would pass for all. */
  async #namespaces(): Promise<{ names: readonly string[] } | null> {
    const watched = await this.#parts.lists.watched('namespaces');
    return watched && { names: watched.map(({ metadata }) => metadata.name).sort() };
  }
}

export class UserReading {
  readonly lists: UserLists;
  readonly recent: ReadCache;
  readonly backend: Backend;
  readonly #cluster: Cluster;

  /** @param endpoint with the user's credentials @param scope `null`: all namespaces */
  constructor(
    common: Common,
    endpoint: Endpoint,
    scope: string | null,
    listeners: { readonly onChange: () => void; readonly onGrowth: () => void },
  ) {
    const { routes, clock } = common;
    const cluster = clusterAt(endpoint, common);
    const headers = async () => (await endpoint.loadCredentials()).headers;
    this.#cluster = cluster;
    this.lists = new UserLists({ cluster, scope, clock, ...listeners });
    this.recent = new ReadCache(clock, MAX_READS);
    const parts: LiveParts = {
      cluster,
      settings: { ...common.settings, scope },
      operator: routes.linkFor(headers, scope),
      lists: this.lists,
      recent: this.recent,
    };
    this.backend = {
      settings: parts.settings,
      reader: () => new UserReader(parts, () => routes.namespacesOf(headers)),
      writers: liveWriters(parts),
      revision: null,
    };
  }

  /** Cuts its requests too. */
  close(): Promise<void> {
    this.lists.stopWatching();
    return this.#cluster.transport.close();
  }
}
