// SPDX-License-Identifier: Apache-2.0
// `kubectl homeostat ui` as it is shipped, in Chromium, on a real API server with a real operator and a leaking pod.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import {
  CLUSTERS_PATH,
  type ClustersView,
  CONTEXT_HEADER,
} from '../../../src/console/model/clusters.ts';
import { KEY_HEADER } from '../../../src/console/model/protocol.ts';
import {
  admissionPlace,
  admissionSpecs,
} from '../../../src/control/change/approval/admission-policy.ts';
import { at, listAt, textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import {
  accessibilityViolations,
  openTab,
  startBrowser,
  type Tab,
  tabTo,
} from '../../rig/browser.ts';
import { type ConsoleClient, consoleClient } from '../../rig/console-client.ts';
import { directEnvironment } from '../../rig/control-plane/component.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { type MetricsApi, registerMetricsApi } from '../../rig/control-plane/metrics-api.ts';
import { LEAK } from '../../rig/leaky-shop/leak.ts';
import { asking } from '../../rig/operator/asking.ts';
import { installPlugin } from '../../rig/operator/bundle-operator.ts';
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
  type SeenPod,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../../rig/operator/operator-process.ts';
import { NESTED_ACQUISITION, scriptedRequests } from '../../rig/otlp-senders/scripted-requests.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';
import { HOSTILE, mcpCases } from './mcp-cases.ts';
import { LIVE, severalContexts } from './several-clusters.ts';

const [SHOP, OWN] = ['console-shop', 'op-console'];
const MIB = 2 ** 20;
const PLACE = admissionPlace(OWN, OPERATOR);
const RBAC = 'rbac.authorization.k8s.io';

let cluster: ControlPlane;
let metrics: MetricsApi;
let memory: MemoryModel;
let operator: OperatorProcess;
let browser: Browser;
let leaking: SeenPod;
let alice: Console;
let tab: Tab;
const consoles: Console[] = [];

interface Console extends ConsoleClient {
  readonly url: string;
  /** Resolves with the exit code. */
  stop(): Promise<number>;
}

const startUi = async (kubeconfig: string, ...flags: readonly string[]): Promise<Console> => {
  const plugin = join(cluster.dir, 'console-bin/kubectl-homeostat');
  const args = [plugin, 'ui', `--kubeconfig=${kubeconfig}`, `--operator=${OWN}`, ...flags];
  const env = { ...process.env, ...directEnvironment };
  const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  const [output] = await Promise.race([once(child.stdout, 'data'), exited]);
  const [url = ''] = /http:\S+/.exec(String(output)) ?? [];
  const stop = async (): Promise<number> => {
    child.kill('SIGINT');
    return (await exited)[0];
  };
  const started = { url, stop, ...consoleClient(url) };
  consoles.push(started);
  return started;
};

const role = (name: string, users: readonly string[], rules: readonly object[]) => {
  const [apiVersion, metadata] = [`${RBAC}/v1`, { name, namespace: SHOP }];
  const subjects = users.map((user) => ({ apiGroup: RBAC, kind: 'User', name: user }));
  const roleRef = { apiGroup: RBAC, kind: 'Role', name };
  return [
    { apiVersion, kind: 'Role', metadata, rules },
    { apiVersion, kind: 'RoleBinding', metadata, roleRef, subjects },
  ];
};

const ours = (resource: string, ...verbs: readonly string[]) => ({
  apiGroups: ['homeostat.dev'],
  resources: [resource],
  verbs,
});

const admissionObjects = () => {
  const { policy, binding } = admissionSpecs(PLACE);
  const common = { apiVersion: 'admissionregistration.k8s.io/v1', metadata: { name: PLACE.name } };
  return [
    { ...common, kind: 'ValidatingAdmissionPolicy', spec: policy },
    { ...common, kind: 'ValidatingAdmissionPolicyBinding', spec: binding },
  ];
};

const sendRequest = async (database: string) => {
  const pod = (await podsOf(cluster, SHOP)).find(
    ({ metadata }) => metadata.uid !== leaking.metadata.uid,
  );
  const spans = scriptedRequests(pod!.metadata, Date.now(), [['/health', ['SELECT 1']]]);
  return fetch(`http://127.0.0.1:${operator.ports.http}/v1/traces`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: spans.replace('"shop"', JSON.stringify(database)),
  });
};

