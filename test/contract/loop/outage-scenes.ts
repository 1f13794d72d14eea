// SPDX-License-Identifier: Apache-2.0
/** Broken and ordinary states of a workload, with the messages of Kubernetes. */
import type { OutageReason } from '../../../src/base/domain/evidence/outage.ts';
import { timestamp } from '../../soak/cluster/objects.ts';
import { HTTP, type OutageStage, type PodState } from './outage-stage.ts';

type Scene = (stage: OutageStage) => unknown;

export const refused =
  (message: string, readyReplicas = 0): Scene =>
  (each) => {
    const failure = { type: 'ReplicaFailure', status: 'True', reason: 'FailedCreate', message };
    each.workload('web', 1, { status: { readyReplicas, conditions: [failure] } });
    if (readyReplicas > 0) each.pod('web-1');
  };
export const only =
  (state: PodState, ...events: readonly (readonly [string, string])[]): Scene =>
  (each) => {
    each.workload('web', 1).pod('web-1', { ageS: 0, ...state });
    for (const event of events) each.event('web-1', ...event);
  };
export const pending = (why: string): PodState => ({
  unschedulable: `0/3 nodes are available: ${why}. preemption: 0/3 nodes are available: 3 Preemption is not helpful for scheduling.`,
});
const probe = (port: number, more = {}) => ({ httpGet: { port }, ...more });
export const served = (each: OutageStage, container: object = HTTP) =>
  each.workload('web', 1).pod('web-1', { container });
export const secondWaits = (each: OutageStage, why: string) =>
  each
    .workload('web', 2)
    .pod('web-1')
    .pod('web-2', { ageS: 0, ...pending(why) });
/** The scheduler says the same, whichever pool the pod asks for. */
const inPool =
  (pool: string): Scene =>
  (each) => {
    const why =
      "1 node(s) didn't match Pod's node affinity/selector, 1 node(s) had untolerated taint(s), 1 node(s) were unschedulable";
    each.node('plain').node('gpu', 'gpu').node('old', 'node.kubernetes.io/unschedulable');
    only({ ...pending(why), nodeSelector: { pool } })(each);
  };
const evicted = (each: OutageStage, name: string, ageS: number, livedS: number, more = {}) => {
  const lastTransitionTime = timestamp(each.clock.wallMs() - 1_000 * (ageS - livedS));
  const conditions = [{ type: 'Ready', status: 'False', lastTransitionTime }];
  const message = 'The node was low on resource: memory.';
  return each.pod(name, {
    ageS,
    status: { phase: 'Failed', reason: 'Evicted', message, conditions, ...more },
  });
};

/** Containers that exit with 0 leave no reason in the status. */
const completedTwice = (each: OutageStage) => {
  const ended = { phase: 'Succeeded', reason: undefined };
  return evicted(evicted(served(each), 'web-2', 100, 50, ended), 'web-3', 50, 50, ended);
};

export const QUOTA = 'pods "web-x" is forbidden: exceeded quota: team, requested: pods=1';
const CONTROL_PLANE = '1 node(s) had untolerated taint {node-role.kubernetes.io/control-plane: }';
const REFUSED = 'probe failed: dial tcp 10.0.0.1:9090: connect: connection refused';
export const IMAGE: PodState = { waiting: ['ErrImagePull', 'web:2: not found'] };
export const LOST = {
  status: {
    conditions: [
      { type: 'Ready', status: 'False' },
      { type: 'ContainersReady', status: 'True' },
    ],
  },
};

export const GATED: PodState = {
  unschedulable: 'gated',
  status: { conditions: [{ type: 'PodScheduled', status: 'False', reason: 'SchedulingGated' }] },
};

const CRASHING: PodState = { waiting: ['CrashLoopBackOff'], lastTermination: 'Error' };
const killedBy = (kind: string) =>
  ['Killing', `Container app failed ${kind} probe, will be restarted`] as const;
const onTwoNodes =
  (state: PodState): Scene =>
  (each) =>
    each
      .workload('web', 0, {
        kind: 'DaemonSet',
        status: { desiredNumberScheduled: 2, numberReady: 1 },
      })
      .pod('web-1')
      .pod('web-2', { ageS: 0, ...state });
