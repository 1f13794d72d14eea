// SPDX-License-Identifier: Apache-2.0
/** What the real controllers leave in a status when a template changes that people hold back from the pods. */
import { afterAll, beforeAll, describe, type ExpectStatic, expect, it } from 'vitest';
import { systemClock } from '../../../src/base/instrumentation/system-clock.ts';
import { readPods, readWorkload } from '../../../src/control/gather/workloads.ts';
import { blockingRollout } from '../../../src/control/healing/execute/shared/replacement/preconditions.ts';
import { createClusterPort } from '../../../src/kubernetes/client/cluster-port.ts';
import {
  BUILT_IN,
  objectPath,
  type ResourceType,
} from '../../../src/kubernetes/client/resource.ts';
import type { Transport } from '../../../src/kubernetes/client/transport/transport.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';
import { connectAdmin, createObject, deleteObject, OPEN_GUARD } from './connect.ts';

const namespace = 'rollouts';
const PATIENCE = { timeout: 30_000, interval: 100 };

let transport: Transport;

beforeAll(async () => {
  transport = await connectAdmin(await sharedControlPlane());
  await createObject(transport, BUILT_IN.namespaces, { metadata: { name: namespace } });
}, 20 * 60_000);

afterAll(async () => {
  await transport?.close();
});

const template = (image: string) => ({
  spec: { containers: [{ name: 'main', image }], terminationGracePeriodSeconds: 0 },
});

/** A workload of three pods, and what the guard says of each: `null` where it may be replaced. */
const open = async (
  own: ExpectStatic,
  type: ResourceType,
  workload: { readonly name: string; readonly spec: object },
) => {
  const { name, spec } = workload;
  const labels = { app: name };
  await createObject(transport, type, {
    metadata: { namespace, name },
    spec: {
      replicas: 3,
      selector: { matchLabels: labels },
      ...spec,
      template: { metadata: { labels }, ...template('one') },
    },
  });
  const ports = { cluster: createClusterPort(transport, OPEN_GUARD), clock: systemClock };
  const read = async () => {
    const workload = await readWorkload(ports, { kind: type.kind, namespace, name });
    const pods = await readPods(ports, namespace, labels);
    if (workload.kind === 'unknown' || workload.value === null || pods.kind === 'unknown')
      return [];
    const facts = workload.value;
    return pods.value.pods
      .map(({ facts: target }) => blockingRollout({ target, workload: facts }))
      .toSorted();
  };
  const patch = (body: object) =>
    transport.request({
      method: 'PATCH',
      path: objectPath(type, { namespace, name }),
      contentType: 'application/strategic-merge-patch+json',
      body: { spec: body },
    });
  const says = (expected: readonly unknown[]) => own.poll(read, PATIENCE).toEqual(expected);
  await says([null, null, null]);
  return { patch, says };
};

describe('a template that people hold back', () => {
  it.concurrent('by `partition` leaves a StatefulSet that is healed', async (test) => {
    const updateStrategy = { type: 'RollingUpdate', rollingUpdate: { partition: 2 } };
    const spec = { updateStrategy, podManagementPolicy: 'Parallel' };
    const { patch, says } = await open(test.expect, BUILT_IN.statefulSets, {
      name: 'canary',
      spec,
    });
    await patch({ template: template('two') });
    await says([null, null, null]);
    await patch({ updateStrategy: { rollingUpdate: { partition: 1 } } });
    await says([null, null, null]);
  });

  it.concurrent('by OnDelete holds back the pods that would come back with it', async (test) => {
    const spec = { updateStrategy: { type: 'OnDelete' }, podManagementPolicy: 'Parallel' };
    const { patch, says } = await open(test.expect, BUILT_IN.statefulSets, {
      name: 'by-hand',
      spec,
    });
    await patch({ template: template('two') });
    const newer = expect.stringMatching(/and a newer template/);
    await says([newer, newer, newer]);
    await deleteObject(transport, BUILT_IN.pods, { namespace, name: 'by-hand-1' });
    await says([newer, newer, null]);
  });

  it.concurrent('by `paused` leaves a Deployment that is healed', async (test) => {
    const workload = { name: 'paused', spec: {} };
    const { patch, says } = await open(test.expect, BUILT_IN.deployments, workload);
    await patch({ paused: true, template: template('two') });
    await says([null, null, null]);
  });
});
