// SPDX-License-Identifier: Apache-2.0
// The fixture is `kubectl get -o json` on a real node, three minutes after most of its workloads were broken.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { dump } from 'js-yaml';
import { afterAll, describe, expect, it } from 'vitest';
import { SCANNED } from '../../../src/offline/scan/inventory.ts';
import type { ScanReport } from '../../../src/offline/scan/report.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { CannedTransport, type Refusal, say } from './canned-cluster.ts';

const FIXTURE = join(import.meta.dirname, '../../fixtures/scan/broken-shop.json.gz');
const ALL: readonly Json[] = JSON.parse(String(gunzipSync(readFileSync(FIXTURE)))).items;
const OF_PODS = {
  bare: 'Crashing',
  capacity: 'NoCapacity',
  checkout: 'Crashing',
  claim: 'ClaimUnbound',
  command: 'ContainerNotCreated',
  config: 'ConfigMissing',
  image: 'ImageUnavailable',
  init: 'Crashing',
  memory: 'OOMKilled',
  readiness: 'ProbePort',
  scheduler: 'NotScheduled',
  store: 'ImageUnavailable',
};
const INJECTED = {
  ...OF_PODS,
  backup: 'JobFailed',
  import: 'JobFailed',
  account: 'ServiceAccountMissing',
  affinity: 'AffinityUnmet',
  cordon: 'NodesCordoned',
  evicted: 'Evicted',
  front: 'RouteBackend',
  liveness: 'ProbePort',
  port: 'ServicePort',
  quota: 'QuotaExceeded',
  secret: 'ConfigMissing',
  selector: 'ServiceSelector',
  set: 'ServiceAccountMissing',
  taint: 'TaintNotTolerated',
};

const folder = mkdtempSync(join(tmpdir(), 'scan-'));
afterAll(() => rmSync(folder, { recursive: true }));

const named = (pattern: RegExp) => ALL.filter(({ metadata }) => pattern.test(metadata.name));
const only = (pattern: RegExp, ...kinds: string[]) =>
  named(pattern).filter(({ kind }) => kinds.includes(kind));
const list = (items: readonly Json[]) => ({ apiVersion: 'v1', items, kind: 'List' });
const reasons = ({ problems }: ScanReport) =>
  Object.fromEntries(problems.map(({ workload, reason }) => [workload.name, reason]));

const run = (content: string | Buffer, ...args: string[]) => {
  writeFileSync(join(folder, 'saved'), content);
  return say(new CannedTransport([]), ['scan', '-f', join(folder, 'saved'), ...args], {
    columns: 80,
  });
};
const scan = async (
  input: readonly Json[] | string | Buffer,
  ...args: string[]
): Promise<ScanReport> => {
  const content =
    typeof input === 'string' || input instanceof Buffer ? input : JSON.stringify(input);
  return JSON.parse((await run(content, '-o', 'json', ...args)).out);
};

