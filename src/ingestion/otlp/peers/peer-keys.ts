// SPDX-License-Identifier: Apache-2.0
/**
 * Keys between replicas. Each replica makes an X25519 pair when it starts and publishes the public half
 * where only those who are trusted can write; both sides of a connection come to the same pre-shared
 * key (RFC 7748; HKDF, RFC 5869), and nothing secret is ever stored or sent. So there is nothing to
 * configure, to rotate or to forget. The public half is an annotation of the replica's own pod: whoever
 * may write pods there could run the operator's image with its account anyway.
 */
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  diffieHellman,
  generateKeyPairSync,
  hkdfSync,
} from 'node:crypto';

/** A key pair as plain text, so that it can be given to a thread: X25519, 32 bytes each in base64url. */
export interface PeerKeys {
  readonly publicKey: string;
  readonly privateKey: string;
}

const CURVE = { kty: 'OKP', crv: 'X25519' } as const;
const KEY = /^[A-Za-z0-9_-]{43}$/;
const PSK_BYTES = 32;

/** Makes a new key pair. */
export const createPeerKeys = (): PeerKeys => {
  const { privateKey } = generateKeyPairSync('x25519');
  const { x = '', d = '' } = privateKey.export({ format: 'jwk' });
  return { publicKey: x, privateKey: d };
};

/** Tells whether a text has the form of a public key. */
export const isPeerKey = (text: string): boolean => KEY.test(text);

/** Names a public key in the handshake: SHA-256 in base64url, 43 characters. */
export const fingerprintOf = (publicKey: string): string =>
  createHash('sha256').update(publicKey).digest('base64url');

/**
 * Derives the key that only the two owners of the pairs can know; the same on both sides.
 * @returns 32 bytes, or `null` when the other key is none (X25519 refuses points of small order)
 */
export const presharedKey = (own: PeerKeys, otherPublicKey: string): Buffer | null => {
  if (!isPeerKey(otherPublicKey)) return null;
  try {
    const secret = diffieHellman({
      privateKey: createPrivateKey({
        key: { ...CURVE, x: own.publicKey, d: own.privateKey },
        format: 'jwk',
      }),
      publicKey: createPublicKey({ key: { ...CURVE, x: otherPublicKey }, format: 'jwk' }),
    });
    const pair = [own.publicKey, otherPublicKey].toSorted().join('.');
    return Buffer.from(hkdfSync('sha256', secret, pair, 'homeostat peer psk v1', PSK_BYTES));
  } catch {
    return null;
  }
};
