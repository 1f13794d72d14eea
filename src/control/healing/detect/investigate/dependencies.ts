// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the backends of a workload without traces, and what the API server says about each. A backend is named in
 * the workload's settings or in its logged errors, or else guessed by `Peers`.
 */

import {
  type DependencyClue,
  type ErrorClue,
  type OutsideClue,
  textOfError,
} from '../../../../base/domain/diagnosis/clue.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import {
  protocolsOfError,
  shareProtocol,
} from '../../../../base/domain/telemetry/logs/protocols.ts';
import type { Consumer } from '../../../../kubernetes/cache/changes/reach.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { hasEnded } from '../availability/evictions.ts';
import type { Link, Peers } from './peers.ts';
import { podRefOf } from './pod-logs.ts';
import { isRead, type Read, type Reader } from './reader.ts';
import type { PodSettings, SettingHost } from './settings.ts';

const MAX = { backends: 8, configMaps: 4 } as const;
/** How long before the onset a change or a restart of a backend counts. */
const BEFORE_MS = { change: 1_800_000, restart: 120_000 } as const;

/** What one investigation works with. */
export interface Inquiry {
  readonly state: ClusterState;
  readonly peers: Peers;
  readonly reader: Reader;
  readonly onsetMs: UnixMs;
}

/** Reads the settings of a workload's newest pod. While those are not known, the pod before it stands in. */
const podSettingsOf = (reader: Reader, { pods }: Consumer): Read<PodSettings> | undefined => {
  const [newest, previous] = pods
    .map(({ facts }) => facts)
    .sort((a, b) => Number(a.deleting) - Number(b.deleting) || b.createdAtMs - a.createdAtMs);
  const settings = newest && reader.settingsOf(newest);
  return typeof settings === 'string' && previous ? reader.settingsOf(previous) : settings;
};

/**
 * Lists the hosts in the variables and arguments of a workload, and in the ConfigMap keys that it uses. Unless the list
 * `isComplete`, a host that it lacks may still be in the settings.
 */
const configuredHosts = (
  { reader }: Inquiry,
  client: Consumer,
): { readonly hosts: readonly SettingHost[]; readonly isComplete: boolean } => {
  const settings = podSettingsOf(reader, client) ?? { hosts: [] };
  const configMaps = Map.groupBy(
    client.uses.filter(({ kind }) => kind === 'ConfigMap'),
    ({ name }) => name,
  );
  const inConfigMaps = [...configMaps].slice(0, MAX.configMaps).map(([name, used]) => {
    const hosts = reader.hostsIn(name, client.workload.ref);
    if (!isRead(hosts)) return hosts;
    // Only the keys that the pods use count. A use that lists no keys takes the whole ConfigMap, as `envFrom` does.
    return hosts
      .filter(({ key }) => used.some(({ keys }) => keys.length === 0 || keys.includes(key)))
      .map((each) => ({ ...each, key: `${name}/${each.key}` }));
  });
  const reads = [typeof settings === 'string' ? settings : settings.hosts, ...inConfigMaps];
  return {
    hosts: reads.flatMap((each) => (typeof each === 'string' ? [] : each)),
    isComplete: reads.every((each) => typeof each !== 'string'),
  };
};

const settingLinks = (peers: Peers, hosts: readonly SettingHost[]): readonly Link[] =>
  hosts.flatMap(({ host, key }) => {
    const targets = peers.isOutside(host)
      ? [{ host, state: 'Outside' } as const]
      : peers.resolve(host);
    return targets.map((target) => ({ ...target, source: { type: 'Setting', name: key } }));
  });

/** Returns one clue for each setting that names a server outside the namespace. */
export const outsideCluesOf = (inquiry: Inquiry, client: Consumer): readonly OutsideClue[] => {
  const clues = configuredHosts(inquiry, client).hosts.flatMap(
    ({ host, key, protocols }): readonly OutsideClue[] =>
      protocols && inquiry.peers.isOutside(host)
        ? [{ type: 'Outside', workload: client.workload.ref, setting: key, protocols }]
        : [],
  );
  return [...new Map(clues.map((each) => [`${each.setting} ${each.protocols}`, each])).values()];
};

