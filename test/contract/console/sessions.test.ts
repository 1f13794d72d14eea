// SPDX-License-Identifier: Apache-2.0
// The cookies and sessions of the shared console, and the requests that it must refuse.
import { writeFile } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { AUTH_PATHS } from '../../../src/console/model/login.ts';
import { seal, unseal } from '../../../src/console/shared/sealer.ts';
import { DEADLINE } from '../../patience.ts';
import { KEY, MINUTE, renew, SESSION, stageForFile, statusOf } from './replicas.ts';

const PAUSE = { target: { scope: 'everything' } };

const { stage, loggedIn, changeIdToken } = await stageForFile();

describe('a cookie', () => {
  it('opens only unchanged, with its key and for its purpose', async () => {
    const other = 'o'.repeat(32);
    await fc.assert(
      fc.property(fc.json(), fc.nat(), fc.constantFrom(...'Aa0_-=.'), (value, place, digit) => {
        const sealed = seal([KEY], 'a', value);
        const changed = [...sealed].with(place % sealed.length, digit).join('');
        expect(unseal([other, KEY], 'a', sealed)).toBe(value);
        expect([
          unseal([other], 'a', sealed),
          unseal([KEY], 'b', sealed),
          unseal([KEY], 'a', sealed.slice(0, place % sealed.length)),
          changed === sealed ? undefined : unseal([KEY], 'a', changed),
        ]).toEqual([undefined, undefined, undefined, undefined]);
      }),
    );
  });

  it('is refused if forged, or from a console with other settings', async () => {
    const { alice, copy, visitor } = await loggedIn();
    const starting = visitor();
    await starting.send(AUTH_PATHS.login);
    const plain = JSON.stringify({ session: { identity: { user: 'admin' }, endMs: 2 ** 50 } });
    const own = alice.cookies.get(SESSION) ?? '';
    const forged = [Buffer.from(plain).toString('base64url'), own.slice(0, -4), `${own}AAAA`, '%'];
    for (const value of [...forged, ...starting.cookies.values()]) {
      copy.cookies.set(SESSION, value);
      expect([await statusOf(copy), await renew(copy)]).toEqual([401, 401]);
    }
    const foreignKey = `--cookie-key-file=${await stage.file('o'.repeat(32))}`;
    for (const flag of [
      foreignKey,
      '--url=https://b.example.com',
      '--oidc-client-id=b',
      '--impersonate',
    ]) {
      alice.port = (await stage.replica([flag])).port;
      expect([flag, await statusOf(alice)]).toEqual([flag, 401]);
    }
  });

  it('outlasts a new key and a broken file, and ends with its own key', async () => {
    const [path, newer] = [await stage.file(KEY), 'n'.repeat(32)];
    const { alice, visitor, clock, lines } = await loggedIn(`--cookie-key-file=${path}`);
    const writeKeys = async (content: string, isSeen: () => unknown) => {
      await writeFile(path, content);
      await vi.waitUntil(() => clock.advance(5_000).then(isSeen), DEADLINE);
    };
    await writeKeys('short', () => lines.join().includes(path));
    expect(await statusOf(alice)).toBe(200);
    const bob = visitor();
    bob.port = (await stage.replica([`--cookie-key-file=${await stage.file(newer)}`])).port;
    await bob.logIn('bob');
    bob.port = alice.port;
    await writeKeys(`${newer}\r\n${KEY}\n`, async () => (await renew(bob)) === 200);
    expect(await renew(alice)).toBe(200);
    await writeKeys(newer, async () => (await renew(alice)) === 401);
    expect(await renew(bob)).toBe(200);
  });
});

