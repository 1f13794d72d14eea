// SPDX-License-Identifier: Apache-2.0
// Three namespaces move to another shard: one with a pending approval, one with raised replicas, one with a slow service.
import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SHARD_LABEL } from '../../../src/base/domain/cluster/shards.ts';
import { at, countAt, listAt, textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { NAMESPACE } from '../../chart/helm.ts';
import type { Collector } from '../../rig/collector/collector.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { type MetricsApi, registerMetricsApi } from '../../rig/control-plane/metrics-api.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { NoticeReceiver } from '../../rig/notice-receiver.ts';
import { type MemoryModel, modelMemory } from '../../rig/operator/modelled-memory.ts';
import {
  apply,
  fastPolicy,
  namespaceObject,
  ourObjects,
  podsOf,
  podsReady,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { resourceOf } from '../../rig/otlp-senders/scripted-requests.ts';
import { runCommand } from '../../rig/toolchain/run-command.ts';
import { ShardedInstallation, VERIFY } from './sharded-installation.ts';

const MIB = 2 ** 20;
const NAMES = ['leaky', 'busy', 'slow'];
const autoscale = { slo: { latency: '2s', concurrency: 4 }, minReplicas: 3, maxReplicas: 4 };
const POLICIES = [
  fastPolicy('leaky', {
    mode: 'Approve',
    triggers: [{ name: 'leak', memoryLeak: { horizon: '20m', resolution: '1s' } }],
    verify: VERIFY,
  }),
  fastPolicy('busy', { triggers: undefined, actions: [{ name: 'scale', autoscale }] }),
  fastPolicy('slow', { mode: 'Observe', triggers: [{ name: 'slow', latency: {} }] }),
];

let cluster: ControlPlane;
let shards: ShardedInstallation;
let collector: Collector;
let memory: MemoryModel;
let metrics: MetricsApi;
let receiver: NoticeReceiver;
let traffic: NodeJS.Timeout | undefined;
const requestMs = { busy: 500, slow: 20 };

const sendRequests = async ([namespace, ms]: readonly [string, number]): Promise<void> => {
  const [pods, nowMs] = [await podsOf(cluster, namespace), Date.now()];
  const span = () => ({
    traceId: randomBytes(16).toString('hex'),
    spanId: randomBytes(8).toString('hex'),
    startTimeUnixNano: `${nowMs - ms}000000`,
    endTimeUnixNano: `${nowMs}000000`,
    kind: 2,
    name: 'GET /',
  });
  const resourceSpans = pods.map(({ metadata }) => ({
    resource: resourceOf(metadata),
    scopeSpans: [{ spans: Array.from({ length: 60 / pods.length }, span) }],
  }));
  const reply = await fetch(`http://127.0.0.1:${collector.ports.http}/v1/traces`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ resourceSpans }),
  });
  await reply.text();
};

const evidenceOf = async (shard: string, classification: string): Promise<boolean> => {
  const page = JSON.parse((await shards.first(shard)?.page('/decisions'))?.body ?? 'null');
  return listAt(page, 'decisions').some(
    (each) => at(each, 'evidence', 'classification') === classification,
  );
};

const notified = (namespace: string) =>
  receiver.received.map(({ body }) => body).filter((body) => body.namespace === namespace);

const lasting = async () => ({
  incidents: (await Promise.all(NAMES.map((name) => ourObjects(cluster, 'incidents', name))))
    .flat()
    .map((each) => [at(each, 'metadata', 'uid'), at(each, 'status', 'state') === 'Resolved']),
  holds: (
    await cluster.kubectl(['get', 'replicaholds', '-A', '-o=jsonpath={.items[*].metadata.uid}'])
  ).stdout,
  pods: (await podsOf(cluster, 'busy')).map(({ metadata }) => metadata.uid),
  // The leak comes closer to its kill meanwhile.
  notifications: NAMES.map((name) =>
    notified(name)
      .map(({ news }) => news)
      .filter((news) => news !== 'Worsened'),
  ),
});

