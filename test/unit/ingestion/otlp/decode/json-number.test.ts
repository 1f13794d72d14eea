// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { JsonNumber } from '../../../../../src/ingestion/otlp/decode/json-number.ts';

const SEED = 20_261_124;
const GRAMMAR = /^-?(?:0|[1-9][0-9]*)(?:\.[0-9]+)?(?:[eE][+-]?[0-9]+)?/;

/** Reads the number at the beginning of a text that does not begin its bytes. */
const scan = (text: string, isZeroPadded = false) => {
  const number = new JsonNumber();
  const end = number.scan(Buffer.from(`[${text}`), 1, isZeroPadded);
  return { number, length: end < 0 ? -1 : end - 1 };
};

const digits = fc.string({ unit: fc.constantFrom(...'0123456789'), minLength: 1, maxLength: 25 });
const decimal = fc
  .tuple(
    fc.constantFrom('', '-'),
    digits.map((text) => text.replace(/^0+(?=\d)/, '')),
    fc.option(digits, { nil: '' }),
    fc.option(fc.integer({ min: -330, max: 330 }), { nil: '' }),
  )
  .map(([sign, whole, fraction, exponent]) =>
    [
      sign,
      whole,
      fraction === '' ? '' : `.${fraction}`,
      exponent === '' ? '' : `e${exponent}`,
    ].join(''),
  );

describe('JsonNumber', () => {
  it('reads as much as the grammar says, or nothing', async () => {
    const soup = fc.string({ unit: fc.constantFrom(...'0123456789.-+eE,'), maxLength: 12 });
    await fc.assert(
      fc.property(soup, (text) => {
        // The grammar takes the longest number; a begun fraction or exponent must not end early.
        const longest = GRAMMAR.exec(text)?.[0] ?? '';
        const next = text[longest.length] ?? '';
        const isBroken =
          longest === '' ||
          (next === '.' && !/[.eE]/.test(longest)) ||
          (/[eE]/.test(next) && !/[eE]/.test(longest)) ||
          (/[0-9]/.test(next) && /^-?0$/.test(longest));
        expect([text, scan(text).length]).toEqual([text, isBroken ? -1 : longest.length]);
      }),
      { seed: SEED, numRuns: 2_000 },
    );
  });

  it('rounds doubles as the language does, the sign of zero included', async () => {
    await fc.assert(
      fc.property(
        fc.oneof(decimal, fc.double({ noNaN: true, noDefaultInfinity: true }).map(String)),
        (text) => {
          const { number, length } = scan(text);
          expect(length).toBe(text.length);
          expect([text, number.toDouble()]).toEqual([text, Number(text)]);
        },
      ),
      { seed: SEED, numRuns: 2_000 },
    );
    for (const text of ['-0', '-0.0', '0.1', '9007199254740993', '0.000000000000001']) {
      expect(Object.is(scan(text).number.toDouble(), Number(text))).toBe(true);
    }
  });

  it('splits integers as BigInt does, up to 2^64 - 1', async () => {
    const near = [2n ** 32n, 2n ** 53n, 2n ** 63n, 2n ** 64n, 10n ** 15n, 10n ** 16n, 10n ** 19n];
    const values = fc.oneof(
      fc.bigInt({ min: 0n, max: 2n ** 64n + 10n ** 9n }),
      fc
        .tuple(fc.constantFrom(...near), fc.bigInt({ min: -300n, max: 300n }))
        .map(([a, b]) => a + b),
    );
    await fc.assert(
      fc.property(values, fc.boolean(), fc.nat({ max: 30 }), (value, isNegative, zeros) => {
        const text = `${isNegative ? '-' : ''}${'0'.repeat(zeros)}${value}`;
        const { number, length } = scan(text, true);
        expect(length).toBe(text.length);
        expect(number.isNegative).toBe(isNegative);
        expect(number.toInteger()).toBe(value < 2n ** 64n);
        if (value < 2n ** 64n) {
          expect((BigInt(number.hi) << 32n) | BigInt(number.lo)).toBe(value);
        }
      }),
      { seed: SEED, numRuns: 2_000 },
    );
  });

  it('reads an integer in exponent notation as the same integer, up to 2^64 - 1', async () => {
    const values = fc.bigInt({ min: 1n, max: 2n ** 64n + 10n ** 18n });
    await fc.assert(
      fc.property(values, fc.nat({ max: 25 }), fc.boolean(), (value, places, isPlain) => {
        const padded = String(value).padStart(places + 1, '0');
        const [whole, fraction] = [padded.slice(0, -places || undefined), padded.slice(-places)];
        const text = `${BigInt(whole)}${places === 0 ? '' : `.${fraction}`}e${isPlain ? '' : '+'}${places}`;
        const { number } = scan(text);
        expect([text, number.toInteger()]).toEqual([text, value < 2n ** 64n]);
        if (value < 2n ** 64n) {
          expect((BigInt(number.hi) << 32n) | BigInt(number.lo)).toBe(value);
        }
      }),
      { seed: SEED, numRuns: 1_000 },
    );
  });

  it('takes integers in other forms only if they are exact', () => {
    for (const [text, expected] of [
      ['1e3', 1_000],
      ['2.0', 2],
      ['9007199254740991.0', 9_007_199_254_740_991],
      ['9007199254740993.0', 9_007_199_254_740_992],
      ['0.0e9', 0],
      ['0e99', 0],
      ['120e-1', 12],
      ['12e-1', null],
      ['1e-400', null],
      ['1e400', null],
      ['1.5', null],
      ['1e30', null],
    ] as const) {
      const { number } = scan(text);
      const value = number.toInteger() ? number.hi * 2 ** 32 + number.lo : null;
      expect([text, value]).toEqual([text, expected]);
    }
  });
});
