// SPDX-License-Identifier: Apache-2.0
// No entry of a released interface is removed or changed. Additions pass.
import { describe, expect, it } from 'vitest';
import { brokenEntries, CATEGORIES, pinnedEntries } from './interfaces/list.ts';

const adviceFor = (category: string): string =>
  `Users depend on the entries of test/fixtures/released/interfaces/${category}.txt. Restore each one below, and add the new ` +
  'form beside it. If only the code moved, update its reader in test/contract/released/interfaces. Do not edit the list.';

describe('released interfaces', () => {
  it.each(Object.entries(CATEGORIES))('keep their %s', async (category, list) => {
    const pinned = pinnedEntries(category);
    expect(pinned).not.toEqual([]);
    const broken = brokenEntries(pinned, await list());
    if (broken.length > 0) expect.fail([adviceFor(category), ...broken].join('\n'));
  });

  it('include that a paused policy is Ready', () => {
    for (const kind of ['HealingPolicy', 'ClusterHealingPolicy'])
      expect(pinnedEntries('conditions')).toContain(`${kind} Ready Paused: True`);
  });
});

describe('a pinned field', () => {
  const field = { type: 'string', maxLength: 9, enum: ['a', 'b'], default: 'a' };
  const entry = (patch: object) => `Kind.spec.x ${JSON.stringify({ ...field, ...patch })}`;

  it.each([{ maxLength: 10 }, { enum: ['a', 'b', 'c'] }, { enum: undefined }])(
    'may accept more: %j',
    (patch) => expect(brokenEntries([entry({})], [entry(patch), 'Kind.spec.y {}'])).toEqual([]),
  );

  it.each([
    [{}, { type: 'integer' }],
    [{}, { default: 'b' }],
    [{}, { enum: ['a'] }],
    [{}, { required: ['y'] }],
    [{}, { rules: ['self != "b"'] }],
    [{ enum: undefined }, {}],
    [{ enum: undefined }, { enum: undefined, maxLength: 8 }],
    [{ enum: undefined }, { enum: undefined, minLength: 1 }],
  ])('may not change from %j to %j', (before, now) => {
    expect(brokenEntries([entry(before)], [entry(now)])).toHaveLength(1);
  });
});
