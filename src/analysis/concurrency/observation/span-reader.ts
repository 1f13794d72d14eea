// SPDX-License-Identifier: Apache-2.0
/** Turns single spans into steps and request heads. Values are hashed here, and never passed on in clear text. */

import { LRUCache } from 'lru-cache';
import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import type { HashValue } from '../../../base/domain/runtime/hash-value.ts';
import { nameWithoutData } from '../../../base/domain/telemetry/logs/quote/span-name.ts';
import {
  CONCURRENCY_ATTRIBUTE as ATTRIBUTE,
  PEER_KIND,
  SPAN_KIND,
  SPAN_TRAIT,
} from '../../../base/domain/telemetry/telemetry.ts';
import { redact } from '../../../base/domain/text/redact.ts';
import { MASK } from '../../../base/domain/text/redaction/rule.ts';
import { connectionWaitOf } from '../../core/connection-wait.ts';
import type { Span } from '../../core/span.ts';
import { fingerprint } from '../../core/statement-fingerprint.ts';
import { bracketed } from '../../graph/host-text.ts';
import { isProbe } from '../../requests/probe.ts';
import type { Conflict, Message, ObservedRequest, StatementForm, Step } from './observed.ts';
import { parseRedis } from './redis-command.ts';
import { parseSql } from './sql-statement.ts';

/** The fields of a request that come from its enclosing span. */
export type RequestHead = Omit<
  ObservedRequest,
  'podUid' | 'traceId' | 'steps' | 'isInTransaction' | 'isComplete' | 'weight' | 'arrivedMs'
>;

/** Finds the workload behind the peer of a span. */
export type CalleeOf = (peer: number) => WorkloadRef | null;

/** Cached across namespaces, so it must depend on nothing but the statement's text. */
interface Statement {
  /** `null`: the text is neither SQL nor a Redis command. */
  readonly form: StatementForm | null;
  readonly literals: ReadonlyMap<string, number>;
  /** Columns, each with the position of the parameter that it is compared with. */
  readonly parameters: readonly (readonly [string, number])[];
}

interface SpanName {
  /** Derived from the name alone, for a span without a statement. */
  readonly form: StatementForm;
  /** The span is a step even without database attributes. */
  readonly isStep: boolean;
  readonly isProbe: boolean;
}

const NAMED_EFFECTS: readonly (readonly [RegExp, StatementForm['effect']])[] = [
  [/^(?:\S*(?:transaction|tx)\.)?commit\b/i, 'commit'],
  [/^(?:\S*(?:transaction|tx)\.)?rollback\b/i, 'rollback'],
  [/^(?:begin\b|\S*\.begin_?tx$)/i, 'begin'],
];
/** Hibernate and JDBC data sources send these as internal spans. */
const INTERNAL_STEP = /^(?:Transaction\.(?:commit|rollback)|\w+\.getConnection)$/;
/** SQLSTATEs, MySQL and SQL Server error numbers, and the messages of drivers and ORMs. */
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

