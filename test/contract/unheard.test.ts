// SPDX-License-Identifier: Apache-2.0
// Sources that are not heard: from requests and polls to the condition, the notification and `doctor`.
import { expect, it } from 'vitest';
import { createEngine, engineSink } from '../../src/analysis/engine.ts';
import {
  clusterPolicySpecSchema,
  clusterPolicyStatusSchema,
} from '../../src/api/cluster-healing-policy.ts';
import type { PollingStatus } from '../../src/base/domain/telemetry/polled.ts';
import type { Attribution } from '../../src/base/domain/telemetry/sender.ts';
import { Cluster } from '../../src/cli/cluster.ts';
import { unheard as check } from '../../src/cli/doctor/unheard.ts';
import type { Post } from '../../src/control/notifications/notification.ts';
import { parseReceivers } from '../../src/control/notifications/receivers.ts';
import { registered } from '../../src/control/registered.ts';
import { clusterPolicyStatus } from '../../src/control/status/cluster-policy-status.ts';
import { shardPolicyStatus } from '../../src/control/status/shard-policy-status.ts';
import { Ingest } from '../../src/ingestion/otlp/ingest.ts';
import { Normaliser } from '../../src/ingestion/otlp/semantics/normalise.ts';
import { untrustedAlertOrigins } from '../../src/ingestion/prometheus/alerts.ts';
import { PrometheusPoller } from '../../src/ingestion/prometheus/poller.ts';
import { ApiError } from '../../src/kubernetes/client/api-error.ts';
import { readConfig } from '../../src/operator/config.ts';
import { Unheard } from '../../src/operator/unheard.ts';
import { NOW, point, WORKING_SET } from '../fixtures/otlp/feed.ts';
import { encode, REQUEST_TYPES } from '../fixtures/otlp/oracle.ts';
import { gauge, metricsRequest } from '../fixtures/otlp/samples.ts';
import { silentLog } from '../rig/silent-log.ts';
import { ModelPrometheus } from '../soak/telemetry/model-prometheus.ts';
import { Edge } from '../unit/analysis/proxies/edge.ts';
import { CannedTransport } from '../unit/cli/canned-cluster.ts';
import { policy, policySpec } from '../unit/control/safety/valid-input.ts';

const MINUTE = 60_000;
const NAMESPACES = ['shop', 'monitoring', 'evil', 'other', 'kube-system'];
const WEB = { 'k8s.namespace.name': 'shop', 'k8s.pod.name': 'web-1' };
const RECEIVERS = parseReceivers(`
receivers:
  - { name: admins, webhook: { url: https://hooks.test/admins } }
  - { name: pager, pagerduty: { routingKey: '${'k'.repeat(32)}', url: https://hooks.test/pager } }
  - { name: urgent, minSeverity: error, webhook: { url: https://hooks.test/urgent } }
  - { name: tenant, namespaces: [shop, evil], webhook: { url: https://hooks.test/tenant } }
`);

const pod = (namespace: string, serviceAccount: string): Attribution => ({
  speaksFor: [namespace],
  sender: { kind: 'pod', namespace, serviceAccount, pod: 'p' },
});
const COLLECTOR = pod('monitoring', 'otel');
const TRUSTED: Attribution = { ...COLLECTOR, speaksFor: '*' };

/** An operator without its threads. The ConfigMap and the receivers outlast `start`. */
class World {
  nowMs = NOW;
  leads = true;
  accepts = true;
  polled: PollingStatus = { prometheus: null, alertmanager: null };
  readonly posts: Post[] = [];
  #configMap: unknown;
  #ingest!: Ingest;
  #unheard!: Unheard;

  constructor() {
    this.start();
  }

