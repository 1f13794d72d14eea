// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { ApiReply, ApiRequest } from '../../../../../src/base/domain/cluster/cluster.ts';
import type { ResourceReading } from '../../../../../src/base/domain/telemetry/telemetry.ts';
import { ResourceMetricsPoll } from '../../../../../src/control/healing/detect/resource-metrics-poll.ts';
import { VirtualClock } from '../../../../../src/offline/simulate/virtual-clock.ts';
import type { LoopPorts } from '../../../../../src/operator/manager/ports.ts';

const itemOf = (namespace: string) => ({
  metadata: { name: 'web-1', namespace },
  timestamp: '2100-01-01T00:00:00Z',
  containers: [{ name: 'app', usage: { memory: '64Mi' } }],
});

/** A poll in a cluster with a pod `web-1` in each namespace, and what it asks for and hears. */
const polling = (send: (request: ApiRequest) => Promise<ApiReply>) => {
  const clock = new VirtualClock();
  const asked: ApiRequest[] = [];
  const added: ResourceReading[] = [];
  const told: ResourceReading[] = [];
  const ports = {
    clock,
    state: {
      pods: (namespace: string) => [
        { facts: { name: 'web-1', uid: `pod-${namespace}`, createdAtMs: 0, containers: [] } },
      ],
    },
    cluster: {
      send: (request: ApiRequest) => {
        asked.push(request);
        return send(request);
      },
    },
    metrics: {
      add: (readings: readonly ResourceReading[]) => void added.push(...readings),
      retain: () => undefined,
    },
    analysis: { observe: (readings: readonly ResourceReading[]) => void told.push(...readings) },
    log: { debug: () => undefined },
  } as unknown as LoopPorts;
  const poll = new ResourceMetricsPoll(ports, {
    operatorMaxMode: 'Auto',
    operatorNamespace: 'homeostat-system',
    resourceMetricsIntervalMs: 10_000,
  });
  return { clock, asked, added, told, poll };
};

describe('ResourceMetricsPoll', () => {
  it('does not hold a round up while metrics.k8s.io does not answer, and asks no second time', async () => {
    const answer = Promise.withResolvers<ApiReply>();
    const { clock, asked, added, told, poll } = polling(() => answer.promise);
    let rounds = 0;
    for (let round = 0; round < 3; round += 1) {
      void poll.round(new Set(['shop'])).then(() => {
        rounds += 1;
      });
      await clock.advance(12_000);
    }
    expect([rounds, asked.length]).toEqual([3, 1]);
    answer.resolve({ kind: 'ok', status: 200, body: { items: [itemOf('shop')] } });
    await clock.advance(1);
    expect(added).toHaveLength(1);
    await poll.round(new Set(['shop']));
    expect([added.length, asked.length]).toEqual([2, 2]);
    expect(told).toEqual(added);
  });

  it('reads two hundred namespaces in one list, and takes in only what is about them', async () => {
    const namespaces = Array.from({ length: 200 }, (_, index) => `shop-${index}`);
    const items = [...namespaces, 'other'].map(itemOf);
    const { asked, added, poll } = polling(() =>
      Promise.resolve({ kind: 'ok', status: 200, body: { items } }),
    );
    await poll.round(new Set(namespaces));
    expect(asked.map(({ verb, namespace }) => [verb, namespace])).toEqual([['list', undefined]]);
    expect(added.map(({ podUid }) => podUid)).toEqual(namespaces.map((name) => `pod-${name}`));
  });

  it('goes on with the other namespaces while the list of one hangs', async () => {
    const { clock, asked, added, poll } = polling(({ namespace }) =>
      namespace === 'bank'
        ? new Promise(() => undefined)
        : Promise.resolve({ kind: 'ok', status: 200, body: { items: [itemOf('shop')] } }),
    );
    for (let round = 0; round < 3; round += 1) {
      void poll.round(new Set(['bank', 'shop']));
      await clock.advance(10_000);
    }
    expect(asked.map(({ namespace }) => namespace)).toEqual(['bank', 'shop', 'shop', 'shop']);
    expect(added).toHaveLength(3);
  });

  it.each([
    [403, 19],
    [503, 0],
  ])('after a %i for all of twenty namespaces hears of %i one by one', async (status, heard) => {
    const namespaces = Array.from({ length: 20 }, (_, index) => `shop-${index}`);
    const { asked, added, poll } = polling(async ({ namespace }) =>
      namespace === undefined || namespace === 'shop-7'
        ? { kind: 'refused', status, reason: '', message: 'no', retryAfterMs: null }
        : { kind: 'ok', status: 200, body: { items: [itemOf(namespace)] } },
    );
    await poll.round(new Set(namespaces));
    expect([added.length, asked.length]).toEqual([heard, heard === 0 ? 1 : 21]);
  });
});
