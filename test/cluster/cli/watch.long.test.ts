// SPDX-License-Identifier: Apache-2.0
// `watch` as a process on a real API server, with what a laptop brings: logins, proxies, sleep and few permissions.
import { once } from 'node:events';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { createServer, type IncomingHttpHeaders, type Server } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { service } from '../../fixtures/monitoring/services.ts';
import { consoleClient } from '../../rig/console-client.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { installPlugin } from '../../rig/operator/bundle-operator.ts';
import { apply, namespaceObject, webDeployment } from '../../rig/operator/objects.ts';
import { startWatch } from '../../rig/watch/packed.ts';

/** Waits for a login that the user has not finished, and fails without one. */
const LOGIN = `const timer = setInterval(() => {
  const token = require('fs').readFileSync(process.argv[1], 'utf8');
  if (token === 'pending') return;
  clearInterval(timer);
  const status = { token, expirationTimestamp: new Date(Date.now() + 3000) };
  console.log(JSON.stringify({ apiVersion: 'client.authentication.k8s.io/v1', kind: 'ExecCredential', status }));
}, 100)`;

let cluster: ControlPlane;
let plugin: string;
let token: string;
let files = 0;

beforeAll(async () => {
  cluster = await startControlPlane({
    name: 'watch',
    components: ['etcd', 'kube-apiserver', 'kube-controller-manager'],
  });
  plugin = join(cluster.dir, 'kubectl-homeostat');
  await installPlugin(plugin);
  await apply(cluster, ['shop', 'monitoring'].map(namespaceObject));
  const account = { namespace: 'shop', name: 'developer' };
  const viewIn = (namespace: string) => ({
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'RoleBinding',
    metadata: { namespace, name: 'view' },
    roleRef: { kind: 'ClusterRole', name: 'view' },
    subjects: [{ kind: 'ServiceAccount', ...account }],
  });
  await apply(cluster, [
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: account },
    viewIn('shop'),
    viewIn('monitoring'),
    webDeployment('shop'),
    {
      apiVersion: 'v1',
      kind: 'Service',
      ...service('prometheus', { app: 'prometheus' }, [['web', 9090]], { isHeadless: true }),
    },
  ]);
  const own = await cluster.kubeconfigFor({ serviceAccount: account });
  token = parse(await readFile(own, 'utf8')).users[0].user.token;
});
afterAll(() => cluster?.stop());

const start = async (changes: { user?: object; cluster?: object }, ...flags: string[]) => {
  const path = join(cluster.dir, `laptop-${files++}`);
  const place = { server: cluster.server, 'certificate-authority': cluster.caFile };
  await writeFile(
    path,
    JSON.stringify({
      'current-context': 'laptop',
      clusters: [{ name: 'one', cluster: { ...place, ...changes.cluster } }],
      users: [{ name: 'one', user: changes.user ?? { token } }],
      contexts: [{ name: 'laptop', context: { cluster: 'one', user: 'one', namespace: 'shop' } }],
    }),
  );
  const watch = await startWatch(plugin, path, ...flags);
  onTestFinished(async () => expect(await watch.stop()).toBe(0));
  const client = consoleClient(watch.url);
  const reasons = async () => (await client.view('overview')).missing.map(({ reason }) => reason);
  return { ...watch, path, client, reasons };
};

const listen = async (server: Server): Promise<number> => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
};

it('watches the one namespace of a developer, on loopback, and says why it cannot read Prometheus', async () => {
  const { client, reasons, url } = await start({}, '--trust', 'monitoring');
  const { scope, source } = await client.view('session');
  expect([scope, await reasons()]).toEqual(['shop', []]);
  expect(Object(source).watch.notes.join()).toMatch(/services\/proxy.*--prometheus URL/);
  const port = Number(new URL(url).port).toString(16).toUpperCase().padStart(4, '0');
  const tables = ['tcp', 'tcp6'].map((each) =>
    readFile(`/proc/net/${each}`, 'utf8').catch(() => ''),
  );
  const listening = (await Promise.all(tables))
    .join()
    .match(new RegExp(`\\w+(?=:${port} 0+:0000 0A)`, 'g'));
  expect(listening).toEqual(['0100007F']);
});

it("does not send the kubeconfig's token to --prometheus", async () => {
  const sent: IncomingHttpHeaders[] = [];
  const store = createServer((request, response) => {
    sent.push({ ...request.headers, url: request.url });
    response.end('{"status":"success","data":{"result":[]}}');
  });
  await start({}, '--prometheus', `http://127.0.0.1:${await listen(store)}`);
  await cluster.waitFor('it reads the history', () => JSON.stringify(sent).includes('query_range'));
  expect(sent.filter(({ authorization }) => authorization)).toEqual([]);
  expect(JSON.stringify(sent)).not.toContain(token);
});

it("goes through the kubeconfig's proxy", async () => {
  const { host, hostname, port } = new URL(cluster.server);
  const targets = new Set<string | undefined>();
  const proxy = createServer().on('connect', ({ url }, socket) => {
    targets.add(url);
    const upstream = connect(Number(port), hostname, () => socket.write('HTTP/1.1 200 OK\r\n\r\n'));
    for (const each of [socket, upstream]) each.on('error', () => undefined);
    socket.pipe(upstream).pipe(socket);
  });
  const { reasons } = await start({
    cluster: { 'proxy-url': `http://127.0.0.1:${await listen(proxy)}` },
  });
  expect([await reasons(), [...targets]]).toEqual([[], [host]]);
});

it('ends with advice if its port is in use', async () => {
  const port = await listen(createServer());
  await expect(start({}, '--port', String(port))).rejects.toThrow(/EADDRINUSE.*--port/);
});

it('says when a credential plugin waits or fails, and goes on after the login', async () => {
  const session = join(cluster.dir, 'session');
  await writeFile(session, token);
  const exec = {
    apiVersion: 'client.authentication.k8s.io/v1',
    interactiveMode: 'IfAvailable',
    command: process.execPath,
    args: ['-e', LOGIN, session],
  };
  const { reasons, output } = await start({ user: { exec } });
  for (const expire of [() => writeFile(session, 'pending'), () => rm(session)]) {
    await expire();
    await cluster.waitFor('it asks for a login', async () =>
      (await reasons()).includes('Unauthenticated'),
    );
    await writeFile(session, token);
    await cluster.waitFor('it reads again', async () => (await reasons()).length === 0);
  }
  expect(output()).toContain('no credentials');
});

it('sees what changed while the machine slept', async () => {
  const { client, signal, reasons } = await start({});
  signal('SIGSTOP');
  const wakeMs = Date.now() + 35_000;
  await cluster.component('kube-apiserver').restart('SIGKILL');
  await apply(cluster, [webDeployment('shop', 'cart')]);
  await cluster
    .waitFor('the sleep is over', () => Date.now() > wakeMs)
    .finally(() => signal('SIGCONT'));
  await cluster.waitFor('it shows the new workload', async () =>
    JSON.stringify(await client.view('overview')).includes('"cart"'),
  );
  await cluster.waitFor('nothing is missing', async () => (await reasons()).length === 0);
});
