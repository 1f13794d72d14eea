// SPDX-License-Identifier: Apache-2.0
/** Who sends: bearer tokens and client certificates, from the header to the windows of a pod. */
import { hash } from 'node:crypto';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { request } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { begin, call, finish, frame, GRPC_PATHS, open } from '../../fixtures/otlp/grpc-client.ts';
import { PROTOBUF, send, statusOf } from '../../fixtures/otlp/http-client.ts';
import { type MountedSecret, mountSecret } from '../../fixtures/otlp/mounted-secret.ts';
import { type Rig, startRig } from '../../fixtures/otlp/receiver-rig.ts';
import { sampleBytes } from '../../fixtures/otlp/samples.ts';
import { createPki, type Pki } from '../../rig/control-plane/pki.ts';
import { waitFor } from '../../rig/control-plane/wait-for.ts';

const METRICS = GRPC_PATHS.metrics;
const UNAUTHENTICATED = 16;
const SHOP = 'shop-token-0123456789';
const GATEWAY = 'gateway-token-0123456789';
const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
const body = () => sampleBytes('metrics', Date.now());

const opened: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of opened.splice(0).reverse()) await close();
});

const LIST = JSON.stringify({
  senders: [
    { name: 'shop', namespaces: ['shop'], tokenFile: 'shop.token' },
    { name: 'gateway', namespaces: '*', tokenSha256: hash('sha256', GATEWAY) },
  ],
});

type Options = Parameters<typeof startRig>[0];

const start = async (options: Options = {}): Promise<{ rig: Rig; secret: MountedSecret }> => {
  const secret = await mountSecret({ 'senders.yaml': LIST, 'shop.token': `${SHOP}\n` });
  opened.push(() => secret.remove());
  const rig = await startRig({
    // So that the claims of a sender for all namespaces are not narrowed.
    normaliser: { trustedNamespaces: ['shop'] },
    ...options,
    limits: { drainTimeoutMs: 500 },
    security: {
      ...options.security,
      sendersFile: secret.path('senders.yaml'),
      reloadIntervalMs: 10,
    },
  });
  opened.push(() => rig.stop());
  return { rig, secret };
};

const grpc = async (rig: Rig) => {
  const session = await open(rig.grpcPort);
  opened.push(() => session.destroy());
  return session;
};