describe('a snapshot', () => {
  it('gives each injected fault, outages first, and the release behind one', async () => {
    const report = await scan(readFileSync(FIXTURE));
    expect(reasons(report)).toEqual(INJECTED);
    expect(report.problems[0]?.impact.level).toBe('Outage');
    expect(report.problems.find(({ reason }) => reason === 'OOMKilled')?.ifInstalled.action).toBe(
      'raiseLimit',
    );
    expect(report.problems.at(-1)).toMatchObject({
      impact: { level: 'AtRisk' },
      change: { suspect: true },
      fix: { commands: ['kubectl rollout undo deployment/checkout --to-revision=1 -n shop'] },
      ifInstalled: { action: 'rollback' },
    });
    expect(report.notes.flatMap(({ names }) => names)).toContainEqual(
      expect.stringContaining('shop/idle'),
    );
  });

  it('of pods alone gives most causes', async () => {
    expect(reasons(await scan(ALL.filter(({ kind }) => kind === 'Pod')))).toMatchObject(OF_PODS);
  });

  it.each([...new Set(ALL.map(({ kind }) => kind))])(
    'without any %s invents no fault',
    async (left) => {
      const found = reasons(await scan(ALL.filter(({ kind }) => kind !== left)));
      expect(Object.keys(INJECTED)).toEqual(
        expect.arrayContaining(Object.keys(found).map((name) => name.replace(/-\w+$/, ''))),
      );
      expect(Object.values(found)).not.toContain('PodsNotCreated');
    },
  );

  it.each([
    ['node', 1],
    ['master', 0],
  ])('uncordons no control plane: for a %s it has %i commands', async (role, count) => {
    const nodes = structuredClone(only(/./, 'Node'));
    for (const { metadata } of nodes)
      metadata.labels = { ...metadata.labels, 'kubernetes.io/role': role };
    const { problems } = await scan([...ALL.filter(({ kind }) => kind !== 'Node'), ...nodes]);
    const commands = problems.flatMap(({ fix }) => fix.commands);
    expect(commands.filter((each) => each.includes('uncordon'))).toHaveLength(count);
  });

  it('without pods is no pass', async () => {
    const well = named(/^well/);
    expect((await run(JSON.stringify(well))).code).toBe(0);
    expect((await run(JSON.stringify(well.filter(({ kind }) => kind !== 'Pod')))).code).toBe(4);
  });

  it('does not age a starting pod, unless --at says so', async () => {
    const pods = named(/^secret/).filter(({ kind }) => kind === 'Pod');
    expect(await scan(pods)).toMatchObject({ verdict: 'Inconclusive', problems: [] });
    expect((await scan(pods, '--at', '2100-01-01T00:00:00Z')).verdict).toBe('Problems');
  });

  it.each(['account', 'quota', 'set', 'import', 'image'])(
    'of pods and Events is no pass with the fault %s',
    async (name) => {
      const { verdict } = await scan(only(new RegExp(`^(?:well|${name})`), 'Pod', 'Event'));
      expect(verdict).not.toBe('NoProblems');
    },
  );

  it('without Deployments has the refusal from the ReplicaSet', async () => {
    const report = await scan(only(/^(?:well|quota)/, 'Pod', 'ReplicaSet', 'Event'));
    expect(report).toMatchObject({ problems: [{ reason: 'QuotaExceeded' }], notes: [] });
  });

  it('is no pass if the only pod is on a lost node, or Terminating', async () => {
    const [pod] = only(/^well/, 'Pod');
    const conditions = [{ type: 'Ready', status: 'False' }];
    const node = { kind: 'Node', metadata: { name: pod.spec.nodeName }, status: { conditions } };
    const metadata = { ...pod.metadata, deletionTimestamp: pod.status.startTime };
    expect((await scan([pod, node])).verdict).toBe('Inconclusive');
    expect((await scan([{ ...pod, metadata }])).verdict).toBe('Inconclusive');
    // As in kubernetes#48920, from before the condition ContainersReady.
    const old = { ...pod, metadata, status: { ...pod.status, conditions } };
    expect(reasons(await scan([old]))).toEqual({ well: 'NodeLost' });
  });

  it.each([
    ["didn't match node selector", 'AffinityUnmet'],
    [
      "had taint {node-role.kubernetes.io/master: }, that the pod didn't tolerate",
      'TaintNotTolerated',
    ],
  ])('whose nodes %s has %s', async (words, reason) => {
    const [pod] = structuredClone(only(/^taint/, 'Pod'));
    pod.status.conditions[0].message = `0/2 nodes are available: 2 node(s) ${words}.`;
    expect(reasons(await scan([pod]))).toEqual({ taint: reason });
  });

  it('has a failed pod as a problem unless a later one has taken its place', async () => {
    const [pod] = only(/^backup/, 'Pod');
    const ownerReferences = [
      { ...pod.metadata.ownerReferences[0], name: 'backup-39978123', uid: '2' },
    ];
    const metadata = { ...pod.metadata, name: 'later', uid: '1', ownerReferences };
    const later = { ...pod, metadata, status: { phase: 'Succeeded' } };
    expect((await scan([pod])).problems).toMatchObject([{ doubt: expect.any(String) }]);
    expect(await scan([pod, later])).toMatchObject({ problems: [], notes: [{}] });
    expect(reasons(await scan([{ ...pod, metadata: { name: 'once' } }]))).toEqual({
      once: 'JobFailed',
    });
  });

  it('has the cause of the newest revision, if several fail', async () => {
    const [pod] = only(/^image/, 'Pod');
    const { labels, creationTimestamp } = pod.metadata;
    const metadata = {
      ...pod.metadata,
      name: 'next',
      uid: '1',
      labels: { ...labels, 'pod-template-hash': 'next' },
      creationTimestamp: new Date(Date.parse(creationTimestamp) + 9_000).toISOString(),
    };
    expect((await scan([...named(/^image/), { ...pod, metadata }])).problems).toMatchObject([
      { pods: ['next'] },
    ]);
  });

  it('waits for --after', async () => {
    expect(await scan(named(/^image/), '--after', '1h')).toMatchObject({
      verdict: 'Inconclusive',
      waiting: [{ reason: 'ImageUnavailable' }],
    });
  });

  it('fits 80 columns', async () => {
    const { out, code } = await run(readFileSync(FIXTURE), '-o', 'wide');
    expect([code, out.split('\n').filter(({ length }) => length > 80)]).toEqual([1, []]);
  });
});