/** Lists the brokers and databases outside the namespace that the settings of a workload name. */
export const outsideStoresOf = (inquiry: Inquiry, client: Consumer): readonly string[] =>
  configuredHosts(inquiry, client)
    .hosts.filter(({ protocols }) => protocols?.some((each) => each !== 'HTTP'))
    .map(({ host }) => host)
    .filter((host) => inquiry.peers.isOutside(host));

/** Lists the possible backends of a client: first those that its settings or errors name, then the guesses. */
const linksOf = (
  inquiry: Inquiry,
  client: Consumer,
  errors: readonly ErrorClue[],
): readonly Link[] => {
  const { peers, state, onsetMs } = inquiry;
  const logged = errors.flatMap(({ host, port }): readonly Link[] => {
    if (!host) return [];
    return peers
      .resolve(host, port)
      .map((each) => ({ ...each, source: { type: 'Error', name: host } }));
  });
  const wasRecentService = (host: string): boolean =>
    state.changes
      .in(client.workload.ref.namespace, onsetMs - BEFORE_MS.change)
      .some(({ object }) => object.kind === 'Service' && object.name === host);
  // A host from a setting is only a guess, and may be any word. It counts if it leads to something in the namespace, if
  // an error names it too, or if it is the name of a Service that was deleted recently.
  const isConfirmed = (link: Link): boolean => {
    // A link has no state if it leads to a workload, and `Down` if it leads to a Service without one.
    const existsInNamespace = link.state === undefined || link.state === 'Down';
    if (existsInNamespace) return true;
    if ([...logged, ...errors].some(({ host }) => host === link.host)) return true;
    return link.state === 'Missing' && wasRecentService(link.host);
  };
  const configured = settingLinks(peers, configuredHosts(inquiry, client).hosts).filter(
    isConfirmed,
  );
  const named = [...configured, ...logged].filter(({ server }) => server !== client);
  // Workloads that share a Secret or release are always candidates. A data store is guessed by its port only if none is
  // named, or if an error has the words of its kind, which none of the named ones has.
  const namedStores = named.flatMap(({ server }) =>
    server && peers.isStore(server) ? server : [],
  );
  const speaks = (server: Consumer | undefined, { protocols }: ErrorClue): boolean =>
    server !== undefined && shareProtocol(peers.protocolsOf(server), protocols);
  const unexplained = errors.filter((error) => !namedStores.some((each) => speaks(each, error)));
  const shared = peers.sharing(client);
  const guessed = peers
    .stores(client, shared)
    .filter(
      ({ server }) => namedStores.length === 0 || unexplained.some((each) => speaks(server, each)),
    );
  // A guess is wrong if that workload's settings name the client: the calls then go the other way. While its settings
  // are not known, only its place behind the client rules that out.
  const mayBeCaller = ({ server }: Link): boolean => {
    if (server === undefined) return false;
    const { hosts, isComplete } = configuredHosts(inquiry, server);
    if (!isComplete && !peers.isDeeper(server, client)) return true;
    return settingLinks(peers, hosts).some((each) => each.server === client);
  };
  return [
    ...named,
    ...[...shared, ...guessed].slice(0, MAX.backends).filter((each) => !mayBeCaller(each)),
  ];
};

const stateOf = (ready: number, desired: number): DependencyClue['state'] => {
  if (ready === 0) return desired === 0 ? 'Stopped' : 'Down';
  return ready < desired ? 'Degraded' : 'Ready';
};

/** Describes the state of a backend's workload, and whether it was restarted or changed around the onset. */
export const healthOf = ({ state, peers, onsetMs }: Omit<Inquiry, 'reader'>, server: Consumer) => {
  const { workload, pods } = server;
  const live = pods.map(({ facts }) => facts).filter((each) => !hasEnded(each));
  const ready = live.filter((each) => each.ready).length;
  const startedMs = Math.max(
    ...live.flatMap(({ containers }) => containers.map(({ startedAtMs }) => startedAtMs ?? 0)),
  );
  const unready = live.flatMap((each) =>
    each.ready ? [] : (each.notReadySinceMs ?? each.createdAtMs),
  );
  return {
    server: workload.ref,
    protocols: peers.protocolsOf(server),
    state: stateOf(ready, workload.desiredReplicas),
    unreadySinceMs: unready.length > 0 ? Math.min(...unready) : undefined,
    restartedMs: startedMs > onsetMs - BEFORE_MS.restart ? startedMs : undefined,
    changes: state.changes.of(workload.ref, onsetMs - BEFORE_MS.change),
  } as const;
};

