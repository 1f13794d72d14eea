// SPDX-License-Identifier: Apache-2.0
import { createHmac, createPrivateKey, createPublicKey, diffieHellman } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  createPeerKeys,
  fingerprintOf,
  isPeerKey,
  type PeerKeys,
  presharedKey,
} from '../../../../../src/ingestion/otlp/peers/peer-keys.ts';

const base64url = (hex: string): string => Buffer.from(hex, 'hex').toString('base64url');

describe('presharedKey', () => {
  it('is the same on both sides, and another one for every pair', () => {
    const [a, b, c] = [createPeerKeys(), createPeerKeys(), createPeerKeys()];
    const ab = presharedKey(a, b.publicKey);
    expect(ab).toHaveLength(32);
    expect(presharedKey(b, a.publicKey)).toEqual(ab);
    expect(presharedKey(a, c.publicKey)).not.toEqual(ab);
    expect(presharedKey(b, c.publicKey)).not.toEqual(ab);
    expect(new Set([a, b, c].map(({ publicKey }) => fingerprintOf(publicKey))).size).toBe(3);
  });

  it('is HKDF-SHA256 (RFC 5869) of the secret of X25519, bound to both keys', () => {
    const [a, b] = [createPeerKeys(), createPeerKeys()];
    const half = ({ publicKey: x, privateKey: d }: PeerKeys, isPrivate: boolean) =>
      ({
        key: { kty: 'OKP', crv: 'X25519', x, ...(isPrivate && { d }) },
        format: 'jwk',
      }) as const;
    const secret = diffieHellman({
      privateKey: createPrivateKey(half(b, true)),
      publicKey: createPublicKey(half(a, false)),
    });
    const hmac = (key: string | Buffer, data: string | Buffer): Buffer =>
      createHmac('sha256', key).update(data).digest();
    const extracted = hmac([a.publicKey, b.publicKey].toSorted().join('.'), secret);
    expect(presharedKey(a, b.publicKey)).toEqual(hmac(extracted, 'homeostat peer psk v1\x01'));
  });

  it.each([
    ['zero', '00'.repeat(32)],
    ['one', `01${'00'.repeat(31)}`],
    ['a point of order eight', 'e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b800'],
    ['p - 1', `ec${'ff'.repeat(30)}7f`],
  ])('refuses points that anybody could know the secret of: %s', (_, hex) => {
    expect(presharedKey(createPeerKeys(), base64url(hex))).toBeNull();
  });

  it('refuses what is no key', async () => {
    const own = createPeerKeys();
    await fc.assert(
      fc.property(fc.string(), (text) => {
        fc.pre(!isPeerKey(text));
        expect(presharedKey(own, text)).toBeNull();
      }),
    );
  });
});
