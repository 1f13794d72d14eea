// SPDX-License-Identifier: Apache-2.0
/**
 * Real services behind a gateway on a process node, with PostgreSQL and an operator that authenticates its senders.
 * `?ms=` makes a request pause at the point where another can get in between.
 *
 * | Route | Does | Deadlocks if |
 * | --- | --- | --- |
 * | `/transfer` | takes two locks, the one of `?from=` first | two go in opposite directions |
 * | `/checkout` | takes a second connection inside a transaction | as many arrive at once as the pool has connections |
 * | `/reserve` | updates one row in a transaction | one never commits |
 * | `/quote` | calls the peer's `/tax`, which calls back | as many arrive at once as there are workers |
 * | `/report`, `/events` | a slow statement; a long poll | never |
 * | `/wallets/ID` | reads a row and writes it back | never, but it loses updates |
 */
import { createHash, randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  admissionPlace,
  admissionSpecs,
} from '../../../src/control/change/approval/admission-policy.ts';
import type { ControlPlane } from '../control-plane/control-plane.ts';
import { bundleOperator } from '../operator/bundle-operator.ts';
import {
  apply,
  installKinds,
  namespaceObject,
  OPERATOR,
  operatorObjects,
} from '../operator/objects.ts';
import { startOperatorProcess } from '../operator/operator-process.ts';
import type { Language } from './programs.ts';

/** The namespace of the services. */
export const SHOP = 'shop';
const HOME = 'homeostat-system';

/** One service. `routes` get steady traffic through the gateway. */
export interface Service {
  readonly language: Language;
  readonly replicas: number;
  readonly routes: readonly string[];
  /** The other side of a call cycle. */
  readonly peer?: string;
}

/** By name, which is also that of its database. */
export const SERVICES: Readonly<Record<string, Service>> = {
  ledger: { language: 'java', replicas: 2, routes: ['transfer', 'checkout'] },
  orders: { language: 'python', replicas: 2, routes: ['transfer', 'reserve'] },
  stock: { language: 'node', replicas: 2, routes: ['checkout', 'reserve'] },
  quotes: { language: 'python', replicas: 1, routes: ['quote'], peer: 'taxes' },
  taxes: { language: 'python', replicas: 1, routes: [], peer: 'quotes' },
  gateway: { language: 'node', replicas: 1, routes: [] },
};

/** The tables of each database. */
export const SCHEMA = ['items', 'prices', 'wallets']
  .map((table) => `CREATE TABLE ${table} AS SELECT generate_series(1, 99) AS id, 0 AS n`)
  .join(';');

/** Only the export interval differs from the defaults, and no SDK asks a cloud's metadata address where it runs. */
const SDK = {
  OTEL_EXPORTER_OTLP_PROTOCOL: 'http/protobuf',
  OTEL_METRIC_EXPORT_INTERVAL: '5000',
  OTEL_NODE_RESOURCE_DETECTORS: 'env',
  OTEL_EXPERIMENTAL_RESOURCE_DETECTORS: 'otel',
  OTEL_RESOURCE_PROVIDERS_AWS_ENABLED: 'false',
  OTEL_RESOURCE_PROVIDERS_AZURE_ENABLED: 'false',
  OTEL_RESOURCE_PROVIDERS_GCP_ENABLED: 'false',
  OTEL_RESOURCE_ATTRIBUTES: `k8s.namespace.name=${SHOP},k8s.pod.name=$(POD_NAME),k8s.pod.uid=$(POD_UID)`,
};
const FIELDS = { POD_NAME: 'metadata.name', POD_UID: 'metadata.uid', POD_IP: 'status.podIP' };

