// SPDX-License-Identifier: Apache-2.0
/** Live reads as facts: whatever cannot be read is unknown, with the reason. */

import { type Fact, known, unknown } from '../../base/domain/actions/fact.ts';
import type { ApiReply, ApiRequest, ClusterPort } from '../../base/domain/cluster/cluster.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import { listAt } from '../../kubernetes/objects/raw-json.ts';

/** What a read needs. */
export interface ReadPorts {
  readonly cluster: ClusterPort;
  readonly clock: Pick<Clock, 'wallMs'>;
  /** Without it every list is read again. */
  readonly longLists?: Record<
    'read' | 'readLive' | 'readRecent',
    (place: Place) => Promise<Fact<readonly unknown[]>>
  >;
}

/** Where something is read, without the verb. */
export type Place = Omit<ApiRequest, 'verb' | 'body' | 'patchType' | 'dryRun'>;

const placeText = ({ resource, namespace, name }: Place): string =>
  [resource, namespace, name].filter((part) => part !== undefined).join('/');

const failure = (reply: Exclude<ApiReply, { kind: 'ok' }>): string =>
  reply.kind === 'refused' ? `${reply.status} ${reply.reason} ${reply.message}` : reply.message;

/** Reads one object; a known `null` means that the API server says it does not exist. */
export const readObject = async (ports: ReadPorts, place: Place): Promise<Fact<unknown>> =>
  objectFact(ports, place, await ports.cluster.send({ verb: 'get', ...place }));

/** Marks reads for {@link readIfPermitted} that only add to what is known, so that no failure of them blocks a decision. */
export const bestEffort = (
  places: Readonly<Record<string, Place>>,
): Readonly<Record<string, Place>> =>
  Object.fromEntries(
    Object.entries(places).map(([name, place]) => [name, { ...place, mayFail: true }]),
  );

/** The same where the permission is optional; a known `undefined` means that it is not granted. */
export const readIfPermitted = async (
  ports: ReadPorts,
  { mayFail, ...place }: Place & { readonly mayFail?: true },
): Promise<Fact<unknown>> => {
  const reply = await ports.cluster.send({
    verb: place.name === undefined ? 'list' : 'get',
    ...place,
  });
  return (mayFail ? reply.kind !== 'ok' : reply.kind === 'refused' && reply.status === 403)
    ? known(undefined, ports.clock.wallMs(), `GET ${placeText(place)}`)
    : objectFact(ports, place, reply);
};

const objectFact = (ports: ReadPorts, place: Place, reply: ApiReply): Fact<unknown> => {
  const source = `GET ${placeText(place)}`;
  if (reply.kind === 'ok') return known(reply.body, ports.clock.wallMs(), source);
  if (reply.kind === 'refused' && reply.status === 404) {
    return known(null, ports.clock.wallMs(), source);
  }
  return unknown(`${source}: ${failure(reply)}`);
};

/** Reads a whole list from the quorum. */
export const readList = async (
  ports: ReadPorts,
  place: Place,
  isOptional = false,
): Promise<Fact<readonly unknown[]>> => {
  const reply = await ports.cluster.send({ verb: 'list', ...place });
  const source = `LIST ${placeText(place)}`;
  if (isOptional && reply.kind === 'refused' && [403, 404].includes(reply.status))
    return known([], ports.clock.wallMs(), source);
  if (reply.kind !== 'ok') return unknown(`${source}: ${failure(reply)}`);
  return known(listAt(reply.body, 'items'), ports.clock.wallMs(), source);
};

/** Reads a list of what is around a target: a long one may be a few seconds old. */
export const readAround: typeof readList = (ports, place) =>
  ports.longLists?.read(place) ?? readList(ports, place);

/** Lets the parts of one gathering share a read that several need, and one start it before the others ask. */
export const sharingReads = <Ports extends ReadPorts>(ports: Ports): Ports => {
  const replies = new Map<string, Promise<ApiReply>>();
  const send = (request: ApiRequest): Promise<ApiReply> => {
    const key = JSON.stringify(request);
    return replies.getOrInsertComputed(key, () => ports.cluster.send(request));
  };
  return { ...ports, cluster: { send } };
};

/** Computes one fact from another; an unknown one stays what it is. */
export const mapFact = <T, U>(fact: Fact<T>, compute: (value: T) => U): Fact<U> =>
  fact.kind === 'known' ? { ...fact, value: compute(fact.value) } : fact;

/** Computes a fact from two; unknown as soon as one is, observed when the older one was. */
export const bothFacts = <A, B, U>(
  first: Fact<A>,
  second: Fact<B>,
  compute: (a: A, b: B) => U,
): Fact<U> => {
  if (first.kind === 'unknown') return first;
  if (second.kind === 'unknown') return second;
  return known(
    compute(first.value, second.value),
    Math.min(first.observedAtMs, second.observedAtMs),
    `${first.source}, ${second.source}`,
  );
};
