// SPDX-License-Identifier: Apache-2.0
// What stands before an action, on a real control plane with a leaking pod: InvariantSpecs that it must not make worse,
// then a person who may say yes, with a certificate of their own and the admission policy that proves who they are. What
// else can happen to invariants and approvals, test/contract/loop shows on a virtual clock.
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  admissionPlace,
  admissionSpecs,
} from '../../../src/control/change/approval/admission-policy.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { type MetricsApi, registerMetricsApi } from '../../rig/control-plane/metrics-api.ts';
import { LEAK } from '../../rig/leaky-shop/leak.ts';
import { NoticeReceiver } from '../../rig/notice-receiver.ts';
import { type MemoryModel, modelMemory } from '../../rig/operator/modelled-memory.ts';
import {
  apply,
  fastPolicy,
  namespaceObject,
  OPERATOR,
  operatorObjects,
  ourObjects,
  podsOf,
  podsReady,
  type SeenObject,
  type SeenPod,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';
import { ensureBinaries } from '../../rig/toolchain/ensure-binaries.ts';
import { runCommand } from '../../rig/toolchain/run-command.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';

const SHOP = 'guarded';
const OWN = 'op-guarded';
const MIB = 2 ** 20;
const PLACE = admissionPlace(OWN, OPERATOR);
const ADMISSION = 'admissionregistration.k8s.io/v1';
const RBAC = 'rbac.authorization.k8s.io/v1';

/** One ready replica is missed for a moment: only the invariants can hold that back. */
const ASKING = {
  mode: 'Approve',
  actions: [{ name: 'restart', restart: { order: 'EvictFirst' }, timeout: '10m', settle: '5m' }],
};

let cluster: ControlPlane;
let metrics: MetricsApi;
let memory: MemoryModel;
let operator: OperatorProcess;
let leaking: SeenPod;
let night: NoticeReceiver;

const invariant = (spec: Readonly<Record<string, unknown>>, name = 'kept') => ({
  apiVersion: 'homeostat.dev/v1alpha1',
  kind: 'InvariantSpec',
  metadata: { name, namespace: SHOP },
  spec: { target: { kind: 'Deployment', resourceName: 'web' }, ...spec },
});

/** A rule that is only watched. */
const watched = (name: string, cel: Readonly<Record<string, unknown>>) =>
  invariant({ enforcement: 'Monitor', cel }, name);

/** The right to approve, as the how-to gives it, for alice, for mallory, and by mistake for the operator. */
const rightToApprove = () => {
  const metadata = { name: 'approve-healing', namespace: SHOP };
  const [apiGroup, kind] = ['rbac.authorization.k8s.io', 'Role'];
  const users = ['alice', 'mallory'].map((name) => ({ apiGroup, kind: 'User', name }));
  return [
    {
      apiVersion: RBAC,
      kind,
      metadata,
      rules: [{ apiGroups: ['homeostat.dev'], resources: ['healingapprovals'], verbs: ['create'] }],
    },
    {
      apiVersion: RBAC,
      kind: 'RoleBinding',
      metadata,
      roleRef: { apiGroup, kind, name: metadata.name },
      subjects: [...users, { kind: 'ServiceAccount', name: OPERATOR, namespace: OWN }],
    },
  ];
};

const admissionObjects = () => {
  const { policy, binding } = admissionSpecs(PLACE);
  const metadata = { name: PLACE.name };
  return [
    { apiVersion: ADMISSION, kind: 'ValidatingAdmissionPolicy', metadata, spec: policy },
    { apiVersion: ADMISSION, kind: 'ValidatingAdmissionPolicyBinding', metadata, spec: binding },
  ];
};

const kubectl = async (...args: readonly string[]): Promise<string> => {
  const { stdout, stderr, code } = await cluster.kubectl([...args, '-n', SHOP]);
  expect(`${code} ${stderr}`).toBe('0 ');
  return stdout.replaceAll(/\s+/g, ' ');
};

/** Waits until a description holds all of these texts, and returns it. */
const described = (kind: string, ...texts: readonly string[]): Promise<string> =>
  cluster.waitFor(`describe ${kind} says ${texts.join(', ')}`, async () => {
    const text = await kubectl('describe', kind);
    return texts.every((each) => text.includes(each)) && text;
  });

const isThere = async (): Promise<boolean> =>
  (await podsOf(cluster, SHOP)).some(({ metadata }) => metadata.uid === leaking.metadata.uid);

beforeAll(async () => {
  cluster = await sharedControlPlane();
  await apply(cluster, [namespaceObject(SHOP), namespaceObject(OWN)]);
  await apply(cluster, [
    ...operatorObjects({ namespace: OWN, watches: SHOP }),
    ...rightToApprove(),
    webDeployment(SHOP),
    fastPolicy(SHOP, ASKING),
    invariant({ cel: { expression: 'pods.filter(p, p.ready).size() >= 3' } }),
    invariant({ minReady: { replicas: 4 }, enforcement: 'Monitor' }, 'wanted'),
    // With the default enforcement: the eviction below shows that it gates nothing, though it is violated.
    invariant({ temporal: { never: 'replicas == 3', longerThan: '2s' } }, 'lasting'),
    watched('misspelt', { expression: 'pods.all(p, p.redy)' }),
    watched('small', {
      expression: "memory.max < quantity('1Mi')",
      bindings: [{ name: 'memory', metric: { name: 'container.memory.working_set' } }],
    }),
  ]);
  await podsReady(cluster, [SHOP], 3);
  [leaking] = (await podsOf(cluster, SHOP)) as [SeenPod];
  night = await NoticeReceiver.start();
  night.write({ quiet: '1s', receivers: [{ name: 'night', webhook: { url: night.url } }] });
  operator = await startOperatorProcess({
    kubeconfig: await cluster.kubeconfigFor({
      serviceAccount: { namespace: OWN, name: OPERATOR },
    }),
    namespace: OWN,
    args: [
      `--watch-namespaces=${SHOP}`,
      `--notices=${night.path}`,
      '--resource-metrics-interval=2s',
    ],
    logFile: join(cluster.dir, 'operator-guarded.log'),
    watchdog: cluster.watchdog,
  });
  const sinceMs = Date.now();
  const leaked = (nowMs: number): number =>
    110 * MIB + ((nowMs - sinceMs) / 1000) * LEAK.bytesPerSecond;
  const truth = ({ metadata }: SeenPod, nowMs: number): number =>
    metadata.uid === leaking.metadata.uid ? leaked(nowMs) : 60 * MIB;
  memory = modelMemory(cluster, [{ namespace: SHOP, truth, port: () => operator.ports.http }]);
  metrics = await registerMetricsApi(cluster, memory.metrics);
}, 20 * 60_000);

afterAll(async () => {
  await metrics?.stop();
  await memory?.stop();
  await operator?.stop();
  await night?.close();
  // It would judge the approvals of other tests too.
  for (const { kind } of admissionObjects()) await cluster?.kubectl(['delete', kind, PLACE.name]);
});

it('tells of invariants that do not hold, or cannot be judged, with what was seen', async () => {
  const values = 'Deployment/web: 3 of 3 replicas ready, at least 4 required';
  await described('incidents', `InvariantSpec wanted does not hold for ${values}`);
  await described('invariantspecs/wanted', 'Reason: Violated', values);
  await described('invariantspecs/misspelt', 'Reason: Invalid', 'did you mean `ready`?');
  await described('invariantspecs/small', 'Reason: Violated', 'memory.max is');
});

it('opens an Incident with a timeline for a temporal rule', async () => {
  const { status } = await cluster.waitFor('the Incident has its timeline', async () =>
    (await ourObjects(cluster, 'incidents', SHOP)).find(
      ({ status }) => status && 'timeline' in status,
    ),
  );
  expect(status).toMatchObject({
    state: 'Open',
    reason: 'InvariantViolated',
    timeline: [
      { values: '`never` is true (replicas is 3)' },
      { values: expect.stringMatching(/^violated/) },
    ],
  });
});

it('holds an eviction back that would break an invariant', async () => {
  const size = 'pods.filter(p, p.ready).size() is';
  await described('incidents', 'Reason: InvariantViolated', `${size} 2; now ${size} 3`);
  expect(await isThere()).toBe(true);
  expect(await kubectl('get', 'invariantspecs/kept')).toMatch(
    / HOLDS SINCE AGE MESSAGE kept True /,
  );
});

it('holds it back while data is missing', async () => {
  // The simulated nodes do not say in which zone they are.
  await apply(cluster, [invariant({ noSingleZone: {} })]);
  await described('incidents', 'Reason: InvariantUnknown', 'the zone of node kwok-');
  await described('invariantspecs/kept', 'Reason: DataMissing', 'zone of node kwok-');
  expect(await isThere()).toBe(true);
});

const records = () => ourObjects(cluster, 'healingactions', SHOP);
const record = (): Promise<SeenObject> =>
  cluster.waitFor('an action is waiting for approval', async () =>
    (await records()).find(({ status }) => status?.phase === 'AwaitingApproval'),
  );

/** Lets somebody approve the record in a name; returns what kubectl says. */
const approve = async (
  kubeconfig: string,
  { approver, as }: { readonly approver: string; readonly as: string },
): Promise<string> => {
  const { name, uid } = (await records())[0]?.metadata ?? {};
  const object = {
    apiVersion: 'homeostat.dev/v1alpha1',
    kind: 'HealingApproval',
    metadata: { name: as, namespace: SHOP },
    spec: { actionRef: { name, uid }, decision: 'Approve', approver },
  };
  const input = JSON.stringify(object);
  const { stdout, stderr } = await cluster.kubectl(['create', '-f', '-'], { kubeconfig, input });
  return stdout + stderr;
};

const resultOf = (name: string) =>
  cluster.waitFor(`${name} says what became of it`, async () =>
    (await ourObjects(cluster, 'healingapprovals', SHOP)).find(
      ({ metadata, status }) => metadata.name === name && status?.conditions !== undefined,
    ),
  );

it('lets a broken invariant be mended, and records what was judged', async () => {
  await apply(cluster, [invariant({ minReady: { replicas: 3 } })]);
  const lastTransitionTime = new Date().toISOString();
  const conditions = [{ type: 'Ready', status: 'False', lastTransitionTime }];
  const patch = JSON.stringify({ status: { conditions } });
  await kubectl('patch', 'pod', leaking.metadata.name, '--subresource=status', '-p', patch);
  expect((await record()).status?.message).toContain('op-guarded-homeostat-approvals is missing');
  await described('healingactions', 'Name: kept', 'Verdict: False', '2 of 3 replicas ready');
});

it('is approved by nobody while that proves nothing, nor by the operator, in another name, or without the right', async () => {
  const serviceAccount = { namespace: OWN, name: OPERATOR };
  const [self, alice, mallory, bob] = await Promise.all([
    cluster.kubeconfigFor({ serviceAccount }),
    cluster.kubeconfigFor({ user: 'alice' }),
    cluster.kubeconfigFor({ user: 'mallory' }),
    cluster.kubeconfigFor({ user: 'bob' }),
  ]);
  expect(await approve(alice, { approver: 'alice', as: 'unproven' })).toMatch(/created/);
  await apply(cluster, admissionObjects());
  await described('healingactions', 'create a new approval');
  const account = `system:serviceaccount:${OWN}:${OPERATOR}`;
  const said = [
    await approve(self, { approver: account, as: 'self' }),
    await approve(mallory, { approver: 'alice', as: 'forged' }),
    await approve(bob, { approver: 'bob', as: 'no-right' }),
  ];
  expect(said[0]).toContain('the operator must not approve what it wants to do itself');
  expect(said[1]).toContain('spec.approver must be your own name: mallory');
  expect(said[2]).toContain('User "bob" cannot create resource "healingapprovals"');
  expect(await isThere()).toBe(true);
});

/** What people were told of the leak, without the invariants. */
const told = () =>
  night.received.map(({ body }) => body).filter(({ cause }) => cause === 'MemoryLeak');

it('runs when a person with the right types what the notice says, and is not approved twice', async () => {
  const alice = await cluster.kubeconfigFor({ user: 'alice' });
  const withPlugin = await cluster.waitFor(
    'the message says what to type',
    async () => /kubectl homeostat approve .*$/.exec((await record()).status?.message ?? '')?.[0],
  );
  const selected = ['--field-selector', 'status.phase=AwaitingApproval', '-o', 'wide'];
  const shown = await cluster.kubectl(['get', 'healingactions', '-n', SHOP, ...selected]);
  expect(shown.stdout).toContain(withPlugin);
  const asked = await cluster.waitFor('people are asked', () =>
    told().find(({ news }) => news === 'Asked'),
  );
  const [first, command] = asked.questions[0].approve;
  expect(first).toBe(withPlugin);
  const binaries = await ensureBinaries(['kubectl']);
  const path = `${dirname(binaries.kubectl)}:${process.env['PATH']}`;
  const env = { KUBECONFIG: alice, PATH: path, HOME: cluster.dir };
  const typed = await runCommand('sh', ['-c', command], { env });
  expect(typed.stdout + typed.stderr).toMatch(/^healingapproval\S* created\n$/);
  const created = typed.stdout.split(/[/ ]/)[1] ?? '';
  await cluster.waitFor('the pod is evicted', async () => !(await isThere()));
  expect((await resultOf(created)).status).toMatchObject({ result: 'Counted' });
  expect(await approve(alice, { approver: 'alice', as: 'again' })).toMatch(/created/);
  const message = expect.stringContaining('was already decided');
  expect((await resultOf('again')).status).toMatchObject({ result: 'Ignored', message });
});

it('is one notice with its answer', async () => {
  await cluster.waitFor('it is resolved', () => told().some(({ news }) => news === 'Resolved'));
  // On a slow machine it is told before the invariants let anybody be asked.
  const news = told().map((each) => each.news);
  expect(news.filter((each) => !['Found', 'Worsened', 'Decided'].includes(each))).toEqual([
    'Asked',
    'Resolved',
  ]);
  expect(
    told()
      .flatMap(({ decisions = [] }) => decisions)
      .at(-1),
  ).toMatchObject({ approver: 'alice', decision: 'Approve' });
  expect(new Set(told().map(({ id }) => id)).size).toBe(1);
  await described('incidents', 'Notices: Night:', 'News: Resolved');
});

it('is held by a word on the own namespace of the operator, and every policy says whose', async () => {
  await cluster.kubectl(['annotate', 'namespace', OWN, 'homeostat.dev/freeze=alice: the sale']);
  await described('healingpolicies', 'all actions are frozen: "alice: the sale"');
});

it('remembers who else changed the workload, as the API server forgets it', async () => {
  await cluster.waitFor('the controller of Deployments is remembered', async () => {
    const { body } = await operator.page(`/history?namespace=${SHOP}&names=web`);
    return body.includes('Scaled up replica set');
  });
});