const deployment = (
  name: string,
  { language, replicas, peer }: Service,
  env: Readonly<Record<string, string>>,
) => {
  const own = {
    ...SDK,
    ...env,
    OTEL_SERVICE_NAME: name,
    PGDATABASE: name,
    THREADS: peer ? '8' : '48',
  };
  const container = {
    name,
    image: language,
    // Patient, because the machine may be slow.
    readinessProbe: {
      httpGet: { path: '/healthz', port: 8080 },
      periodSeconds: 3,
      timeoutSeconds: 3,
      failureThreshold: 6,
    },
    env: [
      ...Object.entries(FIELDS).map(([key, fieldPath]) => ({
        name: key,
        valueFrom: { fieldRef: { fieldPath } },
      })),
      ...Object.entries(own).map(([key, value]) => ({ name: key, value })),
    ],
  };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace: SHOP },
    spec: {
      replicas,
      selector: { matchLabels: { app: name } },
      template: { metadata: { labels: { app: name } }, spec: { containers: [container] } },
    },
  };
};

/** Every limit is the default; only the verification is shorter. */
const policy = (name: string) => ({
  apiVersion: 'homeostat.dev/v1alpha1',
  kind: 'HealingPolicy',
  metadata: { name, namespace: SHOP },
  spec: {
    mode: 'Auto',
    targets: [{ name, kind: 'Deployment', resourceName: name }],
    triggers: [
      { name: 'deadlock', deadlock: {} },
      { name: 'race', race: {} },
    ],
    actions: [{ name: 'restart', restart: {} }],
    verify: { initialDelay: '5s', window: '30s', interval: '5s' },
  },
});

/** Starts the operator, and returns the variables with which an SDK sends to it. */
export const startOperator = async (
  cluster: ControlPlane,
): Promise<Readonly<Record<string, string>>> => {
  const place = admissionPlace(HOME, OPERATOR);
  const specs = admissionSpecs(place);
  const admission = {
    apiVersion: 'admissionregistration.k8s.io/v1',
    metadata: { name: place.name },
  };
  await installKinds(cluster);
  await apply(cluster, [
    ...[SHOP, HOME].map(namespaceObject),
    ...operatorObjects({ namespace: HOME, watches: SHOP }),
    { ...admission, kind: 'ValidatingAdmissionPolicy', spec: specs.policy },
    { ...admission, kind: 'ValidatingAdmissionPolicyBinding', spec: specs.binding },
    ...Object.keys(SERVICES).map(policy),
  ]);
  const [token, senders] = [randomUUID(), join(cluster.dir, 'senders.yaml')];
  const tokenSha256 = createHash('sha256').update(token).digest('hex');
  await writeFile(
    senders,
    JSON.stringify({ senders: [{ name: SHOP, namespaces: [SHOP], tokenSha256 }] }),
  );
  const { ports } = await startOperatorProcess({
    namespace: HOME,
    watchdog: cluster.watchdog,
    main: await bundleOperator(cluster),
    kubeconfig: await cluster.kubeconfigFor({
      serviceAccount: { namespace: HOME, name: OPERATOR },
    }),
    logFile: join(cluster.dir, 'operator.log'),
    args: [`--watch-namespaces=${SHOP}`, `--otlp-senders=${senders}`],
  });
  return {
    OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${ports.http}`,
    OTEL_EXPORTER_OTLP_HEADERS: `authorization=Bearer%20${token}`,
  };
};

/** Creates the Services and Deployments, and returns the URL of each Service by name. */
export const deploy = async (
  cluster: ControlPlane,
  env: Readonly<Record<string, string>>,
): Promise<ReadonlyMap<string, string>> => {
  const urls = new Map<string, string>();
  for (const name of Object.keys(SERVICES)) {
    const { body } = await cluster.request<{ spec: { clusterIP: string } }>(
      'POST',
      `/api/v1/namespaces/${SHOP}/services`,
      {
        metadata: { name },
        spec: { selector: { app: name }, ports: [{ port: 8080 }] },
      },
    );
    urls.set(name, `http://${body.spec.clusterIP}:8080`);
  }
  await apply(
    cluster,
    Object.entries(SERVICES).map(([name, service]) =>
      deployment(name, service, { ...env, PEER: urls.get(service.peer ?? '') ?? '' }),
    ),
  );
  return urls;
};
