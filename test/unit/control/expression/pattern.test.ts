// SPDX-License-Identifier: Apache-2.0
import { RE2JS } from '@bufbuild/re2';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  compileSteps,
  MAX_COMPILE_STEPS,
  matchesPattern,
} from '../../../../src/control/expression/pattern.ts';
import { plainPattern } from '../../../fuzz/patterns.ts';
import { ofLength } from '../../../length.ts';

describe('matchesPattern', () => {
  it('agrees with the matcher of the RE2 package', async () => {
    const text = fc.string({ unit: fc.constantFrom('a', 'b', 'A', ' ', '\n', '😀'), maxLength: 6 });
    await fc.assert(
      fc.property(plainPattern, fc.array(text, { minLength: 4 }), (pattern, texts) => {
        const oracle = RE2JS.compile(pattern);
        fc.pre(oracle.re2().prog.numInst() <= 256);
        expect(texts.map((each) => matchesPattern(pattern, each))).toEqual(
          texts.map((each) => oracle.test(each)),
        );
      }),
      { numRuns: ofLength(300, 20_000) },
    );
  });
});

describe('compileSteps', () => {
  it.each([
    '^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$',
    '^(\\d{1,3}\\.){3}\\d{1,3}$',
    '^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$',
    '(?i)^[\\pL\\pN а-я]+$',
  ])('lets the usual pattern %s through', (pattern) => {
    expect(compileSteps(pattern)).toBeLessThan(MAX_COMPILE_STEPS / 2);
  });

  it.each([
    ['a long group, repeated', `(${'a'.repeat(500)}){1000}`],
    ['the same behind an empty quote', `(${'a'.repeat(500)})\\Q\\E{1000}`],
    ['many repeats', 'a{0,1000}'.repeat(200)],
    ['wide ranges without case', `(?i)${'[B-\\x{1E942}]'.repeat(20)}`],
    ['many Unicode classes', [...'LMNPSZC'].map((each) => `\\p${each}\\P${each}`).join('')],
  ])('refuses %s', (_, pattern) => {
    expect(compileSteps(pattern)).toBeGreaterThan(MAX_COMPILE_STEPS);
  });
});
