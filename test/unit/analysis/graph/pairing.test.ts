// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { DEDUPE_MS, PAIRING_MS } from '../../../../src/analysis/graph/graph-store.ts';
import { MAX_LINKS } from '../../../../src/analysis/graph/pairing.ts';
import type { ObjectDelta } from '../../../../src/base/domain/cluster/entity.ts';
import { podDelta } from '../../../fixtures/traces/cluster-objects.ts';
import {
  edgeDetails,
  edgesOf,
  knowledge,
  settled,
  unpairedOf,
} from '../../../fixtures/traces/graph-view.ts';
import { NOW_MS, spanRows, type TestSpan } from '../../../fixtures/traces/span-rows.ts';

const client = (change: Partial<TestSpan> = {}): TestSpan => ({
  trace: 1,
  id: 1,
  kind: 'client',
  service: 'shop',
  durationMs: 30,
  ...change,
});
const server = (change: Partial<TestSpan> = {}): TestSpan => ({
  trace: 1,
  id: 2,
  parent: 1,
  kind: 'server',
  service: 'cart',
  durationMs: 20,
  ...change,
});

const pod = (uid: string, ip: string, workload: string): ObjectDelta =>
  podDelta({ uid, ip, workload });

describe('pairs', () => {
  it.each([
    [30, '1/0'],
    [400, '1/1'],
  ])('counts a request that was abandoned after %i ms as %s', (durationMs, counts) => {
    const traces = settled([[client(), server({ durationMs, traits: ['abandoned'] })]]);
    expect(edgesOf(traces)).toEqual([`shop -> cart request ${counts}`]);
  });

  it('joins a client and a server span into one request with both durations', () => {
    const traces = settled([[client(), server()]]);
    expect(edgesOf(traces)).toEqual(['shop -> cart request 1/0']);
    const edge = edgeDetails(traces)['shop -> cart'];
    expect(edge?.clientDuration.p50).toBeCloseTo(30, -1);
    expect(edge?.serverDuration.p50).toBeCloseTo(20, -1);
    expect(edge?.gap.p50).toBeCloseTo(10, -1);
    expect(unpairedOf(traces)).toEqual({ shop: 0, cart: 0 });
  });

  it.each([
    ['the client', [client({ status: 'error' }), server()]],
    ['the server', [client(), server({ status: 'error' })]],
    ['both', [client({ status: 'error' }), server({ status: 'error' })]],
  ])('counts a request as failed once when %s says so', (_, spans) => {
    expect(edgesOf(settled([spans]))).toEqual(['shop -> cart request 1/1']);
  });

  it.each([
    ['the caller', 4, 1],
    ['the callee', 1, 4],
    ['both, the callee more', 2, 4],
  ])('counts a call for as many as it stands for when %s says so', (_, caller, callee) => {
    const call = [client({ weight: caller }), server({ weight: callee })];
    expect(edgesOf(settled([call]))).toEqual(['shop -> cart request 4/0']);
  });

  it('joins a producer with each of its consumers', () => {
    const consumer = (id: number, service: string): TestSpan =>
      server({ id, kind: 'consumer', service, startMs: NOW_MS + 500 });
    const traces = settled([
      [consumer(2, 'mail')],
      [client({ kind: 'producer' })],
      [consumer(3, 'stock')],
    ]);
    expect(edgesOf(traces)).toEqual(['shop -> mail messaging 1/0', 'shop -> stock messaging 1/0']);
    expect(edgeDetails(traces)['shop -> mail']?.gap.p50).toBeCloseTo(470, -2);
  });

  it('takes a message that was received before it was sent for skewed clocks', () => {
    const traces = settled([
      [client({ kind: 'producer' }), server({ kind: 'consumer', startMs: NOW_MS - 5_000 })],
    ]);
    expect(edgeDetails(traces)['shop -> cart']?.gap.p50).toBe(0);
    expect(traces.counters().pairing.skewed).toBe(1);
  });

  it('pairs a change of service between parent and child whatever the kinds', () => {
    const traces = settled([
      [client({ kind: 'internal' }), server({ kind: 'unspecified' })],
      [client({ trace: 2, kind: 'server' }), server({ trace: 2 })],
    ]);
    expect(edgesOf(traces)).toEqual(['shop -> cart request 2/0', 'user:user -> shop virtual 1/0']);
    expect(traces.counters().pairing.pairsByServiceChange).toBe(2);
    expect(edgeDetails(traces)['shop -> cart']?.clientDuration.p50).toBeNull();
  });

  it('tells the namespaces of two services of one name apart', () => {
    expect(
      edgesOf(settled([[client({ namespace: 'a' }), server({ service: 'shop', namespace: 'b' })]])),
    ).toEqual(['a/shop -> b/shop request 1/0']);
  });

  it('pairs inside a service what a sender says came from another process', () => {
    const inside = (flags: number) => settled([[client(), server({ service: 'shop', flags })]]);
    expect(edgesOf(inside(0x300))).toEqual(['shop -> shop request 1/0']);
    expect(edgesOf(inside(0x301))).toEqual(['shop -> shop request 1/0']);
    expect(edgesOf(inside(0xffff_fd01))).toEqual([]);
    // Not said: the kinds decide.
    expect(edgesOf(inside(1))).toEqual(['shop -> shop request 1/0']);
    const noKinds = [client({ kind: 'internal' }), server({ kind: 'internal', service: 'shop' })];
    expect(edgesOf(settled([noKinds]))).toEqual([]);
    expect(edgesOf(settled([noKinds.map((span) => ({ ...span, flags: 0x300 }))]))).toEqual([
      'shop -> shop request 1/0',
    ]);
  });

  it('pairs a consumer with the spans that its links name, in either order', () => {
    const producers = [1, 2].map((trace) => client({ trace, kind: 'producer' }));
    const consumer: TestSpan = {
      trace: 9,
      id: 9,
      kind: 'consumer',
      service: 'mail',
      links: [
        [1, 1],
        [2, 1],
        [3, 1],
      ],
    };
    for (const batches of [
      [producers, [consumer]],
      [[consumer], producers],
      [[...producers, consumer]],
    ]) {
      const traces = settled(batches);
      expect(edgesOf(traces)).toEqual(['shop -> mail messaging 2/0']);
      expect(traces.counters().pairing).toMatchObject({ pairsByLink: 2, unpaired: 0 });
    }
  });

  it('counts a link to the own parent once, and no link to a span of the own service', () => {
    const consumer = server({ kind: 'consumer', links: [[1, 1]] });
    expect(edgesOf(settled([[client({ kind: 'producer' }), consumer]]))).toEqual([
      'shop -> cart messaging 1/0',
    ]);
    const own = { ...consumer, service: 'shop', parent: 0 };
    expect(edgesOf(settled([[client({ kind: 'internal' }), own]]))).toEqual([]);
  });

  it('looks at a bounded number of links', () => {
    const links = Array.from({ length: MAX_LINKS + 5 }, (_, index) => [index + 2, 1] as const);
    const traces = settled([[client({ kind: 'consumer', links })]]);
    expect(traces.counters().pairing.linksDropped).toBe(5);
    expect(traces.counters().held.spans).toBe(MAX_LINKS + 1);
  });
});

