// SPDX-License-Identifier: Apache-2.0
// Two and three replicas: where a request goes, who answers it, and what the sender is told.
import { Agent } from 'node:http';
import { gzipSync } from 'node:zlib';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { sharedMonoMs } from '../../../src/ingestion/otlp/peers/peer-messages.ts';
import type { ReceiverAnswer } from '../../../src/ingestion/otlp/server/port-messages.ts';
import { call, frame, GRPC_PATHS, open } from '../../fixtures/otlp/grpc-client.ts';
import { send as post } from '../../fixtures/otlp/http-client.ts';
import { DEADLINE } from '../../patience.ts';
import { behind, leaderless, leading, Replica, type ReplicaOptions, send } from './replicas.ts';

const UNAVAILABLE = 14;

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

const start = async (options: ReplicaOptions = {}): Promise<Replica> => {
  const replica = await Replica.start(options);
  closers.push(() => replica.stop());
  return replica;
};

/** A leader and a standby that are connected to each other. */
const pair = async (options: ReplicaOptions = {}) => {
  const leader = await start({ ...options, identity: 'leader' });
  const standby = await start({ ...options, identity: 'standby' });
  leader.see(leading, standby.endpoint);
  standby.see(behind(leader.endpoint), leader.endpoint);
  await vi.waitFor(() => {
    expect(leader.counters.connected).toBe(1);
    expect(standby.counters.connected).toBe(1);
  }, DEADLINE);
  return { leader, standby };
};

const settled = (...replicas: readonly Replica[]) =>
  vi.waitFor(() => {
    for (const { receiver, counters } of replicas) {
      expect(counters.waitingCopies).toBe(0);
      expect(receiver.counters()).toMatchObject({ inFlight: 0, budgetBytes: 0 });
    }
  }, DEADLINE);

describe('a request to the leader', () => {
  it('is acknowledged by the leader and reaches the standby once', async () => {
    const { leader, standby } = await pair();
    expect((await send(leader, 'one')).status).toBe(200);
    expect(leader.taken).toEqual(['one']);
    await vi.waitFor(() => expect(standby.taken).toEqual(['one']), DEADLINE);
    await settled(leader, standby);
    expect(leader.counters).toMatchObject({ copied: 1, copiesAcknowledged: 1, relayed: 0 });
    expect(standby.counters).toMatchObject({ received: { copy: 1, relay: 0 }, copied: 0 });
    expect(leader.taken).toEqual(['one']);
  });

  it('that is not accepted goes to nobody', async () => {
    const { leader, standby } = await pair();
    leader.answer = () => ({ kind: 'invalid', message: 'no' });
    expect((await send(leader, 'one')).status).toBe(400);
    leader.answer = () => ({ kind: 'busy', retryAfterMs: 2_000 });
    expect(await send(leader, 'two')).toMatchObject({ status: 429, retryAfter: '2' });
    leader.answer = () => ({ kind: 'accepted' });
    expect((await send(leader, 'three')).status).toBe(200);
    await vi.waitFor(() => expect(standby.taken).toEqual(['three']), DEADLINE);
    expect(standby.jobs).toHaveLength(1);
    await settled(leader, standby);
  });

  it('does not wait for the standby', async () => {
    const { leader, standby } = await pair();
    const gate = Promise.withResolvers<ReceiverAnswer>();
    standby.answer = () => gate.promise;
    expect((await send(leader, 'one')).status).toBe(200);
    await vi.waitFor(() => expect(leader.counters.waitingCopies).toBe(1), DEADLINE);
    expect(leader.counters).toMatchObject({ waitingBytes: 3, copiesAcknowledged: 0 });
    gate.resolve({ kind: 'accepted' });
    await settled(leader, standby);
    expect(leader.counters.copiesAcknowledged).toBe(1);
  });

  it('is copied again after the pause that a busy standby asks for', async () => {
    const { leader, standby } = await pair();
    let asked = 0;
    standby.answer = () => {
      asked += 1;
      return asked < 3 ? { kind: 'busy', retryAfterMs: 5 } : { kind: 'accepted' };
    };
    expect((await send(leader, 'one')).status).toBe(200);
    await vi.waitFor(() => expect(standby.taken).toEqual(['one']), DEADLINE);
    expect(asked).toBe(3);
    await settled(leader, standby);
  });
});

