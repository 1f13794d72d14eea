// SPDX-License-Identifier: Apache-2.0

import { nameWithoutData } from '../../../../base/domain/telemetry/logs/quote/span-name.ts';
import {
  type ByteRange,
  SPAN_KIND,
  type SpanRows,
  type SpanSender,
  STATEMENT_ATTRIBUTES,
} from '../../../../base/domain/telemetry/telemetry.ts';
import { redact } from '../../../../base/domain/text/redact.ts';
import { type Columns, VALUE } from '../../decode/columns.ts';
import { byteAt, isAt } from '../attribute-text.ts';
import type { BatchDraft } from '../batch-draft.ts';
import type { Source } from '../identity-claim.ts';
import { errorTextOf, exceptionTextOf } from './error-text.ts';
import { SpanAttributes } from './span-attributes.ts';
import { attributeText, parametersOf } from './span-details.ts';
import { SpanOutcomeReader } from './span-outcome.ts';
import { SpanPeerReader } from './span-peer.ts';
import { SpanWeights } from './span-weight.ts';
import { PATH_ATTRIBUTES } from './wanted-attributes.ts';

const FIRST_ROWS = 1_024;
/** More is given back when a batch does not need it. */
const KEPT_ROWS = 65_536;
/** A longer name of a span is cut before it becomes a text. */
const MAX_NAME_BYTES = 1_024;
const MAX_STATEMENT_BYTES = 4_096;
const MAX_RESOURCE_TEXT_BYTES = 253;
const NO_WORDS = new Uint32Array(0);

const SLASH = 47;
const QUESTION_MARK = 63;

/** Where the path begins in a path or a URL: at its first byte or at its third slash. */
const pathStart = (columns: Columns, offset: number, end: number): number => {
  if (offset === end || byteAt(columns, offset) === SLASH) return offset;
  let slashes = 0;
  for (let at = offset; at < end; at += 1) {
    if (byteAt(columns, at) === SLASH && ++slashes === 3) return at;
  }
  return end;
};

/** Returns whether the request of a span went to a path. Compares bytes: it runs for many server spans. */
const hasPath = (columns: Columns, span: number, path: string): boolean => {
  const { key, kind, offset, length } = columns.attributes;
  const first = columns.spans.firstAttribute[span]!;
  const names: readonly string[] = PATH_ATTRIBUTES;
  for (let row = first; row < first + columns.spans.attributeCount[span]!; row += 1) {
    if (kind[row] !== VALUE.string) continue;
    if (!names.includes(columns.wanted?.names[key[row]! - 1] ?? '')) continue;
    const end = offset[row]! + length[row]!;
    const start = pathStart(columns, offset[row]!, end);
    const stop = start + path.length;
    if (stop > end || !isAt(columns, start, path)) return false;
    return stop === end || byteAt(columns, stop) === QUESTION_MARK;
  }
  return false;
};

/**
 * The spans of one request in canonical form. Columns that mean the same in the decoder are the
 * decoder's own; the others are filled here, row by row. One object serves for all requests.
 */
export class SpanBatch implements SpanRows {
  rows = 0;
  isUsable = new Uint8Array(FIRST_ROWS);
  traceId: Uint32Array = NO_WORDS;
  spanId: Uint32Array = NO_WORDS;
  parentId: Uint32Array = NO_WORDS;
  flags: Uint32Array = NO_WORDS;
  kind = new Uint8Array(FIRST_ROWS);
  startLo: Uint32Array = NO_WORDS;
  startHi: Uint32Array = NO_WORDS;
  durationNs: Float64Array = new Float64Array(0);
  status = new Uint8Array(FIRST_ROWS);
  code = new Uint16Array(FIRST_ROWS);
  traits = new Uint16Array(FIRST_ROWS);
  sender = new Uint32Array(FIRST_ROWS);
  senders: SpanSender[] = [];
  operation: Uint32Array = NO_WORDS;
  peerKind = new Uint8Array(FIRST_ROWS);
  peer = new Uint32Array(FIRST_ROWS);
  peerSystem = new Uint32Array(FIRST_ROWS);
  peerAddress = new Uint32Array(FIRST_ROWS);
  peerHost = new Uint32Array(FIRST_ROWS);
  weight = new Float64Array(FIRST_ROWS);
  links = 0;
  linkSpan: Uint32Array = NO_WORDS;
  linkTraceId: Uint32Array = NO_WORDS;
  linkSpanId: Uint32Array = NO_WORDS;
  generation = 0;
  readonly #attributes = new SpanAttributes();
  readonly #peer = new SpanPeerReader(this.#attributes);
  readonly #outcome = new SpanOutcomeReader(this.#attributes);
  readonly #weights = new SpanWeights();
  /** The sender that a source is: made once for each source that is remembered. */
  readonly #sendersBySource = new WeakMap<Source, SpanSender>();
  /** Row in {@link senders} of each resource row, plus one. */
  #senderOfResource = new Uint32Array(16);
  #columns: Columns | null = null;
  #statementKeys: readonly number[] = [];

  /** Sampling thresholds that were of no use since the start. */
  get unusableWeights(): number {
    return this.#weights.unusable;
  }

  /** Begins a request: no row is usable yet. */
  begin(columns: Columns): void {
    const { spans, links, symbols, resources } = columns;
    this.#columns = columns;
    this.#statementKeys = STATEMENT_ATTRIBUTES.map((name) => columns.wanted?.id(name) || -1);
    this.rows = spans.rows;
    this.#makeRoom(spans.rows);
    this.isUsable.fill(0, 0, spans.rows);
    this.traceId = spans.traceId;
    this.spanId = spans.spanId;
    this.parentId = spans.parentId;
    this.flags = spans.flags;
    this.startLo = spans.startLo;
    this.startHi = spans.startHi;
    this.durationNs = spans.durationNs;
    this.operation = spans.nameSymbol;
    this.links = links.rows;
    this.linkSpan = links.span;
    this.linkTraceId = links.traceId;
    this.linkSpanId = links.spanId;
    this.senders = [];
    if (this.#senderOfResource.length < resources.rows) {
      this.#senderOfResource = new Uint32Array(2 * resources.rows);
    } else this.#senderOfResource.fill(0, 0, resources.rows);
    this.#attributes.begin(columns);
    this.#peer.begin(columns);
    this.generation = symbols.generation;
  }

