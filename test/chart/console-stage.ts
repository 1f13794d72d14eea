// SPDX-License-Identifier: Apache-2.0
// What docs/howto/share-the-console.md takes for granted, on a real node: an installed chart with a receiver, an OpenID
// provider, something that ends TLS in front of the console's Service, and a workload that leaks.
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { request as httpRequest } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { codeBlocks, textOf } from '../docs/markdown.ts';
import { startBrowser } from '../rig/browser.ts';
import { CLIENT, startProvider } from '../rig/openid/provider.ts';
import { apply, fastPolicy, podsOf, podsReady, webDeployment } from '../rig/operator/objects.ts';
import type { RealNodeCluster } from '../rig/real-node/real-node-cluster.ts';
import { startTutorialCluster } from '../rig/tutorial/cluster.ts';
import { CHART, NAMESPACE, NO_POLICY } from './helm.ts';

/** Reports its own memory. After a request, it keeps a mebibyte more every second. */
const APP = `const kept = [];
  require('node:http').createServer((_, response) => {
    setInterval(() => kept.push(Buffer.alloc(2 ** 18, 1)), 250);
    response.end();
  }).listen(8080);
  const attributes = Object.entries({
    'k8s.namespace.name': process.env.NAMESPACE, 'k8s.pod.name': process.env.HOSTNAME, 'k8s.container.name': 'web',
  }).map(([key, stringValue]) => ({ key, value: { stringValue } }));
  setInterval(() => {
    const asDouble = Number(/RssAnon:\\s*(\\d+)/.exec(require('node:fs').readFileSync('/proc/self/status'))[1]) * 1024;
    const gauge = { dataPoints: [{ asDouble, timeUnixNano: Date.now() + '000000' }] };
    const scopeMetrics = [{ metrics: ['working_set', 'rss'].map((of) => ({ name: 'container.memory.' + of, unit: 'By', gauge })) }];
    fetch('http://homeostat.${NAMESPACE}:4318/v1/metrics', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ resourceMetrics: [{ resource: { attributes }, scopeMetrics }] }),
    }).then((reply) => reply.text(), () => {});
  }, 500);`;

/** Starts two pods under a policy in mode Approve, and returns the one that leaks. */
export const startLeak = async (cluster: RealNodeCluster, namespace: string) => {
  const web = webDeployment(namespace);
  const container = {
    name: 'web',
    image: 'node:26-slim',
    args: ['-e', APP],
    env: [{ name: 'NAMESPACE', value: namespace }],
    resources: { requests: { memory: '64Mi' }, limits: { memory: '768Mi' } },
    readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 },
  };
  const spec = { containers: [container], terminationGracePeriodSeconds: 1 };
  const triggers = [{ name: 'leak', memoryLeak: { horizon: '15m', resolution: '1s' } }];
  await apply(cluster, [
    { ...web, spec: { ...web.spec, replicas: 2, template: { ...web.spec.template, spec } } },
    fastPolicy(namespace, { mode: 'Approve', triggers }),
  ]);
  await podsReady(cluster, [namespace], 2);
  const { metadata, status } = (await podsOf(cluster, namespace))[0]!;
  await fetch(`http://${Object(status).podIP}:8080`, { headers: { connection: 'close' } });
  return metadata;
};

/** In the place of an Ingress controller. Each request has its own connection, so kube-proxy spreads them over the replicas. */
const startIngress = async (cluster: RealNodeCluster) => {
  const { certFile, keyFile } = await cluster.pki.issue({
    name: 'ingress',
    commonName: 'ingress',
    addresses: ['localhost'],
  });
  const backend = { host: '' };
  const tls = { cert: await readFile(certFile), key: await readFile(keyFile) };
  const server = createServer(tls, (request, response) => {
    const { method, url: path, headers } = request;
    const options = { host: backend.host, method, path, agent: false };
    const forwarded = httpRequest({ ...options, headers: { ...headers, connection: 'close' } });
    forwarded.on('response', (reply) => {
      reply.on('error', () => response.destroy());
      reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers));
    });
    response.on('close', () => forwarded.destroy());
    request.pipe(forwarded).on('error', () => response.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { server, backend, origin: `https://localhost:${(server.address() as AddressInfo).port}` };
};

/** @param stops gets what ends each part, in the order in which they started */
export const startConsoleStage = async (stops: (() => unknown)[]) => {
  const folder = await mkdtemp(join(tmpdir(), 'homeostat-console-pods-'));
  stops.push(() => rm(folder, { recursive: true }));
  const authentication = join(folder, 'authentication.json');
  /** The API server reads the file again when it changes. */
  const trust = (jwt: readonly unknown[]) =>
    writeFile(
      authentication,
      JSON.stringify({
        apiVersion: 'apiserver.config.k8s.io/v1',
        kind: 'AuthenticationConfiguration',
        jwt,
      }),
    );
  await trust([]);
  const extraArgs = { 'kube-apiserver': [`--authentication-config=${authentication}`] };
  const tutorial = await startTutorialCluster('console', undefined, {
    controlPlane: { extraArgs },
  });
  const { cluster } = tutorial;
  stops.push(() => cluster.stop());
  const [slack, ingress] = [await tutorial.startSlack(), await startIngress(cluster)];
  stops.push(
    () => slack.close(),
    () => ingress.server.close().closeAllConnections(),
  );
  const { origin } = ingress;
  const provider = await startProvider(folder, [origin], cluster.hostIp);
  provider.behavior.accounts = { alice: { groups: ['staff', 'on-call'] } };
  const browser = await startBrowser();
  stops.push(provider.close, () => browser.close());
  const shell = (script: string) => tutorial.shell(script, folder);
  await shell(`kubectl label namespace ${NAMESPACE} pod-security.kubernetes.io/enforce=restricted
    helm install homeostat ${CHART} -n ${NAMESPACE} ${NO_POLICY} --set notices.existingSecret=homeostat-notices`);
  const ca = await readFile(provider.caFile, 'utf8');
  const blocks = codeBlocks(textOf('docs/howto/share-the-console.md'));
  return {
    cluster,
    slack,
    provider,
    browser,
    origin,
    shell,
    write: (name: string, text: string) => writeFile(join(folder, name), text),
    /** The first block of the page that contains a text, with the addresses and the secret of this stage. */
    block: (containing: string): string =>
      blocks
        .find(({ body }) => body.includes(containing))!
        .body.replace('https://homeostat.example.com', origin)
        .replace('https://dex.example.com', provider.issuer)
        .replace('=SECRET', `='${CLIENT.secret}'`)
        .replace('charts/homeostat', CHART),
    trustProvider: () =>
      trust([
        {
          issuer: { url: provider.issuer, audiences: [CLIENT.id], certificateAuthority: ca },
          claimMappings: {
            username: { claim: 'email', prefix: 'oidc:' },
            groups: { claim: 'groups', prefix: 'oidc:' },
          },
        },
      ]),
    /** Waits until only new pods are left, and sends requests to the Service that the Ingress names. */
    rolledOut: async (): Promise<void> => {
      const get = (what: string, path: string) =>
        shell(`kubectl get ${what} -n ${NAMESPACE} -o jsonpath='{${path}}'`);
      await shell(`kubectl rollout status deployment -n ${NAMESPACE}`);
      await cluster.waitFor(
        'the old pods are gone',
        async () => (await get('pods', '..deletionTimestamp')) === '',
      );
      const name = await get('ingress', '..backend.service.name');
      ingress.backend.host = await get(`service ${name}`, '.spec.clusterIP');
    },
  };
};

export type ConsoleStage = Awaited<ReturnType<typeof startConsoleStage>>;