/**
 * Ranks backends for the case that there are too many: those that an error names, then those not Ready, then those
 * just changed. The weights 4, 2 and 1 make each criterion outweigh all later ones.
 */
const interestOf = ({ sources, state, restartedMs, changes }: DependencyClue): number =>
  4 * Number(sources.some(({ type }) => type === 'Error')) +
  2 * Number(state !== 'Ready') +
  Number(restartedMs !== undefined || changes.length > 0);

/**
 * Returns one clue for each backend of a client, the most interesting first.
 * @param hop how far these backends are from the failing workload
 */
export const dependenciesOf = (
  inquiry: Inquiry,
  client: Consumer,
  errors: readonly ErrorClue[],
  hop: DependencyClue['hop'],
): readonly DependencyClue[] => {
  // Several links may lead to one backend. They are grouped by its workload, or by the host if it has none.
  const byBackend = Map.groupBy(
    linksOf(inquiry, client, errors),
    ({ server, host }) => server ?? host,
  );
  const clues = [...byBackend.values()].map((links): DependencyClue => {
    // A link without a workload always says why it has none, so the default only satisfies the compiler.
    const { host, server, state: whyNoServer = 'Down' } = links[0] as Link;
    const firstOfEachType = links
      .map(({ source }) => source)
      .filter(({ type }, index, all) => all.findIndex((each) => each.type === type) === index);
    return {
      type: 'Dependency',
      workload: client.workload.ref,
      hop,
      host,
      sources: firstOfEachType,
      ...(server ? healthOf(inquiry, server) : { state: whyNoServer, changes: [] }),
    };
  });
  return clues.sort((a, b) => interestOf(b) - interestOf(a)).slice(0, MAX.backends);
};

/** Go's HTTP client gives the URL, and then the IP address that it has dialed, unless that is of a proxy. */
const CALLED_NAME =
  /\b[A-Z][a-z]{2,5} \\?"https?:\/\/([a-z][a-z\d.-]{0,252})[:/"]\S* dial tcp [\d[]/;

/** Replaces an IP address that leads to no workload with the name that was called, if the error has it. */
export const withCalledName = (error: ErrorClue, peers: Peers): ErrorClue => {
  const host = CALLED_NAME.exec(textOfError(error))?.[1];
  return host && peers.isOutside(error.host ?? '') ? { ...error, host } : error;
};

/** Adds to an error the other replicas that it is about. */
export const withPeers = (error: ErrorClue, { pods }: Consumer): ErrorClue => {
  const words = `${textOfError(error)} ${error.host ?? ''}`.match(/[\w-]+(?:\.\d+)*/g) ?? [];
  const named = new Set<string>([...words, error.host ?? '']);
  const peers = pods
    .filter(({ facts }) => error.pods.every(({ uid }) => uid !== facts.uid))
    .filter(({ facts, ips }) => [facts.name, ...ips].some((each) => named.has(each)));
  return peers.length > 0 ? { ...error, peers: peers.map(podRefOf) } : error;
};

/** Adds to an error the kinds of server that it fits, unless a store logs it in the words of its own kind. */
export const withProtocols = (error: ErrorClue, peers: Peers, subject: Consumer): ErrorClue => {
  const protocols = protocolsOfError(textOfError(error), error.port);
  const own = peers.protocolsOf(subject).filter((each) => each !== 'HTTP');
  return shareProtocol(own, protocols) ? error : { ...error, protocols };
};

/**
 * Adds to an error the backend that it is about: the one that its host leads to or, if it names no host, the one that
 * listens on its port. The error is unchanged if several fit, or the workload itself does.
 */
export const withServer = (
  error: ErrorClue,
  peers: Peers,
  backends: readonly DependencyClue[],
): ErrorClue => {
  const { host, port, workload } = error;
  const candidates = host
    ? peers.resolve(host, port).flatMap(({ server }) => server ?? [])
    : backends
        .flatMap(({ server }) => (server && peers.find(server.uid)) ?? [])
        .filter((each) => peers.listensOn(each, port));
  const server = candidates.length === 1 ? candidates[0]?.workload.ref : undefined;
  return server && server.uid !== workload.uid ? { ...error, server } : error;
};
