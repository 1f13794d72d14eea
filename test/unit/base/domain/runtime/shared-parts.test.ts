// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { sharingParts } from '../../../../../src/base/domain/runtime/shared-parts.ts';

const value = fc.jsonValue({ maxDepth: 3, stringUnit: 'grapheme-ascii' });

describe('sharingParts', () => {
  it('says what it is given, and is the same object exactly when it says the same', async () => {
    await fc.assert(
      fc.property(value, value, (before, now) => {
        const told = structuredClone(now);
        const shared = sharingParts(before, structuredClone(now));
        expect(shared).toEqual(told);
        expect(sharingParts(shared, structuredClone(told))).toBe(shared);
        expect(Object.is(shared, before)).toBe(JSON.stringify(before) === JSON.stringify(now));
      }),
    );
  });

  it('keeps the parts that did not change, and no others', () => {
    const before = { metadata: { version: '1', labels: { a: 'b' } }, spec: { list: [{ c: 1 }] } };
    const now = structuredClone(before);
    now.metadata.version = '2';
    const shared = sharingParts(before, now);
    expect(shared.spec).toBe(before.spec);
    expect(shared.metadata.labels).toBe(before.metadata.labels);
    expect(shared.metadata).toEqual({ version: '2', labels: { a: 'b' } });
    expect(before.metadata.version).toBe('1');
  });

  it('tells a member without a value from none', () => {
    const before: object = { a: undefined };
    expect(Object.keys(sharingParts<object>(before, {}))).toEqual([]);
    expect(Object.keys(sharingParts<object>({}, { a: undefined }))).toEqual(['a']);
  });
});
