// SPDX-License-Identifier: Apache-2.0
// A server that quotes the credentials of a request, in any encoding and cut anywhere, gets them into no text of any client.

import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { redact } from '../../src/base/domain/text/redact.ts';
import { createLog } from '../../src/base/instrumentation/log.ts';
import { systemClock } from '../../src/base/instrumentation/system-clock.ts';
import { Connection } from '../../src/control/gitops/hosts/connection.ts';
import { post } from '../../src/control/notifications/mail-room.ts';
import { authenticate, STATUS } from '../../src/control/quorum/adapters/etcd/calls.ts';
import { EtcdGateway } from '../../src/control/quorum/adapters/etcd/gateway.ts';
import { HttpApi } from '../../src/ingestion/prometheus/http-api.ts';
import { queryAt } from '../../src/ingestion/prometheus/query-api.ts';
import { createTransport } from '../../src/kubernetes/client/transport/transport.ts';
import { readConfig } from '../../src/operator/config.ts';
import { ofLength } from '../length.ts';
import { PATIENCE_MS } from '../patience.ts';
import {
  json,
  type ScriptedServer,
  startScriptedServer,
} from '../unit/kubernetes/client/scripted-server.ts';

let server: ScriptedServer;
let folder: string;
beforeAll(async () => {
  server = await startScriptedServer();
  folder = await mkdtemp(join(tmpdir(), 'homeostat-credentials-'));
});
afterAll(() => Promise.all([server.stop(), rm(folder, { recursive: true })]));

const base64 = (text: string) => Buffer.from(text).toString('base64');
const ENCODINGS: readonly ((secret: string) => string)[] = [
  (secret) => secret,
  encodeURIComponent,
  (secret) => encodeURIComponent(secret).replace(/%../g, (each) => each.toLowerCase()),
  (secret) => JSON.stringify(secret).slice(1, -1).replaceAll('/', '\\/'),
  base64,
  (secret) => base64(`Bearer ${secret}`).slice(12),
  (secret) => Buffer.from(`a:${secret}`).toString('base64url').slice(4),
  (secret) => encodeURIComponent(base64(secret)),
];

