// SPDX-License-Identifier: Apache-2.0
/**
 * Remembers who changed which workload, since the API server forgets Events after an hour. Bounded twice: an
 * autoscaler that changes its mind every minute pushes out its own past and nobody else's, and when all is full the
 * namespace with the most Events loses its oldest.
 */

import type { KubernetesEvent } from '../../base/domain/cluster/told-event.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** Events of one object: two days of one that scales every hour. */
const MAX_PER_OBJECT = 50;
/** Events of all objects: about 10 MB. */
const MAX_ALL = 20_000;

/** The Events of one namespace. */
interface Share {
  /** By object, then by the Event's uid; both in the order in which they were heard of last. */
  readonly objects: Map<string, Map<string, KubernetesEvent>>;
  size: number;
}

const objectOf = ({ kind, name }: KubernetesEvent): string => JSON.stringify([kind, name]);

/** What is asked for. */
export interface EventQuery {
  readonly namespace: string;
  /** Objects by name; those whose names begin with it and a hyphen are meant too, as pods are called. */
  readonly names: readonly string[];
}

export class EventMemory {
  readonly #namespaces = new Map<string, Share>();
  #size = 0;
  #forgottenUntilMs: UnixMs | null = null;

  /** Number of Events. */
  get size(): number {
    return this.#size;
  }

  /** Time of the newest Event that was dropped for want of room; `null`: none was. */
  get forgottenUntilMs(): UnixMs | null {
    return this.#forgottenUntilMs;
  }

  /** Takes a new Event, or a repeat of one. */
  remember(event: KubernetesEvent): void {
    const share = this.#namespaces.getOrInsert(event.namespace, { objects: new Map(), size: 0 });
    const object = objectOf(event);
    const known = share.objects.get(object) ?? new Map<string, KubernetesEvent>();
    if (!known.delete(event.id)) this.#count(share, 1);
    known.set(event.id, event);
    share.objects.delete(object);
    share.objects.set(object, known);
    if (known.size > MAX_PER_OBJECT) this.#forgetOldest(share, known);
    if (this.#size <= MAX_ALL) return;
    const largest = [...this.#namespaces.values()].reduce((a, b) => (b.size > a.size ? b : a));
    const [longestSilent] = largest.objects.values();
    if (longestSilent !== undefined) this.#forgetOldest(largest, longestSilent);
  }

  /** Finds Events, newest first. */
  find({ namespace, names }: EventQuery): readonly KubernetesEvent[] {
    return [...(this.#namespaces.get(namespace)?.objects.values() ?? [])]
      .filter((events) => {
        const [event] = events.values();
        return names.some((name) => event?.name === name || event?.name.startsWith(`${name}-`));
      })
      .flatMap((events) => [...events.values()])
      .toSorted((a, b) => b.lastMs - a.lastMs);
  }

  #count(share: Share, change: 1 | -1): void {
    share.size += change;
    this.#size += change;
  }

  #forgetOldest(share: Share, events: Map<string, KubernetesEvent>): void {
    const [oldest] = events.values();
    if (oldest === undefined) return;
    events.delete(oldest.id);
    this.#count(share, -1);
    this.#forgottenUntilMs = Math.max(this.#forgottenUntilMs ?? 0, oldest.lastMs);
    if (events.size === 0) share.objects.delete(objectOf(oldest));
    if (share.size === 0) this.#namespaces.delete(oldest.namespace);
  }
}