beforeAll(async () => {
  cluster = await sharedControlPlane();
  await apply(cluster, [namespaceObject(SHOP), namespaceObject(OWN)]);
  await apply(cluster, [
    ...operatorObjects({ namespace: OWN, watches: SHOP }),
    ...admissionObjects(),
    ...role('reader', ['alice', 'bob'], [ours('*', 'get', 'list')]),
    // Bob may not watch, so his console has to list.
    ...role(
      'on-call',
      ['alice'],
      [ours('*', 'watch'), ours('healingapprovals', 'create'), ours('healingpolicies', 'patch')],
    ),
    webDeployment(SHOP),
    fastPolicy(SHOP, { mode: 'Approve' }),
  ]);
  [operator, browser] = await Promise.all([
    startOperatorProcess({
      kubeconfig: await cluster.kubeconfigFor({
        serviceAccount: { namespace: OWN, name: OPERATOR },
      }),
      namespace: OWN,
      args: [`--watch-namespaces=${SHOP}`, '--resource-metrics-interval=2s'],
      logFile: join(cluster.dir, 'operator-console.log'),
      watchdog: cluster.watchdog,
    }),
    startBrowser(),
    installPlugin(join(cluster.dir, 'console-bin/kubectl-homeostat')),
    podsReady(cluster, [SHOP], 3),
  ]);
  [leaking] = (await podsOf(cluster, SHOP)) as [SeenPod];
  const sinceMs = Date.now();
  const truth = ({ metadata }: SeenPod, nowMs: number): number =>
    metadata.uid === leaking.metadata.uid
      ? 110 * MIB + ((nowMs - sinceMs) / 1000) * LEAK.bytesPerSecond
      : 60 * MIB;
  memory = modelMemory(cluster, [{ namespace: SHOP, truth, port: () => operator.ports.http }]);
  metrics = await registerMetricsApi(cluster, memory.metrics);
  // The graph takes a few seconds to show it.
  await sendRequest(HOSTILE);
  const operatorUrl = `--operator-url=http://127.0.0.1:${operator.ports.health}`;
  alice = await startUi(await cluster.kubeconfigFor({ user: 'alice' }), '-n', SHOP, operatorUrl);
  tab = await openTab(browser, alice.url.replace('#key', '#/approvals?key'));
}, 20 * 60_000);

afterAll(async () => {
  await browser?.close();
  await Promise.all(consoles.map(({ stop }) => stop()));
  await metrics?.stop();
  await memory?.stop();
  await operator?.stop();
  for (const { kind } of admissionObjects()) await cluster?.kubectl(['delete', kind, PLACE.name]);
});

/** Who created HealingApprovals or changed the policy's spec, according to the audit log. */
const writers = async (resource: string): Promise<readonly string[]> =>
  (await cluster.audit.read())
    .filter(({ objectRef }) => objectRef?.namespace === SHOP && objectRef.resource === resource)
    .filter(({ objectRef, userAgent }) => !objectRef?.subresource && userAgent?.includes('-cli/'))
    .map(({ user, responseStatus }) => `${user.username} ${responseStatus?.code}`);

const pendingRequest = (besides = '') =>
  cluster.waitFor('a request is pending', async () => {
    const [row] = (await alice.view('approvals')).pending.value?.rows ?? [];
    return row !== undefined && row.request.uid !== besides && row;
  });

const openApproval = async (page: Page): Promise<void> => {
  await tabTo(page, page.getByRole('button', { name: /^Approve/ }));
  await page.keyboard.press('Enter');
  await page.getByRole('dialog').waitFor();
};

it('says what is missing and how to get it, with rejected credentials', async () => {
  const config = parse(await readFile(cluster.kubeconfigPath, 'utf8'));
  config.users[0].user = { token: 'expired' };
  const path = join(cluster.dir, 'expired.kubeconfig');
  await writeFile(path, JSON.stringify(config));
  const expired = await startUi(path);
  expect(await expired.view('overview')).toMatchObject({
    headline: { health: 'unknown' },
    missing: [{ reason: 'Unauthenticated', command: 'kubectl auth whoami' }],
    broken: { missing: { reason: 'Unauthenticated' } },
  });
  expect(await expired.stop()).toBe(0);
});

