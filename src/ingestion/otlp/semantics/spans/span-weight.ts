// SPDX-License-Identifier: Apache-2.0
/**
 * How many spans one stands for, from the sampling threshold in its trace state: `ot=th:c` was kept
 * with probability 1/4, and counts as 4. So does `ot=p:2`, the older form, which the sampler for Go writes.
 *
 * Source: OpenTelemetry, "TraceState: Probability Sampling" (`th` is the rejection threshold as up to
 * 14 hex digits of a fraction; `rv` the randomness, 14 digits; a kept span has `rv >= th`), and its
 * versions before 2023 (`p` and `r` are powers of 1/2 up to 62; a kept span has `p <= r`; a `p` of 63 was
 * kept for another reason).
 */

const COMMA = 0x2c;
const SEMICOLON = 0x3b;
const COLON = 0x3a;
const EQUALS = 0x3d;
const SPACE = 0x20;
const TAB = 0x09;
const DIGITS = 14;
const ZERO = 0x30;
const POWER = 0x70;
const OLD_RANDOMNESS = 0x72;
/** One in a million; what claims to stand for more is taken for a mistake, and counts as one. */
const MAX_WEIGHT = 2 ** 20;

/** Reads trace states and counts those whose threshold is of no use. */
export class SpanWeights {
  readonly #threshold = new Uint8Array(DIGITS);
  readonly #randomness = new Uint8Array(DIGITS);
  #hasRandomness = false;
  #hasThreshold = false;
  /** Minus one: not said. */
  #power = -1;
  #oldRandomness = -1;
  /** Thresholds that are malformed, contradict the randomness, or are out of range. */
  unusable = 0;

  /** Gives the weight of a span; 1 when its trace state does not say, or says nonsense. */
  read(bytes: Uint8Array, offset: number, length: number): number {
    const end = offset + length;
    let start = offset;
    while (start < end) {
      while (start < end && (bytes[start] === SPACE || bytes[start] === TAB)) start += 1;
      let stop = start;
      while (stop < end && bytes[stop] !== COMMA) stop += 1;
      if (isOtel(bytes, start, stop)) return this.#weight(bytes, start + 3, trimmed(bytes, stop));
      start = stop + 1;
    }
    return 1;
  }

  #weight(bytes: Uint8Array, start: number, stop: number): number {
    const isRead = this.#readFields(bytes, start, stop);
    if (isRead && !this.#hasThreshold && this.#power === -1) return 1;
    const weight = isRead && this.#isConsistent() ? this.#adjustedCount() : Number.NaN;
    if (weight <= MAX_WEIGHT) return weight;
    this.unusable += 1;
    return 1;
  }

  /** @returns false: malformed */
  #readFields(bytes: Uint8Array, start: number, stop: number): boolean {
    this.#hasThreshold = false;
    this.#hasRandomness = false;
    this.#power = -1;
    this.#oldRandomness = -1;
    for (let at = start; at < stop;) {
      let end = at;
      while (end < stop && bytes[end] !== SEMICOLON) end += 1;
      if (isField(bytes, at, end, 0x74, 0x68)) {
        if (end - at - 3 > DIGITS || !readHex(bytes, at + 3, end, this.#threshold)) return false;
        this.#hasThreshold = true;
      } else if (isField(bytes, at, end, 0x72, 0x76)) {
        if (end - at - 3 !== DIGITS || !readHex(bytes, at + 3, end, this.#randomness)) return false;
        this.#hasRandomness = true;
      } else if (bytes[at + 1] === COLON) {
        if (bytes[at] === POWER) this.#power = readPower(bytes, at + 2, end);
        else if (bytes[at] === OLD_RANDOMNESS) this.#oldRandomness = readPower(bytes, at + 2, end);
      }
      at = end + 1;
    }
    return true;
  }

  #isConsistent(): boolean {
    if (!this.#hasThreshold) {
      return this.#oldRandomness === -1 || this.#power <= this.#oldRandomness;
    }
    if (!this.#hasRandomness) return true;
    for (let digit = 0; digit < DIGITS; digit += 1) {
      const difference = this.#randomness[digit]! - this.#threshold[digit]!;
      if (difference !== 0) return difference > 0;
    }
    return true;
  }

  #adjustedCount(): number {
    if (!this.#hasThreshold) return 2 ** this.#power;
    let rejected = 0;
    let unit = 1 / 16;
    for (let digit = 0; digit < DIGITS; digit += 1) {
      rejected += this.#threshold[digit]! * unit;
      unit /= 16;
    }
    return 1 / (1 - rejected);
  }
}

const isOtel = (bytes: Uint8Array, start: number, stop: number): boolean =>
  stop - start >= 3 &&
  bytes[start] === 0x6f &&
  bytes[start + 1] === 0x74 &&
  bytes[start + 2] === EQUALS;

const trimmed = (bytes: Uint8Array, stop: number): number => {
  let end = stop;
  while (bytes[end - 1] === SPACE || bytes[end - 1] === TAB) end -= 1;
  return end;
};

const isField = (
  bytes: Uint8Array,
  ...[start, stop, first, second]: readonly [number, number, number, number]
): boolean =>
  stop - start >= 3 &&
  bytes[start] === first &&
  bytes[start + 1] === second &&
  bytes[start + 2] === COLON;

/** Reads a power of 1/2 of one or two digits; NaN: it is none. */
const readPower = (bytes: Uint8Array, start: number, stop: number): number => {
  let power = stop - start === 1 || stop - start === 2 ? 0 : Number.NaN;
  for (let at = start; at < stop; at += 1) {
    const digit = bytes[at]! - ZERO;
    power = digit >= 0 && digit <= 9 ? power * 10 + digit : Number.NaN;
  }
  return power;
};

/** Reads lower-case hex digits, padded with zeros to the right. @returns false: there are others, or none */
const readHex = (bytes: Uint8Array, start: number, stop: number, digits: Uint8Array): boolean => {
  digits.fill(0);
  for (let at = start; at < stop; at += 1) {
    const code = bytes[at]!;
    const isDigit = code >= 0x30 && code <= 0x39;
    if (!isDigit && !(code >= 0x61 && code <= 0x66)) return false;
    digits[at - start] = isDigit ? code - 0x30 : code - 0x57;
  }
  return stop > start;
};
