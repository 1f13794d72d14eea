// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { limitsFor, lookBackMs } from '../../../src/api/limits.ts';
import { HOUR, policy, type SpecPatch, valid } from '../control/safety/valid-input.ts';

const safety = (patch: SpecPatch = {}) => policy({ safety: patch }).spec.safety;
const [record] = (
  valid.records as {
    value: readonly import('../../../src/base/domain/actions/healing.ts').ActionSummary[];
  }
).value;
const harmless = { ...record!, disrupts: false };

describe('the limits of a policy', () => {
  it('go by the cost of an action where the policy says nothing', () => {
    const [costly, free] = [limitsFor(safety(), true), limitsFor(safety(), false)];
    expect(costly).toMatchObject({
      maxConcurrent: { value: 1 },
      perTarget: { value: '10m' },
      perAction: { value: '5m' },
      budgets: { value: [{ max: 5, window: '1h', scope: 'Namespace' }] },
      maxInARow: 3,
    });
    expect(free).toMatchObject({
      maxConcurrent: { value: 10 },
      perTarget: { value: '0s' },
      perAction: { value: '0s' },
      budgets: { value: [] },
      maxInARow: null,
    });
    expect([costly, free].map(({ perAction }) => perAction.counts(harmless))).toEqual([
      false,
      true,
    ]);
  });

  it('hold for every action where it does', () => {
    const said = {
      maxConcurrent: 2,
      budgets: [{ name: 'mine', max: 7, scope: 'Policy' }],
      cooldown: { perTarget: '1m', perAction: '2m' },
      recurrence: { max: 4 },
    };
    for (const disrupts of [true, false]) {
      const limits = limitsFor(safety(said), disrupts);
      expect(limits).toMatchObject({
        maxConcurrent: { value: 2 },
        perTarget: { value: '1m' },
        perAction: { value: '2m' },
        budgets: { value: [{ name: 'mine', max: 7 }] },
        maxInARow: 4,
      });
      expect(limits.budgets.counts(harmless) && limits.budgets.counts(record!)).toBe(true);
    }
  });

  it('look back as long as the longest of them', () => {
    expect(lookBackMs(safety())).toBe(6 * HOUR);
    expect(
      lookBackMs(safety({ budgets: [{ name: 'day', max: 9, window: '24h', scope: 'Policy' }] })),
    ).toBe(24 * HOUR);
  });
});