it("pauses and resumes in the user's name, and plots the workload's memory", async () => {
  const target = { scope: 'policy', namespace: SHOP, name: 'leaks' } as const;
  const isPausedBy = (count: number) =>
    cluster.waitFor(`${count} pauses are shown`, async () => {
      const by = (await alice.view('policies')).policies.value?.rows[0]?.pause.by;
      return by?.length === count && by;
    });
  expect(await alice.write('pause', { target, reason: 'sale' })).toMatchObject({ outcome: 'done' });
  expect(await isPausedBy(1)).toEqual([expect.stringMatching(/^alice, .*: sale$/)]);
  expect(await alice.write('resume', { target })).toMatchObject({ outcome: 'done' });
  await isPausedBy(0);
  expect(await writers('healingpolicies')).toEqual(['alice 200', 'alice 200']);
  const everything = { target: { scope: 'everything' } } as const;
  expect(await alice.write('pause', everything)).toMatchObject({ outcome: 'refused' });
  const plot = await cluster.waitFor('all pods are plotted', async () => {
    const view = await alice.view('workload', { namespace: SHOP, kind: 'Deployment', name: 'web' });
    return view.memory.value?.[0]?.series.length === 3 && view.memory.value[0];
  });
  expect(plot.series[0]?.label).toBe(leaking.metadata.name);
  expect(plot.limits).toMatchObject([{ value: 256 * MIB }]);
});

it('gives a user who may not approve the reason, and a command that grants the permission', async () => {
  const bob = await startUi(await cluster.kubeconfigFor({ user: 'bob' }), '-n', SHOP);
  const { request } = await pendingRequest();
  const [row] = (await bob.view('approvals')).pending.value?.rows ?? [];
  expect(row).toMatchObject({ request, permission: { isAllowed: false } });
  const refusal = await bob.write('decide', { request, decision: 'Approve' });
  expect(refusal).toMatchObject({ outcome: 'refused' });
  expect(await writers('healingapprovals')).toEqual(['bob 403']);
  expect(await bob.view('overview')).toMatchObject({
    broken: { value: { rows: [{ title: 'Memory leak in web' }] } },
    workloads: { missing: { reason: 'Forbidden', command: expect.stringContaining('-query') } },
  });
  for (const command of textAt(row, 'permission', 'command').split(' && '))
    expect(await cluster.kubectl(command.split(' ').slice(1))).toMatchObject({ code: 0 });
  const canI = [
    'auth',
    'can-i',
    'create',
    'healingapprovals.homeostat.dev',
    '--as=bob',
    '-n',
    SHOP,
  ];
  await cluster.waitFor('bob may approve', async () => (await cluster.kubectl(canI)).code === 0);
  await bob.stop();
});

mcpCases(async () => {
  await pendingRequest();
  return {
    cluster,
    plugin: join(cluster.dir, 'console-bin/kubectl-homeostat'),
    namespace: SHOP,
    operatorNamespace: OWN,
    operatorUrl: `http://127.0.0.1:${operator.ports.health}`,
    sendRequest,
  };
});

it('shows a cluster beside others that fail, and names it in the confirmation of an approval', async () => {
  await pendingRequest();
  const kubeconfig = await severalContexts(cluster, SHOP);
  // Without a timeout, a console that waited for a cluster that hangs would wait forever.
  const several = await startUi(kubeconfig, '--all-contexts', '--request-timeout=0');
  const { page, problems } = await openTab(browser, several.url);
  const failed = async () => (await page.locator('.cluster details').count()) === 6;
  await cluster.waitFor('all have responded that do not hang', failed);
  const { origin, hash } = new URL(several.url);
  const headers = { [KEY_HEADER]: hash.slice('#key='.length) };
  const view = await (await fetch(origin + CLUSTERS_PATH, { headers })).json();
  const rows = (view as ClustersView).clusters;
  expect(rows.map((row) => [row.context, row.headline.health, row.problem?.reason])).toEqual([
    [LIVE, 'critical', 'Forbidden'],
    ['broken', 'unknown', 'Unreachable'],
    ['expired', 'unknown', 'Unauthenticated'],
    ['forbidden', 'unknown', 'Forbidden'],
    ['hangs', 'unknown', undefined],
    ['login-hangs', 'unknown', undefined],
    ['no-homeostat', 'unknown', 'NotInstalled'],
    ['refuses', 'unknown', 'Unreachable'],
  ]);
  expect(await accessibilityViolations(page)).toEqual([]);
  await page.locator('.urgent a').first().click();
  await page.getByRole('button', { name: /^Approve/ }).click();
  expect(await page.locator('dialog .target-cluster strong').textContent()).toBe(LIVE);
  expect(await page.locator('.cluster-bar strong').textContent()).toBe(LIVE);
  // The next tests need the request.
  await page.route('**/api/decide', (route) => route.abort());
  const sent = page.waitForRequest('**/api/decide');
  await page.locator('dialog [type=submit]').click();
  expect((await sent).headers()[CONTEXT_HEADER]).toBe(encodeURIComponent(LIVE));
  expect(await page.locator('.outcome code').textContent()).toContain(`--context=${LIVE}`);
  expect(problems).toEqual([]);
  await page.close();
  expect(await several.stop()).toBe(0);
});

