// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { Columns, VALUE } from '../../../../../src/ingestion/otlp/decode/columns.ts';
import { decodeRequest } from '../../../../../src/ingestion/otlp/decode/decode.ts';
import { wantedKeys } from '../../../../../src/ingestion/otlp/decode/wanted-keys.ts';

/** Lengths are written by hand here, so that they can be wrong. */
const bytes = (...parts: (number | string | Uint8Array)[]): Buffer =>
  Buffer.concat(
    parts.map((part) => Buffer.from(typeof part === 'number' ? [part] : (part as Uint8Array))),
  );
const sized = (tag: number, content: Uint8Array): Buffer => {
  const { length } = content;
  const size = length < 128 ? [length] : [(length & 127) | 128, length >>> 7];
  return bytes(tag, Buffer.from(size), content);
};
const varint = (value: bigint, padding: number): Buffer => {
  const out: number[] = [];
  for (let rest = value; out.length === 0 || rest > 0n; rest >>= 7n) {
    out.push(Number(rest & 127n) | 128);
  }
  for (let index = 0; index < padding; index += 1) out.push(128);
  out[out.length - 1]! &= 127;
  return Buffer.from(out);
};
/** A request of two spans; the second one has bytes that look like the end of an attribute. */
const request = (attribute: Uint8Array, after: Uint8Array = Buffer.alloc(0)): Buffer => {
  const spans = bytes(sized(0x12, attribute), sized(0x12, after));
  return sized(0x0a, sized(0x12, spans));
};

const read = (body: Uint8Array, keys: readonly string[] | null) => {
  const columns = new Columns();
  columns.want(keys === null ? null : wantedKeys(keys));
  const { kind } = decodeRequest(
    { signal: 'traces', contentType: 'protobuf', encoding: '', body, limitBytes: 1 << 20 },
    columns,
  );
  return { kind, columns };
};
/** What becomes of a body when every attribute is read, when `k` is wanted, and when it is not. */
const outcomes = (body: Uint8Array): string[] =>
  [null, ['k'], ['x']].map((keys) => read(body, keys).kind);

const KEY = bytes(0x0a, 0x01, Buffer.from('k'));

