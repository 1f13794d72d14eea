// SPDX-License-Identifier: Apache-2.0
/** The objects of a service, as its team would write them. */
import type { ModelApiServer } from '../../../src/offline/simulate/api-server.ts';
import { BUDGETS, DEPLOYMENTS, type Json, noteWrite } from '../cluster/objects.ts';
import { type Ceiling, NAMESPACE, type Service } from '../episode.ts';

export const CONFIG_MAPS = { group: '', resource: 'configmaps' } as const;
export const CONTAINER = 'app';
/** The field manager of the team's deploys. */
export const DEPLOYER = 'kubectl-client-side-apply';

const CEILINGS: Record<Ceiling, (mib: number, share: number) => readonly [string, string]> = {
  GOMEMLIMIT: (mib) => ['GOMEMLIMIT', `${mib}MiB`],
  Xmx: (mib) => ['JAVA_TOOL_OPTIONS', `-Xmx${mib}m`],
  MaxRAMPercentage: (_, share) => [
    'JAVA_TOOL_OPTIONS',
    `-XX:MaxRAMPercentage=${(100 * share).toFixed(1)}`,
  ],
  'max-old-space-size': (mib) => ['NODE_OPTIONS', `--max-old-space-size=${mib}`],
  GCHeapHardLimit: (mib) => ['DOTNET_GCHeapHardLimit', `0x${(mib * 2 ** 20).toString(16)}`],
};

const rolling = (maxSurge: unknown, maxUnavailable: unknown) => ({
  type: 'RollingUpdate',
  rollingUpdate: { maxSurge, maxUnavailable },
});

const STRATEGIES = {
  default: rolling('25%', '25%'),
  surge: rolling(1, 0),
  'in-place': rolling(0, 1),
  recreate: { type: 'Recreate' },
} as const;

/** A probe that gives up after so many periods. */
export const probe = (periodSeconds: number, failureThreshold: number) => ({
  httpGet: { path: '/healthz', port: 8080 },
  periodSeconds,
  failureThreshold,
});

const envOf = ({ ceiling, limitMiB }: Service): Json[] => {
  if (ceiling === null) return [];
  const [name, value] = CEILINGS[ceiling.by](Math.round(ceiling.share * limitMiB), ceiling.share);
  return [{ name, value }];
};

/** The pod template of a version of a service. */
export const templateOf = (service: Service, version: number): Json => {
  const { name, probes, limitMiB } = service;
  const container = {
    name: CONTAINER,
    image: `registry.example.com/${name}:1.${version}.0`,
    env: [{ name: 'LOG_LEVEL', value: 'info' }, ...envOf(service)],
    ports: [{ containerPort: 8080, protocol: 'TCP' }],
    resources: {
      requests: { cpu: '100m', memory: `${limitMiB}Mi` },
      limits: { memory: `${limitMiB}Mi` },
    },
    volumeMounts: [{ name: 'config', mountPath: '/etc/app' }],
    ...(probes !== 'none' && { readinessProbe: probe(5, 3) }),
    ...(probes === 'all' && { livenessProbe: probe(10, 3), startupProbe: probe(5, 24) }),
  };
  return {
    metadata: { labels: { app: name } },
    spec: {
      containers: [container],
      restartPolicy: 'Always',
      terminationGracePeriodSeconds: 30,
      volumes: [{ name: 'config', configMap: { name: `${name}-config` } }],
    },
  };
};

/** Creates the objects of a service. Its Deployment has no replicas yet. */
export const install = (
  server: ModelApiServer,
  service: Service,
  template: Json,
  nowMs: number,
) => {
  const { name } = service;
  const labels = { app: name };
  const metadata = { name, namespace: NAMESPACE, labels };
  const config = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    data: { 'app.yaml': 'revision: 0' },
    metadata: { ...metadata, name: `${name}-config` },
  };
  noteWrite(config, { manager: DEPLOYER, fieldsV1: { 'f:data': {} } }, nowMs);
  server.put(CONFIG_MAPS, config);
  const ports = [{ port: 8080, targetPort: 8080, protocol: 'TCP' }];
  server.put(
    { group: '', resource: 'services' },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { type: 'ClusterIP', selector: labels, ports },
    },
  );
  const selector = { matchLabels: labels };
  if (service.hasBudget) {
    const spec = { selector, maxUnavailable: 1 };
    server.put(BUDGETS, { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata, spec });
  }
  const strategy = STRATEGIES[service.strategy];
  server.put(DEPLOYMENTS, {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata,
    spec: { replicas: 0, selector, strategy, template, progressDeadlineSeconds: 600 },
  });
};
