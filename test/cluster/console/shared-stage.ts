// SPDX-License-Identifier: Apache-2.0
// Two replicas of the shared console and the operator, as the image has them, with a real OpenID provider, a real API server,
// the chart's roles and admission policy, and a leaking pod. HOMEOSTAT_SCREENSHOTS names a folder for the screens that are checked.
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, request as httpRequest } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Browser, Page } from 'playwright-core';
import { expect } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { bundle, bundleConsole } from '../../../tools/image/bundle.ts';
import { NODE_FLAGS } from '../../../tools/image/operator-image.ts';
import { writeTree } from '../../../tools/image/tree.ts';
import { CHART, mustHelm, NAMESPACE } from '../../chart/helm.ts';
import { PATIENCE_MS } from '../../patience.ts';
import { accessibilityViolations, startBrowser } from '../../rig/browser.ts';
import { directEnvironment } from '../../rig/control-plane/component.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { registerMetricsApi } from '../../rig/control-plane/metrics-api.ts';
import { freePort } from '../../rig/control-plane/ports.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { LEAK } from '../../rig/leaky-shop/leak.ts';
import { NoticeReceiver } from '../../rig/notice-receiver.ts';
import { CLIENT, type OpenIdProvider, startProvider } from '../../rig/openid/provider.ts';
import { Visitor } from '../../rig/openid/visitor.ts';
import { modelMemory } from '../../rig/operator/modelled-memory.ts';
import {
  apply,
  fastPolicy,
  installKinds,
  namespaceObject,
  OPERATOR,
  operatorObjects,
  podsOf,
  podsReady,
  type SeenPod,
  webDeployment,
} from '../../rig/operator/objects.ts';
import { startOperatorProcess } from '../../rig/operator/operator-process.ts';

/** `token`: the API server trusts the provider. `impersonation`: it does not. */
export type Mode = 'token' | 'impersonation';

export const [SHOP, BANK, MAIL] = ['shop', 'bank', 'mail'];
const MIB = 2 ** 20;
const RBAC = 'rbac.authorization.k8s.io';
const GROUP = 'on-call';

/** Alice approves in the shop, by her group. Bob reads it. Eve has two other namespaces. Root reads all. */
const LISTED = ['alice', 'bob', 'eve', 'root'].map((name) => `${name}@example.com`);
const ACCOUNTS = { alice: { groups: ['staff', GROUP] } };

const binding = (role: string, namespace: string | null, kind: string, name: string) => ({
  apiVersion: `${RBAC}/v1`,
  kind: namespace === null ? 'ClusterRoleBinding' : 'RoleBinding',
  metadata: { name: name.split('@')[0], ...(namespace !== null && { namespace }) },
  roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name: `${NAMESPACE}-${OPERATOR}-${role}` },
  subjects: [{ apiGroup: RBAC, kind, name }],
});

const chartObjects = async (mode: Mode, origin: string, issuer: string) => {
  const impersonation = { enabled: true, users: LISTED, groups: [GROUP] };
  const values = {
    ...(mode === 'impersonation' && { impersonation }),
    enabled: true,
    url: origin.replace('http:', 'https:'),
    oidc: { issuer, clientID: CLIENT.id },
  };
  const rendered = await mustHelm([
    'template',
    OPERATOR,
    CHART,
    '-n',
    NAMESPACE,
    `--set-json=console=${JSON.stringify(values)}`,
    ...['console-rbac', 'approvals'].map((name) => `--show-only=templates/${name}.yaml`),
  ]);
  return parseAllDocuments(rendered).flatMap((document) => document.toJS() ?? []);
};

const enableReverts = async (cluster: ControlPlane): Promise<void> => {
  const rendered = await mustHelm([
    'template',
    OPERATOR,
    CHART,
    '-n',
    NAMESPACE,
    `--set=revert.enabled=true,watchNamespaces={${BANK}}`,
    ...['rbac', 'revert'].map((name) => `--show-only=templates/${name}.yaml`),
  ]);
  await apply(
    cluster,
    parseAllDocuments(rendered).flatMap((document) => document.toJS() ?? []),
  );
};