  start(): void {
    const config = readConfig(
      ['--otlp-trusted-senders=edge/beyla', '--prometheus-trusted-namespaces=kube-system'],
      {},
    );
    const clock = { wallMs: () => this.nowMs, monoMs: () => this.nowMs - NOW };
    const ingest = new Ingest({
      normaliser: new Normaliser({ trustedNamespaces: config.prometheusTrustedNamespaces }),
      sink: engineSink(createEngine({ detectors: [] }), clock),
      limitBytes: 2 ** 20,
    });
    const post = async (each: Post) =>
      this.accepts && this.posts.push(each) ? { kind: 'taken', body: '' } : { kind: 'failed' };
    const world = this;
    const parts = {
      config,
      log: { ...silentLog, warn: (...line: unknown[]) => expect.fail(JSON.stringify(line)) },
      telemetry: { analysis: { status: () => ({ senders: ingest.senders.status(this.nowMs) }) } },
      polling: {
        get status() {
          return world.polled;
        },
      },
      notifications: { notifier: { receivers: async () => RECEIVERS, post } },
    };
    const request = async ({ method, path, body }: Record<string, string>) => {
      if (method === 'PATCH') this.#configMap = body;
      if (path?.endsWith('-unheard') && this.#configMap)
        return { status: 200, body: this.#configMap };
      throw new ApiError({ code: 404, reason: 'NotFound', message: '', sent: 'yes' });
    };
    const access = {
      transport: { request },
      election: { mayWrite: () => this.leads, fence: () => ({}) },
      watches: { allNamespaces: () => NAMESPACES.map((name) => ({ name })) },
    };
    this.#ingest = ingest;
    this.#unheard = new Unheard(Object(parts), Object(access), Object(clock));
  }

  send(from: Attribution, resource: Record<string, string> = WEB, labels = {}) {
    const attributes = Object.entries(labels).map(([key, stringValue]) => ({
      key,
      value: { stringValue },
    }));
    const message = metricsRequest(
      [gauge(WORKING_SET, [point(this.nowMs, { attributes })])],
      resource,
    );
    const { buffer: body } = Uint8Array.from(encode(REQUEST_TYPES.metrics, message));
    const job = { signal: 'metrics', contentType: 'protobuf', encoding: '', body } as const;
    return this.#ingest.accept({ ...job, ...from, receivedAtMs: this.nowMs });
  }

  /** Lets minutes pass, in each of which `work` is done. */
  async run(minutes: number, work: () => unknown = () => {}): Promise<void> {
    for (let minute = 0; minute < minutes; minute += 1) {
      this.nowMs += MINUTE;
      await work();
      this.#unheard.round();
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  get names(): readonly string[] {
    return this.#unheard.status.unheard.map(({ name }) => name);
  }

  get statusInput() {
    const spec = clusterPolicySpecSchema(registered).parse({
      ...policySpec(),
      namespaceSelector: {},
    });
    return {
      policy: { metadata: { ...policy().metadata, namespace: '' }, spec },
      effectiveMode: 'Auto',
      namespaceStatuses: [{ namespace: 'shop', status: {}, overridden: [] }],
      unheard: this.#unheard.status.unheard,
      nowMs: this.nowMs,
    } as const;
  }

  get condition() {
    const { conditions } = clusterPolicyStatusSchema.parse(clusterPolicyStatus(this.statusInput));
    return conditions?.find(({ type }) => type === 'SourcesUnheard');
  }

  bodiesFor(receiver: string) {
    return this.posts.filter(({ url }) => url.endsWith(receiver)).map(({ body }) => Object(body));
  }

  doctor() {
    const labels = { 'app.kubernetes.io/name': 'homeostat' };
    const metadata = { name: 'homeostat-a', namespace: 'op', labels };
    const transport = Object.assign(
      new CannedTransport([{ in: 'pods', object: { metadata, status: { phase: 'Running' } } }]),
      { forward: async () => ({ status: 200, body: JSON.stringify(this.#unheard.status) }) },
    );
    const cluster = new Cluster(Object(transport), { namespace: 'default', server: '' });
    return check({ cluster, operator: 'op', program: 'homeostat' });
  }
}

const containing = (text: string) => expect.stringContaining(text);

it('names a Collector to its sender, in the condition, in one notification and in `doctor`', async () => {
  const world = new World();
  expect(await world.send(COLLECTOR)).toMatchObject({
    kind: 'partial',
    message: expect.stringMatching(/monitoring\/otel .*otlp\.trustedSenders/),
  });
  await world.run(30, () => world.send(COLLECTOR));
  const named = containing('monitoring/otel (otlp.trustedSenders)');
  expect(world.condition).toMatchObject({ status: 'True', message: named });
  expect(await world.doctor()).toEqual([
    { state: 'warning', says: containing("'otlp.trustedSenders={edge/beyla,monitoring/otel}'") },
  ]);
  expect(world.posts.map(({ url }) => url.split('/').at(-1))).toEqual(['admins', 'pager']);
  expect(world.bodiesFor('admins')).toMatchObject([{ severity: 'warning', summary: named }]);

  world.nowMs += 48 * 60 * MINUTE;
  world.start();
  await world.run(30, () => world.send(COLLECTOR));
  expect([world.names, world.posts.length]).toEqual([['monitoring/otel'], 2]);

  world.start();
  await world.run(30, () => world.send(TRUSTED));
  expect([world.condition, await world.doctor()]).toEqual([undefined, []]);
  expect(world.bodiesFor('pager').map((each) => each.event_action)).toEqual(['trigger', 'resolve']);
  expect(world.bodiesFor('admins')).toHaveLength(1);
});

it('forgets a source that has gone, and notifies only as the leader, until a receiver accepts', async () => {
  const world = Object.assign(new World(), { leads: false });
  await world.run(5, () => world.send(COLLECTOR));
  await Object.assign(world, { leads: true, accepts: false }).run(5, () => world.send(COLLECTOR));
  expect(world.posts).toEqual([]);
  await Object.assign(world, { accepts: true }).run(5);
  expect([world.names, world.bodiesFor('admins').length]).toEqual([['monitoring/otel'], 1]);
  await world.run(6);
  expect(world.names).toEqual([]);
});

const KUBELET = { namespace: 'shop', pod: 'web-1', container: 'web' };
const within = (namespace: string) => ({ 'k8s.namespace.name': namespace, 'k8s.pod.name': 'p' });

it.each<[string, Attribution, Record<string, string>, object, string[]]>([
  ['a pod about itself', pod('shop', 'web'), WEB, {}, []],
  [
    'a pod that names its node',
    pod('shop', 'web'),
    { 'k8s.namespace.name': 'shop', 'k8s.node.name': 'n' },
    {},
    [],
  ],
  [
    'a credential',
    { speaksFor: ['other'], sender: { kind: 'credential', name: 'a' } },
    WEB,
    {},
    [],
  ],
  ['an agent about a node', COLLECTOR, { 'k8s.node.name': 'n' }, {}, ['monitoring/otel']],
  ["a Collector with a kubelet's series", COLLECTOR, {}, KUBELET, ['monitoring/otel']],
  ['an exporter behind a trusted Collector', TRUSTED, within('other'), KUBELET, ['other']],
  ['the same in a trusted namespace', TRUSTED, within('kube-system'), KUBELET, []],
  ['the same in an invented namespace', TRUSTED, within('call-me'), KUBELET, []],
  [
    "an agent behind the shards' Collector",
    TRUSTED,
    { ...within('other'), 'claimed.namespace': 'shop' },
    {},
    ['other/SERVICEACCOUNT'],
  ],
  ['a pod behind it that names itself', TRUSTED, { ...WEB, 'claimed.namespace': 'shop' }, {}, []],
])('lists %s as %5$j', async (_, from, resource, labels, names) => {
  const world = new World();
  await world.run(1, () => world.send(from, resource, labels));
  expect(world.names).toEqual(names);
});

it("names the label that a sender in front of the shards' Collector needs", async () => {
  const world = new World();
  await world.run(1, () =>
    world.send(TRUSTED, { ...within('other'), 'claimed.namespace': 'shop' }),
  );
  expect(world.condition?.message).toContain('other/SERVICEACCOUNT (otlp.trustedSenders)');
  expect(await world.doctor()).toEqual([
    { state: 'warning', says: containing('homeostat.dev/trusted-sender=true') },
  ]);
});

it('lets a forger neither flood a receiver, nor hide a Collector, nor write the message', async () => {
  const world = new World();
  let count = 0;
  const forge = async (namespace = 'evil') => {
    for (let each = 0; each < 20; each += 1)
      await world.send(pod(namespace, `a.visit.evil.example.${count++}`));
  };
  await world.run(30, forge);
  expect(world.bodiesFor('admins')).toHaveLength(1);
  const all = () => Promise.all([forge(), forge('other'), world.send(COLLECTOR)]);
  await world.run(5, all);
  expect(world.condition?.message).toContain('monitoring/otel');
  expect(world.bodiesFor('admins')).toHaveLength(1);
  for (const _ of [1, 2]) {
    world.nowMs += 24 * 60 * MINUTE;
    await world.run(1);
    await world.run(15, all);
  }
  expect(world.bodiesFor('admins').slice(1)).toMatchObject([
    { summary: containing('monitoring/otel') },
  ]);
  expect(JSON.stringify([world.condition, world.posts])).not.toMatch(/visit|shop/);
  const findings = await world.doctor();
  expect(findings.filter(({ says, mend }) => mend || /\{[^}]*evil[^}]*otel/.test(says))).toEqual(
    [],
  );
});

it('keeps the condition in the sum over shards', async () => {
  const world = new World();
  await world.run(1, () => world.send(COLLECTOR));
  const { conditions } = shardPolicyStatus(world.statusInput, { name: 'a', all: ['a'] });
  expect(conditions?.filter(({ type }) => type === 'SourcesUnheard')).toMatchObject([
    { status: 'True', message: containing('monitoring/otel') },
  ]);
});

it.each([
  [['kube-system'], ['monitoring']],
  [['monitoring'], []],
])(
  'with %j trusted lists the exporters of Prometheus and Alertmanager in %j',
  async (trustedNamespaces, names) => {
    const filter = { matchLabels: {}, trustedNamespaces };
    const store = new ModelPrometheus();
    const labels = { namespace: 'monitoring', k8s_namespace_name: 'shop', k8s_pod_name: 'web-1' };
    store.series('http_server_request_duration_seconds_count', labels).append(NOW - 10_000, 1);
    const poller = new PrometheusPoller(store, filter, async () => {});
    await poller.poll(['shop'], NOW);
    const alert = (namespace: string) => ({
      labels: { alertname: 'Down', namespace, exported_namespace: 'shop' },
      startsAt: new Date(NOW).toISOString(),
      status: { state: 'active' },
    });
    const alerts = { json: async () => ['monitoring', 'shop', 'no such; text'].map(alert) };
    const untrusted = await untrustedAlertOrigins(alerts, ['shop'], filter);
    for (const polled of [
      { prometheus: poller.status(), alertmanager: null },
      { prometheus: null, alertmanager: { isRead: true, problem: null, untrusted } },
    ]) {
      const world = Object.assign(new World(), { polled });
      await world.run(5);
      expect([world.names, world.bodiesFor('admins').length]).toEqual([names, names.length]);
      expect(await world.doctor()).toMatchObject(
        names.map(() => ({
          says: containing('prometheus.trustedNamespaces={kube-system,monitoring}'),
        })),
      );
    }
  },
);

it.each(['metrics', 'spans'] as const)('lists a proxy whose %s are not trusted', (signal) => {
  const listed = (trustedNamespaces: string[]) => {
    const { engine, nowMs } = new Edge([signal], { trustedNamespaces }).run(60);
    return engine.query({ kind: 'unheard-proxies', nowMs }).proxies.map(({ name }) => name);
  };
  expect([listed([]), listed(['edge'])]).toEqual([['edge'], []]);
});

const MESH: Attribution = { sender: { kind: 'address', address: '127.0.0.6' } };

it.each<[string, Attribution, Record<string, string>, number, number]>([
  ['a mesh', MESH, WEB, 3, 1],
  ['a mesh before a trusted Collector', TRUSTED, { 'service.name': 'web' }, 3, 1],
  ['a pod whose address is not known yet', MESH, WEB, 1, 0],
  ['a listed relay', { ...MESH, isRelay: true }, WEB, 3, 0],
  ['`helm test`', MESH, {}, 3, 0],
])('`doctor` on unattributed telemetry from %s', async (_, from, resource, minutes, warnings) => {
  const world = new World();
  await world.run(minutes, () => world.send(from, resource));
  expect(await world.doctor()).toMatchObject(Array(warnings).fill({ state: 'warning' }));
  await world.run(2);
  expect([await world.doctor(), world.condition, world.posts]).toEqual([[], undefined, []]);
});
