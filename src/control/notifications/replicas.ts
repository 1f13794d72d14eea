// SPDX-License-Identifier: Apache-2.0
/** Requests to each address of a host name, such as the pods of a headless Service. `fetch` would pick one. */
import dns, { type LookupAddress } from 'node:dns';
import http from 'node:http';
import https from 'node:https';
import type { LookupFunction } from 'node:net';

/** Bounds the connections for one message, well above any real number of replicas. */
const MAX_ADDRESSES = 16;

/** Resolves a host name to all its addresses, or to none if the lookup fails. */
export const addressesOf = (hostname: string): Promise<readonly LookupAddress[]> =>
  new Promise((resolve) => {
    dns.lookup(hostname, { all: true }, (error, found) => {
      const distinct = new Map(error === null ? found.map((each) => [each.address, each]) : []);
      resolve([...distinct.values()].slice(0, MAX_ADDRESSES));
    });
  });

/** What is sent. */
interface Request {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  readonly signal: AbortSignal;
}

/**
 * Sends a POST to one address of the URL's host. The `Host` header and certificate verification use the host name,
 * and proxy settings apply as they do for `fetch`.
 * @returns the response, without its body
 */
export const postTo = (
  url: URL,
  pinned: LookupAddress,
  { headers, body, signal }: Request,
): Promise<http.IncomingMessage> => {
  const lookup: LookupFunction = (hostname, options, callback) => {
    if (hostname !== url.hostname) dns.lookup(hostname, options, callback);
    else if (options.all) callback(null, [pinned]);
    else callback(null, pinned.address, pinned.family);
  };
  const { Agent, globalAgent, request } = url.protocol === 'https:' ? https : http;
  // The global agent has the proxy settings, but would reuse its connection to another address of the same name.
  const { options } = globalAgent as { options?: http.AgentOptions };
  const agent = new Agent({ ...options, keepAlive: false });
  return new Promise((resolve, reject) => {
    request(url, { method: 'POST', headers, signal, agent, lookup }, (response) => {
      response.destroy();
      resolve(response);
    })
      .on('error', reject)
      .end(body);
  });
};
