// SPDX-License-Identifier: Apache-2.0
/**
 * Which address serves what. The query routes describe all namespaces and have no authentication of their own. On a
 * loopback address only a port-forward reaches them, so the API server authenticates and authorizes each caller,
 * whatever kind of credentials they have.
 */
import { type Probes, startHttp } from './http.ts';
import { text } from './page.ts';

interface Address {
  readonly host: string;
  readonly port: number;
}

/** What remains for probes and scrapers: nothing that depends on the query routes' data. */
const withoutQueries = (probes: Probes, queryPort: number): Probes => {
  const where = `port ${queryPort} of this pod, through \`kubectl port-forward\``;
  const refusal = text(403, `queries are restricted: they are served on ${where}\n`);
  return {
    healthy: () => probes.healthy(),
    // The full message names the namespaces in which a permission is missing.
    ready: () => {
      const { ok } = probes.ready();
      return { ok, message: ok ? 'ok' : `not ready: the reason is at /readyz on ${where}` };
    },
    metrics: () => probes.metrics(),
    telemetry: async ({ pathname }) => (pathname.startsWith('/telemetry/') ? refusal : null),
    decisions: () => refusal,
    history: () => refusal,
    series: async () => refusal,
    requests: async () => refusal,
  };
};

/**
 * Serves every route on `httpAddress`; with a `queryAddress`, every route there and only probes and `/metrics` on
 * `httpAddress`.
 * @returns the bound ports; `queryPort` equals `port` without a `queryAddress`
 * @throws the listen error, for example EADDRINUSE
 */
export const startListeners = async (
  addresses: { readonly httpAddress: Address; readonly queryAddress: Address | null },
  probes: Probes,
): Promise<{ readonly port: number; readonly queryPort: number; close(): Promise<unknown> }> => {
  const { httpAddress, queryAddress } = addresses;
  const full = await startHttp(queryAddress ?? httpAddress, probes);
  if (queryAddress === null) return { port: full.port, queryPort: full.port, close: full.close };
  try {
    const open = await startHttp(httpAddress, withoutQueries(probes, full.port));
    const close = () => Promise.all([open.close(), full.close()]);
    return { port: open.port, queryPort: full.port, close };
  } catch (error) {
    await full.close();
    throw error;
  }
};
