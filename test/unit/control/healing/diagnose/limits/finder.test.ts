// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { reachedLimitSchema } from '../../../../../../src/api/reached-limit.ts';
import { LimitFinder } from '../../../../../../src/control/healing/diagnose/limits/finder.ts';
import type { Json } from '../../../../../soak/cluster/objects.ts';

const NOW = 1_000_000;
const workload = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  namespace: 'shop',
  name: 'web',
  uid: 'w',
};
const metadata = { name: 'web', namespace: 'shop', uid: 'o' };

/** @param pods each one's container, with its `cores` by metrics.k8s.io */
const find = async ({
  symptom,
  objects = {},
  container,
  pods = [{}],
  readings = [],
  disturbance = null,
}: Json) => {
  const resources = { limits: { cpu: '500m', memory: '256Mi' } };
  const template = { spec: { containers: [{ name: 'app', resources, ...container }] } };
  const all = {
    deployments: { metadata: { ...metadata, resourceVersion: '1' }, spec: { template } },
    pods: template,
    ...objects,
  };
  const usual = {
    name: 'app',
    startedAtMs: 0,
    restartCount: 0,
    cpuLimitCores: 0.5,
    memoryLimitBytes: 2 ** 28,
  };
  const ports: Json = {
    clock: { wallMs: () => NOW, monoMs: () => 0 },
    cluster: {
      send: async ({ verb, resource }: Json) => ({
        kind: 'ok',
        body: verb === 'list' ? { items: all[resource] } : all[resource],
      }),
    },
    analysis: { query: async () => ({ readings }) },
    metrics: {
      cpu: (podUid: string) => ({ podUid, container: 'app', timeMs: NOW, ...pods[podUid] }),
    },
    state: {
      podsOf: () =>
        pods.map((each: Json, at: number) => ({
          facts: {
            uid: `${at}`,
            phase: 'Running',
            claims: ['data'],
            containers: [{ ...usual, ...each }],
          },
        })),
    },
  };
  const evidence = {
    detector: 'Latency',
    subject: { workload, pod: { uid: '0' }, container: 'app' },
    window: { fromMs: NOW - 90_000 },
    symptom: {},
    ...symptom,
  };
  const incident: Json = { metadata, spec: { subject: { workload } } };
  const { reached } = await new LimitFinder(ports).find(incident, {
    incident,
    disturbance,
    symptoms: [evidence],
  });
  return reached
    .map((each) => reachedLimitSchema.parse(each))
    .map(({ kind, field, proposed }) => `${kind} ${field}=${proposed}`)
    .join();
};

const hpa = (reason: string, ownerReferences: object[] = []) => ({
  horizontalpodautoscalers: [
    {
      metadata: { ...metadata, ownerReferences },
      spec: { scaleTargetRef: workload, maxReplicas: 4 },
      status: {
        desiredReplicas: 4,
        conditions: [{ type: 'ScalingLimited', status: 'True', reason }],
      },
    },
  ],
});

const claim = (storage: string, key = 'space data') => ({
  symptom: { detector: 'VolumeFilling', symptom: { key } },
  objects: {
    persistentvolumeclaims: {
      metadata,
      spec: { resources: { requests: { storage } } },
      status: { capacity: { storage: '10Gi' } },
    },
  },
});

const probe = (reason: string, message: string, container: object) => ({
  container,
  symptom: { detector: 'Unavailable', outage: { reason } },
  objects: {
    events: [{ reason: 'Unhealthy', message, lastTimestamp: new Date(NOW).toISOString() }],
  },
});

const LATE =
  'probe failed: Get "http://10.0.0.1/": context deadline exceeded (Client.Timeout exceeded while awaiting headers)';
const CLOSED = 'probe failed: dial tcp 10.0.0.1:80: connect: connection refused';
const CPU = 'Deployment resources.limits.cpu=2000m';
const busy = { cores: 0.45 };
const killed = (restartCount: number, finishedAtMs = NOW) => ({
  restartCount,
  lastTermination: { reason: 'OOMKilled', finishedAtMs },
});

it.each([
  ['most pods at their CPU limit', { pods: [busy, busy, {}] }, CPU],
  [
    'throttled bursts',
    { readings: [{ podUid: '0', container: 'app', timeMs: NOW, throttled: 0.7 }] },
    CPU,
  ],
  ['one busy pod', { pods: [busy, { cores: 0.1 }] }, ''],
  ['a busy start', { pods: [{ ...busy, startedAtMs: NOW - 10_000 }] }, ''],
  ['a reading from before the fault', { pods: [{ ...busy, timeMs: NOW - 100_000 }] }, ''],
  ['errors in a busy pod', { pods: [busy], symptom: { detector: 'ErrorRate' } }, ''],
  [
    'a busy victim',
    {
      pods: [busy],
      disturbance: { doubt: null, suspects: [{ probability: 1, party: { workload: null } }] },
    },
    '',
  ],
  ['repeated OOM kills', { pods: [killed(2)] }, 'Deployment resources.limits.memory=512Mi'],
  ['one OOM kill', { pods: [killed(1)] }, ''],
  ['old OOM kills', { pods: [killed(5, 0)] }, ''],
  [
    'an HPA at its maximum',
    { objects: hpa('TooManyReplicas') },
    'HorizontalPodAutoscaler spec.maxReplicas=8',
  ],
  ['one that wants no more', { objects: hpa('TooFewReplicas') }, ''],
  [
    "KEDA's HPA",
    {
      objects: {
        ...hpa('TooManyReplicas', [{ controller: true, kind: 'ScaledObject', uid: 'o' }]),
        scaledobjects: [{ metadata }],
      },
    },
    'ScaledObject spec.maxReplicaCount=8',
  ],
  ['a filling claim', claim('10Gi'), 'PersistentVolumeClaim spec.resources.requests.storage=15Gi'],
  ['one that is being expanded', claim('20Gi'), ''],
  ['one that only telemetry names', claim('10Gi', 'space other'), ''],
  [
    'a tight readiness probe',
    probe('NotReady', `Readiness ${LATE}`, { readinessProbe: {} }),
    'Deployment readinessProbe.timeoutSeconds=5',
  ],
  [
    'a patient probe',
    probe('KilledByProbe', `Liveness ${LATE}`, { livenessProbe: { timeoutSeconds: 10 } }),
    '',
  ],
  [
    'a slow start',
    probe('KilledByProbe', `Liveness ${CLOSED}`, { livenessProbe: {} }),
    'Deployment livenessProbe.initialDelaySeconds=300',
  ],
  [
    'a short startup probe',
    probe('KilledByProbe', `Startup ${CLOSED}`, { startupProbe: {} }),
    'Deployment startupProbe.failureThreshold=30',
  ],
  [
    'a probe that gets an error',
    probe('KilledByProbe', 'Liveness probe failed: HTTP probe failed with statuscode: 500', {
      livenessProbe: {},
    }),
    '',
  ],
])('names the limit, if there is one, behind %s', async (_, situation, expected) => {
  expect(await find(situation)).toBe(expected);
});
