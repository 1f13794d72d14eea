// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { transcodeShortNumbers } from '../../../../../src/ingestion/otlp/decode/json-numbers.ts';
import { ProtobufWriter } from '../../../../../src/ingestion/otlp/decode/protobuf-writer.ts';

/** Reads the list that a text begins with. @returns the numbers, and the text that is left */
const read = (text: string, isDouble: boolean) => {
  const out = new ProtobufWriter(64, 1 << 20);
  const end = transcodeShortNumbers(Buffer.from(`[${text}`), 1, isDouble, out);
  const bytes = Buffer.from(out.bytes());
  const numbers = Array.from({ length: bytes.length / 8 }, (_, index) =>
    isDouble ? bytes.readDoubleLE(index * 8) : Number(bytes.readBigUInt64LE(index * 8)),
  );
  return { numbers, left: text.slice(end - 1) };
};

describe('transcodeShortNumbers', () => {
  it('reads short doubles and counts as the language does', async () => {
    const scaled = fc
      .tuple(fc.nat({ max: 9_999_999 }), fc.nat({ max: 6 }))
      .map(([value, digits]) => (value / 10 ** digits).toFixed(digits).slice(0, 9))
      .filter((text) => !text.endsWith('.'));
    await fc.assert(
      fc.property(fc.array(scaled, { minLength: 1 }), (texts) => {
        const list = `${texts.join(',')}]}}`;
        expect(read(list, true)).toEqual({ numbers: texts.map(Number), left: ']}}' });
      }),
      { seed: 20_261_217, numRuns: 2_000 },
    );
    expect(read('"0","007","999999999"]}}', false)).toEqual({
      numbers: [0, 7, 999_999_999],
      left: ']}}',
    });
  });

  it('stops behind the last number that is short and written as usual', () => {
    for (const text of [
      '-1',
      '1e3',
      '1.',
      '.5',
      '01',
      '00.5',
      '1234567890',
      '"1"',
      ' 1',
      '1 ',
      '1.2.3',
      '',
    ]) {
      expect(read(`2.5,${text}]}}`, true)).toEqual({ numbers: [2.5], left: `,${text}]}}` });
      expect(read(`${text}]}}`, true)).toEqual({ numbers: [], left: `${text}]}}` });
    }
    for (const text of ['1', '"-1"', '"1.5"', '""', '"1234567890"', '"1" ', '"1']) {
      expect(read(`"2",${text}]}}`, false)).toEqual({ numbers: [2], left: `,${text}]}}` });
    }
  });

  it('does not read behind the end', () => {
    for (const [text, isDouble] of [
      ['1.5,2.5]}}', true],
      ['"1","2"]}}', false],
    ] as const) {
      for (let length = 0; length < text.length; length += 1) {
        expect(text.slice(0, length)).toContain(read(text.slice(0, length), isDouble).left);
      }
    }
  });
});