  /** Takes in a span that the rules of OTLP let pass. */
  take(draft: BatchDraft, row: number): void {
    const columns = draft.columns;
    const { spans } = columns;
    const said = spans.kind[row]!;
    const kind = said >= 0 && said <= SPAN_KIND.consumer ? said : SPAN_KIND.unspecified;
    const peer = this.#peer;
    this.#attributes.collect(row);
    peer.read(columns, kind);
    this.#outcome.read(kind, spans.statusCode[row]!);
    this.kind[row] = kind;
    this.status[row] = this.#outcome.status;
    this.code[row] = this.#outcome.code;
    this.traits[row] = this.#outcome.traits;
    this.peerKind[row] = peer.kind;
    this.peer[row] = peer.name;
    this.peerSystem[row] = peer.system;
    this.peerAddress[row] = peer.address;
    this.peerHost[row] = peer.host;
    const length = spans.traceStateLength[row]!;
    this.weight[row] =
      length === 0 ? 1 : this.#weights.read(columns.bytes, spans.traceStateOffset[row]!, length);
    this.sender[row] = this.#senderOf(draft, spans.scope[row]!);
    this.isUsable[row] = 1;
  }

  name(symbol: number): string {
    return this.#columns?.symbols.redacted(symbol) ?? '';
  }

  operationText(row: number): string {
    const columns = this.#columns;
    if (columns === null) return '';
    const { nameOffset, nameLength } = columns.spans;
    const name = columns.text(nameOffset[row]!, Math.min(MAX_NAME_BYTES, nameLength[row]!));
    return nameWithoutData(redact(name));
  }

  statement(row: number): ByteRange | null {
    const columns = this.#columns;
    if (columns === null) return null;
    const { key, kind, offset, length } = columns.attributes;
    const first = columns.spans.firstAttribute[row]!;
    for (const id of this.#statementKeys) {
      for (let at = first; at < first + columns.spans.attributeCount[row]!; at += 1) {
        if (key[at] !== id || kind[at] !== VALUE.string) continue;
        const { view } = columns.reader;
        return { view, offset: offset[at]!, length: Math.min(MAX_STATEMENT_BYTES, length[at]!) };
      }
    }
    return null;
  }

  hasPath(row: number, path: string): boolean {
    return this.#columns !== null && hasPath(this.#columns, row, path);
  }

  errorText(row: number): string {
    if (this.#columns === null) return '';
    this.#attributes.collect(row);
    return errorTextOf(this.#columns, row, this.#outcome.codeText());
  }

  exceptionText(row: number): string {
    return this.#columns === null ? '' : exceptionTextOf(this.#columns, row);
  }

  attributeText(row: number, names: readonly string[]): string {
    return this.#columns === null ? '' : attributeText(this.#columns, row, names);
  }

  parameters(row: number): readonly string[] {
    return this.#columns === null ? [] : parametersOf(this.#columns, row);
  }

  #senderOf(draft: BatchDraft, scope: number): number {
    const resource = draft.columns.scopes.resource[scope]!;
    const known = this.#senderOfResource[resource]!;
    if (known !== 0) return known - 1;
    const source = draft.source(scope);
    let sender = this.#sendersBySource.get(source);
    if (sender === undefined) {
      const { serviceNamespace = '', serviceName = '' } = source.claim;
      sender = {
        claim: source.claim,
        service: { namespace: serviceNamespace, name: serviceName },
        version: resourceText(draft.columns, resource, 'service.version'),
        language: resourceText(draft.columns, resource, 'telemetry.sdk.language'),
      };
      this.#sendersBySource.set(source, sender);
    }
    this.#senderOfResource[resource] = this.senders.push(sender);
    return this.senders.length - 1;
  }

  #makeRoom(rows: number): void {
    const capacity = this.kind.length;
    if (rows <= capacity && !(capacity > KEPT_ROWS && rows <= KEPT_ROWS)) return;
    let size = FIRST_ROWS;
    while (size < rows) size *= 2;
    this.isUsable = new Uint8Array(size);
    this.kind = new Uint8Array(size);
    this.status = new Uint8Array(size);
    this.code = new Uint16Array(size);
    this.traits = new Uint16Array(size);
    this.sender = new Uint32Array(size);
    this.peerKind = new Uint8Array(size);
    this.peer = new Uint32Array(size);
    this.peerSystem = new Uint32Array(size);
    this.peerAddress = new Uint32Array(size);
    this.peerHost = new Uint32Array(size);
    this.weight = new Float64Array(size);
  }
}

/** A later duplicate of the key wins. */
const resourceText = (columns: Columns, resource: number, key: string): string => {
  const table = columns.resourceAttributes;
  const first = columns.resources.firstAttribute[resource]!;
  let text = '';
  for (let row = first; row < first + columns.resources.attributeCount[resource]!; row += 1) {
    if (table.keyLength[row] !== key.length || table.kind[row] !== VALUE.string) continue;
    if (columns.text(table.keyOffset[row]!, key.length) !== key) continue;
    if (table.length[row]! > MAX_RESOURCE_TEXT_BYTES) continue;
    text = columns.text(table.offset[row]!, table.length[row]!);
  }
  return text;
};
