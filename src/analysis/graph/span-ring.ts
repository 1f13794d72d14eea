// SPDX-License-Identifier: Apache-2.0
/**
 * The newest spans in order of arrival, indexed by their own id and by their parent's.
 *
 * A ring of 96-byte rows in one block of memory. Two hash indexes chain rows of equal hash from newest to oldest. Rows
 * have sequence numbers, and a reference to a dropped row ends a chain, so dropping the oldest row needs no unlinking.
 * Every operation is O(1) apart from hash collisions, which senders cannot craft because the hash is seeded.
 *
 * Most lookups find nothing, and reading a row to learn that is a CPU cache miss. So each chain has a 32-bit filter, in
 * which each of its rows sets two bits chosen by its hash. A span costs one row and one index cell.
 */
import type { SpanRows } from '../../base/domain/telemetry/telemetry.ts';
import { FLAG } from './span-flags.ts';

const WORDS = 24;
/** Offsets in an index cell: the heads of the chains by own id and by parent id, each followed by its filter. */
const OWN = 0;
const CHILDREN = 2;
const CELL_WORDS = 4;
/** Includes the row's share of both indexes. */
export const SPAN_ROW_BYTES = (WORDS + CELL_WORDS) * 4;
const FIRST_ROWS = 1_024;
/** Rows for each call of {@link SpanRing.prepare}. */
export const BLOCK = 256;

/** Offsets of the 32-bit words in a row. */
export const WORD = {
  traceId: 0,
  spanId: 4,
  parentId: 6,
  nextOwn: 8,
  nextChild: 9,
  /** Sequence number of the parent; valid with {@link FLAG.linked}. */
  parent: 10,
  flags: 11,
  startLo: 12,
  startHi: 13,
  service: 18,
  /** Id in the peer table; 0: none. */
  peer: 19,
  /** Id of the RED series. */
  series: 20,
  /** Arrival in ms, modulo 2^32. */
  arrival: 21,
  /** Time bucket of the end, plus one; 0: none. */
  bucket: 22,
  /** For a link: sequence number of the span that it belongs to. */
  owner: 23,
  /** For a span: id of its pod's account in the request ledger; 0: none. */
  account: 23,
} as const;

/** Offsets of the doubles in a row. */
const DOUBLE = { durationNs: 7, weight: 8 } as const;

/** The fields of a row that do not come from the batch's columns. One object is reused for many rows. */
export interface RowFacts {
  /** Hashes of the span's id and of its parent's; the latter is unused for a root span. */
  ownHash: number;
  parentHash: number;
  flags: number;
  service: number;
  peer: number;
  series: number;
  arrival: number;
  bucket: number;
  account: number;
}

const NO_IDS = new Uint32Array(0);

/** Uses the highest bits, because the lowest choose the cell. */
const filterBits = (hash: number): number => (1 << (hash >>> 27)) | (1 << ((hash >>> 22) & 31));

const hashId = (traceHash: number, ids: Uint32Array, id: number): number => {
  let hash = traceHash ^ ids[id]!;
  hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b) ^ ids[id + 1]!;
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  // Signed: V8 allocates a number above 2^31 whenever it is passed on.
  return hash ^ (hash >>> 16);
};

export class SpanRing {
  readonly #maxRows: number;
  readonly #seed: number;
  #capacity = FIRST_ROWS;
  #words: Uint32Array = new Uint32Array(FIRST_ROWS * WORDS);
  #doubles: Float64Array = new Float64Array(this.#words.buffer);
  /** Both indexes side by side: a span is looked up in both by the same hash. */
  #cells: Uint32Array = new Uint32Array(FIRST_ROWS * CELL_WORDS);
  #oldest = 1;
  #count = 0;
  /** Set by {@link findSame}: a row with the same id and another kind; -1: none. */
  twin = -1;
  readonly #ownHashes = new Int32Array(BLOCK);
  readonly #parentHashes = new Int32Array(BLOCK);
  #firstPrepared = 0;
  #touched = 0;
  #spans: SpanRows | null = null;
  #traceIds: Uint32Array = NO_IDS;

  /**
   * @param maxRows a power of two, at least 1,024
   * @param seed seeds the hash; senders must not be able to guess it
   */
  constructor(maxRows: number, seed: number) {
    this.#maxRows = maxRows;
    this.#seed = seed | 0;
  }

  get size(): number {
    return this.#count;
  }

  /** Sequence number of the oldest row. */
  get oldest(): number {
    return this.#oldest;
  }

