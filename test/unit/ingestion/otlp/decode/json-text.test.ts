// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { plainEnd } from '../../../../../src/ingestion/otlp/decode/json-text.ts';

it('finds the first quote, backslash or control character, as a look at each byte does', async () => {
  const near = [0x00, 0x1f, 0x20, 0x21, 0x22, 0x23, 0x5b, 0x5c, 0x5d, 0x7f, 0x80, 0xa2, 0xdc, 0xff];
  const byte = fc.oneof(fc.constantFrom(...near), fc.nat({ max: 255 }), fc.constant(0x61));
  await fc.assert(
    fc.property(fc.array(byte, { maxLength: 24 }), fc.nat({ max: 4 }), (bytes, from) => {
      const found = bytes.findIndex(
        (each, at) => at >= from && (each < 0x20 || [0x22, 0x5c].includes(each)),
      );
      const view = new DataView(Uint8Array.from(bytes).buffer);
      const start = Math.min(from, bytes.length);
      expect(plainEnd(view, start, bytes.length)).toBe(found < 0 ? bytes.length : found);
    }),
    { seed: 20_261_217, numRuns: 5_000 },
  );
});
