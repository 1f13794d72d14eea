// SPDX-License-Identifier: Apache-2.0
/**
 * What of a body changes each time it is sent. A trace that comes twice is a duplicate, which a receiver
 * may drop at once: the load generator gives each copy trace ids of its own, in place, by offset.
 */

/** Offsets into one body; the load generator reads them as JSON. */
export interface Renewal {
  /** First bytes of trace ids, in spans and in links. */
  readonly ids: readonly number[];
  /** First bytes of numbers of twelve digits in texts. */
  readonly digits: readonly number[];
}

/** Field numbers on the way from an export request to a trace id; see `trace.proto`. */
const TO_SPAN = [1, 2, 2];
const SPAN_TRACE_ID = 1;
const SPAN_LINK = 13;
const LINK_TRACE_ID = 1;
/** A number that is found by its text: nothing else in a body looks like it. */
export const DIGITS = '#000000000000';

interface Field {
  readonly number: number;
  readonly start: number;
  readonly end: number;
}

const varint = (bytes: Uint8Array, at: number): readonly [value: number, next: number] => {
  let value = 0;
  for (let shift = 0, pos = at; ; shift += 7, pos += 1) {
    const byte = bytes[pos];
    if (byte === undefined) throw new RangeError('the body ends inside of a number');
    value += (byte & 0x7f) * 2 ** shift;
    if (byte < 0x80) return [value, pos + 1];
  }
};

/** The fields of a message that have a length; others are passed over. */
const fields = function* (bytes: Uint8Array, start: number, end: number): Generator<Field> {
  for (let at = start; at < end;) {
    const [tag, next] = varint(bytes, at);
    switch (tag % 8) {
      case 0:
        at = varint(bytes, next)[1];
        break;
      case 1:
        at = next + 8;
        break;
      case 5:
        at = next + 4;
        break;
      case 2: {
        const [length, from] = varint(bytes, next);
        yield { number: Math.floor(tag / 8), start: from, end: from + length };
        at = from + length;
        break;
      }
      default:
        throw new RangeError('a body of the bench has no groups');
    }
  }
};

const traceIds = (bytes: Uint8Array, span: Field, found: number[]): void => {
  for (const field of fields(bytes, span.start, span.end)) {
    if (field.number === SPAN_TRACE_ID) found.push(field.start);
    if (field.number !== SPAN_LINK) continue;
    for (const inner of fields(bytes, field.start, field.end)) {
      if (inner.number === LINK_TRACE_ID) found.push(inner.start);
    }
  }
};

const spans = function* (
  bytes: Uint8Array,
  { start, end }: Omit<Field, 'number'>,
  depth = 0,
): Generator<Field> {
  for (const field of fields(bytes, start, end)) {
    if (field.number !== TO_SPAN[depth]) continue;
    if (depth === TO_SPAN.length - 1) yield field;
    else yield* spans(bytes, field, depth + 1);
  }
};

/** Finds the trace ids of a traces request, and the {@link DIGITS} in any request. */
export const renewalOf = (body: Buffer, signal: 'traces' | 'metrics'): Renewal => {
  const ids: number[] = [];
  if (signal === 'traces') {
    for (const span of spans(body, { start: 0, end: body.length })) traceIds(body, span, ids);
  }
  const digits: number[] = [];
  for (let at = body.indexOf(DIGITS); at >= 0; at = body.indexOf(DIGITS, at + DIGITS.length)) {
    digits.push(at + 1);
  }
  return { ids, digits };
};
