// SPDX-License-Identifier: Apache-2.0
/**
 * Reads Events and Nodes for the few objects whose status does not say what is wrong. Watching them would mean
 * receiving every failed probe and every heartbeat of the cluster.
 *
 * A lookup never waits. It returns the last result, or `null` if there is none yet, and `refresh` starts the reads.
 */

import type { NodeFacts } from '../../../../base/domain/actions/healing.ts';
import type { MonoMs } from '../../../../base/domain/runtime/clock.ts';
import { messageOf } from '../../../../kubernetes/objects/message.ts';
import { nodeFacts } from '../../../../kubernetes/objects/placement.ts';
import { type ObservedPod, observedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { MAX_STATUS_MESSAGE } from '../../../../kubernetes/objects/pod-trouble.ts';
import { textAt, timeAt } from '../../../../kubernetes/objects/raw-json.ts';
import { type Place, readList } from '../../../gather/reads.ts';
import type { HealingPorts } from '../../ports.ts';
import type { Evaluation, EventsOf, ObjectEvent } from './finding.ts';

/** A list is read again after a quarter of the time since it was first needed, within these bounds. */
const REREAD_MS = { least: 15_000, most: 300_000 } as const;
/** How many reads may run at once. The API server has no cache for Events, so each read goes to etcd. */
const MAX_READS = 20;
const MAX_EVENTS = 8;
const FAILURE_WINDOW_MS = 120_000;
const CORE = { group: '', version: 'v1' } as const;

type Ports = Pick<HealingPorts, 'cluster' | 'clock' | 'analysis'>;

interface Entry<T = unknown> {
  readonly namespace: string | undefined;
  /** Resolves to `null` if the read fails. */
  readonly read: () => Promise<readonly T[] | null>;
  /** The longest time between two reads. */
  readonly mostMs: number;
  /** When it was first requested. */
  readonly firstMs: MonoMs;
  /** When the next read is due; `Infinity` while one is under way. */
  dueMs: MonoMs;
  items: readonly T[] | null;
}

export const eventOf = (raw: unknown): ObjectEvent => ({
  reason: textAt(raw, 'reason').slice(0, 63),
  message: messageOf(raw).slice(0, MAX_STATUS_MESSAGE),
  firstMs: timeAt(raw, 'firstTimestamp') ?? timeAt(raw, 'eventTime') ?? undefined,
  lastMs:
    timeAt(raw, 'series', 'lastObservedTime') ??
    timeAt(raw, 'lastTimestamp') ??
    timeAt(raw, 'eventTime') ??
    0,
});

export class Lookups {
  readonly #ports: Ports;
  /** The entries that were requested before the last `refresh`. */
  #entries = new Map<string, Entry>();
  /** The entries that have been requested since. */
  #requested = new Map<string, Entry>();
  #reading = 0;

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  readonly eventsOf: EventsOf = ({ namespace, uid }) =>
    this.#list(
      uid,
      { ...CORE, resource: 'events', namespace, fieldSelector: `involvedObject.uid=${uid}` },
      (items) =>
        items
          .filter((raw) => textAt(raw, 'involvedObject', 'uid') === uid)
          .map(eventOf)
          .sort((a, b) => b.lastMs - a.lastMs)
          .slice(0, MAX_EVENTS),
    );

  readonly nodes = (): readonly NodeFacts[] | null =>
    this.#list('nodes', { ...CORE, resource: 'nodes' }, (items) => items.map(nodeFacts));

  /** Lists pods in a namespace that another shard watches. */
  pods(namespace: string, labelSelector: string): readonly ObservedPod[] | null {
    const place = { ...CORE, resource: 'pods', namespace, labelSelector };
    return this.#list(
      labelSelector,
      place,
      (items) => items.flatMap((raw) => observedPod(raw) ?? []),
      REREAD_MS.least,
    );
  }

  /** Counts the requests to a Service that have failed at an ingress controller. */
  readonly failuresAt: Evaluation['failuresAt'] = ({ namespace, name }, fromMs) => {
    const counts = this.#lookUp(`${namespace}/${name}`, namespace, async () => {
      const { analysis, clock } = this.#ports;
      const sinceMs = Math.max(fromMs, clock.wallMs() - FAILURE_WINDOW_MS);
      const { count } = await analysis.query({
        kind: 'ingress-failures',
        namespace,
        name,
        sinceMs,
      });
      // The cache holds lists, so the count is wrapped in one.
      return [count];
    });
    return counts?.[0] ?? null;
  };

  /** Forgets what was not requested since the last call, and starts the reads that are due. */
  refresh(mayRead: boolean): void {
    this.#entries = this.#requested;
    this.#requested = new Map();
    if (!mayRead) return;
    const nowMs = this.#ports.clock.monoMs();
    const due = [...this.#entries.values()]
      .filter(({ dueMs }) => dueMs <= nowMs)
      .sort((a, b) => a.dueMs - b.dueMs);
    // Namespaces take turns, so that one with many broken workloads does not delay the others.
    const inTurn = [...Map.groupBy(due, ({ namespace }) => namespace).values()]
      .flatMap((entries) => entries.map((entry, turn) => ({ entry, turn })))
      .sort((a, b) => a.turn - b.turn);
    for (const { entry } of inTurn.slice(0, MAX_READS - this.#reading)) void this.#read(entry);
  }

  #list<T>(
    key: string,
    place: Place,
    parse: (items: readonly unknown[]) => readonly T[],
    mostMs?: number,
  ) {
    return this.#lookUp(
      key,
      place.namespace,
      async () => {
        const read = await readList(this.#ports, place);
        return read.kind === 'known' ? parse(read.value) : null;
      },
      mostMs,
    );
  }

  /** Returns the cached items, and records the request so that the next `refresh` keeps the entry and reads it. */
  #lookUp<T>(
    key: string,
    namespace: string | undefined,
    read: Entry<T>['read'],
    mostMs: number = REREAD_MS.most,
  ): readonly T[] | null {
    const nowMs = this.#ports.clock.monoMs();
    const known = (this.#requested.get(key) ?? this.#entries.get(key)) as Entry<T> | undefined;
    const entry = known ?? { namespace, read, mostMs, firstMs: nowMs, dueMs: nowMs, items: null };
    this.#requested.set(key, entry);
    return entry.items;
  }

  async #read(entry: Entry): Promise<void> {
    entry.dueMs = Number.POSITIVE_INFINITY;
    this.#reading += 1;
    const items = await entry.read().catch(() => null);
    this.#reading -= 1;
    const nowMs = this.#ports.clock.monoMs();
    const pauseMs = Math.max(REREAD_MS.least, (nowMs - entry.firstMs) / 4);
    entry.dueMs = nowMs + Math.min(entry.mostMs, pauseMs);
    // After a failed read, an empty list lets the outage be reported with less detail. `null` would block the report.
    entry.items = items ?? entry.items ?? [];
  }
}