/** Sends each request to the next replica, as a Service would. */
const startBalancer = async () => {
  const ports: number[] = [];
  let turn = 0;
  const server = createServer((request, response) => {
    const { method, url: path, headers } = request;
    const port = ports[turn++ % ports.length];
    const forwarded = httpRequest({ host: '127.0.0.1', port, method, path, headers }, (reply) => {
      reply.on('error', () => response.destroy());
      reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers));
    });
    response.on('close', () => forwarded.destroy());
    request.pipe(forwarded).on('error', () => response.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  // Another site than the provider's 127.0.0.1.
  return { ports, port, server, origin: `http://localhost:${port}` };
};

const startReplica = async (cluster: ControlPlane, main: string, flags: readonly string[]) => {
  const child = spawn(process.execPath, [...NODE_FLAGS, main, 'console', ...flags], {
    env: { ...process.env, ...directEnvironment, ...cluster.watchdog.environment },
    stdio: ['ignore', 'ignore', 'pipe'],
    detached: true,
  });
  const pid = child.pid ?? 0;
  cluster.watchdog.add(pid);
  const exited = once(child, 'exit').finally(() => cluster.watchdog.remove(pid));
  const lines: string[] = [];
  const port = await new Promise<number>((resolve, reject) => {
    createInterface(child.stderr).on('line', (line) => {
      lines.push(line);
      const found = /"address":"port (\d+)"/.exec(line);
      if (found) resolve(Number(found[1]));
    });
    void exited.then(() => reject(new Error(`the console ended: ${lines.join('\n')}`)));
  });
  const stop = async (): Promise<number> => {
    child.kill('SIGTERM');
    return (await exited)[0];
  };
  return { port, lines, stop };
};

const startCluster = async (mode: Mode, origin: string, provider: OpenIdProvider) => {
  const trust = [
    `--oidc-issuer-url=${provider.issuer}`,
    `--oidc-client-id=${CLIENT.id}`,
    `--oidc-ca-file=${provider.caFile}`,
    '--oidc-username-claim=email',
    '--oidc-groups-claim=groups',
  ];
  const extraArgs = { 'kube-apiserver': mode === 'token' ? trust : [] };
  const [cluster, ofChart] = await Promise.all([
    startControlPlane({ name: 'console', kwok: true, extraArgs }),
    chartObjects(mode, origin, provider.issuer),
  ]);
  await apply(cluster, [
    ...[NAMESPACE, SHOP, BANK, MAIL].map(namespaceObject),
    ...ofChart,
    ...[SHOP, BANK].flatMap((watches) => operatorObjects({ namespace: NAMESPACE, watches })),
    binding('approver', SHOP, 'Group', GROUP),
    binding('viewer', SHOP, 'User', 'bob@example.com'),
    ...[BANK, MAIL].map((namespace) => binding('approver', namespace, 'User', 'eve@example.com')),
    binding('viewer', null, 'User', 'root@example.com'),
    webDeployment(SHOP),
    webDeployment(BANK, 'ledger'),
  ]);
  await Promise.all([installKinds(cluster), cluster.addKwokNodes(1)]);
  await apply(
    cluster,
    [SHOP, BANK].map((each) => fastPolicy(each, { mode: 'Approve' })),
  );
  return cluster;
};

const startLeak = async (cluster: ControlPlane, port: () => number) => {
  await podsReady(cluster, [SHOP], 3);
  const [leaking] = (await podsOf(cluster, SHOP)) as [SeenPod];
  const sinceMs = Date.now();
  const truth = ({ metadata }: SeenPod, nowMs: number): number =>
    metadata.uid === leaking.metadata.uid
      ? 110 * MIB + ((nowMs - sinceMs) / 1000) * LEAK.bytesPerSecond
      : 60 * MIB;
  const memory = modelMemory(cluster, [{ namespace: SHOP, truth, port }]);
  return { leaking, memory, metrics: await registerMetricsApi(cluster, memory.metrics) };
};

/** A phone with an empty browser. `problems` collects uncaught exceptions and violations of the page's policy. */
export const openPhone = async (browser: Browser, url: string) => {
  const context = await browser.newContext({
    viewport: { width: 390, height: 844 },
    isMobile: true,
    hasTouch: true,
    ignoreHTTPSErrors: true,
  });
  context.setDefaultTimeout(PATIENCE_MS);
  const problems: string[] = [];
  context.on('weberror', (error) => problems.push(`${error.error().stack}`));
  context.on('console', (message) => {
    if (message.text().includes('Content Security Policy')) problems.push(message.text());
  });
  const page = await context.newPage();
  await page.goto(url);
  return { page, problems };
};

/** Fills in the provider's form. */
export const logInAs = async (page: Page, name: string): Promise<void> => {
  await page.getByLabel('Name', { exact: true }).fill(name);
  await page.getByRole('button', { name: 'Log in' }).click();
};

/** Expects that the screen fits its width and has no violation of WCAG. */
export const expectUsable = async (page: Page, name: string): Promise<void> => {
  const folder = process.env['HOMEOSTAT_SCREENSHOTS'];
  if (folder) await page.screenshot({ path: join(folder, `${name}.png`), fullPage: true });
  const width = await page.evaluate('document.documentElement.scrollWidth');
  expect([width, await accessibilityViolations(page)]).toEqual([page.viewportSize()?.width, []]);
};

/** @param stops gets what ends each part, in the order in which they started */
export const startSharedStage = async (mode: Mode, stops: (() => unknown)[], reverts = false) => {
  const folder = await mkdtemp(join(tmpdir(), 'homeostat-shared-console-'));
  const [balancer, receiver] = [await startBalancer(), await NoticeReceiver.start()];
  const { origin } = balancer;
  const provider = await startProvider(folder, [origin]);
  provider.behavior.accounts = ACCOUNTS;
  stops.push(
    () => rm(folder, { recursive: true }),
    provider.close,
    () => receiver.close(),
  );
  stops.push(() => balancer.server.close().closeAllConnections());
  const image = Promise.all([bundle('app'), bundleConsole('app')]);
  const [cluster] = await Promise.all([
    startCluster(mode, origin, provider),
    image.then((parts) => writeTree(join(folder, 'image'), parts.flat())),
    writeFile(join(folder, 'secret'), CLIENT.secret),
    writeFile(join(folder, 'key'), randomBytes(32).toString('base64')),
  ]);
  stops.push(() => cluster.stop());
  if (reverts) await enableReverts(cluster);
  const main = join(folder, 'image/app/main.mjs');
  const tls = await cluster.pki.issue({
    name: 'queries',
    commonName: 'q',
    addresses: ['127.0.0.1'],
  });
  const queries = `127.0.0.1:${await freePort()}`;
  const account = (name: string) =>
    cluster.kubeconfigFor({ serviceAccount: { namespace: NAMESPACE, name } });
  receiver.write({ receivers: [{ name: 'hook', webhook: { url: receiver.url } }] });
  const operator = await startOperatorProcess({
    main,
    kubeconfig: await account(OPERATOR),
    namespace: NAMESPACE,
    args: [
      `--watch-namespaces=${SHOP},${BANK}`,
      ...(reverts ? [`--revert-secret=${OPERATOR}-revert`, '--log-level=debug'] : []),
      '--resource-metrics-interval=2s',
      `--notices=${receiver.path}`,
      `--console-url=${origin}`,
      `--namespace-query-address=${queries}`,
      `--namespace-query-tls-cert=${tls.certFile}`,
      `--namespace-query-tls-key=${tls.keyFile}`,
    ],
    logFile: join(cluster.dir, 'operator.log'),
    watchdog: cluster.watchdog,
  });
  const { leaking, memory, metrics } = await startLeak(cluster, () => operator.ports.http);
  stops.push(
    () => operator.stop(),
    () => memory.stop(),
    () => metrics.stop(),
  );
  const ownKubeconfig = await account(`${OPERATOR}-console`);
  const flags = [
    `--url=${origin}`,
    '--port=0',
    '--address=127.0.0.1',
    '--shutdown-delay=0s',
    `--oidc-issuer=${provider.issuer}`,
    `--oidc-ca-file=${provider.caFile}`,
    `--oidc-client-id=${CLIENT.id}`,
    `--oidc-client-secret-file=${join(folder, 'secret')}`,
    `--operator-url=https://${queries}`,
    `--operator-ca-file=${cluster.caFile}`,
    `--cookie-key-file=${join(folder, 'key')}`,
    '--cluster-name=prod-eu',
    // An administrator's certificate, which must not lend a user any permission.
    `--kubeconfig=${mode === 'token' ? cluster.kubeconfigPath : ownKubeconfig}`,
    ...(mode === 'token' ? [] : ['--impersonate', `--impersonate-group=${GROUP}`]),
  ];
  const replicas = await Promise.all([1, 2].map(() => startReplica(cluster, main, flags)));
  balancer.ports.push(...replicas.map(({ port }) => port));
  let browser: Promise<Browser> | undefined;
  stops.push(async () => (await browser)?.close());
  return {
    cluster,
    operator,
    provider,
    origin,
    balancer,
    replicas,
    leaking,
    ownKubeconfig,
    phone: async (url: string) => {
      browser ??= startBrowser();
      return openPhone(await browser, url);
    },
    /** Logs in without a browser. */
    visitor: async (name: string) => {
      const visitor = new Visitor(origin, balancer.port, provider);
      expect(await visitor.logIn(name)).toMatchObject({ status: 303 });
      return visitor;
    },
    /** The link of the first message that asks for approval. */
    link: () =>
      cluster.waitFor('a notification links to a request', () => {
        const sent = JSON.stringify(receiver.received.map(({ body }) => body));
        return /http:\/\/localhost[^"\s]*request=[^"\s]*/.exec(sent)?.[0] ?? false;
      }),
  };
};

export type SharedStage = Awaited<ReturnType<typeof startSharedStage>>;
