// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  nodeEntity,
  podEntity,
  serviceEntity,
  workloadEntity,
} from '../../../../src/analysis/metrics/entity.ts';
import type { MetricSeries } from '../../../../src/base/domain/telemetry/metrics.ts';
import {
  facts,
  level,
  levelOf,
  NOW,
  series,
  storeOf,
  THREADS,
  take,
  upsert,
  WEB,
} from './one-pod.ts';

describe('entities', () => {
  const place = (change: Partial<MetricSeries>, store = storeOf()): string[] => {
    take(store, [level(series(change), NOW, 1)]);
    return [...store.metrics.entities()];
  };

  it('are what the API server has', () => {
    expect(place({})).toEqual([WEB]);
    expect(place({ claim: { podUid: 'uid-1' } })).toEqual([WEB]);
    expect(place({ scope: 'pod' })).toEqual([podEntity('uid-1')]);
    expect(place({ scope: 'node', claim: { nodeName: 'node-1' } })).toEqual([nodeEntity('node-1')]);
    const workload = { kind: 'Deployment', name: 'web' };
    expect(place({ scope: 'workload', workload, claim: { namespace: 'shop' } })).toEqual([
      workloadEntity('shop', 'Deployment', 'web'),
    ]);
  });

  it('are never made by a claim alone, but for services', () => {
    for (const refused of [
      { claim: { podUid: 'other' } },
      { claim: { podUid: 'uid-1', podName: 'another', serviceName: 'shop' } },
      { claim: { podUid: 'uid-1', container: 'sidecar', serviceName: 'shop' } },
      { claim: { podUid: 'uid-1', speaksFor: ['blog'], serviceName: 'shop' } },
      { scope: 'node', claim: { nodeName: 'node-2' } },
      { scope: 'pod', claim: { serviceName: 'shop' } },
      {
        scope: 'workload',
        workload: { kind: 'Deployment', name: 'api' },
        claim: { namespace: 'shop' },
      },
      {
        scope: 'workload',
        workload: { kind: 'Deployment', name: 'web' },
        claim: { namespace: 'shop', speaksFor: ['blog'] },
      },
    ] as Partial<MetricSeries>[]) {
      const store = storeOf();
      expect(place(refused, store)).toEqual([]);
      const { dropped } = store.counters().metrics;
      expect(Object.values(dropped)).toEqual([1]);
    }
    expect(place({ claim: { serviceName: 'shop' } })).toEqual([
      serviceEntity({ namespace: '', name: 'shop' }),
    ]);
    expect(place({ claim: { podUid: 'unknown', serviceName: 'shop' } })).toEqual([
      serviceEntity({ namespace: '', name: 'shop' }),
    ]);
  });

  it('keep a service that a restricted sender names apart from the one of others', () => {
    const store = storeOf();
    const of = (speaksFor?: readonly string[]) =>
      series({ claim: { serviceName: 'shop', ...(speaksFor && { speaksFor }) } });
    take(store, [level(of(), NOW, 1), level(of(['evil']), NOW, 2)]);
    const open = serviceEntity({ namespace: '', name: 'shop' });
    const restricted = serviceEntity({ namespace: '', name: 'shop', saidBy: 'evil' });
    expect([...store.metrics.entities()]).toEqual([open, restricted]);
    for (const service of [open, restricted]) {
      expect(store.metrics.serviceOf(service)).toBe(service);
    }
  });

  it('give a process of a pod with several containers to the pod', () => {
    const store = storeOf();
    upsert(store, [facts('web'), facts('proxy')]);
    expect(place({ claim: { podUid: 'uid-1' } }, store)).toEqual([podEntity('uid-1')]);
  });

  it('go with the pod, and their nodes and workloads with the last pod of them', () => {
    const store = storeOf();
    const node = series({ scope: 'node', claim: { nodeName: 'node-1' } });
    take(store, [level(series(), NOW, 1), level(node, NOW, 1)]);
    store.apply([{ kind: 'delete', podUid: 'uid-1' }]);
    expect(levelOf(store, THREADS, NOW)).toEqual({ known: false, reason: 'absent' });
    take(store, [
      level(series({ claim: { podUid: 'uid-1' } }), NOW + 1, 1),
      level(node, NOW + 1, 1),
    ]);
    expect(store.counters().metrics.dropped).toEqual({ unknown_pod: 1, unknown_node: 1 });
  });

  it('keep the instances of a service outside of the cluster apart', () => {
    const store = storeOf();
    const of = (instance: string) => series({ claim: { serviceName: 'shop' }, instance });
    take(store, [level(of('a'), NOW, 1), level(of('b'), NOW, 2)]);
    const shop = {
      entity: serviceEntity({ namespace: '', name: 'shop' }),
      quantity: 'jvm.thread.count',
    };
    expect(store.metrics.levels(shop, NOW)).toMatchObject([{ value: 1 }, { value: 2 }]);
    expect(levelOf(store, { ...shop, attributes: { 'service.instance.id': 'b' } }, NOW)).toEqual({
      known: true,
      timeMs: NOW,
      value: 2,
    });
  });
});
