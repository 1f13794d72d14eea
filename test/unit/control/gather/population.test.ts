// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { HealingAction } from '../../../../src/api/healing-action.ts';
import type { PodFacts, WorkloadFacts } from '../../../../src/base/domain/actions/healing.ts';
import { population as gathered } from '../../../../src/control/gather/population.ts';
import { activeStorm } from '../../../../src/control/safety/storm-state.ts';
import { type ObservedPod, observedPod } from '../../../../src/kubernetes/objects/pod-facts.ts';
import { HOUR, MINUTE, NOW, policy, SECOND } from '../safety/valid-input.ts';

const population = (
  ...[workloads, pods, records]: Parameters<typeof gathered> extends [...infer Rest, number]
    ? Rest
    : never
) => {
  const { total, healthy } = gathered(workloads, pods, records, NOW);
  return { total, healthy };
};

const workload = (desiredReplicas: number) =>
  ({ ref: { uid: 'w' }, desiredReplicas }) as unknown as WorkloadFacts;

const pod = (change: Partial<PodFacts> = {}, workloadUid: string | null = 'w') => ({
  facts: { ready: true, deleting: false, phase: 'Running', annotations: {}, ...change } as PodFacts,
  workloadUid,
});

const record = (phase: string, mode = 'Auto', uid = 'w', readyReplicas = [1, 2]) => {
  const predicted = { readyReplicas, desiredReplicas: 2 };
  const spec = {
    mode,
    action: { restart: {} },
    target: { uid: 'target' },
    workload: { uid },
    predicted,
  };
  return { spec, status: { phase } } as unknown as HealingAction;
};

describe('population', () => {
  it('counts a Ready replica as healthy', () => {
    expect(population([workload(2)], [pod(), pod()], [])).toEqual({ total: 2, healthy: 2 });
  });

  it('counts a replica that is wanted and missing as unhealthy', () => {
    expect(population([workload(3)], [pod()], [])).toEqual({ total: 3, healthy: 1 });
  });

  it('does not count a pod on its way out, nor one that has ended', () => {
    const pods = [pod(), pod({ deleting: true }), pod({ phase: 'Failed', ready: false })];
    expect(population([workload(1)], pods, [])).toEqual({ total: 1, healthy: 1 });
  });

  it('does not hold the replica against the cluster that our own action took', () => {
    const pods = [pod(), pod({ deleting: true }), pod({ ready: false })];
    for (const phase of ['Executing', 'Settling']) {
      expect(population([workload(2)], pods, [record(phase)])).toEqual({ total: 2, healthy: 2 });
    }
  });

  it.each([
    ['a record that has ended', record('Failed')],
    ['a record that has not begun', record('Admitted')],
    [
      'a resize',
      { ...record('Settling'), spec: { ...record('Settling').spec, action: { resize: {} } } },
    ],
    ['a rehearsed record', record('Executing', 'DryRun')],
    ['an action that takes no replica', record('Executing', 'Auto', 'w', [2, 2])],
    ['a record of another workload', record('Executing', 'Auto', 'other')],
  ])('gives no credit for %s', (_, each) => {
    const pods = [pod({ uid: 'target' }), pod({ ready: false })];
    expect(population([workload(2)], pods, [each])).toEqual({
      total: 2,
      healthy: 1,
    });
  });

  it('knows its own action by the pod that is gone, though the record was read just before', () => {
    const records = [record('Admitted')];
    expect(population([workload(2)], [pod()], records)).toEqual({ total: 2, healthy: 2 });
  });

  it('counts a pod that was taken out of its ReplicaSet until its replacement is Ready', () => {
    const released = pod({ annotations: { 'homeostat.dev/released': '{}' } });
    for (const pods of [[released], [released, pod({ ready: false })], [released, pod()]]) {
      expect(population([workload(1)], pods, [])).toEqual({ total: 1, healthy: 1 });
    }
  });

  it('never counts more healthy than there are', () => {
    const records = [record('Executing'), record('Settling')];
    expect(population([workload(2)], [pod(), pod()], records)).toEqual({ total: 2, healthy: 2 });
  });

  it('looks at each pod once, however many workloads there are', () => {
    let looks = 0;
    const workloads = Array.from({ length: 50 }, (_, index) => ({
      ...workload(1),
      ref: { uid: `w${index}` } as WorkloadFacts['ref'],
    }));
    const pods = workloads.map(({ ref }) => ({
      ...pod(),
      get workloadUid() {
        looks += 1;
        return ref.uid;
      },
    }));
    expect(population(workloads, pods, [])).toEqual({ total: 50, healthy: 50 });
    expect(looks).toBeLessThanOrEqual(pods.length);
  });

  it('leaves out pods of workloads that are not selected', () => {
    expect(population([workload(1)], [pod(), pod({ ready: false }, 'x')], [])).toEqual({
      total: 1,
      healthy: 1,
    });
  });
});