describe('a request to the standby', () => {
  it('is answered when the leader has it, and is taken in by both', async () => {
    const { leader, standby } = await pair();
    const gate = Promise.withResolvers<ReceiverAnswer>();
    leader.answer = () => gate.promise;
    const told = send(standby, 'one');
    await vi.waitFor(() => expect(leader.jobs).toHaveLength(1), DEADLINE);
    expect(standby.jobs).toEqual([]);
    gate.resolve({ kind: 'accepted' });
    expect((await told).status).toBe(200);
    await vi.waitFor(() => expect(standby.taken).toEqual(['one']), DEADLINE);
    expect(leader.taken).toEqual(['one']);
    await settled(leader, standby);
    expect(leader.counters).toMatchObject({ copied: 0, received: { relay: 1, copy: 0 } });
    expect(standby.counters).toMatchObject({ relayed: 1, relayAnswers: { accepted: 1 } });
  });

  it.each<[string, ReceiverAnswer, object]>([
    ['partial', { kind: 'partial', rejected: 3, message: 'three' }, { status: 200 }],
    ['invalid', { kind: 'invalid', message: 'bad varint' }, { status: 400, retryAfter: null }],
    ['too large', { kind: 'tooLarge', message: 'rows' }, { status: 413, retryAfter: null }],
    ['an encoding', { kind: 'unsupportedEncoding', encoding: 'br' }, { status: 415 }],
    ['busy', { kind: 'busy', retryAfterMs: 7_000 }, { status: 429, retryAfter: '7' }],
    ['unavailable', { kind: 'unavailable', message: 'gone' }, { status: 503, retryAfter: '1' }],
  ])('is answered as the leader answers: %s', async (_, answer, expected) => {
    const { leader, standby } = await pair();
    leader.answer = () => answer;
    const told = await send(standby, 'one');
    expect(told).toMatchObject(expected);
    if ('message' in answer) expect(told.body).toContain(answer.message);
    await settled(leader, standby);
    expect(standby.taken).toEqual(answer.kind === 'partial' ? ['one'] : []);
  });

  it('keeps its bytes, its encoding, its signal and what its sender may speak for', async () => {
    const { leader, standby } = await pair();
    const body = gzipSync('one');
    for (const speaksFor of [undefined, '*', [], ['shop', 'läden', 'b'.repeat(63)]] as const) {
      const job = {
        signal: 'logs',
        contentType: 'protobuf',
        encoding: 'gzip',
        body: new Uint8Array(body).buffer,
        receivedAtMs: 0,
        ...(speaksFor !== undefined && { speaksFor }),
      } as const;
      expect(await standby.group.forward(job)).toEqual({ kind: 'accepted' });
      const got = leader.jobs.at(-1);
      expect(got).toMatchObject({ signal: 'logs', contentType: 'protobuf', encoding: 'gzip' });
      expect(got?.speaksFor).toEqual(speaksFor);
      expect(leader.taken.at(-1)).toBe(body.toString());
    }
  });

  it('is attributed by the replica that has its connection, never by the channel', async () => {
    const { leader, standby } = await pair();
    const pod = { namespace: 'shop', serviceAccount: 'web' };
    const { senders } = standby.receiver.context;
    senders.onProofWanted = (namespace) => {
      senders.onProofWanted = () => {};
      setImmediate(() => senders.update({ proof: { namespace, atMs: sharedMonoMs() } }));
    };
    senders.update({
      pods: [{ ...pod, uid: 'u', name: 'web-1', addresses: ['127.0.0.2'], createdAtMs: 0 }],
    });
    for (const localAddress of ['127.0.0.2', '127.0.0.3'])
      await post(standby.receiver.httpPort, {
        body: Buffer.from('one'),
        agent: new Agent({ localAddress }),
      });
    await vi.waitFor(() => expect(standby.jobs).toHaveLength(2), DEADLINE);
    for (const { jobs } of [leader, standby])
      expect(jobs.map(({ speaksFor, sender }) => [speaksFor, sender])).toEqual([
        [['shop'], { ...pod, kind: 'pod', pod: 'web-1' }],
        [undefined, { kind: 'address', address: '127.0.0.3' }],
      ]);
  });

  it('is refused when its sender may speak for more than the channel carries', async () => {
    const { leader, standby } = await pair();
    const answer = await standby.group.forward({
      signal: 'logs',
      contentType: 'protobuf',
      encoding: '',
      body: new ArrayBuffer(1),
      receivedAtMs: 0,
      speaksFor: Array.from({ length: 2_000 }, (_, i) => `namespace-number-${i}-of-many`),
    });
    expect(answer.kind).toBe('unavailable');
    expect(leader.jobs).toEqual([]);
  });

  it('reaches the third replica as well, once', async () => {
    const leader = await start({ identity: 'a' });
    const standby = await start({ identity: 'b' });
    const third = await start({ identity: 'c' });
    leader.see(leading, standby.endpoint, third.endpoint);
    standby.see(behind(leader.endpoint), leader.endpoint, third.endpoint);
    third.see(behind(leader.endpoint), leader.endpoint, standby.endpoint);
    await vi.waitFor(() => expect(standby.counters.connected).toBe(2), DEADLINE);
    expect((await send(standby, 'one')).status).toBe(200);
    await vi.waitFor(() => expect(third.taken).toEqual(['one']), DEADLINE);
    await settled(leader, standby, third);
    expect([leader.taken, standby.taken, third.taken]).toEqual([['one'], ['one'], ['one']]);
  });

  it('is acknowledged by the leader although this replica cannot take it in; that is counted', async () => {
    const { leader, standby } = await pair();
    standby.answer = () => ({ kind: 'busy', retryAfterMs: 1_000 });
    expect((await send(standby, 'one')).status).toBe(200);
    await vi.waitFor(() => expect(standby.counters.missed).toBe(1), DEADLINE);
    expect(leader.taken).toEqual(['one']);
  });
});

