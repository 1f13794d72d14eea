// SPDX-License-Identifier: Apache-2.0

/** Digits that a double holds exactly, whatever they are. */
const EXACT_DIGITS = 15;
const POWERS_OF_TEN = Array.from({ length: EXACT_DIGITS + 1 }, (_, power) => 10 ** power);
const NINE_DIGITS = 1e9;
/** 2^64 has 20 digits. */
const MAX_DIGITS = 20;
const TWO_32 = 2 ** 32;
const TWO_16 = 2 ** 16;

/**
 * Reads the numbers of JSON from their bytes: integers of 64 bits as two halves, and doubles; neither a
 * text nor a big integer is made on the usual path. One number at a time is held.
 */
export class JsonNumber {
  /** Low half of the magnitude that {@link toInteger} found. */
  lo = 0;
  /** High half. */
  hi = 0;
  isNegative = false;
  #bytes: Uint8Array = new Uint8Array(0);
  #start = 0;
  #stop = 0;
  #firstDigit = 0;
  /** The number without its point, exact up to {@link EXACT_DIGITS} digits. */
  #mantissa = 0;
  #wholeDigits = 0;
  #fractionDigits = 0;
  #hasExponent = false;

  /**
   * Reads a number of the grammar of JSON that begins at `start`.
   * @returns the offset behind it; -1 if there is none
   */
  scan(bytes: Uint8Array, start: number, isZeroPadded = false): number {
    this.#bytes = bytes;
    this.#start = start;
    this.#mantissa = 0;
    this.isNegative = bytes[start] === 0x2d;
    this.#firstDigit = this.isNegative ? start + 1 : start;
    let pos = this.#digits(this.#firstDigit, 0);
    this.#wholeDigits = pos - this.#firstDigit;
    const isPadded = this.#wholeDigits > 1 && bytes[this.#firstDigit] === 0x30;
    if (this.#wholeDigits === 0 || (isPadded && !isZeroPadded)) return -1;
    this.#fractionDigits = 0;
    if (bytes[pos] === 0x2e) {
      const first = pos + 1;
      pos = this.#digits(first, this.#wholeDigits);
      this.#fractionDigits = pos - first;
      if (this.#fractionDigits === 0) return -1;
    }
    this.#hasExponent = bytes[pos] === 0x65 || bytes[pos] === 0x45;
    if (this.#hasExponent) pos = this.#exponent(pos + 1);
    this.#stop = pos;
    return pos;
  }

  /** Reads digits into the mantissa. @returns the offset behind them */
  #digits(start: number, before: number): number {
    const bytes = this.#bytes;
    const exactStop = start + EXACT_DIGITS - before;
    let mantissa = this.#mantissa;
    let pos = start;
    while (pos < bytes.length) {
      const digit = bytes[pos]! - 0x30;
      if (digit < 0 || digit > 9) break;
      if (pos < exactStop) mantissa = mantissa * 10 + digit;
      pos += 1;
    }
    this.#mantissa = mantissa;
    return pos;
  }

  #exponent(start: number): number {
    const bytes = this.#bytes;
    let pos = bytes[start] === 0x2b || bytes[start] === 0x2d ? start + 1 : start;
    const first = pos;
    while (pos < bytes.length && bytes[pos]! >= 0x30 && bytes[pos]! <= 0x39) pos += 1;
    return pos === first ? -1 : pos;
  }

  /**
   * Gives the number as a double, rounded once: a short number is the quotient of two doubles that are
   * exact. Source: Clinger, "How to read floating point numbers accurately", the fast path.
   */
  toDouble(): number {
    const digits = this.#wholeDigits + this.#fractionDigits;
    if (this.#hasExponent || digits > EXACT_DIGITS) {
      const { buffer, byteOffset } = this.#bytes;
      const length = this.#stop - this.#start;
      return Number(Buffer.from(buffer, byteOffset + this.#start, length).toString('latin1'));
    }
    const magnitude = this.#mantissa / POWERS_OF_TEN[this.#fractionDigits]!;
    return this.isNegative ? -magnitude : magnitude;
  }

  /** Gives the magnitude in {@link lo} and {@link hi}. @returns false: no integer, or 2^64 and more */
  toInteger(): boolean {
    if (this.#hasExponent || this.#fractionDigits > 0) return this.#shiftedInteger();
    if (this.#wholeDigits > EXACT_DIGITS) return this.#longInteger();
    this.#setSafe(this.#mantissa);
    return true;
  }

  /**
   * Reads an integer that is written otherwise, exactly: `2.0`, or a time that went through a float in
   * the sender, such as `1.797561002348573e+18`.
   */
  #shiftedInteger(): boolean {
    const { buffer, byteOffset } = this.#bytes;
    const length = this.#stop - this.#firstDigit;
    const text = Buffer.from(buffer, byteOffset + this.#firstDigit, length).toString('latin1');
    const [digits = '', exponent = '0'] = text.toLowerCase().split('e');
    const [whole = '', fraction = ''] = digits.split('.');
    const all = `${whole}${fraction}`.replace(/^0+/, '');
    // Not by a pattern: a long run of zeros in the middle would be gone through once for each of them.
    let end = all.length;
    while (all[end - 1] === '0') end -= 1;
    const zeros = all.length - end + Number(exponent) - fraction.length;
    if (end > 0 && (zeros < 0 || end + zeros > MAX_DIGITS)) return false;
    const value = end === 0 ? 0n : BigInt(all.slice(0, end) + '0'.repeat(zeros));
    this.lo = Number(BigInt.asUintN(32, value));
    this.hi = Number(value >> 32n);
    return this.hi < TWO_32;
  }

  #setSafe(value: number): void {
    this.lo = value >>> 0;
    this.hi = Math.floor(value / TWO_32);
  }

  /** Splits more digits than a double holds: all but the last nine, and those. */
  #longInteger(): boolean {
    let first = this.#firstDigit;
    while (first < this.#stop && this.#bytes[first] === 0x30) first += 1;
    if (this.#stop - first > MAX_DIGITS) return false;
    const split = Math.max(first, this.#stop - 9);
    const middle = Math.max(first, split - 9);
    const head = this.#int(first, middle) * NINE_DIGITS + this.#int(middle, split);
    const tail = this.#int(split, this.#stop);
    // head * 10^9 + tail, with head in two parts so that every product is below 2^53.
    const low = (head & 0xffff) * NINE_DIGITS + tail;
    const high = Math.floor(head / TWO_16) * NINE_DIGITS + Math.floor(low / TWO_16);
    this.lo = ((high << 16) | (low & 0xffff)) >>> 0;
    this.hi = Math.floor(high / TWO_16);
    return this.hi < TWO_32;
  }

  /** Gives what up to nine digits say. */
  #int(start: number, end: number): number {
    const bytes = this.#bytes;
    let value = 0;
    for (let pos = start; pos < end; pos += 1) value = (value * 10 + bytes[pos]! - 0x30) | 0;
    return value;
  }
}
