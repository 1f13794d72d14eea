// SPDX-License-Identifier: Apache-2.0
// The application of a case: Ingress ─► web ─► api, and what the case adds to it.
import { join } from 'node:path';
import { NODE_PATH } from '../../../tools/image/node-runtime.ts';
import { databaseImage, packageTree } from '../../rig/cascade/images.ts';
import { databaseObjects } from '../../rig/cascade/manifests.ts';
import { bundledProgram } from '../../rig/images/bundled-program.ts';
import { nodeAppImage } from '../../rig/images/node-app-image.ts';

export const BUILDS = {
  first: 'app:1.0',
  next: 'app:1.1',
  crashing: 'app:1.2',
  failing: 'app:1.3',
} as const;
const NODE = `/${NODE_PATH}`;
export const PASSWORD = 'correct-horse';

export const applicationImages = async (): Promise<string[]> => {
  const path = '/app/program.mjs';
  const content = await bundledProgram(join(import.meta.dirname, 'program.ts'));
  const files = [{ path, content }, ...(await packageTree('pg'))];
  // A small heap, no helper threads and no optimizing compiler, because 150 of them run on one node.
  const entrypoint = ['--max-semi-space-size=2', '--single-threaded', '--max-opt=1', path];
  const builds = Object.entries(BUILDS).map(([build, name]) =>
    nodeAppImage({ name, files, entrypoint, env: { BUILD: build } }),
  );
  return Promise.all([...builds, databaseImage()]);
};

export interface Workload {
  readonly kind?: 'Deployment' | 'StatefulSet' | 'DaemonSet';
  readonly replicas?: number;
  readonly strategy?: 'Recreate';
  readonly env?: Readonly<Record<string, string>>;
  /** Volume sources, by the folder at which they are mounted. */
  readonly volumes?: Readonly<Record<string, object>>;
  readonly annotations?: object;
  readonly container?: object;
  readonly pod?: object;
}

export interface Application {
  /** Changes to `web` and `api`, and further workloads. */
  readonly workloads?: Readonly<Record<string, Workload>>;
  readonly objects?: readonly Manifest[];
  readonly hasDatabase?: boolean;
}

export interface Manifest {
  readonly kind: string;
  readonly metadata: { readonly name: string };
}

export const manifest = (apiVersion: string, kind: string, name: string, rest: object = {}) => ({
  apiVersion,
  kind,
  metadata: { name },
  ...rest,
});

export const settings = (content: string) =>
  manifest('v1', 'ConfigMap', 'api-settings', { data: { 'settings.json': content } });

export const flags = (key: string, variant: string) =>
  manifest('v1', 'ConfigMap', 'feature-flags', {
    data: { 'flags.json': JSON.stringify({ darkMode: 'on', [key]: variant }) },
  });

export const login = (password: string) =>
  manifest('v1', 'Secret', 'db-login', { stringData: { PGPASSWORD: password } });

export const claim = (storageClassName: string) =>
  manifest('v1', 'PersistentVolumeClaim', 'api-data', {
    spec: {
      storageClassName,
      accessModes: ['ReadWriteOnce'],
      resources: { requests: { storage: '1Gi' } },
    },
  });

export const quota = (pods: number) =>
  manifest('v1', 'ResourceQuota', 'team-quota', { spec: { hard: { pods } } });

export const service = (name: string, app = name, targetPort = 8080) =>
  manifest('v1', 'Service', name, {
    spec: { selector: { app }, ports: [{ port: 8080, targetPort }] },
  });

export const ingress = (name: string) =>
  manifest('networking.k8s.io/v1', 'Ingress', 'storefront', {
    spec: {
      rules: [
        {
          http: {
            paths: [
              {
                path: '/',
                pathType: 'Prefix',
                backend: { service: { name, port: { number: 8080 } } },
              },
            ],
          },
        },
      ],
    },
  });

/** Admits only the pods of these workloads to `api`. */
export const networkPolicy = (name: string, ...callers: string[]) =>
  manifest('networking.k8s.io/v1', 'NetworkPolicy', name, {
    spec: {
      podSelector: { matchLabels: { app: 'api' } },
      policyTypes: ['Ingress'],
      ingress: callers.map((app) => ({ from: [{ podSelector: { matchLabels: { app } } }] })),
    },
  });

