// SPDX-License-Identifier: Apache-2.0
/**
 * Works out which workloads of one namespace may be backends of each other, without traces and without I/O. It
 * resolves a host to the workloads behind it. Where no host is known, it guesses from a shared Secret or Helm
 * release, or from the port of a data store.
 */

import type { ServiceFacts } from '../../../../base/domain/cluster/entity.ts';
import { isBatch } from '../../../../base/domain/cluster/workloads/batch.ts';
import { isWorker, STORE_PORT } from '../../../../base/domain/cluster/workloads/worker.ts';
import type { LinkSource } from '../../../../base/domain/diagnosis/clue.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import {
  type Protocol,
  protocolsOfNames,
} from '../../../../base/domain/telemetry/logs/protocols.ts';
import type { Consumer } from '../../../../kubernetes/cache/changes/reach.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { fitsLabels, isPartOf } from '../availability/services.ts';

/** A Secret or release that more workloads than this share says nothing about any two of them. */
const MAX_SHARING = 3;
/** Only digits and dots (IPv4), or any colon (IPv6). */
const IP = /^[\d.]+$|:/;
/** The pod's own addresses: `localhost`, `127.*`, `0.0.0.0`, `::` and `::1`. */
const LOCAL = /^(?:localhost|127\.|0\.0\.0\.0$|::1?$)/;

/** Clients connect from this port and those above. */
const FIRST_EPHEMERAL_PORT = 32_768;

/**
 * How far behind the front end a workload is. Calls go from a lower depth to a higher. A workload with a route is a
 * front end, and one without a Service is a worker; no other workload calls either.
 */
const DEPTH = { frontOrWorker: 0, service: 1, storeOrItsProxy: 2, storeWithData: 3 } as const;

/** What a host leads to. */
export interface Target {
  readonly host: string;
  readonly server?: Consumer | undefined;
  /**
   * Why there is no server. `Down`: the Service has no pods or workload. `Missing`: no Service has that name.
   * `Outside`: the host is not known to be in this namespace.
   */
  readonly state?: 'Down' | 'Missing' | 'Outside';
}

/** A possible backend, with the reason for which it is taken to be one. */
export type Link = Target & { readonly source: LinkSource };

const secretsOf = ({ uses }: Consumer): readonly string[] =>
  uses.flatMap(({ kind, name }) => (kind === 'Secret' ? name : []));

/** Argo CD renders a chart without Helm's annotations, so the labels count too. */
const releaseOf = ({ workload: { annotations, labels } }: Consumer): string | undefined => {
  const isManagedByHelm = labels['app.kubernetes.io/managed-by'] === 'Helm';
  const instance = isManagedByHelm ? labels['app.kubernetes.io/instance'] : undefined;
  return annotations['meta.helm.sh/release-name'] ?? instance;
};

/** Returns the Secrets and the Helm release of a workload, by a key that is the same for all that share one. */
const sharablesOf = (peer: Consumer): ReadonlyMap<string, LinkSource> => {
  const sources: LinkSource[] = secretsOf(peer).map((name) => ({ type: 'Secret', name }));
  const release = releaseOf(peer);
  if (release !== undefined) sources.push({ type: 'Release', name: release });
  return new Map(sources.map((each) => [`${each.type} ${each.name}`, each]));
};

const depthOf = (isFront: boolean, hasStorePort: boolean, { pods }: Consumer): number => {
  if (isFront) return DEPTH.frontOrWorker;
  if (!hasStorePort) return DEPTH.service;
  return pods.some(({ facts }) => facts.writableVolume)
    ? DEPTH.storeWithData
    : DEPTH.storeOrItsProxy;
};

const isBehind = (service: ServiceFacts, { workload, pods }: Consumer): boolean =>
  pods.length === 0
    ? fitsLabels(service, workload)
    : pods.some(({ facts }) => isPartOf(service.selector, facts.labels));

const byNamespace = oncePer((all: readonly ServiceFacts[]) =>
  Map.groupBy(all, ({ namespace }) => namespace),
);

