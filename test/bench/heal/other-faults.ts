// SPDX-License-Identifier: Apache-2.0
// Faults of controls, infrastructure, state and other kinds of workload.
import {
  BUILDS,
  claim,
  cronJob,
  limits,
  login,
  manifest,
  networkPolicy,
  PASSWORD,
  quota,
} from './application.ts';
import type { Case } from './case.ts';
import { WITH_CLAIM } from './change-faults.ts';
import { NODE_NAME } from './stage.ts';

const WITH_DATABASE = {
  hasDatabase: true,
  objects: [login(PASSWORD)],
  workloads: {
    api: {
      env: { PGHOST: 'postgres', PGUSER: 'app', PGDATABASE: 'postgres' },
      container: { envFrom: [{ secretRef: { name: 'db-login' } }] },
    },
  },
};

const OUTAGE = { marks: ['visible', 'harms'], at: ['api'] } as const;
const INJECTED = { row: 'Injected delay, loss, stress', marks: ['harms'], at: ['api'] } as const;
const OF_DATABASE = {
  row: 'Database state',
  marks: ['harms'],
  at: ['postgres', 'postgresql'],
  app: WITH_DATABASE,
} as const;
const OF_AGENT = {
  row: 'DaemonSet, CronJob',
  marks: ['visible'],
  changed: { kind: 'DaemonSet', name: 'agent' },
  at: ['agent'],
  app: { workloads: { agent: { kind: 'DaemonSet', env: { CACHE_MIB: '64' } } } },
} as const;

