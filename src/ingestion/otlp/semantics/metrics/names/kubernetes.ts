// SPDX-License-Identifier: Apache-2.0
import { increment, level, type OldName, type Quantity, type QuantityOptions } from './quantity.ts';

const NETWORK: QuantityOptions = {
  attributes: ['network.interface.name', 'network.io.direction'],
  rename: { interface: 'network.interface.name', direction: 'network.io.direction' },
};
const FAULT = 'system.paging.fault.type';

/** What the kubelet measures of a pod and of a node alike. */
const measured = (of: 'pod' | 'node'): Quantity[] => {
  const prefix = `k8s.${of}`;
  const scope = { scope: of } as const;
  const gauge = (quantity: 'container.memory.working_set' | 'container.memory.rss') =>
    of === 'pod' ? { gauge: { quantity, rank: 1 } } : {};
  return [
    level(`${prefix}.cpu.usage`, 'cpu', { ...scope, old: [`${prefix}.cpu.utilization`] }),
    increment(`${prefix}.cpu.time`, 'time', scope),
    level(`${prefix}.memory.working_set`, 'memory', {
      ...scope,
      ...gauge('container.memory.working_set'),
    }),
    level(`${prefix}.memory.rss`, 'memory', { ...scope, ...gauge('container.memory.rss') }),
    level(`${prefix}.memory.usage`, 'memory', scope),
    level(`${prefix}.memory.available`, 'memory', scope),
    increment(`${prefix}.paging.faults`, 'count', {
      ...scope,
      attributes: [FAULT],
      rename: { type: FAULT, 'system.paging.type': FAULT },
      old: [
        `${prefix}.memory.paging.faults`,
        [
          {
            name: `${prefix}.memory.page_faults`,
            set: { [FAULT]: 'minor' },
            isCounterGauge: true,
          },
          {
            name: `${prefix}.memory.major_page_faults`,
            set: { [FAULT]: 'major' },
            isCounterGauge: true,
          },
        ],
      ],
    }),
    level(`${prefix}.filesystem.available`, 'memory', scope),
    level(`${prefix}.filesystem.capacity`, 'memory', scope),
    level(`${prefix}.filesystem.usage`, 'memory', scope),
    increment(`${prefix}.network.io`, 'memory', { ...scope, ...NETWORK }),
    increment(`${prefix}.network.errors`, 'count', { ...scope, ...NETWORK }),
    level(`${prefix}.uptime`, 'time', { ...scope, isRising: true }),
  ];
};

/** What the pod's specification grants of a resource: of a container, and summed over a pod. */
const granted = (resource: 'cpu' | 'memory'): Quantity[] =>
  (['limit', 'request'] as const).flatMap((grant) => [
    level(`k8s.container.${resource}.${grant}.desired`, resource, {
      old: [`k8s.container.${resource}.${grant}`, `k8s.container.${resource}_${grant}`],
    }),
    level(`k8s.container.${resource}.${grant}.current`, resource),
    ...(['container', 'pod'] as const).map((of) =>
      level(`k8s.${of}.${resource}.${grant}.utilization`, 'ratio', {
        scope: of,
        old: [`k8s.${of}.${resource}_${grant}_utilization`],
      }),
    ),
  ]);

/** Counts of the pods (nodes, jobs) of a workload. */
const counted = (
  kind: string,
  counts: Readonly<Record<string, readonly string[]>>,
  of = 'pod',
): Quantity[] => {
  const prefix = `k8s.${kind === 'HorizontalPodAutoscaler' ? 'hpa' : kind.toLowerCase()}`;
  return Object.entries(counts).map(([count, old]) =>
    level(`${prefix}.${of}.${count}`, 'count', {
      scope: 'workload',
      workload: kind,
      old: old.map((name) => `k8s.${name}`),
    }),
  );
};

const CONDITIONS = {
  ready: 'Ready',
  memory_pressure: 'MemoryPressure',
  disk_pressure: 'DiskPressure',
  pid_pressure: 'PIDPressure',
  network_unavailable: 'NetworkUnavailable',
};
const STATUS = {
  attribute: 'k8s.node.condition.status',
  texts: { 1: 'true', 0: 'false', [-1]: 'unknown' },
};
const OLD_CONDITIONS: readonly OldName[] = [
  { name: 'k8s.node.condition', codes: STATUS },
  ...Object.entries(CONDITIONS).map(([suffix, type]) => ({
    name: `k8s.node.condition_${suffix}`,
    codes: STATUS,
    set: { 'k8s.node.condition.type': type },
  })),
];

const PHASES = { 1: 'Pending', 2: 'Running', 3: 'Succeeded', 4: 'Failed', 5: 'Unknown' };
const REASONS = {
  1: 'Evicted',
  2: 'NodeAffinity',
  3: 'NodeLost',
  4: 'Shutdown',
  5: 'UnexpectedAdmissionError',
};

