// SPDX-License-Identifier: Apache-2.0

import { describe, expect, it } from 'vitest';
import { known } from '../../../../../../src/base/domain/actions/fact.ts';
import type { ApiRequest } from '../../../../../../src/base/domain/cluster/cluster.ts';
import { restart } from '../../../../../../src/control/healing/actions/restart/action.ts';
import { revert } from '../../../../../../src/control/healing/actions/undo/revert/action.ts';
import { rollback } from '../../../../../../src/control/healing/actions/undo/rollback/action.ts';
import type { Action, ActionFacts } from '../../../../../../src/control/healing/execute/action.ts';
import { withClaimUsers } from '../../../../../../src/control/healing/execute/gather/claim-users.ts';
import { repairActions } from '../../../../../../src/control/quorum/decide/repair/guards.ts';
import { startupOf } from '../../../../../../src/kubernetes/objects/pod-startup.ts';
import { released } from '../../actions/undo/rollback/released.ts';

const usual = released();
const time = (seconds: number) => new Date(1_000 * seconds).toISOString();
const running = (seconds: number) => ({ state: { running: { startedAt: time(seconds) } } });
const ranFor = (seconds: number) => ({
  lastState: { terminated: { startedAt: time(100), finishedAt: time(100 + seconds) } },
});
const mounting = (claimName: string, readOnly = false) => ({
  volumes: [{ name: 'data', persistentVolumeClaim: { claimName, readOnly } }],
});
const reasonsOf = (action: Action, facts: ActionFacts) =>
  action.preconditions
    .filter(({ objection }) => objection(facts) !== null)
    .map(({ reason }) => reason);
const reverting = (
  kind: string,
  path: readonly string[],
  changed: unknown,
  healthy: unknown,
  live: object,
) =>
  ({
    edits: [
      {
        object: usual.workload.ref,
        kinds: [kind],
        manager: '',
        atMs: 5_000,
        uid: '',
        fields: [{ path, changed, healthy }],
      },
    ],
    live: [live],
    problems: [{ state: 'Firing' }],
  }) as never;

it.each([
  ['runs', 'Running', running(110), {}, 410],
  ['runs again after a crash', 'Running', { ...running(130), ...ranFor(5) }, {}, 430],
  ['was killed by its startup probe', 'Running', { ...running(400), ...ranFor(295) }, {}, 0],
  ['has been Ready', 'Running', running(90), {}, 0],
  ['is between two crashes', 'Running', ranFor(5), {}, 0],
  ['pulls its image', 'Pending', {}, {}, 350],
  ['has no image', 'Pending', { state: { waiting: { reason: 'ImagePullBackOff' } } }, {}, 0],
  ['converts in an init container', 'Pending', {}, running(110), 710],
])('the time to start of a pod that %s', (_, phase, status, init, seconds) => {
  const pod = {
    metadata: { creationTimestamp: time(50) },
    spec: {
      ...mounting('data'),
      initContainers: [{ volumeMounts: [{ name: 'data' }] }],
      containers: [{ startupProbe: { failureThreshold: 30 } }],
    },
    status: {
      phase,
      conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: time(100) }],
      containerStatuses: [status],
      initContainerStatuses: [init],
    },
  };
  expect(startupOf(pod).startsUntilMs).toBe(1_000 * seconds);
});

const starting = {
  ...usual.target,
  ready: false,
  templateHash: 'two',
  writableVolume: 'data',
  startsUntilMs: usual.nowMs + 1,
};

it.each([restart, rollback, revert] as Action[])(
  '$id stops no pod with data that is starting',
  (action) => {
    const reasons = (change: object) => {
      const target = { ...starting, ...change };
      return reasonsOf(action, {
        ...usual,
        target,
        peers: [target],
        revert: reverting('Template', ['spec', 'template', 'spec', 'a'], 1, 2, {
          spec: { template: { spec: { a: 1 } } },
        }),
      });
    };
    expect(
      [{}, { writableVolume: undefined }, { startsUntilMs: usual.nowMs }].map(reasons),
    ).toEqual([['TargetBusy'], [], []]);
  },
);

