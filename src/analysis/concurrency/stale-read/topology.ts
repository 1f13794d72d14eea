// SPDX-License-Identifier: Apache-2.0
/** Learns which servers a workload writes to and which it only reads from, and finds their lag metrics. */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { DatabaseStep } from '../observation/observed.ts';
import type { Replica } from './replica-lags.ts';

/** A server as the workload addresses it. */
type Server = Pick<DatabaseStep, 'server' | 'database' | 'callee'>;

interface ServerUse extends Server {
  readMs: UnixMs;
  writeMs: UnixMs;
}

/** An address whose reads may be served by a replica. */
export interface ReadTarget {
  readonly server: string;
  /** The replicas that may be behind it; empty: no metrics are received. */
  readonly replicas: readonly Replica[];
  /** The replicas are known to be behind this address. Otherwise any of them may be an unused standby. */
  readonly isIdentified: boolean;
}

const MAX_SERVERS = 32;
/** Writes may be rare. After a failover, a server that was written to may become a replica. */
const USED_MS = { read: 300_000, write: 3_600_000 } as const;

const hostOf = (server: string): string => server.replace(/^\[|\]?(?::\d+)?$/g, '');
const portOf = (server: string): string => /:(\d+)$/.exec(server)?.[1] ?? '5432';
const isLoopback = (host: string): boolean => /^(?:localhost|127\.[\d.]+|::1)$/.test(host);

/** In the namespace `shop`, `db`, `db.shop` and `db.shop.svc.cluster.local` are one host. */
const canonical = (server: string, namespace: string): string => {
  const host = hostOf(server).replace(/\.svc(?:\..*)?$/, '');
  return `${/[.:]/.test(host) ? host : `${host}.${namespace}`}:${portOf(server)}`;
};

/** The receiver reports its own host name in place of a loopback address. */
const isReportedAs = (
  { instance, address, namespace }: Replica,
  server: string,
  own: string,
): boolean =>
  canonical(instance, namespace) === canonical(server, own) ||
  (isLoopback(hostOf(server)) && isLoopback(address) && portOf(instance) === portOf(server));

const isAt = ({ address, pod }: Replica, { server }: Server): boolean =>
  hostOf(server) === address || hostOf(server).split('.')[0] === pod?.pod.name;

const isBehind = ({ pod }: Replica, { callee }: Server): boolean =>
  callee !== null && callee.uid === pod?.workload?.uid;

/** Returns the replicas of the primary that some writes go to. */
const replicasOf = (
  written: readonly Server[],
  all: readonly Replica[],
  namespace: string,
): readonly Replica[] => {
  const isNamed = (replica: Replica): boolean =>
    written.some(({ server, callee }) =>
      callee !== null && replica.primary !== null
        ? callee.uid === replica.primary.workload?.uid
        : isReportedAs(replica, server, namespace),
    );
  const named = all.filter(isNamed);
  if (named.length > 0 || written.some(({ callee }) => callee !== null)) return named;
  // The address matches no known workload, so use the namespace's primary if it has only one.
  const own = all.filter((each) => each.namespace === namespace);
  return new Set(own.map(({ instance }) => instance)).size === 1 ? own : [];
};

export class Topology {
  readonly #uses = new Map<string, ServerUse>();

  take({ server, database, callee, form }: DatabaseStep, nowMs: UnixMs): void {
    const key = `${server} ${database}`;
    const known = this.#uses.get(key);
    if (known === undefined && this.#uses.size >= MAX_SERVERS) return;
    const use = { readMs: 0, writeMs: 0, ...known, server, database, callee };
    use[form.effect === 'write' ? 'writeMs' : 'readMs'] = nowMs;
    this.#uses.set(key, use);
  }

  /** The servers that are only read from, and are known replicas or have their database written elsewhere. */
  targets(all: readonly Replica[], namespace: string, nowMs: UnixMs): readonly ReadTarget[] {
    for (const [key, { readMs, writeMs }] of this.#uses) {
      if (nowMs - readMs > USED_MS.read && nowMs - writeMs > USED_MS.write) this.#uses.delete(key);
    }
    const uses = [...this.#uses.values()];
    const isWritten = ({ writeMs }: ServerUse): boolean => nowMs - writeMs <= USED_MS.write;
    return uses.flatMap((use): ReadTarget[] => {
      const { server } = use;
      const written = uses.filter((each) => isWritten(each) && each.database === use.database);
      const own = canonical(server, namespace);
      if (written.some((each) => canonical(each.server, namespace) === own)) return [];
      const candidates =
        written.length > 0
          ? replicasOf(written, all, namespace)
          : all.filter(({ pod }) => pod !== null);
      const exact = candidates.filter((each) => isAt(each, use));
      // A Service of the database's workload may lead to its primary, unless the writes take another one.
      const identified =
        exact.length > 0 || written.length === 0
          ? exact
          : candidates.filter((each) => isBehind(each, use));
      if (identified.length > 0) return [{ server, replicas: identified, isIdentified: true }];
      return written.length === 0 ? [] : [{ server, replicas: candidates, isIdentified: false }];
    });
  }
}
