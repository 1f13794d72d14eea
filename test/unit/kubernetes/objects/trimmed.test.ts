// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { JsonReader } from '../../../../src/kubernetes/client/transport/read-json.ts';
import { replicaSetOwners } from '../../../../src/kubernetes/objects/ownership.ts';
import { observedPod, workloadFacts } from '../../../../src/kubernetes/objects/pod-facts.ts';
import { serviceFacts } from '../../../../src/kubernetes/objects/service-facts.ts';
import { bulkOf, trimmed, watchedForm } from '../../../../src/kubernetes/objects/trimmed.ts';
import { rawDeployment, rawPod } from './raw-objects.ts';

const PODS = { group: '', resource: 'pods' };

/** Anything that JSON can hold at one place, or nothing. */
const anything = fc.option(fc.jsonValue({ maxDepth: 2 }), { nil: undefined });
const time = fc.constantFrom('2026-03-01T10:00:00Z', '2026-03-01T11:00:00Z', 'soon');
const state = fc.record(
  {
    running: fc.record({ startedAt: time }),
    terminated: fc.record({ reason: fc.constantFrom('OOMKilled', 'Error'), finishedAt: time }),
    waiting: fc.record({ reason: fc.string(), message: fc.string({ size: 'large' }) }),
  },
  { requiredKeys: [] },
);
const resources = fc.record(
  {
    limits: fc.record({
      memory: fc.constantFrom<unknown>('64Mi', '1G', 1024, null),
      cpu: fc.constantFrom<unknown>('250m', 2, null),
    }),
  },
  { requiredKeys: [] },
);
const name = fc.constantFrom('app', 'sidecar', '');
const volume = fc.oneof(
  fc.record({
    name,
    persistentVolumeClaim: fc.record({ claimName: fc.constant('data'), readOnly: anything }),
  }),
  fc.record({ name, configMap: fc.record({ name }) }),
  fc.record({ name, iscsi: fc.record({ lun: fc.nat() }) }),
  anything,
);
const containers = fc.array(
  fc.record(
    {
      name,
      image: name,
      env: anything,
      resources,
      restartPolicy: fc.constantFrom('Always', 'Never'),
      ports: fc.array(fc.record({ containerPort: fc.nat(), hostPort: fc.nat(9) }), {
        maxLength: 2,
      }),
    },
    { requiredKeys: ['name'] },
  ),
  { maxLength: 2 },
);
const statuses = fc.array(
  fc.record({
    name,
    state,
    resources,
    lastState: state,
    restartCount: fc.nat(9),
    imageID: name,
  }),
  { maxLength: 2 },
);
/** The API server refuses an init container with the name of another container. */
const ofInits = (rows: readonly { readonly name: string }[]) =>
  rows.map((row) => ({ ...row, name: row.name && `init-${row.name}` }));
const pod = fc.record({
  metadata: fc.record(
    {
      namespace: name,
      name,
      uid: name,
      resourceVersion: name,
      creationTimestamp: time,
      deletionTimestamp: time,
      generateName: name,
      finalizers: anything,
      labels: fc.oneof(fc.dictionary(name, fc.string()), anything),
      ownerReferences: fc.array(
        fc.record({ controller: fc.boolean(), uid: name, kind: name, name, apiVersion: name }),
      ),
    },
    { requiredKeys: ['namespace', 'name', 'uid', 'resourceVersion', 'creationTimestamp'] },
  ),
  spec: fc.oneof(
    fc.record(
      {
        nodeName: name,
        hostNetwork: fc.boolean(),
        serviceAccountName: name,
        terminationGracePeriodSeconds: fc.oneof(fc.nat(90), anything),
        resources,
        containers,
        initContainers: containers.map(ofInits),
        volumes: fc.array(volume, { maxLength: 3 }),
      },
      { requiredKeys: [] },
    ),
    anything,
  ),
  status: fc.oneof(
    fc.record(
      {
        phase: name,
        podIP: name,
        podIPs: fc.array(fc.record({ ip: name })),
        conditions: fc.array(
          fc.record({
            type: fc.constantFrom('Ready', 'ContainersReady', 'PodScheduled', 'PodResizePending'),
            reason: fc.constantFrom('', 'Deferred'),
            status: fc.constantFrom('True', 'False'),
            lastTransitionTime: time,
          }),
        ),
        resources,
        containerStatuses: statuses,
        initContainerStatuses: statuses.map(ofInits),
      },
      { requiredKeys: [] },
    ),
    anything,
  ),
});

