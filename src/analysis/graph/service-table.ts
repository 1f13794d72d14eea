// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import { saidByOf } from '../../base/domain/identity-claim.ts';
import type { ServiceId } from '../../base/domain/service-graph.ts';
import type { SpanSender } from '../../base/domain/telemetry.ts';
import { Quota } from '../core/sender-quota.ts';
import { type NodeTable, OVERFLOW_NODE } from './node-table.ts';

/** The service that stands for all beyond the limit. */
export const OVERFLOW_SERVICE = 0;
/** A longer text is no name that anybody gave a service; the rest of it is cut off. */
const MAX_TEXT = 128;
/** Values of `service.namespace` whose first user is remembered, for one service name. */
const MAX_HOMES = 64;
/** Two services of one name; or two that speak for one pod. */
const AMBIGUOUS = -1;

const cut = (text: string): string => (text.length > MAX_TEXT ? text.slice(0, MAX_TEXT) : text);

/** One version of a service. */
export interface ServiceEntry extends ServiceId {
  /** Number of the service's node, the same for all versions. */
  readonly node: number;
  /** Operations that have series of their own. */
  operations: number;
  lastSeenMs: UnixMs;
}

/** The services that send spans, each version by a number; bounded. */
export class ServiceTable {
  readonly #room: Quota;
  readonly #nodes: NodeTable;
  readonly #ids = new Map<string, number>();
  readonly #free: number[] = [];
  readonly #entries: (ServiceEntry | undefined)[];
  readonly #nodeIds: Uint32Array;
  /**
   * The node of the only service with a name; -1: there are several. Those of senders that may not speak
   * for all are apart: they are asked only where nobody else knows the name.
   */
  #byName = new Map<string, number>();
  #byRestrictedName = new Map<string, number>();
  /** By service name, the Kubernetes namespace whose pods first used each `service.namespace` with it. */
  readonly #homes = new Map<string, Map<string, string>>();
  /** Spans of services that found no room. */
  overflows = 0;

  constructor(maxServices: number, nodes: NodeTable) {
    this.#room = new Quota(maxServices);
    this.#nodes = nodes;
    this.#nodeIds = new Uint32Array(maxServices + 1).fill(OVERFLOW_NODE);
    this.#entries = [
      { namespace: '', name: '', version: '', node: OVERFLOW_NODE, operations: 0, lastSeenMs: 0 },
    ];
  }

  /** Versions of services known now. */
  get size(): number {
    return this.#ids.size;
  }

  /** Gives a service. */
  get(id: number): ServiceEntry {
    return this.#entries[id] ?? this.#entries[OVERFLOW_SERVICE]!;
  }

  /** Gives the number of a service's node. */
  nodeOf(id: number): number {
    return this.#nodeIds[id]!;
  }

  /**
   * Finds or makes the service of a sender. Staging and production often use the same names, and must not be added
   * up: in every namespace but the first to use a name, `service.namespace` begins with the Kubernetes namespace.
   * @param home the namespace of the sender's pod; empty: unknown
   * @returns {@link OVERFLOW_SERVICE}: there is no room
   */
  id(sender: SpanSender, home: string, nowMs: UnixMs): number {
    const name = cut(sender.service.name);
    let namespace = cut(sender.service.namespace);
    if (home === '') return this.#idOf(sender, namespace, name, nowMs);
    const homes = this.#homes.get(name) ?? new Map<string, string>();
    const saidBy = saidByOf(sender.claim) ?? '';
    while ((homes.get(`${namespace}\0${saidBy}`) ?? home) !== home) {
      namespace = namespace === '' ? home : `${home}/${namespace}`;
    }
    const id = this.#idOf(sender, namespace, name, nowMs);
    if (id !== OVERFLOW_SERVICE && homes.size < MAX_HOMES) {
      this.#homes.set(name, homes.set(`${namespace}\0${saidBy}`, home));
    }
    return id;
  }

  #idOf(sender: SpanSender, namespace: string, name: string, nowMs: UnixMs): number {
    const version = cut(sender.version);
    const saidBy = saidByOf(sender.claim);
    const key = `${namespace}\0${name}\0${version}\0${saidBy ?? ''}`;
    const known = this.#ids.get(key);
    if (known !== undefined) {
      this.get(known).lastSeenMs = nowMs;
      return known;
    }
    const said = saidBy === undefined ? {} : { saidBy };
    if (!this.#room.has(said)) {
      this.overflows += 1;
      return OVERFLOW_SERVICE;
    }
    this.#room.take(said);
    const node = this.#nodes.idOfSender({ kind: 'service', namespace, name, system: '', ...said });
    const id = this.#free.pop() ?? this.#entries.length;
    this.#entries[id] = {
      namespace,
      name,
      version,
      ...said,
      node,
      operations: 0,
      lastSeenMs: nowMs,
    };
    this.#nodeIds[id] = node;
    this.#ids.set(key, id);
    this.#noteName(this.get(id));
    return id;
  }

  /** Finds the node of the only service with a name; -1: there is none, or several. */
  nodeNamed(name: string): number {
    return this.#byName.get(name) ?? this.#byRestrictedName.get(name) ?? AMBIGUOUS;
  }

  /** Forgets versions that were not seen since a time and have no series. @returns how many */
  expire(beforeMs: UnixMs): number {
    let expired = 0;
    for (const [key, id] of this.#ids) {
      const entry = this.get(id);
      if (entry.operations > 0 || entry.lastSeenMs >= beforeMs) continue;
      this.#ids.delete(key);
      this.#room.giveBack(entry);
      this.#entries[id] = undefined;
      this.#free.push(id);
      expired += 1;
    }
    if (expired > 0) {
      this.#renameAll();
      this.#releaseHomes();
    }
    return expired;
  }

  /** The nodes of all services. */
  nodes(): readonly number[] {
    return [...this.#ids.values()].map((id) => this.get(id).node);
  }

  /** A name is released when all its services are gone, so that none changes its identity while it sends. */
  #releaseHomes(): void {
    for (const name of this.#homes.keys()) {
      if (!this.#byName.has(name) && !this.#byRestrictedName.has(name)) this.#homes.delete(name);
    }
  }

  #noteName({ name, node, saidBy }: ServiceEntry): void {
    const names = saidBy === undefined ? this.#byName : this.#byRestrictedName;
    const known = names.get(name);
    names.set(name, known === undefined || known === node ? node : AMBIGUOUS);
  }

  #renameAll(): void {
    this.#byName = new Map();
    this.#byRestrictedName = new Map();
    for (const id of this.#ids.values()) this.#noteName(this.get(id));
  }
}