const readName = (name: string): SpanName => {
  const text = fingerprint('', name);
  const operation = text.split(' ', 1)[0]!.toUpperCase();
  const effect =
    connectionWaitOf(name) === 'pool'
      ? 'acquire'
      : NAMED_EFFECTS.find(([pattern]) => pattern.test(name))?.[1];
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

const MAX_ROUTE_CHARS = 120;
const MAX_IDS = 4;
/** Numbers, UUIDs, tokens and addresses, but not the version of an API. */
const LOOKS_LIKE_ID = /^(?!v\d+(?:(?:alpha|beta)\d*)?$).*[\d@%]/i;
/** `{id}`, `<int:id>`, `:id`, `[id]` */
const PLACEHOLDER = /^[{<:[]/;
/** Segments that take the place of an id, but mean a different row for each user. */
const NO_ID = /^(?:0+|me|my|mine|self|current|new|default|null|undefined)$/i;

/** Returns the path of a URL or a request target, without its query. */
const pathOf = (target: string): string => target.replace(/^\w+:\/\/[^/]*|[?#].*/gs, '');

/** Returns the method and the template. Without a template it is the span's name, which can contain a real path. */
export const routeOf = (method: string, template: string, spanName: string): string => {
  if (template !== '') return `${method} ${template}`.trim().slice(0, MAX_ROUTE_CHARS);
  const [first = '', ...segments] = spanName.replace(/\?.*/s, '').split('/');
  const masked = segments.map((each) => (LOOKS_LIKE_ID.test(each) ? '*' : each));
  return [first, ...masked].join('/').slice(0, MAX_ROUTE_CHARS);
};

/** Splits a request's path into the route, which is safe to show, and the ids, which are not. */
export const idsInPath = (path: string, template: string): string[] => {
  const [segments, parts] = [path, template].map((each) => each.split('/').filter(Boolean)) as [
    string[],
    string[],
  ];
  // A router that is mounted below a prefix may report only the end of the template.
  const shift = parts.length - segments.length;
  const isId = (segment: string, at: number): boolean =>
    !NO_ID.test(segment) &&
    !parts.includes(segment) &&
    (PLACEHOLDER.test(parts[at + shift] ?? '') || LOOKS_LIKE_ID.test(segment));
  return segments.filter(isId).slice(-MAX_IDS);
};

export class SpanReader {
  readonly #hash: HashValue;
  readonly #calleeOf: CalleeOf;
  /** Lets the requests of a route share their strings. */
  readonly #routes = new LRUCache<string, Pick<RequestHead, 'method' | 'route'>, string>({
    max: CACHED,
    memoMethod: (route, _, { context: method }) => ({
      method,
      route: nameWithoutData(redact(route)),
    }),
  });
  readonly #names = new LRUCache<string, SpanName>({ max: CACHED, memoMethod: readName });
  readonly #readSql = (text: string): Statement => this.#hashValues(parseSql(text));
  readonly #readRedis = (text: string, spanName: string): Statement =>
    // Masked keys would all count as one.
    this.#hashValues(
      parseRedis(text || (spanName.includes(MASK) ? spanName.replace(/ .*/s, '') : spanName)),
    );

  constructor(hash: HashValue, calleeOf: CalleeOf) {
    this.#hash = hash;
    this.#calleeOf = calleeOf;
  }

  #nameOf({ name }: Span): SpanName {
    return this.#names.memo(name);
  }

  step(span: Span): Step | null {
    const { kind, peerKind } = span;
    if (span.isDatabaseCall || this.#nameOf(span).isStep) return this.#databaseStep(span);
    const isCall =
      kind === SPAN_KIND.client && peerKind !== PEER_KIND.none && peerKind !== PEER_KIND.source;
    if (!isCall && kind !== SPAN_KIND.producer) return null;
    return {
      kind: isCall && peerKind !== PEER_KIND.messaging ? 'call' : 'publish',
      startMs: span.startMs,
      endMs: span.endMs,
      failed: span.isFailed,
      spanId: span.id,
      peer: span.peerName || span.peerAddress,
      callee: this.#calleeOf(span.peerId),
      isUnanswered: span.has(SPAN_TRAIT.unanswered),
    };
  }

  /** Reads the span that encloses a request. */
  head(span: Span, kind: RequestHead['kind'], probePaths: readonly string[]): RequestHead {
    const isHttp = kind === 'server';
    const template = isHttp ? span.attribute(ATTRIBUTE.route) : '';
    const { method, route } = this.#route(
      span,
      isHttp ? span.attribute(ATTRIBUTE.method) : '',
      template,
    );
    const path = isHttp ? pathOf(span.attribute(ATTRIBUTE.path)) : '';
    const count = Math.min(MAX_LINKS, span.linkCount);
    return {
      kind,
      route,
      method,
      path: path === '' ? null : this.#hash(path),
      pathIds: path === '' ? NONE : this.#pathIds(path, template),
      parentId: span.parentId,
      links: count === 0 ? NONE : Array.from({ length: count }, (_, link) => span.linkId(link)),
      startMs: span.startMs,
      endMs: span.endMs,
      status: (isHttp && Number(span.attribute(ATTRIBUTE.status))) || 0,
      failed: span.isFailed,
      hasErrorStatus: span.hasErrorStatus,
      isProbe:
        span.has(SPAN_TRAIT.prober) ||
        this.#nameOf(span).isProbe ||
        (!span.has(SPAN_TRAIT.otherAgent) && probePaths.includes(path)),
      message: kind === 'consumer' ? this.#message(span) : null,
    };
  }

  #route(span: Span, sent: string, template: string): Pick<RequestHead, 'method' | 'route'> {
    const method = sent.slice(0, 16).toUpperCase();
    const route = routeOf(method, template, template === '' ? span.name : '');
    const shared = this.#routes.memo(route, { context: method });
    return shared.method === method ? shared : { method, route: shared.route };
  }

  #pathIds(path: string, template: string): readonly number[] {
    const ids = path === template ? NONE : idsInPath(path, template);
    return ids.length === 0 ? NONE : ids.map(this.#hash);
  }

  #message(span: Span): Message {
    const offset = span.attribute(ATTRIBUTE.offset);
    return {
      system: span.peerSystem,
      group: redact(span.attribute(ATTRIBUTE.group)),
      topic: span.peerName,
      partition: span.attribute(ATTRIBUTE.partition),
      offset: /^\d{1,16}$/.test(offset) ? Number(offset) : null,
    };
  }

  #databaseStep(span: Span): Step {
    const isDatabase = span.isDatabaseCall;
    const product = isDatabase ? span.peerSystem : '';
    const system = product === 'valkey' ? 'redis' : product;
    const statement = this.#statement(span, system === 'redis');
    const host = isDatabase ? bracketed(span.peerHost || span.peerAddress) : '';
    const port = host === '' ? '' : span.attribute(ATTRIBUTE.port);
    const failed = span.isFailed;
    return {
      kind: 'database',
      startMs: span.startMs,
      endMs: span.endMs,
      failed,
      form: statement?.form ?? this.#nameOf(span).form,
      system,
      server: port === '' ? host : `${host}:${port}`,
      callee: isDatabase ? this.#calleeOf(span.peerId) : null,
      database: redact(span.attribute(ATTRIBUTE.database)),
      keys: statement === null ? NO_KEYS : this.#keys(span, statement),
      conflict: failed ? this.#conflict(span) : null,
    };
  }

  #statement(span: Span, isRedis: boolean): Statement | null {
    if (!span.hasStatement && (!isRedis || span.name === '')) return null;
    return span.readStatement(isRedis ? this.#readRedis : this.#readSql);
  }

  #hashValues(parsed: ReturnType<typeof parseSql>): Statement {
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
  }

  #keys(span: Span, { literals, parameters }: Statement): ReadonlyMap<string, number> {
    const values = parameters.length === 0 ? NONE : span.parameters();
    if (values.length === 0) return literals;
    const keys = new Map(literals);
    for (const [column, position] of parameters) {
      const value = values[position];
      if (value) keys.set(column, this.#hash(value.replace(/^'(.*)'$/s, '$1')));
    }
    return keys;
  }

  /** Most SDKs send no error code yet, only the driver's exception. */
  #conflict(span: Span): Conflict | null {
    const code = span.attribute(ATTRIBUTE.errorCode);
    const text = span.exceptionText();
    // The text takes precedence: MySQL reports a deadlock as 40001, and 1205 means deadlock in SQL Server.
    const found =
      CONFLICTS.find(([, , words]) => words.test(text)) ??
      CONFLICTS.find(([, codes]) => codes.test(code));
    return found?.[0] ?? null;
  }
}
