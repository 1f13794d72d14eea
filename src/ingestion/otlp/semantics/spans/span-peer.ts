// SPDX-License-Identifier: Apache-2.0
import { PEER_KIND, SPAN_KIND } from '../../../../base/domain/telemetry/telemetry.ts';
import type { Columns } from '../../decode/columns.ts';
import type { SymbolTable } from '../../decode/symbol-table.ts';
import { DATABASE_SYSTEMS } from '../database-systems.ts';
import type { SpanAttributes } from './span-attributes.ts';
import { SPAN_ROLE } from './wanted-attributes.ts';

/** Operations on messages that the conventions have a client span for, though nothing is sent. */
const RECEIVE = 'receive';
const SETTLE = 'settle';

const SLASH = 0x2f;
const COLON = 0x3a;
const AT = 0x40;
const OPEN = 0x5b;
const CLOSE = 0x5d;
const QUESTION = 0x3f;
const HASH = 0x23;
const isLetter = (byte: number): boolean => (byte | 0x20) >= 0x61 && (byte | 0x20) <= 0x7a;

/**
 * Finds the host in the URL that an attribute is, without its port, and gives its symbol; 0: there is
 * none. Only the host becomes a symbol, since the rest is different each time.
 */
const hostOfUrl = ({ bytes, attributes, symbols }: Columns, row: number): number => {
  const offset = attributes.offset[row]!;
  const end = offset + attributes.length[row]!;
  let start = offset;
  while (start < end && isLetter(bytes[start]!)) start += 1;
  const isUrl = bytes[start] === COLON && bytes[start + 1] === SLASH && bytes[start + 2] === SLASH;
  if (!isUrl || start + 3 >= end) return 0;
  start += 3;
  let stop = start;
  let colon = -1;
  for (; stop < end; stop += 1) {
    const byte = bytes[stop];
    if (byte === SLASH || byte === QUESTION || byte === HASH) break;
    if (byte === AT) {
      start = stop + 1;
      colon = -1;
    } else if (byte === CLOSE) colon = -1;
    else if (byte === COLON && colon < 0) colon = stop;
  }
  if (colon >= 0) stop = colon;
  if (bytes[start] === OPEN && bytes[stop - 1] === CLOSE) {
    start += 1;
    stop -= 1;
  }
  return stop > start ? symbols.id(start, stop - start, attributes.key[row]!) : 0;
};

/**
 * Reads what the attributes of a span tell about its other end. One object
 * serves for all spans; its fields are those of the last span that was read.
 */
export class SpanPeerReader {
  /** One of {@link PEER_KIND}. */
  kind = 0;
  /** Symbols; 0: not said. */
  name = 0;
  system = 0;
  address = 0;
  host = 0;
  readonly #span: SpanAttributes;
  #generation = 0;
  /** The symbol of the new name of a database product, by the symbol that was said. */
  #systems = new Map<number, number>();
  /**
   * The symbol of a database's name by that of its namespace, for each product of {@link DATABASE_NAMES}:
   * were it for all, a sender could fill it with pairs of what it invents.
   */
  #databases = new Map<number, Map<number, number>>();

  constructor(span: SpanAttributes) {
    this.#span = span;
  }

  /** Begins a batch. */
  begin({ symbols }: Columns): void {
    if (symbols.generation !== this.#generation) {
      this.#generation = symbols.generation;
      this.#systems = new Map();
      this.#databases = new Map();
    }
  }

  /** Reads the span whose attributes were collected last. */
  read(columns: Columns, spanKind: number): void {
    this.kind = PEER_KIND.none;
    this.name = 0;
    this.system = 0;
    this.address = 0;
    if (spanKind === SPAN_KIND.server) this.address = this.#addressOf();
    else if (spanKind >= SPAN_KIND.client) this.#readPeer(columns, spanKind);
  }

