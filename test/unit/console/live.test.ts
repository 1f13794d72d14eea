// SPDX-License-Identifier: Apache-2.0

import { expect, it, onTestFinished } from 'vitest';
import { loggedErrors } from '../../../src/base/domain/telemetry/logs/records.ts';
import { Cluster } from '../../../src/cli/cluster.ts';
import { liveBackend } from '../../../src/cli/ui/live.ts';
import { operatorOptionsOf } from '../../../src/cli/ui/options.ts';
import { grantCommand } from '../../../src/cli/ui/remedies.ts';
import { readView } from '../../../src/console/screens.ts';
import { ApiError } from '../../../src/kubernetes/client/api-error.ts';
import { BUILT_IN } from '../../../src/kubernetes/client/resource.ts';
import { SETTINGS } from '../../fixtures/console/fixed-reader.ts';
import { CannedTransport, type Refusal } from '../cli/canned-cluster.ts';

const USER = {
  '/apis/authentication.k8s.io/v1/selfsubjectreviews': {
    status: { userInfo: { username: 'alice' } },
  },
};

it.each([
  ['Unreachable', /./, 0, 'kubectl cluster-info'],
  ['Unauthenticated', /./, 401, 'kubectl auth whoami'],
  ['NotInstalled', /homeostat\.dev/, 404, 'doctor'],
  ['Forbidden', /homeostat\.dev/, 403, '--user=alice'],
])('shows every screen with a remedy if the cluster is %s', async (reason, path, code, command) => {
  const refuse = () =>
    Promise.reject(new ApiError({ code: 403, reason: '', message: 'no', sent: 'yes' }));
  const canned = new CannedTransport([], [{ path, code, message: 'refused' }], USER);
  const transport = Object.assign(canned, { watch: refuse, forward: refuse });
  const cluster = new Cluster(transport, { namespace: 'shop', server: '' });
  const backend = liveBackend(cluster, { ...SETTINGS, operatorUrl: null });
  onTestFinished(() => backend.close());
  const source = { reader: backend.reader({}), settings: backend.settings };
  const id = { namespace: 'shop', kind: 'Deployment', name: 'web' };
  const missing = { reason, command: expect.stringContaining(command) };
  expect(await readView('overview', {}, source)).toMatchObject({
    headline: { health: 'unknown' },
    broken: { missing },
  });
  expect(await readView('session', {}, source)).toMatchObject({ openIncidents: null });
  expect(await readView('incident', id, source)).toMatchObject({ incident: { missing } });
  expect(await readView('approvals', {}, source)).toMatchObject({ pending: { missing } });
  expect(await readView('policies', {}, source)).toMatchObject({ policies: { missing } });
  expect(await readView('quorum', {}, source)).toMatchObject({ groups: { missing } });
  expect((await readView('map', {}, source)).map.missing).toBeDefined();
  expect((await readView('workload', id, source)).memory.missing).toBeDefined();
  const paused = await backend.writers?.pause({ target: { scope: 'policy', ...id } });
  expect([paused?.outcome, canned.written]).toEqual(['refused', []]);
});

const crashed = {
  terminated: { reason: 'Error', exitCode: 1, finishedAt: '2020-01-01T00:00:00Z' },
};
const BACK_OFF = {
  name: 'app',
  state: { waiting: { reason: 'CrashLoopBackOff' } },
  lastState: crashed,
};

const podsView = (status: object, refusals: readonly Refusal[] = []) => {
  const namespace = 'shop';
  const spec = { selector: { matchLabels: { app: 'web' } } };
  const objects = ['web', 'web-admin'].flatMap((name) => {
    const ownerReferences = [{ kind: 'ReplicaSet', name: `${name}-5d9c7` }];
    const metadata = { namespace, name, uid: name, ownerReferences };
    const event = { metadata, reason: 'BackOff', count: 2 };
    return [
      { in: 'deployments', object: { metadata, spec } },
      { in: 'pods', object: { metadata, status, spec: { nodeSelector: { disk: 'ssd' } } } },
      ...[metadata, ...ownerReferences].map((involvedObject) => ({
        in: 'events',
        object: { ...event, involvedObject, message: `of ${involvedObject.name}-1` },
      })),
    ];
  });
  const log = `panic: password=hunter2\n${'  at frame\n'.repeat(50)}`;
  const transport: unknown = new CannedTransport(objects, refusals, {
    ...USER,
    '/api/v1/namespaces/shop/pods/web/log': log,
  });
  const cluster = new Cluster(transport as Cluster['transport'], { namespace, server: '' });
  const backend = liveBackend(cluster, {
    ...SETTINGS,
    operatorUrl: null,
    isWatching: false,
    rolePrefix: 'ops',
  });
  onTestFinished(() => backend.close());
  return backend.reader({}).pods?.({ namespace, kind: 'Deployment', name: 'web' });
};