export class Peers {
  readonly #state: ClusterState;
  readonly #namespace: string;
  readonly #all: readonly Consumer[];
  readonly #byUid: ReadonlyMap<string, Consumer>;
  /** The shortest name first. */
  readonly #services: readonly ServiceFacts[];
  /**
   * The Services by the last label of their selector, as `key,value`. A pod must have all labels, so any one will do.
   */
  readonly #byLabel: ReadonlyMap<string, readonly ServiceFacts[]>;
  /** The names of the Services that a route leads to. */
  readonly #routed: ReadonlySet<string>;

  constructor(state: ClusterState, namespace: string) {
    this.#state = state;
    this.#namespace = namespace;
    this.#all = state.changes.consumers(namespace);
    this.#byUid = new Map(this.#all.map((each) => [each.workload.ref.uid, each]));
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
    return this.#byUid.get(uid);
  }

  /**
   * Finds what a host name or IP address leads to. Returns nothing if it may be that of a client, or of the pod
   * itself.
   */
  resolve(address: string, port?: number): readonly Target[] {
    // Drop the brackets of an IPv6 address, and the final dot of a full DNS name.
    const host = address.toLowerCase().replace(/^\[|[\].]$/g, '');
    if (LOCAL.test(host)) return [];
    return IP.test(host) ? this.#byAddress(host, port) : this.#byName(host);
  }

  /** A name inside the namespace has the form `[POD.]SERVICE[.NAMESPACE][.svc...]`. */
  #byName(host: string): readonly Target[] {
    const outside = [{ host, state: 'Outside' }] as const;
    const labels = host.replace(/\.svc(?:\..*)?$/, '').split('.');
    const namesOwnNamespace = labels.length > 1 && labels.at(-1) === this.#namespace;
    if (/\.svc(?:\.|$)/.test(host) && !namesOwnNamespace) return outside;
    // Read from the right, `db-0.db` gives the Service `db` and the pod `db-0`.
    const [name = '', pod, extraLabel] = (
      namesOwnNamespace ? labels.slice(0, -1) : labels
    ).reverse();
    // Only the pod of a StatefulSet, such as `db-0`, may come before the Service. Any other name with dots, such as
    // `api.example.com`, is outside.
    if (pod !== undefined && (extraLabel !== undefined || !/-\d+$/.test(pod))) return outside;
    const service = this.#services.find((each) => each.name === name);
    if (service) return this.#behind(service);
    // Programs often log the name of their own pod, or of a client's.
    if (this.#state.pods(this.#namespace).some(({ facts }) => facts.name === name)) return [];
    // A Service is called missing only if the name must be in this namespace, and the list of Services is current.
    // `hasService` also knows those without a selector.
    const isMissing =
      (namesOwnNamespace || pod === undefined) &&
      this.#state.isCurrent(['services'], this.#namespace) &&
      !this.#state.routes.hasService(this.#namespace, name);
    return isMissing ? [{ host: name, state: 'Missing' }] : outside;
  }

  listensOn(peer: Consumer, port: number | undefined): boolean {
    return port !== undefined && this.#role(peer).ports.includes(port);
  }

  isStore(peer: Consumer): boolean {
    return this.#role(peer).depth >= DEPTH.storeOrItsProxy;
  }

