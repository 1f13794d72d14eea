// SPDX-License-Identifier: Apache-2.0
// The channel between replicas: who gets in, and what happens when the other end is slow, silent, gone,
// or talks nonsense.
import { connect as connectHttp2, createSecureServer, type ServerHttp2Stream } from 'node:http2';
import { connect as connectTcp } from 'node:net';
import { type ConnectionOptions, connect as connectTls, type TLSSocket } from 'node:tls';
import { afterEach, describe, expect, it, vi } from 'vitest';
import {
  createPeerKeys,
  fingerprintOf,
  presharedKey,
} from '../../../src/ingestion/otlp/peers/peer-keys.ts';
import type { PeerEndpoint } from '../../../src/ingestion/otlp/peers/peer-messages.ts';
import { CHANNEL } from '../../../src/ingestion/otlp/peers/peer-wire.ts';
import type { ReceiverAnswer } from '../../../src/ingestion/otlp/server/port-messages.ts';
import { DEADLINE } from '../../patience.ts';
import { behind, leading, Replica, type ReplicaOptions, send, Wire } from './replicas.ts';

const QUICK = { backoffMs: 10, maxBackoffMs: 50, pingMs: 50, pongMs: 300, readyMs: 300 };

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

const start = async (options: ReplicaOptions = {}): Promise<Replica> => {
  const replica = await Replica.start({ times: QUICK, ...options });
  closers.push(() => replica.stop());
  return replica;
};

const wireTo = async (target: PeerEndpoint) => {
  const wire = await Wire.to(target);
  closers.push(() => wire.close());
  return { wire, endpoint: { ...target, port: wire.port } };
};

const connected = (replica: Replica) =>
  vi.waitFor(() => expect(replica.counters.connected).toBe(1), DEADLINE);

const idle = (replica: Replica) =>
  vi.waitFor(() => {
    expect(replica.counters.waitingCopies).toBe(0);
    expect(replica.receiver.counters()).toMatchObject({ inFlight: 0, budgetBytes: 0 });
  }, DEADLINE);