const overUdp = ({ server }: OutageStage) =>
  server.update(
    { group: '', resource: 'services' },
    { namespace: 'shop', name: 'web' },
    ({ spec }) => Object.assign(spec.ports[0], { protocol: 'UDP' }),
  );

export const OUTAGES: readonly (readonly [OutageReason, words: string, Scene])[] = [
  ['QuotaExceeded', 'exceeded quota: team', refused(QUOTA)],
  ['QuotaExceeded', 'requested: pods=1', refused(QUOTA, 1)],
  [
    'ServiceAccountMissing',
    'serviceaccount "web"',
    refused(
      'pods "web-" is forbidden: error looking up service account shop/web: serviceaccount "web" not found',
    ),
  ],
  [
    'PodsNotCreated',
    'violates PodSecurity',
    refused('pods "web-x" is forbidden: violates PodSecurity'),
  ],
  [
    'QuotaExceeded',
    'FailedCreate',
    (each) =>
      each
        .workload('web', 1, { kind: 'StatefulSet' })
        .event('web', 'FailedCreate', `create Pod web-0 in StatefulSet web failed error: ${QUOTA}`),
  ],
  [
    'NodesCordoned',
    'were unschedulable',
    only(
      pending("1 node(s) were unschedulable, 2 node(s) didn't match Pod's node affinity/selector"),
    ),
  ],
  [
    'AffinityUnmet',
    'node affinity',
    only(pending(`${CONTROL_PLANE}, 2 node(s) didn't match Pod's node affinity/selector`)),
  ],
  [
    'AffinityUnmet',
    'anti-affinity',
    only(pending("3 node(s) didn't match pod anti-affinity rules")),
  ],
  [
    'TaintNotTolerated',
    '{gpu: yes}',
    (each) => secondWaits(each, '3 node(s) had untolerated taint {gpu: yes}'),
  ],
  ['AffinityUnmet', 'taint(s)', inPool('typo')],
  ['TaintNotTolerated', 'taint(s)', inPool('gpu')],
  ['NodesCordoned', 'taint(s)', inPool('old')],
  ['NoCapacity', 'Insufficient cpu', only(pending(`${CONTROL_PLANE}, 2 Insufficient cpu`))],
  [
    'NoCapacity',
    'max node group size',
    (each) =>
      secondWaits(each, '3 Insufficient cpu').event(
        'web-2',
        'NotTriggerScaleUp',
        '1 max node group size reached',
      ),
  ],
  [
    'ClaimUnbound',
    'unbound immediate',
    only(pending('pod has unbound immediate PersistentVolumeClaims')),
  ],
  ['ImageUnavailable', 'web:2: not found', only(IMAGE)],
  [
    'ConfigMissing',
    'secret "db"',
    only({ waiting: ['CreateContainerConfigError', 'secret "db" not found'] }),
  ],
  [
    'ConfigMissing',
    'configmap "app"',
    only({ waiting: ['ContainerCreating'] }, [
      'FailedMount',
      'MountVolume.SetUp failed for volume "v" : configmap "app" not found',
    ]),
  ],
  [
    'ContainerNotCreated',
    'runAsNonRoot',
    only({ waiting: ['CreateContainerConfigError', 'container has runAsNonRoot'] }),
  ],
  [
    'ProbePort',
    'connection refused',
    only({ container: { ...HTTP, readinessProbe: probe(9090) } }, [
      'Unhealthy',
      `Readiness ${REFUSED}`,
    ]),
  ],
  [
    'ProbePort',
    'livenessProbe',
    only(
      {
        container: { ...HTTP, livenessProbe: probe(9090) },
        waiting: ['CrashLoopBackOff'],
        lastTermination: 'Error',
      },
      ['Killing', 'Container app failed liveness probe, will be restarted'],
    ),
  ],
  ['OOMKilled', 'OOMKilled', only({ waiting: ['CrashLoopBackOff'], lastTermination: 'OOMKilled' })],
  [
    'Crashing',
    'Error',
    only({
      container: { ...HTTP, livenessProbe: probe(9090) },
      waiting: ['CrashLoopBackOff'],
      lastTermination: 'Error',
    }),
  ],
  [
    'NotReady',
    'statuscode: 503',
    (each) =>
      each
        .workload('web', 2)
        .pod('web-1')
        .pod('web-2', { ageS: 0 })
        .event(
          'web-2',
          'Unhealthy',
          'Readiness probe failed: HTTP probe failed with statuscode: 503',
        ),
  ],
  ['NodeLost', 'node-1', only(LOST)],
  ['Crashing', 'web-2', onTwoNodes(CRASHING)],
  [
    'Crashing',
    'pod web-2',
    (each) => {
      onTwoNodes(CRASHING)(each);
      return each.pod('web-3');
    },
  ],
  [
    'KilledByProbe',
    'statuscode: 404',
    only(
      { ...CRASHING, container: { ...HTTP, livenessProbe: probe(8080) } },
      ['Unhealthy', 'Liveness probe failed: statuscode: 404'],
      killedBy('liveness'),
    ),
  ],
  [
    'KilledByProbe',
    'startup probe',
    only({ ...CRASHING, container: { ...HTTP, startupProbe: probe(15_020) } }, killedBy('startup')),
  ],
  [
    'OOMKilled',
    'OOMKilled',
    only({ ...CRASHING, lastTermination: 'OOMKilled' }, killedBy('liveness')),
  ],
  ['NotScheduled', 'no scheduler', only({ unschedulable: '-', status: { conditions: [] } })],
  [
    'VolumeUnavailable',
    'not a directory',
    only(
      { waiting: ['ContainerCreating'] },
      ['FailedMount', 'hostPath type check failed: /data is not a directory'],
      ['FailedMount', 'Unable to attach or mount volumes: timed out'],
    ),
  ],
  [
    'TaintNotTolerated',
    'taint(s)',
    (each) => {
      each
        .node('a', 'gpu')
        .node('b', 'node-role.kubernetes.io/control-plane', 'node.kubernetes.io/unschedulable');
      only(pending('1 node(s) had untolerated taint(s), 1 node(s) were unschedulable'))(each);
    },
  ],
  [
    'AffinityUnmet',
    'pod affinity',
    only(pending("1 node(s) were unschedulable, 2 node(s) didn't match pod affinity rules")),
  ],
  [
    'Evicted',
    'replacements too',
    (each) =>
      [1, 2, 3].reduce((on, n) => evicted(on, `web-${n + 1}`, n * 2_400, 2_400), served(each)),
  ],
  [
    'ConfigMissing',
    'has not started',
    (each) =>
      served(each)
        .pod('web-2', { ageS: 0, waiting: ['ContainerCreating'] })
        .event('web-2', 'FailedMount', 'secret "tls" not found'),
  ],
  ['ImageUnavailable', 'web-2', (each) => served(each).pod('web-2', { ageS: 600, ...IMAGE })],
  [
    'ServiceProtocol',
    'only UDP',
    async (each) => overUdp(await served(each).service('web', { app: 'web' }, 8080).run(20)),
  ],
  [
    'ServiceProtocol',
    'only UDP',
    (each) =>
      overUdp(
        served(each, { ...HTTP, readinessProbe: probe(8080) }).service('web', { app: 'web' }, 8080),
      ),
  ],
  [
    'Evicted',
    'low on resource',
    (each) => evicted(evicted(served(each), 'web-2', 100, 50), 'web-3', 50, 50),
  ],
  [
    'Evicted',
    'exceeds the limit',
    (each) =>
      completedTwice(each).event('web-3', 'Evicted', 'Usage of EmptyDir volume exceeds the limit'),
  ],
  [
    'ProbePort',
    'livenessProbe',
    async (each) => {
      const container = { ...HTTP, livenessProbe: probe(9090) };
      await each
        .workload('web', 1)
        .pod('web-1', { container, status: { containerStatuses: [] } })
        .run(5);
      each
        .pod('web-1', {
          container,
          ageS: 0,
          waiting: ['CrashLoopBackOff'],
          lastTermination: 'Error',
        })
        .event('web-1', 'Killing', 'Container app failed liveness probe');
    },
  ],
  [
    'Evicted',
    'disk-pressure',
    (each) =>
      evicted(each.workload('web', 1), 'web-1', 900, 900).pod('web-2', {
        ageS: 0,
        ...pending('3 node(s) had untolerated taint {node.kubernetes.io/disk-pressure: }'),
      }),
  ],
  ['ServiceSelector', 'app=wbe', (each) => served(each).service('web-svc', { app: 'wbe' }, 8080)],
  [
    'ServicePort',
    'targetPort https',
    (each) => served(each).service('front', { app: 'web' }, 'https'),
  ],
  [
    'ServicePort',
    'targetPort 80',
    (each) =>
      served(each, { ...HTTP, readinessProbe: probe(8080) }).service('web', { app: 'web' }, 80),
  ],
];

