// SPDX-License-Identifier: Apache-2.0
// One night of the workload `web`, on which everybody had a hand. Whoever asks does so at ten past three.
import type { Canned } from './canned-cluster.ts';

const NAMESPACE = 'shop';
const at = (time: string): string => `2026-03-02T${time}Z`;

const meta = (name: string, more: object = {}) => ({
  name,
  namespace: NAMESPACE,
  uid: `uid-${name}`,
  resourceVersion: '1',
  ...more,
});

const ownedBy = (kind: string, name: string) => ({
  ownerReferences: [{ apiVersion: 'apps/v1', kind, name, uid: `uid-${name}`, controller: true }],
});

const replicaSet = (name: string, created: string, revision: number, image: string): Canned => ({
  in: 'replicasets',
  object: {
    metadata: meta(name, {
      ...ownedBy('Deployment', 'web'),
      creationTimestamp: created,
      annotations: { 'deployment.kubernetes.io/revision': String(revision) },
    }),
    spec: { template: { spec: { containers: [{ name: 'web', image }] } } },
  },
});

const pod = (name: string, lastState: object = {}, restartCount = 0): Canned => ({
  in: 'pods',
  object: {
    metadata: meta(name, ownedBy('ReplicaSet', 'web-6d4b8c7f5')),
    status: { phase: 'Running', containerStatuses: [{ name: 'web', restartCount, lastState }] },
  },
});

interface Heard {
  readonly time: string;
  readonly about: readonly [kind: string, name: string];
  readonly reason: string;
  readonly message: string;
  readonly count?: number;
}

const event = ({ time, about: [kind, name], reason, message, count = 1 }: Heard): Canned => ({
  in: 'events',
  object: {
    metadata: meta(`${name}.${time}.${reason}`),
    involvedObject: { kind, name, namespace: NAMESPACE },
    reason,
    message,
    count,
    firstTimestamp: at(time),
    lastTimestamp: at(time),
  },
});

const action = (name: string, status: object, pods: string): Canned => ({
  in: 'healingactions',
  object: {
    metadata: meta(name, { creationTimestamp: at('02:40:00') }),
    spec: {
      workload: { kind: 'Deployment', name: 'web' },
      target: { name: pods },
      action: { restart: {} },
      cause: { summary: 'web: the memory baseline rises steadily by 61 MiB an hour' },
    },
    status,
  },
});

/** Everything that stands in the cluster in the morning. */
export const ONE_NIGHT: readonly Canned[] = [
  {
    in: 'deployments',
    object: {
      metadata: meta('web', {
        managedFields: [
          {
            manager: 'helm',
            time: at('01:00:00'),
            fieldsV1: { 'f:spec': { 'f:template': {} } },
          },
          {
            manager: 'kubectl',
            time: at('01:30:00'),
            fieldsV1: { 'f:spec': { 'f:replicas': {} } },
          },
        ],
      }),
      spec: { replicas: 5, selector: { matchLabels: { app: 'web' } } },
      status: { readyReplicas: 4 },
    },
  },
  {
    in: 'namespaces',
    object: { metadata: { name: 'shop', annotations: { 'homeostat.dev/freeze': 'bob: sale' } } },
  },
  replicaSet('web-5c9f7d6b8', '2026-02-20T09:00:00Z', 6, 'shop/web:1.3'),
  replicaSet('web-6d4b8c7f5', at('01:00:00'), 7, 'shop/web:1.4'),
  pod('web-6d4b8c7f5-k2x9p'),
  pod(
    'web-6d4b8c7f5-z7w4q',
    { terminated: { reason: 'OOMKilled', exitCode: 137, finishedAt: at('02:10:00') } },
    2,
  ),
  {
    in: 'horizontalpodautoscalers',
    object: {
      metadata: meta('web-load'),
      spec: { scaleTargetRef: { kind: 'Deployment', name: 'web' }, minReplicas: 3, maxReplicas: 5 },
      status: {
        desiredReplicas: 5,
        conditions: [
          { type: 'AbleToScale', status: 'True', message: 'ready for new scale' },
          {
            type: 'ScalingLimited',
            status: 'True',
            message: 'the desired replica count is more than the maximum replica count',
          },
        ],
      },
    },
  },
  {
    in: 'horizontalpodautoscalers',
    object: {
      metadata: meta('other'),
      spec: { scaleTargetRef: { kind: 'Deployment', name: 'other' }, maxReplicas: 9 },
    },
  },
  event({
    time: '01:00:02',
    about: ['Deployment', 'web'],
    reason: 'ScalingReplicaSet',
    message: 'Scaled up replica set web-6d4b8c7f5 from 0 to 1',
  }),
  event({
    time: '01:00:40',
    about: ['Deployment', 'web'],
    reason: 'ScalingReplicaSet',
    message: 'Scaled down replica set web-5c9f7d6b8 from 2 to 0',
  }),
  event({
    time: '01:30:01',
    about: ['Deployment', 'web'],
    reason: 'ScalingReplicaSet',
    message: 'Scaled up replica set web-6d4b8c7f5 from 2 to 3',
  }),
  event({
    time: '02:20:00',
    about: ['HorizontalPodAutoscaler', 'web-load'],
    reason: 'SuccessfulRescale',
    message: 'New size: 5; reason: cpu resource utilization (percentage of request) above target',
  }),
  event({
    time: '02:20:01',
    about: ['Deployment', 'web'],
    reason: 'ScalingReplicaSet',
    message: 'Scaled up replica set web-6d4b8c7f5 from 3 to 5',
  }),
  event({
    time: '02:30:00',
    about: ['Pod', 'web-6d4b8c7f5-k2x9p'],
    reason: 'Killing',
    count: 3,
    message: 'Container web failed liveness probe, will be restarted',
  }),
  event({
    time: '02:31:00',
    about: ['Pod', 'web-6d4b8c7f5-k2x9p'],
    reason: 'Killing',
    message: 'Stopping container web',
  }),
  event({
    time: '02:32:00',
    about: ['Pod', 'web-api-6d4b8c7f5-k2x9p'],
    reason: 'EvictedByVPA',
    message: 'of another workload',
  }),
  event({
    time: '02:35:00',
    about: ['Pod', 'web-6d4b8c7f5-b8b8b'],
    reason: 'EvictedByVPA',
    message: 'Pod was evicted by VPA Updater to apply resource recommendation.',
  }),
  action(
    'leaks-1',
    {
      phase: 'Succeeded',
      finishedAt: at('02:50:00'),
      message: 'the new pod stayed Ready and has 184 MiB of memory left',
      replacement: { name: 'web-6d4b8c7f5-m4m4m' },
    },
    'web-6d4b8c7f5-c5c5c',
  ),
  action(
    'leaks-2',
    { phase: 'AwaitingApproval', approval: { deadline: '2026-03-03T02:40:00Z' } },
    'web-6d4b8c7f5-z7w4q',
  ),
  {
    in: 'incidents',
    object: {
      metadata: meta('inc-1'),
      spec: { subject: { workload: { name: 'web' }, pod: { name: 'web-6d4b8c7f5-k2x9p' } } },
      status: {
        state: 'Open',
        openedAt: at('03:00:00'),
        // What a stranger may write into a message must not reach the terminal.
        message: 'a PodDisruptionBudget \u001b[2J\u009b31m\u202e stands against it\nand more',
        cause: { summary: 'web: the memory baseline rises steadily by 12 MiB an hour' },
      },
    },
  },
];
