// SPDX-License-Identifier: Apache-2.0
/** Pods that show the token of their ServiceAccount, over real sockets. */
import { afterEach, describe, expect, it } from 'vitest';
import { startReceiverThread } from '../../../src/ingestion/otlp/server/receiver-handle.ts';
import { call, frame, GRPC_PATHS, open } from '../../fixtures/otlp/grpc-client.ts';
import { PROTOBUF, send, statusOf } from '../../fixtures/otlp/http-client.ts';
import { mountSecret } from '../../fixtures/otlp/mounted-secret.ts';
import { type Rig, startRig } from '../../fixtures/otlp/receiver-rig.ts';
import { sampleBytes } from '../../fixtures/otlp/samples.ts';
import { createSigner, podClaims, publish } from '../../fixtures/otlp/token-issuer.ts';
import { waitFor } from '../../rig/control-plane/wait-for.ts';

const METRICS = GRPC_PATHS.metrics;
const UNAVAILABLE = 14;
const UNAUTHENTICATED = 16;
const LISTED = 'listed-token-0123456789';
const LIST = `
serviceAccounts: { audience: homeostat, namespaces: [shop, bank] }
senders:
  - { name: node-collector, namespaces: "*", serviceAccount: telemetry/node-collector }
  - { name: outside, namespaces: [shop], tokenFile: token }
`;
const signer = createSigner('RS256');

const opened: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of opened.splice(0).reverse()) await close();
});

const body = () => sampleBytes('metrics', Date.now());
const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
const tokenOf = (namespace: string, name: string, change: object = {}): string =>
  signer.sign({ ...podClaims(Date.now(), { namespace, name }), ...change });

const mountList = async (list = LIST) => {
  const secret = await mountSecret({ 'senders.yaml': list, token: LISTED });
  opened.push(() => secret.remove());
  return secret;
};

const start = async (list = LIST) => {
  const secret = await mountList(list);
  const security = { sendersFile: secret.path('senders.yaml'), reloadIntervalMs: 10 };
  const rig = await startRig({
    // So that the claims of a sender for all namespaces are not narrowed.
    normaliser: { trustedNamespaces: ['shop'] },
    limits: { drainTimeoutMs: 500 },
    security,
  });
  opened.push(() => rig.stop());
  const session = await open(rig.grpcPort);
  opened.push(() => session.destroy());
  const grpc = (token: string) => call(session, METRICS, frame(body()), bearer(token));
  const http = (token: string) =>
    send(rig.httpPort, { body: body(), headers: { ...PROTOBUF, ...bearer(token) } });
  return { rig, secret, grpc, http };
};

const publishIn = (rig: Rig): void =>
  rig.context.issuerKeys.take(publish([signer], Date.now() + 120_000));

