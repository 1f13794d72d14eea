// SPDX-License-Identifier: Apache-2.0
// One fault that shows in two callers is one disturbance, also where no span of a failed call links them to it.
import { describe, expect, it } from 'vitest';
import { isSure } from '../../../../src/base/domain/diagnosis/disturbance.ts';
import type { Stage } from '../../../bench/rca/stage.ts';
import { type Request, Scripted } from './scripted.ts';

const faultsOf = (stage: Stage) =>
  stage.disturbances().map((each) => ({
    cause: isSure(each) ? each.suspects[0].party.name : null,
    victims: each.victims.map(({ party }) => party.name).sort(),
  }));

describe('callers with spans', () => {
  /** `list` and `buy` call `catalog`, which queries its database. */
  const shopOf = async () => {
    const shop = new Scripted({ list: 1, buy: 1, catalog: 1 });
    const run = (
      seconds: number,
      list: (request: Request) => string | undefined,
      code?: string,
    ) => {
      const answer = shop.service('catalog', (request) => (code ? undefined : request.query(5)));
      const item = (parentId: string, startMs: number) => ({ ...answer(parentId, startMs), code });
      const all = shop.service('catalog', list);
      return shop.run(
        seconds,
        shop.service('list', (request) => request.call('catalog', all)),
        shop.service('buy', (request) => request.call('catalog', item) ?? (code && 'no such item')),
      );
    };
    await run(70, (request) => request.query(5));
    return { shop, run };
  };

  it('that get 404 from a callee that fails are its victims', async () => {
    const { shop, run } = await shopOf();
    await run(50, () => 'TypeError', '404');
    expect(faultsOf(shop.stage)).toEqual([{ cause: 'catalog', victims: ['buy', 'list'] }]);
  });

  it('that get 404 from a sound callee are the cause, and the evidence names the answer once', async () => {
    const { shop, run } = await shopOf();
    shop.roll('buy');
    await run(50, (request) => request.query(5), '404');
    const [suspect] = shop.stage
      .disturbances()
      .flatMap(({ suspects }) => suspects[0])
      .filter(({ party }) => party.name === 'buy');
    const failures = suspect?.signs.filter(({ text }) => text.includes('no such item'));
    expect(suspect?.kind).toBe('Rollout');
    expect(failures).toMatchObject([{ text: expect.stringMatching(/catalog.*HTTP 404/) }]);
  });

  it('that lose a connection without a span are victims of a callee that was scaled to zero', async () => {
    const shop = new Scripted({ web: 1, cart: 1 });
    const cart = shop.service('cart');
    await shop.run(
      150,
      shop.service('web', (request) => request.call('cart', cart)),
    );
    shop.stage.engine.apply([{ kind: 'delete', podUid: 'cart-0' }]);
    await shop.run(
      50,
      shop.service('web', () => 'dial tcp 10.0.0.7:80: connection refused'),
    );
    expect(faultsOf(shop.stage)).toEqual([{ cause: 'cart', victims: ['web'] }]);
  });
});
