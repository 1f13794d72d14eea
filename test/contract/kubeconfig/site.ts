// SPDX-License-Identifier: Apache-2.0
// What a kubeconfig can point to, on loopback ports: API servers with various certificates, proxies and an OIDC issuer.
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer as httpServer, type RequestListener, type Server } from 'node:http';
import { createServer as httpsServer } from 'node:https';
import { type AddressInfo, connect, createServer, type Server as Listener } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { TLSSocket } from 'node:tls';
import { type CertificateFiles, createPki } from '../../rig/control-plane/pki.ts';

const HEADER = Buffer.from('{"alg":"RS256"}').toString('base64url');

/** An unsigned ID token. The API servers report its subject. */
export const idToken = (sub: string, exp: number, more = {}): string =>
  `${HEADER}.${Buffer.from(JSON.stringify({ sub, exp, ...more })).toString('base64url')}.c2ln`;
export const YEAR_2100 = 4_102_444_800;

/** Takes the refresh token `first`; the client `form` must name itself in the form, as public clients do. */
const issuer: RequestListener = async (request, response) => {
  const form = new URLSearchParams(await text(request));
  const answer = (status: number, body: object) =>
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  const iss = `https://${request.headers.host}/`;
  if (request.url === '/.well-known/openid-configuration')
    return answer(200, { issuer: iss, token_endpoint: `${iss}token` });
  const isKnown =
    form.get('client_id') === 'form' ||
    request.headers.authorization === `Basic ${btoa('basic:s%2Fcret')}`;
  if (!isKnown) return answer(401, { error: 'invalid_client' });
  if (form.get('refresh_token') !== 'first')
    return answer(400, { error: 'invalid_grant', error_description: form.get('refresh_token') });
  const fresh = idToken('refreshed', YEAR_2100, {
    iss,
    aud: form.get('client_id') ?? 'basic',
    iat: 1,
  });
  return answer(200, {
    access_token: 'unused',
    token_type: 'Bearer',
    id_token: fresh,
    refresh_token: 'second',
  });
};

/** Refuses the token `revoked`, never answers `slow`, and notes who every other request was from. */
const apiServer =
  (callers: Set<string>): RequestListener =>
  ({ headers, headersDistinct, socket, url = '' }, response) => {
    const { authorization = '' } = headers;
    if (authorization === 'Bearer slow') return;
    const isRevoked = authorization === 'Bearer revoked';
    const caller = [
      authorization.replace(
        /eyJ[^.]*\.(.*)\..*/,
        (_, claims) => JSON.parse(String(Buffer.from(claims, 'base64url'))).sub,
      ),
      (socket as TLSSocket).getPeerCertificate?.().subject?.CN,
      ...['user', 'group', 'extra-scopes'].map((name) => headersDistinct[`impersonate-${name}`]),
      url.slice(0, url.indexOf('/api')),
    ];
    if (!isRevoked) callers.add(caller.filter(Boolean).join(' ') || 'anonymous');
    const body = isRevoked
      ? { kind: 'Status', apiVersion: 'v1', code: 401, message: 'Unauthorized' }
      : { metadata: { name: 'shop', resourceVersion: '1' }, items: [] };
    response.writeHead(isRevoked ? 401 : 200, { 'content-type': 'application/json' });
    response.end(JSON.stringify(body));
  };

type Tunnel = (client: Duplex, port: number, reply: string | Buffer) => void;

const connectProxy = <S extends Server>(server: S, tunnel: Tunnel): S =>
  server.on('connect', ({ url = '', headers }, client) => {
    if (headers['proxy-authorization'] === `Basic ${btoa('me:pw')}`)
      tunnel(client, Number(url.split(':').at(-1)), 'HTTP/1.1 200 OK\r\n\r\n');
    else client.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
  });

const socksProxy = (tunnel: Tunnel): Listener =>
  createServer((client) =>
    client.once('data', () => {
      client.write(Buffer.of(5, 0));
      client.once('data', (asked: Buffer) =>
        tunnel(
          client,
          asked.readUInt16BE(asked.length - 2),
          Buffer.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0),
        ),
      );
    }),
  );

export const startSite = async () => {
  const folder = await mkdtemp(join(tmpdir(), 'homeostat-kubeconfigs-'));
  const pki = await createPki(folder);
  const middle = await pki.issue({ name: 'middle', commonName: 'middle', isAuthority: true });
  const serving = (name: string, more = {}) =>
    pki.issue({ name, commonName: name, addresses: ['127.0.0.1'], ...more });
  const [usual, below, renamed, expired, client] = await Promise.all([
    serving('usual'),
    serving('below', { authority: middle }),
    serving('renamed', { addresses: ['api.test', '192.0.2.1'] }),
    serving('expired', { days: 0 }),
    pki.issue({ name: 'client', commonName: 'jane' }),
  ]);
  const tlsOf = async ({ certFile, keyFile }: CertificateFiles, rejectUnauthorized = false) => ({
    cert: await readFile(certFile),
    key: await readFile(keyFile),
    ca: await readFile(pki.cluster.certFile),
    requestCert: true,
    rejectUnauthorized,
    // With TLS 1.3, Node refuses a client without saying why.
    ...(rejectUnauthorized && { maxVersion: 'TLSv1.2' as const }),
  });
  /** Who has called an API server, and `proxy` if a proxy was used. */
  const callers = new Set<string>();
  const [servers, sockets, ports] = [new Set<Listener>(), new Set<Duplex>(), new Set<number>()];
  const listen = async (scheme: string, server: Listener): Promise<string> => {
    server.on('connection', (socket) => sockets.add(socket.on('error', () => undefined)));
    servers.add(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    ports.add(port);
    return `${scheme}://127.0.0.1:${port}`;
  };
  const tunnel: Tunnel = (from, port, reply) => {
    if (!ports.has(port)) return void from.destroy();
    callers.add('proxy');
    const to = connect(port, '127.0.0.1').on('error', () => from.destroy());
    sockets.add(to);
    from.on('error', () => to.destroy()).write(reply);
    from.pipe(to).pipe(from);
  };
  const api = async (files: CertificateFiles, isStrict = false) =>
    listen('https', httpsServer(await tlsOf(files, isStrict), apiServer(callers)));
  return {
    folder,
    callers,
    root: pki.cluster.certFile,
    otherRoot: pki.frontProxy.certFile,
    middle: middle.certFile,
    leaf: usual.certFile,
    client,
    usual: await api(usual),
    belowMiddle: await api(below),
    renamed: await api(renamed),
    expired: await api(expired),
    strict: await api(usual, true),
    plain: await listen('http', httpServer(apiServer(callers))),
    issuer: await listen('https', httpsServer(await tlsOf(usual), issuer)),
    httpProxy: await listen('http', connectProxy(httpServer(), tunnel)),
    httpsProxy: await listen('https', connectProxy(httpsServer(await tlsOf(usual)), tunnel)),
    socksProxy: await listen('socks5', socksProxy(tunnel)),
    stop: async () => {
      for (const socket of sockets) socket.destroy();
      for (const server of servers) server.close();
      await rm(folder, { recursive: true });
    },
  };
};

export type Site = Awaited<ReturnType<typeof startSite>>;