export const OTHER_FAULTS: readonly Case[] = [
  {
    ...OUTAGE,
    name: 'claim-storage-class',
    row: 'Volume claim',
    changed: { kind: 'PersistentVolumeClaim', name: 'api-data' },
    causes: ['ClaimUnbound'],
    app: WITH_CLAIM,
    inject: async (to) => {
      await to.kubectl('delete', 'pvc/api-data', '--wait=false');
      await to.deletePods('api');
      await to.kubectl('wait', '--for=delete', 'pvc/api-data', '--timeout=90s');
      await to.apply(claim('fast'));
    },
  },
  {
    name: 'wrong-password',
    row: 'Secret',
    marks: ['harms'],
    changed: { kind: 'Secret', name: 'db-login' },
    at: ['api'],
    causes: ['Configuration'],
    app: WITH_DATABASE,
    inject: (to) => to.apply(login('battery-staple')).then(() => to.deletePods('api')),
  },
  {
    name: 'network-policy',
    row: 'NetworkPolicy',
    marks: ['readable', 'harms'],
    changed: { kind: 'NetworkPolicy', name: 'api-callers' },
    at: ['api'],
    causes: ['Network'],
    inject: (to) => to.enforce(networkPolicy('api-callers', 'frontend')),
  },
  {
    name: 'quota-lowered',
    row: 'Quota, admission',
    marks: ['readable', 'visible', 'harms'],
    changed: { kind: 'ResourceQuota', name: 'team-quota' },
    at: ['api'],
    causes: ['QuotaExceeded'],
    app: { objects: [quota(10)] },
    inject: async (to) => {
      await to.apply(quota(1));
      // Admission reads the quota's status.
      await to.kubectl('wait', '--for=jsonpath={.status.hard.pods}=1', 'quota/team-quota');
      await to.deletePods('api');
    },
  },
  {
    ...OUTAGE,
    name: 'pod-security',
    row: 'Quota, admission',
    changed: { kind: 'Namespace', name: 'pod-security' },
    causes: ['PodsNotCreated'],
    inject: async (to) => {
      await to.kubectl(
        'label',
        'namespace/pod-security',
        'pod-security.kubernetes.io/enforce=restricted',
      );
      await to.deletePods('api');
    },
  },
  {
    ...OUTAGE,
    name: 'account-deleted',
    row: 'ServiceAccount',
    changed: { kind: 'ServiceAccount', name: 'api-account' },
    causes: ['ServiceAccountMissing'],
    app: {
      objects: [manifest('v1', 'ServiceAccount', 'api-account')],
      workloads: { api: { pod: { serviceAccountName: 'api-account' } } },
    },
    inject: (to) =>
      to.kubectl('delete', 'serviceaccount/api-account').then(() => to.deletePods('api')),
  },
  {
    ...INJECTED,
    name: 'network-delay',
    causes: ['Network'],
    inject: (to) => to.disturbAll('api', { delayMs: 2_500 }),
  },
  { ...INJECTED, name: 'packet-loss', causes: ['Network'], inject: (to) => to.dropPackets(60) },
  {
    ...INJECTED,
    name: 'connection-resets',
    causes: ['Network', 'Silent'],
    inject: (to) => to.disturbAll('api', { effect: 'abort' }),
  },
  {
    ...INJECTED,
    name: 'cpu-stress',
    causes: ['Cpu'],
    app: {
      workloads: {
        api: {
          container: limits({ cpu: '50m' }),
        },
      },
    },
    inject: (to) => to.disturbOne('api', { effect: 'stress' }),
  },
  {
    ...INJECTED,
    name: 'frozen-process',
    at: ['stock'],
    causes: ['Silent'],
    app: {
      workloads: {
        web: { env: { TIMEOUT_MS: '0' } },
        api: { env: { UPSTREAM: 'http://stock:8080/', TIMEOUT_MS: '0' } },
        stock: { container: { readinessProbe: undefined } },
      },
    },
    inject: (to) => to.disturbOne('stock', { effect: 'freeze' }),
  },
  {
    ...OF_DATABASE,
    name: 'privilege-revoked',
    causes: ['Database'],
    inject: (to) => to.sql('REVOKE ALL ON items FROM app'),
  },
  {
    ...OF_DATABASE,
    name: 'table-locked',
    causes: ['SlowQuery', 'Database'],
    inject: (to) => to.sql('BEGIN; LOCK TABLE items'),
  },
  {
    name: 'one-bad-pod',
    row: 'Code',
    marks: ['harms'],
    at: ['api'],
    causes: ['Code'],
    app: { workloads: { api: { replicas: 3 } } },
    inject: (to) => to.disturbOne('api', { effect: 'corrupt' }),
  },
  {
    ...OF_AGENT,
    name: 'daemonset-image',
    causes: ['Rollout'],
    inject: (to) => to.release('agent', { container: { image: BUILDS.crashing } }),
  },
  {
    ...OF_AGENT,
    name: 'daemonset-limit',
    causes: ['Rollout', 'Memory'],
    inject: (to) => to.release('agent', { container: limits({ memory: '48Mi' }) }),
  },
  {
    name: 'cronjob-fails',
    row: 'DaemonSet, CronJob',
    marks: ['visible'],
    changed: { kind: 'CronJob', name: 'backup' },
    at: ['backup'],
    causes: ['Rollout', 'Crash'],
    app: { objects: [cronJob('process.exit(0)')] },
    inject: (to) => to.apply(cronJob('process.exit(2)')),
  },
  // In this order, none of the three affects the application of a later one.
  {
    name: 'node-taint',
    row: 'Node: taint, cordon',
    marks: ['readable', 'visible', 'harms'],
    changed: { kind: 'Node', name: NODE_NAME },
    at: ['api', 'node'],
    causes: ['TaintNotTolerated', 'Node'],
    inject: (to) =>
      to
        .kubectl('taint', 'node', NODE_NAME, 'dedicated=batch:NoSchedule')
        .then(() => to.deletePods('api')),
    repair: (to) => to.kubectl('patch', 'node', NODE_NAME, '-p', '{"spec":{"taints":null}}'),
  },
  {
    name: 'dns-down',
    row: 'Cluster DNS',
    marks: ['harms'],
    at: ['DNS'],
    causes: ['Dns'],
    inject: (to) => to.component('coredns').stop(),
    repair: (to) => to.component('coredns').start(),
  },
  {
    ...OUTAGE,
    name: 'kubelet-down',
    row: 'Node: broken',
    at: ['node', 'web', 'api'],
    causes: ['Node', 'NodeLost'],
    app: { workloads: { web: { env: { UPSTREAM: 'http://$(API_SERVICE_HOST):8080/' } } } },
    inject: (to) => to.component('kubelet').stop(),
    repair: (to) => to.component('kubelet').start(),
  },
];