const VOLUME: QuantityOptions = {
  scope: 'pod',
  fromResource: ['k8s.volume.name', 'k8s.volume.type', 'k8s.persistentvolumeclaim.name'],
};

/** Kubernetes, as the kubelet, the kubeletstats receiver and the k8s_cluster receiver say. */
export const KUBERNETES: readonly Quantity[] = [
  level('k8s.container.restart.count', 'count', { old: ['k8s.container.restarts'] }),
  level('k8s.container.ready', 'count'),
  level('k8s.container.status.reason', 'count'),
  level('k8s.container.status.state', 'count'),
  ...granted('cpu'),
  ...granted('memory'),
  ...measured('pod'),
  ...measured('node'),
  level('k8s.pod.status.phase', 'count', {
    scope: 'pod',
    old: [{ name: 'k8s.pod.phase', codes: { attribute: 'k8s.pod.status.phase', texts: PHASES } }],
  }),
  level('k8s.pod.status.reason', 'count', {
    scope: 'pod',
    old: [
      {
        name: 'k8s.pod.status_reason',
        codes: { attribute: 'k8s.pod.status.reason', texts: REASONS },
      },
    ],
  }),
  level('k8s.pod.volume.available', 'memory', { ...VOLUME, old: ['k8s.volume.available'] }),
  level('k8s.pod.volume.capacity', 'memory', { ...VOLUME, old: ['k8s.volume.capacity'] }),
  level('k8s.pod.volume.usage', 'memory', VOLUME),
  level('k8s.pod.volume.inode.count', 'count', { ...VOLUME, old: ['k8s.volume.inodes'] }),
  level('k8s.pod.volume.inode.free', 'count', { ...VOLUME, old: ['k8s.volume.inodes.free'] }),
  level('k8s.pod.volume.inode.used', 'count', { ...VOLUME, old: ['k8s.volume.inodes.used'] }),
  level('k8s.node.condition.status', 'count', {
    scope: 'node',
    rename: { condition: 'k8s.node.condition.type' },
    old: [OLD_CONDITIONS],
  }),
  level('k8s.node.filesystem.inode.count', 'count', { scope: 'node' }),
  level('k8s.node.filesystem.inode.free', 'count', { scope: 'node' }),
  level('k8s.node.pid.usage', 'count', { scope: 'node' }),
  level('k8s.node.pid.limit', 'count', { scope: 'node' }),
  ...(
    [
      ['cpu', 'cpu'],
      ['memory', 'memory'],
      ['ephemeral_storage', 'memory'],
      ['pod', 'count'],
    ] as const
  ).map(([resource, dimension]) =>
    level(`k8s.node.${resource}.allocatable`, dimension, {
      scope: 'node',
      old: [
        `k8s.node.allocatable.${resource === 'pod' ? 'pods' : resource}`,
        `k8s.node.allocatable_${resource === 'pod' ? 'pods' : resource}`,
      ],
    }),
  ),
  ...counted('Deployment', {
    desired: ['deployment.desired_pods', 'deployment.desired'],
    available: ['deployment.available_pods', 'deployment.available'],
  }),
  ...counted('StatefulSet', {
    desired: ['statefulset.desired_pods'],
    ready: ['statefulset.ready_pods'],
    current: ['statefulset.current_pods'],
    updated: ['statefulset.updated_pods'],
    available: [],
  }),
  ...counted('ReplicaSet', {
    desired: ['replicaset.desired_pods', 'replicaset.desired'],
    available: ['replicaset.available_pods', 'replicaset.available'],
  }),
  ...counted('ReplicationController', {
    desired: [
      'replicationcontroller.desired_pods',
      'replication_controller.desired_pods',
      'replication_controller.desired',
    ],
    available: [
      'replicationcontroller.available_pods',
      'replication_controller.available_pods',
      'replication_controller.available',
    ],
  }),
  ...counted(
    'DaemonSet',
    {
      current_scheduled: ['daemonset.current_scheduled_nodes'],
      desired_scheduled: ['daemonset.desired_scheduled_nodes'],
      misscheduled: ['daemonset.misscheduled_nodes'],
      ready: ['daemonset.ready_nodes'],
    },
    'node',
  ),
  ...counted('Job', {
    active: ['job.active_pods'],
    desired_successful: ['job.desired_successful_pods'],
    failed: ['job.failed_pods'],
    max_parallel: ['job.max_parallel_pods'],
    successful: ['job.successful_pods'],
  }),
  ...counted('CronJob', { active: ['cronjob.active_jobs'] }, 'job'),
  ...counted('HorizontalPodAutoscaler', {
    current: ['hpa.current_pods', 'hpa.current_replicas'],
    desired: ['hpa.desired_pods', 'hpa.desired_replicas'],
    max: ['hpa.max_pods', 'hpa.max_replicas'],
    min: ['hpa.min_pods', 'hpa.min_replicas'],
  }),
  level('k8s.service.endpoint.count', 'count', { scope: 'workload', workload: 'Service' }),
];
