// SPDX-License-Identifier: Apache-2.0
import { join } from 'node:path';
import { bundledProgram } from '../images/bundled-program.ts';
import { nodeAppImage } from '../images/node-app-image.ts';
import { POD } from './pod.ts';

/** Name of the program's image. */
export const SURGE_IMAGE = 'surge:1';
const PATH = '/app/program.mjs';
/** What a pod uses while all its workers are busy: 70 % of its CPU are 70 % of what it can serve. */
const REQUEST_MILLI_CPU = (1_000 * POD.workers * POD.cpuMs.served) / POD.serviceMs;

/** Packs the program and returns the path of the archive. */
export const surgeImage = async (): Promise<string> =>
  nodeAppImage({
    name: SURGE_IMAGE,
    files: [{ path: PATH, content: await bundledProgram(join(import.meta.dirname, 'program.ts')) }],
    entrypoint: [PATH],
  });

interface Workload {
  readonly namespace: string;
  readonly name: string;
  /** Where OTLP/HTTP goes. */
  readonly endpoint: string;
  /** From the start of a container until it is Ready. */
  readonly startSeconds: number;
  /** A server that the workers wait for, in a client span, instead of sleeping. */
  readonly databaseUrl?: string;
  /** Another server than the usual one. */
  readonly program?: {
    readonly image: string;
    readonly args: readonly string[];
    readonly env: object;
  };
}

const containerOf = ({
  namespace,
  name,
  endpoint,
  startSeconds,
  databaseUrl = '',
  program,
}: Workload) => ({
  name: 'web',
  image: program?.image ?? SURGE_IMAGE,
  ...(program && { args: program.args }),
  imagePullPolicy: 'Never',
  resources: { requests: { cpu: `${REQUEST_MILLI_CPU}m` } },
  readinessProbe: {
    tcpSocket: { port: POD.port },
    initialDelaySeconds: startSeconds,
    periodSeconds: 1,
    failureThreshold: 30,
  },
  env: [
    { name: 'POD_NAME', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
    { name: 'POD_UID', valueFrom: { fieldRef: { fieldPath: 'metadata.uid' } } },
    ...Object.entries(program?.env ?? {}).map(([name, value]) => ({ name, value })),
    { name: 'DATABASE_URL', value: databaseUrl },
    { name: 'OTEL_EXPORTER_OTLP_ENDPOINT', value: endpoint },
    {
      name: 'OTEL_RESOURCE_ATTRIBUTES',
      value: `service.name=${name},k8s.namespace.name=${namespace},k8s.pod.name=$(POD_NAME),k8s.pod.uid=$(POD_UID)`,
    },
  ],
});

/** Deployment, Service and an HPA at 70 % of the CPU, all of one name. */
export const surgeObjects = (workload: Workload): readonly unknown[] => {
  const { namespace, name } = workload;
  const [metadata, labels] = [{ namespace, name }, { app: name }];
  const target = { type: 'Utilization', averageUtilization: 70 };
  return [
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { containers: [containerOf(workload)] } },
      },
    },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { selector: labels, ports: [{ port: POD.port }] },
    },
    {
      apiVersion: 'autoscaling/v2',
      kind: 'HorizontalPodAutoscaler',
      metadata,
      spec: {
        scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name },
        minReplicas: 1,
        maxReplicas: 10,
        metrics: [{ type: 'Resource', resource: { name: 'cpu', target } }],
      },
    },
  ];
};
