// SPDX-License-Identifier: Apache-2.0
/** Calls that go through a Kubernetes Service, as nearly all calls inside a cluster do. */
import { describe, expect, it } from 'vitest';
import { PAIRING_MS } from '../../../../src/analysis/graph/graph-store.ts';
import type { ObjectDelta, ServiceDelta } from '../../../../src/base/domain/cluster/entity.ts';
import { podDelta, serviceDelta } from '../../../fixtures/traces/cluster-objects.ts';
import { edgesOf, knowledge, settled, unpairedOf } from '../../../fixtures/traces/graph-view.ts';
import {
  NOW_MS,
  spanRows,
  type TestSpan,
  TestSymbols,
} from '../../../fixtures/traces/span-rows.ts';

const CLUSTER_IP = '10.96.0.7';
const CLUSTER_IP6 = 'fd00:10:96::7';

const deltas: readonly ObjectDelta[] = [
  podDelta({ uid: 'web-1', namespace: 'shop', workload: 'web' }),
  podDelta({ uid: 'mail-1', namespace: 'mail', workload: 'mail' }),
  podDelta({ uid: 'cart-1', namespace: 'shop', workload: 'cart', labels: { app: 'cart' } }),
  podDelta({ uid: 'cart-2', namespace: 'shop', workload: 'cart', labels: { app: 'cart' } }),
];
const services: readonly ServiceDelta[] = [
  serviceDelta('shop', 'cart', { ips: [CLUSTER_IP, CLUSTER_IP6] }),
];

const call = (change: Partial<TestSpan>): TestSpan => ({
  trace: 1,
  id: 1,
  kind: 'client',
  service: 'web',
  podUid: 'web-1',
  peerKind: 'address',
  ...change,
});
/** Only one of the two pods has sent a span so far. */
const heard: TestSpan = { trace: 9, id: 9, service: 'cart-svc', podUid: 'cart-1' };

