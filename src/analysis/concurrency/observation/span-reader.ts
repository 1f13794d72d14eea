// SPDX-License-Identifier: Apache-2.0
/** Turns single spans into steps, and into the head of a request. Values are hashed here and go no further. */
import { BoundedCache } from '../../../domain/bounded-cache.ts';
import type { WorkloadRef } from '../../../domain/entity.ts';
import {
  CONCURRENCY_ATTRIBUTE as ATTRIBUTE,
  PEER_KIND,
  SPAN_KIND,
  SPAN_STATUS,
  SPAN_TRAIT,
  type SpanRows,
} from '../../../domain/telemetry.ts';
import { fold, type HashValue } from '../../core/hash-value.ts';
import { LinkCursor } from '../../core/link-cursor.ts';
import { endMs } from '../../core/span-kinds.ts';
import { fingerprint } from '../../core/statement-fingerprint.ts';
import { isProbe } from '../../requests/probe.ts';
import type { Conflict, Message, ObservedRequest, StatementForm, Step } from './observed.ts';
import { parseRedis } from './redis-command.ts';
import { idsInPath, pathOf, routeOf } from './request-path.ts';
import { parseSql } from './sql-statement.ts';

/** What the enclosing span says of a request. */
export type RequestHead = Omit<
  ObservedRequest,
  | 'podUid'
  | 'traceId'
  | 'steps'
  | 'isInTransaction'
  | 'isComplete'
  | 'weight'
  | 'isAuthenticated'
  | 'arrivedMs'
>;

/** Finds the workload behind the peer of a span. */
export type CalleeOf = (peer: number) => WorkloadRef | null;

/** All namespaces share these, so nothing in one may depend on more than the text of the statement. */
interface Statement {
  /** `null`: the text is neither SQL nor a Redis command. */
  readonly form: StatementForm | null;
  readonly literals: ReadonlyMap<string, number>;
  /** Columns, each with the position of the parameter that it is compared with. */
  readonly parameters: readonly (readonly [string, number])[];
}

interface SpanName {
  /** What the name alone says, for a span without a statement. */
  readonly form: StatementForm;
  /** It is a step even without the attributes of a database. */
  readonly isStep: boolean;
  readonly isProbe: boolean;
}

const NAMED_EFFECTS: readonly (readonly [RegExp, StatementForm['effect']])[] = [
  [/(?:pool\.(?:connect|acquire)|\.getConnection|^connect)$/i, 'acquire'],
  [/^(?:\S*(?:transaction|tx)\.)?commit\b/i, 'commit'],
  [/^(?:\S*(?:transaction|tx)\.)?rollback\b/i, 'rollback'],
  [/^(?:begin\b|\S*\.begin_?tx$)/i, 'begin'],
];
/** The spans of Hibernate and of JDBC data sources are internal ones. */
const INTERNAL_STEP = /^(?:Transaction\.(?:commit|rollback)|\w+\.getConnection)$/;
/** SQLSTATE, the numbers of MySQL and SQL Server, and what drivers and ORMs call them. */
const CONFLICTS: readonly (readonly [Conflict, RegExp, RegExp])[] = [
  [
    'deadlock',
    /^(?:40P01|1213)$/,
    /code: 40P01|SQLSTATE 40P01|deadlock ?(?:detected|found|victim)/i,
  ],
  [
    'serialization',
    /^40001$/,
    /code: 40001|SQLSTATE 40001|could not serialize|SerializationFailure|OptimisticLock|Stale(?:Object|State|Data)|WatchError/i,
  ],
  [
    'duplicate',
    /^(?:23505|1062|2627)$/,
    /code: 23505|duplicate (?:key|entry)|Unique(?:Violation| constraint)/i,
  ],
  [
    'lock-timeout',
    /^(?:55P03|1205)$/,
    /code: 55P03|LockNotAvailable|lock (?:wait )?timeout|could not obtain lock/i,
  ],
];
const NO_KEYS: ReadonlyMap<string, number> = new Map();
const NONE: readonly never[] = [];
const CACHED = 2_048;
const MAX_LINKS = 8;

/** Folds the span id at a row of a column to a number. */
export const idAt = (ids: Uint32Array, row: number): number =>
  fold(ids[2 * row]!, ids[2 * row + 1]!);

const startMs = (spans: SpanRows, row: number): number =>
  (spans.startHi[row]! * 2 ** 32 + spans.startLo[row]!) / 1e6;