describe('the receiver with a list of senders', () => {
  it('takes what a known token brings, over both transports', async () => {
    const { rig } = await start();
    const session = await grpc(rig);
    for (const token of [SHOP, GATEWAY]) {
      expect((await call(session, METRICS, frame(body()), bearer(token))).status).toBe(0);
      const headers = { ...PROTOBUF, authorization: `bearer ${token}` };
      expect((await send(rig.httpPort, { body: body(), headers })).status).toBe(200);
    }
    expect(rig.sink.batches).toHaveLength(4);
    expect(rig.sink.batches.map(({ gauges }) => gauges[0]?.claim.speaksFor)).toEqual([
      ['shop'],
      ['shop'],
      undefined,
      undefined,
    ]);
  });

  it.each([
    ['no token', {}],
    ['a wrong token', bearer('shop-token-0123456788')],
    ['the hash instead of the token', bearer(hash('sha256', GATEWAY))],
    ['an empty token', { authorization: 'Bearer ' }],
    ['another scheme', { authorization: `Basic ${SHOP}` }],
    ['two tokens', { authorization: `Bearer ${SHOP} ${SHOP}` }],
  ])('says UNAUTHENTICATED and 401 to %s, and applies nothing', async (_, headers) => {
    const { rig } = await start();
    const answer = await call(
      await grpc(rig),
      METRICS,
      frame(body()),
      headers as Record<string, string>,
    );
    expect(answer).toMatchObject({ status: UNAUTHENTICATED, isTrailersOnly: true, details: [] });
    const http = await send(rig.httpPort, { body: body(), headers: { ...PROTOBUF, ...headers } });
    expect(http.status).toBe(401);
    expect(http.headers['www-authenticate']).toBe('Bearer');
    expect(statusOf(http)).toMatchObject({ code: UNAUTHENTICATED });
    expect(rig.sink.batches).toHaveLength(0);
    expect(rig.counters()).toMatchObject({ refused: { unauthenticated: 2 }, bodyBytes: 0 });
  });

  it('answers before any of the body has come, and holds no memory for it', async () => {
    const { rig } = await start();
    const stream = begin(await grpc(rig), METRICS);
    expect((await finish(stream)).status).toBe(UNAUTHENTICATED);
    expect(rig.counters()).toMatchObject({ budgetBytes: 0, inFlight: 0 });
  });

  it('takes a new token and refuses the old one without a restart, on open connections too', async () => {
    const { rig, secret } = await start();
    const session = await grpc(rig);
    const status = async (token: string) =>
      (await call(session, METRICS, frame(body()), bearer(token))).status;
    const next = 'shop-token-the-next-one';
    await secret.replace({ 'senders.yaml': LIST, 'shop.token': `${SHOP}\n${next}\n` });
    await waitFor('both are in force', () => rig.counters().senders.files.loads === 2);
    expect([await status(SHOP), await status(next)]).toEqual([0, 0]);
    await secret.replace({ 'senders.yaml': LIST, 'shop.token': next });
    await waitFor('one is in force', () => rig.counters().senders.files.loads === 3);
    expect([await status(SHOP), await status(next)]).toEqual([UNAUTHENTICATED, 0]);
  });

  it('keeps the former list when the new one is broken, says so once, and counts it', async () => {
    const { rig, secret } = await start();
    const session = await grpc(rig);
    await secret.replace({ 'senders.yaml': LIST, 'shop.token': 'short' });
    await waitFor('it is noticed', () => rig.counters().senders.files.failures === 1);
    expect((await call(session, METRICS, frame(body()), bearer(SHOP))).status).toBe(0);
    expect(rig.counters().senders).toMatchObject({ known: 2, files: { isFailing: 1 } });
    expect(rig.notices).toHaveLength(1);
    expect(rig.notices[0]).toMatchObject({ level: 'error' });
    expect(rig.notices[0]?.message).not.toContain(': short');
  });

  it('does not start with a list that it cannot use', async () => {
    const secret = await mountSecret({ 'senders.yaml': 'senders: [{}]' });
    opened.push(() => secret.remove());
    const security = { sendersFile: secret.path('senders.yaml') };
    await expect(
      startRig({
        // So that the claims of a sender for all namespaces are not narrowed.
        normaliser: { trustedNamespaces: ['shop'] },
        security,
      }),
    ).rejects.toThrow('the list of OTLP senders: senders[0].name');
  });
});

describe('the receiver with client certificates and a list of senders', () => {
  let folder = '';
  let pki: Pki;
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'homeostat-senders-'));
    pki = await createPki(join(folder, 'pki'));
  });
  afterAll(() => rm(folder, { recursive: true, force: true }));

  it('knows a sender by common name, DNS name, URI and SPIFFE identity, and nobody else', async () => {
    const server = await pki.issue({
      name: 'server',
      commonName: 'x',
      addresses: ['localhost', '127.0.0.1'],
    });
    const tls = {
      certFile: server.certFile,
      keyFile: server.keyFile,
      clientCaFile: pki.cluster.certFile,
    };
    const { rig, secret } = await start({ security: { tls } });
    const certificate = (name: string, proof: object) => ({
      name,
      namespaces: [name],
      certificate: proof,
    });
    await secret.replace({
      'shop.token': SHOP,
      'senders.yaml': JSON.stringify({
        senders: [
          certificate('by-name', { commonName: 'agent' }),
          certificate('by-dns', { dnsName: 'agent.infra.svc' }),
          certificate('by-uri', { uri: 'spiffe://cluster.local/ns/infra/sa/agent' }),
          { name: 'shop', namespaces: ['shop'], tokenFile: 'shop.token' },
        ],
        spiffe: { trustDomain: 'cluster.local' },
      }),
    });
    await waitFor('it is in force', () => rig.counters().senders.files.loads === 2);
    const spiffe = (path: string) => ({ commonName: 'x', uris: [`spiffe://${path}`] });
    const cases: readonly [object, Record<string, string>, readonly string[] | number][] = [
      [{ commonName: 'agent' }, {}, ['by-name']],
      [{ commonName: 'x', addresses: ['agent.infra.svc'] }, {}, ['by-dns']],
      [spiffe('cluster.local/ns/infra/sa/agent'), {}, ['by-uri']],
      [spiffe('cluster.local/ns/bank/sa/vault'), {}, ['bank']],
      [spiffe('cluster.local/ns/bank/sa/vault'), bearer(SHOP), ['shop']],
      [spiffe('cluster.local/ns/bank/sa/vault'), bearer('a-wrong-token-0123'), UNAUTHENTICATED],
      [spiffe('other.domain/ns/bank/sa/vault'), {}, UNAUTHENTICATED],
      [spiffe('cluster.local/ns/bank'), {}, UNAUTHENTICATED],
      [{ commonName: 'stranger' }, {}, UNAUTHENTICATED],
    ];
    for (const [index, [request, headers, expected]] of cases.entries()) {
      const { certFile, keyFile } = await pki.issue({
        name: `c${index}`,
        commonName: 'x',
        ...request,
      });
      const session = connectHttp2(`https://localhost:${rig.grpcPort}`, {
        ca: await readFile(pki.cluster.certFile),
        cert: await readFile(certFile),
        key: await readFile(keyFile),
      });
      opened.push(() => session.destroy());
      rig.sink.batches.length = 0;
      const { status } = await call(session, METRICS, frame(body()), headers);
      if (typeof expected === 'number') expect([request, status]).toEqual([request, expected]);
      // The sample claims a pod of the namespace `shop`: what is not entitled to it has no identity.
      const isEntitled = Array.isArray(expected) && expected.includes('shop');
      if (Array.isArray(expected)) expect([request, status]).toEqual([request, 0]);
      expect(rig.sink.batches[0]?.gauges.length ?? 0).toBe(isEntitled ? 1 : 0);
    }
  });
});

