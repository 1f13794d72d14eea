// SPDX-License-Identifier: Apache-2.0
/**
 * What one OTLP request says, as arrays of columns.
 *
 * A text or a byte string is a pair of columns, offset and length, into {@link Columns.bytes}; it
 * becomes a JavaScript string only through {@link Columns.text}. A 64-bit number is a pair `Lo`,
 * `Hi` of unsigned halves. A list (attributes, buckets) is a range: first row and count in another
 * table. A row names its parent by row number. Everything is reused by the next decode: an object for
 * each span and attribute would cost a third of all time in the garbage collector.
 *
 * Example: span `i` has the name `text(spans.nameOffset[i], spans.nameLength[i])` and the attributes
 * `spans.firstAttribute[i]` up to `+ spans.attributeCount[i]` of {@link Columns.attributes}.
 */
import type { SignalKind } from '../../../base/domain/telemetry/telemetry.ts';
import { LogTable } from './log-columns.ts';
import {
  BoundTable,
  CountTable,
  ExemplarTable,
  MetricTable,
  PointTable,
  QuantileTable,
} from './metric-columns.ts';
import { ProtobufWriter } from './protobuf-writer.ts';
import { EventTable, LinkTable, SpanTable } from './span-columns.ts';
import { SymbolTable } from './symbol-table.ts';
import {
  float64,
  OverwrittenTable,
  RowLimitError,
  RowMemory,
  Table,
  uint8,
  uint16,
  uint32,
} from './table.ts';
import type { WantedKeys } from './wanted-keys.ts';
import { WireReader } from './wire.ts';

/** Spans, points or log records in one request. */
const MAX_ITEMS = 262_144;
/** Resources, and scopes: each costs far more than a point. */
const MAX_SENDERS = 65_536;
/** Bytes of all rows together: twice a full body of usual spans. */
export const MAX_ROW_BYTES = 128 * 2 ** 20;
/** Values sent in parts: legal, and no sender does it. */
const MAX_SPLIT_BYTES = 2 ** 20;
/** More is given back at once: a second large request may be far away. */
const KEPT_ROW_BYTES = 16 * 2 ** 20;
/** Attributes of items in one request: 64 MiB of usual spans have about 1.5 M. */
const MAX_ATTRIBUTES = 2_097_152;
/** Attributes of events, links and exemplars. */
const MAX_DETAIL_ATTRIBUTES = 1_048_576;
/** Attributes of resources, and of scopes. */
const MAX_SENDER_ATTRIBUTES = 524_288;
const MAX_BUCKETS = 4_194_304;
/** No sender writes a metric of two kinds; each change costs far more than its two bytes. */
const MAX_KIND_CHANGES = 1_024;
const EMPTY = new Uint8Array(0);

/** The member of `AnyValue` that is set; the numbers are its field numbers, 0 is none. */
export const VALUE = {
  none: 0,
  string: 1,
  bool: 2,
  int: 3,
  double: 4,
  array: 5,
  kvlist: 6,
  bytes: 7,
} as const;

/**
 * Key and value of attributes; a log body is a row without a key. Of {@link number}, {@link intLo} and
 * {@link intHi} only what the kind says has a meaning; all other cells are zero if they say nothing.
 */
export class AttributeTable extends OverwrittenTable {
  keyOffset = uint32();
  keyLength = uint32();
  /** Id of the key in {@link Columns.wanted}; 0: not in it. Not set for data points and exemplars. */
  key = uint16();
  /** Symbol of the string value of a wanted key; 0: another kind, too long, or no room. */
  symbol = uint32();
  /** One of {@link VALUE}. */
  kind = uint8();
  /** Content of a string, bytes, array or kvlist value; the latter two still encoded. */
  offset = uint32();
  length = uint32();
  /** A double; 0 or 1 of a bool. */
  number = float64();
  /** Two's complement of an int. */
  intLo = uint32();
  intHi = uint32();

  override add(): number {
    const row = super.add();
    this.keyOffset[row] = 0;
    this.keyLength[row] = 0;
    this.key[row] = 0;
    this.symbol[row] = 0;
    this.kind[row] = VALUE.none;
    this.offset[row] = 0;
    this.length[row] = 0;
    return row;
  }
}