const readName = (name: string): SpanName => {
  const text = fingerprint('', name);
  const operation = text.split(' ', 1)[0]!.toUpperCase();
  const effect = NAMED_EFFECTS.find(([pattern]) => pattern.test(name))?.[1];
  const verb = parseSql(operation)?.form.effect;
  return {
    form: {
      tables: NONE,
      guards: NONE,
      conditions: NONE,
      selected: NONE,
      assigned: NONE,
      text,
      operation: effect === undefined ? operation : effect.toUpperCase(),
      effect: effect ?? verb ?? 'other',
    },
    isStep: INTERNAL_STEP.test(name),
    isProbe: isProbe(name),
  };
};

/** Reads the spans of one batch after another. */
export class SpanReader {
  readonly #hash: HashValue;
  readonly #statements = new BoundedCache<Statement, number>(CACHED);
  /** So that the requests to a route share its texts. */
  readonly #routes = new BoundedCache<Pick<RequestHead, 'method' | 'route'>>(CACHED);
  readonly #names = new BoundedCache<SpanName>(CACHED);
  readonly #namesBySymbol = new Map<number, SpanName>();
  #generation = -1;
  #spans!: SpanRows;
  #links!: LinkCursor;
  #calleeOf!: CalleeOf;

  constructor(hash: HashValue) {
    this.#hash = hash;
  }

  /** Begins a batch. Its rows must be read in order. */
  begin(spans: SpanRows, calleeOf: CalleeOf): void {
    this.#calleeOf = calleeOf;
    this.#spans = spans;
    this.#links = new LinkCursor(spans);
    if (spans.generation !== this.#generation || this.#namesBySymbol.size > CACHED) {
      this.#namesBySymbol.clear();
    }
    this.#generation = spans.generation;
  }

  /** Classifies the name of a span; cheap enough for every span. */
  name(row: number): SpanName {
    const symbol = this.#spans.operation[row]!;
    const known = this.#namesBySymbol.get(symbol);
    if (known !== undefined) return known;
    const text = this.#spans.operationText(row);
    const name = this.#names.get(text, () => readName(text));
    if (symbol !== 0) this.#namesBySymbol.set(symbol, name);
    return name;
  }

  /** Returns `null` for a span that is no step. */
  step(row: number, peer: number): Step | null {
    const spans = this.#spans;
    const [kind, peerKind] = [spans.kind[row]!, spans.peerKind[row]!];
    if (peerKind === PEER_KIND.database || this.name(row).isStep)
      return this.#databaseStep(row, peer);
    const isCall =
      kind === SPAN_KIND.client && peerKind !== PEER_KIND.none && peerKind !== PEER_KIND.source;
    if (!isCall && kind !== SPAN_KIND.producer) return null;
    return {
      kind: isCall && peerKind !== PEER_KIND.messaging ? 'call' : 'publish',
      startMs: startMs(spans, row),
      endMs: endMs(spans, row),
      failed: spans.status[row] === SPAN_STATUS.error,
      spanId: idAt(spans.spanId, row),
      peer: this.#symbol(spans.peer[row]! || spans.peerAddress[row]!),
      callee: this.#calleeOf(peer),
      isUnanswered: (spans.traits[row]! & SPAN_TRAIT.unanswered) !== 0,
    };
  }