describe('who leads', () => {
  it('is not known: senders keep what they have, by HTTP and by gRPC', async () => {
    const replica = await start();
    expect(await send(replica, 'one')).toMatchObject({ status: 503, retryAfter: '1' });
    const session = await open(replica.receiver.grpcPort);
    closers.push(() => session.destroy());
    const answer = await call(session, GRPC_PATHS.traces, frame(Buffer.from('one')));
    expect(answer.status).toBe(UNAVAILABLE);
    expect(JSON.stringify(answer.details)).toContain('RetryInfo');
    expect(replica.jobs).toEqual([]);
    expect(replica.counters.refusedUnknownLeader).toBe(2);
  });

  it('is known but cannot be reached: never a false acknowledgement', async () => {
    const { leader, standby } = await pair();
    await leader.stop();
    expect(await send(standby, 'one')).toMatchObject({
      status: 503,
      retryAfter: expect.anything(),
    });
    expect(standby.jobs).toEqual([]);
  });

  it('is nobody: every replica takes in and acknowledges, and the other gets it too', async () => {
    const alone = await start();
    alone.see(leaderless);
    expect((await send(alone, 'one')).status).toBe(200);
    const other = await start();
    alone.see(leaderless, other.endpoint);
    other.see(leaderless, alone.endpoint);
    await vi.waitFor(() => expect(alone.counters.connected).toBe(1), DEADLINE);
    expect((await send(alone, 'two')).status).toBe(200);
    await vi.waitFor(() => expect(other.taken).toEqual(['two']), DEADLINE);
  });

  it('was this one, longer ago than it may rely on: it refuses what it was about to acknowledge', async () => {
    let now = 0;
    const replica = await start({ nowMs: () => now });
    replica.see({ kind: 'active', untilMs: 1_000 });
    const gate = Promise.withResolvers<ReceiverAnswer>();
    replica.answer = () => gate.promise;
    const told = send(replica, 'one');
    await vi.waitFor(() => expect(replica.jobs).toHaveLength(1), DEADLINE);
    now = 1_000;
    gate.resolve({ kind: 'accepted' });
    expect((await told).status).toBe(503);
    expect((await send(replica, 'two')).status).toBe(503);
    expect(replica.jobs).toHaveLength(1);
    expect(replica.counters).toMatchObject({ answeredTooLate: 1, isActive: 0 });
  });

  it('is the other, each believes: both refuse, and neither waits', async () => {
    const one = await start();
    const other = await start();
    one.see(behind(other.endpoint), other.endpoint);
    other.see(behind(one.endpoint), one.endpoint);
    const told = await Promise.all([send(one, 'a'), send(other, 'b')]);
    expect(told.map(({ status }) => status)).toEqual([503, 503]);
    expect([one.counters.refusedNotLeading, other.counters.refusedNotLeading]).toEqual([1, 1]);
    expect([...one.jobs, ...other.jobs]).toEqual([]);
  });
});

describe('the marker', () => {
  it('means nothing on the ports for senders', async () => {
    const { leader, standby } = await pair();
    for (const mark of ['relay', 'copy']) {
      const headers = {
        'homeostat-forwarded': mark,
        'homeostat-speaks-for': '["kube-system"]',
        'homeostat-trusted': 'true',
      };
      expect((await send(standby, mark, headers)).status).toBe(200);
    }
    // The leader was asked, and nothing was taken for more than it is.
    expect(leader.taken).toEqual(['relay', 'copy']);
    expect(leader.jobs.map(({ speaksFor }) => speaksFor)).toEqual([undefined, undefined]);
    await vi.waitFor(() => expect(standby.taken).toEqual(['relay', 'copy']), DEADLINE);
  });
});
