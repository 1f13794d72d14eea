// SPDX-License-Identifier: Apache-2.0
// The image from this project's own archive, the chart, a namespace that enforces restricted, a true
// node: both replicas are Ready, and telemetry reaches both, whichever gets it and whichever leads.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect } from '../../src/cli/cluster.ts';
import { liveBackend } from '../../src/cli/ui/live.ts';
import { packImageArchive } from '../../tools/image/build-image.ts';
import { bundlePlugin } from '../../tools/package/plugin.ts';
import { SETTINGS } from '../fixtures/console/fixed-reader.ts';
import { apply, podsOf, podsReady, webDeployment } from '../rig/operator/objects.ts';
import type { RealNodeCluster } from '../rig/real-node/real-node-cluster.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { startRealNode } from '../rig/real-node/start-real-node.ts';
import { runCommand } from '../rig/toolchain/run-command.ts';
import { CHART, mustHelm, NAMESPACE, NO_POLICY } from './helm.ts';
import { askFromPod, createQueryUsers, QUERY_ROUTES, TENANT } from './query-clients.ts';
import { operatorPort, release } from './restart-requests.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

interface Pod {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly containers: readonly { readonly image: string }[] };
  readonly status: {
    readonly podIP?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
    readonly containerStatuses?: readonly { readonly restartCount: number }[];
  };
}

interface Slices {
  readonly items: readonly {
    readonly endpoints?: readonly {
      readonly conditions?: { readonly ready?: boolean };
      readonly targetRef?: { readonly name: string };
    }[];
  }[];
}

interface Lease {
  readonly spec?: { readonly holderIdentity?: string; readonly leaseTransitions?: number };
}

const IMAGE = 'homeostat:0.1.0';
const LEASE = `/apis/coordination.k8s.io/v1/namespaces/${NAMESPACE}/leases/homeostat`;
const SLICES = `/apis/discovery.k8s.io/v1/namespaces/${NAMESPACE}/endpointslices`;