  isWorker(peer: Consumer): boolean {
    const { services, storePort } = this.#role(peer);
    const isRouted = services.some(({ name }) => this.#routed.has(name));
    return isWorker({
      ref: peer.workload.ref,
      isRouted,
      isStore: storePort !== undefined,
      services,
    });
  }

  /** Lists the workers of the namespace. Those that share a Secret or the release with a workload come first. */
  workersNear(client: Consumer): readonly Consumer[] {
    return this.#all
      .filter((each) => each !== client && this.isWorker(each))
      .map((worker) => ({ worker, shared: this.#shared(client, worker).length }))
      .sort((a, b) => b.shared - a.shared)
      .map(({ worker }) => worker);
  }

  shareSecret(one: Consumer, other: Consumer): boolean {
    return this.#shared(one, other).some(({ type }) => type === 'Secret');
  }

  #shared(one: Consumer, other: Consumer): readonly LinkSource[] {
    const { sharables } = this.#role(other);
    return [...this.#role(one).sharables].flatMap(([key, each]) =>
      sharables.has(key) ? each : [],
    );
  }

  protocolsOf(peer: Consumer): readonly Protocol[] {
    return this.#role(peer).protocols;
  }

  /** Returns whether a workload is further from the front end than another, and so does not call it. */
  isDeeper(peer: Consumer, other: Consumer): boolean {
    return this.#role(peer).depth > this.#role(other).depth;
  }

  /** Returns whether a host from a setting is a server that is not in this namespace. */
  isOutside(host: string): boolean {
    if (/^\d+(?:\.\d+){3}$/.test(host))
      return !LOCAL.test(host) && this.#byAddress(host, 0)[0]?.state === 'Outside';
    return /[a-z]$/.test(host) && this.resolve(host)[0]?.state === 'Outside';
  }

  /** Lists the workloads that have a Service, and are not in front of the client. */
  callableBy(client: Consumer): readonly Consumer[] {
    return this.#deeper(client, Math.max(DEPTH.service, this.#role(client).depth));
  }

  /** Finds the workloads that read one of the client's Secrets or belong to its release, and are not in front of it. */
  sharing(client: Consumer): readonly Link[] {
    const { sharables } = this.#role(client);
    if (sharables.size === 0) return [];
    const behind = this.callableBy(client);
    return [...sharables].flatMap(([key, source]) => {
      const all = behind.filter((each) => this.#role(each).sharables.has(key));
      // If many workloads share it, only the data stores among them are likely backends.
      const few = all.length > MAX_SHARING ? all.filter((each) => this.isStore(each)) : all;
      return few.length > MAX_SHARING ? [] : few.map((each) => this.#link(each, source));
    });
  }

  /**
   * Guesses further data stores, whose address one of the client's Secrets may hold. If there are many, it returns
   * none.
   */
  stores(client: Consumer, known: readonly Link[]): readonly Link[] {
    if (secretsOf(client).length === 0) return [];
    const depth = Math.max(DEPTH.storeOrItsProxy, this.#role(client).depth + 1);
    const all = this.#deeper(client, depth).filter((each) =>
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

  /** Lists the other workloads that have at least this depth. */
  #deeper(client: Consumer, depth: number): readonly Consumer[] {
    return this.#all.filter((each) => each !== client && this.#role(each).depth >= depth);
  }

  /** Describes a workload as a server: its Services, ports and depth, and what it may share with a client. */
  readonly #role = oncePer((peer: Consumer) => {
    const { pods, workload } = peer;
    const labels = pods.flatMap(({ facts }) => Object.entries(facts.labels).map(String));
    const candidates =
      pods.length === 0
        ? this.#services
        : [...new Set(labels)].flatMap((each) => this.#byLabel.get(each) ?? []);
    const services = candidates.filter((each) => !isBatch(workload.ref) && isBehind(each, peer));
    // The Service's own ports count too: without a pod, a named target port has no number.
    const ports = [
      ...(pods[0]?.ports?.declared ?? []),
      ...services.flatMap(({ targetPorts = [] }) => targetPorts),
      ...services.flatMap(({ name }) => this.#state.routes.portsOf(this.#namespace, name)),
    ];
    const storePort = ports.find((each) => STORE_PORT.test(String(each)));
    const isFront = services.length === 0 || services.some(({ name }) => this.#routed.has(name));
    const depth = depthOf(isFront, storePort !== undefined, peer);
    // Only the end of a name counts, because `redis-exporter` is no Redis.
    const protocols = protocolsOfNames([...ports, workload.ref.name.replace(/.*-/, '')]);
    return { services, ports, storePort, protocols, depth, sharables: sharablesOf(peer) };
  });

  /** Finds the workloads behind a Service. Returns nothing if it selects only pods of an unknown workload. */
  readonly #behind = oncePer((service: ServiceFacts): readonly Target[] => {
    const all = this.#all.filter((each) => this.#role(each).services.includes(service));
    // A workload without pods is left out if another has some: it may be the idle half of a blue-green pair.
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
    // A pod's address names a backend only with a port on which it listens. Otherwise it may be that of a client.
    if (server) return this.listensOn(server, port) ? [{ host, server }] : [];
    return port !== undefined && port < FIRST_EPHEMERAL_PORT ? [{ host, state: 'Outside' }] : [];
  }
}
