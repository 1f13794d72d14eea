// SPDX-License-Identifier: Apache-2.0
// The login of the shared console against a real OpenID provider, and every input that it must refuse.
import { createHash } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { readSettings } from '../../../src/cli/shared-console/settings.ts';
import { AUTH_PATHS, isScreenFragment } from '../../../src/console/model/login.ts';
import { CLIENT } from '../../rig/openid/provider.ts';
import { MINUTE, ORIGIN, renew, SESSION, stageForFile, statusOf } from './replicas.ts';

const { stage, loggedIn, changeIdToken } = await stageForFile();

const groupIds = (count: number) =>
  Array.from({ length: count }, (_, index) =>
    createHash('md5')
      .update(`${index}`)
      .digest('hex')
      .replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-'),
  );

describe('a login', () => {
  it("may begin and end on different replicas, lands on the link's screen, and passes on only the user's token", async () => {
    const [first, second] = [await stage.replica(), await stage.replica()];
    const alice = first.visitor();
    const link = '#/incidents/shop/web-1?request=a%20b&id=2';
    const callback = await alice.authorize('alice', link);
    alice.port = second.port;
    const { headers } = await alice.send(callback.href);
    expect(headers.location).toBe(`${ORIGIN}/${link}`);
    for (const line of headers['set-cookie'] ?? [])
      expect(line).toMatch(/^__Host-.*; Path=\/; Secure; HttpOnly; SameSite=Lax$/);
    expect([...alice.cookies.keys()]).toEqual([SESSION]);
    alice.port = first.port;
    expect(await statusOf(alice)).toBe(200);
    const sent = new Set(stage.api.received.map((each) => `${each['authorization']}`));
    expect([...sent]).toEqual([`Bearer ${stage.provider.grants[0]?.idToken}`]);
  });

  it('works in several tabs at once, and leaves few cookies when abandoned', async () => {
    const alice = (await stage.replica()).visitor();
    for (let tab = 0; tab < 10; tab++) await alice.send(AUTH_PATHS.login);
    expect(alice.cookies.size).toBe(4);
    const callbacks = [
      await alice.authorize('alice', '#/a'),
      await alice.authorize('alice', '#/b'),
    ];
    const ends = [];
    for (const { href } of callbacks) ends.push((await alice.send(href)).headers.location);
    expect(ends).toEqual([`${ORIGIN}/#/a`, `${ORIGIN}/#/b`]);
  });

  it('fits a token with 200 group IDs into a header of 8 KiB, and explains one that is too large', async () => {
    stage.provider.behavior.accounts = {
      alice: { groups: groupIds(200) },
      bob: { groups: groupIds(700) },
    };
    const { alice, visitor } = await loggedIn();
    const { idToken } = stage.provider.grants[0] ?? {};
    expect(String(idToken).length).toBeGreaterThan(10_000);
    expect([...alice.cookies].join('; ').length).toBeLessThan(7_000);
    expect(await statusOf(alice)).toBe(200);
    expect(stage.api.received.at(-1)?.['authorization']).toEqual([`Bearer ${idToken}`]);
    expect(await visitor().logIn('bob')).toMatchObject({ status: 403, reason: 'UnusableAccount' });
    stage.provider.behavior.accounts = {};
    await alice.logIn('alice');
    expect([[...alice.cookies.keys()], await statusOf(alice)]).toEqual([[SESSION], 200]);
  });

  it.each([
    ['nothing wrong', {}, undefined, undefined],
    ['an expired token', { exp: 1_000 }, undefined, 'InvalidResponse'],
    ['a token that is not valid yet', { nbf: 2 ** 40 }, undefined, 'InvalidResponse'],
    ['a wrong issuer', { iss: 'https://other.example.com' }, undefined, 'InvalidResponse'],
    ['a wrong audience', { aud: 'other' }, undefined, 'InvalidResponse'],
    [
      'a token for another party',
      { aud: [CLIENT.id, 'b'], azp: 'b' },
      undefined,
      'InvalidResponse',
    ],
    ['a wrong nonce', { nonce: 'other' }, undefined, 'InvalidResponse'],
    ['no nonce', { nonce: undefined }, undefined, 'InvalidResponse'],
    ['a foreign signature', {}, 'foreign', 'InvalidResponse'],
    ['no signature', {}, 'none', 'InvalidResponse'],
  ] as const)('with %s', async (_, claims, signer, reason) => {
    changeIdToken(claims, ...((signer ? [signer] : []) as ['none']));
    const alice = (await stage.replica(['--impersonate'])).visitor();
    expect((await alice.logIn('alice')).reason).toBe(reason);
    expect(await statusOf(alice)).toBe(reason ? 401 : 200);
  });

  it.each([
    ['state', 'other', 'UnknownLogin'],
    ['state', '', 'UnknownLogin'],
    ['state', 'a; Domain=example.com', 'UnknownLogin'],
    ['iss', 'https://other.example.com', 'InvalidResponse'],
    ['code', 'other', 'Denied'],
    ['error', '<script>', 'Denied'],
  ])('is refused with %s=%s in the response', async (name, value, reason) => {
    const alice = (await stage.replica()).visitor();
    const callback = await alice.authorize('alice');
    callback.searchParams.set(name, value);
    const reply = await alice.send(callback.href);
    expect([reply.reason, await statusOf(alice)]).toEqual([reason, 401]);
    expect(reply.body).not.toContain('script');
  });

  it("is refused in another browser, with another login's code, late, and a second time", async () => {
    const { visitor, clock } = await stage.replica();
    const [alice, bob, copy] = [visitor(), visitor(), visitor()];
    const [own, other] = [await alice.authorize('alice'), await bob.authorize('bob')];
    copy.cookies = new Map(alice.cookies);
    expect((await bob.send(own.href)).reason).toBe('UnknownLogin');
    other.searchParams.set('code', own.searchParams.get('code') ?? '');
    expect((await bob.send(other.href)).reason).toBe('Denied');
    expect((await alice.send(own.href)).status).toBe(303);
    expect((await copy.send(own.href)).reason).toBe('Denied');
    const late = await bob.authorize('bob');
    await clock.advance(10 * MINUTE);
    expect((await bob.send(late.href)).reason).toBe('UnknownLogin');
    expect([await statusOf(bob), await statusOf(copy)]).toEqual([401, 401]);
  });

  it.each([
    'https://other.example.com/',
    '//other.example.com',
    '/\\other.example.com',
    '@other.example.com',
    'javascript:alert(1)',
    '/auth/logged-out',
    '#/a\r\nlocation: https://other.example.com',
    `#/${'a'.repeat(2_000)}`,
  ])('does not start for another address than a screen (%#)', async (next) => {
    const alice = (await stage.replica()).visitor();
    const reply = await alice.send(`${AUTH_PATHS.login}?${new URLSearchParams({ next })}`);
    expect([reply.reason, reply.headers.location]).toEqual(['InvalidLink', undefined]);
    expect(reply.body).toContain(`href="${AUTH_PATHS.login}"`);
  });

  it('ends at the page for any fragment that it accepts', async () => {
    const texts = fc.tuple(
      fc.constantFrom('', '#', '#/', '/'),
      fc.string({ unit: 'binary-ascii' }),
    );
    await fc.assert(
      fc.property(texts, (parts) => {
        const next = parts.join('');
        return (
          !isScreenFragment(next) || new URL(`${ORIGIN}/${next}`).href.startsWith(`${ORIGIN}/#`)
        );
      }),
    );
  });

  it.each([
    ['is cancelled', '', 200, 'Denied'],
    ['is not trusted by the API server', 'alice', 401, 'NotAccepted'],
    ['may not be impersonated', 'alice', 403, 'NotAccepted'],
  ])('that %s ends at a page that keeps the link', async (_, name, status, reason) => {
    stage.api.status = status;
    const alice = (await stage.replica()).visitor();
    const reply = await alice.logIn(name, '#/approvals');
    expect([reply.reason, alice.cookies.size]).toEqual([reason, 0]);
    expect(reply.body).toContain('href="/auth/login?next=%23%2Fapprovals"');
  });

  it.each(['cut', 503, 404] as const)(
    'explains an outage (%s), and works after it',
    async (how) => {
      stage.provider.behavior.outage = how;
      const { visitor, clock } = await stage.replica();
      const alice = visitor();
      const away = { status: 503, reason: 'ProviderUnavailable' };
      expect((await alice.send('/readyz')).status).toBe(200);
      expect(await alice.send(AUTH_PATHS.login)).toMatchObject(away);
      stage.provider.behavior.outage = null;
      await clock.advance(5_000);
      const callback = await alice.authorize('alice');
      stage.provider.behavior.outage = how;
      await clock.advance(5_000);
      expect(await alice.send(AUTH_PATHS.login)).toMatchObject(away);
      expect(await alice.send(callback.href)).toMatchObject(away);
    },
  );

  it('trusts neither a provider with another CA nor one that calls itself otherwise', async () => {
    const untrusting = await stage.replica([`--oidc-ca-file=${await stage.file('')}`]);
    expect((await untrusting.visitor().send(AUTH_PATHS.login)).status).toBe(503);
    stage.provider.behavior.rewrite = (body) => ({ ...body, issuer: 'https://other.example.com' });
    expect((await (await stage.replica()).visitor().send(AUTH_PATHS.login)).status).toBe(503);
  });

  it('logs no secret that the provider quotes', async () => {
    const secret = 'a-wrong-client-secret';
    stage.provider.behavior.rewrite = (body) => ({ ...body, error_description: `bad ${secret}` });
    const { visitor, lines } = await stage.replica([
      `--oidc-client-secret-file=${await stage.file(secret)}`,
    ]);
    const { body, reason } = await visitor().logIn('alice');
    expect([reason, lines.join().includes('invalid_client')]).toEqual(['Denied', true]);
    expect(lines.join() + body).not.toContain(secret);
  });
});

