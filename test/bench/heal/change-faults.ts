// SPDX-License-Identifier: Apache-2.0
// Faults that come with a change of a template, a ConfigMap, a Service or a route.
import {
  BUILDS,
  claim,
  flags,
  ingress,
  limits,
  probe,
  script,
  service,
  settings,
  type Workload,
} from './application.ts';
import type { Case, Mark } from './case.ts';

const STUCK: readonly Mark[] = ['undo', 'readable', 'visible'];
const DOWN: readonly Mark[] = [...STUCK, 'harms'];
const FAILING: readonly Mark[] = ['undo', 'readable', 'harms'];

export const WITH_CLAIM = {
  workloads: {
    api: {
      strategy: 'Recreate',
      volumes: { data: { persistentVolumeClaim: { claimName: 'api-data' } } },
    },
  },
  objects: [claim('local')],
} as const;

export const WITH_STOCK = {
  workloads: { api: { env: { UPSTREAM: 'http://stock:8080/' } }, stock: {} },
};

const release = (
  name: string,
  row: Case['row'],
  marks: Case['marks'],
  change: Workload,
  rest: Partial<Case> = {},
): Case => ({
  name,
  row,
  marks,
  changed: { kind: rest.app?.workloads?.['api']?.kind ?? 'Deployment', name: 'api' },
  at: ['api'],
  inject: (to) => to.release('api', change),
  ...rest,
  causes: ['Rollout', ...(rest.causes ?? [])],
});

/** The Deployment is deleted and created again, so it has no previous revision. */
const recreated: typeof release = (name, row, marks, change, rest) =>
  release(name, row, marks, change, {
    ...rest,
    inject: async (to) => {
      await to.kubectl('delete', 'deployment/api');
      await to.release('api', change);
    },
  });

const COMMAND = 'Template: command, container, image';
const PLACEMENT = 'Template: placement, requests';
const VARIABLE = 'Template: variable, DNS policy';

const TEMPLATES: readonly Case[] = [
  release(
    'missing-image',
    'Template: missing image',
    STUCK,
    { container: { image: 'app:1.01' } },
    { causes: ['ImageUnavailable'] },
  ),
  release(
    'failing-image',
    COMMAND,
    FAILING,
    { container: { image: BUILDS.failing } },
    { app: { workloads: { api: { replicas: 2 } } } },
  ),
  release(
    'crashing-image-with-claim',
    COMMAND,
    DOWN,
    { container: { image: BUILDS.crashing } },
    { app: WITH_CLAIM },
  ),
  release(
    'statefulset-argument',
    COMMAND,
    DOWN,
    { container: { args: ['--workers=4'] } },
    { app: { workloads: { api: { kind: 'StatefulSet' } } } },
  ),
  release(
    'init-container-with-checksum',
    COMMAND,
    STUCK,
    {
      annotations: { 'checksum/config': '9f2c' },
      pod: { initContainers: [script('migrate', 'process.exit(1)')] },
    },
    { app: { workloads: { api: { annotations: { 'checksum/config': '41ab' } } } } },
  ),
  recreated(
    'recreated-command',
    COMMAND,
    DOWN,
    { container: { command: ['/app/server'] } },
    { causes: ['ContainerNotCreated'] },
  ),
  release(
    'huge-request',
    PLACEMENT,
    DOWN,
    { container: { resources: { requests: { memory: '64Ti' } } } },
    { app: { workloads: { api: { strategy: 'Recreate' } } }, causes: ['NoCapacity'] },
  ),
  recreated(
    'recreated-node-selector',
    PLACEMENT,
    DOWN,
    { pod: { nodeSelector: { disk: 'nvme' } } },
    { causes: ['AffinityUnmet'] },
  ),
  release('liveness-path', 'Template: probe', DOWN, {
    container: { livenessProbe: { ...probe('/live'), periodSeconds: 5 } },
  }),
  recreated(
    'recreated-readiness-port',
    'Template: probe',
    DOWN,
    { container: { readinessProbe: probe('/healthz', 8081) } },
    { causes: ['ProbePort'] },
  ),
  release(
    'variable-port',
    VARIABLE,
    FAILING,
    { env: { UPSTREAM: 'http://stock:8081/' } },
    { app: WITH_STOCK },
  ),
  release('dns-policy', VARIABLE, FAILING, { pod: { dnsPolicy: 'Default' } }, { app: WITH_STOCK }),
  recreated(
    'recreated-variable-host',
    VARIABLE,
    FAILING,
    { env: { UPSTREAM: 'http://stok:8080/' } },
    { app: WITH_STOCK },
  ),
  release(
    'memory-limit',
    'Template: limits',
    STUCK,
    { container: limits({ memory: '48Mi' }) },
    { app: { workloads: { api: { env: { CACHE_MIB: '64' } } } }, causes: ['Memory'] },
  ),
  recreated(
    'recreated-claim-name',
    'Volume claim',
    DOWN,
    { volumes: { data: { persistentVolumeClaim: { claimName: 'data' } } } },
    { app: WITH_CLAIM, causes: ['ClaimUnbound'] },
  ),
];

