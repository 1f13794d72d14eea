// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { SpanWeights } from '../../../../../../src/ingestion/otlp/semantics/spans/span-weight.ts';

const read = (state: string) => {
  const weights = new SpanWeights();
  const bytes = new TextEncoder().encode(`xx${state}ot=th:8`);
  const length = bytes.length - 'xxot=th:8'.length;
  return [weights.read(bytes, 2, length), weights.unusable] as const;
};

describe('SpanWeights', () => {
  it.each<[string, number]>([
    ['', 1],
    ['ot=th:0', 1],
    ['ot=th:8', 2],
    ['ot=th:c', 4],
    ['ot=th:c0000000000000', 4],
    ['ot=th:fd70a3d70a3d71', 100],
    ['ot=rv:ffffffffffffff;th:c', 4],
    ['ot=th:c;rv:c0000000000000', 4],
    ['ot=p:8;th:8;q:x', 2],
    ['ot=p:0', 1],
    ['ot=p:2;r:2', 4],
    ['ot=r:62;p:10', 1_024],
    ['ot=p:20', 2 ** 20],
    ['ot=p:3;th:8', 2],
    ['ot=r:3', 1],
    ['a=1,ot=th:8,b=2', 2],
    ['a=1 ,\tot=th:8 ,b=2', 2],
    ['ot=rv:ffffffffffffff', 1],
    ['vendor=ot=th:8', 1],
    ['not=th:8', 1],
    ['ot=', 1],
    ['other=th:8', 1],
  ])('reads %s', (state, weight) => {
    const [found, unusable] = read(state);
    expect(found).toBeCloseTo(weight, 9);
    expect(unusable).toBe(0);
  });

  it.each([
    ['no digits', 'ot=th:'],
    ['too many digits', 'ot=th:000000000000000'],
    ['capitals', 'ot=th:C'],
    ['no hex', 'ot=th:0g'],
    ['a sign', 'ot=th:-8'],
    ['a short randomness', 'ot=th:8;rv:ff'],
    ['a randomness below the threshold', 'ot=th:8;rv:7fffffffffffff'],
    ['one in far more than a million', 'ot=th:ffffffffffffff'],
    ['a power without digits', 'ot=p:'],
    ['a power that is none', 'ot=p:-1'],
    ['a power with too many digits', 'ot=p:002'],
    ['a span that was kept for other reasons', 'ot=p:63;r:0'],
    ['a power above its randomness', 'ot=p:3;r:2'],
  ])('counts one, and tells of it, for %s', (_, state) => {
    expect(read(state)).toEqual([1, 1]);
  });

  it('gives 1 / (1 - threshold) for any threshold', async () => {
    const threshold = fc.bigInt({ min: 0n, max: 2n ** 56n - 2n ** 37n });
    await fc.assert(
      fc.property(threshold, (value) => {
        const digits = value.toString(16).padStart(14, '0').replace(/0+$/, '') || '0';
        const exact = 2 ** 56 / Number(2n ** 56n - value);
        expect(read(`ot=th:${digits}`)[0] / exact).toBeCloseTo(1, 6);
      }),
      { seed: 31, numRuns: 500 },
    );
  });

  it('reads any bytes without an error and gives a finite weight', async () => {
    const weights = new SpanWeights();
    const text = fc.stringMatching(/^[ot=h:;rv,c0f8 ]{0,40}$/);
    await fc.assert(
      fc.property(text, (state) => {
        const bytes = new TextEncoder().encode(state);
        const weight = weights.read(bytes, 0, bytes.length);
        expect(weight).toBeGreaterThanOrEqual(1);
        expect(weight).toBeLessThanOrEqual(2 ** 20);
      }),
      { seed: 32, numRuns: 2_000 },
    );
  });
});
