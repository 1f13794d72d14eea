// SPDX-License-Identifier: Apache-2.0
/**
 * Decides which server a logged error is about. The host in the error says most. Without one, the error's words must
 * fit the kind of the server, and no other server may fit as well, inside the namespace or outside.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type {
  Clue,
  DependencyClue,
  ErrorClue,
  OutsideClue,
} from '../../../../base/domain/diagnosis/clue.ts';
import {
  differInProtocol,
  shareProtocol,
} from '../../../../base/domain/telemetry/logs/protocols.ts';
import type { Backend, Leads } from '../model.ts';
import { isAboutLocalServer, originOf } from './error-meanings.ts';
import { isStore } from './surroundings.ts';

/** The ranges from which clusters take the addresses of pods: private and shared IPv4, and any IPv6. */
const POD_ADDRESS = /^(?:10|172\.(?:1[6-9]|2\d|3[01])|192\.168|100|24\d)\.|:/;

const linksOf = (clues: readonly Clue[], { uid }: WorkloadRef): readonly DependencyClue[] =>
  clues.filter((each) => each.type === 'Dependency').filter(({ workload }) => workload.uid === uid);

const isBackend = (link: DependencyClue): link is Backend => link.server !== undefined;

export const isConfigured = ({ sources }: DependencyClue): boolean =>
  sources.some(({ type }) => type === 'Setting');

/** Returns the backend and its own backends. A service may pass on the error of its database. */
const pathOf = (clues: readonly Clue[], link: Backend): readonly DependencyClue[] => [
  link,
  ...linksOf(clues, link.server),
];

const fitsWords = (clues: readonly Clue[], link: Backend, error: ErrorClue): boolean =>
  pathOf(clues, link).some(({ protocols }) => shareProtocol(protocols, error.protocols));

/**
 * Returns whether an error names an outside host. A single word is not enough, because it may be a Service without a
 * selector. An IP address counts only if a setting has it too, because it may be that of a replaced pod.
 */
const namesOutside = (clues: readonly Clue[], { workload, host = '' }: ErrorClue): boolean =>
  linksOf(clues, workload)
    .filter((link) => link.state === 'Outside' && link.host === host && host.includes('.'))
    .some((link) => /\.[a-z]+$/.test(host) || isConfigured(link));

/** Returns whether an error cannot come from this backend of the workload that logs it. */
export const rulesOut = (clues: readonly Clue[], error: ErrorClue, link: Backend): boolean => {
  if (error.server?.uid === link.server.uid) return false;
  const { protocols = [] } = link;
  // A public name may lead back to an HTTP server of the namespace, through its route, but not to a database.
  if (namesOutside(clues, error)) return protocols.some((each) => each !== 'HTTP');
  return differInProtocol(protocols, error.protocols) && !fitsWords(clues, link, error);
};

/** Lists the outside servers in a workload's settings that an error can come from. */
const outsideServersOf = (clues: readonly Clue[], error: ErrorClue): readonly OutsideClue[] =>
  clues
    .filter((each) => each.type === 'Outside')
    .filter(({ workload }) => workload.uid === error.workload.uid)
    .filter(({ protocols }) => !differInProtocol(protocols, error.protocols));

const sole = (links: readonly Backend[]): WorkloadRef | undefined =>
  links.length === 1 ? links[0]?.server : undefined;

/** Finds the workload that an error is about. If the error names no host, that is known only if there is no choice. */
export const serverOf = ({ clues, around }: Leads, error: ErrorClue): WorkloadRef | undefined => {
  // A host that leads to no workload gives `undefined`. The error is about that host, so no backend is guessed.
  if (error.server || error.host || isAboutLocalServer(error)) return error.server;
  const links = linksOf(clues, error.workload);
  const linked = links.filter(isBackend).filter((each) => !rulesOut(clues, error, each));
  const secondHop = linked.flatMap(({ server }) => linksOf(clues, server));
  // With a proxy in front of a database, the client may be linked to both. Only the proxy is taken to be called.
  const firstHop = linked.filter(({ server }) =>
    secondHop.every((each) => each.server?.uid !== server.uid),
  );
  const outside = outsideServersOf(clues, error);

  // A server of the very kind that the words show goes before all whose kind is not known.
  const fitting = firstHop.filter(({ protocols }) => shareProtocol(protocols, error.protocols));
  if (outside.some(({ protocols }) => shareProtocol(protocols, error.protocols))) return undefined;
  if (fitting.length > 0) return sole(fitting) ?? sole(fitting.filter(isConfigured));
  if (outside.length > 0) return undefined;

  // An error that a server has sent is taken to come from a store, so the other backends are no alternative.
  const onlyStore = sole(firstHop.filter(({ server }) => isStore(around, server)));
  if (onlyStore && originOf(error) === 'Server') return onlyStore;
  return links.every(isBackend) ? sole(firstHop) : undefined;
};

/** A server that is no workload of the namespace. */
export interface OutsideServer {
  /** Only if a setting has it too. Any client can get a host into a log. */
  readonly host?: string | undefined;
  /** The variable, or the key of a ConfigMap, that has its address. */
  readonly setting?: string | undefined;
}

const outsideServerByWords = (
  { clues, backends }: Leads,
  error: ErrorClue,
): OutsideServer | undefined => {
  const fitting = outsideServersOf(clues, error).filter(({ protocols }) =>
    shareProtocol(protocols, error.protocols),
  );
  // A setting outweighs a backend that is only guessed.
  const rivals = fitting.length > 0 ? backends.filter(isConfigured) : backends;
  if (rivals.some((each) => !rulesOut(clues, error, each))) return undefined;
  if (fitting.length > 0)
    return { setting: fitting.length === 1 ? fitting[0]?.setting : undefined };
  // The address is in a Secret. No known backend is of the kind that the error shows.
  return error.protocols?.length ? {} : undefined;
};

/** Finds the outside server that the client's error is about, by its host or else by its words. */
export const outsideServerOf = (leads: Leads, error: ErrorClue): OutsideServer | undefined => {
  if (error.server || isAboutLocalServer(error)) return undefined;
  if (!error.host) return outsideServerByWords(leads, error);
  const link = linksOf(leads.clues, error.workload).find(({ host }) => host === error.host);
  // The host is the pod itself, or a Service that is missing or has no pods.
  if (link?.state !== 'Outside') return undefined;
  const setting = link.sources.find(({ type }) => type === 'Setting')?.name;
  if (namesOutside(leads.clues, error)) return { host: setting && link.host, setting };
  // The members of a cluster call each other over HTTP, also at the address of a pod that is gone.
  const mayBePod = error.protocols?.includes('HTTP') && POD_ADDRESS.test(error.host);
  return mayBePod ? undefined : outsideServerByWords(leads, error);
};
