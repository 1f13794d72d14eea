// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { observedPod } from '../../../../src/kubernetes/objects/pod-facts.ts';
import { trimmed } from '../../../../src/kubernetes/objects/trimmed.ts';
import { ObjectDeltas } from '../../../../src/operator/manager/object-deltas.ts';

const [CREATED, STARTED, LOST] = ['00', '01', '30'].map((m) => `2026-03-01T10:${m}:00Z`);

/** The facts that the analysis gets of a pod, after the trimming of the watch. */
const sent = (status: object, { metadata = {}, spec = {} } = {}) => {
  const raw = {
    metadata: {
      namespace: 'shop',
      name: 'db-0',
      uid: 'u',
      resourceVersion: '1',
      creationTimestamp: CREATED,
      ...metadata,
    },
    spec: { nodeName: 'n1', containers: [{ name: 'app' }], ...spec },
    status,
  };
  const pod = observedPod(trimmed({ group: '', resource: 'pods' }, raw));
  const [delta] = new ObjectDeltas().next(new Map([['u', pod && { pod, owner: null }]]));
  return delta?.kind === 'upsert' ? delta.containers[0] : undefined;
};

const RUNNING = { running: { startedAt: STARTED } };
const status = (phase: string, state: object, ready: object = {}, containersReady = 'False') => ({
  phase,
  conditions: [
    { type: 'PodScheduled', status: 'True' },
    { type: 'ContainersReady', status: containersReady },
    {
      type: 'Ready',
      status: 'False',
      reason: 'ContainersNotReady',
      lastTransitionTime: LOST,
      ...ready,
    },
  ],
  containerStatuses: [{ name: 'app', state }],
});
const NODE_LOST = status('Running', RUNNING, { reason: undefined }, 'True');
const FROM_START = { lastTransitionTime: CREATED };
const waiting = (reason: string, message = '') => ({ waiting: { reason, message } });
const DELETING = { metadata: { deletionTimestamp: LOST } };

describe('the trouble of a pod', () => {
  it('is what the scheduler says, for a pod without container statuses', () => {
    const message = '0/3 nodes are available: 3 Insufficient memory.';
    const conditions = [
      { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message },
    ];
    expect(sent({ phase: 'Pending', conditions }, { spec: { nodeName: '' } })?.podTrouble).toEqual({
      state: 'Unschedulable',
      text: 'Pending: Unschedulable (0/3 nodes are available: 3 Insufficient memory)',
      sinceMs: Date.parse(CREATED ?? ''),
    });
  });

  it.each([
    ['Starting', '', status('Pending', waiting('ContainerCreating'), FROM_START)],
    ['Starting', '', status('Running', RUNNING, FROM_START)],
    ['Waiting', 'ErrImagePull (denied)', status('Pending', waiting('ErrImagePull', 'denied'))],
    ['Waiting', 'CrashLoopBackOff', status('Running', waiting('CrashLoopBackOff'))],
    [
      'Waiting',
      'OOMKilled',
      status('Running', { terminated: { reason: 'OOMKilled', finishedAt: LOST } }),
    ],
    [
      'Waiting',
      'migrate is in ImagePullBackOff',
      {
        ...status('Pending', waiting('PodInitializing')),
        initContainerStatuses: [{ name: 'migrate', state: waiting('ImagePullBackOff') }],
      },
    ],
    ['NotReady', 'not Ready', status('Running', RUNNING)],
    ['NotReady', 'Gates', status('Running', RUNNING, { reason: 'ReadinessGatesNotReady' }, 'True')],
    ['NodeLost', 'n1', NODE_LOST],
  ])('is %s: %s', (state, words, found) => {
    expect(sent(found)?.podTrouble).toMatchObject({ state, text: expect.stringContaining(words) });
  });

  it('is none while it is Ready, has ended or is being deleted, unless its node is lost', () => {
    expect(sent(status('Running', RUNNING, { status: 'True' }))).not.toHaveProperty('podTrouble');
    expect(sent(status('Succeeded', {}))).not.toHaveProperty('podTrouble');
    expect(sent(status('Running', RUNNING), DELETING)).not.toHaveProperty('podTrouble');
    expect(sent(NODE_LOST, DELETING)?.podTrouble).toMatchObject({
      state: 'NodeLost',
      sinceMs: Date.parse(LOST ?? ''),
    });
  });

  it('has a bounded text', () => {
    const found = sent(status('Pending', waiting('ErrImagePull', 'x\n'.repeat(5_000))));
    expect(found?.podTrouble?.text).toMatch(/^.{200,300}$/);
  });
});

describe('the CPU limit of a container', () => {
  const limit = (cpu: string) => ({ resources: { limits: { cpu } } });
  it('is what the kubelet reports, else its own, else that of the pod', () => {
    const spec = { ...limit('2'), containers: [{ name: 'app', ...limit('500m') }] };
    const resized = { containerStatuses: [{ name: 'app', ...limit('250m') }] };
    expect(
      [sent(resized, { spec }), sent({}, { spec }), sent({}, { spec: limit('2') }), sent({})].map(
        (facts) => facts?.cpuLimitCores,
      ),
    ).toEqual([0.25, 0.5, 2, undefined]);
  });
});

it('sees in a trimmed pod that its container was stopped, as after a failed probe', () => {
  const time = '2026-03-01T12:00:00Z';
  const lastState = { terminated: { reason: 'Error', exitCode: 137, finishedAt: time } };
  const raw = {
    metadata: {
      namespace: 'shop',
      name: 'web',
      uid: 'a',
      resourceVersion: '1',
      creationTimestamp: time,
    },
    spec: { containers: [{ name: 'app' }] },
    status: { containerStatuses: [{ name: 'app', lastState }] },
  };
  const pod = observedPod(trimmed({ group: '', resource: 'pods' }, raw));
  expect(pod?.facts.containers[0]?.lastTermination?.isStopped).toBe(true);
});