  /** Sequence number that the next row will have. */
  get next(): number {
    return (this.#oldest + this.#count) >>> 0;
  }

  /** True while a row is in the ring. */
  isHeld(sequence: number): boolean {
    return (sequence - this.#oldest) >>> 0 < this.#count;
  }

  dropOldest(): void {
    this.#oldest = (this.#oldest + 1) >>> 0;
    this.#count -= 1;
  }

  word(sequence: number, word: number): number {
    return this.#words[this.#at(sequence) + word]!;
  }

  mark(sequence: number, flags: number): void {
    const at = this.#at(sequence) + WORD.flags;
    this.#words[at] = this.#words[at]! | flags;
  }

  /** True when a row has any of the flags. */
  has(sequence: number, flags: number): boolean {
    return (this.#words[this.#at(sequence) + WORD.flags]! & flags) !== 0;
  }

  /** Never negative. */
  durationNs(sequence: number): number {
    return this.#doubles[this.#at(sequence) / 2 + DOUBLE.durationNs]!;
  }

  /** How many spans a row represents, given sampling. */
  weight(sequence: number): number {
    return this.#doubles[this.#at(sequence) / 2 + DOUBLE.weight]!;
  }

  /** How long after `other` a row started; negative: before. Exact below 2^53. */
  startAfterNs(sequence: number, other: number): number {
    const at = this.#at(sequence);
    const from = this.#at(other);
    const high = this.#words[at + WORD.startHi]! - this.#words[from + WORD.startHi]!;
    return high * 2 ** 32 + (this.#words[at + WORD.startLo]! - this.#words[from + WORD.startLo]!);
  }

  /** Start of a row in whole ms since the epoch. */
  startMs(sequence: number): number {
    const at = this.#at(sequence);
    const high = this.#words[at + WORD.startHi]!;
    return Math.floor((high * 2 ** 32 + this.#words[at + WORD.startLo]!) / 1e6);
  }

  /** Sets the batch whose rows are looked up and added. */
  load(spans: SpanRows): void {
    this.#spans = spans;
    this.#traceIds = spans.traceId;
  }

  /**
   * Hashes some rows of the batch and prefetches their index cells: a CPU can overlap independent memory reads.
   * @param count at most {@link BLOCK}
   */
  prepare(first: number, count: number): void {
    const { spanId, parentId } = this.#spans!;
    const cells = this.#cells;
    let touched = 0;
    for (let index = 0; index < count; index += 1) {
      const row = first + index;
      const trace = this.#hashTrace(this.#traceIds, row * 4);
      this.#ownHashes[index] = hashId(trace, spanId, row * 2);
      this.#parentHashes[index] = hashId(trace, parentId, row * 2);
    }
    for (let index = 0; index < count; index += 1) {
      touched ^= cells[this.#cell(this.#ownHashes[index]!)]!;
      touched ^= cells[this.#cell(this.#parentHashes[index]!)]!;
    }
    // Stored so that the reads are not optimized away.
    this.#touched = touched;
    this.#firstPrepared = first;
  }

  /** Hash of the id of a prepared row. */
  ownHashOf(row: number): number {
    return this.#ownHashes[row - this.#firstPrepared]!;
  }

  /** Hash of the parent's id of a prepared row. */
  parentHashOf(row: number): number {
    return this.#parentHashes[row - this.#firstPrepared]!;
  }

  /** The meaningless result of the prefetch in {@link prepare}. */
  get touched(): number {
    return this.#touched;
  }

  linkHash(spans: SpanRows, link: number): number {
    return this.#hash(spans.linkTraceId, link * 4, spans.linkSpanId, link * 2);
  }

  /** Hash of a row's own id, for {@link firstChild}. */
  ownHash(sequence: number): number {
    const at = this.#at(sequence);
    return this.#hash(this.#words, at, this.#words, at + WORD.spanId);
  }

  /** Hash of the id of a row's parent, for {@link firstChild}. */
  parentHash(sequence: number): number {
    const at = this.#at(sequence);
    return this.#hash(this.#words, at, this.#words, at + WORD.parentId);
  }

  /**
   * Finds the newest row that has the id and kind of a span of the batch and that `isSame` accepts. A row with the same
   * id and another kind becomes {@link twin}. @returns -1: none
   */
  findSame(hash: number, row: number, kind: number, isSame: (sequence: number) => boolean): number {
    const { spanId } = this.#spans!;
    this.twin = -1;
    let sequence = this.#find(this.#head(OWN, hash), this.#traceIds, spanId, row);
    while (sequence >= 0) {
      const isSameKind = (this.word(sequence, WORD.flags) & FLAG.kind) === kind;
      if (isSameKind && isSame(sequence)) break;
      if (!isSameKind) this.twin = sequence;
      const older = this.word(sequence, WORD.nextOwn);
      sequence = this.#find(older, this.#traceIds, spanId, row);
    }
    return sequence;
  }

  /** The newest row with the parent id of a span of the batch; -1: none. */
  findParent(hash: number, row: number): number {
    const { parentId } = this.#spans!;
    return this.#find(this.#head(OWN, hash), this.#traceIds, parentId, row);
  }

  /** The next older row with the same id; -1: none. */
  olderTwin(sequence: number): number {
    const words = this.#words;
    const of = this.#at(sequence);
    for (let older = words[of + WORD.nextOwn]!; this.isHeld(older);) {
      const at = this.#at(older);
      let word = 0;
      while (word < WORD.parentId && words[at + word] === words[of + word]) word += 1;
      if (word === WORD.parentId) return older;
      older = words[at + WORD.nextOwn]!;
    }
    return -1;
  }

  /** The newest row that a link of the batch refers to; -1: none. */
  findLinked(hash: number, link: number): number {
    const { linkTraceId, linkSpanId } = this.#spans!;
    return this.#find(this.#head(OWN, hash), linkTraceId, linkSpanId, link);
  }

  /** The newest row whose parent has this hash. Check the result with {@link isHeld}. */
  firstChild(hash: number): number {
    return this.#head(CHILDREN, hash);
  }

  hasParentId(sequence: number): boolean {
    const at = this.#at(sequence) + WORD.parentId;
    return (this.#words[at]! | this.#words[at + 1]!) !== 0;
  }

  isSameParent(sequence: number, other: number): boolean {
    const words = this.#words;
    const at = this.#at(sequence);
    const of = this.#at(other);
    for (let word = 0; word < 4; word += 1) {
      if (words[at + word] !== words[of + word]) return false;
    }
    return (
      words[at + WORD.parentId] === words[of + WORD.parentId] &&
      words[at + WORD.parentId + 1] === words[of + WORD.parentId + 1]
    );
  }

  /** Compares the ids, since a chain may contain hash collisions. */
  isChild(sequence: number, parent: number): boolean {
    const words = this.#words;
    const at = this.#at(sequence);
    const of = this.#at(parent);
    return (
      words[at + WORD.parentId + 1] === words[of + WORD.spanId + 1] &&
      words[at + WORD.parentId] === words[of + WORD.spanId] &&
      words[at + 3] === words[of + 3] &&
      words[at + 2] === words[of + 2] &&
      words[at + 1] === words[of + 1] &&
      words[at] === words[of]
    );
  }

  /** Adds a span of the batch, dropping the oldest row if the ring is full. @returns its sequence number */
  push(row: number, facts: RowFacts): number {
    const spans = this.#spans!;
    const sequence = this.#add(facts);
    const at = this.#at(sequence);
    const words = this.#words;
    for (let word = 0; word < 4; word += 1) words[at + word] = spans.traceId[row * 4 + word]!;
    words[at + WORD.spanId] = spans.spanId[row * 2]!;
    words[at + WORD.spanId + 1] = spans.spanId[row * 2 + 1]!;
    words[at + WORD.parentId] = spans.parentId[row * 2]!;
    words[at + WORD.parentId + 1] = spans.parentId[row * 2 + 1]!;
    words[at + WORD.startLo] = spans.startLo[row]!;
    words[at + WORD.startHi] = spans.startHi[row]!;
    this.#doubles[at / 2 + DOUBLE.durationNs] = Math.max(0, spans.durationNs[row]!);
    this.#doubles[at / 2 + DOUBLE.weight] = spans.weight[row]!;
    this.#chain(OWN, facts.ownHash, sequence, WORD.nextOwn);
    if (hasParent(spans, row)) {
      this.#chain(CHILDREN, facts.parentHash, sequence, WORD.nextChild);
    }
    return sequence;
  }

  /** Adds a row for a span link, which waits as a child of the span that it refers to. */
  pushLink(link: number, owner: number, hash: number): number {
    const spans = this.#spans!;
    const kind = this.word(owner, WORD.flags) & (FLAG.kind | FLAG.failed | FLAG.receives);
    const sequence = this.#add({
      ownHash: 0,
      parentHash: hash,
      flags: kind | FLAG.isLink,
      service: this.word(owner, WORD.service),
      peer: 0,
      series: this.word(owner, WORD.series),
      arrival: this.word(owner, WORD.arrival),
      bucket: this.word(owner, WORD.bucket),
      account: 0,
    });
    const at = this.#at(sequence);
    const of = this.#at(owner);
    const words = this.#words;
    for (let word = 0; word < 4; word += 1) words[at + word] = spans.linkTraceId[link * 4 + word]!;
    words[at + WORD.spanId] = words[of + WORD.spanId]!;
    words[at + WORD.spanId + 1] = words[of + WORD.spanId + 1]!;
    words[at + WORD.parentId] = spans.linkSpanId[link * 2]!;
    words[at + WORD.parentId + 1] = spans.linkSpanId[link * 2 + 1]!;
    words[at + WORD.startLo] = words[of + WORD.startLo]!;
    words[at + WORD.startHi] = words[of + WORD.startHi]!;
    words[at + WORD.owner] = owner;
    this.#doubles[at / 2 + DOUBLE.durationNs] = this.#doubles[of / 2 + DOUBLE.durationNs]!;
    this.#doubles[at / 2 + DOUBLE.weight] = this.#doubles[of / 2 + DOUBLE.weight]!;
    this.#chain(CHILDREN, hash, sequence, WORD.nextChild);
    return sequence;
  }

  link(sequence: number, parent: number): void {
    this.#words[this.#at(sequence) + WORD.parent] = parent;
    this.mark(sequence, FLAG.linked);
  }

  #add(facts: RowFacts): number {
    if (this.#count === this.#capacity) {
      if (this.#capacity < this.#maxRows) this.#grow();
      else this.dropOldest();
    }
    const sequence = this.next;
    this.#count += 1;
    const at = this.#at(sequence);
    const words = this.#words;
    words[at + WORD.nextOwn] = 0;
    words[at + WORD.nextChild] = 0;
    words[at + WORD.flags] = facts.flags;
    words[at + WORD.service] = facts.service;
    words[at + WORD.peer] = facts.peer;
    words[at + WORD.series] = facts.series;
    words[at + WORD.arrival] = facts.arrival;
    words[at + WORD.bucket] = facts.bucket;
    words[at + WORD.account] = facts.account;
    return sequence;
  }

  #chain(index: number, hash: number, sequence: number, next: number): void {
    const cell = this.#cell(hash) + index;
    const cells = this.#cells;
    const older = cells[cell]!;
    this.#words[this.#at(sequence) + next] = older;
    cells[cell] = sequence;
    // When the newest row of a chain is gone, all of them are.
    cells[cell + 1] = (this.isHeld(older) ? cells[cell + 1]! : 0) | filterBits(hash);
  }

  /** The newest row of a hash's chain, or a sequence number outside the ring if the filter rules the hash out. */
  #head(index: number, hash: number): number {
    const cell = this.#cell(hash) + index;
    return (~this.#cells[cell + 1]! & filterBits(hash)) !== 0 ? this.next : this.#cells[cell]!;
  }

  #cell(hash: number): number {
    return (hash & (this.#capacity - 1)) * CELL_WORDS;
  }

  #at(sequence: number): number {
    return (sequence & (this.#capacity - 1)) * WORDS;
  }

  #hash(traceIds: Uint32Array, trace: number, ids: Uint32Array, id: number): number {
    return hashId(this.#hashTrace(traceIds, trace), ids, id);
  }

  #hashTrace(traceIds: Uint32Array, trace: number): number {
    let hash = Math.imul(this.#seed ^ traceIds[trace]!, 0x9e3779b1) ^ traceIds[trace + 1]!;
    hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b) ^ traceIds[trace + 2]!;
    hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35) ^ traceIds[trace + 3]!;
    return Math.imul(hash ^ (hash >>> 16), 0x9e3779b1);
  }

  /** Follows a chain to the first row with an id. */
  #find(from: number, traceIds: Uint32Array, ids: Uint32Array, row: number): number {
    const words = this.#words;
    let sequence = from;
    while (this.isHeld(sequence)) {
      const at = this.#at(sequence);
      const isSame =
        words[at + WORD.spanId + 1] === ids[row * 2 + 1] &&
        words[at + WORD.spanId] === ids[row * 2] &&
        words[at + 3] === traceIds[row * 4 + 3] &&
        words[at + 2] === traceIds[row * 4 + 2] &&
        words[at + 1] === traceIds[row * 4 + 1] &&
        words[at] === traceIds[row * 4];
      if (isSame) return sequence;
      sequence = words[at + WORD.nextOwn]!;
    }
    return -1;
  }

  /** Doubles the capacity, moves the rows and rebuilds the indexes. */
  #grow(): void {
    const before = this.#words;
    this.#capacity *= 2;
    this.#words = new Uint32Array(this.#capacity * WORDS);
    // Each row belongs at its old place in one of the two halves.
    this.#words.set(before);
    this.#words.set(before, before.length);
    this.#doubles = new Float64Array(this.#words.buffer);
    this.#cells = new Uint32Array(this.#capacity * CELL_WORDS);
    for (let index = 0; index < this.#count; index += 1) {
      const sequence = (this.#oldest + index) >>> 0;
      if (!this.has(sequence, FLAG.isLink)) {
        this.#chain(OWN, this.ownHash(sequence), sequence, WORD.nextOwn);
      }
      if (this.hasParentId(sequence)) {
        this.#chain(CHILDREN, this.parentHash(sequence), sequence, WORD.nextChild);
      }
    }
  }
}

export const hasParent = (spans: SpanRows, row: number): boolean =>
  (spans.parentId[row * 2]! | spans.parentId[row * 2 + 1]!) !== 0;