describe('the receiver and a sender that keeps its requests open', () => {
  const RETRY = 14;

  it('makes room for another sender by giving up the oldest of them', async () => {
    const secret = await mountSecret({ 'senders.yaml': LIST, 'shop.token': SHOP });
    opened.push(() => secret.remove());
    const rig = await startRig({
      // So that the claims of a sender for all namespaces are not narrowed.
      normaliser: { trustedNamespaces: ['shop'] },
      limits: { requests: 8, drainTimeoutMs: 500 },
      security: { sendersFile: secret.path('senders.yaml') },
    });
    opened.push(() => rig.stop());
    const hoarder = await grpc(rig);
    const kept = Array.from({ length: 8 }, () => {
      const stream = begin(hoarder, METRICS, bearer(SHOP));
      stream.write(frame(body()).subarray(0, 10));
      return finish(stream).catch(() => null);
    });
    await waitFor('all slots are taken', () => rig.counters().inFlight === 8);
    const again = await call(hoarder, METRICS, frame(body()), bearer(SHOP));
    expect(again).toMatchObject({ status: RETRY, details: [{ type: 'RetryInfo' }] });
    const other = await call(await grpc(rig), METRICS, frame(body()), bearer(GATEWAY));
    expect(other.status).toBe(0);
    expect(await kept[0]).toMatchObject({ status: RETRY, details: [{ type: 'RetryInfo' }] });
    expect(rig.counters()).toMatchObject({ inFlight: 7, refused: { budget: 2 } });
  });

  it('does so for HTTP too, and tells the one that gave up to come back', async () => {
    const secret = await mountSecret({ 'senders.yaml': LIST, 'shop.token': SHOP });
    opened.push(() => secret.remove());
    const rig = await startRig({
      // So that the claims of a sender for all namespaces are not narrowed.
      normaliser: { trustedNamespaces: ['shop'] },
      limits: { requests: 4, drainTimeoutMs: 500 },
      security: { sendersFile: secret.path('senders.yaml') },
    });
    opened.push(() => rig.stop());
    const answers: (number | undefined)[] = [];
    for (let each = 0; each < 4; each += 1) {
      const headers = { ...PROTOBUF, ...bearer(SHOP), 'content-length': '1000' };
      const outgoing = request({
        host: '127.0.0.1',
        port: rig.httpPort,
        path: '/v1/metrics',
        method: 'POST',
        headers,
      });
      outgoing.on('error', () => {});
      outgoing.on('response', ({ statusCode }) => answers.push(statusCode));
      opened.push(() => outgoing.destroy());
      outgoing.write('x');
    }
    await waitFor('all slots are taken', () => rig.counters().inFlight === 4);
    const headers = { ...PROTOBUF, ...bearer(GATEWAY) };
    expect((await send(rig.httpPort, { body: body(), headers })).status).toBe(200);
    await waitFor('one was told', () => answers.length === 1);
    expect(answers).toEqual([429]);
  });
});