describe('the receiver with ServiceAccounts', () => {
  it('lets each speak for its namespace, and one on the list for what the list says', async () => {
    const { rig, grpc, http } = await start();
    publishIn(rig);
    const senders = [
      ['shop', 'web'],
      ['telemetry', 'node-collector'],
    ] as const;
    for (const [namespace, name] of senders) {
      expect((await grpc(tokenOf(namespace, name))).status).toBe(0);
      expect((await http(tokenOf(namespace, name))).status).toBe(200);
    }
    expect((await grpc(LISTED)).status).toBe(0);
    const claims = rig.sink.batches.map(({ gauges }) => gauges[0]?.claim.speaksFor);
    expect(claims).toEqual([['shop'], ['shop'], undefined, undefined, ['shop']]);
  });

  it('takes the identity from what speaks of a pod of another namespace', async () => {
    const { rig, grpc } = await start();
    publishIn(rig);
    expect((await grpc(tokenOf('bank', 'vault'))).status).toBe(0);
    expect(rig.sink.batches.flatMap(({ gauges }) => gauges)).toEqual([]);
  });

  it.each([
    ['of another audience', () => tokenOf('shop', 'web', { aud: ['other'] })],
    ['that has ended', () => tokenOf('shop', 'web', { exp: Date.now() / 1_000 - 120 })],
    ['of a namespace where only those on the list may send', () => tokenOf('telemetry', 'other')],
    [
      'of another cluster',
      () => createSigner('RS256').sign(podClaims(Date.now(), { namespace: 'shop', name: 'web' })),
    ],
  ])('says UNAUTHENTICATED and 401 to a token %s, and applies nothing', async (_, make) => {
    const { rig, grpc, http } = await start();
    publishIn(rig);
    const token = make();
    expect(await grpc(token)).toMatchObject({ status: UNAUTHENTICATED, isTrailersOnly: true });
    expect((await http(token)).status).toBe(401);
    expect(rig.sink.batches).toHaveLength(0);
    expect(rig.counters()).toMatchObject({ refused: { unauthenticated: 2 }, bodyBytes: 0 });
  });

  it('says when to come again while there are no keys, and 401 to what needs none', async () => {
    const { rig, grpc, http } = await start();
    const token = tokenOf('shop', 'web');
    expect(await grpc(token)).toMatchObject({
      status: UNAVAILABLE,
      details: [{ type: 'RetryInfo' }],
    });
    const answer = await http(token);
    expect([answer.status, answer.headers['retry-after']]).toEqual([503, '5']);
    expect(statusOf(answer)).toMatchObject({ code: UNAVAILABLE });
    expect((await http('no-token-at-all-0123')).status).toBe(401);
    expect((await http(LISTED)).status).toBe(200);
    rig.context.issuerKeys.take(null);
    publishIn(rig);
    expect((await http(token)).status).toBe(200);
    expect(rig.counters().senders.keys).toEqual({ known: 1, loads: 1, failures: 1, isFailing: 0 });
  });

  it('understands no such token unless the list says so, and does so without a restart', async () => {
    const off = 'senders: [{ name: outside, namespaces: [shop], tokenFile: token }]';
    const { rig, secret, http } = await start(off);
    publishIn(rig);
    const token = tokenOf('shop', 'web');
    expect((await http(token)).status).toBe(401);
    await secret.replace({ 'senders.yaml': LIST, token: LISTED });
    await waitFor('it is on', () => rig.counters().senders.files.loads === 2);
    expect((await http(token)).status).toBe(200);
    await secret.replace({ 'senders.yaml': off, token: LISTED });
    await waitFor('it is off', () => rig.counters().senders.files.loads === 3);
    expect((await http(token)).status).toBe(401);
  });
});

describe('the receiver thread with ServiceAccounts', () => {
  it('asks the main thread for keys, and checks tokens with them', async () => {
    const secret = await mountList();
    let wanted = 0;
    const handle = await startReceiverThread(
      {
        grpc: { host: '127.0.0.1', port: 0, setting: 'grpc' },
        http: { host: '127.0.0.1', port: 0, setting: 'http' },
        limits: { drainTimeoutMs: 500 },
        security: { sendersFile: secret.path('senders.yaml') },
      },
      undefined,
      undefined,
      () => {
        wanted += 1;
      },
    );
    opened.push(() => handle.stop());
    await waitFor('keys are wanted', () => wanted === 1);
    const status = async (token: string): Promise<unknown> =>
      statusOf(
        await send(handle.httpPort, { body: body(), headers: { ...PROTOBUF, ...bearer(token) } }),
      );
    const message = expect.stringContaining('not been loaded yet') as string;
    expect(await status(tokenOf('shop', 'web'))).toMatchObject({ code: UNAVAILABLE, message });
    handle.setIssuerKeys(publish([signer], Date.now() + 120_000));
    await waitFor('they are there', async () => (await handle.counters()).senders.keys.known === 1);
    // Nobody analyses here: what passes the gate is told so, what does not is refused before.
    expect(await status(tokenOf('shop', 'web'))).toMatchObject({ code: UNAVAILABLE });
    expect(await status(tokenOf('shop', 'web'))).not.toMatchObject({ message });
    expect(await status(tokenOf('shop', 'web', { aud: 'x' }))).toMatchObject({
      code: UNAUTHENTICATED,
    });
  });
});
