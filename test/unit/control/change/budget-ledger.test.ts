// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Charge } from '../../../../src/base/domain/actions/scaling.ts';
import type { ApiReply } from '../../../../src/base/domain/cluster/cluster.ts';
import { BudgetLedger } from '../../../../src/control/change/budget-ledger.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';

const EMPTY: ApiReply = { kind: 'ok', status: 200, body: { items: [] } };
const charge = (id: string): Charge => ({ id, policyUid: 'p', workloadUid: id, atMs: 0 });
const ids = (charges: readonly Charge[]) => charges.map(({ id }) => id);

const open = (send = async () => EMPTY) => {
  const clock = new VirtualClock();
  const watched: Charge[] = [];
  const ledger = new BudgetLedger({ cluster: { send }, clock }, (namespace) =>
    namespace === 'shop' ? watched : [],
  );
  return { clock, watched, ledger };
};

it('hands out each unit once, however reads, writes and the watch interleave', () =>
  fc.assert(
    fc.property(fc.scheduler(), fc.nat(4), async (scheduler, max) => {
      const { ledger, watched } = open(() => scheduler.schedule(Promise.resolve(EMPTY)));
      const take = async (id: string) => {
        await scheduler.schedule(Promise.resolve());
        return ledger.inTurn('shop', async () => {
          const isFree = ledger.charges('shop', id).length < max;
          await scheduler.schedule(Promise.resolve());
          if (!isFree) return { result: false, created: [] };
          ledger.reserve('shop', charge(id));
          void scheduler.schedule(Promise.resolve()).then(() => watched.push(charge(id)));
          return { result: true };
        });
      };
      const taken = await scheduler.waitFor(Promise.all(['a', 'b', 'c', 'd', 'e'].map(take)));
      expect(taken.filter(Boolean)).toHaveLength(max);
    }),
  ));

it('counts a reservation in its own namespace, and not against itself', () => {
  const { ledger } = open();
  ledger.reserve('shop', charge('a'));
  expect(ids(ledger.charges('shop'))).toEqual(['a']);
  expect(ledger.charges('shop', 'a')).toEqual([]);
  expect(ledger.charges('other')).toEqual([]);
});

it('forgets a reservation that is released, or that the watch never shows', async () => {
  const { ledger, clock } = open();
  ledger.reserve('shop', charge('a'));
  ledger.reserve('shop', charge('b'));
  ledger.release('shop', 'a');
  await clock.advance(599_000);
  expect(ids(ledger.charges('shop'))).toEqual(['b']);
  await clock.advance(1_000);
  expect(ledger.charges('shop')).toEqual([]);
});

it('goes on after a turn that throws', async () => {
  const { ledger } = open();
  const broken = ledger.inTurn('shop', () => Promise.reject(new Error('a defect')));
  const next = ledger.inTurn('shop', async () => ({ result: 'done' }));
  await expect(broken).rejects.toThrow('a defect');
  expect(await next).toBe('done');
});