export const ORDINARY: readonly (readonly [string, seconds: number, Scene])[] = [
  ['scaling to zero', 120, (each) => each.workload('web', 0).service('web', { app: 'web' }, 8080)],
  ['a pod behind a scheduling gate', 120, (each) => each.workload('web', 1).pod('web-1', GATED)],
  ['a surge that waits', 120, (each) => served(each).pod('web-2', { ageS: 0, ...IMAGE })],
  [
    'a wait for capacity beside Ready replicas',
    500,
    (each) => secondWaits(each, '3 Insufficient cpu'),
  ],
  [
    'a drain',
    200,
    (each) =>
      secondWaits(
        each,
        "1 node(s) were unschedulable, 2 node(s) didn't match pod anti-affinity rules",
      ).event('web-2', 'NotTriggerScaleUp', 'no'),
  ],
  [
    'a wait for an announced node',
    500,
    only(pending('3 Insufficient cpu'), ['Nominated', 'Pod should schedule on: nodeclaim/a']),
  ],
  ['a first start', 240, only({})],
  ['a DaemonSet on a node that shuts down', 300, onTwoNodes(LOST)],
  ['a DaemonSet on a node that joins', 300, onTwoNodes({ waiting: ['ContainerCreating'] })],
  [
    'a start behind the probe of a mesh',
    240,
    only({ container: { ...HTTP, readinessProbe: probe(15_020) } }),
  ],
  [
    'a UDP port whose protocol is not declared',
    120,
    (each) => overUdp(served(each).service('web', { app: 'web' }, 8080)),
  ],
  [
    'two evictions that are far apart',
    120,
    (each) => evicted(evicted(served(each), 'web-2', 4_800, 2_400), 'web-3', 2_400, 2_400),
  ],
  [
    'a start within its startup probe',
    600,
    only({ container: { startupProbe: probe(8080, { failureThreshold: 60 }) } }),
  ],
  [
    'a slow start on an undeclared port that answers',
    240,
    only({ container: { ...HTTP, readinessProbe: probe(15_020) } }, [
      'Unhealthy',
      'Readiness probe failed: HTTP probe failed with statuscode: 500',
    ]),
  ],
  [
    'a long pull after a failed mount',
    240,
    only(
      { waiting: ['ContainerCreating'] },
      ['FailedMount', 'secret "tls" not found'],
      ['Pulling', 'Pulling image'],
    ),
  ],
  ['pods that have ended without an eviction', 120, completedTwice],
  ['one eviction', 120, (each) => evicted(served(each), 'web-2', 900, 900)],
  [
    'a port that is only not declared',
    120,
    (each) => served(each).service('web', { app: 'web' }, 80),
  ],
  [
    'an unused port of a Service',
    120,
    (each) => served(each).service('web', { app: 'web' }, 'http', 'metrics'),
  ],
  [
    'a Service that is switched to another workload',
    120,
    (each) =>
      served(each).workload('green', 1).pod('green-1').service('web', { app: 'green' }, 8080),
  ],
  [
    'a Service of a workload at zero',
    120,
    (each) => served(each).workload('green', 0).service('web', { app: 'green' }, 8080),
  ],
  [
    'a role that no pod has any more',
    120,
    async (each) => {
      await served(each)
        .pod('web-1', { labels: { role: 'replica' } })
        .service('reads', { role: 'replica' }, 8080)
        .run(20);
      each.pod('web-1');
    },
  ],
];
