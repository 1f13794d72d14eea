// SPDX-License-Identifier: Apache-2.0
import crypto, { createHmac, hash } from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { KeyRing } from '../../../../../src/ingestion/otlp/trust/key-ring.ts';
import { ServiceAccountTokens } from '../../../../../src/ingestion/otlp/trust/service-account-tokens.ts';
import {
  createSigner,
  encodePart,
  podClaims,
  publish,
  type Signer,
} from '../../../../fixtures/otlp/token-issuer.ts';

const START = Date.parse('2026-03-01T12:00:00Z');
const MINUTE = 60_000;
const WEB = { namespace: 'shop', name: 'web' };
const rsa = createSigner('RS256');
const others = (['ES256', 'ES384', 'ES512'] as const).map(createSigner);
const claims = podClaims(START, WEB);
const bound = claims['kubernetes.io'] as Readonly<Record<string, unknown>>;

let nowMs = START;
let keys: KeyRing;
let wanted = 0;
let tokens: ServiceAccountTokens;

beforeEach(() => {
  nowMs = START;
  wanted = 0;
  keys = new KeyRing({ known: 0, loads: 0, failures: 0, isFailing: 0 });
  keys.onWanted(() => {
    wanted += 1;
  });
  tokens = new ServiceAccountTokens({ audience: 'homeostat', keys, wallMs: () => nowMs });
  keys.take(publish([rsa, ...others], START + 2 * MINUTE));
});

const refusal = (token: string): string => {
  const answer = tokens.identify(token);
  return 'reason' in answer ? answer.message : `accepted as ${answer.namespace}/${answer.name}`;
};

describe('ServiceAccountTokens', () => {
  it.each([rsa, ...others])('knows the account of a token signed by $algorithm', (signer) => {
    expect(tokens.identify(signer.sign(claims))).toEqual(WEB);
  });

  it('takes a token that was asked for by hand, one audience as a text, and one without nbf', () => {
    const { pod: _, ...byHand } = bound;
    for (const change of [{ 'kubernetes.io': byHand }, { aud: 'homeostat' }, { nbf: undefined }]) {
      expect(tokens.identify(rsa.sign({ ...claims, ...change }))).toEqual(WEB);
    }
  });

  const seconds = START / 1_000;
  const UNKNOWN = 'the bearer token is not known';
  it.each([
    ['another audience', { aud: ['https://kubernetes.default.svc'] }, 'for another audience'],
    ['no audience', { aud: undefined }, 'for another audience'],
    ['an end that has passed', { exp: seconds - 61 }, 'has expired'],
    ['a beginning that is to come', { nbf: seconds + 61 }, 'not valid yet'],
    ['a time of issue that is to come', { iat: seconds + 61 }, 'not valid yet'],
    ['another issuer', { iss: 'https://other' }, 'not signed by this cluster'],
    ['no issuer', { iss: undefined }, UNKNOWN],
    ['no end', { exp: undefined }, UNKNOWN],
    ['an end that is a text', { exp: String(seconds + 60) }, UNKNOWN],
    ['a beginning that is null', { nbf: null }, UNKNOWN],
    ['no time of issue', { iat: undefined }, UNKNOWN],
    ['no claims of Kubernetes', { 'kubernetes.io': undefined }, UNKNOWN],
    ['no subject', { sub: undefined }, UNKNOWN],
    ['the subject of another account', { sub: 'system:serviceaccount:bank:web' }, UNKNOWN],
    ['no namespace', { 'kubernetes.io': { ...bound, namespace: undefined } }, UNKNOWN],
    ['another namespace', { 'kubernetes.io': { ...bound, namespace: 'bank' } }, UNKNOWN],
    ['no account', { 'kubernetes.io': { ...bound, serviceaccount: null } }, UNKNOWN],
    [
      'an account without a uid',
      { 'kubernetes.io': { ...bound, serviceaccount: { name: 'web' } } },
      UNKNOWN,
    ],
    ['a pod without a name', { 'kubernetes.io': { ...bound, pod: { uid: 'u' } } }, UNKNOWN],
    [
      'a namespace that cannot be',
      {
        'kubernetes.io': {
          ...bound,
          namespace: 'shop:web',
          serviceaccount: { name: 'x', uid: 'u' },
        },
        sub: 'system:serviceaccount:shop:web:x',
      },
      UNKNOWN,
    ],
  ])('refuses a token with %s', (_, change, message) => {
    expect(refusal(rsa.sign({ ...claims, ...change }))).toContain(message);
  });

  it('allows a minute between the clocks, and not more', () => {
    const token = rsa.sign({ ...claims, exp: seconds + 600 });
    nowMs = START - MINUTE;
    expect(tokens.identify(token)).toEqual(WEB);
    nowMs = START + 11 * MINUTE - 1;
    expect(tokens.identify(token)).toEqual(WEB);
    nowMs += 1;
    expect(refusal(token)).toContain('has expired');
    nowMs = START - MINUTE - 1;
    expect(refusal(token)).toContain('not valid yet');
  });
});

