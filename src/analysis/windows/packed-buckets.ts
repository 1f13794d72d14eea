// SPDX-License-Identifier: Apache-2.0
/**
 * Compresses closed buckets without loss, to about half their size.
 *
 * A bucket is its count and, unless that is 0, four statistics. Each is written as the difference of its 32 bits from
 * those of the previous one (zigzag and varint, as in protobuf). Memory comes in pages, so most differences end in
 * zeros: two bits say how many groups of three zeros are left out.
 */
import { STATISTICS } from './bucket-sample.ts';

/** No varint takes more than five bytes. */
const MAX_BUCKET_BYTES = 5 * (1 + STATISTICS);
/** The buffer grows by this many bytes. */
const STEP_BYTES = 256;
const NO_BYTES = new Uint8Array(0);

/** Two views of the same 32 bits. */
const FLOAT = new Float32Array(1);
const BITS = new Int32Array(FLOAT.buffer);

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

/** Receives a bucket by its number. The statistics are valid only during the call. */
export type TakeBucket = (bucket: number, count: number, statistics: Float32Array) => void;

const READ = new Float32Array(STATISTICS);
const READ_BITS = new Int32Array(READ.buffer);

/** Successive buckets, oldest first. */
export class PackedBuckets {
  #bytes = NO_BYTES;
  #used = 0;
  /** Where the next number is read. */
  #cursor = 0;
  /** The number of the oldest bucket, and the number after the newest. */
  #first = 0;
  #end = 0;
  /** The bits to which the first statistic of each bucket is relative. */
  #origin = 0;

  static maxBytes(buckets: number): number {
    return buckets * MAX_BUCKET_BYTES + STEP_BYTES;
  }

  get bytes(): number {
    return this.#bytes.length;
  }

  /** Appends a bucket that is newer than all others. Each skipped bucket takes one byte. */
  push(bucket: number, count: number, statistics: Float32Array): void {
    if (this.#used === 0) {
      FLOAT[0] = statistics[0] as number;
      this.#origin = BITS[0] as number;
      this.#first = bucket;
      this.#end = bucket;
    }
    for (; this.#end < bucket; this.#end += 1) this.#write(0);
    this.#end += 1;
    this.#write(count);
    let before = this.#origin;
    for (const statistic of statistics) {
      FLOAT[0] = statistic;
      this.#write(codeOf((BITS[0] as number) - before));
      before = BITS[0] as number;
    }
  }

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

  /** Returns the count, and leaves the statistics in {@link READ}. */
  #readBucket(): number {
    const count = this.#read();
    let bits = this.#origin;
    for (let index = 0; count > 0 && index < STATISTICS; index += 1) {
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
