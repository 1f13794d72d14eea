// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { Plan } from '../../../../../src/base/domain/actions/healing.ts';
import { Refusals } from '../../../../../src/control/healing/plan/refusals.ts';

it('lets each remedy past the backoff of the others, once', () => {
  const refusals = new Refusals();
  const results = ['rollback', 'rollback', 'revert', 'rollback', 'revert'].map((action) => {
    const plans = [{ step: { action } } as Plan];
    const isNew = refusals.isNewOffer('web', plans);
    const refusal = { reason: 'NoWayBack', message: '', policyGeneration: 1 } as const;
    refusals.note('web', refusal, { retryAfterMs: null, againInMs: null }, 0);
    refusals.noteOffer('web', plans);
    return isNew;
  });
  expect(results).toEqual([false, false, true, false, false]);
});
