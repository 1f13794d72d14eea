// SPDX-License-Identifier: Apache-2.0
// The image and the chart on a real node. `web` calls `cart`, which calls `stock`, which has become slow. The
// operator is upgraded, and then loses both replicas, while that lasts.
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Incident } from '../../src/api/incident.ts';
import { connect } from '../../src/cli/cluster.ts';
import { askOperator } from '../../src/cli/operator-pages.ts';
import { packImageArchive } from '../../tools/image/build-image.ts';
import { bodyOf, type Item, span } from '../bench/rca/stage.ts';
import {
  apply,
  isReady,
  namespaceObject,
  podsOf,
  podsReady,
  type SeenPod,
  webDeployment,
} from '../rig/operator/objects.ts';
import type { RealNodeCluster } from '../rig/real-node/real-node-cluster.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { startRealNode } from '../rig/real-node/start-real-node.ts';
import { CHART, mustHelm, NAMESPACE, NO_POLICY, TRUST_HOST } from './helm.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

interface DecisionPage {
  readonly leader: boolean;
  readonly decisions: readonly { evidence: { classification: string; firing: boolean } }[];
}

const CHAIN = ['web', 'cart', 'stock'];
/** No kubelet would restart a leader in time that a busy machine has cost its Lease. */
const VALUES = 'checkpoint.interval=5s,lease.duration=45s,lease.renewDeadline=35s';
const [SERVER, CLIENT] = [2, 3];

type Pod = SeenPod & { readonly status: { readonly podIP?: string } };

const deploymentOf = (name: string) => {
  const { spec, ...rest } = webDeployment('shop', name);
  const command = ['/usr/local/bin/node', '-e', 'setInterval(() => 0, 1e6)'];
  const pod = { containers: [{ name, image: 'homeostat:0.1.0', command }] };
  return { ...rest, spec: { ...spec, replicas: 1, template: { ...spec.template, spec: pod } } };
};

const POLICY = {
  apiVersion: 'homeostat.dev/v1alpha1',
  kind: 'HealingPolicy',
  metadata: { name: 'slow', namespace: 'shop' },
  spec: {
    mode: 'Observe',
    targets: [{ name: 'all', kind: 'Deployment', selector: {} }],
    triggers: [{ name: 'slow', latency: {} }],
    actions: [{ name: 'restart', restart: {} }],
  },
};

/** One request through the chain, which has just ended. Each service works for 5 ms, the last for `lastMs`. */
const traceOf = (pods: ReadonlyMap<string, string>, lastMs: number): readonly Item[] => {
  const [traceId, nowMs] = [randomBytes(16).toString('hex'), Date.now()];
  const idOf = (depth: number): string => (depth === 0 ? '' : `${depth}`.padStart(16, '0'));
  return Array.from({ length: 2 * CHAIN.length - 1 }, (_, depth) => {
    const service = CHAIN[depth >> 1]!;
    const marginMs = 2.5 * (depth >> 1);
    return span(
      { service, pod: pods.get(service)! },
      {
        traceId,
        spanId: idOf(depth + 1),
        parentSpanId: idOf(depth),
        name: 'GET /',
        kind: depth % 2 === 0 ? SERVER : CLIENT,
        startMs: nowMs - lastMs - 10 + marginMs + (depth % 2) * 2.4,
        endMs: nowMs - marginMs - (depth % 2) * 2.4,
      },
    );
  });
};