  #readPeer(columns: Columns, spanKind: number): void {
    const { symbols } = columns;
    this.address = this.#addressOf();
    const host = this.#hostOf(columns);
    this.host = host;
    const service = this.#first(SPAN_ROLE.peerService, SPAN_ROLE.oldPeerService);
    // Celery's spans name their queue, but no messaging system.
    const namesQueue =
      spanKind > SPAN_KIND.client &&
      this.#first(SPAN_ROLE.destination, SPAN_ROLE.oldDestination) !== 0;
    if (namesQueue || this.#says(SPAN_ROLE.messagingSystem)) {
      this.#readDestination(symbols, spanKind);
    } else if (spanKind === SPAN_KIND.consumer) {
      this.kind = PEER_KIND.none;
    } else if (this.#says(SPAN_ROLE.databaseSystem) || this.#says(SPAN_ROLE.oldDatabaseSystem)) {
      this.kind = PEER_KIND.database;
      const system = this.#first(SPAN_ROLE.databaseSystem, SPAN_ROLE.oldDatabaseSystem);
      this.system = this.#canonicalSystem(symbols, system);
      this.name = this.#databaseName(symbols) || service || host;
    } else if (service !== 0) {
      this.kind = PEER_KIND.service;
      this.name = service;
    } else if (host !== 0 || this.address !== 0) {
      this.kind = PEER_KIND.address;
      this.name = host;
    }
  }

  #readDestination(symbols: SymbolTable, spanKind: number): void {
    this.kind = PEER_KIND.messaging;
    if (spanKind === SPAN_KIND.client) {
      const said = this.#first(SPAN_ROLE.operation, SPAN_ROLE.oldOperation);
      const operation = said === 0 ? '' : symbols.text(said);
      if (operation === RECEIVE || operation === SETTLE) this.kind = PEER_KIND.source;
      if (operation === SETTLE) return;
    }
    this.system = this.#span.symbol(SPAN_ROLE.messagingSystem);
    this.name = this.#first(SPAN_ROLE.destination, SPAN_ROLE.oldDestination);
  }

  #hostOf(columns: Columns): number {
    const host = this.#span.intern(SPAN_ROLE.host) || this.#span.intern(SPAN_ROLE.oldHost);
    if (host !== 0 || !this.#says(SPAN_ROLE.oldUrl)) return host;
    return hostOfUrl(columns, this.#span.row(SPAN_ROLE.oldUrl));
  }

  #addressOf(): number {
    const address = this.#first(SPAN_ROLE.address, SPAN_ROLE.oldAddress);
    return address !== 0 ? address : this.#first(SPAN_ROLE.olderAddress, SPAN_ROLE.olderAddress);
  }

  #says(role: number): boolean {
    return this.#span.has(role);
  }

  /** The symbol of the first of two roles that has one; 0: neither. */
  #first(role: number, other: number): number {
    return this.#span.symbol(role) || this.#span.symbol(other);
  }

  #databaseName(symbols: SymbolTable): number {
    const namespace = this.#first(SPAN_ROLE.databaseNamespace, SPAN_ROLE.oldDatabaseName);
    if (namespace === 0) return 0;
    const nameOf = DATABASE_NAMES.get(symbols.text(this.system));
    if (nameOf === undefined) return namespace;
    const names = this.#databases.get(this.system) ?? new Map<number, number>();
    this.#databases.set(this.system, names);
    const known = names.get(namespace);
    if (known !== undefined) return known;
    const text = symbols.text(namespace);
    const name = nameOf(text);
    const found = name === text ? namespace : name === '' ? 0 : symbols.intern(name) || namespace;
    names.set(namespace, found);
    return found;
  }

  #canonicalSystem(symbols: SymbolTable, system: number): number {
    if (system === 0) return 0;
    const known = this.#systems.get(system);
    if (known !== undefined) return known;
    const text = symbols.text(system);
    const renamed = Object.hasOwn(DATABASE_SYSTEMS, text) ? DATABASE_SYSTEMS[text]! : text;
    const canonical = renamed === text ? system : symbols.intern(renamed);
    this.#systems.set(system, canonical);
    return canonical;
  }
}

/**
 * What all clients call a database, where the namespace is not that: Redis numbers its databases, so each
 * Redis has a "0"; and of PostgreSQL some clients say the schema too.
 */
const DATABASE_NAMES: ReadonlyMap<string, (namespace: string) => string> = new Map([
  ['redis', (namespace: string) => (/^\d+$/.test(namespace) ? '' : namespace)],
  ['postgresql', (namespace: string) => namespace.split('|', 1)[0]!],
]);