describe('a trimmed object', () => {
  it('says the same of any pod', async () => {
    await fc.assert(
      fc.property(pod, (raw) => {
        const less = trimmed(PODS, raw);
        expect(observedPod(less)).toEqual(observedPod(raw));
        expect(trimmed(PODS, less)).toEqual(less);
        const parsed = new JsonReader(bulkOf(PODS)).read(Buffer.from(JSON.stringify(raw)));
        expect(trimmed(PODS, parsed as object)).toEqual(JSON.parse(JSON.stringify(less)));
      }),
      { numRuns: 2_000 },
    );
  });

  it('keeps the marks of a pod, and that it has annotations, but no long ones', () => {
    const long = 'x'.repeat(10_000);
    const annotations = { 'homeostat.dev/released': long, note: 'short', applied: long };
    expect(observedPod(trimmed(PODS, rawPod({ annotations })))?.facts.annotations).toEqual({
      ...annotations,
      applied: '',
    });
  });

  it('is a twentieth of a pod that is mostly environment', () => {
    const env = Array.from({ length: 80 }, (_, n) => ({ name: `V${n}`, value: 'y'.repeat(80) }));
    const raw = rawPod();
    const metadata = { ...(raw['metadata'] as object), managedFields: env };
    const whole = { ...raw, metadata, spec: { containers: [{ name: 'app', env }] } };
    const size = (value: unknown): number => JSON.stringify(value).length;
    expect(size(trimmed(PODS, whole))).toBeLessThan(size(whole) / 20);
  });

  it('says the same of a watched workload', () => {
    const raw = rawDeployment();
    const spec = {
      ...Object(raw['spec']),
      paused: true,
      minReadySeconds: 3,
      progressDeadlineSeconds: 30,
      strategy: { type: 'Recreate' },
      updateStrategy: { rollingUpdate: { partition: 1 } },
    };
    const conditions = [{ status: 'True', reason: 'FailedCreate', message: 'exceeded quota' }];
    const whole = { ...raw, spec, status: { ...Object(raw['status']), conditions } };
    const type = { apiVersion: 'apps/v1', kind: 'Deployment' };
    const { trim } = watchedForm({ group: 'apps', resource: 'deployments' });
    expect(workloadFacts(trim(whole), type)).toEqual(workloadFacts(whole, type));
  });

  it('says the same of workloads, ReplicaSets and Services', () => {
    const template = { spec: { containers: [{ name: 'app' }] } };
    const raw = rawDeployment();
    const deployment = { ...raw, spec: { ...(raw['spec'] as object), template } };
    const type = { apiVersion: 'apps/v1', kind: 'Deployment' };
    const less = trimmed({ group: 'apps', resource: 'deployments' }, deployment);
    expect(JSON.stringify(less)).not.toContain('containers');
    expect(workloadFacts(less, type)).toEqual(workloadFacts(deployment, type));
    const replicaSet = { ...rawPod(), spec: { template } };
    const owners = replicaSetOwners([
      trimmed({ group: 'apps', resource: 'replicasets' }, replicaSet),
    ]);
    expect(owners).toEqual(replicaSetOwners([replicaSet]));
    expect(owners.size).toBe(1);
    const service = {
      metadata: { namespace: 'shop', name: 'web' },
      spec: { selector: { app: 'web' }, clusterIP: '10.0.0.1' },
    };
    expect(serviceFacts(trimmed({ group: '', resource: 'services' }, service))).toEqual(
      serviceFacts(service),
    );
  });
});
