// SPDX-License-Identifier: Apache-2.0
/** Faults of the platform, from the objects to the page. */
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { parseReceivers } from '../../../src/control/notifications/receivers.ts';
import { parseViolation } from '../../../src/kubernetes/objects/parse-incident.ts';
import { ModelLeadership } from '../../model/lease.ts';
import {
  ago,
  app,
  conditions,
  dns,
  event,
  failedJob,
  ingress,
  node,
  object,
  refused,
  service,
  webhook,
} from '../../model/platform-objects.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { OutageStage } from './outage-stage.ts';

const TEAMS = ['a', 'b', 'c'];
const ours = (resource: string) => ({ group: 'homeostat.dev', resource });
let stage: OutageStage;

const placeOf = ({ apiVersion, kind }: Json) => ({
  group: apiVersion.replace(/\/?v\w+$/, ''),
  resource: `${kind.toLowerCase()}${kind === 'Ingress' ? 'es' : 's'}`,
});
const put = (...objects: Json[]) => {
  for (const each of objects.flat(9)) stage.server.put(placeOf(each), each);
};
const remove = (objects: Json[]) => {
  for (const each of objects) stage.server.remove(placeOf(each), each.metadata);
};
const teams = (make: (id: string) => Json) => TEAMS.map((team) => make(`${team}/web`));
const policy = (fields: Json = {}) => {
  const [{ spec }] = stage.server.all(ours('healingpolicies')) as Json;
  const triggers = [{ name: 'outage', unavailable: {} }];
  stage.server.put(ours('clusterhealingpolicies'), {
    metadata: { name: 'all' },
    spec: { ...spec, triggers, namespaceSelector: {}, ...fields },
  });
};
const pagers = (...routings: object[]) => {
  const receivers = routings.map((each, at) => ({
    name: `pager-${at}`,
    minSeverity: 'error',
    webhook: { url: 'http://pager.test' },
    ...each,
  }));
  stage.receivers = parseReceivers(JSON.stringify({ receivers }));
};
const faults = () =>
  stage.server.all(ours('incidents')).flatMap((raw) => parseViolation(raw) ?? []);
const pages = () =>
  (stage.notified as Json[])
    .filter(({ news }) => news !== 'Recovered' && news !== 'Resolved')
    .map(({ namespace }) => namespace)
    .sort();

beforeEach(() => {
  stage = new OutageStage();
  put(
    [...TEAMS, 'policy', 'kube-system', 'homeostat-system'].map((name) =>
      object('v1 Namespace', name),
    ),
  );
  put(node('n1'), node('n2'), app('policy/other', ['n2', 'n2', 'n2']));
  pagers({});
});
afterEach(() => {
  stage.stop();
  expect(stage.complaints).toEqual([]);
});

const deadWebhook = () => [
  webhook(),
  service('policy/checker'),
  teams((id) => refused(id, undefined, 0)),
];
const failing = (...pods: string[]) => teams((id) => app(id, pods, { ageS: 0 }));

it.each([
  ['WebhookUnavailable', deadWebhook()],
  ['PodsFailOnNode', failing('n1 unready')],
  [
    'PodsFailOnNode',
    failing('n1 creating').map((all) => [all, event(all[1], 'FailedCreatePodSandBox')]),
  ],
  ['NodeNotReady', [node('n1', 'Ready Unknown', 0), failing('n1 lost')]],
  ['DnsUnavailable', [dns(['n1 unready'], 0), failing('n1 unready', 'n2 unready')]],
])(
  '%s pages once, is named to its victims, outlasts a restart and ends with its cause',
  async (reason, objects) => {
    policy({ watchKubeSystem: true });
    put(objects);
    await stage.run(190);
    stage.restart();
    await stage.run(80);
    expect(faults()).toMatchObject([
      {
        metadata: { namespace: 'homeostat-system' },
        status: { state: 'Open', platform: { reason, victimCount: 3 } },
      },
    ]);
    const victims = stage.incidents.filter(({ metadata }) => TEAMS.includes(metadata.namespace));
    expect(victims.map(({ status }) => status?.outage?.causedBy?.shared)).toEqual([
      true,
      true,
      true,
    ]);
    expect(JSON.stringify(victims.find(({ metadata }) => metadata.namespace === 'a'))).not.toMatch(
      /\b[bc]\/web|checker|coredns/,
    );
    put(
      node('n1'),
      dns(['n1']),
      app('policy/checker', ['n2']),
      teams((id) => app(id, ['n1', 'n2'])),
    );
    await stage.run(110);
    expect(faults()).toMatchObject([{ status: { state: 'Resolved' } }]);
    expect(pages()).toEqual(['homeostat-system']);
  },
);

