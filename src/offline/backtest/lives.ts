// SPDX-License-Identifier: Apache-2.0
/**
 * What the output of `kubectl get` tells of each object over time: one list, several, or a watch. Output does not say
 * when it was taken, so a version counts from the newest moment that it, or any version before it, names.
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { controllerOf } from '../../kubernetes/objects/pod-facts.ts';
import { at, listAt, textAt, timeAt } from '../../kubernetes/objects/raw-json.ts';
import type { ModelObject } from '../simulate/api-server.ts';

/** An object from some moment on. */
export interface Version {
  readonly atMs: UnixMs;
  readonly object: ModelObject;
}

/** One object from its creation to its end. */
export interface Life {
  /** The oldest version that is known. */
  readonly first: Version;
  readonly later: readonly Version[];
  readonly fromMs: UnixMs;
  /** Infinity: it stays. */
  readonly untilMs: UnixMs;
  /** Its end was not seen: it is only missing from a list of `untilMs`. */
  readonly isMissed?: boolean;
}

/** Fields that tell of the past. Others, such as an expiry, may lie ahead. */
const MOMENT = /^(creationTimestamp|time|last(Transition|Update)Time|(started|finished)At)$/;

const newestIn = (value: unknown): UnixMs =>
  Object.entries(typeof value === 'object' ? (value ?? {}) : {}).reduce(
    (newest, [key, each]) =>
      Math.max(newest, MOMENT.test(key) ? (timeAt(value, key) ?? 0) : newestIn(each)),
    0,
  );

const writtenAt = ({ metadata, status }: ModelObject): UnixMs =>
  newestIn([at(metadata, 'managedFields'), { time: metadata.creationTimestamp }, status]);

/** The objects of a document: a list, its bare items, an event of a watch, or itself. */
const objectsIn = (document: unknown): readonly ModelObject[] => {
  const [kind, apiVersion] = [textAt(document, 'kind'), textAt(document, 'apiVersion')];
  // Items of the API server's own lists do not repeat their kind.
  const type = { kind: kind.replace(/List$/, ''), apiVersion };
  const all = kind.endsWith('List')
    ? listAt(document, 'items').map((item) => ({ ...type, ...Object(item) }))
    : [at(document, 'object') ?? document].flat();
  const needed = [['kind'], ['apiVersion'], ['metadata', 'name'], ['metadata', 'uid']];
  return all.filter((each) => needed.every((path) => textAt(each, ...path) !== ''));
};

/** Sorts documents into lives. What never was in a cluster, and so has no uid, is left out. */
export const livesOf = (documents: readonly unknown[]): readonly Life[] => {
  const orderOf = ({ metadata }: ModelObject): number => Number(metadata.resourceVersion) || 0;
  let nowMs = 0;
  const seen = documents
    .flatMap((document) => objectsIn(document).map((object) => ({ document, object })))
    .sort((a, b) => orderOf(a.object) - orderOf(b.object))
    .map((each) => {
      nowMs = Math.max(nowMs, writtenAt(each.object));
      return { ...each, atMs: nowMs };
    });
  const listsWithPods = [...Map.groupBy(seen, ({ document }) => document).values()]
    .filter((all) => all.length > 1 && all.some(({ object }) => object.kind === 'Pod'))
    .map((all) => ({
      atMs: all.at(-1)?.atMs ?? 0,
      uids: new Set(all.map(({ object }) => object.metadata.uid)),
    }))
    .sort((a, b) => a.atMs - b.atMs);
  return [...Map.groupBy(seen, ({ object }) => object.metadata.uid)].flatMap(([uid, versions]) => {
    const [first, ...later] = versions;
    if (first === undefined) return [];
    const last = later.at(-1) ?? first;
    const fromMs = timeAt(first.object.metadata, 'creationTimestamp') ?? 0;
    const life = { first, later, fromMs };
    if (textAt(last.document, 'type') === 'DELETED') return { ...life, untilMs: last.atMs };
    const owner = last.object.kind === 'Pod' ? controllerOf(last.object)?.uid : undefined;
    const without = listsWithPods.find(
      ({ atMs, uids }) => atMs > last.atMs && uids.has(owner ?? '') && !uids.has(uid),
    );
    const untilMs = without?.atMs ?? Number.POSITIVE_INFINITY;
    return { ...life, untilMs, isMissed: without !== undefined };
  });
};
