// SPDX-License-Identifier: Apache-2.0
/**
 * The one view of a span: a cursor over the decoder's columns. A single object serves for all spans, so a module may
 * keep the values that it reads, but never the span. Texts are decoded only when they are read.
 */

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { fold, hex } from '../../base/domain/runtime/hash-value.ts';
import type { IdentityClaim } from '../../base/domain/telemetry/identity-claim.ts';
import {
  type ByteRange,
  type LogLine,
  PEER_KIND,
  type Relayed,
  SPAN_KIND,
  SPAN_STATUS,
  SPAN_TRAIT,
  type SpanRows,
} from '../../base/domain/telemetry/telemetry.ts';
import type { Tenant } from './quota.ts';
import { type StatementReader, Statements } from './statements.ts';

/**
 * - `work`: a request or a consumed message.
 * - `probe`: a health check.
 * - `stream`: a request that is held open on purpose. Its failure counts, its duration does not.
 * - `waiting`: a consumer waits for messages, or acknowledges them.
 * - `none`: no request to this pod, or one that a span around it reports.
 */
export type RequestKind = 'work' | 'probe' | 'stream' | 'waiting' | 'none';

export const isRequest = (kind: RequestKind): boolean => kind === 'work' || kind === 'stream';

/** A caller that disconnects sooner has canceled, or got its response from another replica. */
export const GAVE_UP_MS = 250;
/** A call that ends without a response after this long has hung, even if its span reports no error. */
export const WAITED_MS = 1_000;
/** How Go, .NET, Python and Node.js report a call that the program itself ended. */
const CANCELED = /cancel|AbortError|ABORT_ERR|operation was aborted(?! due)/i;

/** One resource of a batch of spans. */
export interface Sender {
  /** Its position among the senders of the batch. */
  readonly index: number;
  readonly claim: IdentityClaim;
  readonly language: string;
  readonly tenant: Tenant;
  /** `null`: the API server has no such pod, or the sender may not report on it. */
  readonly podUid: string | null;
  /** The first container of that pod. */
  readonly pod: ContainerFacts | undefined;
}

/** The ids of a span, or of the span that a log line was written in. */
export interface SpanIds {
  /** The span id folded to a number; 0: none. */
  readonly id: number;
  /** One of the four words of the trace id. */
  traceWord(at: number): number;
}

/** Bits 8 and 9 of OTLP's flags: whether the parent's location is known, and whether the parent is remote. */
const PARENT = { mask: 0x300, local: 0x100, remote: 0x300 } as const;
const NO_STATEMENT = { view: new DataView(new ArrayBuffer(0)), offset: 0, length: 0 };

/** The 11 bits that do not fit are mixed in: ids that are not random may differ only there. */
const idAt = (ids: Uint32Array, row: number): number =>
  fold(ids[2 * row]! ^ (ids[2 * row]! >>> 21), ids[2 * row + 1]!);

export class Span implements SpanIds {
  sender!: Sender;
  endMs: UnixMs = 0;
  /** 0 for a span that ends before it starts. */
  durationNs = 0;
  /** One of `SPAN_KIND`. */
  kind = 0;
  /** One of {@link PEER_KIND}. */
  peerKind = 0;
  /** How the ledger classified it. */
  requestKind: RequestKind = 'none';
  /** For a request: its service has already reported it with another span. */
  isRepeated = false;
  /** The service graph's id for the peer. It outlives the batch. */
  peerId = 0;
  #rows!: SpanRows;
  #senders: readonly Sender[] = [];
  #relayed: ReadonlyMap<number, Relayed> | undefined;
  #row = 0;
  #traits = 0;
  #status = 0;
  #firstLink = 0;
  #name: string | null = null;
  readonly #statements: Statements;

  constructor(seed: number) {
    this.#statements = new Statements(seed);
  }

  /** Begins a batch, whose rows must be visited in order. */
  begin(rows: SpanRows, senders: readonly Sender[], relayed?: ReadonlyMap<number, Relayed>): void {
    this.#relayed = relayed;
    this.#rows = rows;
    this.#senders = senders;
    this.#firstLink = 0;
  }

