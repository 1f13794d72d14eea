// SPDX-License-Identifier: Apache-2.0
/**
 * The address on loopback through which Helm reaches the API server, with the ServiceAccount's token.
 *
 * Helm reads and patches every object of a release, changed or not. Most charts have a Role, a ClusterRoleBinding or a
 * NetworkPolicy, and a permission for those would let an edited manifest change them. So the relay answers for the
 * unchanged objects that are out of bounds itself, and the account needs no permission for them.
 */
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { objectPath } from '../../kubernetes/client/resource.ts';
import type { Endpoint } from '../../kubernetes/client/transport/credentials.ts';
import { buildDispatcher } from '../../kubernetes/client/transport/dispatcher.ts';
import { at } from '../../kubernetes/objects/raw-json.ts';
import { controlsAccess } from './bounds.ts';
import type { ReleaseObject } from './preview.ts';

interface Relayed {
  readonly endpoint: Endpoint;
  readonly token: string;
  readonly namespace: string;
  readonly untouched: readonly ReleaseObject[];
}

const CONNECTIONS = 32;
const PASSED_HEADERS = ['accept', 'content-type', 'user-agent'];
const NAMESPACED = /^\/(?:api|apis\/([^/]+))\/[^/]+\/namespaces\/([^/]+)\/([^/]+)(?:\/[^/]+)?$/;

/** An account that the approver has named may be allowed more than a rollback is. */
export const isWriteInBounds = (path: string, ownNamespace: string): boolean => {
  const [, group = '', namespace, resource = ''] = NAMESPACED.exec(path) ?? [];
  return namespace === ownNamespace && !controlsAccess({ group, resource });
};

/** Helm takes an object's namespace from the response, and deletes the object if it then finds no match. */
const asServed = ({ manifest, namespace }: ReleaseObject): object => ({
  ...manifest,
  metadata: { ...Object(at(manifest, 'metadata')), namespace },
});

const respond = (response: ServerResponse, code: number, body: object): void => {
  response.writeHead(code, { 'content-type': 'application/json' }).end(JSON.stringify(body));
};

const refuse = (response: ServerResponse, code: number, message: string): void =>
  respond(response, code, { apiVersion: 'v1', kind: 'Status', status: 'Failure', code, message });

/** Starts the relay, and returns the flags that lead Helm to it. Disposing of `cleanup` stops it. */
export const startRelay = async (
  { endpoint, token, namespace, untouched }: Relayed,
  cleanup: AsyncDisposableStack,
): Promise<readonly string[]> => {
  // The approver's client certificate would take precedence over the token.
  const { cert: _, key: __, ...trust } = (await endpoint.loadCredentials()).tls;
  const dispatcher = buildDispatcher(endpoint, trust, CONNECTIONS);
  cleanup.defer(() => dispatcher.destroy());
  const upstream = new URL(endpoint.server);
  const manifests = new Map(
    untouched.map((each) => [decodeURIComponent(objectPath(each.type, each)), asServed(each)]),
  );
  // Other users of this machine can reach the port, but cannot read this from the kubeconfig.
  const prefix = `/${crypto.randomUUID()}`;

  const relay = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { method = 'GET', url = '' } = request;
    if (!url.startsWith(`${prefix}/`)) return refuse(response, 404, 'not found');
    const target = url.slice(prefix.length);
    const path = decodeURIComponent(target.replace(/\?.*/, ''));
    const manifest = manifests.get(path);
    if (manifest && method !== 'DELETE') return respond(response, 200, manifest);
    if (method !== 'GET' && !isWriteInBounds(path, namespace))
      return refuse(response, 403, `a rollback may not write ${path}`);
    const passed = Object.entries(request.headers).filter(([name]) =>
      PASSED_HEADERS.includes(name),
    );
    const { statusCode, headers, body } = await dispatcher.request({
      origin: upstream.origin,
      path: upstream.pathname.replace(/\/$/, '') + target,
      method,
      headers: { ...Object.fromEntries(passed), authorization: `Bearer ${token}` },
      body: await buffer(request),
      // The watch of a hook may be silent for minutes.
      bodyTimeout: 0,
    });
    response.writeHead(statusCode, headers).flushHeaders();
    await pipeline(body, response);
  };
  const server = createServer((request, response) =>
    relay(request, response).catch((error: Error) =>
      response.headersSent ? response.destroy() : refuse(response, 502, error.message),
    ),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  cleanup.defer(() => server.close().closeAllConnections());

  const folder = await mkdtemp(join(tmpdir(), 'homeostat-'));
  cleanup.defer(() => rm(folder, { recursive: true, force: true }));
  const { port } = server.address() as AddressInfo;
  const kubeconfig = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'relay', cluster: { server: `http://127.0.0.1:${port}${prefix}` } }],
    contexts: [{ name: 'relay', context: { cluster: 'relay' } }],
    'current-context': 'relay',
  };
  const file = join(folder, 'kubeconfig');
  await writeFile(file, JSON.stringify(kubeconfig), { mode: 0o600 });
  return [`--kubeconfig=${file}`];
};