describe('a session', () => {
  it('is renewed on any replica, only when asked and once, and ends after its duration', async () => {
    const { alice, clock, port } = await loggedIn('--session-duration=18m');
    const second = await stage.replica(['--session-duration=18m'], clock);
    for (const each of [second.port, port, second.port]) {
      await clock.advance(5 * MINUTE);
      alice.port = each;
      expect([await statusOf(alice), await renew(alice)]).toEqual([401, 200]);
      expect([await renew(alice), await statusOf(alice)]).toEqual([200, 200]);
    }
    expect(stage.provider.grants.map(({ status }) => status)).toEqual([200, 200, 200, 200]);
    await clock.advance(3 * MINUTE);
    expect([await statusOf(alice), await renew(alice)]).toEqual([401, 401]);
  });

  it('cannot be renewed from a copy of an earlier cookie', async () => {
    const { alice, copy, clock } = await loggedIn();
    await clock.advance(5 * MINUTE);
    expect([await renew(alice), await statusOf(copy), await renew(copy)]).toEqual([200, 401, 401]);
  });

  it.each([
    ['revokes tokens', {}],
    ['only rotates them', { revocation_endpoint: undefined }],
  ])(
    'ends at a logout, on other replicas within five minutes, if the provider %s',
    async (_, off) => {
      stage.provider.behavior.rewrite = (body) => ({ ...body, ...off });
      const { alice, copy, clock } = await loggedIn();
      const stream = await alice.open('/api/updates');
      await alice.post(AUTH_PATHS.logout);
      expect([alice.cookies.size, await statusOf(copy), await renew(copy)]).toEqual([0, 401, 401]);
      await text(stream);
      copy.port = (await stage.replica([], clock)).port;
      await clock.advance(5 * MINUTE);
      expect([await statusOf(copy), await renew(copy)]).toEqual([401, 401]);
    },
  );

  it.each([
    [
      'the account is disabled',
      () => Object.assign(stage.provider.behavior, { accounts: { alice: null } }),
    ],
    ["the new token is another user's", () => changeIdToken({ sub: 'bob' })],
    ['the new token is foreign', () => changeIdToken({}, 'foreign')],
  ])('is not renewed if %s', async (_, change) => {
    const { alice, clock } = await loggedIn();
    change();
    await clock.advance(5 * MINUTE);
    expect([await renew(alice), await statusOf(alice)]).toEqual([401, 401]);
  });

  it('waits for a provider that is away', async () => {
    const { alice, clock } = await loggedIn();
    stage.provider.behavior.outage = 'cut';
    await clock.advance(5 * MINUTE);
    expect([await renew(alice), await statusOf(alice)]).toEqual([503, 401]);
    stage.provider.behavior.outage = null;
    await clock.advance(5_000);
    expect([await renew(alice), await statusOf(alice)]).toEqual([200, 200]);
  });

  it.each([
    ['no refresh token', 600, false, 10],
    ['no refresh token, and a token for a day', 86_400, false, 60],
    ['no new ID token at a refresh', 1_200, true, 20],
  ])(
    'with %s ends in time, and so do its updates',
    async (_, seconds, hasRefreshTokens, minutes) => {
      Object.assign(stage.provider.behavior, { idTokenSeconds: seconds, hasRefreshTokens });
      const { alice, clock } = await loggedIn();
      stage.provider.behavior.rewrite = (body) => ({ ...body, id_token: undefined });
      await clock.advance((minutes - 2) * MINUTE);
      expect([await renew(alice), await statusOf(alice)]).toEqual([200, 200]);
      const stream = minutes === 10 ? await alice.open('/api/updates') : null;
      await clock.advance(2 * MINUTE);
      expect([await statusOf(alice), await renew(alice)]).toEqual([401, 401]);
      if (stream) await text(stream);
    },
  );
});

describe('a request', () => {
  it('is refused from another site, in a frame, and as a GET that would change something', async () => {
    const { alice } = await loggedIn();
    stage.api.received.length = 0;
    const foreign = [
      { origin: 'https://other.example.org' },
      { origin: 'https://wiki.example.com' },
      { origin: 'http://homeostat.example.com' },
      { origin: 'null' },
      { origin: 'https://other.example.org', host: 'other.example.org' },
      { 'sec-fetch-site': 'cross-site' },
      { 'sec-fetch-site': 'same-site' },
    ];
    for (const path of ['/api/pause', '/api/decide', AUTH_PATHS.renew, AUTH_PATHS.logout]) {
      for (const headers of [...foreign, { origin: undefined }])
        expect([path, headers, (await alice.post(path, PAUSE, headers)).status]).toEqual([
          path,
          headers,
          403,
        ]);
      expect((await alice.post(path, PAUSE, { 'content-type': 'text/plain' })).status).toBe(415);
      expect((await alice.send(path)).status).toBe(405);
    }
    for (const path of ['/api/overview', '/api/updates'])
      for (const headers of foreign) expect((await alice.send(path, { headers })).status).toBe(403);
    for (const path of ['/', AUTH_PATHS.login, AUTH_PATHS.loggedOut]) {
      const framed = await alice.send(path, { headers: { 'sec-fetch-dest': 'iframe' } });
      expect(framed.status).toBe(403);
      const { headers } = await alice.send(path);
      expect(headers['content-security-policy']).toContain("frame-ancestors 'none'");
    }
    expect((await alice.send('/api/overview?namespace=shop&namespace=../a')).status).toBe(400);
    expect(stage.api.received).toEqual([]);
    expect(await statusOf(alice)).toBe(200);
  });

  it('without a login gets only the page', async () => {
    const nobody = (await stage.replica(['--impersonate'])).visitor();
    const headers = { authorization: 'Bearer a', 'impersonate-user': 'a', 'x-forwarded-user': 'a' };
    for (const name of ['session', 'overview', 'map', 'updates', 'clusters'])
      expect((await nobody.send(`/api/${name}`, { headers })).status).toBe(401);
    expect((await nobody.post('/api/pause', PAUSE)).status).toBe(401);
    expect([(await nobody.send('/')).status, stage.api.received]).toEqual([200, []]);
  });

  it("of one user cannot use up another's, and a shutdown ends the streams", async () => {
    const { alice, visitor, withdraw, close } = await loggedIn();
    const bob = visitor();
    await bob.logIn('bob');
    const streams = await Promise.all(Array.from({ length: 32 }, () => alice.open('/api/updates')));
    expect([await statusOf(alice), await statusOf(bob)]).toEqual([429, 200]);
    streams.pop()?.destroy();
    await vi.waitUntil(async () => (await statusOf(alice)) === 200, DEADLINE);
    withdraw();
    expect([(await bob.send('/readyz')).status, await statusOf(bob)]).toEqual([503, 200]);
    await Promise.all([close(), ...streams.map((stream) => text(stream))]);
  });
});
