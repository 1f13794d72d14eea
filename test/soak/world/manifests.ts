// SPDX-License-Identifier: Apache-2.0
/** The objects of a service, as its team would write them. */
import type { ModelApiServer } from '../../../src/offline/simulate/api-server.ts';
import { hashOf } from '../cluster/deployments.ts';
import {
  BUDGETS,
  DEPLOYMENTS,
  type Json,
  noteWrite,
  STATEFUL_SETS,
  WORKLOADS,
} from '../cluster/objects.ts';
import {
  type Ceiling,
  type Controller,
  hasAnalysis,
  isPrivileged,
  namespaceOf,
  PROXY,
  type Service,
} from '../episode.ts';

export const CONFIG_MAPS = { group: '', resource: 'configmaps' } as const;
export const CONTAINER = 'app';
/** The field manager of the team's deploys. */
export const DEPLOYER = 'kubectl-client-side-apply';
export const deployerOf = ({ setup }: Service): string => (setup?.usesHelm ? 'helm' : DEPLOYER);
export const CHECKSUM = 'checksum/config';
export const FIRST_SETTINGS = { 'app.yaml': 'revision: 0' };

export const metadataOf = (service: Service) => {
  const [{ name, setup }, namespace] = [service, namespaceOf(service)];
  if (!setup?.usesHelm) return { name, namespace, labels: { app: name } };
  return {
    name,
    namespace,
    labels: { app: name, 'app.kubernetes.io/managed-by': 'Helm' },
    annotations: {
      'meta.helm.sh/release-name': service.worksFor ?? name,
      'meta.helm.sh/release-namespace': namespace,
      ...(service.queue && {
        'homeostat.dev/queue':
          service.queue === 'redis' ? 'redis_key_size{key="default"}' : 'default',
      }),
    },
  };
};

/** What a chart adds to the metadata of a pod. */
const podMetadataOf = ({ name, setup }: Service) => ({
  labels: { app: name, ...(setup && { 'app.kubernetes.io/name': name }) },
  ...(setup?.hasChecksum && { annotations: { [CHECKSUM]: hashOf(FIRST_SETTINGS) } }),
});

const imageOf = (name: string, version: number): string =>
  `registry.example.com/${name}:${name === PROXY ? `v3.7.${version}` : `1.${version}.0`}`;

/** Without spans, only this links an application to what it calls. */
const addressesOf = ({ name, setup, calls }: Service) =>
  (name === PROXY || setup?.hidesAddress ? [] : calls).map((value) =>
    setup
      ? { name: 'DATABASE_HOST', value }
      : { name: `${value.toUpperCase().replaceAll('-', '_')}_URL`, value: `http://${value}` },
  );

const managedAddressOf = ({ setup, hasManagedDatabase }: Service) =>
  hasManagedDatabase && !setup?.hidesAddress
    ? [{ name: 'DB_HOST', value: 'shop.databases.example.com' }]
    : [];

const programOf = ({ name, worksFor }: Service): string => worksFor ?? name;

/** Only this distinguishes a worker from the application whose image it runs. */
const queuesOf = ({ worksFor }: Service) =>
  worksFor ? [{ name: 'QUEUES', value: 'default' }] : [];

export const SIDECAR = {
  name: 'proxy',
  image: 'registry.example.com/proxy:2.4.1',
  resources: { limits: { memory: '128Mi' } },
};

const variable = (name: string, value: string) => ({ env: [{ name, value }] });

