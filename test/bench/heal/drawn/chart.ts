// SPDX-License-Identifier: Apache-2.0
// Renders components with the chart of `helm create`, one subchart for each.
import { cp, mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { mustHelm } from '../../../chart/helm.ts';
import { manifest } from '../application.ts';
import { type Component, PASSWORD, SECRET } from './applications.ts';
import { PLAIN, type Shape } from './draw.ts';
import type { Rendered } from './mutation.ts';

export const VOLUME_MIB = 64;
const TRAEFIK = 'traefik.ingress.kubernetes.io';
export const hostOf = (namespace: string, name: string): string => `${name}.${namespace}.test`;

/** Runs `helm create` in the folder, and adds the values that its templates lack. */
export const createChart = async (folder: string): Promise<void> => {
  await mustHelm(['create', join(folder, 'app')]);
  const path = join(folder, 'app/templates/deployment.yaml');
  const insert = (key: string, indent: number): string =>
    `$&\n{{- toYaml .Values.${key} | nindent ${indent} }}`;
  await writeFile(
    path,
    (await readFile(path, 'utf8'))
      .replace('kind: Deployment', 'kind: {{ .Values.kind }}')
      .replace(/^spec:$/m, insert('workload', 2))
      .replace(/serviceAccountName: .*/, insert('pod', 6))
      .replace(/imagePullPolicy: .*/, insert('container', 10))
      .replaceAll(/\.Values\.(\w+Probe)/g, '.Values.probes.$1'),
  );
  const service = join(folder, 'app/templates/service.yaml');
  await writeFile(
    service,
    (await readFile(service, 'utf8')).replace(/^metadata:$/m, insert('serviceMetadata', 2)),
  );
  await writeFile(
    join(folder, 'app/templates/extra.yaml'),
    '{{- range .Values.extraObjects }}\n---\n{{ toYaml . }}\n{{- end }}\n',
  );
};

const STRATEGIES = {
  RollingUpdate: { type: 'RollingUpdate' },
  NoSurge: { type: 'RollingUpdate', rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } },
  Recreate: { type: 'Recreate' },
};

const probesOf = ({ healthPath: path }: Component, { probes }: Shape) => {
  const check =
    path && probes !== 'tcp'
      ? { httpGet: { path, port: 'http' } }
      : { tcpSocket: { port: 'http' } };
  const probe = { ...check, periodSeconds: 5, timeoutSeconds: 3 };
  return {
    ...(probes !== 'none' && { readinessProbe: probe }),
    ...(probes === 'liveness' && {
      livenessProbe: probe,
      startupProbe: { ...probe, failureThreshold: 24 },
    }),
  };
};

const extraObjects = (
  { name, settings, secrets, files, hasVolume, hasLogin, kind }: Component,
  shape: Shape,
  namespace: string,
) =>
  [
    (settings ?? files) &&
      manifest('v1', 'ConfigMap', `${name}-config`, { data: settings ?? files }),
    secrets && manifest('v1', 'Secret', `${name}-env`, { stringData: secrets }),
    hasLogin && kind && manifest('v1', 'Secret', SECRET, { stringData: { password: PASSWORD } }),
    hasVolume &&
      manifest('v1', 'PersistentVolumeClaim', `${name}-data`, {
        spec: {
          volumeName: namespace,
          accessModes: ['ReadWriteOnce'],
          resources: { requests: { storage: `${VOLUME_MIB}Mi` } },
        },
      }),
    shape.hasBudget &&
      manifest('policy/v1', 'PodDisruptionBudget', name, {
        spec: { minAvailable: 1, selector: { matchLabels: { 'app.kubernetes.io/name': name } } },
      }),
  ].filter(Boolean);

