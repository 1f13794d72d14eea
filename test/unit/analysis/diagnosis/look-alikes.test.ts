// SPDX-License-Identifier: Apache-2.0
// Faults that make an innocent service or release look guilty. Each test lists all that was ever named as sure.
import { describe, expect, it } from 'vitest';
import { type Callee, refusing, Scripted } from './scripted.ts';

/** `web` calls `cart`, until that refuses connections. */
const webAndCart = async () => {
  const shop = new Scripted({ web: 2, cart: 1 });
  const calling = (cart: Callee) => shop.service('web', (request) => request.call('cart', cart));
  const [healthy, down] = [calling(shop.service('cart')), calling(refusing)];
  await shop.run(90, healthy);
  return { shop, healthy, down };
};

describe('a release', () => {
  it('is not blamed for a database that failed while it rolled, also once the old pods are gone', async () => {
    const shop = new Scripted({ web: 2 });
    const web = (error?: string) => shop.service('web', (request) => request.query(5, error));
    await shop.run(90, web());
    shop.roll('web', 0);
    await shop.run(40, web('too many connections'));
    shop.roll('web', 1);
    await shop.run(150, web('too many connections'));
    expect([...shop.named]).toEqual(['orders Database']);
  });

  it('is not blamed if its pods served before they became unreachable', async () => {
    const { shop, healthy, down } = await webAndCart();
    shop.roll('cart');
    await shop.run(60, healthy);
    await shop.run(50, down);
    expect([...shop.named]).toEqual(['cart Silent']);
  });

  it('of a caller is not blamed if the callee that refuses it was released too', async () => {
    const { shop, down } = await webAndCart();
    for (const [service, replica] of [
      ['cart', 0],
      ['web', 0],
      ['web', 1],
    ] as const)
      shop.roll(service, replica);
    await shop.run(50, down);
    expect([...shop.named]).toEqual(['cart Rollout']);
  });

  it('is blamed though its pods took minutes to start, and an old pod is on a lost node', async () => {
    const shop = new Scripted({ web: 1 });
    const podTrouble = { state: 'NodeLost', text: '', sinceMs: 0 } as const;
    shop.stage.pod({ service: 'web', pod: 'lost' }, { podReady: false, podTrouble });
    await shop.run(90, shop.service('web'));
    shop.roll('web', 0, shop.stage.nowMs - 240_000);
    await shop.run(
      50,
      shop.service('web', () => 'TypeError'),
    );
    expect([...shop.named]).toEqual(['web Rollout']);
  });
});

it('names a callee that is only called since the fault began', async () => {
  const shop = new Scripted({ web: 1 });
  await shop.run(90, shop.service('web'));
  await shop.run(
    50,
    shop.service('web', (request) => request.call('fallback.example.com', refusing)),
  );
  expect([...shop.named]).toEqual(['fallback.example.com Upstream']);
});

describe('nobody is named', () => {
  it('for calls that only one replica of a caller cannot make', async () => {
    const { shop } = await webAndCart();
    const cart = shop.service('cart');
    await shop.run(
      70,
      shop.service('web', (request) =>
        request.call('cart', request.pod === 'web-0' ? refusing : cart),
      ),
    );
    expect([...shop.named]).toEqual([]);
    expect(shop.stage.disturbances()[0]?.suspects.map(({ party }) => party.name)).toEqual([
      'cart',
      'web',
    ]);
  });

  it('for a connection that fails without a span', async () => {
    const { shop } = await webAndCart();
    await shop.run(
      60,
      shop.service('web', () => 'connect ECONNREFUSED'),
    );
    expect([...shop.named]).toEqual([]);
    expect(shop.stage.disturbances()).toHaveLength(1);
  });
});

describe('a service is not taken for broken', () => {
  it('because it warns of a slow callee', async () => {
    const shop = new Scripted({ web: 1, cart: 1 });
    shop.stage.watch(['Latency']);
    const web = (ms: number) =>
      shop.service('web', (request) => {
        if (ms > 200) request.warn('slow request');
        return request.call(
          'cart',
          shop.service('cart', (inner) => void inner.work(ms)),
        );
      });
    await shop.run(300, web(200));
    await shop.run(90, web(520));
    expect([...shop.named]).toEqual(['cart Slow']);
  });

  it('because its circuit breaker is open', async () => {
    const shop = new Scripted({ web: 1 });
    const paying = (provider: Callee, share: number) =>
      shop.service('web', (request) =>
        shop.random.uniform() < share
          ? request.call('pay.example.com', provider)
          : 'CallNotPermittedException',
      );
    await shop.run(
      90,
      paying((_, startMs) => ({ endMs: startMs + 20 }), 1),
    );
    await shop.run(5, paying(refusing, 1));
    await shop.run(120, paying(refusing, 0.03));
    expect([...shop.named]).not.toContain('web Code');
  });

  it('because it sheds load', async () => {
    const shop = new Scripted({ web: 1 });
    await shop.run(120, shop.service('web'));
    shop.perSecond *= 5;
    await shop.run(
      50,
      shop.service('web', () => (shop.random.uniform() < 0.5 ? 'overloaded' : undefined)),
    );
    expect([...shop.named]).toEqual(['web Surge']);
  });
});
