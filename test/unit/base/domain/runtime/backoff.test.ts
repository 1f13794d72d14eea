// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { backoffMs, nextBackoffMs } from '../../../../../src/base/domain/runtime/backoff.ts';

const BACKOFF = { firstMs: 5, maxMs: 30 };

it('doubles a pause from the first to the longest, however many failures follow', () => {
  const pauses = [0, 1, 2, 3, 4, 5_000].map((failures) => backoffMs(BACKOFF, failures));
  expect(pauses).toEqual([5, 5, 10, 20, 30, 30]);
  expect([0, 5, 10, 20, 30].map((ms) => nextBackoffMs(BACKOFF, ms))).toEqual(pauses.slice(1));
});
