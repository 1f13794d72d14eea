// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { OthersChanges } from '../../../../src/control/status/policies.ts';

it('passes the first change on at once, and the last within ten seconds', () => {
  const changes = new OthersChanges();
  const seen = Array.from({ length: 40 }, (_, second) =>
    changes.of('shop', [Math.min(second, 15)], 1_000 * second),
  );
  expect([...seen.keys()].filter((second) => seen[second] !== seen[second - 1])).toEqual([
    0, 1, 11, 21,
  ]);
});