/** The fields of a container that declare each ceiling. */
const CEILINGS: Record<Ceiling, (mib: number, share: number) => Json> = {
  GOMEMLIMIT: (mib) => variable('GOMEMLIMIT', `${mib}MiB`),
  Xmx: (mib) => variable('JAVA_TOOL_OPTIONS', `-Xmx${mib}m`),
  ZGC: (mib) => variable('JAVA_TOOL_OPTIONS', `-XX:+UseZGC -Xmx${mib}m`),
  MaxRAMPercentage: (_, share) =>
    variable('JAVA_TOOL_OPTIONS', `-XX:MaxRAMPercentage=${(100 * share).toFixed(1)}`),
  'max-old-space-size': (mib) => variable('NODE_OPTIONS', `--max-old-space-size=${mib}`),
  GCHeapHardLimit: (mib) => variable('DOTNET_GCHeapHardLimit', `0x${(mib * 2 ** 20).toString(16)}`),
  shared_buffers: (mib) => ({ args: ['postgres', '-c', `shared_buffers=${mib}MB`] }),
  redis: (mib) => ({ args: ['--maxmemory', `${mib}mb`, '--maxmemory-policy', 'allkeys-lru'] }),
  valkey: (mib) => ({ command: ['sh', '-c', `exec valkey-server --maxmemory ${mib * 2 ** 20}`] }),
  memcached: (mib) => ({ command: ['memcached'], args: ['-m', String(mib)] }),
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

const readinessProbeOf = ({ role }: Service) =>
  role ? { tcpSocket: { port: 8080 }, periodSeconds: 5, failureThreshold: 3 } : probe(5, 3);

const portOf = ({ role, portName = 'postgres' }: Service) => ({
  containerPort: 8080,
  protocol: 'TCP',
  ...(role && { name: portName }),
});

const startupProbeOf = ({ store, awaitsBackend }: Service) =>
  probe(5, store ? 180 : awaitsBackend ? 60 : 24);

const scratchOf = ({ hasScratch, fillsTmpfs }: Service) =>
  hasScratch || fillsTmpfs
    ? [{ name: 'work', emptyDir: fillsTmpfs ? { medium: 'Memory' } : {} }]
    : [];

/** The pod template of a version of a service. */
export const templateOf = (service: Service, version: number): Json => {
  const { name, probes, limitMiB, ceiling, store, sidecar, controller } = service;
  const scratch = scratchOf(service);
  const { env = [], ...commandLine } = ceiling
    ? CEILINGS[ceiling.by](Math.round(ceiling.share * limitMiB), ceiling.share)
    : {};
  const claims =
    store?.hasClaim && store.kind === 'Deployment'
      ? [{ name: 'data', persistentVolumeClaim: { claimName: name } }]
      : [];
  const container = {
    name: CONTAINER,
    image: imageOf(programOf(service), version),
    env: [
      { name: 'LOG_LEVEL', value: 'info' },
      ...env,
      ...addressesOf(service),
      ...managedAddressOf(service),
      ...queuesOf(service),
    ],
    ...commandLine,
    ...(isPrivileged(service) && { securityContext: { privileged: true } }),
    ...(service.setup?.hidesAddress && { envFrom: [{ secretRef: { name: 'database' } }] }),
    ports: [portOf(service)],
    resources: {
      requests: {
        cpu: `${service.isGuaranteed ? service.limitMillicores : 100}m`,
        memory: `${limitMiB}Mi`,
      },
      limits: {
        memory: `${limitMiB}Mi`,
        ...(service.limitMillicores && { cpu: `${service.limitMillicores}m` }),
      },
    },
    volumeMounts: [
      { name: 'config', mountPath: '/etc/app' },
      ...(store?.hasClaim ? [{ name: 'data', mountPath: '/data' }] : []),
      ...scratch.map(({ name }) => ({ name, mountPath: '/work' })),
    ],
    ...(probes !== 'none' && { readinessProbe: readinessProbeOf(service) }),
    ...(probes === 'all' && {
      livenessProbe: probe(10, 3),
      startupProbe: startupProbeOf(service),
    }),
  };
  return {
    metadata: podMetadataOf(service),
    spec: {
      containers: sidecar === 'container' ? [container, SIDECAR] : [container],
      ...(sidecar === 'native' && { initContainers: [{ ...SIDECAR, restartPolicy: 'Always' }] }),
      restartPolicy: 'Always',
      ...(controller?.kind === 'DaemonSet' &&
        controller.toleratesAll && { tolerations: [{ operator: 'Exists' }] }),
      terminationGracePeriodSeconds: 30,
      volumes: [{ name: 'config', configMap: { name: `${name}-config` } }, ...claims, ...scratch],
    },
  };
};

/** The `apiVersion` of a controller's kind, and its own part of the `spec`. */
const manifestOf = (service: Service, controller: Controller): readonly [string, Json] => {
  if (controller.kind === 'Cluster') return ['postgresql.cnpg.io/v1', { replicas: 0 }];
  if (controller.kind === 'DaemonSet')
    return ['apps/v1', { updateStrategy: rolling(0, controller.maxUnavailable) }];
  const canary = {
    ...(service.strategy !== 'recreate' && STRATEGIES[service.strategy].rollingUpdate),
    steps: [25, 50].flatMap((setWeight) => [
      { setWeight },
      { pause: { duration: controller.pauseS } },
    ]),
    ...(hasAnalysis(service) && { analysis: { templates: [{ templateName: 'success-rate' }] } }),
  };
  return ['argoproj.io/v1alpha1', { replicas: 0, strategy: { canary } }];
};

/** Creates the objects of a service. Its workload has no replicas yet. */
export const install = (
  server: ModelApiServer,
  service: Service,
  template: Json,
  nowMs: number,
) => {
  const { name } = service;
  const labels = { app: name };
  const metadata = metadataOf(service);
  const config = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    data: { ...FIRST_SETTINGS },
    metadata: { ...metadata, name: `${name}-config` },
  };
  noteWrite(config, { manager: deployerOf(service), fieldsV1: { 'f:data': {} } }, nowMs);
  server.put(CONFIG_MAPS, config);
  const ports = [{ port: 8080, targetPort: 8080, protocol: 'TCP' }];
  if (!service.lacksService)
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
  if (service.controller) {
    const [{ kind }, [apiVersion, own]] = [
      service.controller,
      manifestOf(service, service.controller),
    ];
    server.put(WORKLOADS[kind]!, {
      apiVersion,
      kind,
      metadata,
      spec: { ...own, selector, template },
    });
    return;
  }
  if (service.store?.kind === 'StatefulSet') {
    const spec = {
      replicas: 0,
      selector,
      template,
      serviceName: name,
      podManagementPolicy: 'OrderedReady',
      updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: 0 } },
      ...(service.store.hasClaim && { volumeClaimTemplates: [{ metadata: { name: 'data' } }] }),
    };
    server.put(STATEFUL_SETS, { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata, spec });
    return;
  }
  const strategy = STRATEGIES[service.strategy];
  server.put(DEPLOYMENTS, {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata,
    spec: {
      replicas: 0,
      selector,
      strategy,
      template,
      progressDeadlineSeconds: 600,
      ...(service.setup && { revisionHistoryLimit: service.setup.revisionHistoryLimit }),
    },
  });
};