describe('spans without counterpart', () => {
  it.each<[string, Partial<TestSpan>, string]>([
    [
      'a database',
      { peerKind: 'database', peer: 'orders', system: 'postgresql' },
      'shop -> database:orders/postgresql database 1/0',
    ],
    [
      'a database without name',
      { peerKind: 'database', system: 'redis' },
      'shop -> database:redis/redis database 1/0',
    ],
    [
      'a queue',
      { kind: 'producer', peerKind: 'messaging', peer: 'mails', system: 'kafka' },
      'shop -> queue:mails/kafka messaging 1/0',
    ],
    ['a service by name', { peerKind: 'service', peer: 'legacy' }, 'shop -> legacy virtual 1/0'],
    [
      'a host',
      { peerKind: 'address', peer: 'api.example.com', address: '10.0.0.9' },
      'shop -> external:api.example.com virtual 1/0',
    ],
    [
      'an address of no pod',
      { peerKind: 'address', peer: '203.0.113.5' },
      'shop -> external: virtual 1/0',
    ],
    [
      'an address of IPv6',
      { peerKind: 'address', peer: '[2001:db8::1]' },
      'shop -> external: virtual 1/0',
    ],
  ])('calls %s', (_, change, edge) => {
    expect(edgesOf(settled([[client(change)]]))).toEqual([edge]);
  });

  it('counts a client that says nothing about the other end, and guesses nothing', () => {
    const traces = settled([[client()]]);
    expect(edgesOf(traces)).toEqual([]);
    expect(traces.counters().pairing).toMatchObject({ unpaired: 1, virtual: 0 });
    expect(unpairedOf(traces)).toEqual({ shop: 1 });
  });

  it('takes a server without parent for the entry of a user, and one whose parent is missing not', () => {
    const traces = settled([
      [server({ parent: 0 }), server({ trace: 2, id: 5, parent: 77, service: 'mail' })],
    ]);
    expect(edgesOf(traces)).toEqual(['user:user -> cart virtual 1/0']);
    expect(unpairedOf(traces)).toEqual({ mail: 1 });
  });

  it('takes a consumer from the queue that it names', () => {
    const consumer = server({
      kind: 'consumer',
      peerKind: 'messaging',
      peer: 'mails',
      system: 'kafka',
    });
    expect(edgesOf(settled([[{ ...consumer, parent: 0 }]]))).toEqual([
      'queue:mails/kafka -> cart messaging 1/0',
    ]);
  });

  it('finds the pod of an address: the service that speaks for it, else its workload', () => {
    const deltas = [pod('uid-1', '10.0.0.1', 'cart'), pod('uid-2', '10.0.0.2', 'ledger')];
    const calls = ['10.0.0.1', '10.0.0.2'].map((address, index) =>
      client({ id: index + 1, peerKind: 'address', peer: `host-${index}`, address }),
    );
    const heard = {
      trace: 5,
      id: 1,
      kind: 'internal',
      service: 'cart-svc',
      podUid: 'uid-1',
    } as const;
    const incoming = server({ trace: 6, parent: 0, service: 'web', address: '10.0.0.2' });
    const traces = settled([[heard], calls, [incoming]], { deltas });
    expect(edgesOf(traces)).toEqual([
      'shop -> cart-svc virtual 1/0',
      'shop -> workload:prod/ledger request 1/0',
      'workload:prod/ledger -> web request 1/0',
    ]);
  });

  it('forgets the address of a deleted pod', () => {
    const traces = knowledge();
    traces.applyObjects([pod('uid-2', '10.0.0.2', 'ledger')]);
    traces.applyObjects([{ kind: 'delete', podUid: 'uid-2' }]);
    const call = client({ peerKind: 'address', peer: '10.0.0.2' });
    expect(edgesOf(settled([[call]], { traces }))).toEqual(['shop -> external: virtual 1/0']);
  });

  it('takes nobody for a pod that two services speak for', () => {
    const heard = ['a', 'b'].map((service, index) => ({
      trace: 5,
      id: index + 1,
      service,
      podUid: 'uid-1',
    }));
    const call = client({ peerKind: 'address', peer: 'x', address: '10.0.0.1' });
    const traces = settled([heard, [call]], { deltas: [pod('uid-1', '10.0.0.1', 'cart')] });
    expect(edgesOf(traces)).toEqual(['shop -> workload:prod/cart request 1/0']);
  });

  it('takes a named peer for the known service of that name', () => {
    const heard = { trace: 5, id: 1, service: 'cart', namespace: 'prod' };
    const call = client({ peerKind: 'service', peer: 'cart' });
    expect(edgesOf(settled([[heard, call]]))).toEqual(['shop -> prod/cart virtual 1/0']);
  });
});