export const script = (name: string, code: string) => ({
  name,
  image: BUILDS.first,
  imagePullPolicy: 'Never',
  command: [NODE, '-e', code],
});

export const cronJob = (code: string) =>
  manifest('batch/v1', 'CronJob', 'backup', {
    spec: {
      schedule: '* * * * *',
      jobTemplate: {
        spec: {
          backoffLimit: 0,
          template: { spec: { restartPolicy: 'Never', containers: [script('backup', code)] } },
        },
      },
    },
  });

export const probe = (path: string, port = 8080) => ({
  httpGet: { path, port },
  initialDelaySeconds: 2,
  timeoutSeconds: 5,
});

export const limits = (values: object) => ({
  resources: { requests: { cpu: '10m', memory: '32Mi' }, limits: { memory: '256Mi', ...values } },
});

const USUAL: Readonly<Record<string, Workload>> = {
  web: { env: { UPSTREAM: 'http://api:8080/' } },
  api: { volumes: { settings: { configMap: { name: 'api-settings' } } } },
};

export const merged = (a: Workload = {}, b: Workload = {}): Workload => ({
  ...a,
  ...b,
  env: { ...a.env, ...b.env },
  volumes: { ...a.volumes, ...b.volumes },
  container: { ...a.container, ...b.container },
});

/** @param endpoint where traces go; empty: nowhere */
export const workloadObject = (
  app: Application,
  name: string,
  endpoint: string,
  change?: Workload,
) => {
  const {
    kind = 'Deployment',
    replicas,
    strategy,
    env,
    volumes = {},
    annotations,
    container,
    pod,
  } = merged(merged(USUAL[name], app.workloads?.[name]), change);
  const variables = {
    OTEL_SERVICE_NAME: name,
    OTEL_EXPORTER_OTLP_ENDPOINT: endpoint,
    OTEL_RESOURCE_ATTRIBUTES:
      'k8s.namespace.name=$(POD_NAMESPACE),k8s.pod.name=$(POD_NAME),k8s.pod.uid=$(POD_UID)',
    ...env,
  };
  const main = {
    name,
    image: BUILDS.first,
    imagePullPolicy: 'Never',
    ports: [{ containerPort: 8080 }],
    readinessProbe: { tcpSocket: { port: 8080 }, initialDelaySeconds: 2, timeoutSeconds: 5 },
    ...limits({}),
    volumeMounts: Object.keys(volumes).map((each) => ({ name: each, mountPath: `/${each}` })),
    env: [
      ...['namespace', 'name', 'uid'].map((field) => ({
        name: `POD_${field.toUpperCase()}`,
        valueFrom: { fieldRef: { fieldPath: `metadata.${field}` } },
      })),
      ...Object.entries(variables).map(([key, value]) => ({ name: key, value })),
    ],
    ...container,
  };
  const labels = { app: name };
  const spec = {
    automountServiceAccountToken: false,
    terminationGracePeriodSeconds: 10,
    containers: [main],
    volumes: Object.entries(volumes).map(([key, source]) => ({ name: key, ...source })),
    ...pod,
  };
  return manifest('apps/v1', kind, name, {
    spec: {
      replicas,
      strategy: strategy && { type: strategy },
      selector: { matchLabels: labels },
      template: { metadata: { labels, annotations }, spec },
    },
  });
};

export const applicationObjects = (
  app: Application,
  namespace: string,
  endpoint: string,
): readonly object[] => {
  const names = Object.keys({ ...USUAL, ...app.workloads });
  const volume = manifest('v1', 'PersistentVolume', namespace, {
    spec: {
      storageClassName: 'local',
      accessModes: ['ReadWriteOnce'],
      capacity: { storage: '1Gi' },
      hostPath: { path: `/var/lib/volumes/${namespace}`, type: 'DirectoryOrCreate' },
    },
  });
  return [
    settings('{}'),
    ingress('web'),
    ...(app.objects?.some(({ kind }) => kind === 'PersistentVolumeClaim') ? [volume] : []),
    ...(app.objects ?? []),
    ...(app.hasDatabase ? databaseObjects(namespace) : []),
    ...names.map((name) => service(name)),
    ...names.map((name) => workloadObject(app, name, endpoint)),
  ];
};
