// SPDX-License-Identifier: Apache-2.0
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { afterAll, beforeEach, expect, it } from 'vitest';
import { KEY_HEADER } from '../../../src/console/model/protocol.ts';
import { type Backend, startConsole } from '../../../src/console/server.ts';
import { fixedReader, SETTINGS } from '../../fixtures/console/fixed-reader.ts';

const calls: unknown[] = [];
let revision = 0;
const record = async (body: unknown) => {
  calls.push(body);
  return { outcome: 'done', message: '', command: null } as const;
};
const backend: Backend = {
  settings: SETTINGS,
  reader: () => {
    calls.push('read');
    return fixedReader([]);
  },
  writers: { decide: record, pause: record, resume: record },
  revision: () => revision,
};
const assets = new Map([['/', { contentType: 'text/html', body: 'page' }]]);
const server = await startConsole(backend, assets, 0);
const { port, hash, origin } = new URL(server.url);
const KEY = hash.slice('#key='.length);
afterAll(() => server.close());
beforeEach(() => void calls.splice(0));

interface Sent {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string | undefined>>;
  readonly body?: string;
}

const open = async (path: string, { method = 'GET', headers, body }: Sent = {}) => {
  const all = { [KEY_HEADER]: KEY, 'content-type': 'application/json', ...headers };
  const defined = Object.fromEntries(
    Object.entries(all).filter(([, value]) => value !== undefined),
  );
  const sent = request({ host: '127.0.0.1', port, path, method, headers: defined, agent: false });
  return ((await once(sent.end(body), 'response')) as [IncomingMessage])[0];
};

const send = async (path: string, sent?: Sent) => (await open(path, sent)).resume();

const PAUSE = { method: 'POST', body: '{"target":{"scope":"everything"}}' };

it('serves its own page, views and writes', async () => {
  const headers = { origin, 'sec-fetch-site': 'same-origin' };
  expect((await send('/api/overview', { headers })).statusCode).toBe(200);
  expect((await send('/api/pause', { ...PAUSE, headers })).statusCode).toBe(200);
  expect(calls).toEqual(['read', { target: { scope: 'everything' } }]);
  const page = await send('/', { headers: { [KEY_HEADER]: undefined, host: `localhost:${port}` } });
  expect(page.statusCode).toBe(200);
  expect(page.headers['content-security-policy']).toMatch(
    /^default-src 'none';.*frame-ancestors 'none'/,
  );
  expect(page.headers['content-security-policy']).not.toContain('unsafe');
});

it.each([
  ['no key', { [KEY_HEADER]: undefined }, 401],
  ['a wrong key', { [KEY_HEADER]: '0'.repeat(KEY.length) }, 401],
  ['a part of the key', { [KEY_HEADER]: KEY.slice(0, 8) }, 401],
  ['the Host of a rebound name', { host: `rebound.example:${port}` }, 403],
  ['the Host of another port', { host: '127.0.0.1:1' }, 403],
  ['a foreign Origin', { origin: 'https://other.example' }, 403],
  ['the Origin of another port', { origin: 'http://127.0.0.1:1' }, 403],
  ['an opaque Origin', { origin: 'null' }, 403],
  ['a cross-site fetch', { 'sec-fetch-site': 'cross-site' }, 403],
  ['a same-site fetch', { 'sec-fetch-site': 'same-site' }, 403],
])('refuses %s on every route', async (_, headers, status) => {
  for (const [path, sent] of [
    ['/api/overview', {}],
    ['/api/updates', {}],
    ['/api/pause', PAUSE],
  ] as const) {
    const response = await send(path, { ...sent, headers });
    expect(response.statusCode, path).toBe(status);
    expect(response.headers).not.toHaveProperty('access-control-allow-origin');
  }
  expect(calls).toEqual([]);
});

it.each<readonly [string, string, Sent, number]>([
  ['the page under another Host', '/', { headers: { host: 'rebound.example' } }, 403],
  [
    'a form',
    '/api/pause',
    { ...PAUSE, headers: { 'content-type': 'application/x-www-form-urlencoded' } },
    415,
  ],
  [
    'JSON as plain text',
    '/api/pause',
    { ...PAUSE, headers: { 'content-type': 'text/plain' } },
    415,
  ],
  ['a write by GET', '/api/pause', {}, 405],
  ['a preflight', '/api/pause', { method: 'OPTIONS' }, 405],
  ['broken JSON', '/api/pause', { ...PAUSE, body: '{' }, 400],
  ['a large body', '/api/pause', { ...PAUSE, body: PAUSE.body.padEnd(20_000) }, 413],
  [
    'a path as a name',
    '/api/pause',
    { ...PAUSE, body: '{"target":{"scope":"namespace","name":"a/../b"}}' },
    400,
  ],
  [
    'a decision that names no request',
    '/api/decide',
    { ...PAUSE, body: '{"decision":"Approve"}' },
    400,
  ],
  ['a path of the API server', '/api/v1/secrets', {}, 404],
  ['an inherited name', '/api/constructor', {}, 404],
  ['a file', '/../package.json', {}, 404],
])('refuses %s', async (_, path, sent, status) => {
  expect((await send(path, sent)).statusCode).toBe(status);
  expect(calls).toEqual([]);
});

it('refuses a view with invalid parameters', async () => {
  expect((await send('/api/workload?namespace=shop&kind=Deployment&name=a/b')).statusCode).toBe(
    400,
  );
  expect((await send('/api/overview?at=soon')).statusCode).toBe(400);
});

it('streams a line when an object changes', async () => {
  const causes: string[] = [];
  for await (const chunk of await open('/api/updates')) {
    causes.push(JSON.parse(String(chunk).split('\n')[0] ?? '').cause);
    if (causes.length === 2) break;
    revision += 1;
  }
  expect(causes).toEqual(['connected', 'objects']);
});

it('has a new key for each run', async () => {
  const other = await startConsole(backend, assets, 0);
  await other.close();
  expect(other.url).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/#key=[0-9a-f]{48}$/);
  expect(other.url).not.toContain(KEY);
});