it("pages a team's own receiver, and every victim if the cause can have no Incident", async () => {
  policy();
  pagers({}, { namespaces: ['a'] });
  stage.intercept = ({ verb, namespace }) =>
    verb === 'create' && namespace === 'homeostat-system'
      ? { kind: 'notSent', message: 'quota' }
      : undefined;
  put(deadWebhook());
  await stage.run(130);
  expect(pages()).toEqual(['a', 'a', 'b', 'c']);
});

it.each([
  ['two other namespaces', 3, true],
  ['one other namespace', 2, false],
])(
  'with failing pods of %s on its node (%i in all), a fix is blocked: %s',
  async (_, count, isBlocked) => {
    policy();
    put(failing('n1 unready', 'n2').slice(0, count));
    const { incidents } = await stage.run(200);
    expect(incidents.map(({ status }) => status?.reason === 'Inhibited')).toEqual(
      Array(count).fill(isBlocked),
    );
  },
);

it('keeps the page of a shared fault when the tenant whose policy opened it deletes that', async () => {
  const [{ spec }] = stage.server.all(ours('healingpolicies')) as Json;
  stage.server.remove(ours('healingpolicies'), { namespace: 'shop', name: 'all' });
  for (const namespace of ['b', 'a']) {
    stage.server.put(ours('healingpolicies'), {
      metadata: { namespace, name: namespace },
      spec,
    });
    await stage.run(5);
  }
  put(deadWebhook());
  await stage.run(130);
  stage.server.remove(ours('healingpolicies'), { namespace: 'b', name: 'b' });
  await stage.run(100);
  expect(faults()).toMatchObject([
    { spec: { policyRef: { name: 'b' } }, status: { state: 'Open' } },
  ]);
  expect(
    (stage.notified as Json[]).filter(({ namespace }) => namespace === 'homeostat-system'),
  ).toMatchObject([{ status: 'firing' }]);
});

it("pages from a shard that does not own the operator's namespace", async () => {
  const spy = vi
    .spyOn(ModelLeadership.prototype, 'mayWrite')
    .mockImplementation((namespace?: string) => namespace !== 'homeostat-system');
  onTestFinished(() => spy.mockRestore());
  policy();
  put(deadWebhook());
  await stage.run(130);
  expect(pages()).toEqual(['homeostat-system']);
});

it('reads nothing more without the trigger', async () => {
  policy({ triggers: [{ name: 'crashes', crashLoop: {} }] });
  stage.server.remove(ours('healingpolicies'), { namespace: 'shop', name: 'all' });
  await stage.run(10);
  stage.requests.length = 0;
  put(deadWebhook());
  await stage.run(130);
  expect([faults(), pages()]).toEqual([[], []]);
  expect(stage.requests.filter(({ resource }) => resource.includes('webhook'))).toEqual([]);
});

it('leaves the workloads of kube-system alone, unless the policy asks', async () => {
  policy();
  put(dns(['n1 unready', 'n2']));
  expect((await stage.run(200)).incidents).toEqual([]);
});

it('reports a workload of kube-system, and does not act on it', async () => {
  policy({ watchKubeSystem: true });
  put(dns(['n1 unready', 'n2']));
  expect((await stage.run(200)).incidents).toMatchObject([{ status: { reason: 'Protected' } }]);
});

it("reports the workloads of a provider's namespaces, and acts only in those that are allowed", async () => {
  policy();
  for (const name of ['openshift-ingress', 'gke-managed-system', 'openshift-pipelines'])
    put(object('v1 Namespace', name), app(`${name}/router`, ['n1 unready', 'n2']));
  const { incidents } = await stage.run(200);
  const refused = incidents.filter(({ status }) => status?.reason === 'Protected');
  expect(incidents).toHaveLength(3);
  expect(refused.map(({ metadata }) => metadata.namespace).sort()).toEqual([
    'gke-managed-system',
    'openshift-ingress',
  ]);
});

it('reports a custom kind in its own namespace, and takes no failed read for a recovery', async () => {
  policy();
  const body = {
    versions: [{ version: 'v1' }],
    resources: [{ name: 'certificates', kind: 'Certificate' }],
  };
  stage.intercept = ({ resource }) =>
    resource === '' ? { kind: 'ok', status: 200, body } : undefined;
  put(
    object('cert-manager.io/v1 Certificate', 'a/site', {
      spec: { secretName: 'tls' },
      status: conditions('Ready False Failed', 0),
    }),
    app('a/web', ['n1 secretless']),
  );
  expect((await stage.run(100)).incidents).toMatchObject([
    { status: { outage: { causedBy: { name: 'site', shared: false } } } },
  ]);
  stage.intercept = ({ group }) =>
    group === 'cert-manager.io' ? { kind: 'unknown', message: 'timeout' } : undefined;
  stage.restart();
  await stage.run(120);
  expect(faults()).toMatchObject([{ metadata: { namespace: 'a' }, status: { state: 'Open' } }]);
});

