// SPDX-License-Identifier: Apache-2.0
/** The workloads of one namespace as possible backends of each other: what a host leads to, and what they share. No I/O. */

import type { ServiceFacts } from '../../../../base/domain/cluster/entity.ts';
import { isBatch } from '../../../../base/domain/cluster/workloads/batch.ts';
import type { LinkSource } from '../../../../base/domain/diagnosis/clue.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import type { Consumer } from '../../../../kubernetes/cache/changes/reach.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { fitsLabels, isPartOf } from '../availability/services.ts';

/** The default ports of databases, caches, brokers and their proxies, and the names that charts give them. */
const STORE_PORT =
  /^(?:1433|1521|2379|3306|4222|5432|5672|6033|6379|6432|6446|8123|9042|9092|9200|11211|22121|26257|26379|27017)$|postgres|pgbouncer|mysql|mariadb|redis|valkey|mongo|memcache|amqp|kafka/;
/** What more workloads than this have in common says nothing about any two of them. */
const MAX_SHARING = 3;
const IP = /^[\d.]+$|:/;
const LOCAL = /^(?:localhost|127\.|0\.0\.0\.0$|::1?$)/;

export interface Target {
  readonly host: string;
  readonly server?: Consumer | undefined;
  /** Why there is no server. */
  readonly state?: 'Down' | 'Missing' | 'Outside';
}

export type Link = Target & { readonly source: LinkSource };

const secretsOf = ({ uses }: Consumer): readonly string[] =>
  uses.flatMap(({ kind, name }) => (kind === 'Secret' ? name : []));

/** Argo CD renders a chart without Helm's annotations. */
const releaseOf = ({ workload: { annotations, labels } }: Consumer): string | undefined =>
  annotations['meta.helm.sh/release-name'] ??
  (labels['app.kubernetes.io/managed-by'] === 'Helm'
    ? labels['app.kubernetes.io/instance']
    : undefined);

const isBehind = (service: ServiceFacts, { workload, pods: [pod, ...more] }: Consumer): boolean =>
  pod === undefined
    ? fitsLabels(service, workload)
    : [pod, ...more].some(({ facts }) => isPartOf(service.selector, facts.labels));

const byNamespace = oncePer((all: readonly ServiceFacts[]) =>
  Map.groupBy(all, ({ namespace }) => namespace),
);

export class Peers {
  readonly #state: ClusterState;
  readonly #namespace: string;
  readonly #all: readonly Consumer[];
  readonly #services: readonly ServiceFacts[];
  readonly #byLabel: ReadonlyMap<string, readonly ServiceFacts[]>;
  readonly #routed: ReadonlySet<string>;