it('names a refused account and the cause, and lets the provider ask for another', async () => {
  stage.provider.behavior.accounts = { alice: { email: '<b>@example.com', email_verified: false } };
  stage.api.status = 401;
  const { visitor, lines } = await stage.replica();
  const alice = visitor();
  const { body } = await alice.logIn('alice', '#/map');
  for (const text of [body, lines.join()]) expect(text).toMatch(/@example\.com.*email_verified/);
  expect(body).not.toContain('<b>');
  const asks: boolean[] = [];
  for (const [, href = ''] of body.matchAll(/<a href="([^"]+)"/g)) {
    const { location = '' } = (await alice.send(href.replace('&#38;', '&'))).headers;
    asks.push(`${(await alice.send(location)).headers.location}`.includes('/interaction/'));
  }
  expect(asks).toEqual([false, true]);
});

it.each([
  [20, false],
  [300, true],
])('with %i groups, warns of a large session: %s', async (count, warns) => {
  stage.provider.behavior.accounts = { alice: { groups: groupIds(count) } };
  expect((await loggedIn()).lines.join().includes('LargeSession')).toBe(warns);
});

describe('impersonation', () => {
  const LISTED = ['--impersonate-group=sre', '--impersonate-group=cn=a,dc=b'];
  const BY_NAME = '--username-claim=preferred_username';

  it.each([
    [[], { groups: ['staff', 'sre', 'system:masters', 7] }, 'alice@example.com', ['sre']],
    [[], { groups: 'cn=a,dc=b' }, 'alice@example.com', ['cn=a,dc=b']],
    [[BY_NAME], { preferred_username: 'zoë 李', email_verified: false }, 'zoë 李', []],
    [
      ['--username-prefix=a:', '--groups-prefix=b:', '--impersonate-group=b:ops'],
      { groups: ['sre', 'ops'] },
      'a:alice@example.com',
      ['b:ops'],
    ],
  ])(
    'with %j and %j sends the name and only listed groups',
    async (flags, claims, user, groups) => {
      stage.provider.behavior.accounts = { alice: claims };
      const { alice } = await loggedIn('--impersonate', ...LISTED, ...flags);
      await alice.send('/api/quorum', { headers: { 'impersonate-group': 'system:masters' } });
      expect(stage.api.received.length).toBeGreaterThan(1);
      for (const headers of stage.api.received) {
        const name = Buffer.from(`${headers['impersonate-user']}`, 'latin1').toString();
        expect([name, headers['impersonate-group'] ?? []]).toEqual([user, groups]);
      }
    },
  );

  it.each([
    [[], { email_verified: false }],
    [[], { email_verified: undefined }],
    [[], { email_verified: 'true' }],
    [[], { email: undefined }],
    [[BY_NAME], { preferred_username: '' }],
    [[BY_NAME], { preferred_username: ['admin'] }],
    [[BY_NAME], { preferred_username: 'system:admin' }],
    [[BY_NAME], { preferred_username: ' admin' }],
    [[BY_NAME], { preferred_username: 'a\r\nimpersonate-group: b' }],
    [[BY_NAME, '--username-prefix=sys'], { preferred_username: 'tem:admin' }],
  ])('with %j refuses %j', async (flags, claims) => {
    stage.provider.behavior.accounts = { alice: claims };
    const alice = (await stage.replica(['--impersonate', ...flags])).visitor();
    expect([(await alice.logIn('alice')).reason, stage.api.received]).toEqual([
      'UnusableAccount',
      [],
    ]);
  });

  const THIN = { email_verified: undefined, groups: undefined };

  it('takes from UserInfo what a thin ID token lacks, also at a renewal', async () => {
    stage.provider.behavior.accounts = { alice: { groups: ['sre'] } };
    changeIdToken(THIN);
    const { alice, clock } = await loggedIn('--impersonate', ...LISTED);
    await clock.advance(5 * MINUTE);
    expect([await renew(alice), await statusOf(alice)]).toEqual([200, 200]);
    for (const headers of stage.api.received) expect(headers['impersonate-group']).toEqual(['sre']);
  });

  it.each([
    [{ sub: 'bob' }, 'InvalidResponse'],
    [{ email: 'root@example.com' }, 'UnusableAccount'],
    [{ email_verified: false }, 'UnusableAccount'],
  ])('does not let UserInfo vouch for a token with %j', async (claims, reason) => {
    changeIdToken({ ...THIN, ...claims });
    const alice = (await stage.replica(['--impersonate', ...LISTED])).visitor();
    expect([(await alice.logIn('alice')).reason, stage.api.received]).toEqual([reason, []]);
  });

  it('lets a user with too many groups in, and says that they are missing', async () => {
    changeIdToken({ _claim_names: { groups: 'src1' } });
    const alice = (await stage.replica(['--impersonate', ...LISTED])).visitor();
    const { reason, body } = await alice.logIn('alice', '#/map');
    expect([reason, await statusOf(alice)]).toEqual(['GroupOverage', 200]);
    expect(body).toContain('href="/#/map"');
  });

  it('takes the groups of each renewal', async () => {
    stage.provider.behavior.accounts = { alice: { groups: ['sre'] } };
    const { alice, clock } = await loggedIn('--impersonate', ...LISTED);
    stage.provider.behavior.accounts = {};
    await clock.advance(5 * MINUTE);
    expect([await renew(alice), await statusOf(alice)]).toEqual([200, 200]);
    expect(stage.api.received.at(-1)?.['impersonate-group']).toBeUndefined();
  });
});

it.each([
  ['--url=http://homeostat.example.com'],
  ['--url=https://example.com/homeostat'],
  ['--url=https://a:b@example.com'],
  ['--oidc-issuer=http://127.0.0.1'],
  ['--oidc-issuer=https://example.com/.well-known/openid-configuration'],
  ['--operator-url=http://homeostat'],
  ['--cookie-key-file='],
  ['--session-duration=0s'],
  ['--port=http'],
  ['--username-claim=sub'],
  ['--impersonate', '--impersonate-group=system:masters'],
  ['--impersonate', '--username-prefix=system:'],
  ['--unknown'],
])('does not start with %s', (...flags) => {
  expect(() => readSettings([...stage.usual, ...flags])).toThrow(
    expect.objectContaining({ code: 2 }),
  );
});