it('reports a failure that every retry hides, until one succeeds', async () => {
  policy();
  const body = {
    versions: [{ version: 'v1' }],
    resources: [{ name: 'certificates', kind: 'Certificate' }],
  };
  stage.intercept = ({ resource }) =>
    resource === '' ? { kind: 'ok', status: 200, body } : undefined;
  let passedS = 0;
  const stay = async (state: string, seconds: number) => {
    put(
      object('cert-manager.io/v1 Certificate', 'a/site', {
        status: conditions(`Ready ${state}`, -passedS),
      }),
    );
    passedS += seconds;
    await stage.run(seconds);
    return faults().map(({ status }) => status?.state);
  };
  await stay('False Failed', 45);
  expect(await stay('Unknown Progressing', 90)).toEqual([]);
  await stay('False Failed', 45);
  expect(await stay('Unknown Progressing', 120)).toEqual(['Open']);
  expect(await stay('True', 150)).toEqual(['Resolved']);
});

it('reports a dead webhook once a namespace matches it', async () => {
  const labels = { mesh: 'old' };
  policy();
  put(webhook('Mutating', { namespaceSelector: { matchLabels: labels } }));
  await stage.run(130);
  expect(faults()).toEqual([]);
  put(object('v1 Namespace', 'a', { metadata: { labels } }));
  await stage.run(130);
  expect(faults()).toHaveLength(1);
});

it.each([
  ['ec2', 1],
  ['auto', 0],
])(
  'blames DNS servers that are scaled to zero only for victims: nodes of type %s',
  async (type, count) => {
    const metadata = { labels: { 'eks.amazonaws.com/compute-type': type } };
    policy();
    put(
      dns([]),
      ['n1', 'n2'].map((name) => node(name, undefined, undefined, { metadata })),
    );
    await stage.run(90);
    expect(faults()).toEqual([]);
    put(app('a/web', ['n1 unready'], { ageS: -90 }));
    await stage.run(100);
    expect(faults()).toHaveLength(count);
  },
);

it('reports a route whose workload was deleted, but none that rests or never had one', async () => {
  put(
    ['web', 'wiki', 'spare'].map((name) => [ingress(`shop/${name}`), service(`shop/${name}`)]),
    app('shop/web', ['n1']),
    app('shop/wiki', ['n1']),
  );
  await stage.run(10);
  remove([...app('shop/web', ['n1']), app('shop/wiki', ['n1'])[1]]);
  put(app('shop/wiki', []));
  await stage.run(80);
  stage.restart();
  await stage.run(80);
  expect(faults()).toMatchObject([
    {
      spec: { objectRef: { name: 'web' } },
      status: { state: 'Open', platform: { reason: 'NoBackend' } },
    },
  ]);
});

it('reports a container that is killed every hour, and pages nobody', async () => {
  policy();
  const [owner, pod] = structuredClone(app('a/web', ['n1']));
  const terminated = { reason: 'OOMKilled', startedAt: ago(4_500), finishedAt: ago(900) };
  pod.status.containerStatuses = [
    {
      name: 'app',
      restartCount: 24,
      state: { running: { startedAt: ago(900) } },
      lastState: { terminated },
    },
  ];
  put(owner, pod);
  await stage.run(330);
  expect([faults(), pages()]).toMatchObject([
    [{ status: { platform: { reason: 'SlowCrashLoop' } } }],
    [],
  ]);
});

it('has one Incident and no page for thirty Jobs that fail alike', async () => {
  for (let at = 0; at < 30; at += 1) {
    put(failedJob(`shop/report-${at}`, -5 * at));
    await stage.run(5);
  }
  expect([(await stage.run(60)).incidents, pages()]).toMatchObject([
    [{ status: { state: 'Open' } }],
    [],
  ]);
});

it('gives one start to a node that was lost before the operator began, and to its victims', async () => {
  policy();
  put(
    node('n1', 'Ready Unknown', 420),
    app('a/web', ['n1 lost', 'n1 lost'], { ageS: 420 }),
    app('b/web', ['n1 lost', 'n2'], { ageS: 420 }),
  );
  await stage.run(130);
  const starts = [
    faults()[0]?.status?.platform?.since,
    ...stage.incidents.flatMap(({ status }) => [
      status?.diagnosis?.since,
      status?.harm?.pods?.downSince,
    ]),
  ];
  expect(starts.flatMap((each) => (each ? Date.parse(each) : []))).toEqual(
    Array(4).fill(Date.parse(ago(420))),
  );
});
