// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { podFacts } from '../../../../src/kubernetes/objects/pod-facts.ts';
import { historyOf } from '../../../../src/offline/backtest/history.ts';
import { livesOf } from '../../../../src/offline/backtest/lives.ts';
import { PastCluster, placeOf } from '../../../../src/offline/backtest/past-cluster.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';
import {
  list,
  marked,
  object,
  pod,
  REVISION,
  replicaSet,
  START_MS,
  template,
  time,
  workload,
} from './past.ts';

const ms = (second: number): number => START_MS + 1_000 * second;

const heard = (name: string, from: number, to: number, uid = '') => ({
  namespace: 'shop',
  name,
  uid,
  firstMs: ms(from),
  lastMs: ms(to),
  requests: (to - from) / 5,
});

const pastOf = (documents: readonly object[], ...pods: ReturnType<typeof heard>[]) => {
  const items = { traces: 0, metrics: 0, logs: 0 };
  const recording = { files: [], notes: [], fromMs: ms(0), toMs: ms(1_000), items, pods };
  const { changes, notes } = historyOf(livesOf(documents), recording);
  const at = (second: number, kind: string) =>
    new PastCluster(new VirtualClock(ms(second)), changes).server.all(placeOf(object(kind, '', 0)));
  return {
    at,
    notes,
    podsAt: (second: number) => at(second, 'Pod').map(({ metadata }) => metadata.uid),
  };
};

describe('the past, from one list', () => {
  const { at, podsAt, notes } = pastOf(
    [
      list(
        workload(1),
        replicaSet('a', -9_000, '3', '1'),
        replicaSet('b', 300, '2'),
        pod('web-a-33333', 600),
      ),
    ],
    heard('web-a-11111', 3, 310),
    heard('web-b-22222', 308, 610),
    heard('job-1', 0, 9),
  );

  it.each([
    [0, 'a', ['1'], ['web-a-11111']],
    [299, 'a', ['1'], ['web-a-11111']],
    [300, 'b', ['1', '2'], ['web-a-11111', 'web-b-22222']],
    [599, 'b', ['1', '2'], ['web-b-22222']],
    [600, 'a', ['3', '2'], ['web-b-22222', 'web-a-33333']],
    [700, 'a', ['3', '2'], ['web-a-33333']],
  ])('has a rollout and its rollback: second %i', (second, image, revisions, pods) => {
    expect(at(second, 'Deployment')[0]?.spec).toMatchObject({
      replicas: 1,
      template: template(image),
    });
    expect(
      at(second, 'ReplicaSet').map(({ metadata }) => metadata.annotations?.[REVISION]),
    ).toEqual(revisions);
    expect(podsAt(second)).toEqual(pods);
  });

  it('says which pods it has made up, and which it cannot place', () => {
    expect(notes).toEqual([
      expect.stringContaining('only from telemetry: 2'),
      expect.stringContaining('shop/job-1'),
    ]);
  });

  it('tells of no restart before it happened', () => {
    const terminated = { reason: 'OOMKilled', startedAt: time(200), finishedAt: time(499) };
    const status = {
      restartCount: 2,
      state: { running: { startedAt: time(500) } },
      lastState: { terminated },
    };
    const past = pastOf([pod('web-a-11111', 0, status)]);
    expect(
      [100, 300, 500].map((second) => podFacts(past.at(second, 'Pod')[0])?.containers[0]),
    ).toMatchObject([
      { restartCount: 0, startedAtMs: ms(0), lastTermination: null },
      { restartCount: 1, startedAtMs: ms(200), lastTermination: null },
      { restartCount: 2, startedAtMs: ms(500), lastTermination: { reason: 'OOMKilled' } },
    ]);
  });

  it('has the former template and pod of a StatefulSet', () => {
    const revision = (image: string, second: number, number: number) => ({
      ...object('ControllerRevision', `web-${image}`, second, 'StatefulSet/web'),
      revision: number,
      data: { spec: { template: template(image) } },
    });
    const present = { ...pod('web-0', 305), ...object('Pod', 'web-0', 305, 'StatefulSet/web') };
    const all = [
      workload(1, 'b', 'StatefulSet'),
      revision('a', -9_000, 1),
      revision('b', 300, 2),
      present,
    ];
    const past = pastOf([list(...all)], heard('web-0', 0, 306, 'former'));
    expect([100, 400].map(past.podsAt)).toEqual([['former'], ['web-0']]);
    expect(past.at(100, 'StatefulSet')[0]?.spec.template).toEqual(template('a'));
    expect(podFacts(past.at(100, 'Pod')[0])?.templateHash).toBe('web-a');
  });
});

describe('the past, from more', () => {
  const [first, second] = [pod('web-a-11111', -50), pod('web-a-22222', 900)];

  it('ends a pod that a later list misses when it fell silent', () => {
    const set = marked(replicaSet('a', -9_000), { resourceVersion: '1' });
    const { podsAt } = pastOf([list(set, second), list(set, first)], heard('web-a-11111', 0, 400));
    expect([400, 401, 900].map(podsAt)).toEqual([['web-a-11111'], [], ['web-a-22222']]);
  });

  it('follows a watch', () => {
    const last = marked(first, { resourceVersion: '2000000', managedFields: [{ time: time(70) }] });
    const { podsAt } = pastOf([
      { type: 'ADDED', object: first },
      { type: 'DELETED', object: last },
    ]);
    expect([69, 70].map(podsAt)).toEqual([['web-a-11111'], []]);
  });
});

it.each([
  [-100, false],
  [-8_000, true],
])('a pod of second %i that last became Ready at 500 was Ready before: %s', (created, ready) => {
  const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: time(500) }];
  const listed = { ...pod('web-a-11111', created), status: { phase: 'Running', conditions } };
  const { at } = pastOf([list(workload(1), replicaSet('a', -9_000, '1'), listed)]);
  expect(podFacts(at(100, 'Pod')[0])?.ready).toBe(ready);
});

it.each([
  [1, { observedGeneration: 1, replicas: 3 }],
  [1, {}],
  [0, { observedGeneration: 1, unavailableReplicas: 3 }],
])(
  'assumes %i pods for a workload that is listed without any, with the status %j',
  (pods, status) => {
    expect(pastOf([list({ ...workload(1), status })]).podsAt(500)).toHaveLength(pods);
  },
);

it('has the former template, pod and counts of a DaemonSet', () => {
  const revision = (hash: string, second: number, number: number) => ({
    ...marked(object('ControllerRevision', `web-${hash}`, second, 'DaemonSet/web'), {
      labels: { 'controller-revision-hash': hash },
    }),
    revision: number,
    data: { spec: { template: template(hash) } },
  });
  const present = { ...pod('web-22222', 310), ...object('Pod', 'web-22222', 310, 'DaemonSet/web') };
  const all = [
    workload(1, 'b', 'DaemonSet'),
    revision('a', -9_000, 1),
    revision('b', 300, 2),
    present,
  ];
  const { at } = pastOf([list(...all)], heard('web-11111', 0, 306));
  expect(podFacts(at(100, 'Pod')[0])?.templateHash).toBe('a');
  expect([100, 303].map((second) => at(second, 'DaemonSet')[0])).toMatchObject([
    { spec: { template: template('a') }, status: { numberReady: 1, updatedNumberScheduled: 1 } },
    { spec: { template: template('b') }, status: { numberReady: 1, updatedNumberScheduled: 0 } },
  ]);
});
