// SPDX-License-Identifier: Apache-2.0
// `web` calls `cart`, which calls `stock`. When `stock` freezes, only the server spans of `web` still end.
import { expect, it } from 'vitest';
import { Scripted } from './scripted.ts';

interface Freeze {
  readonly waitMs: number;
  /** The share of the requests that call `cart`. */
  readonly share?: number;
  readonly ends?: 'abandoned' | 'failed';
  readonly failsProbe?: true;
  /** Nothing is frozen: `web` itself is slow, and then makes its call. */
  readonly isOwn?: true;
}

const frozen = async ({ waitMs, share = 1, ends, failsProbe, isOwn }: Freeze) => {
  const shop = new Scripted({ web: 1, cart: 1, stock: 1 });
  shop.stage.watch(['ErrorRate', 'Latency']);
  const cart = shop.service('cart', (request) => request.call('stock', shop.service('stock')));
  const error = ends === 'failed' ? 'HTTP 503' : undefined;
  const web = (isFrozen: boolean) =>
    shop.service('web', (request) => {
      if (shop.random.uniform() > share) return undefined;
      if (isFrozen) request.work(waitMs);
      if (!isFrozen || isOwn) return request.call('cart', cart);
      if (ends === 'abandoned') request.abandon();
      return error;
    });
  await shop.run(120, web(false));
  const podTrouble = { state: 'NotReady', text: 'not Ready', sinceMs: shop.stage.nowMs } as const;
  if (failsProbe)
    shop.stage.pod({ service: 'stock', pod: 'stock-0' }, { podReady: false, podTrouble });
  await shop.run(180, web(true));
  return shop;
};

it.each<Freeze>([
  { waitMs: 60_000 },
  { waitMs: 60_000, share: 0.3 },
  { waitMs: 3_000 },
  { waitMs: 3_000, share: 0.3 },
  { waitMs: 3_000, share: 0.3, ends: 'failed' },
  { waitMs: 500, ends: 'abandoned' },
])('names no cause, and suspects the callees: %o', async (freeze) => {
  const { named, stage } = await frozen(freeze);
  expect([...named]).toEqual([]);
  expect(stage.disturbances()[0]?.suspects.map(({ party }) => party.name)).toContain('stock');
});

it.each<[string, Freeze]>([
  ['stock Silent', { waitMs: 60_000, failsProbe: true }],
  ['web Slow', { waitMs: 20_000, isOwn: true }],
  ['web Slow', { waitMs: 3_000, share: 0.3, isOwn: true }],
])('names %s: %o', async (cause, freeze) => {
  expect([...(await frozen(freeze)).named]).toEqual([cause]);
});
