// SPDX-License-Identifier: Apache-2.0
import { IMAGES } from './images.ts';
import { type Defect, PORT, SETTINGS, type ServiceName } from './services.ts';

const workload = (
  namespace: string,
  name: string,
  port: number,
  container: object,
  { replicas, ...pod }: Record<string, unknown> = {},
) => {
  const labels = { app: name, 'app.kubernetes.io/part-of': 'shop' };
  const metadata = { namespace, name, labels };
  const readinessProbe = { tcpSocket: { port }, periodSeconds: 2, failureThreshold: 30 };
  const containers = [{ name, imagePullPolicy: 'Never', readinessProbe, ...container }];
  return [
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: {
        replicas,
        selector: { matchLabels: { app: name } },
        template: { metadata: { labels }, spec: { containers, enableServiceLinks: false, ...pod } },
      },
    },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { selector: { app: name }, ports: [{ port }] },
    },
  ];
};

/** Deployment and Service of the database. */
export const databaseObjects = (namespace: string): readonly object[] =>
  workload(namespace, 'postgres', 5432, { image: IMAGES.database });

/** One release of a service. */
export interface Release {
  readonly namespace: string;
  readonly name: ServiceName;
  /** Where OTLP/HTTP goes. */
  readonly endpoint: string;
  readonly version: string;
  /** `null`: it is read from the ConfigMap when the program starts. */
  readonly defect: Defect | null;
  readonly nodeName?: string;
  /** False: `inventory` answers without PostgreSQL. */
  readonly hasDatabase?: boolean;
  /** The Secret whose key `password` it sends to those that it calls. */
  readonly login?: string;
  readonly replicas?: number;
}

/** Its Deployment and Service. */
export const serviceObjects = ({
  namespace,
  name,
  endpoint,
  version,
  defect,
  nodeName,
  hasDatabase = true,
  login,
  replicas,
}: Release) =>
  workload(
    namespace,
    name,
    PORT,
    {
      image: IMAGES.service,
      resources: { requests: { cpu: '50m', memory: '64Mi' }, limits: { memory: '512Mi' } },
      volumeMounts: [{ name, mountPath: SETTINGS }],
      env: [
        { name: 'POD_NAME', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
        { name: 'POD_UID', valueFrom: { fieldRef: { fieldPath: 'metadata.uid' } } },
        defect === null
          ? { name: 'DEFECT', valueFrom: { configMapKeyRef: { name, key: 'defect' } } }
          : { name: 'DEFECT', value: JSON.stringify(defect) },
        ...(hasDatabase ? [] : [{ name: 'DATABASE', value: 'none' }]),
        ...(login
          ? [{ name: 'PASSWORD', valueFrom: { secretKeyRef: { name: login, key: 'password' } } }]
          : []),
        { name: 'OTEL_SERVICE_NAME', value: name },
        { name: 'OTEL_EXPORTER_OTLP_ENDPOINT', value: endpoint },
        {
          name: 'OTEL_RESOURCE_ATTRIBUTES',
          value: `service.version=${version},k8s.namespace.name=${namespace},k8s.pod.name=$(POD_NAME),k8s.pod.uid=$(POD_UID)`,
        },
      ],
    },
    { replicas, nodeName, volumes: [{ name, configMap: { name, optional: true } }] },
  );