  /** Visits the spans of one kind whose sender has an entry, before the batch is counted. `sender` is not set. */
  preview<Entry>(
    rows: SpanRows,
    kind: number,
    bySender: readonly (Entry | undefined)[],
    visit: (entry: Entry, row: number) => void,
  ): void {
    this.begin(rows, []);
    for (let row = 0; row < rows.rows; row += 1) {
      const entry = bySender[rows.sender[row]!];
      if (entry === undefined || rows.isUsable[row] === 0 || rows.kind[row] !== kind) continue;
      this.moveTo(row);
      visit(entry, row);
    }
  }

  moveTo(row: number): void {
    const rows = this.#rows;
    this.#row = row;
    this.#name = null;
    const sender = this.#senders[rows.sender[row]!]!;
    // Storing a young object in an old one calls the garbage collector's write barrier.
    if (sender !== this.sender) this.sender = sender;
    this.kind = rows.kind[row]!;
    this.peerKind = rows.peerKind[row]!;
    this.#traits = rows.traits[row]!;
    this.#status = rows.status[row]!;
    this.requestKind = 'none';
    this.durationNs = Math.max(0, rows.durationNs[row]!);
    this.endMs = (this.#startNs + this.durationNs) / 1e6;
  }

  get relayed(): Relayed | undefined {
    return this.#relayed?.get(this.#row);
  }

  get id(): number {
    return idAt(this.#rows.spanId, this.#row);
  }

  /** 0 for a root span. */
  get parentId(): number {
    return idAt(this.#rows.parentId, this.#row);
  }

  get hasParent(): boolean {
    const { parentId } = this.#rows;
    return (parentId[2 * this.#row]! | parentId[2 * this.#row + 1]!) !== 0;
  }

  /** Many senders set neither this nor {@link isParentLocal}. */
  get isParentRemote(): boolean {
    return (this.#rows.flags[this.#row]! & PARENT.mask) === PARENT.remote;
  }

  get isParentLocal(): boolean {
    return (this.#rows.flags[this.#row]! & PARENT.mask) === PARENT.local;
  }

  traceWord(at: number): number {
    return this.#rows.traceId[4 * this.#row + at]!;
  }

  /** Returns 32 hexadecimal digits. */
  readonly traceId = (): string => hex(this.#rows.traceId, 4 * this.#row, 4);

  /** The position of its first link among those of the batch, which are sorted by span. */
  get firstLink(): number {
    const { linkSpan, links } = this.#rows;
    while (this.#firstLink < links && linkSpan[this.#firstLink]! < this.#row) this.#firstLink += 1;
    return this.#firstLink;
  }

  get linkCount(): number {
    const { linkSpan, links } = this.#rows;
    let end = this.firstLink;
    while (end < links && linkSpan[end] === this.#row) end += 1;
    return end - this.#firstLink;
  }

  linkId(link: number): number {
    return idAt(this.#rows.linkSpanId, this.firstLink + link);
  }

  linkTraceWord(link: number, at: number): number {
    return this.#rows.linkTraceId[4 * (this.firstLink + link) + at]!;
  }

  get startMs(): UnixMs {
    return this.#startNs / 1e6;
  }

  /** How many spans this one represents, by its sampling threshold. */
  get weight(): number {
    return this.#rows.weight[this.#row]!;
  }

  /** Whether any of the given {@link SPAN_TRAIT} bits is set. */
  has(traits: number): boolean {
    return (this.#traits & traits) !== 0;
  }

  /**
   * The one rule for "failed": an error, or a request that its caller gave up on. A stream normally ends when its
   * client disconnects. `hasFailed` in requests/definition.ts applies it to metrics.
   */
  get isFailed(): boolean {
    return (
      this.hasErrorStatus ||
      (this.requestKind === 'work' &&
        this.has(SPAN_TRAIT.abandoned) &&
        this.durationNs >= 1e6 * GAVE_UP_MS)
    );
  }

  /** Its status code, or else its own flag, reports an error. Unlike {@link isFailed}, it ignores a caller that gave up. */
  get hasErrorStatus(): boolean {
    return this.#status === SPAN_STATUS.error;
  }

  /** See `SpanRows.code`. */
  get responseCode(): number {
    return this.#rows.code?.[this.#row] ?? 0;
  }

  /** Its error says that the program canceled the call. Slow. */
  get isCanceled(): boolean {
    return CANCELED.test(`${this.errorText()} ${this.exceptionText()}`);
  }

  /** May contain values, such as ids. */
  get name(): string {
    const rows = this.#rows;
    this.#name ??= this.#text(rows.operation) || rows.operationText(this.#row);
    return this.#name;
  }

  get isDatabaseCall(): boolean {
    return this.peerKind === PEER_KIND.database;
  }

  /** The service, database, queue or address at the other end. Like the next three, it may be empty. */
  get peerName(): string {
    return this.#text(this.#rows.peer);
  }

  /** Such as `postgresql` or `kafka`. */
  get peerSystem(): string {
    return this.#text(this.#rows.peerSystem);
  }

  get peerAddress(): string {
    return this.#text(this.#rows.peerAddress);
  }

  get peerHost(): string {
    return this.#text(this.#rows.peerHost);
  }

  /** False if it is empty, was not sent, or is not among the wanted attributes. */
  get hasStatement(): boolean {
    return this.#statement.length > 0;
  }

  /** Its statement without values. */
  get fingerprint(): string {
    return this.#statements.fingerprint(this.#statement, this.name);
  }

  /** Applies a function to the statement, or returns its cached result. */
  readStatement<Value>(read: StatementReader<Value>): Value {
    return this.#statements.read(this.#statement, this.name, read);
  }

  /** The parameters of its statement by position. */
  parameters(): readonly string[] {
    return this.#rows.parameters?.(this.#row) ?? [];
  }

  /** The first of the wanted attributes `names` that the span has, as text. */
  attribute(names: readonly string[]): string {
    return this.#rows.attributeText?.(this.#row, names) ?? '';
  }

  /** Whether the request went to a URL path, ignoring the query string. */
  hasPath(path: string): boolean {
    return this.#rows.hasPath?.(this.#row, path) === true;
  }

  /** Why it failed, with values masked: `HTTP 500, KeyError`. Slow. */
  errorText(): string {
    return this.#rows.errorText?.(this.#row) ?? '';
  }

  /** The exception and status message, unmasked: match against it, but never store it. */
  exceptionText(): string {
    return this.#rows.exceptionText?.(this.#row) ?? '';
  }

  get #statement(): ByteRange {
    return this.#rows.statement?.(this.#row) ?? NO_STATEMENT;
  }

  get #startNs(): number {
    return this.#rows.startHi[this.#row]! * 2 ** 32 + this.#rows.startLo[this.#row]!;
  }

  #text(symbols: Uint32Array): string {
    const symbol = symbols[this.#row]!;
    return symbol === 0 ? '' : this.#rows.name(symbol);
  }
}

/** What lets a module skip a whole batch. One pass over the columns costs far less than a call for each span. */
export interface SpanBatchTraits {
  /** Some span sends or receives a message. */
  readonly hasMessages: boolean;
}

export const traitsOf = ({ rows, kind, peerKind }: SpanRows): SpanBatchTraits => {
  for (let row = 0; row < rows; row += 1)
    if (kind[row]! >= SPAN_KIND.producer || peerKind[row] === PEER_KIND.source)
      return { hasMessages: true };
  return { hasMessages: false };
};

export const idsOfLine = ({ ids, row }: LogLine): SpanIds | null =>
  ids && { id: idAt(ids.spanId, row), traceWord: (at) => ids.traceId[4 * row + at]! };

/** The decoder reuses its columns, so spans are dropped by marking them in place. */
export const dropSpansOf = (rows: SpanRows, claims: ReadonlySet<IdentityClaim>): void => {
  const isDropped = rows.senders.map(({ claim }) => claims.has(claim));
  for (let row = 0; row < rows.rows; row += 1)
    if (isDropped[rows.sender[row]!]) rows.isUsable[row] = 0;
};