/** Tries to get a connection; resolves with whether it became secure. */
const isLetIn = (port: number, options: ConnectionOptions): Promise<boolean> =>
  new Promise((resolve) => {
    const socket: TLSSocket = connectTls({
      host: '127.0.0.1',
      port,
      ALPNProtocols: ['h2'],
      checkServerIdentity: () => undefined,
      rejectUnauthorized: false,
      ...options,
    });
    socket.on('secureConnect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.on('error', () => resolve(false));
    socket.on('close', () => resolve(false));
  });

const channel = { ...CHANNEL, ALPNProtocols: [...CHANNEL.ALPNProtocols] };

describe('the port for peers', () => {
  it('lets in who has the key of the pair, and nobody else', async () => {
    const replica = await start();
    const peer = createPeerKeys();
    const stranger = createPeerKeys();
    const endpoint = { identity: 'peer', host: '127.0.0.1', port: 1, key: peer.publicKey };
    const { port, key } = replica.endpoint;
    const as = (name: string, psk: Buffer) => ({
      ...channel,
      pskCallback: () => ({ psk, identity: fingerprintOf(name) }),
    });
    const right = presharedKey(peer, key) as Buffer;
    const wrong = presharedKey(stranger, key) as Buffer;
    // Before the peer is known even the right key opens nothing.
    expect(await isLetIn(port, as(peer.publicKey, right))).toBe(false);
    replica.see(leading, endpoint);
    expect(await isLetIn(port, as(peer.publicKey, right))).toBe(true);
    expect(await isLetIn(port, as(peer.publicKey, wrong))).toBe(false);
    expect(await isLetIn(port, as(stranger.publicKey, wrong))).toBe(false);
    expect(await isLetIn(port, as(peer.publicKey, Buffer.alloc(32)))).toBe(false);
    // Without a key of a pair there is no suite that both sides know.
    expect(await isLetIn(port, {})).toBe(false);
    expect(await isLetIn(port, { ciphers: 'ALL@SECLEVEL=0', minVersion: 'TLSv1.2' })).toBe(false);
    replica.see(leading);
    expect(await isLetIn(port, as(peer.publicKey, right))).toBe(false);
    expect(replica.counters.failedHandshakes).toBeGreaterThanOrEqual(5);
    expect(replica.jobs).toEqual([]);
  });

  it('cuts whoever is no peer any more', async () => {
    const leader = await start();
    const other = await start();
    leader.see(leading, other.endpoint);
    other.see(behind(leader.endpoint), leader.endpoint);
    await connected(other);
    // Its own side stays as it was: only the leader has heard that this one is gone.
    leader.see(leading);
    expect((await send(other, 'one')).status).toBe(503);
    expect(leader.jobs).toEqual([]);
  });

  it('survives what is no TLS, and serves on', async () => {
    const leader = await start();
    const standby = await start();
    for (const bytes of [
      'GET / HTTP/1.1\r\n\r\n',
      '\u0016\u0003\u0001'.padEnd(300, '\u0000'),
      'x',
    ]) {
      await new Promise<void>((resolve) => {
        const socket = connectTcp(leader.endpoint.port, '127.0.0.1');
        socket.on('error', () => {});
        socket.on('close', () => resolve());
        socket.resume();
        socket.end(bytes, 'latin1');
      });
    }
    leader.see(leading, standby.endpoint);
    standby.see(behind(leader.endpoint), leader.endpoint);
    await connected(standby);
    expect((await send(standby, 'one')).status).toBe(200);
  });

  it('refuses requests of a peer that do not say everything, and goes on', async () => {
    const replica = await start();
    const peer = createPeerKeys();
    replica.see(leading, { identity: 'p', host: '127.0.0.1', port: 1, key: peer.publicKey });
    const psk = presharedKey(peer, replica.endpoint.key) as Buffer;
    const open = () => {
      const session = connectHttp2('https://peer', {
        createConnection: () =>
          connectTls({
            ...channel,
            host: '127.0.0.1',
            port: replica.endpoint.port,
            pskCallback: () => ({ psk, identity: fingerprintOf(peer.publicKey) }),
            checkServerIdentity: () => undefined,
          }),
      });
      closers.push(() => session.destroy());
      session.on('error', () => {});
      return session;
    };
    let session = open();
    const whole = {
      ':method': 'POST',
      ':path': '/traces',
      'content-type': 'json',
      'content-encoding': '',
      'content-length': '3',
      'homeostat-forwarded': 'relay',
      'homeostat-speaks-for': '*',
    };
    const ask = (headers: Record<string, string>, body: string, ends = true): Promise<string> =>
      new Promise((resolve) => {
        const stream = session.request(headers);
        let text = '';
        stream.setEncoding('utf8').on('data', (chunk: string) => {
          text += chunk;
        });
        stream.on('error', () => {});
        stream.on('close', () => resolve(text));
        stream.write(body);
        if (ends) stream.end();
      });
    const { 'homeostat-speaks-for': _, ...mute } = whole;
    expect(await ask(mute, 'one')).toBe('');
    expect(await ask({ ...whole, ':path': '/profiles' }, 'one')).toBe('');
    expect(await ask(whole, 'on'), 'less than declared').toBe('');
    const huge = await ask({ ...whole, 'content-length': String(2 ** 40) }, 'one', false);
    expect(JSON.parse(huge)).toMatchObject({ kind: 'tooLarge' });
    expect(await ask(whole, 'three'), 'more than declared').toBe('');
    session = open();
    expect(replica.jobs).toEqual([]);
    expect(JSON.parse(await ask(whole, 'one'))).toEqual({ kind: 'accepted' });
    expect(replica.taken).toEqual(['one']);
    await idle(replica);
  });
});

describe('a leader', () => {
  const apart = async (options: ReplicaOptions = {}) => {
    const leader = await start();
    const standby = await start(options);
    const { wire, endpoint } = await wireTo(leader.endpoint);
    leader.see(leading, standby.endpoint);
    standby.see(behind(endpoint), endpoint);
    await connected(standby);
    return { leader, standby, wire };
  };

  it('that stands still keeps senders of the standby waiting for a moment, and acknowledges nothing', async () => {
    const { leader, standby, wire } = await apart();
    wire.silence();
    const told = await Promise.all([send(standby, 'one'), send(standby, 'two')]);
    expect(told.map(({ status }) => status)).toEqual([503, 503]);
    expect([...leader.taken, ...standby.taken]).toEqual([]);
    wire.speak();
    await connected(standby);
    expect((await send(standby, 'three')).status).toBe(200);
    await idle(standby);
  });

  it('that is cut off after it took a request in: the sender comes again, nothing is lost', async () => {
    const { leader, standby, wire } = await apart();
    leader.answer = () => {
      wire.cut();
      return { kind: 'accepted' };
    };
    expect((await send(standby, 'one')).status).toBe(503);
    // Applied, and not known to be: coming again makes it twice, which identical samples do not show.
    expect(leader.taken).toEqual(['one']);
    expect(standby.taken).toEqual([]);
    leader.answer = () => ({ kind: 'accepted' });
    await connected(standby);
    expect((await send(standby, 'one')).status).toBe(200);
    await vi.waitFor(() => expect(standby.taken).toEqual(['one']), DEADLINE);
    await idle(standby);
  });

  it('that has no room says so, and the sender is told when to come again', async () => {
    const limits = { bodyBytes: 1_000, budgetBytes: 1_000 };
    const leader = await start({ limits });
    const standby = await start({ limits });
    leader.see(leading, standby.endpoint);
    standby.see(behind(leader.endpoint), leader.endpoint);
    await connected(standby);
    const gate = Promise.withResolvers<ReceiverAnswer>();
    leader.answer = () => gate.promise;
    const first = send(leader, 'a'.repeat(900));
    await vi.waitFor(() => expect(leader.jobs).toHaveLength(1), DEADLINE);
    expect(await send(standby, 'b'.repeat(900))).toMatchObject({ status: 429, retryAfter: '1' });
    gate.resolve({ kind: 'accepted' });
    expect((await first).status).toBe(200);
    await idle(leader);
    await idle(standby);
  });

  it.each<[string, (stream: ServerHttp2Stream) => void]>([
    [
      'nonsense',
      (stream) => {
        stream.respond({ ':status': 200 });
        stream.end('{"kind":"yes"}');
      },
    ],
    [
      'an acknowledgement before it has read anything',
      (stream) => {
        stream.respond({ ':status': 200 });
        stream.end('{"kind":"accepted"}');
        stream.close(0);
      },
    ],
    [
      'an endless answer',
      (stream) => {
        stream.respond({ ':status': 200 });
        stream.end(' '.repeat(2 ** 20));
      },
    ],
    ['a reset', (stream) => stream.close(8)],
    ['nothing, and hangs up', (stream) => stream.session?.destroy()],
  ])('that answers %s is not believed', async (_, behave) => {
    const standby = await start();
    const keys = createPeerKeys();
    const psk = presharedKey(keys, standby.endpoint.key);
    const server = createSecureServer({ ...channel, pskCallback: () => psk });
    server.on('stream', (stream: ServerHttp2Stream) => {
      stream.on('error', () => {});
      behave(stream);
    });
    server.on('session', (session) => session.on('error', () => {}));
    server.on('sessionError', () => {});
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    closers.push(() => server.close());
    const { port } = server.address() as { port: number };
    const endpoint = { identity: 'odd', host: '127.0.0.1', port, key: keys.publicKey };
    standby.see(behind(endpoint), endpoint);
    closers.push(() => standby.see(leading));
    await connected(standby);
    // Larger than what the windows hold, so that it cannot all have left before an early answer.
    expect((await send(standby, 'x'.repeat(20 * 2 ** 20))).status).toBe(503);
    expect(standby.jobs).toEqual([]);
    await idle(standby);
  });

  it('is not asked by who has another key for it', async () => {
    const leader = await start();
    const standby = await start();
    const outdated = { ...leader.endpoint, key: createPeerKeys().publicKey };
    leader.see(leading, standby.endpoint);
    standby.see(behind(outdated), outdated);
    expect((await send(standby, 'one')).status).toBe(503);
    expect(leader.jobs).toEqual([]);
    // The annotation has come: the leader was started again.
    standby.see(behind(leader.endpoint), leader.endpoint);
    expect((await send(standby, 'one')).status).toBe(200);
  });
});

describe('a standby', () => {
  it('that takes nothing costs the leader a bounded part of its budget, and what is dropped is counted', async () => {
    const limits = { bodyBytes: 10_000, budgetBytes: 40_000 };
    const leader = await start({ limits });
    const standby = await start({ limits });
    leader.see(leading, standby.endpoint);
    standby.see(behind(leader.endpoint), leader.endpoint);
    await connected(leader);
    const gate = Promise.withResolvers<ReceiverAnswer>();
    standby.answer = () => gate.promise;
    for (let i = 0; i < 30; i += 1) {
      expect((await send(leader, `${i} `.padEnd(1_000, 'x'))).status).toBe(200);
      expect(leader.counters.waitingBytes).toBeLessThanOrEqual(10_000);
    }
    const { copiesDropped, waitingCopies, copied, lagMs } = leader.counters;
    expect(copiesDropped.queue).toBe(30 - waitingCopies);
    expect(waitingCopies).toBe(10);
    expect(copied).toBe(10);
    expect(lagMs).toBeGreaterThanOrEqual(0);
    gate.resolve({ kind: 'accepted' });
    await idle(leader);
    expect(leader.counters.copiesAcknowledged).toBe(10);
    expect(standby.taken).toHaveLength(10);
  });

  it('that is gone costs the leader nothing', async () => {
    const leader = await start();
    const standby = await start();
    leader.see(leading, standby.endpoint);
    standby.see(behind(leader.endpoint), leader.endpoint);
    await connected(leader);
    await standby.stop();
    await vi.waitFor(() => expect(leader.counters.connected).toBe(0), DEADLINE);
    expect((await send(leader, 'one')).status).toBe(200);
    expect(leader.counters.copiesDropped.unreachable).toBe(1);
    await idle(leader);
  });

  it('that is cut off while a copy is under way: the copy is counted as lost', async () => {
    const leader = await start();
    const standby = await start();
    const { wire, endpoint } = await wireTo(standby.endpoint);
    leader.see(leading, endpoint);
    standby.see(behind(leader.endpoint), leader.endpoint);
    await connected(leader);
    standby.answer = () => {
      wire.cut();
      return { kind: 'accepted' };
    };
    expect((await send(leader, 'one')).status).toBe(200);
    await vi.waitFor(() => expect(leader.counters.copiesDropped.lost).toBe(1), DEADLINE);
    await idle(leader);
  });

  it('gets what waits before the leader has stopped', async () => {
    const leader = await Replica.start({ times: QUICK });
    const standby = await start();
    leader.see(leading, standby.endpoint);
    standby.see(behind(leader.endpoint), leader.endpoint);
    await connected(leader);
    const gate = Promise.withResolvers<ReceiverAnswer>();
    standby.answer = () => gate.promise;
    expect((await send(leader, 'one')).status).toBe(200);
    const stopped = leader.stop();
    gate.resolve({ kind: 'accepted' });
    await stopped;
    expect(standby.taken).toEqual(['one']);
  });
});

describe('senders that begin requests and never end them', () => {
  it('do not keep the replicas from each other', async () => {
    const limits = { bodyBytes: 4_000, budgetBytes: 8_000, requests: 6 };
    const leader = await start({ limits });
    const standby = await start({ limits });
    leader.see(leading, standby.endpoint);
    standby.see(behind(leader.endpoint), leader.endpoint);
    await connected(standby);
    const open = Array.from({ length: 6 }, () => {
      const socket = connectTcp(leader.receiver.httpPort, '127.0.0.1');
      closers.push(() => socket.destroy());
      socket.on('error', () => {});
      socket.write(
        'POST /v1/traces HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 1000\r\n\r\n{',
      );
      return socket;
    });
    await vi.waitFor(() => expect(leader.receiver.counters().inFlight).toBe(6), DEADLINE);
    expect((await send(standby, 'one')).status).toBe(200);
    expect(leader.taken).toEqual(['one']);
    expect(open).toHaveLength(6);
  });
});

describe('a replica that stops', () => {
  it('does not wait for a peer that connects while it stops', async () => {
    const peer = await start();
    for (let i = 0; i < 40; i += 1) {
      const replica = await Replica.start({ times: QUICK });
      replica.see(leading, peer.endpoint);
      peer.see(behind(replica.endpoint), replica.endpoint);
      // A moment that differs each time, from before the connection to after it.
      const until = performance.now() + i / 8;
      while (performance.now() < until) await new Promise((resolve) => setImmediate(resolve));
      await replica.stop();
    }
  });

  it('does not wait for connections that say nothing, half a handshake, or come just then', async () => {
    for (const bytes of ['', '\u0016\u0003\u0001\u0002\u0000\u0001']) {
      const replica = await Replica.start({ times: QUICK });
      const sockets = Array.from({ length: 8 }, () => {
        const socket = connectTcp(replica.endpoint.port, '127.0.0.1');
        socket.on('error', () => {});
        socket.resume();
        if (bytes !== '') socket.write(bytes, 'latin1');
        return socket;
      });
      const closed = sockets.map(
        (socket) => new Promise((resolve) => socket.once('close', resolve)),
      );
      await new Promise((resolve) => sockets[0]?.once('connect', resolve));
      await replica.stop();
      for (const socket of sockets) socket.end();
      await Promise.all(closed);
    }
  });
});

describe('the state of a replica', () => {
  const TIMES = { connectMs: DEADLINE.timeout, totalMs: DEADLINE.timeout };
  const textOf = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString();

  it('comes from the leader once that lets the new replica in, and else from another', async () => {
    const [leader, standby, fresh] = await Promise.all([start(), start(), start()]);
    const large = 'x'.repeat(2 ** 20);
    leader.state = async () => Buffer.from(large);
    standby.state = async () => Buffer.from('of the standby');
    standby.see(behind(leader.endpoint), fresh.endpoint);
    fresh.see(behind(leader.endpoint), standby.endpoint, leader.endpoint);
    const fetched = fresh.group.fetchState(TIMES);
    await connected(fresh);
    leader.see(leading, fresh.endpoint);
    expect(textOf(await fetched) === large).toBe(true);
    leader.state = async () => null;
    expect(textOf(await fresh.group.fetchState(TIMES))).toBe('of the standby');
  });

  it('is not given to a replica that is not let in, and is not waited for without end', async () => {
    const [old, fresh] = await Promise.all([start(), start()]);
    old.state = async () => Buffer.from('learned');
    fresh.see(behind(old.endpoint), old.endpoint);
    expect(await fresh.group.fetchState({ ...TIMES, connectMs: 100 })).toBeNull();
    old.state = () => new Promise(() => {});
    old.see(leading, fresh.endpoint);
    await connected(fresh);
    expect(await fresh.group.fetchState({ ...TIMES, totalMs: 50 })).toBeNull();
  });
});