describe('nested client spans', () => {
  const database = { peerKind: 'database', peer: 'orders', system: 'mysql' } as const;
  const host = { peerKind: 'address', peer: 'db.example.com' } as const;

  it.each<[string, Partial<TestSpan>, Partial<TestSpan>, string[]]>([
    [
      'the inner of two of a database',
      database,
      database,
      ['shop -> database:orders/mysql database 1/0'],
    ],
    [
      'the database above its transport',
      database,
      host,
      ['shop -> database:orders/mysql database 1/0'],
    ],
    ['the database below', host, database, ['shop -> database:orders/mysql database 1/0']],
    ['the inner of two of a host', host, host, ['shop -> external:db.example.com virtual 1/0']],
  ])('counts %s', (_, outer, inner, edges) => {
    const spans = [
      client(outer),
      client({ id: 2, parent: 1, kind: 'internal' }),
      client({ id: 3, parent: 2, ...inner }),
    ];
    for (const order of [spans, [...spans].reverse(), [spans[1]!, spans[0]!, spans[2]!]]) {
      const traces = settled(order.map((span) => [span]));
      expect(edgesOf(traces)).toEqual(edges);
      expect(traces.counters().pairing.nested).toBe(1);
    }
  });

  it('counts the one that was answered, whichever it is', () => {
    for (const answered of [1, 2]) {
      const traces = settled([
        [client(host), client({ id: 2, parent: 1, ...host }), server({ id: 3, parent: answered })],
      ]);
      expect(edgesOf(traces)).toEqual(['shop -> cart request 1/0']);
    }
  });

  it('counts calls beside one another, and calls of other services', () => {
    const traces = settled([
      [
        client({ kind: 'internal' }),
        client({ id: 2, parent: 1, ...database }),
        client({ id: 3, parent: 1, ...database }),
      ],
    ]);
    expect(edgesOf(traces)).toEqual(['shop -> database:orders/mysql database 2/0']);
  });
});

