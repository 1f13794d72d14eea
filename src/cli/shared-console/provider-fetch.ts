// SPDX-License-Identifier: Apache-2.0
import { readLimited } from '../../base/domain/runtime/read-limited.ts';
import type { ProviderSettings } from '../../console/shared/provider.ts';
import { buildDispatcher } from '../../kubernetes/client/transport/dispatcher.ts';
import { type Environment, proxyFor } from '../../kubernetes/client/transport/proxy-variables.ts';

const MAX_RESPONSE_BYTES = 2 ** 20;

/**
 * Sends requests to the identity provider with its CAs, through the proxy of the environment. Redirects are not followed.
 * Requests are rare, so each has a connection of its own, and sees a new CA at once.
 * @param ca empty: those of the system
 */
export const providerFetch =
  (ca: () => string, environment: Environment): ProviderSettings['fetch'] =>
  async (url, { method, headers, body, signal }) => {
    const { origin, pathname, search } = new URL(url);
    const route = { server: origin, proxyUrl: proxyFor(origin, environment) };
    const dispatcher = buildDispatcher(route, ca() === '' ? {} : { ca: ca() }, 1);
    try {
      const response = await dispatcher.request({
        origin,
        path: pathname + search,
        method,
        headers,
        body: body ? String(body) : null,
        signal: signal ?? null,
      });
      const bytes = await readLimited(response.body, MAX_RESPONSE_BYTES);
      if (bytes === null) throw new Error('the response is too long');
      return new Response(bytes.length === 0 ? null : bytes, {
        status: response.statusCode,
        headers: { 'content-type': String(response.headers['content-type'] ?? '') },
      });
    } finally {
      await dispatcher.destroy();
    }
  };
