// SPDX-License-Identifier: Apache-2.0
import { SocketAddress } from 'node:net';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { canonicalHost } from '../../../../src/analysis/graph/host-text.ts';

/** Node's own reading of an address, as bytes would tell: the oracle. */
const sameAddress = (a: string, b: string): boolean => {
  const [left, right] = [a, b].map((address) =>
    new SocketAddress({ address, family: 'ipv6' }).address.toLowerCase(),
  );
  return left === right;
};

describe('canonicalHost', () => {
  it.each([
    ['a name', 'cart.shop', 'cart.shop'],
    ['a name in capitals', 'Cart.Shop.SVC', 'cart.shop.svc'],
    ['a name with a port', 'cart:8080', 'cart'],
    ['IPv4', '10.0.0.1', '10.0.0.1'],
    ['IPv4 with a port', '10.0.0.1:8080', '10.0.0.1'],
    ['IPv4 inside IPv6', '::ffff:10.0.0.1', '10.0.0.1'],
    ['the same in hexadecimal digits', '::FFFF:0a00:1', '10.0.0.1'],
    ['IPv6', 'fd00:10:96::a', 'fd00:10:96::a'],
    ['IPv6 in full', 'FD00:0010:0096:0000:0000:0000:0000:000A', 'fd00:10:96::a'],
    ['IPv6 with a port', '[fd00::1]:443', 'fd00::1'],
    ['IPv6 with a zone', 'fe80::1%eth0', 'fe80::1'],
    ['nothing', '', ''],
    ['what only looks like IPv6', 'a:b:c', 'a:b:c'],
  ])('reads %s', (_, text, host) => {
    expect(canonicalHost(text)).toBe(host);
  });

  it('gives every spelling of an IPv6 address one text, which is still that address', async () => {
    const spelling = fc.ipV6().filter((text) => !text.toLowerCase().includes('ffff:'));
    await fc.assert(
      fc.property(spelling, (text) => {
        const host = canonicalHost(text);
        expect(sameAddress(host, text)).toBe(true);
        expect(canonicalHost(host)).toBe(host);
        expect(canonicalHost(`[${text.toUpperCase()}]:80`)).toBe(host);
      }),
    );
  });

  it('never throws', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: fc.constantFrom(...'[]:%.@/?#a1f \0é') }), (text) => {
        expect(typeof canonicalHost(text)).toBe('string');
      }),
    );
  });
});