  constructor(state: ClusterState, namespace: string) {
    [this.#state, this.#namespace] = [state, namespace];
    this.#all = state.changes.consumers(namespace);
    this.#services = (byNamespace(state.services()).get(namespace) ?? []).toSorted(
      (a, b) => a.name.length - b.name.length,
    );
    this.#byLabel = Map.groupBy(this.#services, ({ selector }) =>
      String(Object.entries(selector).at(-1)),
    );
    this.#routed = new Set(
      state.routes.in(namespace).flatMap(({ backends }) => backends.map(({ service }) => service)),
    );
  }

  find(uid: string): Consumer | undefined {
    return this.#all.find(({ workload }) => workload.ref.uid === uid);
  }

  /** Returns nothing for an address that may be a client's, or the pod's own. */
  resolve(address: string, port?: number): readonly Target[] {
    const host = address.toLowerCase().replace(/^\[|[\].]$/g, '');
    if (LOCAL.test(host)) return [];
    if (IP.test(host)) return this.#byAddress(host, port);
    const isQualified = /\.svc(?:\.|$)/.test(host);
    const labels = host.replace(/\.svc(?:\..*)?$/, '').split('.');
    const isOwn = labels.length > 1 && labels.at(-1) === this.#namespace;
    const [name = '', pod, more] = (isOwn ? labels.slice(0, -1) : labels).reverse();
    const isMember = pod === undefined || (more === undefined && /-\d+$/.test(pod));
    const service = this.#services.find((each) => each.name === name);
    if (!isMember || (isQualified && !isOwn)) return [{ host, state: 'Outside' }];
    if (service) return this.#behind(service);
    if (this.#state.pods(this.#namespace).some(({ facts }) => facts.name === name)) return [];
    const isMissing =
      (isOwn || pod === undefined) &&
      this.#state.isCurrent(['services'], this.#namespace) &&
      !this.#state.routes.hasService(this.#namespace, name);
    return [isMissing ? { host: name, state: 'Missing' } : { host, state: 'Outside' }];
  }

  listensOn(peer: Consumer, port: number | undefined): boolean {
    return port !== undefined && this.#role(peer).ports.includes(port);
  }

  isStore(peer: Consumer): boolean {
    return this.#role(peer).depth >= 2;
  }

  /** Finds those that read one of its Secrets or belong to its release, and are not in front of it. */
  sharing(client: Consumer): readonly Link[] {
    const { marks, depth } = this.#role(client);
    if (marks.size === 0) return [];
    const behind = this.#deeper(client, Math.max(1, depth));
    return [...marks].flatMap(([key, source]) => {
      const all = behind.filter((each) => this.#role(each).marks.has(key));
      const few = all.length > MAX_SHARING ? all.filter((each) => this.isStore(each)) : all;
      return few.length > MAX_SHARING ? [] : few.map((each) => this.#link(each, source));
    });
  }

  /** Finds the few further data stores whose address one of its Secrets may hold. */
  stores(client: Consumer, known: readonly Link[]): readonly Link[] {
    if (secretsOf(client).length === 0) return [];
    const all = this.#deeper(client, Math.max(2, this.#role(client).depth + 1)).filter((each) =>
      known.every(({ server }) => server !== each),
    );
    if (all.length > MAX_SHARING) return [];
    return all.map((each) =>
      this.#link(each, { type: 'Port', name: String(this.#role(each).storePort) }),
    );
  }

  #link(server: Consumer, source: LinkSource): Link {
    return { host: this.#role(server).services[0]?.name ?? '', server, source };
  }

  #deeper(client: Consumer, depth: number): readonly Consumer[] {
    return this.#all.filter((each) => each !== client && this.#role(each).depth >= depth);
  }

  /** Calls go from a lower depth to a higher: front ends and workers, services, stores and their proxies, stores with data. */
  readonly #role = oncePer((peer: Consumer) => {
    const { pods, workload } = peer;
    const labels = pods.flatMap(({ facts }) => Object.entries(facts.labels).map(String));
    const services = (
      pods.length === 0
        ? this.#services
        : [...new Set(labels)].flatMap((each) => this.#byLabel.get(each) ?? [])
    ).filter((each) => !isBatch(workload.ref) && isBehind(each, peer));
    // Without a pod, a target port that has a name says nothing.
    const ports = [
      ...(pods[0]?.ports?.declared ?? []),
      ...services.flatMap(({ targetPorts = [] }) => targetPorts),
      ...services.flatMap(({ name }) => this.#state.routes.portsOf(this.#namespace, name)),
    ];
    const storePort = ports.find((each) => STORE_PORT.test(String(each)));
    const isFront = services.length === 0 || services.some(({ name }) => this.#routed.has(name));
    const hasData = pods.some(({ facts }) => facts.writableVolume);
    const inner = storePort === undefined ? 1 : 2 + Number(hasData);
    const marks: readonly LinkSource[] = [
      ...secretsOf(peer).map((name) => ({ type: 'Secret', name }) as const),
      ...[releaseOf(peer) ?? []].flat().map((name) => ({ type: 'Release', name }) as const),
    ];
    return {
      services,
      ports,
      storePort,
      depth: isFront ? 0 : inner,
      marks: new Map(marks.map((each) => [`${each.type} ${each.name}`, each])),
    };
  });

  readonly #behind = oncePer((service: ServiceFacts): readonly Target[] => {
    const all = this.#all.filter((each) => this.#role(each).services.includes(service));
    // The idle half of a blue-green pair is not missed.
    const running = all.filter(({ pods }) => pods.length > 0);
    const host = service.name;
    if (all.length > 0)
      return (running.length > 0 ? running : all).map((server) => ({ host, server }));
    const hasPods = this.#state
      .pods(this.#namespace)
      .some(({ facts }) => isPartOf(service.selector, facts.labels));
    return hasPods ? [] : [{ host, state: 'Down' }];
  });

  #byAddress(host: string, port: number | undefined): readonly Target[] {
    const service = this.#services.find(({ ips }) => ips.includes(host));
    if (service) return this.#behind(service);
    const server = this.#all.find(({ pods }) => pods.some(({ ips }) => ips.includes(host)));
    if (server) return this.listensOn(server, port) ? [{ host, server }] : [];
    // Clients connect from the ports above.
    return port !== undefined && port < 32_768 ? [{ host, state: 'Outside' }] : [];
  }
}