describe('a bad release', () => {
  const written = (time: string, fieldsV1: object) => [
    { manager: 'helm', operation: 'Update', time, fieldsV1 },
  ];

  it.each([
    [
      'a new checksum',
      { 'checksum/config': 'new' },
      3_600,
      /^helm rollback store REVISION -n shop --kube-context=prod$/,
    ],
    ['an edited ConfigMap', {}, 1, /^helm rollback /],
    ['an old ConfigMap', {}, 3_600, /^kubectl rollout undo /],
  ])('with %s is undone as a whole', async (_, annotations, ageS, command) => {
    const all = structuredClone(only(/^checkout/, 'Deployment', 'ReplicaSet', 'Pod'));
    for (const each of all) {
      const { metadata, spec } = each.spec.template ?? each;
      spec.containers[0].envFrom = [{ configMapRef: { name: 'settings' } }];
      if (spec.containers[0].args) metadata.annotations = annotations;
    }
    const releasedAt = all
      .map(({ metadata }) => metadata.creationTimestamp)
      .sort()
      .at(-1);
    const { metadata } = all.find(({ kind }) => kind === 'Deployment');
    metadata.managedFields = written(releasedAt, {
      'f:spec': { 'f:template': { 'f:spec': { 'f:containers': {} } } },
    });
    Object.assign(metadata.annotations, {
      'meta.helm.sh/release-name': 'store',
      'meta.helm.sh/release-namespace': 'shop',
    });
    const managedFields = written(new Date(Date.parse(releasedAt) - 1_000 * ageS).toISOString(), {
      'f:data': {},
    });
    all.push({
      kind: 'ConfigMap',
      metadata: { name: 'settings', namespace: 'shop', managedFields },
    });
    const objects = all.map((object) => ({ in: `${object.kind.toLowerCase()}s`, object }));
    const { out } = await say(
      new CannedTransport(objects),
      ['scan', '-o', 'json', '--context', 'prod'],
      { now: () => Date.parse(releasedAt) + 200_000 },
    );
    expect(JSON.parse(out).problems[0].fix.commands).toEqual([expect.stringMatching(command)]);
  });

  it('is not undone after a migration, once the previous pods are gone', async () => {
    const all = only(/^checkout/, 'Deployment', 'ReplicaSet', 'Pod')
      .filter(({ kind, spec }) => kind !== 'Pod' || spec.containers[0].args)
      .map((each) => structuredClone(each));
    for (const each of all) {
      const [app] = (each.spec.template ?? each).spec.containers;
      if (app.args) app.image = 'checkout:2';
    }
    const job = {
      apiVersion: 'batch/v1',
      kind: 'Job',
      metadata: { name: 'migrate', namespace: 'shop', uid: 'migrate' },
      status: { succeeded: 1 },
      spec: { template: { spec: { containers: [{ image: 'checkout:2' }] } } },
    };
    const count = async (objects: readonly Json[]) =>
      (await scan(objects, '--after', '1s')).problems.find(
        ({ workload }) => workload.name === 'checkout',
      )?.fix.commands.length;
    expect([await count(all), await count([...all, job])]).toEqual([1, 0]);
  });

  it('is not undone while a pod with data has time to start', async () => {
    const [pod] = structuredClone(only(/^store/, 'Pod'));
    Object.assign(pod.metadata, { name: 'store-1', uid: '1' });
    pod.status.phase = 'Running';
    pod.status.containerStatuses[0].state = { running: { startedAt: pod.status.startTime } };
    pod.spec.containers[0].startupProbe = { failureThreshold: 360 };
    const counts = [];
    for (const more of [[], [pod]])
      counts.push((await scan([...named(/^store/), ...more])).problems[0]?.fix.commands.length);
    expect(counts).toEqual([2, 0]);
  });
});

