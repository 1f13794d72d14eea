// SPDX-License-Identifier: Apache-2.0
/** Senders without a credential, over real connections. Each pod has a loopback address of its own. */
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { Agent } from 'node:http';
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2';
import { request } from 'node:https';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import { describe, expect, it, vi } from 'vitest';
import { sharedMonoMs } from '../../../src/ingestion/otlp/peers/peer-messages.ts';
import type { ExportJob } from '../../../src/ingestion/otlp/server/port-messages.ts';
import type { ReceiverSecurity } from '../../../src/ingestion/otlp/trust/receiver-security.ts';
import { call, frame, GRPC_PATHS } from '../../fixtures/otlp/grpc-client.ts';
import { PROTOBUF, send } from '../../fixtures/otlp/http-client.ts';
import { receiverSuite } from '../../fixtures/otlp/receiver-suite.ts';
import { DEADLINE } from '../../patience.ts';
import { createPki } from '../../rig/control-plane/pki.ts';

const { start, onEnd } = receiverSuite();
const [SHOP, COLLECTOR, NOBODY] = ['127.0.0.2', '127.0.0.3', '127.0.0.4'];
const [OK, UNAVAILABLE] = [0, 14];
/** Larger than what a socket reads ahead while it waits. */
const BODY = Buffer.alloc(300_000, 1);

const podAt = (address: string, namespace: string) => ({
  uid: `uid-${namespace}`,
  namespace,
  name: 'pod-1',
  serviceAccount: 'account',
  addresses: [address],
  createdAtMs: 0,
});

const setUp = async (security: ReceiverSecurity = {}) => {
  const jobs: ExportJob[] = [];
  const rig = await start({
    security: { trustedSenders: ['otel/account'], ...security },
    forward: async (job) => {
      jobs.push(job);
      return { kind: 'accepted' };
    },
  });
  const { senders } = rig.context;
  const prove = (namespace: string): void =>
    senders.update({ proof: { namespace, atMs: sharedMonoMs() } });
  const asked = new Set<string>();
  senders.onProofWanted = (namespace) => asked.add(namespace);
  senders.update({ isSynced: true, pods: [podAt(SHOP, 'shop'), podAt(COLLECTOR, 'otel')] });
  /** Proves the watch of a namespace once a connection waits for that. */
  const whileProving = async <Answer>(
    namespace: string,
    answer: Promise<Answer>,
  ): Promise<Answer> => {
    await vi.waitFor(() => expect(asked).toContain(namespace), DEADLINE);
    prove(namespace);
    return answer;
  };
  return { rig, jobs, senders, whileProving };
};

const sessionFrom = (
  localAddress: string,
  port: number,
  tls?: ConnectionOptions,
): ClientHttp2Session => {
  const to = { host: '127.0.0.1', port, localAddress };
  const session = connectHttp2('http://localhost', {
    createConnection: () =>
      tls ? connectTls({ ...to, ...tls, ALPNProtocols: ['h2'] }) : connect(to),
  });
  onEnd(() => session.destroy());
  return session.on('error', () => {});
};

const grpc = async (session: ClientHttp2Session): Promise<number> =>
  (await call(session, GRPC_PATHS.traces, frame(BODY))).status;

const agentFrom = (localAddress: string): Agent => {
  const agent = new Agent({ localAddress, keepAlive: true });
  onEnd(() => agent.destroy());
  return agent;
};

const said = (jobs: readonly ExportJob[]) =>
  jobs.map(({ speaksFor, sender }) => [speaksFor, sender?.kind]);

describe('a sender without a credential', () => {
  it.each(['grpc', 'http'])('is the pod that has its address: %s', async (transport) => {
    const { rig, jobs, whileProving } = await setUp();
    const from = async (address: string): Promise<boolean> =>
      transport === 'grpc'
        ? (await grpc(sessionFrom(address, rig.grpcPort))) === OK
        : (await send(rig.httpPort, { body: BODY, agent: agentFrom(address) })).status === 200;
    expect(await whileProving('shop', from(SHOP))).toBe(true);
    expect(await whileProving('otel', from(COLLECTOR))).toBe(true);
    expect(await from(NOBODY)).toBe(true);
    expect(said(jobs)).toEqual([
      [['shop'], 'pod'],
      ['*', 'pod'],
      [undefined, 'address'],
    ]);
    expect(jobs.every(({ body }) => BODY.equals(Buffer.from(body)))).toBe(true);
  });

  it('is sent away when its address changes hands, and is then the new pod', async () => {
    const { rig, jobs, senders, whileProving } = await setUp();
    const [session, agent] = [sessionFrom(SHOP, rig.grpcPort), agentFrom(SHOP)];
    const post = () => send(rig.httpPort, { body: Buffer.alloc(1), agent });
    await whileProving('shop', grpc(session));
    await post();
    senders.update({ gone: ['uid-shop'], pods: [podAt(SHOP, 'bank')] });
    const closed = once(session, 'close');
    expect(await grpc(session)).toBe(UNAVAILABLE);
    await closed;
    expect(await post()).toMatchObject({ status: 503, headers: { connection: 'close' } });
    await whileProving('bank', post());
    expect(jobs.map(({ speaksFor }) => speaksFor)).toEqual([['shop'], ['shop'], ['bank']]);
  });

  it('is known over TLS too, where a demanded client certificate decides instead', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'homeostat-addresses-'));
    onEnd(() => rm(folder, { recursive: true, force: true }));
    const pki = await createPki(join(folder, 'pki'));
    const { certFile, keyFile } = await pki.issue({
      name: 'server',
      commonName: 'homeostat',
      addresses: ['127.0.0.1'],
    });
    const client = await pki.issue({ name: 'client', commonName: 'collector' });
    const ca = await readFile(pki.cluster.certFile);
    const plain = await setUp({ tls: { certFile, keyFile } });
    await plain.whileProving('shop', grpc(sessionFrom(SHOP, plain.rig.grpcPort, { ca })));
    const [port, headers] = [plain.rig.httpPort, PROTOBUF];
    const post = request({
      host: '127.0.0.1',
      port,
      path: '/v1/logs',
      method: 'POST',
      headers,
      ca,
      localAddress: COLLECTOR,
      agent: false,
    });
    post.end(BODY);
    (await plain.whileProving('otel', once(post, 'response')))[0].resume();
    expect(BODY.equals(Buffer.from(plain.jobs[1]!.body))).toBe(true);
    const mutual = await setUp({ tls: { certFile, keyFile, clientCaFile: pki.cluster.certFile } });
    const [cert, key] = [await readFile(client.certFile), await readFile(client.keyFile)];
    await grpc(sessionFrom(SHOP, mutual.rig.grpcPort, { ca, cert, key }));
    expect(said([...plain.jobs, ...mutual.jobs])).toEqual([
      [['shop'], 'pod'],
      ['*', 'pod'],
      ['*', 'credential'],
    ]);
  });
});
