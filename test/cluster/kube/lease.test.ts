// SPDX-License-Identifier: Apache-2.0
// Election, fence and Events on a real API server, with times shortened in proportion.
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { systemClock } from '../../../src/base/instrumentation/system-clock.ts';
import { isNotFound } from '../../../src/kubernetes/client/api-error.ts';
import { createClusterPort } from '../../../src/kubernetes/client/cluster-port.ts';
import { EventRecorder } from '../../../src/kubernetes/client/events/events.ts';
import { LeaseElection } from '../../../src/kubernetes/client/lease/lease.ts';
import type {
  LeaseOptions,
  StopReason,
} from '../../../src/kubernetes/client/lease/lease-options.ts';
import { leaseOrigin } from '../../../src/kubernetes/client/lease/lease-origin.ts';
import { readLease } from '../../../src/kubernetes/client/lease/lease-record.ts';
import { getObject } from '../../../src/kubernetes/client/object-requests.ts';
import { BUILT_IN } from '../../../src/kubernetes/client/resource.ts';
import { kubeconfigEndpoint } from '../../../src/kubernetes/client/transport/kubeconfig.ts';
import type { Transport } from '../../../src/kubernetes/client/transport/transport.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { waitFor } from '../../rig/control-plane/wait-for.ts';
import type { FaultProxy } from '../../rig/fault-proxy/fault-proxy.ts';
import {
  apply,
  namespaceObject,
  OPERATOR,
  operatorObjects,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';
import {
  configMap,
  connect,
  connectAdmin,
  createObject,
  listObjects,
  proxyBefore,
} from './connect.ts';

const TIMES = { leaseMs: 6_000, renewDeadlineMs: 4_000, retryMs: 800 };
const AT = { namespace: 'default', name: 'homeostat' };

let cluster: ControlPlane;
let admin: Transport;
let seed = 100;
let candidates: { proxy: FaultProxy; transport: Transport; election: LeaseElection }[] = [];

beforeAll(async () => {
  cluster = await sharedControlPlane();
  admin = await connectAdmin(cluster);
}, 20 * 60_000);

afterAll(async () => {
  await admin?.close();
});

beforeEach(async () => {
  candidates = [];
  // As the chart brings it.
  await createObject(admin, BUILT_IN.leases, { metadata: AT });
});

afterEach(async () => {
  await Promise.all(
    candidates.map(async ({ election, transport, proxy }) => {
      await election.stop();
      await transport.close();
      await proxy.stop();
    }),
  );
  await cluster.kubectl(['delete', 'lease', 'homeostat', '-n', 'default', '--ignore-not-found']);
});

async function candidate(options: Partial<LeaseOptions> = {}) {
  seed += 1;
  const proxy = await proxyBefore(cluster, seed);
  const transport = connect(proxy.endpoint());
  const reasons: StopReason[] = [];
  const epochs: number[] = [];
  const election = new LeaseElection({
    transport,
    clock: systemClock,
    random: Math.random,
    ...AT,
    identity: `host_${seed}`,
    times: TIMES,
    highestRecordedEpoch: () => Promise.resolve(0),
    onStartedLeading: (epoch, signal) => {
      epochs.push(epoch);
      return new Promise((resolve) => {
        signal.addEventListener('abort', () => resolve(), { once: true });
      });
    },
    onStoppedLeading: (reason) => reasons.push(reason),
    ...options,
  });
  const result = election.run();
  const one = { proxy, transport, election, reasons, epochs, result };
  candidates.push(one);
  return one;
}

const leads = ({ election }: { election: LeaseElection }) => election.epoch() !== null;
const record = async () => readLease(await getObject(admin, BUILT_IN.leases, AT));

describe('LeaseElection on a real API server', () => {
  it('elects one, hands over at once on stop, and counts epochs and transitions', async () => {
    const first = await candidate();
    await waitFor('first leads', () => leads(first));
    const second = await candidate();
    await systemClock.sleep(2_500);
    expect(leads(second)).toBe(false);
    expect(await record()).toMatchObject({ holder: first.election.identity, epoch: 1 });
    await first.election.stop();
    await waitFor('second leads', () => leads(second));
    expect(await record()).toMatchObject({ epoch: 2, transitions: 2, durationMs: 6_000 });
    await second.election.stop();
    expect(await record()).toMatchObject({ holder: '', durationMs: 1_000 });
  });

  it('R8: a leader that is cut off stops writing before another one starts', async () => {
    const first = await candidate();
    await waitFor('first leads', () => leads(first));
    const second = await candidate();
    const guard = first.election.fence();
    first.proxy.rules.add({ on: 'before', fault: { kind: 'drop' } });
    first.proxy.cutAll();
    let lastAllowed = 0;
    let secondAt = 0;
    await waitFor('second leads', () => {
      if (first.election.mayWrite()) lastAllowed = performance.now();
      if (leads(second) && secondAt === 0) secondAt = performance.now();
      return secondAt > 0;
    });
    expect(lastAllowed + guard.writeDeadlineMs).toBeLessThan(secondAt);
    expect(await first.result).toBe('overdue');
    expect(guard.signal.aborted).toBe(true);
    const late = await createClusterPort(admin, guard).send({
      verb: 'create',
      group: '',
      version: 'v1',
      resource: 'configmaps',
      namespace: 'default',
      body: configMap('default', 'fenced'),
    });
    expect(late.kind).toBe('notSent');
    expect(second.epochs).toEqual([2]);
  });

  it('R2: leads, and keeps leading, through lost replies to its own writes', async () => {
    const one = await candidate();
    one.proxy.rules.add({
      on: 'after',
      resource: 'leases',
      verb: 'patch',
      nth: 1,
      fault: { kind: 'reset' },
    });
    one.proxy.rules.add({
      on: 'after',
      resource: 'leases',
      verb: 'patch',
      nth: 3,
      fault: { kind: 'reset' },
    });
    await waitFor('leads', () => leads(one));
    await systemClock.sleep(6_000);
    expect(leads(one)).toBe(true);
    expect(one.election.mayWrite()).toBe(true);
    expect((await record()).epoch).toBe(one.election.epoch());
    expect(one.epochs).toHaveLength(1);
  });

  it('steps down when its Lease is deleted, and the next epoch is above every record', async () => {
    const first = await candidate({ highestRecordedEpoch: () => Promise.resolve(41) });
    await waitFor('first leads', () => leads(first));
    expect(first.epochs).toEqual([42]);
    await cluster.kubectl(['delete', 'lease', 'homeostat', '-n', 'default']);
    expect(await first.result).toBe('deleted');
    const second = await candidate({ highestRecordedEpoch: () => Promise.resolve(42) });
    await waitFor('second leads', () => leads(second));
    expect(second.epochs).toEqual([43]);
  });
});

describe('a Lease that is gone', () => {
  const namespace = 'lost-lease';
  const at = { namespace, name: OPERATOR };
  const isThere = async (): Promise<boolean> =>
    getObject(admin, BUILT_IN.leases, at).then(
      () => true,
      (error: unknown) => !isNotFound(error),
    );

  it('is made anew with the rights of the chart alone, and goes with the Deployment for good', async () => {
    await apply(cluster, [namespaceObject(namespace)]);
    const labels = { 'app.kubernetes.io/managed-by': 'Helm' };
    const deployment = webDeployment(namespace, OPERATOR);
    await apply(cluster, [
      // Argo CD leaves Leases out of what it applies.
      ...operatorObjects({ namespace, watches: namespace }).filter(({ kind }) => kind !== 'Lease'),
      {
        ...deployment,
        metadata: { ...deployment.metadata, labels },
        spec: { ...deployment.spec, replicas: 0 },
      },
    ]);
    const serviceAccount = { namespace, name: OPERATOR };
    const path = await cluster.kubeconfigFor({ serviceAccount });
    const transport = connect(await kubeconfigEndpoint({ path }));
    const errors: unknown[] = [];
    const options = {
      ...at,
      transport,
      times: { leaseMs: 2_000, renewDeadlineMs: 1_500, retryMs: 500 },
      origin: () => leaseOrigin({ ...at, transport, runsInPod: true }),
      onError: (error: unknown) => errors.push(error),
    };
    const first = await candidate(options);
    await waitFor('it leads', () => leads(first));
    expect(errors).toEqual([]);
    const { metadata } = await getObject(admin, BUILT_IN.leases, at);
    expect(metadata).toMatchObject({ labels, ownerReferences: [{ kind: 'Deployment' }] });
    await cluster.kubectl(['delete', 'deployment', OPERATOR, '-n', namespace]);
    expect(await first.result).toBe('deleted');
    const second = await candidate(options);
    await waitFor('it gives up', () =>
      errors.some((error) => String(error).includes('the Deployment that would own it')),
    );
    expect(leads(second)).toBe(false);
    expect(await isThere()).toBe(false);
    await second.election.stop();
    await transport.close();
  });
});

describe('EventRecorder on a real API server', () => {
  it('writes an Event that the server accepts, and turns its repetition into a series', async () => {
    const recorder = new EventRecorder({
      transport: admin,
      clock: systemClock,
      random: Math.random,
      controller: 'homeostat.dev/operator',
      instance: 'host_1',
    });
    recorder.start();
    const regarding = {
      apiVersion: 'v1',
      kind: 'Pod',
      namespace: 'default',
      name: 'web',
      uid: 'u',
    };
    const cluster = { ...regarding, kind: 'Node', namespace: '' };
    for (const about of [regarding, regarding, regarding, cluster]) {
      recorder.emit({
        type: 'Warning',
        reason: 'MemoryLeak',
        action: 'Restart',
        note: `${'long '.repeat(400)}\n`,
        regarding: about,
      });
    }
    await recorder.stop(30_000);
    expect(recorder.counters).toMatchObject({ failed: 0, droppedFull: 0, droppedSpam: 0 });
    const query = { type: BUILT_IN.events, namespace: 'default' };
    const items = await listObjects(admin, query);
    // Events about nodes always go to `default`, also those of other files' operators.
    const ours = items.filter((each) => each['reportingInstance'] === 'host_1');
    expect(ours.map((each) => each['reportingController'])).toEqual(
      Array(2).fill('homeostat.dev/operator'),
    );
    expect(ours.map((each) => (each['regarding'] as { kind: string }).kind).sort()).toEqual([
      'Node',
      'Pod',
    ]);
    const ofPod = ours.find((each) => (each['regarding'] as { kind: string }).kind === 'Pod');
    expect(ofPod).toMatchObject({ series: { count: 3 }, reason: 'MemoryLeak', type: 'Warning' });
  });
});