describe.skipIf(skip !== undefined)('a fault in progress', () => {
  let cluster: RealNodeCluster;
  let scratch: string;
  let traffic: NodeJS.Timeout | undefined;
  let stockMs = 10;
  let opened: Incident;

  const items = async <T>(path: string): Promise<readonly T[]> =>
    (await cluster.request<{ items: readonly T[] }>('GET', path)).body.items;
  const incidents = () => items<Incident>('/apis/homeostat.dev/v1alpha1/namespaces/shop/incidents');
  const ofOperator = <T>(resource: string) =>
    items<T>(
      `/api/v1/namespaces/${NAMESPACE}/${resource}?labelSelector=app.kubernetes.io/name=homeostat`,
    );
  const replicas = () => ofOperator<Pod>('pods');
  const helm = (command: string, values = VALUES) =>
    mustHelm(
      [command, 'homeostat', CHART, NO_POLICY, TRUST_HOST, '-n', NAMESPACE, '--set', values],
      cluster.kubeconfigPath,
    );

  const decisionPages = async (): Promise<readonly DecisionPage[]> => {
    const connected = await connect({ kubeconfig: cluster.kubeconfigPath }, {});
    const reply = askOperator(connected, NAMESPACE, '/decisions');
    return (await reply.finally(() => connected.transport.close())).pages as DecisionPage[];
  };

  /** Waits until two other pods than these are Ready, and no more are left. */
  const replaced = (old: readonly Pod[]): Promise<readonly Pod[]> =>
    cluster.waitFor('both replicas are new and Ready', async () => {
      const all = await replicas();
      const isNew = ({ metadata }: Pod) => old.every((each) => each.metadata.uid !== metadata.uid);
      return all.length === 2 && all.every((each) => isNew(each) && isReady(each)) && all;
    });

  /** Waits until the leader says the same of all three workloads. */
  const leaderFinds = (classification: string, firing: boolean) =>
    cluster.waitFor(`the leader finds all three ${classification}`, async () => {
      return (await decisionPages()).some(({ leader, decisions }) => {
        const agreeing = decisions.filter(
          ({ evidence }) =>
            evidence.classification === classification && evidence.firing === firing,
        );
        return leader && agreeing.length === CHAIN.length;
      });
    });

  const restoredFrom = async ({ metadata }: Pod): Promise<unknown> => {
    const { stdout } = await cluster.kubectl(['logs', metadata.name, '-n', NAMESPACE]);
    const line = stdout.split('\n').find((each) => each.includes('restored baselines'));
    return JSON.parse(line ?? '{}').detail;
  };

  /** Only a replica with the baselines from before the fault can fire, and an Incident that is closed stays so. */
  const expectTheSameIncident = async (): Promise<void> => {
    await leaderFinds('slow', true);
    const all = await incidents();
    expect(all.map(({ metadata }) => metadata.uid)).toEqual([opened.metadata.uid]);
    const { state, diagnosis } = all[0]!.status!;
    const { name, kind } = opened.status!.diagnosis!.cause!;
    expect({ state, ...diagnosis }).toMatchObject({ state: 'Open', cause: { name, kind } });
    expect(diagnosis?.doubt).toBeUndefined();
  };

  beforeAll(async () => {
    scratch = await mkdtemp(join(tmpdir(), 'homeostat-upgrade-'));
    const { path } = await packImageArchive(join(scratch, 'image'));
    cluster = await startRealNode({ images: [path], metricsServer: false, dns: false });
    await apply(cluster, [namespaceObject(NAMESPACE), namespaceObject('shop')]);
    await helm('install');
    await apply(cluster, [...CHAIN.map(deploymentOf), POLICY]);
    await Promise.all([podsReady(cluster, ['shop'], CHAIN.length), replaced([])]);
    const pods = new Map(
      (await podsOf(cluster, 'shop')).map(({ metadata }) => [
        metadata.labels['app']!,
        metadata.name,
      ]),
    );
    const [service] = await ofOperator<{ spec: { clusterIP: string } }>('services');
    traffic = setInterval(() => {
      const traces = [1, 2, 3, 4, 5].flatMap((each) => traceOf(pods, stockMs * (1 + each / 10)));
      fetch(`http://${service?.spec.clusterIP}:4318/v1/traces`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', connection: 'close' },
        body: bodyOf('traces', traces),
        signal: AbortSignal.timeout(10_000),
      })
        .then((reply) => reply.text())
        .catch(() => undefined);
    }, 1_000);
  }, 25 * 60_000);

  afterAll(async () => {
    clearInterval(traffic);
    await cluster?.stop();
    await rm(scratch, { recursive: true, force: true });
  });

  it('opens one Incident, at its root cause', async () => {
    const beganMs = Date.now();
    await leaderFinds('healthy', false);
    // The diagnosis learns whatever it sees in its first minute.
    await cluster.waitFor('more than a minute was healthy', () => Date.now() - beganMs > 75_000);
    stockMs = 500;
    await leaderFinds('slow', true);
    opened = await cluster.waitFor('the root cause is confirmed', async () =>
      (await incidents()).find(({ status }) => status?.diagnosis && !status.diagnosis.doubt),
    );
    expect(opened.status?.diagnosis?.cause?.name).toBe('stock');
  });

  it('keeps its Incident and its cause over `helm upgrade`', async () => {
    const old = await replicas();
    await helm('upgrade', `${VALUES},podAnnotations.version=next`);
    const sources = await Promise.all((await replaced(old)).map(restoredFrom));
    expect(sources).toEqual(['another replica', 'another replica']);
    await expectTheSameIncident();
  });

  it('keeps them over the loss of both replicas', async () => {
    const old = await replicas();
    const scale = (count: number) =>
      cluster.kubectl(['scale', 'deployment/homeostat', '-n', NAMESPACE, `--replicas=${count}`]);
    await scale(0);
    await cluster.waitFor('no replica is left', async () => (await replicas()).length === 0);
    await scale(2);
    expect(await Promise.all((await replaced(old)).map(restoredFrom))).toContain('the checkpoint');
    await expectTheSameIncident();
  });

  it('is resolved when it ends', async () => {
    stockMs = 10;
    await cluster.waitFor('the Incident is resolved', async () =>
      (await incidents()).every(({ status }) => status?.state === 'Resolved'),
    );
    expect(await incidents()).toHaveLength(1);
  });

  it('leaves no checkpoint behind at uninstall', async () => {
    expect(await ofOperator('configmaps')).toHaveLength(3);
    await mustHelm(
      ['uninstall', 'homeostat', '-n', NAMESPACE, '--no-hooks'],
      cluster.kubeconfigPath,
    );
    await cluster.waitFor(
      'the ConfigMaps are gone',
      async () => (await ofOperator('configmaps')).length === 0,
    );
  });
});