describe('a route', () => {
  const well = named(/^well/);
  const { port } = only(/^well/, 'Service')[0].spec.ports[0];
  const to = (name: string, number = port) => ({ service: { name, port: { number } } });
  const ingress = (...backends: object[]) => ({
    ...named(/^front/)[0],
    spec: { rules: [{ http: { paths: backends.map((backend) => ({ backend })) } }] },
  });

  it.each([
    ['that works', [to('well')], {}, 0],
    ['to a missing port', [to('well', 1)], { well: 'RouteBackend' }, 0],
    ['of v1beta1', [{ serviceName: 'well', servicePort: 1 }], { well: 'RouteBackend' }, 0],
    ['to a missing Service', [to('gone')], { front: 'RouteBackend' }, 0],
    ['with one dead path', [to('well'), to('gone')], {}, 1],
  ])('%s', async (_, backends, found, notes) => {
    const report = await scan([...well, ingress(...backends)], '--at', '2100-01-01T00:00:00Z');
    expect([reasons(report), report.notes.length]).toEqual([found, notes]);
    expect(report.problems.map(({ impact }) => impact.level)).not.toContain('AtRisk');
    expect((await scan([...well, ingress(...backends)], '--after', '1h')).problems).toEqual([]);
  });

  it('that names a targetPort is noted, because only some controllers accept that', async () => {
    const [service] = structuredClone(only(/^well/, 'Service'));
    service.spec.ports[0].port = 1;
    const report = await scan([...well, service, ingress(to('well', 8080))]);
    expect(report).toMatchObject({ problems: [], notes: [{}] });
  });

  it('is not judged without the Services', async () => {
    const report = await scan([...only(/^well/, 'Pod'), ingress(to('well'))]);
    expect(report).toMatchObject({ problems: [], notes: [] });
  });
});

describe('a crash loop', () => {
  const time = (seconds: number) => new Date(Date.UTC(2020, 0, 2) + 1_000 * seconds).toISOString();
  const ended = (from: number, to: number, reason = 'Error') => ({
    terminated: { reason, startedAt: time(from), finishedAt: time(to) },
  });
  const running = (from: number) => ({ running: { startedAt: time(from) } });

  it.each([
    ['just after a crash', true, ended(-3, -1), ended(-305, -303)],
    ['early in a back-off', true, { waiting: { reason: 'CrashLoopBackOff' } }, ended(-20, -15)],
    ['while it is Ready between crashes', true, running(-100), ended(-520, -400)],
    ['after it has recovered', false, running(-100), ended(-405, -400)],
    ['after a reboot', false, running(-5), ended(-200, -100, 'Unknown')],
    ['with hours between its crashes', true, running(-5), ended(-9_000, -6)],
    ['if the other restarts were long before', false, running(-5), ended(-40_000, -6)],
    ['if it has outlived that interval', false, running(-20_000), ended(-29_000, -20_001)],
    ['in a worker that ends itself', false, running(-5), ended(-9_000, -6, 'Completed')],
    ['in its first minute, without probes', true, running(-2), ended(-25, -22)],
  ])('is found %s: %s', async (_, isFound, state, lastState) => {
    const ready = {
      type: 'Ready',
      status: 'running' in state ? 'True' : 'False',
      lastTransitionTime: time(0),
    };
    const pod = {
      kind: 'Pod',
      metadata: { name: 'web', creationTimestamp: time(-86_400) },
      spec: { nodeName: 'a', containers: [{ name: 'app' }] },
      status: {
        phase: 'Running',
        conditions: [ready],
        containerStatuses: [{ name: 'app', restartCount: 9, state, lastState }],
      },
    };
    expect(reasons(await scan([pod], '--after', '1m'))).toEqual(isFound ? { web: 'Crashing' } : {});
  });
});

