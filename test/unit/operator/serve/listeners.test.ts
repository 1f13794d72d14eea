// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it, onTestFinished } from 'vitest';
import { readConfig } from '../../../../src/operator/config.ts';
import type { Probes } from '../../../../src/operator/serve/http.ts';
import { startListeners } from '../../../../src/operator/serve/listeners.ts';
import { json } from '../../../../src/operator/serve/page.ts';

const TENANT = 'billing';
const page = json(200, { namespace: TENANT });
/** `Required`: a route that is added later must be added here. */
const probes: Required<Probes> = {
  healthy: () => ({ ok: true, message: 'ok' }),
  ready: () => ({ ok: false, message: `it may not list pods in ${TENANT}` }),
  metrics: async () => ({ contentType: 'text/plain', body: 'up 1\n' }),
  telemetry: async ({ pathname }) => (pathname.startsWith('/telemetry/') ? page : null),
  decisions: () => page,
  history: () => page,
  series: async () => page,
  requests: async () => page,
  testNotifications: async () => page,
};
const QUERIES = [
  '/history?namespace=billing&names=web',
  '/decisions',
  '/series',
  '/requests',
  ...['services', 'graph', 'coverage', 'metrics'].map((name) => `/telemetry/${name}`),
];

const start = async (...flags: readonly string[]) => {
  const config = readConfig(['--http-address=127.0.0.1:0', ...flags], {});
  const listeners = await startListeners(config, probes);
  onTestFinished(async () => void (await listeners.close()));
  return listeners;
};

/** The status, and whether the body names the tenant. */
const get = async (port: number, path: string, host = '127.0.0.1') => {
  const response = await fetch(`http://${host}:${port}${path}`);
  return [response.status, (await response.text()).includes(TENANT)];
};

describe('startListeners', () => {
  it('serves queries to a port-forward by default', async () => {
    const { port } = await start();
    for (const path of QUERIES) expect(await get(port, path), path).toEqual([200, true]);
    expect(await get(port, '/readyz')).toEqual([503, true]);
  });

  // The second address stands in for the pod's: a port-forward never connects to it.
  it.each(['http', 'query'])('refuses queries to the pod on the %s port', async (name) => {
    const { queryPort } = await start(`--${name}-address=127.0.0.2:0`);
    for (const path of [...QUERIES, '/x/../series'])
      expect(await get(queryPort, path, '127.0.0.2'), path).toEqual([403, false]);
    expect(await get(queryPort, '/readyz', '127.0.0.2')).toEqual([503, false]);
    expect(await get(queryPort, '/metrics', '127.0.0.2')).toEqual([200, false]);
  });

  it('serves queries only on the query address when there is one', async () => {
    const { port, queryPort } = await start('--query-address=127.0.0.1:0');
    for (const path of QUERIES) {
      expect(await get(port, path), path).toEqual([403, false]);
      expect(await get(queryPort, path), path).toEqual([200, true]);
    }
    expect(await get(queryPort, '/readyz')).toEqual([503, true]);
  });

  it('keeps probes and metrics on the HTTP address, without the reason for not being ready', async () => {
    const { port } = await start('--query-address=127.0.0.1:0');
    expect(await get(port, '/healthz')).toEqual([200, false]);
    expect(await get(port, '/readyz')).toEqual([503, false]);
    expect(await get(port, '/metrics')).toEqual([200, false]);
    expect(await get(port, '/other')).toEqual([403, false]);
  });

  it.each(['http', 'query'])('does not start when the %s port is taken', async (name) => {
    const { port } = await start();
    const flags = ['--query-address=127.0.0.1:0', `--${name}-address=127.0.0.1:${port}`];
    await expect(start(...flags)).rejects.toMatchObject({ code: 'EADDRINUSE' });
  });

  it('refuses a query address without a port', () => {
    expect(() => readConfig(['--query-address=localhost'], {})).toThrow(
      expect.objectContaining({ code: 'HOMEO_CONFIG_INVALID' }),
    );
  });
});
