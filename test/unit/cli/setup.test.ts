// SPDX-License-Identifier: Apache-2.0
import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Ajv } from 'ajv';
import { afterAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { apiServicesIn, urlOf } from '../../../src/cli/discovery/services.ts';
import { REMEDY } from '../../../src/cli/setup/senders.ts';
import { TRUSTED_NAMESPACES } from '../../../src/ingestion/prometheus/settings.ts';
import type { KubeObject } from '../../../src/kubernetes/client/resource.ts';
import { textOf } from '../../docs/markdown.ts';
import { CHARTS, FLAGS, renamed, service } from '../../fixtures/monitoring/services.ts';
import { type Canned, CannedTransport, type Refusal, say } from './canned-cluster.ts';

const urlsIn = (services: readonly KubeObject[], api: string) =>
  apiServicesIn(services).flatMap((each) => (each.api === api ? urlOf(each).slice(7) : []));

it.each([
  ['prometheus', ['m-prometheus-server.monitoring:80'], 'm-alertmanager.monitoring:9093'],
  [
    'prometheus with its earlier labels',
    ['m-prometheus-server.monitoring:80'],
    'm-prometheus-alertmanager.monitoring:80',
  ],
  [
    'kube-prometheus-stack',
    ['m-kube-prometheus-stack-prometheus.monitoring:9090', 'prometheus-operated.monitoring:9090'],
    'm-kube-prometheus-stack-alertmanager.monitoring:9093',
  ],
  ['kube-prometheus-stack in agent mode', [], undefined],
  [
    "Bitnami's thanos",
    ['m-thanos-query.monitoring:9090', 'm-thanos-query-frontend.monitoring:9090'],
    undefined,
  ],
  [
    'kube-thanos',
    ['thanos-query.monitoring:9090', 'thanos-query-frontend.monitoring:9090'],
    undefined,
  ],
  ['victoria-metrics-single', ['m-victoria-metrics-single-server.monitoring:8428'], undefined],
  [
    'victoria-metrics-cluster',
    ['m-victoria-metrics-cluster-vmselect.monitoring:8481/select/0/prometheus'],
    undefined,
  ],
  [
    'victoria-metrics-k8s-stack',
    ['vmsingle-m-victoria-metrics-k8s-stack.monitoring:8428'],
    'vmalertmanager-m-victoria-metrics-k8s-stack.monitoring:9093',
  ],
  [
    'victoria-metrics-k8s-stack with a cluster',
    ['vmselect-m-victoria-metrics-k8s-stack.monitoring:8481/select/0/prometheus'],
    undefined,
  ],
  [
    "Bitnami's prometheus",
    ['m-prometheus-server.monitoring:80'],
    'm-prometheus-alertmanager.monitoring:80',
  ],
  [
    "Bitnami's kube-prometheus",
    ['m-kube-prometheus-prometheus.monitoring:9090'],
    'm-kube-prometheus-alertmanager.monitoring:9093',
  ],
  [
    "Bitnami's victoriametrics",
    ['m-victoriametrics-vmselect.monitoring:8481/select/0/prometheus'],
    undefined,
  ],
  ['victoria-logs-single', [], undefined],
] as const)('finds the APIs of %s', (chart, stores, alertmanager) => {
  expect(urlsIn(CHARTS[chart], 'Prometheus')).toEqual(stores);
  expect(urlsIn(CHARTS[chart], 'Alertmanager')[0]).toBe(alertmanager);
});

it.each([
  'prometheus',
  "Bitnami's prometheus",
  "Bitnami's thanos",
  'victoria-metrics-single',
  'victoria-metrics-cluster',
] as const)('finds the same in %s with nameOverride', (chart) => {
  expect(urlsIn(CHARTS[chart].map(renamed), 'Prometheus')).toEqual(
    urlsIn(CHARTS[chart], 'Prometheus'),
  );
});

const folder = await mkdtemp(join(tmpdir(), 'homeostat-setup-'));
afterAll(() => rm(folder, { recursive: true }));
let files = 0;

const isValid = new Ajv({ strict: false, allErrors: true }).compile(
  JSON.parse(textOf('charts/homeostat/values.schema.json')),
);
const services = (...all: readonly KubeObject[]): Canned[] =>
  all.map((object) => ({ in: 'services', object }));
const pod = (namespace: string, program: string): Canned => ({
  in: 'pods',
  object: { metadata: { namespace, name: program, labels: { 'app.kubernetes.io/name': program } } },
});
const TENANT = service('prometheus', {}, [['web', 9090]], { namespace: 'team' });
const MONITORING = ['--trust', 'monitoring'];
const ANSWER = { status: 'success', data: { result: [] } };

interface World {
  readonly groups?: readonly string[];
  readonly refusals?: readonly Refusal[];
  readonly pages?: Readonly<Record<string, unknown>>;
  /** The answer to every question; `undefined`: there is no terminal. */
  readonly answer?: boolean;
}

const setup = async (objects: readonly Canned[], flags: readonly string[], world: World = {}) => {
  const { groups = [], refusals, pages, answer } = world;
  const apis = { groups: groups.map((name) => ({ name })) };
  const transport = new CannedTransport(objects, refusals, { '/apis': apis, ...pages });
  const [file, questions] = [join(folder, `${files++}.yaml`), [] as string[]];
  const confirm = async (question: string) => questions.push(question) > 0 && answer === true;
  const said = await say(transport, ['setup', '--file', file, '-o', 'json', ...flags], {
    confirm: answer === undefined ? undefined : confirm,
  });
  expect(transport.written).toEqual([]);
  const values = existsSync(file) ? parse(await readFile(file, 'utf8'), { version: '1.1' }) : null;
  isValid(values ?? {});
  expect((isValid.errors ?? []).filter(({ keyword }) => keyword !== 'required')).toEqual([]);
  return { ...said, values, questions, file };
};

it('writes what it found, and grants and waives nothing unasked', async () => {
  const image = 'registry.example:5000/team/homeostat:1.10';
  const flags = ['--image', image, '--context', 'prod', ...MONITORING];
  const { values, out, file } = await setup(services(...CHARTS.prometheus), flags, {
    groups: ['security.openshift.io'],
  });
  expect(values).toEqual({
    image: { repository: 'registry.example:5000/team/homeostat', tag: '1.10' },
    prometheus: {
      url: 'http://m-prometheus-server.monitoring:80',
      trustedNamespaces: ['kube-system', 'monitoring'],
    },
    alertmanager: { url: 'http://m-alertmanager.monitoring:9093' },
  });
  expect(JSON.parse(out).command).toBe(
    `helm install homeostat charts/homeostat -n homeostat-system --create-namespace --wait -f ${file} --kube-context=prod`,
  );
});

it.each(['README.md', 'charts/homeostat/README.md', 'docs/tutorial.md'])(
  'prints the install that %s shows',
  async (page) => {
    const { out, file } = await setup([], ['--image', 'homeostat', '--read-logs']);
    expect(textOf(page).match(/^(kubectl homeostat setup|helm install) .*/gm)).toEqual([
      'kubectl homeostat setup --image "$IMAGE" --read-logs',
      JSON.parse(out).command.replace(file, 'homeostat-values.yaml'),
    ]);
  },
);

const UNTRUSTED = [
  ...services(TENANT),
  pod('no', 'traefik'),
  pod('cd', 'argocd-application-controller'),
];

it.each([undefined, false])('trusts no tenant if the answer is %s', async (answer) => {
  const { values, out } = await setup(UNTRUSTED, [], answer === undefined ? {} : { answer });
  expect([values.prometheus, values.gitops]).toEqual([undefined, undefined]);
  expect(out.match(/--trust \w+/g)).toEqual(['--trust team', '--trust no', '--trust cd']);
});

it.each(['monitoring', 'observability', 'telemetry', 'ingress-nginx', 'beyla'])(
  'does not trust namespace %s for its name',
  async (namespace) => {
    const store = services(service('prometheus', {}, [['web', 9090]], { namespace }));
    const { values, out } = await setup(store, []);
    expect([values.prometheus, out.match(/--trust [\w-]+/g)]).toEqual([
      undefined,
      [`--trust ${namespace}`],
    ]);
    expect((await setup(store, [], { answer: true })).values.prometheus.trustedNamespaces).toEqual([
      'kube-system',
      namespace,
    ]);
  },
);

it('says that a missing terminal answers only the questions that no flag answered', async () => {
  const open = await setup(UNTRUSTED, ['--read-logs']);
  expect(open.values.readPodLogs).toBe(true);
  expect(open.out).toMatch(/no terminal.*no flag answered/);
  expect((await setup([], ['--read-logs'])).out).not.toContain('no terminal');
});

it('takes flags in place of questions', async () => {
  const world = { answer: true, groups: ['security.openshift.io', 'source.toolkit.fluxcd.io'] };
  const asked = await setup(UNTRUSTED, ['--mode', 'Approve'], world);
  expect(asked.questions).toHaveLength(6);
  expect(asked.values).toMatchObject({
    prometheus: {
      url: 'http://prometheus.team:9090',
      trusted: true,
      trustedNamespaces: [...TRUSTED_NAMESPACES, 'team', 'no'],
    },
    gitops: { argocd: { namespace: 'cd' } },
    recommendedPolicy: { git: 'Advise' },
    offerFixes: true,
    readPodLogs: true,
    rbac: { podOwners: true },
  });
  const flags = [
    '--mode',
    'Approve',
    '--trust',
    'team,no,cd',
    '--read-logs',
    '--pod-owners',
    '--trust-prometheus',
  ];
  const flagged = await setup(UNTRUSTED, flags, world);
  asked.values.prometheus.trustedNamespaces.push('cd');
  expect([flagged.questions, flagged.values]).toEqual([[], asked.values]);
  expect((await setup(UNTRUSTED, ['--no-input'], world)).questions).toEqual([]);
});

it("chooses the first trusted store that answers, and does not ask about a tenant's", async () => {
  const path = '/api/v1/namespaces/monitoring/services/thanos-query%3A9090/proxy/api/v1/query';
  const all = services(TENANT, ...CHARTS.prometheus, ...CHARTS['kube-thanos']);
  const flags = [...MONITORING, '--no-read-logs', '--no-trust-prometheus'];
  const { values, questions } = await setup(all, flags, {
    pages: { [path]: ANSWER },
    answer: true,
  });
  expect([values.prometheus.url, questions]).toEqual(['http://thanos-query.monitoring:9090', []]);
});

it.each([
  ['prometheus', FLAGS.prometheus, ':80/prom'],
  ['kube-prometheus-stack', FLAGS.operator, ':9090'],
  ['victoria-metrics-cluster', FLAGS.victoriaMetrics, ':8481/vm/select/0/prometheus'],
  ['prometheus', ['--web.external-url', 'https://ops.example/prom/'], ':80/prom'],
  ['prometheus', ['--web.route-prefix=/../../../secrets'], ':80'],
  ['prometheus', ['--web.route-prefix=$(PREFIX)'], ':80'],
] as const)('takes the path prefix of %s from %j', async (chart, args, end) => {
  const object = {
    metadata: { namespace: 'monitoring', name: 'p' },
    spec: { containers: [{ args }] },
  };
  const { values } = await setup(
    [...services(...CHARTS[chart]), { in: 'pods', object }],
    MONITORING,
  );
  expect(values.prometheus.url.split('.monitoring')[1]).toBe(end);
});

it.each([
  [[], undefined],
  [['--trust', 'team'], { url: 'http://prometheus.team:9090' }],
  [['--trust-prometheus'], undefined],
  [['--prometheus', 'http://p:9090'], { url: 'http://p:9090' }],
  [
    ['--prometheus', 'http://p:9090', '--trust-prometheus'],
    { url: 'http://p:9090', trusted: true },
  ],
])(
  'declares only the chosen Prometheus trusted, and only if asked to: %j',
  async (flags, expected) => {
    const { prometheus } = (await setup(services(TENANT), flags)).values;
    expect(prometheus && { ...prometheus, trustedNamespaces: undefined }).toEqual(expected);
  },
);

it('asks once about the namespace of kube-prometheus-stack, and about exporters elsewhere', async () => {
  const all = [
    ...services(...CHARTS['kube-prometheus-stack']),
    pod('monitoring', 'kube-state-metrics'),
    pod('keda', 'keda-operator'),
    pod('ingress-nginx', 'ingress-nginx'),
  ];
  const flags = ['--no-read-logs', '--no-trust-prometheus'];
  const { values, questions } = await setup(all, flags, { answer: true });
  expect(questions).toHaveLength(3);
  expect(values).toMatchObject({
    prometheus: {
      url: expect.any(String),
      trustedNamespaces: ['kube-system', 'monitoring', 'ingress-nginx', 'keda'],
    },
    alertmanager: { url: expect.any(String) },
  });
  expect(
    (await setup(all, [...flags, '--no-prometheus'], { answer: true })).questions,
  ).toHaveLength(1);
});

const configWith = (processors: readonly string[], exporter = 'otlp') => `exporters:
  ${exporter}: {}
processors:
  ${REMEDY.lines.join('\n  ')}
service: { pipelines: { traces: { receivers: [otlp], processors: [${processors}], exporters: [${exporter}] } } }`;
const [SOUND, RELAY] = [
  configWith(['resource/identity', 'k8s_attributes/identity']),
  configWith([]),
];

/** By default, as the Collector's Helm chart writes it. */
const collector = (
  config: string,
  { container = {}, spec = {}, namespace = 'otel', labels = {} } = {},
): Canned[] => {
  const metadata = { namespace, name: 'agent' };
  const own = {
    image: 'registry.example:5000/otel/opentelemetry-collector-k8s:0.152.0',
    args: ['--config=/conf/relay.yaml'],
    volumeMounts: [{ name: 'config', mountPath: '/conf' }],
    ...container,
  };
  const configMap = { name: 'agent', items: [{ key: 'relay', path: 'relay.yaml' }] };
  const volumes = [{ name: 'config', configMap }];
  const template = {
    metadata: { labels },
    spec: { serviceAccountName: 'agent', containers: [own], volumes, ...spec },
  };
  return [
    { in: 'daemonsets', object: { metadata, spec: { template } } },
    { in: 'configmaps', object: { metadata, data: { relay: config, 'collector.yaml': config } } },
  ];
};
const [TRUSTED, RELAYED] = [{ trustedSenders: ['otel/agent'] }, { relays: ['otel/agent'] }];
const withContainer = (container: object, config = SOUND) => collector(config, { container });
const ALLOY = { image: 'grafana/alloy:v1', args: ['run', '/conf/relay.yaml'] };

it.each([
  ['of the chart', collector(SOUND), TRUSTED],
  [
    'of the OpenTelemetry Operator',
    withContainer({ args: ['--config=/conf/collector.yaml'] }),
    TRUSTED,
  ],
  [
    'of a vendor',
    withContainer({
      image: 'splunk-otel-collector@sha256:0',
      args: ['--config', '/conf/relay.yaml'],
    }),
    TRUSTED,
  ],
  [
    'with one mounted file',
    withContainer({
      args: ['--config=/a.yaml'],
      volumeMounts: [{ name: 'config', mountPath: '/a.yaml', subPath: 'relay.yaml' }],
    }),
    TRUSTED,
  ],
  ['that believes its senders', collector(RELAY), RELAYED],
  [
    'with two files',
    withContainer({ args: ['--config=/conf/relay.yaml', '--config=env:MORE'] }),
    RELAYED,
  ],
  ['with --set', withContainer({ args: ['--config=/conf/relay.yaml', '--set=a=b'] }), RELAYED],
  ['without its ConfigMap', collector(SOUND).slice(0, 1), RELAYED],
  [
    'that shares its ServiceAccount',
    [...collector(SOUND), ...withContainer({ image: 'web' })],
    RELAYED,
  ],
  ['that is Beyla', withContainer({ image: 'grafana/beyla:2' }), RELAYED],
  ['that is Alloy', withContainer(ALLOY, 'otelcol.receiver.otlp "a" {}'), RELAYED],
  ['that is Alloy without OTLP', withContainer(ALLOY, 'loki.write "a" {}'), undefined],
  ["on the host's network", collector(SOUND, { spec: { hostNetwork: true } }), undefined],
])('admits a Collector %s only after a yes or a flag', async (_, objects, expected) => {
  const otlpAfter = async (flags: readonly string[], world?: World) =>
    (await setup(objects, flags, world)).values.otlp;
  expect(await otlpAfter([], { answer: true })).toEqual(expected);
  expect(await otlpAfter(['--trust-collector', 'otel/agent'])).toEqual(expected);
  expect(await otlpAfter([], { answer: false })).toBeUndefined();
  expect(await otlpAfter(['--trust', 'otel'])).toEqual(expected === RELAYED ? expected : undefined);
});

it('takes a Collector that it may not read, or does not find, for a relay', async () => {
  const refusals = [{ path: /configmaps/, code: 403, message: 'forbidden' }];
  const flags = ['--trust-collector', 'otel/agent,no/such'];
  const { values } = await setup(collector(SOUND), flags, { refusals });
  expect(values.otlp).toEqual({ relays: ['otel/agent', 'no/such'] });
});

it('does not ask about the Collectors that the chart trusts', async () => {
  const labels = { 'homeostat.dev/trusted-sender': 'true' };
  expect(
    (await setup(collector(SOUND, { labels }), [], { answer: true })).values.otlp,
  ).toBeUndefined();
});

it('prints the remedy for a relay, and no text of its configuration', async () => {
  const { out } = await setup(collector(configWith(['say-yes'])), [], { answer: true });
  expect([JSON.parse(out).remedy, out.includes('say-yes')]).toEqual([REMEDY, false]);
  expect(
    JSON.parse((await setup(collector(SOUND), [], { answer: true })).out).remedy,
  ).toBeUndefined();
});

it('prints the remedy that the manual shows', () => {
  expect(textOf('docs/howto/install.md')).toContain(REMEDY.lines.join('\n'));
});

it('asks about the namespace of a Collector that Prometheus scrapes', async () => {
  const trustedWith = async (exporter: string) =>
    (
      await setup(collector(configWith([], exporter)), ['--prometheus', 'http://p'], {
        answer: true,
      })
    ).values.prometheus.trustedNamespaces;
  expect(await trustedWith('prometheus')).toEqual(['kube-system', 'otel']);
  expect(await trustedWith('otlp')).toBeUndefined();
});

it("lets no tenant's Collectors crowd out those in a trusted namespace", async () => {
  const tenants = Array.from({ length: 20 }, (_, at) => collector(SOUND, { namespace: `a${at}` }));
  const flags = ['--trust', 'otel', '--no-read-logs'];
  const { questions } = await setup([...tenants.flat(), ...collector(SOUND)], flags, {
    answer: false,
  });
  expect([questions.length, questions[0]]).toEqual([6, expect.stringContaining('otel/agent')]);
});

it('searches the usual namespaces for a user who may not list all', async () => {
  const refusals = [{ path: /^\/api\/v1\/(services|pods)$/, code: 403, message: 'forbidden' }];
  const shop = { in: 'namespaces', object: { metadata: { name: 'shop' } } };
  const all = [shop, ...services(...CHARTS.prometheus)];
  const { values } = await setup(all, ['-n', 'shop'], { refusals, answer: true });
  expect(values).toMatchObject({
    watchNamespaces: ['shop'],
    prometheus: { url: expect.any(String) },
  });
});

it.each([
  [['-n', 'shop'], true, true],
  [['-n', 'shop'], false, undefined],
  [['-n', 'shop', '--node-pods'], false, true],
  [['-n', 'shop', '--no-node-pods'], true, undefined],
  [[], true, undefined],
])('with %j and the answer %s sets rbac.nodePods to %s', async (flags, answer, expected) => {
  const shop = { in: 'namespaces', object: { metadata: { name: 'shop' } } };
  expect((await setup([shop], flags, { answer })).values.rbac?.nodePods).toBe(expected);
});

it("writes no address of OpenShift's monitoring, and says why", async () => {
  const inNamespace = { namespace: 'openshift-monitoring' };
  const all = services(
    service('prometheus', {}, [['web', 9091]], inNamespace),
    service('alertmanager', {}, [['web', 9094]], inNamespace),
  );
  const { values, out } = await setup(all, ['--trust', inNamespace.namespace]);
  expect([values.prometheus?.url, values.alertmanager]).toEqual([undefined, undefined]);
  expect(out).toContain('prometheus.existingSecret');
});

it.each([
  ['--prometheus', 'http://admin:swordfish@prometheus:9090'],
  ['--image', 'admin:swordfish@registry.example/homeostat'],
  ['--mode', 'Auto'],
  ['--trust', 'a b'],
  ['--trust-collector', 'otel'],
  ['--operator', 'a;b'],
])('refuses %s %s, and writes nothing', async (...flags) => {
  const { code, complaint, values } = await setup([], flags);
  expect([code, values]).toEqual([2, null]);
  expect(complaint).toContain(flags[0]);
  expect(complaint).not.toContain('swordfish');
});

it.each(['', '-', join(folder, 'missing/values.yaml')])(
  'refuses the file %# before it asks anything',
  async (file) => {
    const { code, questions } = await setup([], ['--file', file], { answer: true });
    expect([code, questions]).toEqual([2, []]);
  },
);

it('overwrites no file', async () => {
  const own = join(folder, 'own.yaml');
  await writeFile(own, 'mine');
  expect((await setup([], ['--file', own])).code).toBe(2);
  expect(await readFile(own, 'utf8')).toBe('mine');
});
