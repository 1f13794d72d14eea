// SPDX-License-Identifier: Apache-2.0

import { describe, expect, it } from 'vitest';
import { senderTenant } from '../../../../src/analysis/core/quota.ts';
import { GraphStore } from '../../../../src/analysis/graph/graph-store.ts';
import type { ObjectDelta } from '../../../../src/base/domain/cluster/entity.ts';
import { podDelta, serviceDelta } from '../../../fixtures/traces/cluster-objects.ts';
import {
  NOW_MS,
  spanRows,
  type TestSpan,
  TestSymbols,
} from '../../../fixtures/traces/span-rows.ts';

const pod = (uid: string, workload: string, app: string, ip = '', namespace = 'shop') =>
  podDelta({ uid, namespace, workload, ip, labels: { app } });
const gone = (podUid: string): ObjectDelta => ({ kind: 'delete', podUid });

/** A cluster in which `shop/web` and `mail/web` make calls. */
const cluster = () => {
  let peer = 0;
  let id = 0;
  const symbols = new TestSymbols();
  const traces = new GraphStore({
    pods: {
      podUid: ({ podUid }) => podUid ?? null,
      containersOf: () => [],
      tenantOf: () => senderTenant(undefined),
    },
  });
  traces.applyObjects(
    [
      pod('web', 'web', 'web'),
      pod('mail-web', 'web', 'web', '', 'mail'),
      podDelta({
        uid: '0',
        namespace: 'shop',
        workload: 'pg',
        kind: 'StatefulSet',
        ip: '10.1.0.5',
        labels: { app: 'db' },
      }),
      pod('mail-db', 'mysql', 'db', '', 'mail'),
      pod('r', 'reports', 'reports'),
      pod('a', 'blue', 'cart', '10.1.0.6'),
      pod('b', 'green', 'cart'),
    ],
    [
      serviceDelta('shop', 'db', { ips: ['10.96.0.5'] }),
      serviceDelta('mail', 'db'),
      serviceDelta('shop', 'reports'),
      serviceDelta('shop', 'cart'),
      serviceDelta('shop', 'localhost', { app: 'db' }),
    ],
  );
  const called = (said: Partial<TestSpan>): string | null => {
    id += 1;
    const database = { peerKind: 'database', system: 'postgresql', peer: 'orders' } as const;
    const span = { trace: id, id, kind: 'client', podUid: 'web', ...database, ...said } as const;
    traces.apply(spanRows([span], symbols), NOW_MS, {
      span: ({ peerId }) => {
        peer = peerId;
      },
    });
    const workload = traces.workloadOfPeer(peer);
    return workload && `${workload.namespace}/${workload.name}`;
  };
  return { traces, called };
};

const CALLS_OF_PG: readonly Partial<TestSpan>[] = [
  'db',
  'DB:5432',
  'db.shop',
  'db.shop.svc',
  'db.shop.svc.cluster.local.',
  '10.96.0.5',
  'pg-0.db',
  'pg-0.db.shop',
  'pg-0.db.shop.svc.cluster.local',
  '10.1.0.5',
]
  .map((host): Partial<TestSpan> => ({ host }))
  .concat([{ address: '10.1.0.5' }, { address: '10.96.0.5' }, { host: 'db', address: '::1' }])
  .concat([
    { peerKind: 'messaging', kind: 'producer', system: 'kafka', host: 'db' },
    { peerKind: 'service', peer: 'alias', host: 'db' },
    { peerKind: 'address', peer: 'db', host: 'db' },
  ]);

describe('the workload of a peer', () => {
  it.each(CALLS_OF_PG)('is found for %j, also after its last pod is gone', (said) => {
    const { traces, called } = cluster();
    expect(called(said)).toBe('shop/pg');
    traces.applyObjects([gone('0')], [serviceDelta('shop', 'db', { ips: ['10.96.0.5'] })]);
    expect(called(said)).toBe('shop/pg');
  });

  it('is found when the first call comes after the last pod is gone', () => {
    const { traces, called } = cluster();
    traces.applyObjects([gone('0')]);
    expect(called({ host: 'db' })).toBe('shop/pg');
  });

  it('depends on the host and the namespace of the caller, not on the name of the database', () => {
    const { called } = cluster();
    expect([
      called({ host: 'db' }),
      called({ host: 'reports' }),
      called({ host: 'db', podUid: 'mail-web' }),
      called({ host: 'db.mail' }),
    ]).toEqual(['shop/pg', 'shop/reports', 'mail/mysql', 'mail/mysql']);
  });

  it.each(['', 'localhost', '127.0.0.1', 'db.example.com', 'www.db', 'api.db.shop.com', 'cart'])(
    'is unknown for the host "%s"',
    (host) => expect(cluster().called({ host })).toBeNull(),
  );

  it('is that of the pod, where a call names one behind a Service with several workloads', () => {
    const { called } = cluster();
    expect(called({ host: 'cart', address: '10.1.0.6' })).toBe('shop/blue');
    expect(called({ host: 'green-b.cart' })).toBe('shop/green');
    expect(called({ host: '10-1-0-6.shop.pod.cluster.local' })).toBe('shop/blue');
  });

  it('is a backend if it is called as a database or broker, not as a plain service', () => {
    const { traces, called } = cluster();
    called({ host: 'db' });
    called({ peerKind: 'messaging', kind: 'producer', host: 'db.mail' });
    called({ peerKind: 'address', peer: 'reports', host: 'reports' });
    expect(traces.backends()).toEqual(new Set(['shop-pg', 'mail-mysql']));
  });

  it('follows an address to its next pod, and a Service to its next selector', () => {
    const { traces, called } = cluster();
    expect([called({ address: '10.1.0.5' }), called({ host: 'db' })]).not.toContain(null);
    traces.applyObjects(
      [gone('0'), pod('n', 'next', 'next', '10.1.0.5')],
      [serviceDelta('shop', 'db', { app: 'nothing' })],
    );
    expect([called({ address: '10.1.0.5' }), called({ host: 'db' })]).toEqual(['shop/next', null]);
  });
});
