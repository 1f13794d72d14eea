// SPDX-License-Identifier: Apache-2.0
// Git hosts with rules of their own, and namespaces that share one.
import { generateKeyPairSync } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ObjectCache } from '../../../src/control/gitops/hosts/object-cache.ts';
import { RateLimit } from '../../../src/control/gitops/hosts/rate-limit.ts';
import { ModelApp, startGitHost, TOKEN } from '../../model/git-host.ts';
import { BAD_FILES, GOOD_FILES, SourceWorld } from '../../model/source-world.ts';

const begin = async (provider: 'GitHub' | 'GitLab', served = '') => {
  const host = await startGitHost(provider, served);
  const world = new SourceWorld(host);
  const refuse = (refused: string, status: number, body: object) => {
    host.intercept = (request, response) =>
      request === refused && Boolean(response.writeHead(status).end(JSON.stringify(body)));
  };
  const of = async (namespace: string, url = host.entry.url) => git.repository(url, namespace);
  const git = world.startSources().ports.git!;
  return { host, world, refuse, of };
};

describe('a refused write', () => {
  const rule = 'must follow the pattern JIRA-[0-9]+';
  it.each([
    ['GitLab', 'POST /repository/commits', 400, { message: `${rule}\n${TOKEN}` }],
    ['GitLab', 'POST /merge_requests', 422, { message: { title: [rule] } }],
    ['GitHub', 'POST /git/refs', 403, { message: rule }],
    ['GitHub', 'POST /pulls', 422, { message: 'Validation Failed', errors: [{ message: rule }] }],
  ] as const)(
    'on %s shows the reason, and is not repeated: %s',
    async (provider, request, status, body) => {
      const { host, world, refuse } = await begin(provider);
      refuse(request, status, body);
      await world.release();
      await world.run(6);
      await world.run(1_200, 300);
      expect(world.source?.pullRequest).toMatchObject({
        state: 'NotOpened',
        message: expect.stringContaining(rule),
      });
      expect(host.requests.filter((each) => each === request)).toHaveLength(1);
      expect(JSON.stringify(world.source)).not.toContain(TOKEN);
    },
  );

  it.each([
    [403, 'You have exceeded a secondary rate limit', 60_000],
    [422, 'A pull request already exists', 5_000],
  ])('is repeated after %i: %s', async (status, message, waitMs) => {
    const { host, world, refuse } = await begin('GitHub');
    refuse('POST /pulls', status, { message });
    await world.release();
    while (!host.requests.includes('POST /pulls')) await world.run(1);
    expect(Date.parse(world.source!.pullRequest!.retryAt!) - world.clock.wallMs()).toBe(waitMs);
    host.intercept = () => false;
    await world.run(60, 60);
    expect(world.source?.pullRequest?.state).toBe('Open');
  });
});

it.each([true, false])(
  "branch, commit and title have the administrator's form (listed in time: %s)",
  async (isInTime) => {
    const { host, world } = await begin('GitHub');
    const naming = {
      branchName: 'fix/OPS-1-{name}-{hash}',
      commitMessage: 'fix({namespace}): OPS-1\n\n{reverts}',
    };
    world.list(isInTime ? naming : { namespaces: ['other'] });
    const { bad } = await world.release();
    await world.run(6);
    world.list(naming);
    await world.run(20, 10);
    const { head } = host.history.pulls[0]!;
    expect([head, world.source?.pullRequest?.branch]).toEqual([
      expect.stringMatching(/^fix\/OPS-1-stock-\w{20}$/),
      head,
    ]);
    expect(host.history.find(host.history.branches.get(head)!)?.message).toBe(
      `fix(shop): OPS-1\n\nThis reverts commit ${bad}.\n`,
    );
    expect(
      host.exchanges.find(({ method, url }) => method === 'POST' && url.pathname.endsWith('/pulls'))
        ?.body,
    ).toMatchObject({ title: 'fix(shop): OPS-1' });
  },
);

