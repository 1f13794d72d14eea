// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { Refusals } from '../../../../../src/control/healing/plan/refusals.ts';

it.each([
  ['rollback', 'NotCorroborated', 60_000, false],
  ['rollback', 'NotCorroborated', 120_000, true],
  ['rollback', 'MinHealthy', 60_000, true],
  ['restart', 'NotCorroborated', 60_000, true],
])('decides whether a %s with %s for %i ms waits over 3 s', (action, reason, forMs, waits) => {
  const refusals = new Refusals();
  const refusal = { reason, message: '', policyGeneration: 1, step: { action } } as never;
  for (let nowMs = 0; nowMs <= forMs; nowMs += 10_000)
    refusals.note('key', refusal, { retryAfterMs: null, againInMs: null }, nowMs);
  expect(refusals.isBackingOff('key', 1, forMs + 3_000)).toBe(waits);
});
