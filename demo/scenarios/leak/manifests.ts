// SPDX-License-Identifier: Apache-2.0
/** The workload that leaks. */

/** Namespace of the demo's workload and policy. */
export const SHOP = 'shop';
/** Name of the workload, its Service, its container and its app label. */
export const WEB = 'web';
/** Image of the leaking program. */
export const DEMO_IMAGE = 'homeostat-demo:1';
/** Port of the program and of its Service; not 80, which a process node could not open without root. */
export const PORT = 8080;

const MIB = 2 ** 20;

/** A leak: how many requests are sent, what the program keeps of each, and where it must end. */
export interface Leak {
  /** From the start of the program to its end. */
  readonly seconds: number;
  readonly requestsPerSecond: number;
  readonly bytesPerRequest: number;
  readonly baseBytes: number;
  readonly limitBytes: number;
  readonly exportIntervalMs: number;
}

/** Makes a leak that would end in so many seconds, of a program that has `startBytes` when it starts. */
export const leakOver = (seconds: number, startBytes: number): Leak => {
  const [limitBytes, requestsPerSecond] = [256 * MIB, 20];
  return {
    seconds,
    requestsPerSecond,
    bytesPerRequest: Math.round((limitBytes - startBytes) / seconds / requestsPerSecond),
    baseBytes: startBytes,
    limitBytes,
    exportIntervalMs: 400,
  };
};

/**
 * The leak of the demo. A detector cannot tell a leak from a warm-up before six tenths of its life are over: a
 * shorter one leaves a slow machine too little time for the replacement, a longer one makes people wait.
 */
export const LEAK: Leak = leakOver(110, 60 * MIB);

const field = (fieldPath: string) => ({ valueFrom: { fieldRef: { fieldPath } } });

/** Configures the workload. */
export interface Workload {
  /** Where the pods send OTLP/HTTP. */
  readonly endpoint: string;
  readonly leak: Leak;
}

const deployment = ({ endpoint, leak }: Workload) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: WEB, namespace: SHOP },
  spec: {
    replicas: 1,
    selector: { matchLabels: { app: WEB } },
    template: {
      metadata: { labels: { app: WEB } },
      spec: {
        terminationGracePeriodSeconds: 10,
        containers: [
          {
            name: WEB,
            image: DEMO_IMAGE,
            imagePullPolicy: 'IfNotPresent',
            ports: [{ name: 'http', containerPort: PORT }],
            resources: {
              requests: { memory: '64Mi' },
              limits: { memory: `${leak.limitBytes / MIB}Mi` },
            },
            // A slow machine is no reason to send the only replica no customers.
            readinessProbe: {
              httpGet: { path: '/', port: 'http' },
              periodSeconds: 1,
              timeoutSeconds: 5,
              failureThreshold: 6,
            },
            env: [
              { name: 'POD_UID', ...field('metadata.uid') },
              { name: 'POD_NAME', ...field('metadata.name') },
              { name: 'HOST', ...field('status.podIP') },
              { name: 'MODE', value: 'leak' },
              { name: 'BASE_BYTES', value: String(leak.baseBytes) },
              { name: 'LEAK_BYTES', value: String(leak.bytesPerRequest) },
              { name: 'LINGER_MS', value: '3000' },
              { name: 'EXPORT_INTERVAL_MS', value: String(leak.exportIntervalMs) },
              { name: 'OTEL_EXPORTER_OTLP_ENDPOINT', value: endpoint },
              {
                name: 'OTEL_RESOURCE_ATTRIBUTES',
                value: `service.name=${WEB},k8s.namespace.name=${SHOP},k8s.container.name=${WEB},k8s.pod.name=$(POD_NAME),k8s.pod.uid=$(POD_UID)`,
              },
            ],
          },
        ],
      },
    },
  },
});

/** The leaking workload: one replica behind a Service, with a PodDisruptionBudget that forbids evicting it. */
export const webObjects = (workload: Workload): readonly object[] => {
  const metadata = { name: WEB, namespace: SHOP };
  const selector = { app: WEB };
  return [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: SHOP } },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { selector, ports: [{ port: PORT, targetPort: 'http' }] },
    },
    {
      apiVersion: 'policy/v1',
      kind: 'PodDisruptionBudget',
      metadata,
      spec: { minAvailable: 1, selector: { matchLabels: selector } },
    },
    deployment(workload),
  ];
};
