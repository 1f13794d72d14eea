// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the backends of a workload without traces, and what the API server says about each. A backend is named in
 * the workload's settings or in its logged errors, or else guessed by `Peers`.
 */

import type { CrashLog } from '../../../../api/incident-crash.ts';
import type { DependencyClue, ErrorClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { Consumer } from '../../../../kubernetes/cache/changes/reach.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { hasEnded } from '../availability/evictions.ts';
import type { Link, Peers } from './peers.ts';
import { isRead, type Reader } from './reader.ts';

const MAX = { backends: 8, configMaps: 4 } as const;
/** How long before the onset a change or a restart of a backend counts. */
const BEFORE_MS = { change: 1_800_000, restart: 120_000 } as const;

/** Returns the line of an Incident's crash log before its data was dropped; `undefined`: it has not been read. */
export type CrashLineOf = (incidentUid: string) => CrashLog | undefined;

/** What one investigation works with. */
export interface Inquiry {
  readonly state: ClusterState;
  readonly peers: Peers;
  readonly reader: Reader;
  readonly onsetMs: UnixMs;
  readonly crashLineOf?: CrashLineOf | undefined;
}

/**
 * Resolves the hosts in the variables and arguments of a workload's newest pod, and in the ConfigMap keys that it
 * uses.
 */
const settingLinks = (
  { reader, peers }: Inquiry,
  { workload, pods, uses }: Consumer,
): readonly Link[] => {
  const [newest] = pods.toSorted((a, b) => b.facts.createdAtMs - a.facts.createdAtMs);
  // Without a pod there are no settings, which is treated like a failed read.
  const settings = newest ? reader.settingsOf(newest.facts) : 'Failed';
  const configMaps = Map.groupBy(
    uses.filter(({ kind }) => kind === 'ConfigMap'),
    ({ name }) => name,
  );
  const configMapHosts = [...configMaps].slice(0, MAX.configMaps).flatMap(([name, used]) => {
    const hosts = reader.hostsIn(name, workload.ref);
    // Only the keys that the pods use count. A use that lists no keys takes the whole ConfigMap, as `envFrom` does.
    return (isRead(hosts) ? hosts : [])
      .filter(({ key }) => used.some(({ keys }) => keys.length === 0 || keys.includes(key)))
      .map(({ host, key }) => ({ host, key: `${name}/${key}` }));
  });
  return [...(isRead(settings) ? settings.hosts : []), ...configMapHosts].flatMap(({ host, key }) =>
    peers.resolve(host).map((target) => ({ ...target, source: { type: 'Setting', name: key } })),
  );
};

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
    if (logged.some(({ host }) => host === link.host)) return true;
    return link.state === 'Missing' && wasRecentService(link.host);
  };
  const configured = settingLinks(inquiry, client).filter(isConfirmed);
  const named = [...configured, ...logged].filter(({ server }) => server !== client);
  // Workloads that share a Secret or release are always candidates. Data stores are guessed by their port only if none
  // is named.
  const hasStore = named.some(({ server }) => server && peers.isStore(server));
  const shared = peers.sharing(client);
  const guessed = hasStore ? [] : peers.stores(client, shared);
  // A guess is wrong if that workload's settings name the client: the calls then go the other way.
  const isCaller = ({ server }: Link): boolean =>
    server !== undefined && settingLinks(inquiry, server).some((each) => each.server === client);
  return [
    ...named,
    ...[...shared, ...guessed].slice(0, MAX.backends).filter((each) => !isCaller(each)),
  ];
};

const stateOf = (ready: number, desired: number): DependencyClue['state'] => {
  if (ready === 0) return desired === 0 ? 'Stopped' : 'Down';
  return ready < desired ? 'Degraded' : 'Ready';
};

/** Describes the state of a backend's workload, and whether it was restarted or changed around the onset. */
const healthOf = ({ state, onsetMs }: Inquiry, { workload, pods }: Consumer) => {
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
