// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { readIssuerKeys } from '../../../../../src/ingestion/otlp/trust/issuer-keys.ts';
import { createSigner, ISSUER } from '../../../../fixtures/otlp/token-issuer.ts';

const configuration = { issuer: ISSUER, jwks_uri: 'https://10.0.0.1:6443/openid/v1/jwks' };
const signer = createSigner('ES256');

describe('readIssuerKeys', () => {
  it.each(['RS256', 'ES256', 'ES384', 'ES512'] as const)('reads a key for %s', (algorithm) => {
    const { jwk, publicKey } = createSigner(algorithm);
    const { issuer, keys, askedAtMs } = readIssuerKeys(configuration, { keys: [jwk] }, 7);
    expect([issuer, askedAtMs]).toEqual([ISSUER, 7]);
    expect(keys).toMatchObject([{ id: jwk['kid'], algorithm }]);
    expect(keys[0]?.key.equals(publicKey)).toBe(true);
  });

  it.each([
    ['for encryption', { ...signer.jwk, use: 'enc' }],
    ['for another algorithm', { ...signer.jwk, alg: 'ES384' }],
    ['without an id', { ...signer.jwk, kid: undefined }],
    ['that is a shared secret', { kty: 'oct', kid: 'a', alg: 'HS256', k: 'c2VjcmV0' }],
    ['of a kind that Kubernetes does not use', { kty: 'OKP', crv: 'Ed25519', kid: 'a', x: 'AA' }],
    ['on another curve', { ...signer.jwk, crv: 'secp256k1', alg: undefined }],
    ['that is no point of its curve', { ...signer.jwk, x: signer.jwk.y }],
    ['that is no object', null],
  ])('leaves out a key %s', (_, jwk) => {
    const { keys } = readIssuerKeys(configuration, { keys: [jwk, signer.jwk] }, 0);
    expect(keys.map(({ id }) => id)).toEqual([signer.jwk['kid']]);
    expect(() => readIssuerKeys(configuration, { keys: [jwk] }, 0)).toThrow('no key');
  });

  it.each([null, {}, { issuer: '' }, { issuer: 5 }])(
    'refuses %j, which names no issuer',
    (what) => {
      expect(() => readIssuerKeys(what, { keys: [signer.jwk] }, 0)).toThrow('names no issuer');
    },
  );

  it.each([null, {}, { keys: 'x' }, { keys: [] }])('refuses %j, which has no key', (what) => {
    expect(() => readIssuerKeys(configuration, what, 0)).toThrow('no key that can be used');
  });
});