describe('a file', () => {
  const some = named(/^(?:secret|well)/);
  const yaml = dump(list(some));
  const withUids = (uid?: string) =>
    JSON.stringify(some, (key, value) =>
      key === 'uid' || key === 'resourceVersion' ? uid : value,
    );

  it.each([
    ['from PowerShell', Buffer.from(`\ufeff${yaml.replaceAll('\n', '\r\n')}`, 'utf16le')],
    ['from a chat', `\`\`\`yaml\n$ kubectl get all -o yaml\nWarning: old\n${yaml}\`\`\`\n`],
    ['of appended YAML', some.map((each) => dump(list([each]))).join('')],
    ['of appended JSON', some.map((each) => JSON.stringify(each, null, 2)).join('\n')],
    ['of a watch', some.map((object) => JSON.stringify({ type: 'ADDED', object })).join('\n')],
    [
      'of typed lists',
      JSON.stringify(some.map(({ kind, ...rest }) => ({ kind: `${kind}List`, items: [rest] }))),
    ],
    [
      'without kinds',
      JSON.stringify(
        some.map((each) => (each.kind === 'ReplicaSet' ? each : { ...each, kind: undefined })),
      ),
    ],
    ['without uids', withUids()],
    ['with hidden uids', withUids('REDACTED')],
  ])('%s gives the same', async (_, content) => {
    expect(await scan(content)).toEqual(await scan(some));
  });

  it.each([
    ['is empty', ''],
    ['has an empty list', dump(list([]))],
    ['has an error of kubectl', 'error: You must be logged in to the server'],
    ['has a table', 'NAME   READY\nweb    0/1\n'],
    ['has manifests', 'apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\n'],
    ['has half a YAML list', yaml.slice(0, yaml.lastIndexOf('- apiVersion'))],
    ['has half a JSON list', JSON.stringify(list(some)).slice(0, 900)],
  ])('that %s is an error', async (_, content) => {
    expect(await run(content)).toMatchObject({ code: 2, out: '' });
  });
});

describe('a cluster', () => {
  const live = (refusals: readonly Refusal[], pattern: RegExp, ...args: string[]) => {
    const objects = named(pattern).map((object) => ({
      in: SCANNED.find(({ kind }) => kind === object.kind)?.resource ?? '',
      object,
    }));
    const pages = {
      '/api/v1/namespaces/shop/pods/bare/log': 'FATAL\u001b]0;x\u0007 password=hunter2\n',
    };
    return say(new CannedTransport(objects, refusals, pages), ['scan', ...args], {
      now: () => Date.UTC(2100, 0),
    });
  };

  it('has its log shown masked, unless that is unwanted or forbidden', async () => {
    expect((await live([], /^bare/)).out).toContain('| FATAL password=REDACTED\n');
    expect((await live([], /^bare/, '--no-logs')).out).not.toContain('FATAL');
    const { out } = await live([{ path: /log$/, code: 403, message: '' }], /^bare/, '-o', 'json');
    expect(JSON.parse(out)).toMatchObject({ problems: [{ log: [] }], unseen: [{ what: 'logs' }] });
  });

  it.each([
    [/./, 0, 3],
    [/./, 401, 3],
    [/pods/, 403, 3],
    [/deployments/, 500, 4],
    [/nodes|rollouts/, 403, 0],
  ])('that answers %s with %i exits with %i', async (path, code, exit) => {
    expect((await live([{ path, code, message: 'no' }], /^well/)).code).toBe(exit);
  });

  it('is named in the printed commands', async () => {
    expect((await live([], /^account/, '--context', 'my prod')).out).toContain(
      "gone -n shop --context='my prod'",
    );
  });

  it('without the namespace is an error', async () => {
    expect((await live([], /^well/, '-n', 'shpo')).code).toBe(2);
  });
});
