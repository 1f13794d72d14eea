// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  RequestSlots,
  SLOTS,
} from '../../../../../src/kubernetes/client/transport/request-slots.ts';
import { VirtualClock } from '../../../../../src/offline/simulate/virtual-clock.ts';

it('holds a group to its slots, loses none to callers that give up, and lets no other group wait', async () => {
  const calls = fc.array(fc.record({ takesMs: fc.nat(50), patienceMs: fc.nat(150) }), {
    minLength: 60,
    maxLength: 120,
  });
  await fc.assert(
    fc.property(calls, async (all) => {
      const clock = new VirtualClock();
      const slots = new RequestSlots();
      const count = { running: 0, most: 0, ended: 0 };
      const call = ({ takesMs, patienceMs }: (typeof all)[number]): void => {
        const deadline = new AbortController();
        void clock.sleep(patienceMs).then(() => deadline.abort('late'));
        void slots.run('noisy', deadline.signal, async () => {
          if (!deadline.signal.aborted) {
            count.running += 1;
            count.most = Math.max(count.most, count.running);
            await clock.sleep(takesMs);
            count.running -= 1;
          }
          count.ended += 1;
        });
      };
      for (const each of all) call(each);
      expect(
        await slots.run('shop', new AbortController().signal, async () => clock.monoMs()),
      ).toBe(0);
      await clock.advance(1_000);
      expect(count).toEqual({ running: 0, most: SLOTS, ended: all.length });
      for (let each = 0; each < SLOTS; each += 1) call({ takesMs: 1, patienceMs: 1 });
      expect(count.running).toBe(SLOTS);
    }),
    { numRuns: 10 },
  );
});