describe('the frame of an attribute', () => {
  it('must not leave its span, whatever follows', () => {
    // The attribute wants four bytes more than its span has. They are there, the head of the next span
    // among them, and behind them comes an empty span.
    const attribute = bytes(0x4a, 11, KEY, 0x12, 6, 0x0a, 4);
    const body = request(attribute, bytes(0x00, 0x00, 0x12, 0x00));
    expect(outcomes(body)).toEqual(['invalid', 'invalid', 'invalid']);
  });

  it('is not mistaken when the parts of a longer length look like another frame', () => {
    const value = bytes(0x12, 6, 0x0a, 4, Buffer.from('vvvv'));
    // A length of two bytes, the second of which is the tag of a key; in the key there is a value.
    const twoBytes = Buffer.alloc(1_290, 0x07);
    twoBytes.set([0x0a, 0xff, 0x09]);
    twoBytes.set([0x12, 124, 0x0a, 122], 11);
    twoBytes.set(value, 1_282);
    // The same with three bytes.
    const threeBytes = Buffer.alloc(163_840, 0x07);
    threeBytes.set([0x0a, 0xf4, 0xff, 0x09]);
    threeBytes.set([0x12, 0xf1, 127], 11);
    threeBytes.set(value, 163_832);
    const cases = [
      [bytes(0x4a, 0x8a, 0x0a, twoBytes), 1_279],
      [bytes(0x4a, 0x80, 0x80, 0x0a, threeBytes), 163_828],
    ] as const;
    for (const [attribute, keyLength] of cases) {
      const length = attribute.length;
      const head = (tag: number, more: number) => {
        const size = length + more;
        return bytes(tag, (size & 127) | 128, ((size >>> 7) & 127) | 128, size >>> 14);
      };
      const body = bytes(head(0x0a, 8), head(0x12, 4), head(0x12, 0), attribute);
      const { kind, columns } = read(body, null);
      expect([kind, columns.attributes.keyLength[0]]).toEqual(['decoded', keyLength]);
      expect(read(body, ['k']).kind).toBe('decoded');
    }
    // A key of 129 bytes that could be one that begins with a part of its length.
    const name = `${'k'.repeat(128)}\u0012`;
    const long = bytes(
      0x0a,
      0x81,
      0x01,
      Buffer.from(name),
      sized(0x12, sized(0x0a, Buffer.alloc(15, 'v'))),
    );
    const found = read(request(sized(0x4a, long)), [name]);
    expect([found.kind, found.columns.attributes.key[0]]).toEqual(['decoded', 1]);
  });

  it('must hold its value, also if that is passed over', () => {
    for (const value of [
      bytes(0x12, 5, 0x0a, 1, Buffer.from('v')),
      bytes(0x12, 0x85, 0x01, 0x0a, 1, Buffer.from('v')),
      bytes(0x12, 0xff, 0xff, 0xff, 0xff, 0x0f, 0x0a),
      bytes(0x12),
      bytes(0x12, 0x80),
    ]) {
      const body = request(bytes(sized(0x4a, bytes(KEY, value)), 0x30, 0x02));
      expect([value, outcomes(body)]).toEqual([value, ['invalid', 'invalid', 'invalid']]);
    }
  });

  it('may have more fields behind its value', () => {
    const value = bytes(0x12, 3, 0x0a, 1, Buffer.from('v'));
    const tails = [bytes(0x18, 0x05), bytes(0x12, 3, 0x0a, 1, Buffer.from('w')), bytes(0x0a, 0)];
    const [ignored, again, keyless] = tails.map((tail) =>
      read(request(sized(0x4a, bytes(KEY, value, tail))), ['k']),
    );
    expect(ignored?.columns.attributes.rows).toBe(1);
    expect(again?.columns.text(again.columns.attributes.offset[0]!, 1)).toBe('w');
    // The last key is an empty one.
    expect([keyless?.kind, keyless?.columns.attributes.rows]).toEqual(['decoded', 0]);
    const broken = request(sized(0x4a, bytes(KEY, value, 0x12)));
    expect(outcomes(broken)).toEqual(['invalid', 'invalid', 'invalid']);
  });

  it('is checked inside only if the attribute is kept', () => {
    for (const value of [
      bytes(0x18, 0xff), // a varint that is cut short
      bytes(0x0a, 5, Buffer.from('v')), // a text that leaves the value
      bytes(0x0f), // no wire type
      bytes(0x21, 1, 2, 3), // half a double
      bytes(0x2a, 2, 0x0a, 9), // a list whose element leaves it
    ]) {
      const body = request(sized(0x4a, bytes(KEY, sized(0x12, value))));
      expect([value, outcomes(body)]).toEqual([value, ['invalid', 'invalid', 'decoded']]);
    }
  });

  const SIZES = [0, 1, 60, ...Array.from({ length: 16 }, (_, index) => 113 + index), 1_270, 1_280];
  for (const size of [...SIZES, 1_300, 1_400, 2_570, 16_000]) {
    it(`may have a value of ${size} bytes`, () => {
      const text = Buffer.alloc(size, 'v');
      const attribute = sized(0x4a, bytes(KEY, sized(0x12, sized(0x0a, text))));
      for (const keys of [null, ['k'], ['x']]) {
        const { kind, columns } = read(request(bytes(attribute, 0x30, 0x02)), keys);
        const { attributes, spans } = columns;
        expect([keys, kind, spans.rows, spans.kind[0]]).toEqual([keys, 'decoded', 2, 2]);
        const rows = keys?.[0] === 'x' ? 0 : 1;
        expect(attributes.rows).toBe(rows);
        expect(attributes.length[0]).toBe(rows * size);
        expect(columns.text(attributes.offset[0]!, size * rows)).toBe(text.toString().repeat(rows));
        expect(attributes.kind[0]).toBe(rows * VALUE.string);
      }
    });
  }

  it('may have an integer of any size, with more bytes than it needs or not', () => {
    const powers = [0, 7, 8, 14, 21, 28, 31, 32, 35, 53, 63].map((power) => 2n ** BigInt(power));
    const values = [0n, ...powers.flatMap((power) => [power - 1n, power]), 2n ** 64n - 1n];
    for (const value of values) {
      for (const padding of [0, 1, 2]) {
        const digits = varint(value, padding);
        const body = request(sized(0x4a, bytes(KEY, sized(0x12, bytes(0x18, digits)))));
        for (const keys of [null, ['k']]) {
          const { kind, columns } = read(body, keys);
          const { attributes } = columns;
          if (digits.length > 10) expect(kind).toBe('invalid');
          else {
            expect([keys, attributes.kind[0], attributes.length[0]]).toEqual([keys, VALUE.int, 0]);
            const found = (BigInt(attributes.intHi[0]!) << 32n) | BigInt(attributes.intLo[0]!);
            expect(found).toBe(value);
          }
        }
      }
    }
  });

  it('may have lengths of any form', () => {
    const value = bytes(0x12, 0x83, 0x00, 0x0a, 1, Buffer.from('v'));
    for (const length of [bytes(0x89, 0), bytes(0x89, 0x80, 0), bytes(0x89, 0x80, 0x80, 0)]) {
      for (const keyLength of [bytes(0x01), bytes(0x81, 0x00)]) {
        const key = bytes(0x0a, keyLength, Buffer.from('k'));
        const total = bytes(0x4a, length, key, value);
        total[1] = 0x80 | (key.length + value.length);
        expect(outcomes(request(total))).toEqual(['decoded', 'decoded', 'decoded']);
        expect(read(request(total), ['k']).columns.attributes.rows).toBe(1);
        expect(read(request(total), ['x']).columns.attributes.rows).toBe(0);
      }
    }
  });

  it('may come in runs of any number', () => {
    for (const count of [31, 32, 33, 64, 65, 300]) {
      const attributes = Array.from({ length: count }, (_, index) =>
        sized(0x4a, bytes(0x0a, 1, index % 3, 0x12, 3, 0x0a, 1, index % 7)),
      );
      const body = request(bytes(...attributes, 0x30, 0x02));
      const every = read(body, null).columns;
      expect([every.attributes.rows, every.spans.attributeCount[0], every.spans.kind[0]]).toEqual([
        count,
        count,
        2,
      ]);
      const some = read(body, ['\u0001', '\u0002']).columns;
      const wanted = Array.from({ length: count }, (_, index) => index).filter((i) => i % 3 > 0);
      expect(some.attributes.rows).toBe(wanted.length);
      expect(wanted.map((_, row) => some.text(some.attributes.offset[row]!, 1))).toEqual(
        wanted.map((index) => String.fromCharCode(index % 7)),
      );
    }
  });
});