/** Turns a flag on that `api` reads from a file or from a flag server, and reports in its spans or not. */
export const flag = (
  name: string,
  key: string,
  source: 'file' | 'server',
  spans: 'reported' | 'unreported',
): Case => {
  const volumes = { flags: { configMap: { name: 'feature-flags' } } };
  const env = spans === 'reported' ? { FLAG_EVENTS: '1' } : {};
  return {
    name,
    row: 'ConfigMap: flag',
    marks: FAILING,
    changed: { kind: 'ConfigMap', name: 'feature-flags', flag: key },
    at: ['api', 'flagd'],
    causes: ['Configuration'],
    app: {
      objects: [flags(key, 'off')],
      workloads:
        source === 'file'
          ? { api: { env, volumes } }
          : { api: { env: { ...env, FLAG_SERVER: 'http://flagd:8080/' } }, flagd: { volumes } },
    },
    inject: (to) => to.apply(flags(key, 'on')),
  };
};

const FLAGS: readonly Case[] = [
  flag('flag-errors', 'newPricing', 'file', 'reported'),
  flag('flag-slow', 'fullSearch', 'file', 'unreported'),
  flag('flag-unknown-host', 'remoteTax', 'file', 'reported'),
  { ...flag('flag-memory', 'cacheAll', 'file', 'unreported'), marks: DOWN, effects: ['Memory'] },
  flag('flag-server-some-errors', 'giftCards', 'server', 'reported'),
  flag('flag-server-unreported', 'newPricing', 'server', 'unreported'),
  {
    ...flag('flag-server-restarted', 'fullSearch', 'server', 'reported'),
    inject: (to) => to.apply(flags('fullSearch', 'on')).then(() => to.restart('flagd')),
  },
];

const OF_SETTINGS = {
  row: 'ConfigMap: edited, deleted',
  changed: { kind: 'ConfigMap', name: 'api-settings' },
  at: ['api'],
  causes: ['Configuration', 'ConfigMissing'],
} as const;

const OF_SERVICE = {
  row: 'Service: selector, port',
  marks: DOWN,
  changed: { kind: 'Service', name: 'api' },
  at: ['api'],
  effects: ['Network'],
} as const;

export const CHANGE_FAULTS: readonly Case[] = [
  ...TEMPLATES,
  {
    name: 'zero-replicas',
    row: 'Replicas: zero',
    // No object shows that anyone still needs it.
    marks: FAILING,
    changed: { kind: 'Deployment', name: 'api' },
    at: ['api'],
    causes: ['Scaling'],
    app: { workloads: { api: { replicas: 1 } } },
    inject: (to) => to.scale('api', 0),
  },
  ...FLAGS,
  {
    ...OF_SETTINGS,
    name: 'settings-syntax',
    marks: STUCK,
    inject: (to) => to.apply(settings('{"timeoutMs": 2000,}')).then(() => to.restart('api')),
  },
  {
    ...OF_SETTINGS,
    name: 'settings-read-later',
    marks: FAILING,
    app: WITH_STOCK,
    inject: async (to) => {
      await to.apply(settings('{"timeoutMs": 3}'));
      await to.wait(60);
      await to.deletePods('api');
    },
  },
  {
    ...OF_SETTINGS,
    name: 'settings-deleted',
    marks: DOWN,
    inject: (to) => to.kubectl('delete', 'configmap/api-settings').then(() => to.deletePods('api')),
  },
  {
    ...OF_SERVICE,
    name: 'service-selector',
    causes: ['ServiceSelector'],
    inject: (to) => to.apply(service('api', 'api-v2')),
  },
  {
    ...OF_SERVICE,
    name: 'service-port',
    causes: ['ServicePort'],
    inject: (to) => to.apply(service('api', 'api', 9090)),
  },
  {
    ...OF_SERVICE,
    name: 'service-deleted',
    row: 'Service deleted, route',
    marks: FAILING,
    causes: [],
    inject: (to) => to.kubectl('delete', 'service/api'),
  },
  {
    name: 'ingress-backend',
    row: 'Service deleted, route',
    marks: ['readable', 'visible', 'harms'],
    changed: { kind: 'Ingress', name: 'storefront' },
    at: ['web'],
    causes: [],
    inject: (to) => to.apply(ingress('frontend')),
  },
];
