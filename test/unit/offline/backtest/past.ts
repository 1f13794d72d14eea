// SPDX-License-Identifier: Apache-2.0
// Objects and telemetry of a small past. Times are seconds since its beginning.

export const START_MS = Date.parse('2026-03-01T12:00:00Z');
export const time = (second: number): string => new Date(START_MS + 1_000 * second).toISOString();
export const REVISION = 'deployment.kubernetes.io/revision';

const labels = { app: 'web' };

export const template = (image: string) => ({
  metadata: { labels },
  spec: { containers: [{ name: 'app', image, resources: { limits: { memory: '256Mi' } } }] },
});

/** @param owner as `Deployment/web` */
export const object = (kind: string, name: string, second: number, owner?: string) => {
  const [ownerKind, uid] = owner?.split('/') ?? [];
  const reference = { apiVersion: 'apps/v1', kind: ownerKind, name: uid, uid, controller: true };
  const metadata = {
    namespace: 'shop',
    name,
    uid: name,
    labels,
    generation: 1,
    resourceVersion: `${1e6 + second}`,
    creationTimestamp: time(second),
    ownerReferences: owner ? [reference] : [],
  };
  return { apiVersion: kind === 'Pod' ? 'v1' : 'apps/v1', kind, metadata };
};

/** The same with more metadata. */
export const marked = <T extends { metadata: object }>(raw: T, more: object): T => ({
  ...raw,
  metadata: { ...raw.metadata, ...more },
});

/** Was written last. */
export const workload = (replicas: number, image = 'a', kind = 'Deployment') => ({
  ...marked(object(kind, 'web', -9_000), { resourceVersion: '9000000' }),
  spec: { replicas, selector: { matchLabels: labels }, template: template(image) },
  status: { observedGeneration: 1, replicas, readyReplicas: replicas, updatedReplicas: replicas },
});

export const replicaSet = (image: string, second: number, revision = '1', before = '') => ({
  ...marked(object('ReplicaSet', `web-${image}`, second, 'Deployment/web'), {
    annotations: { [REVISION]: revision, ...(before && { [`${REVISION}-history`]: before }) },
    resourceVersion: '8000000',
  }),
  spec: { template: template(image) },
});

/** @param name as `web-a-11111` */
export const pod = (name: string, second: number, container: object = {}) => ({
  ...object('Pod', name, second, `ReplicaSet/${name.slice(0, -6)}`),
  spec: template('a').spec,
  status: {
    phase: 'Running',
    conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: time(second + 2) }],
    containerStatuses: [
      {
        name: 'app',
        restartCount: 0,
        state: { running: { startedAt: time(second) } },
        ...container,
      },
    ],
  },
});

export const list = (...items: readonly object[]) => ({ apiVersion: 'v1', items, kind: 'List' });

/** A line of the file exporter. @param mebibytes by the name of the pod */
export const memoryLine = (second: number, mebibytes: Readonly<Record<string, number>>): string => {
  const resourceMetrics = Object.entries(mebibytes).map(([name, value]) => {
    const attributes = Object.entries({ namespace: 'shop', pod: name, container: 'app' }).map(
      ([key, stringValue]) => ({ key: `k8s.${key}.name`, value: { stringValue } }),
    );
    const point = { timeUnixNano: `${START_MS + 1_000 * second}000000`, asDouble: value * 2 ** 20 };
    const metrics = ['working_set', 'rss'].map((kind) => ({
      name: `container.memory.${kind}`,
      unit: 'By',
      gauge: { dataPoints: [point] },
    }));
    return { resource: { attributes }, scopeMetrics: [{ metrics }] };
  });
  return `${JSON.stringify({ resourceMetrics })}\n`;
};