describe('a call to a Kubernetes Service', () => {
  it.each<[string, Partial<TestSpan>]>([
    ['a short name', { peer: 'cart' }],
    ['a short name and a port', { peer: 'cart:8080' }],
    ['a name with a namespace', { peer: 'cart.shop' }],
    ['a name of a Service', { peer: 'cart.shop.svc' }],
    ['a full name', { peer: 'cart.shop.svc.cluster.local' }],
    ['a name and the address of the Service', { peer: 'cart', address: CLUSTER_IP }],
    ['the address alone', { address: CLUSTER_IP }],
    ['the address as a name', { peer: CLUSTER_IP }],
    ['the address as a name with a port', { peer: `${CLUSTER_IP}:8080` }],
    ['an address of IPv6', { address: CLUSTER_IP6 }],
    ['an address of IPv6 in another spelling', { peer: '[FD00:10:96:0::0007]:80' }],
    ['an address of IPv4 inside IPv6', { address: `::ffff:${CLUSTER_IP}` }],
  ])('by %s reaches the service whose spans come from its pods', (_, said) => {
    const traces = settled([[heard], [call(said)]], { deltas, services });
    expect(edgesOf(traces)).toEqual(['web -> cart-svc virtual 1/0']);
    const silent = settled([[call(said)]], { deltas, services });
    expect(edgesOf(silent)).toEqual(['web -> workload:shop/cart request 1/0']);
    expect(unpairedOf(silent)).toEqual({ web: 1 });
  });

  it('by a short name means the namespace of the caller, and nothing when that is not known', () => {
    const everywhere = [...services, serviceDelta('mail', 'cart')];
    const calls = ['web-1', 'mail-1', 'nobody', ''].map((podUid, index) =>
      call({ id: index + 1, service: `from-${podUid}`, podUid, peer: 'cart' }),
    );
    const expected = [
      'from- -> external:cart virtual 1/0',
      'from-mail-1 -> kubernetes-service:mail/cart request 1/0',
      'from-nobody -> external:cart virtual 1/0',
      'from-web-1 -> workload:shop/cart request 1/0',
    ];
    expect(edgesOf(settled([calls], { deltas, services: everywhere }))).toEqual(expected);
    // Nor does it matter who said the name first.
    const one = calls.toReversed().map((span) => [span]);
    expect(edgesOf(settled(one, { deltas, services: everywhere }))).toEqual(expected);
  });

  it('with pods of several workloads reaches the Service itself: nobody knows which was called', () => {
    const canary = podDelta({
      uid: 'new-1',
      namespace: 'shop',
      workload: 'cart-canary',
      labels: { app: 'cart' },
    });
    const both = { deltas: [...deltas, canary], services };
    expect(edgesOf(settled([[heard], [call({ peer: 'cart' })]], both))).toEqual([
      'web -> kubernetes-service:shop/cart request 1/0',
    ]);
    // Two workloads of one service are one node.
    const heardToo = { ...heard, id: 10, podUid: 'new-1' };
    expect(edgesOf(settled([[heard, heardToo], [call({ peer: 'cart' })]], both))).toEqual([
      'web -> cart-svc virtual 1/0',
    ]);
  });

  it('takes no more room for a host outside when callers of many namespaces name it', () => {
    const calls = ['web-1', 'mail-1', ''].map((podUid, index) =>
      call({ id: index + 1, podUid, peer: 'api.example.com' }),
    );
    const traces = settled([calls], { deltas, traces: knowledge({ maxPeers: 1 }) });
    expect(edgesOf(traces)).toEqual([
      'mail/web -> external:api.example.com virtual 1/0',
      'web -> external:api.example.com virtual 2/0',
    ]);
  });

  it('leaves databases, queues and services that the span names as they are', () => {
    const said = { peer: 'cart', address: CLUSTER_IP };
    const traces = settled(
      [
        [
          call({ ...said, peerKind: 'database', system: 'redis' }),
          call({ ...said, id: 2, kind: 'producer', peerKind: 'messaging', system: 'kafka' }),
          call({ ...said, id: 3, peerKind: 'service', peer: 'legacy' }),
        ],
      ],
      { deltas, services },
    );
    expect(edgesOf(traces)).toEqual([
      'web -> database:cart/redis database 1/0',
      'web -> legacy virtual 1/0',
      'web -> queue:cart/kafka messaging 1/0',
    ]);
  });

  it('follows the Services and their pods from one call to the next', () => {
    const traces = knowledge();
    const symbols = new TestSymbols();
    let nowMs = NOW_MS;
    let id = 0;
    const reached = (): string => {
      const before = new Set(edgesOf(traces));
      id += 1;
      const span = call({ id, peer: 'cart', address: CLUSTER_IP, startMs: nowMs });
      traces.apply(spanRows([span], symbols), nowMs);
      nowMs += PAIRING_MS;
      traces.expire(nowMs);
      return edgesOf(traces).find((edge) => !before.has(edge)) ?? '';
    };
    traces.applyObjects(deltas);
    // What is forgotten now and then is looked up anew: not in the midst of the first steps.
    traces.expire(nowMs);
    expect(reached()).toBe('web -> external:cart virtual 1/0');
    traces.applyObjects([], services);
    expect(reached()).toBe('web -> workload:shop/cart request 1/0');
    traces.applyObjects([
      { kind: 'delete', podUid: 'cart-1' },
      { kind: 'delete', podUid: 'cart-2' },
    ]);
    expect(reached()).toBe('web -> kubernetes-service:shop/cart request 1/0');
    traces.applyObjects([], [serviceDelta('shop', 'cart', { app: 'web' })]);
    traces.applyObjects([
      podDelta({ uid: 'web-2', namespace: 'shop', workload: 'basket', labels: { app: 'web' } }),
    ]);
    expect(reached()).toBe('web -> workload:shop/basket request 1/0');
    traces.applyObjects([], [{ kind: 'delete', service: { namespace: 'shop', name: 'cart' } }]);
    expect(reached()).toBe('web -> external:cart virtual 2/0');
  });
});

it('gives unknown addresses of both families one node', () => {
  const peers = ['192.0.2.1:80', '[2001:db8::1]:80', '[2001:db8::2]:80'];
  const calls = peers.map((peer, index) => call({ id: index + 1, peer }));
  expect(edgesOf(settled([calls], { deltas, services }))).toHaveLength(1);
});