describe.skipIf(skip !== undefined)('the chart on a real node', () => {
  let cluster: RealNodeCluster;
  let scratch: string;

  beforeAll(async () => {
    scratch = await mkdtemp(join(tmpdir(), 'homeostat-chart-'));
    const { path } = await packImageArchive(join(scratch, 'image'));
    cluster = await startRealNode({
      images: [path],
      metricsServer: false,
      onProgress: (line) => console.log(line),
    });
    const namespace = {
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: { name: NAMESPACE, labels: { 'pod-security.kubernetes.io/enforce': 'restricted' } },
    };
    expect((await cluster.request('POST', '/api/v1/namespaces', namespace)).status).toBe(201);
  }, 25 * 60_000);

  afterAll(async () => {
    await cluster?.stop();
    await rm(scratch, { recursive: true, force: true });
  });

  const get = async <Body>(path: string): Promise<Body> =>
    (await cluster.request<Body>('GET', path)).body;

  const pods = async (): Promise<readonly Pod[]> => {
    const path = `/api/v1/namespaces/${NAMESPACE}/pods?labelSelector=app.kubernetes.io/name=homeostat`;
    return (await get<{ items: readonly Pod[] }>(path)).items;
  };

  const isReady = ({ status }: Pod): boolean =>
    status.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') === true;

  /** Names of the pods that the OTLP Service sends telemetry to now. */
  const receivers = async (): Promise<readonly string[]> => {
    const { items } = await get<Slices>(
      `${SLICES}?labelSelector=kubernetes.io/service-name=homeostat`,
    );
    return items
      .flatMap(({ endpoints }) => endpoints ?? [])
      .filter(({ conditions }) => conditions?.ready === true)
      .map(({ targetRef }) => targetRef?.name ?? '');
  };

  /** The pod of the process that holds the Lease: identities begin with the host name. */
  const holder = async (): Promise<string> =>
    ((await get<Lease>(LEASE)).spec?.holderIdentity ?? '').split('_')[0] as string;

  /** Waits until a pod leads that is right. Returns its name. */
  const leader = (isRight: (name: string) => boolean): Promise<string> =>
    cluster.waitFor('a pod leads', async () => {
      const [name, all] = await Promise.all([holder(), pods()]);
      const exists = all.some(({ metadata }) => metadata.name === name);
      return exists && isRight(name) && name;
    });

  const bothReady = (): Promise<readonly Pod[]> =>
    cluster.waitFor('both replicas are Ready', async () => {
      const all = await pods();
      return all.length === 2 && all.every(isReady) && all;
    });

  /** Sends a signal to the operator's process in a pod. */
  const signal = async (name: string, which: 'STOP' | 'CONT'): Promise<void> => {
    const script = `for p in /proc/[0-9]*; do
      grep -qs main.mjs $p/cmdline && [ "$(cat $p/root/etc/hostname 2>/dev/null)" = "$1" ] &&
        kill -${which} \${p#/proc/} && echo sent; done; true`;
    const { stdout } = await cluster.exec(['/bin/sh', '-c', script, 'sh', name]);
    expect(stdout.trim()).toBe('sent');
  };

  /** Sends one metric to an address; resolves with the status. */
  const sendTo = async (address: string): Promise<number> => {
    const dataPoints = [{ asDouble: 1, timeUnixNano: `${Date.now()}000000` }];
    const metrics = [{ name: 'test', gauge: { dataPoints } }];
    const reply = await fetch(`http://${address}:4318/v1/metrics`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', connection: 'close' },
      body: JSON.stringify({ resourceMetrics: [{ scopeMetrics: [{ metrics }] }] }),
      signal: AbortSignal.timeout(10_000),
    });
    return reply.status;
  };

  /** Sends one metric to the Service's address. */
  const send = async (): Promise<number> => {
    const path = `/api/v1/namespaces/${NAMESPACE}/services/homeostat`;
    return sendTo((await get<{ spec: { clusterIP: string } }>(path)).spec.clusterIP);
  };

  /** Reads a counter of a pod from its own /metrics. */
  const counter = async ({ status }: Pod, name: string): Promise<number> => {
    const reply = await fetch(`http://${status.podIP}:8080/metrics`, {
      headers: { connection: 'close' },
      signal: AbortSignal.timeout(10_000),
    });
    const line = `homeostat_telemetry_count{counter="${name}"} `;
    const found = (await reply.text()).split('\n').find((each) => each.startsWith(line));
    return Number(found?.slice(line.length) ?? 0);
  };

  const accepts = (): Promise<boolean> =>
    cluster.waitFor('telemetry is accepted', () =>
      send().then(
        (status) => status === 200,
        () => false,
      ),
    );

  const logs = async (): Promise<string> => {
    const args = ['logs', '-n', NAMESPACE, '-l', 'app.kubernetes.io/name=homeostat', '--tail=-1'];
    return (await cluster.kubectl(args)).stdout;
  };

  const plugin = (): string => join(scratch, 'kubectl-homeostat');

  /** Runs the plugin, bundled into one file; resolves with its JSON. */
  const runPlugin = async (kubeconfig: string, ...args: readonly string[]): Promise<unknown> => {
    const flags = ['--kubeconfig', kubeconfig, '-o', 'json'];
    const { stdout, stderr } = await runCommand(process.execPath, [plugin(), ...args, ...flags]);
    expect(stderr).toBe('');
    return JSON.parse(stdout);
  };

  /** What `why` could not read for a user, who has a client certificate. */
  const notReadBy = async (user: string): Promise<readonly string[]> => {
    const story = await runPlugin(
      await cluster.kubeconfigFor({ user }),
      'why',
      'web',
      '-n',
      TENANT,
    );
    return (story as { readonly missing: readonly string[] }).missing;
  };

  it('becomes Ready twice in a namespace that enforces restricted', async () => {
    const args = ['install', 'homeostat', CHART, NO_POLICY, '-n', NAMESPACE];
    await mustHelm(args, cluster.kubeconfigPath);
    const all = await bothReady();
    expect(all.map(({ spec }) => spec.containers[0]?.image)).toEqual([IMAGE, IMAGE]);
  });

  it('lets every Ready pod receive, and hands on what the standby gets', async () => {
    const name = await leader(() => true);
    const all = await bothReady();
    const selected = (await receivers()).toSorted();
    expect(selected).toEqual(all.map(({ metadata }) => metadata.name).toSorted());
    await accepts();
    const standby = all.find(({ metadata }) => metadata.name !== name) as Pod;
    const before = await counter(standby, 'receiver.peer.relayAnswers.accepted');
    await cluster.waitFor('the standby acknowledges', () =>
      sendTo(standby.status.podIP ?? '').then(
        (status) => status === 200,
        () => false,
      ),
    );
    expect(await counter(standby, 'receiver.peer.relayAnswers.accepted')).toBeGreaterThan(before);
    expect(await counter(standby, 'receiver.peer.isActive')).toBe(0);
  });

  it('passes `helm test`: telemetry by the name of the Service', async () => {
    const args = ['test', 'homeostat', '-n', NAMESPACE, '--timeout', '5m'];
    expect(await mustHelm(args, cluster.kubeconfigPath)).toContain('Succeeded');
  });

  it('refuses the queries of a pod in another namespace', async () => {
    const addresses = (await bothReady()).map(({ status }) => status.podIP ?? '');
    const results = await askFromPod(cluster, { image: IMAGE, addresses });
    const expected = {
      ...Object.fromEntries(QUERY_ROUTES.map((route) => [`8080${route}`, 403])),
      '8080/metrics': 200,
      '8081/decisions': 'ECONNREFUSED',
    };
    expect(results).toEqual([expected, expected]);
  });

  it('answers the plugin of a user with a certificate and the Role, and of no tenant', async () => {
    await bundlePlugin(plugin());
    await createQueryUsers(cluster);
    const [granted, tenant, viewer, findings] = await Promise.all([
      notReadBy('alice'),
      notReadBy('tenant'),
      notReadBy('viewer'),
      runPlugin(cluster.kubeconfigPath, 'doctor'),
    ]);
    expect(granted).toEqual([]);
    for (const refused of [tenant, viewer]) {
      expect(refused).toEqual([expect.stringContaining('--role=homeostat-query')]);
    }
    // The viewer may list the pods, so it is the port-forward that is refused.
    expect(viewer[0]).toContain('resource "pods/portforward"');
    // This installation has no policy.
    expect((findings as { state: string }[]).filter(({ state }) => state === 'warning')).toEqual([
      { state: 'warning', says: expect.stringContaining('recommendedPolicy.enabled') },
    ]);
  });

  it('serves series to the console through a port-forward, and names the user who lacks the Role', async () => {
    const seriesFor = async (user: string) => {
      const kubeconfig = await cluster.kubeconfigFor({ user });
      const backend = liveBackend(await connect({ kubeconfig }, {}), {
        ...SETTINGS,
        operatorNamespace: NAMESPACE,
        operatorUrl: null,
      });
      const workload = { namespace: TENANT, kind: 'Deployment', name: 'web' };
      try {
        return await backend.reader({}).series({ workload, fromMs: 0, stepMs: 1_000, points: 2 });
      } finally {
        await backend.close();
      }
    };
    expect(await seriesFor('alice')).toEqual({
      value: { fromMs: 0, stepMs: 1_000, points: 2, lines: [] },
    });
    expect((await seriesFor('viewer')).missing).toMatchObject({
      reason: 'Forbidden',
      command: expect.stringMatching(/ --user=viewer$/),
    });
  });

  it('works with the rights of its account alone', async () => {
    expect(await logs()).not.toMatch(/denied a request|forbidden/);
  });

  it('follows when the leader freezes, and takes nothing back when it thaws', async () => {
    const old = await leader(() => true);
    await signal(old, 'STOP');
    const next = await leader((name) => name !== old);
    await accepts();
    await signal(old, 'CONT');
    // Its term is over: the process exits, and the kubelet starts it again as a standby.
    await cluster.waitFor('the thawed process was replaced', async () => {
      const pod = (await pods()).find(({ metadata }) => metadata.name === old);
      return (pod?.status.containerStatuses?.[0]?.restartCount ?? 0) > 0 && isReady(pod as Pod);
    });
    expect(await leader(() => true)).toBe(next);
  });

  it('follows when the leader is killed: the other takes over', async () => {
    const old = await leader(() => true);
    const other = (await bothReady())
      .map(({ metadata }) => metadata.name)
      .find((name) => name !== old);
    const kill = ['delete', 'pod', old, '-n', NAMESPACE, '--grace-period=0', '--force'];
    expect((await cluster.kubectl(kill)).code).toBe(0);
    expect(await leader((name) => name !== old)).toBe(other);
    await bothReady();
    await accepts();
  });

  it('hands over in an upgrade, and keeps the Lease', async () => {
    const old = await leader(() => true);
    const before = await get<{ metadata: { uid: string } }>(LEASE);
    const args = [
      'upgrade',
      'homeostat',
      CHART,
      NO_POLICY,
      '-n',
      NAMESPACE,
      '--set',
      'logLevel=debug',
    ];
    await mustHelm(args, cluster.kubeconfigPath);
    await leader((name) => name !== old);
    await bothReady();
    const after = await get<{ metadata: { uid: string } }>(LEASE);
    expect(after.metadata.uid).toBe(before.metadata.uid);
    await accepts();
  });

  /** Takes the one pod of a Deployment out of its ReplicaSet, and waits for the replacement. */
  const releaseOne = async (): Promise<void> => {
    const web = webDeployment('default');
    const [command, image] = [['/usr/local/bin/node', '-e', 'setInterval(() => 0, 1e6)'], IMAGE];
    const containers = [{ name: 'web', image, command }];
    const template = {
      ...web.spec.template,
      spec: { containers, terminationGracePeriodSeconds: 0 },
    };
    await apply(cluster, [{ ...web, spec: { ...web.spec, replicas: 1, template } }]);
    await podsReady(cluster, ['default'], 1);
    const name = (await podsOf(cluster, 'default'))[0]?.metadata.name ?? '';
    const place = { namespace: 'default', name, deployment: 'web' };
    expect((await release(cluster, await operatorPort(cluster), place)).kind).toBe('ok');
    await podsReady(cluster, ['default'], 2);
  };

  it('finishes what it has begun, and is gone after it was removed, the Lease too', async () => {
    await releaseOne();
    await mustHelm(['uninstall', 'homeostat', '-n', NAMESPACE], cluster.kubeconfigPath);
    await cluster.waitFor('the pods are gone', async () => (await pods()).length === 0);
    expect((await cluster.request('GET', LEASE)).status).toBe(404);
    await podsReady(cluster, ['default'], 1);
  });
});
