// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { checkpointQueries } from '../../../../src/analysis/core/checkpoint.ts';
import { PRIORITIES } from '../../../../src/analysis/core/saved-state.ts';
import { systemClock } from '../../../../src/base/instrumentation/system-clock.ts';
import { save } from '../../../../src/operator/checkpoint/transfer.ts';

it('frees the remaining lines of a checkpoint that ends early', async () => {
  const line = { namespace: 'shop', priority: PRIORITIES[0], data: () => ({}) };
  const queries = checkpointQueries([
    { kind: 'test', lines: () => Array(1_000).fill(line), restore: () => undefined },
  ]);
  const query = async (asked: { kind: 'save' }) => queries[asked.kind](asked as never);
  const room = { parts: 1, partBytes: 1e6, ms: 0 };
  const saved = await save({ analysis: { query } as never, clock: systemClock }, room);
  expect(saved.isComplete).toBe(false);
  expect(() => queries.save({ kind: 'save', cursor: 1, nowMs: 0 })).toThrow();
});