beforeAll(async () => {
  cluster = await startControlPlane({ name: 'move', kwok: true });
  const [node = ''] = await cluster.addKwokNodes(1);
  receiver = await NoticeReceiver.start();
  receiver.write({ quiet: '1m', receivers: [{ name: 'all', webhook: { url: receiver.url } }] });
  shards = new ShardedInstallation(cluster, ['a', 'b']);
  await shards.install({});
  await apply(
    cluster,
    NAMES.map((name) => namespaceObject(name)),
  );
  await apply(cluster, [...NAMES.map((name) => webDeployment(name)), ...POLICIES]);
  await podsReady(cluster, NAMES, 3);
  // Replicas that a server-side apply owns are not raised.
  const unowned = '{"metadata":{"managedFields":[{}]}}';
  await cluster.kubectl(['patch', 'deployment/web', '-n', 'busy', '--type=merge', '-p', unowned]);
  const path = '/spec/template/spec/containers/0/args/-';
  const patch = JSON.stringify([{ op: 'add', path, value: `--notices=${receiver.path}` }]);
  for (const shard of ['a', 'b']) {
    await cluster.kubectl([
      'patch',
      `deployment/homeostat-shard-${shard}`,
      '-n',
      NAMESPACE,
      '--type=json',
      '-p',
      patch,
    ]);
    await shards.start(shard);
  }
  collector = await shards.startCollector(node);
  const [[leaking], sinceMs] = [await podsOf(cluster, 'leaky'), Date.now()];
  memory = modelMemory(cluster, [
    {
      namespace: 'leaky',
      port: () => collector.ports.http,
      truth: ({ metadata }, nowMs) =>
        MIB * (20 + (metadata.uid === leaking?.metadata.uid ? (nowMs - sinceMs) / 1_600 : 0)),
    },
  ]);
  metrics = await registerMetricsApi(cluster, memory.metrics);
  traffic = setInterval(
    () => Promise.allSettled(Object.entries(requestMs).map(sendRequests)),
    1_000,
  );
});

afterAll(async () => {
  clearInterval(traffic);
  await memory?.stop();
  await shards?.stop();
  await Promise.all([collector?.stop(), metrics?.stop(), receiver?.close()]);
  await cluster?.stop();
});

describe('namespaces that move', () => {
  it('keep their Incidents and their raised replicas, and nobody is notified again', async () => {
    await cluster.waitFor('the usual latency is known', () => evidenceOf('a', 'healthy'));
    requestMs.slow = 900;
    await cluster.waitFor(
      'both faults are reported',
      () => notified('slow').length > 0 && notified('leaky').some(({ news }) => news === 'Asked'),
    );
    await podsReady(cluster, ['busy'], 4);
    const before = await lasting();
    await cluster.kubectl(['label', 'namespace', ...NAMES, `${SHARD_LABEL}=b`]);
    await cluster.waitFor('the next owner has counted a minute of requests', async () => {
      const page = await shards.first('b')?.page('/telemetry/services?window=10m');
      return listAt(JSON.parse(page?.body ?? 'null'), 'workloads').some(
        (each) => countAt(each, 0, 'requests') > 6_000,
      );
    });
    expect(await lasting()).toEqual(before);
  });

  it('accept the approval that the previous owner requested', async () => {
    requestMs.slow = 20;
    const { questions } = notified('leaky').find(({ news }) => news === 'Asked');
    const args = String(questions[0].approve[0]).split(' ').slice(2);
    const env = { ...process.env, KUBECONFIG: cluster.kubeconfigPath };
    const { code, stderr } = await runCommand(process.execPath, ['src/cli/main.ts', ...args], {
      env,
    });
    expect(code, stderr).toBe(0);
    await cluster.waitFor('the restart has succeeded', async () =>
      (await ourObjects(cluster, 'healingactions', 'leaky')).some(
        (each) => textAt(each, 'status', 'phase') === 'Succeeded',
      ),
    );
    expect(await ourObjects(cluster, 'healingactions', 'leaky')).toHaveLength(1);
  });

  it('have their Incidents resolved by the next owner', async () => {
    await cluster.waitFor('both are resolved', async () =>
      (await lasting()).incidents.every(([, isResolved]) => isResolved),
    );
  });
});
