// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { podFacts } from '../../../../src/kubernetes/objects/pod-facts.ts';
import { trimmed } from '../../../../src/kubernetes/objects/trimmed.ts';

const PODS = { group: '', resource: 'pods' };

const mounting = (mountPath: string, more = {}) => [
  { name: 'app', volumeMounts: [{ name: 'files', mountPath, ...more }] },
];

/** The facts of the whole pod and of the cached one. */
const factsOf = (spec: object, kind = 'ReplicaSet') => {
  const pod = {
    metadata: {
      namespace: 'shop',
      name: 'web-1',
      uid: 'pod',
      resourceVersion: '1',
      creationTimestamp: '2026-03-02T00:00:00Z',
      ownerReferences: [{ kind, name: 'web', uid: 'owner', controller: true }],
    },
    spec: { containers: [{ name: 'app' }], volumes: [{ name: 'files', emptyDir: {} }], ...spec },
  };
  return [podFacts(pod), podFacts(trimmed(PODS, pod))];
};

const holdsFiles = (spec: object, kind?: string) =>
  factsOf(spec, kind).map((facts) => facts?.localVolume === 'files');

it.each([
  '/tmp',
  '/var/tmp/',
  '/run',
  '/var/run/secrets/workload-spiffe-uds',
  '/var/cache/nginx',
  '/home/app/.cache',
  '/dev/shm',
  '/etc/istio/proxy',
  '/var/lib/istio/data',
  '/vault/secrets',
  '/otel-auto-instrumentation-java',
])('takes an emptyDir at %s for scratch space', (path) => {
  expect(holdsFiles({ containers: mounting(path) })).toEqual([false, false]);
});

it.each(['/data', '/uploads', '/srv/run-results', '/vault/data'])(
  'assumes that an emptyDir at %s holds data',
  (path) => {
    expect(holdsFiles({ containers: mounting(path) })).toEqual([true, true]);
  },
);

it('counts what a sidecar writes, and not what only an init container does', () => {
  const [writer] = mounting('/data');
  const containers = mounting('/data', { readOnly: true });
  const sidecar = { ...writer, restartPolicy: 'Always' };
  expect(holdsFiles({ containers, initContainers: [writer] })).toEqual([false, false]);
  expect(holdsFiles({ containers, initContainers: [sidecar] })).toEqual([true, true]);
});

it('counts a hostPath unless the next pod gets the same node', () => {
  const volumes = [{ name: 'files', hostPath: { path: '/srv' } }];
  const spec = { containers: mounting('/data'), volumes };
  expect(holdsFiles(spec)).toEqual([true, true]);
  expect(holdsFiles(spec, 'DaemonSet')).toEqual([false, false]);
});

it.each([
  ['bitnami/redis:8', true],
  ['oliver006/redis_exporter:1', undefined],
])('knows whether %s is a store', (image, runsStore) => {
  const facts = factsOf({ containers: [{ name: 'app', image }] });
  expect(facts.map((each) => each?.runsStore)).toEqual([runsStore, runsStore]);
});