it('refuses the approval of a request that was replaced while it was on the screen', async () => {
  const { page } = tab;
  const { request } = await pendingRequest();
  await openApproval(page);
  await cluster.kubectl(['delete', 'healingaction', request.name, '-n', SHOP]);
  await pendingRequest(request.uid);
  await page.keyboard.press('Enter');
  expect(await page.locator('[data-outcome]').getAttribute('data-outcome')).toBe('stale');
  expect(await ourObjects(cluster, 'healingapprovals', SHOP)).toEqual([]);
});

it("records an approval by keyboard in the audit log, under the user's name", async () => {
  const { page } = tab;
  await page.reload();
  await openApproval(page);
  await page.keyboard.type('by keyboard');
  await page.keyboard.press('Enter');
  await page.locator('[data-outcome=done], [data-outcome=pending]').waitFor();
  expect(await writers('healingapprovals')).toEqual(['bob 403', 'alice 201']);
  expect(await ourObjects(cluster, 'healingapprovals', SHOP)).toMatchObject([
    { spec: { approver: 'alice', decision: 'Approve', reason: 'by keyboard' } },
  ]);
});

const incidentOf = async () => (await ourObjects(cluster, 'incidents', SHOP))[0];

it('plots the leak, the restart and its verification, without a reload', async () => {
  const { page, problems } = tab;
  await page.keyboard.press('Escape');
  await page.evaluate(
    `location.hash = '#/incidents/${SHOP}/${(await incidentOf())?.metadata.name}'`,
  );
  const plot = page.locator('figure.plot');
  await plot.locator('[data-window=Effective]').first().waitFor({ state: 'attached' });
  await page
    .locator('[data-request-state=approved][data-health=ok]', { hasText: 'alice' })
    .waitFor();
  expect(await plot.locator('canvas').count()).toBe(1);
  expect(await plot.locator('[data-marker=action]').count()).toBeGreaterThan(0);
  expect(await accessibilityViolations(page)).toEqual([]);
  expect(problems).toEqual([]);
});

it('lets analyze find a hazard in live requests, without a concurrency trigger', async () => {
  const pod = (await podsOf(cluster, SHOP)).find(
    ({ metadata }) => metadata.uid !== leaking.metadata.uid,
  );
  const ask = asking(`--kubeconfig=${cluster.kubeconfigPath}`, '-n', SHOP, '-o', 'json');
  const place = `--operator=http://127.0.0.1:${operator.ports.health}`;
  const report = await cluster.waitFor('a request is observed', async () => {
    await fetch(`http://127.0.0.1:${operator.ports.http}/v1/traces`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: scriptedRequests(pod!.metadata, Date.now(), [['/checkout', NESTED_ACQUISITION]]),
    });
    const said = await ask(['analyze', 'web', place, '--for=1s', '--connections=12']);
    const found = JSON.parse(said.slice(said.indexOf('{')));
    return found.verdict !== 'Inconclusive' && found;
  });
  expect(report.hazards).toMatchObject([{ routes: ['GET /checkout'], requests: 12 }]);
});

it('keeps the plot when the pod and the operator are gone', async () => {
  const stored = await cluster.waitFor('the plot has the replacement', async () => {
    const incident = await incidentOf();
    return listAt(incident, 'status', 'plot', 'lines').length === 2 && incident;
  });
  expect(JSON.stringify(at(stored, 'status', 'plot')).length).toBeLessThan(4_096);
  await operator.stop();
  const admin = await startUi(cluster.kubeconfigPath);
  const view = await admin.view('incident', {
    namespace: SHOP,
    name: textAt(stored, 'metadata', 'name'),
  });
  const [plot] = view.incident.value?.plots.value ?? [];
  expect(plot?.series.map(({ role: each }) => each)).toEqual(['observed', 'replacement', 'trend']);
  const leaked = plot?.series[0]?.values.filter((value) => value !== null) ?? [];
  expect((leaked.at(-1) ?? 0) - (leaked[0] ?? 0)).toBeGreaterThan(5 * MIB);
  expect(await admin.view('overview', { namespace: SHOP })).toMatchObject({
    missing: [{ reason: 'NoOperator' }],
    workloads: { missing: { reason: 'NoOperator' } },
  });
});