const valuesOf = (component: Component, shape: Shape, namespace: string) => {
  const { name, kind, env = {}, files, hasVolume, metricsPort } = component;
  const [repository, tag] = component.image.split(':');
  const config = { name: `${name}-config` };
  const probes = probesOf(component, shape);
  const volumes = [
    ...(files ? [{ name: 'conf', configMap: config }] : []),
    ...(hasVolume ? [{ name: 'data', persistentVolumeClaim: { claimName: `${name}-data` } }] : []),
    ...(component.hasScratch ? [{ name: 'work', emptyDir: {} }] : []),
  ];
  const secrets = component.secrets ? [{ secretRef: { name: `${name}-env` } }] : [];
  const password = {
    name: 'PASSWORD',
    valueFrom: { secretKeyRef: { name: SECRET, key: 'password' } },
  };
  const variables = [
    ...Object.entries(env).map(([key, value]) => ({ name: key, value })),
    ...(component.hasLogin ? [password] : []),
  ];
  return {
    fullnameOverride: name,
    kind: kind ?? 'Deployment',
    replicaCount: shape.replicas,
    image: { repository, tag, pullPolicy: 'Never' },
    service: { port: component.port },
    serviceMetadata: { annotations: { [`${TRAEFIK}/service.serversscheme`]: 'http' } },
    podAnnotations: metricsPort ? { 'prometheus.io/port': `${metricsPort}` } : {},
    // A hundred pods must fit on two cores, so requests are tiny, and the HPA's target is a multiple of them.
    resources: { requests: { cpu: '5m', memory: '6Mi' }, limits: { memory: component.memory } },
    autoscaling: {
      enabled: shape.hasAutoscaler,
      minReplicas: shape.replicas,
      maxReplicas: shape.replicas + 1,
      targetCPUUtilizationPercentage: 4_000,
    },
    probes,
    volumes,
    volumeMounts: volumes.map((each) => ({ name: each.name, mountPath: `/${each.name}` })),
    workload: {
      revisionHistoryLimit: shape.history,
      ...(kind ? { serviceName: name } : { strategy: STRATEGIES[shape.strategy] }),
    },
    pod: { terminationGracePeriodSeconds: 8, enableServiceLinks: false },
    container: {
      args: component.args,
      env: variables.length > 0 ? variables : undefined,
      envFrom: component.settings && [{ configMapRef: config }, ...secrets],
      startupProbe: probes.startupProbe,
      // It serves until Traefik has taken the pod out.
      lifecycle: { preStop: { sleep: { seconds: 5 } } },
    },
    extraObjects: extraObjects(component, shape, namespace),
  };
};

export interface ChartInput {
  readonly namespace: string;
  /** The first names the release, and has the shape and the Ingress. */
  readonly components: readonly [Component, ...Component[]];
  readonly shape: Shape;
  /** Replace values of the first component. */
  readonly values?: object;
}

/** @param folder that of `createChart` */
export const render = async (
  folder: string,
  { namespace, components, shape, values }: ChartInput,
): Promise<Rendered[]> => {
  const [front, ...others] = components;
  const { name } = front;
  const chart = await mkdtemp(join(folder, 'chart-'));
  const ingress = {
    enabled: true,
    className: 'traefik',
    annotations: { [`${TRAEFIK}/router.entrypoints`]: 'web' },
    hosts: [{ host: hostOf(namespace, name), paths: [{ path: '/', pathType: 'Prefix' }] }],
  };
  const dependencies = components.map((each) => ({ name: 'app', version: '*', alias: each.name }));
  await cp(join(folder, 'app'), join(chart, 'charts/app'), { recursive: true });
  await writeFile(
    join(chart, 'Chart.yaml'),
    JSON.stringify({ apiVersion: 'v2', name, version: '0.1.0', dependencies }),
  );
  await writeFile(
    join(chart, 'values.yaml'),
    JSON.stringify({
      [name]: { ...valuesOf(front, shape, namespace), ingress, ...values },
      ...Object.fromEntries(others.map((each) => [each.name, valuesOf(each, PLAIN, namespace)])),
    }),
  );
  const text = await mustHelm(['template', name, chart, '-n', namespace, '--skip-tests']);
  return parseAllDocuments(text).flatMap((each) => each.toJS() ?? []);
};

/** Writes a chart that renders to exactly these objects, since no value reaches most fields. */
export const chartOf = async (
  folder: string,
  name: string,
  objects: readonly object[],
): Promise<string> => {
  const chart = await mkdtemp(join(folder, 'chart-'));
  await mkdir(join(chart, 'templates'));
  await writeFile(
    join(chart, 'Chart.yaml'),
    JSON.stringify({ apiVersion: 'v2', name, version: '0.1.0' }),
  );
  await writeFile(join(chart, 'objects.json'), JSON.stringify(objects));
  await writeFile(
    join(chart, 'templates/all.yaml'),
    '{{- range .Files.Get "objects.json" | fromJsonArray }}\n---\n{{ toYaml . }}\n{{- end }}\n',
  );
  return chart;
};