it('begins no repair of a quorum group that would delete a starting member', () => {
  const repair = { done: 0, steps: [{ deed: 'DeletePod', member: starting.name }] };
  const after = (ms: number) =>
    Object(repairActions.replaceMember.guards.cooldown).check({
      repair,
      plan: { live: true, target: { workload: usual.workload.ref } },
      records: known([], 0, ''),
      group: { pods: [starting], nowMs: usual.nowMs + ms },
    })?.reason;
  expect([after(0), after(1)]).toEqual(['TargetBusy', undefined]);
});

it('delays the eviction of a rollback if the container has started since', () => {
  const record = { spec: { intents: [{}, { verb: 'evict', preconditions: starting }] } };
  const after = (ms: number) =>
    rollback.settle({
      ...usual,
      nowMs: usual.nowMs + ms,
      record,
      done: 1,
      pods: [{ facts: starting }],
    } as never).kind;
  expect([after(0), after(1)]).toEqual(['waiting', 'settled']);
});

describe('a volume claim', () => {
  const job = (spec: object, status = {}) => ({ spec: { template: { spec } }, status });
  const ended = (type: string, seconds: number) => ({
    conditions: [{ type, status: 'True', lastTransitionTime: time(seconds) }],
  });
  const own = mounting('data-db-1');
  const reasons = async (action: Action, facts: ActionFacts, lists: Record<string, unknown>) => {
    const send = async ({ resource }: ApiRequest) =>
      lists[resource] === null
        ? { kind: 'unknown', message: '' }
        : { kind: 'ok', body: { items: lists[resource] } };
    const read = await withClaimUsers(
      { cluster: { send }, clock: { wallMs: () => 0 } } as never,
      action,
      known(facts, 0, ''),
    );
    return read.kind === 'known' ? reasonsOf(action, read.value) : ['unknown'];
  };

  it.each([
    ['a Job without a pod', { jobs: [job(own)] }, ['TargetBusy']],
    ['a backup', { jobs: [job(mounting('data-db-0', true))] }, ['TargetBusy']],
    ['a single pod', { pods: [{ spec: own }] }, ['TargetBusy']],
    ['a failed restore', { jobs: [job(own, ended('Failed', 9))] }, ['NoWayBack']],
    [
      'a repeated restore',
      { jobs: [job(own, ended('Failed', 9)), job(own, ended('Complete', 20))] },
      [],
    ],
    ['an old failure', { jobs: [job(own, ended('Failed', 1))] }, []],
    [
      'Jobs on other claims',
      { jobs: ['data-db-2', 'data-db-b-0'].map((name) => job(mounting(name))) },
      [],
    ],
    ['unreadable pods', { pods: null }, ['unknown']],
  ])('of a StatefulSet that would be scaled up, with %s', async (_, lists, expected) => {
    const workload = {
      metadata: { name: 'db' },
      spec: { replicas: 0, volumeClaimTemplates: [{ metadata: { name: 'data' } }] },
    };
    const facts = {
      ...usual,
      peers: [],
      read: { workload },
      revert: reverting('Replicas', ['spec', 'replicas'], 0, 2, workload),
    };
    expect(await reasons(revert as Action, facts, lists)).toEqual(expected);
  });

  it.each([restart, rollback] as Action[])(
    'that a Job uses delays $id, unless it only reads what the replicas share',
    async (action) => {
      const facts = { ...released(), rawTarget: { spec: own } };
      for (const each of Object(facts.read).revisions) Object.assign(each.spec.template.spec, own);
      const pod = { ...usual.target, claims: ['data-db-1'] };
      const found = [[pod], [pod, pod]].flatMap((peers) =>
        [own, mounting('data-db-1', true)].map((spec) =>
          reasons(action, { ...facts, peers }, { jobs: [job(spec)] }),
        ),
      );
      expect(await Promise.all(found)).toEqual([
        ['TargetBusy'],
        ['TargetBusy'],
        ['TargetBusy'],
        [],
      ]);
    },
  );
});
