// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  isOlder,
  newerResourceVersion,
} from '../../../../src/kubernetes/client/resource-version.ts';

const big = fc.bigInt({ min: 0n, max: 2n ** 80n });

describe('isOlder', () => {
  it('orders decimal versions as numbers, also beyond 2^53', async () => {
    await fc.assert(
      fc.property(big, big, (a, b) => {
        expect(isOlder(String(a), String(b))).toBe(a < b);
      }),
    );
  });

  it.each([
    ['9007199254740992', '9007199254740993', true],
    ['9', '10', true],
    ['', '5', false],
    ['abc', '5', false],
    ['007', '8', false],
    ['-1', '8', false],
    ['abc', 'abc', false],
  ])('of %j and %j it says %j', (a, b, older) => {
    expect(isOlder(a, b)).toBe(older);
  });
});

describe('newerResourceVersion', () => {
  it('never goes back, and keeps what it has when the next one is empty', async () => {
    await fc.assert(
      fc.property(fc.array(big), (versions) => {
        const seen = versions.map(String);
        const newest = seen.reduce(newerResourceVersion, '');
        expect(seen.every((each) => !isOlder(newest, each))).toBe(true);
      }),
    );
    expect(newerResourceVersion('7', '')).toBe('7');
  });
});