describe('time', () => {
  it('waits for a counterpart for its time and no longer', () => {
    for (const [lateMs, edges] of [
      [PAIRING_MS - 1, ['shop -> cart request 1/0']],
      [PAIRING_MS, ['shop -> external:cart.example virtual 1/0']],
    ] as const) {
      const traces = knowledge();
      traces.apply(spanRows([client({ peerKind: 'address', peer: 'cart.example' })]), NOW_MS);
      traces.expire(NOW_MS + lateMs);
      traces.apply(spanRows([server()]), NOW_MS + lateMs);
      traces.expire(NOW_MS + lateMs + PAIRING_MS);
      expect(edgesOf(traces)).toEqual(edges);
      expect(traces.counters().pairing.late).toBe(lateMs === PAIRING_MS ? 1 : 0);
    }
  });

  it('counts a span that comes again within the time once', () => {
    const traces = knowledge();
    for (const afterMs of [0, 5_000, DEDUPE_MS - 1]) {
      traces.apply(spanRows([client(), server()]), NOW_MS + afterMs);
    }
    expect(traces.counters()).toMatchObject({ spans: 2, duplicates: 4 });
    traces.apply(spanRows([client(), server()]), NOW_MS + DEDUPE_MS);
    traces.apply(spanRows([client({ trace: 2 })]), NOW_MS + DEDUPE_MS);
    traces.apply(spanRows([client()]), NOW_MS + DEDUPE_MS);
    expect(traces.counters().spans).toBe(4);
  });

  it('does not wait longer when the clock is set back', () => {
    const traces = knowledge();
    traces.apply(spanRows([client()]), NOW_MS);
    traces.apply(spanRows([client({ trace: 2 })]), NOW_MS - 3_600_000);
    traces.expire(NOW_MS + PAIRING_MS);
    expect(traces.counters().pairing.unpaired).toBe(2);
  });
});