describe('ServiceAccountTokens and a forged token', () => {
  const [header = '', payload = '', signature = ''] = rsa.sign(claims).split('.');
  const NOT_OURS = 'the ServiceAccount token is not signed by this cluster';
  const signedBy = (secret: string | Buffer): string => {
    const signed = `${encodePart({ alg: 'HS256', kid: rsa.jwk['kid'] })}.${payload}`;
    return `${signed}.${createHmac('sha256', secret).update(signed).digest('base64url')}`;
  };
  const withKeyOf = (stolen: Signer, signer: Signer): string =>
    signer.sign(claims, { kid: stolen.jwk['kid'] });

  it.each([
    ['changed claims', `${header}.${encodePart({ ...claims, jti: 'x' })}.${signature}`],
    ['the signature of another key', withKeyOf(rsa, createSigner('RS256'))],
    ['the signature of another kind of key', withKeyOf(rsa, others[0] as Signer)],
    ['an algorithm that is not that of its key', rsa.sign(claims, { alg: 'ES256' })],
    ['an algorithm that is no text', rsa.sign(claims, { alg: ['RS256'] })],
    ['the algorithm none', rsa.sign(claims, { alg: 'none' })],
    [
      'the public key as a secret, in PEM',
      signedBy(rsa.publicKey.export({ format: 'pem', type: 'spki' })),
    ],
    [
      'the public key as a secret, in DER',
      signedBy(rsa.publicKey.export({ format: 'der', type: 'spki' })),
    ],
    ['a signature of zeros', `${header}.${payload}.${Buffer.alloc(256).toString('base64url')}`],
  ])('refuses %s', (_, token) => {
    expect(refusal(token)).toBe(NOT_OURS);
  });

  it.each([
    ['no signature', `${header}.${payload}.`],
    ['two parts', `${header}.${payload}`],
    ['four parts', `${header}.${payload}.${signature}.${signature}`],
    ['padding', `${header}.${payload}.${signature}==`],
    ['the other alphabet', `${header}.${payload}.+${signature.slice(1)}`],
    ['a header that is no JSON', `${header.slice(4)}.${payload}.${signature}`],
    ['a header that is null', `${encodePart(null)}.${payload}.${signature}`],
    ['no key id', rsa.sign(claims, { kid: undefined })],
    ['an extension that must be understood', rsa.sign(claims, { crit: ['b64'], b64: false })],
    ['claims that are a list', rsa.sign([claims] as never)],
    [
      'arrays without end',
      `${header}.${Buffer.from('['.repeat(5_000)).toString('base64url')}.${signature}`,
    ],
    ['more than any token has', rsa.sign({ ...claims, more: 'x'.repeat(8_000) })],
    ['no more than a word', 'a-token-of-some-length'],
  ])('does not know what has %s', (_, token) => {
    expect(refusal(token)).toBe('the bearer token is not known');
  });

  it('is no reason to want newer keys', () => {
    for (const change of [{ aud: 'other' }, { exp: 1 }, { sub: 'me' }]) {
      tokens.identify(createSigner('ES256').sign({ ...claims, ...change }));
    }
    tokens.identify(withKeyOf(rsa, createSigner('RS256')));
    expect(wanted).toBe(1);
  });
});

describe('ServiceAccountTokens while keys change', () => {
  const next = createSigner('RS256');

  it('says "come again" until there are keys, and asks for them once', () => {
    keys = new KeyRing({ known: 0, loads: 0, failures: 0, isFailing: 0 });
    tokens = new ServiceAccountTokens({ audience: 'homeostat', keys, wallMs: () => nowMs });
    let asked = 0;
    keys.onWanted(() => {
      asked += 1;
    });
    const answers = [1, 2].map(() => tokens.identify(rsa.sign(claims)));
    expect(answers).toMatchObject([{ reason: 'unavailable', retryAfterMs: 5_000 }, {}]);
    keys.take(null);
    expect(tokens.identify(rsa.sign(claims))).toMatchObject({ reason: 'unavailable' });
    expect(asked).toBe(1);
    keys.take(publish([rsa], START));
    expect(tokens.identify(rsa.sign(claims))).toEqual(WEB);
  });

  it('asks for newer keys when a token may be signed by one, and says no when it is not', () => {
    nowMs = START + 30 * MINUTE;
    const token = next.sign(podClaims(nowMs, WEB));
    expect(tokens.identify(token)).toMatchObject({ reason: 'unavailable' });
    expect(wanted).toBe(2);
    keys.take(publish([rsa], nowMs + MINUTE + 1));
    expect(tokens.identify(token)).toMatchObject({ reason: 'unauthenticated' });
    expect(wanted).toBe(3);
    keys.take(publish([rsa, next], nowMs));
    expect(tokens.identify(token)).toEqual(WEB);
  });

  it('refuses what it has accepted before when the key is gone, and not because others fail to come', () => {
    const token = rsa.sign(claims);
    expect(tokens.identify(token)).toEqual(WEB);
    keys.take(null);
    expect(tokens.identify(token)).toEqual(WEB);
    keys.take(publish([next], START + 2 * MINUTE));
    expect(tokens.identify(token)).toMatchObject({ reason: 'unauthenticated' });
  });
});

describe('ServiceAccountTokens in a hurry', () => {
  beforeEach(() => {
    const verify = vi.spyOn(crypto, 'verify');
    // Named imports of a core module see a change only after this.
    syncBuiltinESMExports();
    return () => {
      verify.mockRestore();
      syncBuiltinESMExports();
    };
  });
  const checks = (): number => vi.mocked(crypto.verify).mock.calls.length;

  it('checks a signature once, also when the same keys come again', () => {
    const token = rsa.sign(claims);
    const before = checks();
    for (let each = 0; each < 5; each += 1) {
      expect(tokens.identify(token)).toEqual(WEB);
      keys.take(publish([rsa, ...others], START + each));
    }
    expect(checks() - before).toBe(1);
  });

  it('remembers a bounded number of tokens', () => {
    const signer = others[0] as Signer;
    const first = signer.sign({ ...claims, jti: 'first' });
    tokens.identify(first);
    for (let each = 0; each < 4_096; each += 1) {
      tokens.identify(signer.sign({ ...claims, jti: hash('sha256', String(each)) }));
    }
    const before = checks();
    expect(tokens.identify(first)).toEqual(WEB);
    expect(checks() - before).toBe(1);
  });
});
