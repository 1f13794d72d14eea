// SPDX-License-Identifier: Apache-2.0
/** Opens connections to a server, directly or through a proxy, and trusts the certificates that client-go trusts. */
import {
  type ConnectionOptions,
  checkServerIdentity,
  createSecureContext,
  getCACertificates,
} from 'node:tls';
import { Agent, type Dispatcher, ProxyAgent, Socks5ProxyAgent } from 'undici';
import { expectingName, trustOf } from '../../../base/domain/runtime/tls-trust.ts';

/** TLS material as Node's `tls.connect` takes it. */
export interface TlsMaterial {
  /** Absent: the CAs of the operating system and of Node. */
  readonly ca?: string | Buffer;
  readonly cert?: string | Buffer;
  readonly key?: string | Buffer;
  readonly servername?: string;
  /** False only where a kubeconfig says `insecure-skip-tls-verify`. */
  readonly rejectUnauthorized?: boolean;
}

/** Where connections go. */
export interface Route {
  /** URL with scheme and port; a path is put before every request path. */
  readonly server: string;
  /** `http:`, `https:` or `socks5:` URL of a proxy in between. */
  readonly proxyUrl?: string | undefined;
}

/** One context for all connections: reading the system's CAs for each would take longer than its handshake. */
const contextOf = ({ ca, cert, key, rejectUnauthorized = true }: TlsMaterial) => {
  try {
    const trust = rejectUnauthorized ? trustOf(ca, getCACertificates) : {};
    return { rejectUnauthorized, secureContext: createSecureContext({ ...trust, cert, key }) };
  } catch (cause) {
    const why = (cause as { reason?: string }).reason ?? (cause as Error).message;
    throw new Error(`the client certificate and its key cannot be used: ${why}`, { cause });
  }
};

/** An IP address may be the name to check, but TLS cannot send it as one. */
const nameOf = ({ servername }: TlsMaterial): ConnectionOptions =>
  servername === undefined ? {} : expectingName(servername, checkServerIdentity);

/** @throws Error when the client certificate cannot be used */
export function buildDispatcher(route: Route, tls: TlsMaterial, connections: number): Dispatcher {
  const { server, proxyUrl } = route;
  const pool = { allowH2: false, connections, keepAliveTimeout: 60_000, pipelining: 1 };
  const socket = { keepAlive: true, keepAliveInitialDelay: 30_000, timeout: 10_000 };
  const context = [server, proxyUrl].some((url) => /^https:/i.test(url ?? '')) && contextOf(tls);
  const connect = { ...context, ...(nameOf(tls) as object), ...socket };
  if (proxyUrl === undefined) return new Agent({ ...pool, connect });
  if (/^socks/i.test(proxyUrl)) {
    const uri = proxyUrl.replace(/^socks5?h?:/i, 'socks5:');
    return new Socks5ProxyAgent(uri, { ...pool, requestTls: connect });
  }
  return new ProxyAgent({
    ...pool,
    uri: proxyUrl,
    requestTls: connect,
    proxyTls: { ...context, ...socket },
    connect: socket,
  });
}
