// SPDX-License-Identifier: Apache-2.0
/** The bounded storage of the change log. */
import type { ChangeKind, ObservedChange } from '../../../base/domain/diagnosis/change.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { ScopedChange, Snapshot } from '../../objects/changes/snapshot.ts';
import { keyOf } from './reach.ts';

const MAX_BYTES = { all: 4 * 2 ** 20, namespace: 2 ** 19 } as const;
/** An autoscaler or a controller that keeps writing one object must not push out the others. */
const MAX_OF_OBJECT = 8;

export interface Entry extends ScopedChange {
  /** Each poll extends `knownUntilMs` of a Release. */
  change: ObservedChange;
  /** Of a deleted object, to compare it with its successor. */
  readonly last?: Snapshot | undefined;
  /** Digest of the version before the change, to recognize its return. */
  readonly replaced?: string | undefined;
  /** Of a ConfigMap or Secret, by workload: when a container first started with it; `null`: none has yet. */
  loadedMs?: Map<string, UnixMs | null>;
}

interface Share {
  /** With the bytes of each, in the order in which they were seen. */
  readonly entries: Map<Entry, number>;
  /** The newest change of each kind that was dropped for lack of memory. */
  readonly droppedMs: Map<ChangeKind, UnixMs>;
  bytes: number;
}

const sourceOf = ({ change, scopes }: Entry): string =>
  `${change.kind} ${keyOf(change.object)} ${scopes[0]?.workload}`;

/** Two replicas see the same change within this time. */
const SAME_MS = 2_000;

const isBefore = ({ change: a }: Entry, { change: b }: Entry): boolean =>
  a.atMs + SAME_MS < (b.earliestMs ?? b.atMs);

/** A tool that corrects drift answers a write within that time too. */
const isAnswered = ({ change: a }: Entry, { change: b }: Entry): boolean =>
  a.manager !== b.manager && b.overwritesMs !== undefined;

const isSameChange = (a: Entry, b: Entry): boolean =>
  !isAnswered(a, b) &&
  !isBefore(a, b) &&
  !isBefore(b, a) &&
  sourceOf(a) === sourceOf(b) &&
  (a.change.operation === 'Deleted') === (b.change.operation === 'Deleted');

/** When it is full, the namespace that uses the most loses its oldest entries. */
export class Entries {
  readonly #shares = new Map<string, Share>();
  #bytes = 0;

  in(namespace: string): readonly Entry[] {
    return [...(this.#shares.get(namespace)?.entries.keys() ?? [])];
  }

  droppedMs(namespace: string, kind: ChangeKind): UnixMs {
    return this.#shares.get(namespace)?.droppedMs.get(kind) ?? -Infinity;
  }

  add(entry: Entry): void {
    const { namespace, name } = entry.change.object;
    const share = this.#shares.getOrInsert(namespace, {
      entries: new Map(),
      droppedMs: new Map(),
      bytes: 0,
    });
    const bytes = 512 + 3 * JSON.stringify(entry).length;
    share.entries.set(entry, bytes);
    share.bytes += bytes;
    this.#bytes += bytes;
    const same = this.in(namespace).filter(
      (each) => each.change.object.name === name && sourceOf(each) === sourceOf(entry),
    );
    for (const each of same.slice(0, -MAX_OF_OBJECT)) this.#delete(share, each);
    while (share.bytes > MAX_BYTES.namespace) this.#dropOldest(share);
    while (this.#bytes > MAX_BYTES.all)
      this.#dropOldest([...this.#shares.values()].reduce((a, b) => (b.bytes > a.bytes ? b : a)));
  }

  /** Adds a change that was not seen when it was made, unless it is known. It replaces an entry that lacks its fields. */
  insert(entry: Entry): void {
    const { namespace } = entry.change.object;
    const same = this.in(namespace).find((each) => isSameChange(each, entry));
    if (same && (same.change.fields.length > 0 || entry.change.fields.length === 0)) return;
    const later = this.in(namespace).filter(
      (each) => each !== same && each.change.atMs > entry.change.atMs,
    );
    const share = this.#shares.get(namespace);
    if (share && same) this.#delete(share, same);
    this.add(entry);
    for (const each of later) {
      const bytes = share?.entries.get(each) ?? 0;
      if (share?.entries.delete(each)) share.entries.set(each, bytes);
    }
  }

  forget(namespace: string): void {
    this.#bytes -= this.#shares.get(namespace)?.bytes ?? 0;
    this.#shares.delete(namespace);
  }

  #dropOldest(share: Share): void {
    const [oldest] = share.entries.keys();
    if (oldest === undefined) return;
    const { kind, atMs } = oldest.change;
    share.droppedMs.set(kind, Math.max(atMs, share.droppedMs.get(kind) ?? atMs));
    this.#delete(share, oldest);
  }

  #delete(share: Share, entry: Entry): void {
    const bytes = share.entries.get(entry) ?? 0;
    share.entries.delete(entry);
    share.bytes -= bytes;
    this.#bytes -= bytes;
  }
}