const secrets = fc.stringMatching(/^[A-Za-z0-9+/=&"_.-]{20,60}$/, { size: 'max' });
const quotes = fc.record({
  secret: secrets,
  encode: fc.constantFrom(...ENCODINGS),
  // Clients keep the first 200 characters.
  offset: fc.integer({ min: 0, max: 200 }),
  kept: fc.integer({ min: 12, max: 100 }),
});

const prometheus = async (files: Readonly<Record<string, string>>, headers = {}) => {
  const access = await mkdtemp(join(folder, 'access-'));
  for (const [name, text] of Object.entries(files)) await writeFile(join(access, name), text);
  const api = new HttpApi({ url: server.endpoint.server, access, headers });
  return queryAt(api, 'up', 0).finally(() => api.close());
};

const kubernetes = async (
  token: string,
  call: (transport: ReturnType<typeof createTransport>) => Promise<unknown>,
) => {
  const loadCredentials = async () => ({ tls: {}, headers: { authorization: `Bearer ${token}` } });
  const endpoint = { ...server.endpoint, loadCredentials };
  const transport = createTransport({ endpoint, clock: systemClock, userAgent: () => 'test' });
  return call(transport).finally(() => transport.close());
};

const firstEvent = (token: string) =>
  kubernetes(token, async (transport) => {
    for await (const event of await transport.watch({ path: '/api/v1/pods', query: {} }))
      return event;
    return null;
  });

const etcd = (call: Parameters<EtcdGateway['send']>[1]) => {
  const gateway = new EtcdGateway(undefined);
  const port = Number(new URL(server.endpoint.server).port);
  const at = { host: '127.0.0.1', port, serverName: '' };
  return gateway.send(at, call, AbortSignal.timeout(PATIENCE_MS)).finally(() => gateway.close());
};

const git = (token: string) =>
  new Connection({ base: server.endpoint.server, token, clock: systemClock }).find('/commit');

type Reply = (text: string) => readonly [status: number, body: unknown];
const plain: Reply = (text) => [403, text];
const status: Reply = (message) => [
  403,
  { kind: 'Status', message, details: { causes: [{ message }] } },
];
const ofEtcd: Reply = (text) => [400, { message: `etcdserver: ${text}` }];
const get = (token: string) =>
  kubernetes(token, (each) => each.request({ method: 'GET', path: '/api' }));

const CLIENTS: Readonly<Record<string, readonly [Reply, (secret: string) => Promise<unknown>]>> = {
  'Prometheus with a token': [plain, (token) => prometheus({ token })],
  'Prometheus with a password': [plain, (password) => prometheus({ username: 'me', password })],
  'Prometheus with a key as the user': [plain, (username) => prometheus({ username })],
  'Prometheus with a header': [plain, (key) => prometheus({}, { 'x-api-key': key })],
  'Prometheus, in a warning': [
    (text) => [200, { status: 'success', warnings: [text], data: { result: [] } }],
    (token) => prometheus({ token }),
  ],
  'a Git host': [plain, git],
  'a Git host, in a commit': [(message) => [200, { commit: { message } }], git],
  'a receiver of notifications': [
    plain,
    (key) =>
      post({
        url: `${server.endpoint.server}/${encodeURIComponent(key)}`,
        authorization: key,
        body: {},
      }),
  ],
  'etcd with a token': [ofEtcd, (token) => etcd({ ...STATUS, token })],
  'etcd with a password': [ofEtcd, (password) => etcd(authenticate('me', password))],
  Kubernetes: [status, get],
  'Kubernetes, with status 200': [(text) => [200, status(text)[1]], get],
  'Kubernetes, opening a watch': [status, firstEvent],
  'Kubernetes, inside a watch': [
    (text) => [200, { type: 'ERROR', object: status(text)[1] }],
    firstEvent,
  ],
  'Kubernetes, forwarding a port': [
    plain,
    (token) =>
      kubernetes(token, (each) =>
        each.forward({ path: '/portforward', port: 1, target: '/', deadlineMs: PATIENCE_MS }),
      ),
  ],
};

const textsIn = (value: unknown): readonly string[] =>
  typeof value === 'object' && value !== null
    ? Object.getOwnPropertyNames(value).flatMap((name) => textsIn(Reflect.get(value, name)))
    : [String(value)];

describe('a quoted credential', () => {
  it.each(Object.entries(CLIENTS))('is in no result or error of %s', (_, [reply, call]) =>
    fc.assert(
      fc.property(quotes, async ({ secret, encode, offset, kept }) => {
        const quoted = encode(secret).slice(0, kept);
        const [code, body] = reply(`${'!'.repeat(offset)} ${quoted} is refused`);
        server.answer = (__, response) => {
          response
            .writeHead(code)
            .end(typeof body === 'string' ? body : `${JSON.stringify(body)}\n`);
        };
        const before = server.requests.length;
        const shown = textsIn(await call(secret).catch((error: unknown) => error)).join('\n');
        expect(server.requests.length).toBeGreaterThan(before);
        for (let at = 0; at + 8 <= quoted.length; at += 1)
          expect(shown).not.toContain(quoted.slice(at, at + 8));
      }),
      { numRuns: ofLength(12, 300) },
    ),
  );

  it.each([
    ['--prometheus-url=https://me:hunter/2@prometheus'],
    ['--prometheus-url=me:hunter2@prometheus'],
    ['--alertmanager-url=https://alertmanager?key=hunter2'],
    ['--prometheus-tenant=Bearer hunter2'],
    ['https://me:hunter2@prometheus'],
  ])('is not in the error about %s', async (flag) => {
    const error = await (async () => readConfig([flag], {}))().catch((each: unknown) => each);
    expect(error).toMatchObject({ code: 'HOMEO_CONFIG_INVALID' });
    expect(textsIn(error).join()).not.toContain('hunter');
  });

  it('is not logged as part of a URL', () => {
    const { _stderr: stream } = console as unknown as { _stderr: NodeJS.WriteStream };
    const write = vi.spyOn(stream, 'write').mockReturnValue(true);
    createLog('info').warn('it failed', { error: 'cannot reach http://me:hunter2@proxy:3128' });
    const written = String(write.mock.calls);
    write.mockRestore();
    expect(written).toContain('http://REDACTED@proxy:3128');
  });
});

describe('the rest of an error', () => {
  it('stays readable', () => {
    expect(redact('tenant 1 exceeds 1000 series: pw', ['1', 'pw', ''])).toBe(
      'tenant REDACTED exceeds 1000 series: REDACTED',
    );
    const text = 'ssh://git@host/shop: the token has expired';
    expect(redact(text, ['made-up-token'])).toBe(text);
  });

  it('does not hint at a weak password of etcd', async () => {
    const message = 'etcdserver: authentication failed, invalid user ID or password';
    server.answer = (_, response) => json(response, { message }, 400);
    expect(await etcd(authenticate('me', 'password1'))).toEqual({
      kind: 'failed',
      reason: message,
    });
  });

  it('keeps a remark of Prometheus harmless, whatever the tenant is called', async () => {
    const body = { status: 'success', warnings: ['PromQL info: a remark'], data: { result: [] } };
    server.answer = (_, response) => json(response, body);
    expect(await prometheus({}, { 'x-scope-orgid': 'prom' })).toEqual([]);
  });
});
