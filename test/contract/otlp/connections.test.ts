// SPDX-License-Identifier: Apache-2.0
/** Clients that take connections and pings for free, against those who only want to send. */
import { once } from 'node:events';
import { Agent, request } from 'node:http';
import { type ClientHttp2Session, connect as connectHttp2, constants } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { call, frame, GRPC_PATHS, open } from '../../fixtures/otlp/grpc-client.ts';
import { PROTOBUF } from '../../fixtures/otlp/http-client.ts';
import { type Rig, startRig } from '../../fixtures/otlp/receiver-rig.ts';
import { sampleBytes } from '../../fixtures/otlp/samples.ts';
import { waitFor } from '../../rig/control-plane/wait-for.ts';

const METRICS = GRPC_PATHS.metrics;
const OTHER = '127.0.0.2';
const body = () => sampleBytes('metrics', Date.now());

const opened: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of opened.splice(0).reverse()) await close();
});

const start = async (options: Parameters<typeof startRig>[0] = {}): Promise<Rig> => {
  const rig = await startRig({ ...options, limits: { drainTimeoutMs: 500, ...options.limits } });
  opened.push(() => rig.stop());
  return rig;
};

const session = async (rig: Rig, localAddress = '127.0.0.1'): Promise<ClientHttp2Session> => {
  const made = connectHttp2(`http://127.0.0.1:${rig.grpcPort}`, {
    createConnection: () => connect({ host: '127.0.0.1', port: rig.grpcPort, localAddress }),
  });
  opened.push(() => made.destroy());
  made.on('error', () => {});
  await once(made, 'remoteSettings');
  return made;
};

const post = (rig: Rig, localAddress: string): Promise<number | undefined> =>
  new Promise((resolve, reject) => {
    const agent = new Agent({ keepAlive: true });
    opened.push(() => agent.destroy());
    const outgoing = request(
      {
        host: '127.0.0.1',
        port: rig.httpPort,
        localAddress,
        agent,
        path: '/v1/metrics',
        method: 'POST',
        headers: PROTOBUF,
      },
      (incoming) => incoming.resume().on('end', () => resolve(incoming.statusCode)),
    );
    outgoing.on('error', reject);
    outgoing.end(body());
  });

describe('GrpcServer and connections that are not used', () => {
  it('ends the oldest idle one of the address with most when another address comes', async () => {
    const rig = await start({ limits: { connections: 3 } });
    const hoard = [await session(rig), await session(rig), await session(rig)];
    expect((await call(hoard[0]!, METRICS, frame(body()))).status).toBe(0);
    const other = await session(rig, OTHER);
    expect((await call(other, METRICS, frame(body()))).status).toBe(0);
    await waitFor('one was ended', () => hoard.some(({ closed }) => closed));
    expect(hoard.map(({ closed }) => closed)).toEqual([true, false, false]);
    expect((await call(hoard[1]!, METRICS, frame(body()))).status).toBe(0);
    await waitFor('it is gone', () => rig.counters().grpcSessions === 3);
  });

  it('refuses one more of an address that has them all, and counts it', async () => {
    const rig = await start({ limits: { connections: 2 } });
    const hoard = [await session(rig), await session(rig)];
    const third = await open(rig.grpcPort);
    opened.push(() => third.destroy());
    if (!third.closed) await once(third, 'close');
    expect(rig.counters()).toMatchObject({ droppedConnections: 1, grpcSessions: 2 });
    expect((await call(hoard[0]!, METRICS, frame(body()))).status).toBe(0);
  });
});

describe('HttpServer and connections that are not used', () => {
  const silent = async (rig: Rig): Promise<Socket> => {
    const socket = connect(rig.httpPort, '127.0.0.1');
    opened.push(() => socket.destroy());
    socket.on('error', () => {}).resume();
    await once(socket, 'connect');
    return socket;
  };

  it('ends the oldest idle one of the address with most when another address comes', async () => {
    const rig = await start({ limits: { connections: 3 } });
    const hoard = [await silent(rig), await silent(rig), await silent(rig)];
    await waitFor('all are taken', () => rig.counters().undecidedConnections === 3);
    expect(await post(rig, OTHER)).toBe(200);
    await waitFor('one was ended', () => hoard.some(({ destroyed }) => destroyed));
    expect(hoard.map(({ destroyed }) => destroyed)).toEqual([true, false, false]);
  });

  it('ends none on which a request is open', async () => {
    const answers: (() => void)[] = [];
    const rig = await start({
      limits: { connections: 2 },
      forward: () => new Promise((resolve) => answers.push(() => resolve({ kind: 'accepted' }))),
    });
    const running = [post(rig, '127.0.0.1'), post(rig, '127.0.0.1')];
    await waitFor('both wait', () => answers.length === 2);
    await expect(post(rig, OTHER)).rejects.toThrow();
    for (const answer of answers) answer();
    expect(await Promise.all(running)).toEqual([200, 200]);
    expect(rig.counters().droppedConnections).toBe(1);
  });
});

describe('GrpcServer and pings', () => {
  const ping = (client: ClientHttp2Session): Promise<void> =>
    new Promise((resolve) => {
      if (client.destroyed) resolve();
      else client.ping(() => resolve());
    });

  it('answers those of a keep-alive', async () => {
    const rig = await start();
    const client = await session(rig);
    for (let each = 0; each < 50; each += 1) await ping(client);
    expect((await call(client, METRICS, frame(body()))).status).toBe(0);
    expect(rig.counters().pingFloods).toBe(0);
  });

  it('sends a flood away with the reason that gRPC clients know', async () => {
    const rig = await start();
    const client = await session(rig);
    const goaway = once(client, 'goaway') as Promise<[number, number, Buffer]>;
    for (let each = 0; each < 500 && !client.destroyed; each += 1) {
      await ping(client).catch(() => undefined);
    }
    const [code, , data] = await goaway;
    expect(code).toBe(constants.NGHTTP2_ENHANCE_YOUR_CALM);
    expect(String(data)).toBe('too_many_pings');
    await waitFor('it is gone', () => rig.counters().grpcSessions === 0);
    expect(rig.counters().pingFloods).toBe(1);
    expect((await call(await session(rig), METRICS, frame(body()))).status).toBe(0);
  });
});
