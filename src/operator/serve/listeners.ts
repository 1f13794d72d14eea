// SPDX-License-Identifier: Apache-2.0
import { type Probes, startHttp } from './http.ts';

interface Address {
  readonly host: string;
  readonly port: number;
}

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
    const open = await startHttp(httpAddress, probes, full.port);
    const close = () => Promise.all([open.close(), full.close()]);
    return { port: open.port, queryPort: full.port, close };
  } catch (error) {
    await full.close();
    throw error;
  }
};
