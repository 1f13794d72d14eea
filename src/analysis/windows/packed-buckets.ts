// SPDX-License-Identifier: Apache-2.0
/**
 * Buckets that no sample will enter any more, in about half the bytes of their figures, and without loss.
 *
 * A bucket is its count and, unless that is 0, four figures. Each figure is written as the distance of its 32 bits from
 * those of the one before, in as few bytes as that takes (zigzag and varint, as in protobuf). Memory comes in pages, so
 * most distances end in zeros: two bits say how many times three of them are left out.
 */
import { FIGURES } from './bucket-sample.ts';

/** No number takes more than five. */
const MOST_BUCKET_BYTES = 5 * (1 + FIGURES);
/** Room is added in steps of this many bytes. */
const STEP_BYTES = 256;
const NO_BYTES = new Uint8Array(0);

/** One figure, and the same as bits. */
const FIGURE = new Float32Array(1);
const BITS = new Int32Array(FIGURE.buffer);

const codeOf = (distance: number): number => {
  let threes = 0;
  while (threes < 3 && ((distance >> (3 * threes)) & 7) === 0) threes += 1;
  const short = distance >> (3 * threes);
  return 4 * (((short << 1) ^ (short >> 31)) >>> 0) + threes;
};

const distanceOf = (code: number): number => {
  const zigzag = Math.floor(code / 4);
  return ((zigzag >>> 1) ^ -(zigzag & 1)) << (3 * (code & 3));
};

/** Takes a bucket by its number. The figures are valid during the call. */
export type TakeBucket = (bucket: number, count: number, figures: Float32Array) => void;

const READ = new Float32Array(FIGURES);
const READ_BITS = new Int32Array(READ.buffer);

/** Successive buckets, oldest first. */
export class PackedBuckets {
  #bytes = NO_BYTES;
  #used = 0;
  /** Where the next number is read. */
  #cursor = 0;
  /** Number of the oldest bucket, and of that after the newest. */
  #first = 0;
  #end = 0;
  /** Bits from which the first figure of each bucket is measured. */
  #origin = 0;

  /** Returns the most bytes that so many buckets may take. */
  static maxBytes(buckets: number): number {
    return buckets * MOST_BUCKET_BYTES + STEP_BYTES;
  }

  /** Bytes held now. */
  get bytes(): number {
    return this.#bytes.length;
  }

  /** Appends a bucket that is newer than all others; each that is left out between them takes a byte. */
  push(bucket: number, count: number, figures: Float32Array): void {
    if (this.#used === 0) {
      FIGURE[0] = figures[0] as number;
      this.#origin = BITS[0] as number;
      this.#first = bucket;
      this.#end = bucket;
    }
    for (; this.#end < bucket; this.#end += 1) this.#write(0);
    this.#end += 1;
    this.#write(count);
    let before = this.#origin;
    for (const figure of figures) {
      FIGURE[0] = figure;
      this.#write(codeOf((BITS[0] as number) - before));
      before = BITS[0] as number;
    }
  }

  /** Forgets the buckets before one. */
  dropBefore(bucket: number): void {
    this.#cursor = 0;
    for (; this.#first < Math.min(bucket, this.#end); this.#first += 1) this.#readBucket();
    this.#bytes.copyWithin(0, this.#cursor, this.#used);
    this.#used -= this.#cursor;
  }

  /** Calls `take` with each bucket that holds samples. */
  unpack(take: TakeBucket): void {
    this.#cursor = 0;
    for (let bucket = this.#first; bucket < this.#end; bucket += 1) {
      const count = this.#readBucket();
      if (count > 0) take(bucket, count, READ);
    }
  }

  /** Returns the count, and leaves the figures in {@link READ}. */
  #readBucket(): number {
    const count = this.#read();
    let bits = this.#origin;
    for (let index = 0; count > 0 && index < FIGURES; index += 1) {
      bits = (bits + distanceOf(this.#read())) | 0;
      READ_BITS[index] = bits;
    }
    return count;
  }

  #read(): number {
    let number = 0;
    for (let weight = 1; ; weight *= 128) {
      const byte = this.#bytes[this.#cursor++] ?? 0;
      number += (byte & 127) * weight;
      if (byte < 128) return number;
    }
  }

  #write(number: number): void {
    for (let rest = number; ; rest = Math.floor(rest / 128)) {
      if (this.#used === this.#bytes.length) {
        const longer = new Uint8Array(this.#used + STEP_BYTES);
        longer.set(this.#bytes);
        this.#bytes = longer;
      }
      this.#bytes[this.#used++] = rest < 128 ? rest : (rest & 127) | 128;
      if (rest < 128) return;
    }
  }
}
