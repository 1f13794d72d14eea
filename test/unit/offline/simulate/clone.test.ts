// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { clone } from '../../../../src/offline/simulate/answers.ts';

const anything = fc.anything({
  key: fc.constantFrom('b', 'a', '1', '__proto__', 'toJSON'),
  withBoxedValues: true,
  withDate: true,
  withMap: true,
  withNullPrototype: true,
});

it('copies a value as JSON does, with its keys in the same order', async () => {
  const odd = [-0, Number.NaN, undefined, new Array(2), () => 1, { toJSON: () => 1 }];
  await fc.assert(
    fc.property(anything, (value) => {
      const [copy, text] = [clone({ value }), JSON.stringify({ value })];
      expect(copy).toStrictEqual(JSON.parse(text));
      expect(JSON.stringify(copy)).toBe(text);
      if (value instanceof Object) expect(copy.value).not.toBe(value);
    }),
    { numRuns: 300, examples: [[odd], [{ ...odd }]] },
  );
});
