// SPDX-License-Identifier: Apache-2.0
// The real application controller and repo server of Argo CD, with Redis. They end with the control
// plane. Applications may be plain folders or Helm charts; there is no kustomize.
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Component } from '../control-plane/component.ts';
import type { ControlPlane } from '../control-plane/control-plane.ts';
import { freePort } from '../control-plane/ports.ts';
import { ensureBinaries } from '../toolchain/ensure-binaries.ts';
import {
  answersAt,
  applyObjects,
  installKinds,
  namespaceNamed,
  startController,
} from './controller.ts';

/** Is where Argo CD has its settings and its Applications. */
export const ARGO_NAMESPACE = 'argocd';

const API_VERSION = 'argoproj.io/v1alpha1';

/** Holds the part of an Application's status that tests read. */
export interface ApplicationStatus {
  readonly sync?: { readonly status: string; readonly revision?: string };
  readonly health?: { readonly status: string };
  readonly operationState?: { readonly phase: string; readonly message?: string };
  readonly conditions?: readonly { readonly type: string; readonly message: string }[];
  readonly resources?: readonly {
    readonly kind: string;
    readonly name: string;
    readonly status?: string;
    readonly health?: { readonly status: string; readonly message?: string };
  }[];
}

/** Controls a running Argo CD. */
export interface ArgoCd {
  readonly controller: Component;
  /** Does what `argocd app get --refresh` does: Git and the cluster are compared again. */
  refresh(name: string): Promise<ApplicationStatus>;
  /** Waits until the Application is Synced and Healthy, at this commit if one is given, with no sync running. */
  ready(name: string, revision?: string): Promise<ApplicationStatus>;
}

/** Returns the API path of an Application. */
export const applicationPath = (name: string): string =>
  `/apis/${API_VERSION}/namespaces/${ARGO_NAMESPACE}/applications/${name}`;

/** Returns an Application that follows a folder of the branch `main`, with automated sync and self-heal. */
export const application = (
  name: string,
  from: { readonly url: string; readonly path: string; readonly namespace: string },
  { syncOptions, ...spec }: { syncOptions?: readonly string[]; [field: string]: unknown } = {},
) => ({
  apiVersion: API_VERSION,
  kind: 'Application',
  metadata: { namespace: ARGO_NAMESPACE, name },
  spec: {
    project: 'default',
    source: { repoURL: from.url, path: from.path, targetRevision: 'main' },
    destination: { server: 'https://kubernetes.default.svc', namespace: from.namespace },
    syncPolicy: { automated: { prune: true, selfHeal: true }, syncOptions },
    ...spec,
  },
});

const settingsOf = (data: Readonly<Record<string, string>>): readonly object[] => {
  const labels = { 'app.kubernetes.io/part-of': 'argocd' };
  const named = (name: string) => ({ namespace: ARGO_NAMESPACE, name, labels });
  const everything = {
    sourceRepos: ['*'],
    destinations: [{ server: '*', namespace: '*' }],
    clusterResourceWhitelist: [{ group: '*', kind: '*' }],
  };
  const stringData = { 'server.secretkey': 'unused' };
  return [
    namespaceNamed(ARGO_NAMESPACE),
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: named('argocd-cm'), data },
    { apiVersion: 'v1', kind: 'Secret', metadata: named('argocd-secret'), stringData },
    { apiVersion: API_VERSION, kind: 'AppProject', metadata: named('default'), spec: everything },
  ];
};

const hasLogged = (text: string) => async (logFile: string) =>
  (await readFile(logFile, 'utf8')).includes(text);