describe('two of four workloads', () => {
  const ago = (ms: number): string => new Date(NOW - ms).toISOString();
  const unready = (ms: number, reason = 'ContainersNotReady') => ({
    type: 'Ready',
    status: 'False',
    reason,
    lastTransitionTime: ago(ms),
  });
  const crashed = (reason: string, restartCount: number, endedMs = SECOND, delay = '5m0s') => ({
    conditions: [unready(SECOND)],
    containerStatuses: [
      {
        name: 'app',
        restartCount,
        state: { waiting: { reason: 'CrashLoopBackOff', message: `back-off ${delay} restarting` } },
        lastState: { terminated: { reason, finishedAt: ago(endedMs) } },
      },
    ],
  });
  const pending = (ms: number) => ({
    phase: 'Pending',
    conditions: [{ type: 'PodScheduled', status: 'False' }],
    ageMs: ms,
  });
  const lost = (ms: number) => ({
    conditions: [unready(ms, ''), { type: 'ContainersReady', status: 'True' }],
  });
  const ready = { conditions: [{ type: 'Ready', status: 'True' }] };
  const podOf = ({ ageMs = 5 * HOUR, isDeleting = false, ...status }) =>
    observedPod({
      metadata: {
        namespace: 'shop',
        name: 'a',
        uid: 'a',
        resourceVersion: '1',
        creationTimestamp: ago(ageMs),
        ...(isDeleting && { deletionTimestamp: ago(0) }),
      },
      spec: { nodeName: 'n', containers: [{ name: 'app' }] },
      status: { phase: 'Running', ...status },
    }) as ObservedPod;
  const evicted = (ms: number) => ({ ...lost(ms), isDeleting: true });

  it.each<[string, boolean, readonly object[], number?]>([
    ['have just lost their readiness', true, [{ conditions: [unready(MINUTE)] }]],
    ['have begun to crash', true, [crashed('Error', 3)]],
    ['have crashed for hours, and were just Ready for a moment', false, [crashed('Error', 30)]],
    ['have begun to crash, and did so often last week', true, [crashed('Error', 30, 0, '1m20s')]],
    ['were just OOM-killed', false, [crashed('OOMKilled', 1)]],
    ['fail now, and were OOM-killed often an hour ago', true, [crashed('OOMKilled', 30, HOUR)]],
    ['have just become Pending', true, [pending(MINUTE)]],
    ['have been Pending for hours', false, [pending(2 * HOUR)]],
    ['are new, and have never worked', false, [pending(MINUTE)], MINUTE],
    ['are new, and lose their node', true, [lost(SECOND)], MINUTE],
    ['have no pod', true, []],
    ['lost their node, and find no other', true, [evicted(HOUR / 2), pending(25 * MINUTE)]],
    ['lost their node hours ago', false, [evicted(2 * HOUR)]],
    ['lost their node, and run elsewhere', false, [evicted(6 * MINUTE), ready]],
    [
      'fail now, beside a pod that was lost long ago',
      true,
      [evicted(2 * HOUR), crashed('Error', 1)],
    ],
  ])('%s: storm %s', (_, isStorm, statuses, ageMs = 5 * HOUR) => {
    const workloads = ['a', 'b', 'c', 'd'].map((uid) => ({
      ...workload(1),
      ref: { uid } as WorkloadFacts['ref'],
      createdAtMs: NOW - ageMs,
    }));
    const pods = workloads.flatMap(({ ref }, i) =>
      (i < 2 ? statuses : [ready]).map((status) => ({ ...podOf(status), workloadUid: ref.uid })),
    );
    expect(activeStorm(policy(), gathered(workloads, pods, [], NOW), NOW) !== null).toBe(isStorm);
  });
});