it.each([
  ['that crashed', [BACK_OFF], [], { container: 'app', previous: true }],
  ['that has just ended', [{ ...BACK_OFF, state: crashed }], [], { previous: false }],
  [
    'that runs since an old crash',
    [{ ...BACK_OFF, state: { running: {} } }],
    [],
    { previous: false },
  ],
  [
    'that blocks the start',
    [{ name: 'app' }],
    [{ ...BACK_OFF, name: 'init' }],
    { container: 'init' },
  ],
  ['unless it never ran', [{ ...BACK_OFF, lastState: {} }], [], null],
])(
  "shows only the workload's pods and Events, and the log of the container %s",
  async (_, containerStatuses, initContainerStatuses, log) => {
    expect(await podsView({ containerStatuses, initContainerStatuses })).toMatchObject({
      pods: { value: { rows: [{ name: 'web', needs: 'nodeSelector: disk=ssd' }] } },
      events: { value: { rows: [{ count: 4 }] } },
      log: log && {
        ...log,
        lines: { value: expect.arrayContaining(['panic: password=REDACTED']) },
      },
    });
  },
);

it.each([
  [crashed.terminated.finishedAt, 'ok'],
  ['2999-01-01T00:00:00Z', 'warning'],
])('rates a Ready pod that last crashed at %s as %s', async (finishedAt, health) => {
  const lastState = { terminated: { finishedAt } };
  const view = await podsView({
    conditions: [{ type: 'Ready', status: 'True' }],
    containerStatuses: [{ name: 'app', ready: true, state: { running: {} }, lastState }],
  });
  expect(view?.pods.value?.rows[0]?.state.health).toBe(health);
});

it("shows the pods to a user without Events and logs, and offers the chart's role where that helps", async () => {
  const denied = (part: string) => ({
    missing: { reason: 'Forbidden', command: expect.stringContaining(part) },
  });
  const refusal = { path: /(log|events)$/, code: 403, message: 'no' };
  expect(await podsView({ containerStatuses: [BACK_OFF] }, [refusal])).toMatchObject({
    pods: { value: { rows: [{ state: { text: 'CrashLoopBackOff' } }] } },
    events: denied('-n shop --clusterrole=ops-viewer'),
    log: { lines: denied('--resource=pods/log') },
  });
});

const LOGGED = 'ERROR could not notify patient mara lindqvist, password=hunter2';
const LOG_PATH = '/api/v1/namespaces/shop/pods/web/log';

it.each([
  ['finds it', LOGGED, [], { value: LOGGED.replace('hunter2', 'REDACTED') }],
  ['says that it is gone', 'ERROR disk full', [], { missing: { reason: 'NotFound' } }],
  ['says that its pod is gone', '', [404], { missing: { reason: 'NotFound' } }],
  ['says that the user may not', LOGGED, [403], { missing: { reason: 'Forbidden' } }],
])('reads the whole line of a stored error, and %s', async (_, log, codes, expected) => {
  const refusals = codes.map((code) => ({ path: /log$/, code, message: 'no' }));
  const transport: unknown = new CannedTransport([], refusals, { ...USER, [LOG_PATH]: log });
  const namespace = 'shop';
  const cluster = new Cluster(transport as Cluster['transport'], { namespace, server: '' });
  const backend = liveBackend(cluster, { ...SETTINGS, operatorUrl: null, isWatching: false });
  onTestFinished(() => backend.close());
  const error = {
    workload: 'Deployment/web',
    container: 'app',
    line: loggedErrors(LOGGED)[0]?.quote ?? '',
    history: 'New',
    pods: ['web'],
    continues: true,
    cleanPods: 0,
  };
  const workload = { namespace, kind: 'Deployment', name: 'web' };
  expect(await backend.reader({}).wholeLine?.(workload, error)).toMatchObject(expected);
});

it('takes a URL in --operator, as the other subcommands do', () => {
  const url = 'http://127.0.0.1:8080';
  expect(operatorOptionsOf({ options: { operator: url } })).toEqual(
    operatorOptionsOf({ options: { operatorUrl: url } }),
  );
});

it('quotes a user name in the command that an administrator would paste', () => {
  const command = grantCommand(
    { verbs: 'patch', type: BUILT_IN.namespaces, namespace: 'shop' },
    "o'neil; id",
  );
  expect(command).toMatch(/ --user='o'\\''neil; id'$/);
});
