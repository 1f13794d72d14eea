// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  isOriginPattern,
  originMatcher,
} from '../../../../../src/ingestion/otlp/trust/origin-pattern.ts';

describe('originMatcher', () => {
  it.each([
    ['https://shop.example.com', true],
    ['HTTPS://SHOP.example.com', true],
    ['http://shop.example.com', false],
    ['https://shop.example.com:8443', false],
    ['https://shop.example.com.evil.test', false],
    ['https://a.apps.example.com', true],
    ['https://a.b.apps.example.com', true],
    ['https://apps.example.com', false],
    ['https://.apps.example.com', false],
    ['https://evilapps.example.com', false],
    ['https://evil.test/.apps.example.com', false],
    ['https://evil.test#.apps.example.com', false],
    ['https://user@evil.apps.example.com', false],
    ['https://a.apps.example.com:8443', false],
    ['http://localhost:8080', true],
    ['http://localhost:8081', false],
    ['null', false],
    ['', false],
    ['*', false],
  ])('says of %s: %s', (origin, expected) => {
    const allows = originMatcher([
      'https://shop.example.com',
      'https://*.apps.example.com',
      'http://localhost:8080',
    ]);
    expect(allows(origin)).toBe(expected);
  });

  it('allows nothing that a URL parser takes for another host', async () => {
    const allows = originMatcher(['https://*.example.com']);
    await fc.assert(
      fc.property(fc.string({ maxLength: 20, unit: 'binary-ascii' }), (part) => {
        const origin = `https://${part}.example.com`;
        if (!allows(origin)) return;
        expect(new URL(origin).hostname).toMatch(/\.example\.com$/);
        expect(new URL(origin).username).toBe('');
      }),
      { numRuns: 2_000 },
    );
  });
});

describe('isOriginPattern', () => {
  it.each([
    '*',
    'https://*',
    'https://a.*.com',
    'https://a.com/',
    'a.com',
    'null',
    '',
    'https://a b',
  ])('does not take %s', (text) => {
    expect(isOriginPattern(text)).toBe(false);
    expect(() => originMatcher([text])).toThrow(RangeError);
  });

  it.each([
    'https://a.com',
    'http://localhost:1',
    'https://*.a.com:444',
    'capacitor://localhost',
    'http://[::1]:80',
  ])('takes %s', (text) => expect(isOriginPattern(text)).toBe(true));
});
