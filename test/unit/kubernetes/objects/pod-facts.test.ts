// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  controllerOf,
  observedPod,
  podFacts,
  workloadFacts,
} from '../../../../src/kubernetes/objects/pod-facts.ts';
import { trimmed } from '../../../../src/kubernetes/objects/trimmed.ts';
import { rawDeployment, rawPod } from './raw-objects.ts';

const DEPLOYMENT = { apiVersion: 'apps/v1', kind: 'Deployment' };
const container = (fields: Parameters<typeof rawPod>[0]) => podFacts(rawPod(fields))?.containers[0];
const ended = (reason: string) => ({ reason, finishedAt: '2026-03-01T10:00:01Z' });

describe('podFacts', () => {
  it('reads a whole pod', () => {
    expect(podFacts(rawPod())).toEqual({
      namespace: 'shop',
      name: 'web-1',
      uid: 'pod-1',
      resourceVersion: '7',
      createdAtMs: Date.parse('2026-03-01T10:00:00Z'),
      deleting: false,
      ready: true,
      phase: 'Running',
      labels: { app: 'web', 'pod-template-hash': 'abc' },
      annotations: {},
      nodeName: 'node-1',
      isStatic: false,
      containers: [
        {
          name: 'app',
          restartCount: 0,
          startedAtMs: Date.parse('2026-03-01T10:00:02Z'),
          memoryLimitBytes: 256 * 2 ** 20,
          lastTermination: null,
        },
      ],
      templateHash: 'abc',
      controller: { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web-abc', uid: 'rs-1' },
      claims: [],
      exclusive: [],
    });
  });

  it.each(['namespace', 'name', 'uid', 'resourceVersion', 'creationTimestamp'])(
    'says nothing about a pod without %s',
    (field) => {
      const raw = rawPod();
      delete (raw['metadata'] as Record<string, unknown>)[field];
      expect(podFacts(raw)).toBeNull();
    },
  );

  it('knows a pod that the kubelet made from a file', () => {
    const annotations = { 'kubernetes.io/config.mirror': '' };
    expect(podFacts(rawPod({ annotations }))?.isStatic).toBe(true);
  });

  it('takes the revision of a StatefulSet for the template', () => {
    const labels = { 'controller-revision-hash': 'web-5' };
    expect(podFacts(rawPod({ labels }))?.templateHash).toBe('web-5');
  });

  it('counts a native sidecar among the containers, and no container that only begins', () => {
    const raw = rawPod() as { spec: object; status: object };
    const running = { running: { startedAt: '2026-03-01T10:00:01Z' } };
    const pod = {
      ...raw,
      spec: {
        ...raw.spec,
        initContainers: [{ name: 'migrate' }, { name: 'proxy', restartPolicy: 'Always' }],
      },
      status: {
        ...raw.status,
        initContainerStatuses: [{ name: 'proxy', restartCount: 2, state: running }],
      },
    };
    expect(podFacts(pod)?.containers).toMatchObject([
      { name: 'app', restartCount: 0 },
      { name: 'proxy', restartCount: 2, startedAtMs: Date.parse('2026-03-01T10:00:01Z') },
    ]);
  });

  it.each([
    ['waits after a crash', { lastState: { terminated: ended('Error') } }, true],
    ['has just been killed', { state: { terminated: ended('OOMKilled') } }, true],
    ['runs for the first time', { state: { running: {} } }, false],
    ['runs again in a new sandbox', { lastState: { terminated: ended('Completed') } }, false],
    [
      'has succeeded at last',
      { state: { terminated: ended('Completed') }, lastState: { terminated: ended('Error') } },
      false,
    ],
  ])('counts an init container that %s only if that holds its pod up', (_, status, isCounted) => {
    const raw = rawPod() as { spec: object; status: object };
    const resources = { limits: { memory: '64Mi' } };
    const pod = {
      ...raw,
      spec: { ...raw.spec, initContainers: [{ name: 'migrate', resources }] },
      status: { initContainerStatuses: [{ name: 'migrate', restartCount: 3, ...status }] },
    };
    const counted = [{ name: 'migrate', restartCount: 3, memoryLimitBytes: null }];
    for (const each of [pod, trimmed({ group: '', resource: 'pods' }, pod)])
      expect(podFacts(each)?.containers.slice(1)).toMatchObject(isCounted ? counted : []);
  });

  it('takes the limit of the pod for a container that has none', () => {
    const resources = { limits: { memory: '512Mi' } };
    const containers = [
      { name: 'app', resources: { limits: { memory: '64Mi' } } },
      { name: 'log' },
    ];
    const pod = { ...rawPod(), spec: { resources, containers }, status: {} };
    const limits = podFacts(pod)?.containers.map(({ memoryLimitBytes }) => memoryLimitBytes);
    expect(limits).toEqual([2 ** 26, 2 ** 29]);
  });

  it.each([
    [
      'the limit in force after a resize in place',
      { container: { resources: { limits: { memory: '1Gi' } } } },
      2 ** 30,
    ],
    ['none when it is 0', { memory: '0' }, null],
    ['none when it cannot be read', { memory: 'lots' }, null],
  ])('reads the memory limit: %s', (_, fields, bytes) => {
    expect(container(fields)?.memoryLimitBytes).toBe(bytes);
  });

  it.each([
    [
      'the last state',
      { lastState: { terminated: { reason: 'OOMKilled', finishedAt: '2026-03-01T11:00:00Z' } } },
    ],
    [
      'the present state of a container that has not been started again',
      {
        state: { terminated: { reason: 'OOMKilled', finishedAt: '2026-03-01T11:00:00Z' } },
        lastState: { terminated: { reason: 'Error', finishedAt: '2026-03-01T10:30:00Z' } },
      },
    ],
  ])('reads the newest termination from %s', (_, status) => {
    expect(container({ container: status })?.lastTermination).toEqual({
      reason: 'OOMKilled',
      finishedAtMs: Date.parse('2026-03-01T11:00:00Z'),
    });
  });

  it('never throws, whatever the object is', async () => {
    await fc.assert(
      fc.property(fc.anything(), (raw) => {
        podFacts(raw);
        observedPod(raw);
        controllerOf(raw);
        workloadFacts(raw, DEPLOYMENT);
      }),
    );
  });

  it('never throws when any part of a pod is something else', async () => {
    await fc.assert(
      fc.property(fc.jsonValue(), fc.nat(200), (value, at) => {
        let index = 0;
        const replaced = JSON.parse(JSON.stringify(rawPod()), (_, each) =>
          index++ === at ? value : each,
        );
        observedPod(replaced);
        workloadFacts(replaced, DEPLOYMENT);
      }),
    );
  });
});

describe('observedPod', () => {
  it('tells since when the pod is Ready', () => {
    expect(observedPod(rawPod())?.readySinceMs).toBe(Date.parse('2026-03-01T10:00:05Z'));
    expect(observedPod(rawPod({ ready: false }))?.readySinceMs).toBeNull();
  });
});

describe('controllerOf', () => {
  it('ignores an owner that does not control', () => {
    const raw = rawPod();
    (raw['metadata'] as { ownerReferences: unknown }).ownerReferences = [
      { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'x', uid: 'x', controller: false },
    ];
    expect(controllerOf(raw)).toBeNull();
    expect(controllerOf(rawPod({ owner: null }))).toBeNull();
  });
});

describe('what only one pod can have', () => {
  const exclusive = (spec: object): readonly string[] | undefined =>
    podFacts({ ...rawPod(), spec })?.exclusive;
  const volume = (source: object) => ({ name: 'data', ...source });

  it.each([
    ['host port 80', { containers: [{ ports: [{ containerPort: 80, hostPort: 80 }] }] }],
    ['the network of its node', { hostNetwork: true }],
    ['volume data', { volumes: [volume({ iscsi: {} })] }],
  ])('is %s', (what, spec) => {
    expect(exclusive(spec)).toEqual([what]);
  });

  it('is nothing that each pod has of its own, nor what is no volume', () => {
    const volumes = [volume({ emptyDir: {} }), volume({ configMap: {} }), null, 'data'];
    expect(exclusive({ volumes, containers: [{ ports: [{ containerPort: 80 }] }] })).toEqual([]);
  });

  it('may be a volume claim, which is told by name', () => {
    const volumes = [volume({ persistentVolumeClaim: { claimName: 'disk' } })];
    expect(podFacts({ ...rawPod(), spec: { volumes } })).toMatchObject({
      claims: ['disk'],
      exclusive: [],
    });
  });
});

describe('workloadFacts', () => {
  it('reads a whole Deployment', () => {
    expect(workloadFacts(rawDeployment(), DEPLOYMENT)).toEqual({
      ref: { ...DEPLOYMENT, namespace: 'shop', name: 'web', uid: 'web-uid' },
      resourceVersion: '3',
      desiredReplicas: 3,
      presentReplicas: 3,
      readyReplicas: 3,
      updatedReplicas: 3,
      update: { mode: 'Rolling', partition: 0, revision: '' },
      generation: 2,
      observedGeneration: 2,
      labels: { app: 'web' },
      annotations: { note: 'x' },
      podLabels: { app: 'web' },
      rollout: {
        strategy: 'RollingUpdate',
        maxSurge: '25%',
        maxUnavailable: '25%',
        minReadySeconds: 0,
      },
    });
  });

  it('reads how a Deployment replaces its pods', () => {
    const rollingUpdate = { maxSurge: 0, maxUnavailable: '10%' };
    const strategy = { type: 'RollingUpdate', rollingUpdate };
    const raw = { ...rawDeployment(), spec: { strategy, minReadySeconds: 7 } };
    expect(workloadFacts(raw, DEPLOYMENT)?.rollout).toEqual({
      strategy: 'RollingUpdate',
      maxSurge: '0',
      maxUnavailable: '10%',
      minReadySeconds: 7,
    });
    expect(workloadFacts(raw, { ...DEPLOYMENT, kind: 'StatefulSet' })?.rollout).toBeNull();
  });

  it.each([
    [{ paused: true }, { mode: 'Paused' }],
    [{ updateStrategy: { type: 'OnDelete' } }, { mode: 'OnDelete', partition: 0 }],
    [
      { updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: 2 } } },
      { mode: 'Rolling', partition: 2 },
    ],
  ])('reads how %j brings a new template to its pods', (spec, update) => {
    const raw = { ...rawDeployment(), spec, status: { updateRevision: 'db-7' } };
    expect(workloadFacts(raw, DEPLOYMENT)?.update).toMatchObject({ ...update, revision: 'db-7' });
  });

  it('takes an absent number of replicas for one, and absent counts for none', () => {
    const raw = { ...rawDeployment(), spec: {}, status: {} };
    expect(workloadFacts(raw, DEPLOYMENT)).toMatchObject({
      desiredReplicas: 1,
      readyReplicas: 0,
      updatedReplicas: 0,
      observedGeneration: 0,
    });
  });
});

describe('the probes of a pod', () => {
  it('are the HTTP paths of all its containers, also after trimming', () => {
    const metadata = {
      namespace: 'n',
      name: 'p',
      uid: 'u',
      resourceVersion: '1',
      creationTimestamp: '2026-01-01T00:00:00Z',
    };
    const containers = [
      {
        name: 'a',
        livenessProbe: { httpGet: { path: 'ping?deep' }, periodSeconds: 2 },
        startupProbe: { exec: {} },
      },
      { name: 'b', readinessProbe: { httpGet: { port: 80 } } },
    ];
    const raw = trimmed({ group: '', resource: 'pods' }, { metadata, spec: { containers } });
    expect(observedPod(raw)?.probes).toEqual({ probePaths: ['/ping', '/'], probesPerSecond: 0.6 });
  });
});