const startProcesses = async (cluster: ControlPlane): Promise<Component> => {
  const programs = await ensureBinaries(['argo-cd', 'redis-server', 'helm']);
  const redisPort = await freePort();
  await startController(cluster, {
    name: 'argocd-redis',
    command: [
      programs['redis-server'],
      '--bind',
      '127.0.0.1',
      '--port',
      `${redisPort}`,
      '--save',
      '',
    ],
    isReady: hasLogged('Ready to accept connections'),
  });
  const redis = `--redis=127.0.0.1:${redisPort}`;
  const [port, metricsPort] = [await freePort(), await freePort()];
  await startController(cluster, {
    name: 'argocd-repo-server',
    command: [
      programs['argo-cd'],
      'argocd-repo-server',
      redis,
      '--disable-tls',
      '--address=127.0.0.1',
      `--port=${port}`,
      '--metrics-address=127.0.0.1',
      `--metrics-port=${metricsPort}`,
    ],
    env: {
      PATH: `${dirname(programs.helm)}:${process.env['PATH']}`,
      ARGOCD_GPG_ENABLED: 'false',
      ARGOCD_ASK_PASS_SOCK: join(cluster.dir, 'ask-pass.sock'),
      ARGOCD_PLUGINSOCKFILEPATH: join(cluster.dir, 'argocd-repo-server'),
    },
    isReady: answersAt(metricsPort, '/healthz'),
  });
  const name = 'argocd-application-controller';
  return startController(cluster, {
    name,
    command: [
      programs['argo-cd'],
      name,
      redis,
      `--namespace=${ARGO_NAMESPACE}`,
      `--repo-server=127.0.0.1:${port}`,
    ],
    env: { ARGOCD_FAKE_IN_CLUSTER: 'true', ARGOCD_GPG_ENABLED: 'false' },
    isReady: hasLogged('Configmap/secret informer synced'),
  });
};

/** Starts Argo CD with the project `default`. @param settings the data of `argocd-cm`, such as health checks */
export const startArgoCd = async (
  cluster: ControlPlane,
  settings: Readonly<Record<string, string>> = {},
): Promise<ArgoCd> => {
  await installKinds(cluster, ['argo-cd']);
  await applyObjects(cluster, ...settingsOf(settings));
  const controller = await startProcesses(cluster);
  const read = async (name: string) => {
    type Application = {
      metadata: { annotations?: object };
      operation?: object;
      status?: ApplicationStatus;
    };
    return (await cluster.request<Application>('GET', applicationPath(name))).body;
  };
  return {
    controller,
    refresh: async (name) => {
      const key = 'argocd.argoproj.io/refresh';
      await cluster.request('PATCH', applicationPath(name), {
        metadata: { annotations: { [key]: 'normal' } },
      });
      return cluster.waitFor(`Application ${name} is refreshed`, async () => {
        const { metadata, status } = await read(name);
        return !(key in (metadata.annotations ?? {})) && status;
      });
    },
    ready: (name, revision) =>
      cluster.waitFor(`Application ${name} is Synced and Healthy`, async () => {
        const { operation, status = {} } = await read(name);
        const { sync, health, conditions, operationState } = status;
        const isSynced = sync?.status === 'Synced' && (revision ?? sync.revision) === sync.revision;
        if (isSynced && health?.status === 'Healthy' && operation === undefined) return status;
        const state = [
          sync?.status,
          sync?.revision,
          health?.status,
          conditions,
          operationState?.message,
        ];
        throw new Error(JSON.stringify(state));
      }),
  };
};

/** Adds the ApplicationSet controller to a running Argo CD, for generators that need no repository. */
export const startApplicationSets = async (cluster: ControlPlane): Promise<Component> => {
  const name = 'argocd-applicationset-controller';
  const programs = await ensureBinaries([name]);
  return startController(cluster, {
    name,
    command: [
      programs[name],
      `--namespace=${ARGO_NAMESPACE}`,
      '--enable-scm-providers=false',
      ...['metrics', 'probe', 'webhook'].map((each) => `--${each}-addr=127.0.0.1:0`),
    ],
    env: { ARGOCD_FAKE_IN_CLUSTER: 'true' },
    isReady: hasLogged('Starting workers'),
  });
};

/** Returns an ApplicationSet that generates one Application. */
export const applicationSet = (
  { metadata, spec }: ReturnType<typeof application>,
  more: object,
) => ({
  apiVersion: API_VERSION,
  kind: 'ApplicationSet',
  metadata,
  spec: {
    generators: [{ list: { elements: [{ name: metadata.name }] } }],
    template: { metadata: { name: '{{name}}' }, spec },
    ...more,
  },
});
