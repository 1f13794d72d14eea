// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { disturbancesOf } from '../../../../src/analysis/diagnosis/disturbances.ts';
import type { Finding } from '../../../../src/analysis/diagnosis/finding.ts';
import { withoutHearsay } from '../../../../src/analysis/diagnosis/hearsay.ts';
import { cart, party, seen, situationWith, traced, unanswered } from './situations.ts';

const caller = party('portal', 'lab');
const calls = new Map([[caller, new Set([cart])]]);
const reports = unanswered(caller, cart).map((each) => ({
  ...each,
  namespace: 'lab',
  isHearsay: each.at === cart,
}));
const faultsOf = (findings: readonly Finding[]) =>
  disturbancesOf(withoutHearsay(situationWith(findings, { calls })));

it('names a silent callee of another namespace to its caller, but not as the workload', () => {
  const [fault, ...others] = faultsOf(reports);
  expect(others).toEqual([]);
  expect(fault?.victims).toMatchObject([{ party: caller }]);
  expect(fault?.suspects[0]).toMatchObject({
    party: { name: 'cart', workload: null, namespace: 'lab', standsFor: cart.workload },
    kind: 'Silent',
  });
});

it('keeps the cause of a cascade that has evidence of its own', () => {
  const [fault] = faultsOf([...reports, seen(cart, 'crash')]);
  expect(fault?.suspects[0].party).toEqual(cart);
  expect(fault?.victims).toMatchObject([{ party: caller }]);
});

it('does not let an older report of a caller date or explain a fault', () => {
  const own = [traced(cart, 'ownErrors', { onsetMs: 600_000 })];
  const ofCart = (findings: readonly Finding[]) =>
    faultsOf(findings).filter(({ suspects: [first] }) => first.party.workload === cart.workload);
  expect(ofCart(own)).toHaveLength(1);
  expect(ofCart([...reports, ...own])).toEqual(ofCart(own));
});