/** The senders. */
class ResourceTable extends Table {
  /** All that was said of the resource, with its items. */
  offset = uint32();
  length = uint32();
  firstAttribute = uint32();
  attributeCount = uint32();
  schemaUrlOffset = uint32();
  schemaUrlLength = uint32();
}

/** The instrumentation scopes. */
class ScopeTable extends Table {
  resource = uint32();
  nameOffset = uint32();
  nameLength = uint32();
  versionOffset = uint32();
  versionLength = uint32();
  firstAttribute = uint32();
  attributeCount = uint32();
  schemaUrlOffset = uint32();
  schemaUrlLength = uint32();
}

/** All tables of one request. */
export class Columns {
  signal: SignalKind = 'metrics';
  /** The decompressed protobuf message that offsets below its length point into. */
  bytes: Uint8Array = EMPTY;
  /** Fields that belong to profiles only (string table indexes), met and treated as absent. */
  stringIndexes = 0;
  /** What the sender may hear of a key of its JSON that was passed over; empty: there was none. */
  passedOver = '';
  /** Metrics whose kind was changed by a later member of the oneof; see {@link MAX_KIND_CHANGES}. */
  #kindChanges = 0;
  readonly #memory = new RowMemory(MAX_ROW_BYTES);
  readonly resources = new ResourceTable(MAX_SENDERS, 'resources', this.#memory);
  readonly scopes = new ScopeTable(MAX_SENDERS, 'scopes', this.#memory);
  readonly resourceAttributes = new AttributeTable(
    MAX_SENDER_ATTRIBUTES,
    'resource attributes',
    this.#memory,
  );
  readonly scopeAttributes = new AttributeTable(
    MAX_SENDER_ATTRIBUTES,
    'scope attributes',
    this.#memory,
  );
  /** Attributes of spans, points and log records. */
  readonly attributes = new AttributeTable(MAX_ATTRIBUTES, 'attributes', this.#memory);
  /** Attributes of events, links and exemplars. */
  readonly detailAttributes = new AttributeTable(
    MAX_DETAIL_ATTRIBUTES,
    'attributes of details',
    this.#memory,
  );
  readonly metrics = new MetricTable(MAX_ITEMS, 'metrics', this.#memory);
  readonly points = new PointTable(MAX_ITEMS, 'data points', this.#memory);
  /** Counts of explicit buckets, and of the positive side of exponential histograms. */
  readonly bucketCounts = new CountTable(MAX_BUCKETS, 'buckets', this.#memory);
  readonly negativeCounts = new CountTable(MAX_BUCKETS, 'buckets', this.#memory);
  readonly bounds = new BoundTable(MAX_BUCKETS, 'bucket bounds', this.#memory);
  readonly quantiles = new QuantileTable(MAX_ITEMS, 'quantiles', this.#memory);
  readonly exemplars = new ExemplarTable(MAX_ITEMS, 'exemplars', this.#memory);
  readonly spans = new SpanTable(MAX_ITEMS, 'spans', this.#memory);
  readonly events = new EventTable(MAX_ITEMS, 'events', this.#memory);
  readonly links = new LinkTable(MAX_ITEMS, 'links', this.#memory);
  readonly logs = new LogTable(MAX_ITEMS, 'log records', this.#memory);
  readonly bodies = new AttributeTable(MAX_ITEMS, 'log bodies', this.#memory);
  #scratch: Uint8Array = EMPTY;
  #scratchUsed = 0;
  readonly #utf8 = new TextDecoder('utf-8', { ignoreBOM: true });
  /** Names of spans and values of wanted keys, each text once; kept between batches. */
  readonly symbols: SymbolTable;
  /** Reads {@link bytes}; only the decoder may move it. */
  readonly reader = new WireReader();
  /** What JSON is turned into; for the decoder only. */
  readonly transcoded = new ProtobufWriter(0, 0);
  #wanted: WantedKeys | null = null;
  #owned: ArrayBuffer | undefined;
  #allTables: readonly Table[] = [];

  constructor(symbols = new SymbolTable()) {
    this.symbols = symbols;
  }

  /** The keys that {@link want} set. */
  get wanted(): WantedKeys | null {
    return this.#wanted;
  }

  /** The keys that become rows of a table in this request; `null`: all. */
  wantedIn(table: AttributeTable): WantedKeys | null {
    const isItemTable = table === this.attributes || table === this.detailAttributes;
    return isItemTable && this.signal !== 'metrics' ? this.#wanted : null;
  }

  /**
   * Sets which attributes the next requests keep. Attributes of spans, events, links and log records
   * whose key is not in the set make no row and the inside of their value is not validated; those of
   * resources, scopes, data points and exemplars are always rows. Begins a new generation of symbols.
   * @param keys null: every attribute is kept, none has a key id or a symbol
   */
  want(keys: WantedKeys | null): void {
    if (keys === this.#wanted) return;
    this.#wanted = keys;
    this.symbols.clear();
  }

  /**
   * Takes a buffer over that only this request uses, and gives it back at the next {@link reset}: left
   * to the garbage collector, such buffers cost a major collection every few requests.
   */
  own(buffer: ArrayBuffer): void {
    this.#owned = buffer;
  }

  /** Empties everything for the next request. */
  reset(signal: SignalKind): void {
    this.signal = signal;
    this.bytes = EMPTY;
    this.#owned?.transfer(0);
    this.#owned = undefined;
    this.stringIndexes = 0;
    this.passedOver = '';
    this.#kindChanges = 0;
    this.#scratch = EMPTY;
    this.#scratchUsed = 0;
    this.symbols.renew(this.#wanted?.names.length ?? 0);
    for (const table of this.#tables()) table.reset();
    if (this.#memory.bytes <= KEPT_ROW_BYTES) return;
    for (const table of this.#tables()) table.release();
  }

  #tables(): readonly Table[] {
    if (this.#allTables.length === 0) {
      this.#allTables = Object.values(this).filter((each) => each instanceof Table);
    }
    return this.#allTables;
  }

  /** Counts a change of a metric's kind, which drops what was read of it. @throws {@link RowLimitError} */
  countKindChange(): void {
    this.#kindChanges += 1;
    if (this.#kindChanges > MAX_KIND_CHANGES) {
      throw new RowLimitError(MAX_KIND_CHANGES, 'metrics of more than one kind');
    }
  }

  /** Spans, data points or log records in the request. */
  get items(): number {
    if (this.signal === 'traces') return this.spans.rows;
    return this.signal === 'metrics' ? this.points.rows : this.logs.rows;
  }

  /** Gives the bytes at an offset; a view, not a copy. */
  slice(offset: number, length: number): Uint8Array {
    const inScratch = offset - this.bytes.length;
    return inScratch < 0
      ? this.bytes.subarray(offset, offset + length)
      : this.#scratch.subarray(inScratch, inScratch + length);
  }

  /** Gives the text at an offset; invalid UTF-8 shows as U+FFFD. */
  text(offset: number, length: number): string {
    return length === 0 ? '' : this.#utf8.decode(this.slice(offset, length));
  }

  /**
   * Joins two pieces that are not neighbours on the wire (a value sent in two parts).
   * @returns the offset of the joined bytes
   */
  join(first: Uint8Array, second: Uint8Array): number {
    const used = this.#scratchUsed + first.length + second.length;
    const limit = Math.min(this.bytes.length, MAX_SPLIT_BYTES);
    if (used > limit) throw new RowLimitError(limit, 'bytes of split values');
    if (used > this.#scratch.length) {
      const grown = new Uint8Array(Math.min(limit, 2 * used));
      grown.set(this.#scratch.subarray(0, this.#scratchUsed));
      this.#scratch = grown;
    }
    const offset = this.bytes.length + this.#scratchUsed;
    this.#scratch.set(first, this.#scratchUsed);
    this.#scratch.set(second, this.#scratchUsed + first.length);
    this.#scratchUsed = used;
    return offset;
  }
}