  /** Reads the span that encloses a request. */
  head(row: number, kind: RequestHead['kind'], probePaths: readonly string[]): RequestHead {
    const spans = this.#spans;
    const isHttp = kind === 'server';
    const template = isHttp ? this.#text(row, ATTRIBUTE.route) : '';
    const { method, route } = this.#route(
      row,
      isHttp ? this.#text(row, ATTRIBUTE.method) : '',
      template,
    );
    const path = isHttp ? pathOf(this.#text(row, ATTRIBUTE.path)) : '';
    const traits = spans.traits[row]!;
    const count = Math.min(MAX_LINKS, this.#links.seek(row));
    const linked = (_: unknown, at: number): number =>
      idAt(spans.linkSpanId, this.#links.first + at);
    return {
      kind,
      route,
      method,
      path: path === '' ? null : this.#hash(path),
      pathIds: path === '' ? NONE : this.#pathIds(path, template),
      parentId: idAt(spans.parentId, row),
      links: count === 0 ? NONE : Array.from({ length: count }, linked),
      startMs: startMs(spans, row),
      endMs: endMs(spans, row),
      status: (isHttp && Number(this.#text(row, ATTRIBUTE.status))) || 0,
      failed: spans.status[row] === SPAN_STATUS.error,
      traits,
      isProbe:
        (traits & SPAN_TRAIT.prober) !== 0 ||
        this.name(row).isProbe ||
        ((traits & SPAN_TRAIT.otherAgent) === 0 && probePaths.includes(path)),
      message: kind === 'consumer' ? this.#message(row) : null,
    };
  }

  #route(row: number, sent: string, template: string): Pick<RequestHead, 'method' | 'route'> {
    const method = sent.slice(0, 16).toUpperCase();
    const route = routeOf(method, template, template === '' ? this.#spans.operationText(row) : '');
    const shared = this.#routes.get(route, () => ({ method, route }));
    return shared.method === method ? shared : { method, route };
  }

  #pathIds(path: string, template: string): readonly number[] {
    const ids = path === template ? NONE : idsInPath(path, template);
    return ids.length === 0 ? NONE : ids.map(this.#hash);
  }

  #message(row: number): Message {
    const offset = this.#text(row, ATTRIBUTE.offset);
    return {
      system: this.#symbol(this.#spans.peerSystem[row]!),
      group: this.#text(row, ATTRIBUTE.group),
      topic: this.#symbol(this.#spans.peer[row]!),
      partition: this.#text(row, ATTRIBUTE.partition),
      offset: /^\d{1,16}$/.test(offset) ? Number(offset) : null,
    };
  }

  #databaseStep(row: number, peer: number): Step {
    const spans = this.#spans;
    const isDatabase = spans.peerKind[row] === PEER_KIND.database;
    const product = isDatabase ? this.#symbol(spans.peerSystem[row]!) : '';
    const system = product === 'valkey' ? 'redis' : product;
    const statement = this.#statement(row, system === 'redis');
    const host = isDatabase ? this.#symbol(spans.peerHost[row]! || spans.peerAddress[row]!) : '';
    const port = host === '' ? '' : this.#text(row, ATTRIBUTE.port);
    const failed = spans.status[row] === SPAN_STATUS.error;
    return {
      kind: 'database',
      startMs: startMs(spans, row),
      endMs: endMs(spans, row),
      failed,
      form: statement?.form ?? this.name(row).form,
      system,
      server: port === '' ? host : `${host}:${port}`,
      callee: isDatabase ? this.#calleeOf(peer) : null,
      database: this.#text(row, ATTRIBUTE.database),
      keys: statement === null ? NO_KEYS : this.#keys(row, statement),
      conflict: failed ? this.#conflict(row) : null,
    };
  }

  #statement(row: number, isRedis: boolean): Statement | null {
    const text =
      this.#spans.statementText?.(row) || (isRedis ? this.#spans.operationText(row) : '');
    if (text === '') return null;
    const read = (): Statement => {
      const parsed = isRedis ? parseRedis(text) : parseSql(text);
      const values = [...(parsed?.values ?? [])];
      const literals = values.filter(([, { type }]) => type === 'literal');
      return {
        form: parsed?.form ?? null,
        literals:
          literals.length === 0
            ? NO_KEYS
            : new Map(literals.map(([column, value]) => [column, this.#hash(value.text)])),
        parameters: values.flatMap(([column, { position }]) =>
          position < 0 ? [] : [[column, position]],
        ),
      };
    };
    return this.#statements.get(isRedis ? -this.#hash(text) : this.#hash(text), read);
  }

  #keys(row: number, { literals, parameters }: Statement): ReadonlyMap<string, number> {
    const values = parameters.length === 0 ? NONE : (this.#spans.parameters?.(row) ?? NONE);
    if (values.length === 0) return literals;
    const keys = new Map(literals);
    for (const [column, position] of parameters) {
      const value = values[position];
      if (value) keys.set(column, this.#hash(value.replace(/^'(.*)'$/s, '$1')));
    }
    return keys;
  }

  /** Most SDKs send no error code yet, only the driver's exception. */
  #conflict(row: number): Conflict | null {
    const code = this.#text(row, ATTRIBUTE.errorCode);
    const text = this.#spans.exceptionText?.(row) ?? '';
    // The text first: MySQL reports a deadlock as 40001, and 1205 is one in SQL Server.
    const found =
      CONFLICTS.find(([, , words]) => words.test(text)) ??
      CONFLICTS.find(([, codes]) => codes.test(code));
    return found?.[0] ?? null;
  }

  #text(row: number, names: readonly string[]): string {
    return this.#spans.attributeText?.(row, names) ?? '';
  }

  #symbol(symbol: number): string {
    return symbol === 0 ? '' : this.#spans.name(symbol);
  }
}
