// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { HealingPolicy } from '../../../../src/api/healing-policy.ts';
import type { ApiRequest, EventSink } from '../../../../src/base/domain/cluster/cluster.ts';
import type { LongVacancy } from '../../../../src/kubernetes/client/lease/vacancy.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';
import { LeaderEvents } from '../../../../src/operator/manager/leader-events.ts';

const owner = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'homeostat', uid: 'u1' };
const policy = {
  metadata: { namespace: 'shop', name: 'leaks', uid: 'p1', resourceVersion: '7', generation: 2 },
  spec: {},
  status: {
    effectiveMode: 'Auto',
    conditions: [
      {
        type: 'Ready',
        status: 'True',
        reason: 'Watching',
        message: '',
        lastTransitionTime: 'then',
      },
      { type: 'Paused', status: 'False', reason: 'NotRequested', message: '' },
    ],
  },
} as unknown as HealingPolicy;

const setUp = (origin = () => Promise.resolve({ ownerReferences: [owner] })) => {
  const clock = new VirtualClock();
  const told: Parameters<EventSink['emit']>[0][] = [];
  const writes: ApiRequest[] = [];
  const world: { vacancy: LongVacancy | null } = { vacancy: null };
  const news = new LeaderEvents({
    clock,
    cluster: {
      send: (request) => {
        writes.push(request);
        return Promise.resolve({ kind: 'ok', status: 200, body: {} });
      },
    },
    events: { emit: (event) => told.push(event) },
    policies: () => [policy],
    vacancy: () => world.vacancy,
    origin,
    namespace: 'homeostat-system',
    leaseName: 'homeostat',
  });
  return { clock, told, writes, world, news };
};

describe('LeaderEvents', () => {
  it('tells once that nobody leads, on the Deployment and in every policy, and why', async () => {
    const { clock, told, writes, world, news } = setUp();
    news.start();
    await clock.advance(10_000);
    expect([told, writes]).toEqual([[], []]);
    world.vacancy = { forMs: 45_000, why: 'may not update leases' };
    await clock.advance(10_000);
    const message = 'there is no leader, so nothing is healed: may not update leases';
    expect(told).toEqual([
      {
        type: 'Warning',
        reason: 'NoLeader',
        action: 'Lead',
        note: message,
        regarding: { ...owner, namespace: 'homeostat-system' },
      },
    ]);
    expect(writes).toHaveLength(1);
    const [, version, status] = (writes[0]?.body ?? []) as readonly { readonly value: unknown }[];
    expect(version).toMatchObject({ op: 'test', value: '7' });
    expect(status?.value).toMatchObject({
      effectiveMode: 'Auto',
      conditions: [
        { type: 'Ready', status: 'False', reason: 'NoLeader', message },
        { type: 'Paused' },
      ],
    });
    await Promise.all([news.stop(), clock.advance(3_000)]);
  });

  it('tells who leads, on the Lease when there is no Deployment', async () => {
    const { told, news } = setUp(() => Promise.reject(new Error('none')));
    await news.leads('pod-1', 4);
    expect(told).toMatchObject([
      {
        type: 'Normal',
        reason: 'Leading',
        note: 'pod-1 leads, epoch 4',
        regarding: { kind: 'Lease' },
      },
    ]);
  });
});