it('a GitHub App makes a commit that GitHub signs, and renews its token', async () => {
  const { host, world, of } = await begin('GitHub');
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  host.app = new ModelApp(publicKey, () => world.clock.wallMs());
  const pem = privateKey.export({ type: 'pkcs1', format: 'pem' });
  world.list({ token: undefined, app: { id: 4711, privateKey: pem } });
  await world.release();
  await world.run(6);
  await world.run(3_600, 3_600);
  expect(world.source?.pullRequest).toEqual({
    state: 'Open',
    branch: expect.any(String),
    url: expect.any(String),
  });
  expect([host.app.tokens.size, host.exchanges.filter(({ status }) => status === 401)]).toEqual([
    2,
    [],
  ]);
  const commit = host.exchanges.find(({ url }) => url.pathname.endsWith('/git/commits'));
  expect(Object.keys(commit?.body ?? {}).sort()).toEqual(['message', 'parents', 'tree']);

  host.app.tokens.clear();
  const repository = (await of('shop'))!;
  await expect(repository.defaultBranch()).rejects.toThrow('401');
  await world.clock.advance(5_000);
  expect(await repository.defaultBranch()).toBe('main');
});

it('GitLab may be served under a path', async () => {
  const { host, world, of } = await begin('GitLab', '/git/lab');
  world.list({ api: host.entry.url.replace('shop/deploy', 'api/v4') });
  for (const url of [`${host.entry.url}.git`, 'git@127.0.0.1:shop/deploy.git'])
    expect(await (await of('shop', url))?.defaultBranch()).toBe('main');
  expect(await of('shop', 'http://127.0.0.1/shop/deploy')).toBeNull();
});

describe.each(['GitHub', 'GitLab'] as const)('on %s', (provider) => {
  // The imitations refuse a script that is not executable.
  it('a restored script is executable', async () => {
    const { host, world } = await begin(provider);
    await world.release(() => host.commit('Release', { ...BAD_FILES, 'apps/shop/check.sh': null }));
    await world.run(6);
    expect(await host.files(host.history.pulls[0]!.head)).toEqual(GOOD_FILES);
  });

  it('a large file is read once, and is no failure', async () => {
    const { host, of } = await begin(provider);
    const sha = await host.commit('Bundle', { bundle: 'x'.repeat(4.2e6) });
    const repository = (await of('shop'))!;
    const read = async () => [
      await repository.file(sha, 'bundle'),
      (await repository.commit(sha))?.files,
    ];
    expect(await read()).toEqual(['unreadable', null]);
    const { length } = host.requests;
    expect([await read(), host.requests.length]).toEqual([['unreadable', null], length]);
  });
});

describe('namespaces that share a repository', () => {
  it.each([
    [500, 'main'],
    [429, 'waits'],
  ])('after HTTP %i for one, the other %s', async (status, expected) => {
    const { host, world, refuse, of } = await begin('GitHub');
    world.list({ namespaces: ['shop', 'billing'] });
    refuse('GET ', status, {});
    await expect((await of('billing'))?.defaultBranch()).rejects.toThrow();
    host.intercept = () => false;
    expect(await (await of('shop'))?.defaultBranch().catch(() => 'waits')).toBe(expected);
  });

  it('cannot use up the rate limit for each other', async () => {
    const { host, world, of } = await begin('GitHub');
    world.list({ namespaces: ['*'] });
    host.intercept = (_, response) => {
      response.setHeader('x-ratelimit-remaining', 10 - host.requests.length);
      response.setHeader('x-ratelimit-reset', Math.ceil(world.clock.wallMs() / 1_000) + 600);
      return false;
    };
    const ask = async (namespace: string) => (await of(namespace))!.defaultBranch().catch(String);
    for (let count = 0; count < 10; count += 1) await ask('billing');
    expect([await ask('billing'), await ask('shop')]).toEqual([
      expect.stringContaining('namespace billing'),
      'main',
    ]);
    await world.clock.advance(700_000);
    host.requests.length = 0;
    expect([await ask('billing'), await ask('billing')]).toEqual(['main', 'main']);
  });

  it('but a single one has all of it', () => {
    const limit = new RateLimit(false);
    for (const left of ['2', '1'])
      limit.count('shop', new Headers({ 'ratelimit-remaining': left, 'ratelimit-reset': '9' }), 0);
    expect(() => limit.check('shop', 0)).not.toThrow();
  });

  it('keep what they have cached within their share, whatever another reads', () =>
    fc.assert(
      fc.property(fc.array(fc.nat(2_000), { maxLength: 30 }), async (sizes) => {
        const cache = new ObjectCache(1_000);
        const get = (namespace: string, key: string, value: string) =>
          cache.get(
            namespace,
            key,
            async () => value,
            () => true,
          );
        await get('shop', 'a', 'x'.repeat(400));
        for (const [index, size] of sizes.entries())
          await get('billing', `${index}`, 'y'.repeat(size));
        expect(await get('shop', 'a', 'read again')).toHaveLength(400);
      }),
      { numRuns: 30 },
    ));
});
