// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { disturbancesOf } from '../../../../src/analysis/diagnosis/disturbances.ts';
import { withNameResolution } from '../../../../src/analysis/diagnosis/name-resolution.ts';
import { isSure } from '../../../../src/base/domain/diagnosis/disturbance.ts';
import type { Party } from '../../../../src/base/domain/diagnosis/fault.ts';
import { type Callee, Scripted } from './scripted.ts';
import { cart, party, search, seen, situationWith, traced, web } from './situations.ts';

/** `web` calls `cart` and `search`, and `jobs` a database. Returns all that was named once some hosts fail. */
const namedFor = async (
  errorOf: (host: string) => string | undefined,
  before?: (shop: Scripted) => void,
) => {
  const shop = new Scripted({ web: 1, jobs: 1, cart: 1, search: 1 });
  shop.perSecond = 1;
  const entries = (errorAt: typeof errorOf): Callee[] => [
    ...['cart', 'search'].map((host) => {
      const error = errorAt(host);
      const callee: Callee =
        error === undefined ? shop.service(host) : (_, atMs) => ({ endMs: atMs + 2_000, error });
      return shop.service('web', (request) => request.call(host, callee));
    }),
    shop.service('jobs', (request) => request.query(errorAt('db') ? 2_000 : 5, errorAt('db'))),
  ];
  await shop.run(90, ...entries(() => undefined));
  before?.(shop);
  await shop.run(60, ...entries(errorOf));
  return { named: [...shop.named], faults: shop.stage.disturbances().length };
};
const only = (host: string, error: string) => (each: string) => (each === host ? error : undefined);

describe('failed lookups', () => {
  it.each([
    'getaddrinfo ENOTFOUND HOST',
    'java.net.UnknownHostException: HOST',
    '14 UNAVAILABLE: Name resolution failed for target dns:HOST:50051',
  ])('of several names are one fault: %s', async (text) => {
    expect(await namedFor((host) => text.replace('HOST', host))).toEqual({
      named: ['DNS Dns'],
      faults: 1,
    });
  });

  it.each([
    'getaddrinfo EAI_AGAIN db',
    'dial tcp: lookup db on 10.96.0.10:53: read udp 10.1.0.4:5123->10.96.0.10:53: read: connection refused',
    'could not translate host name "db" to address: Temporary failure in name resolution',
  ])('of one name are the fault of a server that does not answer: %s', async (text) => {
    expect(await namedFor(only('db', text))).toEqual({ named: ['DNS Dns'], faults: 1 });
  });

  it('of one name that does not exist are a fault of that name, or of a release that brought it', async () => {
    const unknown = only('db', 'dial tcp: lookup db on 10.96.0.10:53: no such host');
    expect((await namedFor(unknown)).named).toEqual(['orders Dns']);
    expect((await namedFor(unknown, (shop) => shop.roll('jobs'))).named).toEqual(['jobs Rollout']);
  });

  it('of several names are the fault of a release if no other caller has them', async () => {
    const { named } = await namedFor(
      (host) => (host === 'db' ? undefined : `getaddrinfo ENOTFOUND ${host}`),
      (shop) => shop.roll('web'),
    );
    expect(named).toEqual(['web Rollout']);
  });

  it('are not blamed on a release if other callers have them too', async () => {
    const { named } = await namedFor(
      (host) => `getaddrinfo EAI_AGAIN ${host}`,
      (shop) => shop.roll('jobs'),
    );
    expect(named).toEqual(['DNS Dns']);
  });

  const failing = (caller: Party, callee: Party) => [
    traced(caller, 'failing'),
    traced(callee, 'lookup', {
      call: { caller, callee },
      lookup: { host: callee.name, hasResolverFailed: false },
    }),
  ];
  const causesOf = (...args: Parameters<typeof situationWith>) =>
    disturbancesOf(withNameResolution(situationWith(...args)))
      .filter(isSure)
      .map(({ suspects: [{ party, kind }] }) => `${party.name} ${kind}`)
      .sort();

  it('do not add up across namespaces, or with a headless Service that has no Ready pod', () => {
    const [other, store] = [party('other', 'lab'), party('store', 'lab')];
    const calls = new Map([
      [web, new Set([cart])],
      [other, new Set([store])],
    ]);
    expect(causesOf([...failing(web, cart), ...failing(other, store)], { calls })).toEqual([
      'cart Dns',
      'store Dns',
    ]);
    const both = [...failing(web, cart), ...failing(web, search)];
    expect(causesOf(both)).toEqual(['DNS Dns']);
    expect(causesOf([...both, seen(cart, 'unavailable'), seen(search, 'unavailable')])).toEqual([
      'cart Unavailable',
      'search Unavailable',
    ]);
  });
});
