// SPDX-License-Identifier: Apache-2.0
// JSON.parse is the oracle: what is left out as bytes is what would be left out of the objects.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Unread } from '../../../../../src/base/domain/runtime/unread.ts';
import { JsonReader } from '../../../../../src/kubernetes/client/transport/read-json.ts';

const name = fc.constantFrom('a', 'b', 'ab', '"', 'é', '', ',', '}');

const { unread } = fc.letrec<{ unread: Unread }>((tie) => ({
  unread: fc.dictionary(name, fc.oneof({ depthSize: 'small' }, fc.constant(true), tie('unread')), {
    maxKeys: 3,
  }),
}));

const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    { depthSize: 'medium', withCrossShrink: true },
    fc.oneof(
      fc.double({ noNaN: true }),
      fc.string({ unit: 'binary' }),
      fc.constantFrom(null, true),
    ),
    fc.array(tie('value'), { maxLength: 4 }),
    fc.dictionary(name, tie('value'), { maxKeys: 5 }),
  ),
}));

const without = (whole: unknown, leftOut: Unread): unknown => {
  if (Array.isArray(whole)) return whole.map((item) => without(item, leftOut));
  if (typeof whole !== 'object' || whole === null) return whole;
  const kept = Object.entries(whole).flatMap(([key, each]) => {
    const below = Object.hasOwn(leftOut, key) ? leftOut[key] : {};
    return below === true ? [] : [[key, without(each, below ?? {})]];
  });
  return Object.fromEntries(kept);
};

describe('JsonReader', () => {
  it('leaves out the named members of any value, however it is written', async () => {
    await fc.assert(
      fc.property(
        value,
        unread,
        fc.constantFrom('', ' ', '\t', '\r\n'),
        (whole, leftOut, blank) => {
          const text = JSON.stringify(whole, null, blank);
          const read = new JsonReader(leftOut).read(Buffer.from(`${blank}${text}${blank}`));
          expect(read).toEqual(without(JSON.parse(text), leftOut));
        },
      ),
      { numRuns: 1_000 },
    );
  });

  it('reads one message after the other', () => {
    const reader = new JsonReader({ b: true });
    expect(reader.read(Buffer.from('{"a":1,"b":[{"c":"]"}]}'))).toEqual({ a: 1 });
    expect(reader.read(Buffer.from('{"b":2,"a":{"b":3}}'))).toEqual({ a: { b: 3 } });
  });

  it.each([
    '',
    '{',
    '{"a":1',
    '{"b":"',
    '{"b":[}',
    '{"b":1,}',
    '{"b" 1}',
    '{"a":x}',
    '{b:1}',
    '{}}',
  ])('refuses %j', (text) => {
    expect(() => new JsonReader({ b: true }).read(Buffer.from(text))).toThrow(SyntaxError);
  });
});
