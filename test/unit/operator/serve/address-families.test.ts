// SPDX-License-Identifier: Apache-2.0
import { networkInterfaces } from 'node:os';
import { expect, it, onTestFinished } from 'vitest';
import { startReceiver } from '../../../../src/ingestion/otlp/server/receiver.ts';
import { readConfig } from '../../../../src/operator/config.ts';
import { startHttp } from '../../../../src/operator/serve/http.ts';

const hasIPv6 = Object.values(networkInterfaces())
  .flat()
  .some((each) => each?.address === '::1');

const fine = () => ({ ok: true, message: 'ok' });
const metrics = async () => ({ contentType: 'text/plain', body: '' });

it.each(['127.0.0.1', ...(hasIPv6 ? ['[::1]'] : [])])(
  'serves probes and OTLP at %s in a pod with an IPv6 address',
  async (host) => {
    const { httpAddress, otlpGrpcAddress, otlpHttpAddress } = readConfig([], {
      HOMEOSTAT_POD_IP: 'fd00::7',
    });
    const probes = await startHttp(
      { ...httpAddress, port: 0 },
      { healthy: fine, ready: fine, metrics },
    );
    onTestFinished(() => probes.close());
    const receiver = await startReceiver({
      grpc: { ...otlpGrpcAddress, port: 0, setting: 'grpc' },
      http: { ...otlpHttpAddress, port: 0, setting: 'http' },
      forward: async () => ({ kind: 'accepted' }),
      onNotice: () => undefined,
    });
    onTestFinished(() => receiver.stop());
    const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' };
    expect([
      (await fetch(`http://${host}:${probes.port}/healthz`)).status,
      (await fetch(`http://${host}:${receiver.httpPort}/v1/traces`, post)).status,
    ]).toEqual([200, 200]);
  },
);

it.each([
  [{ HOMEOSTAT_POD_IP: '10.0.0.7' }],
  [{ HOMEOSTAT_POD_IP: 'fd00::7', HOMEOSTAT_HTTP_ADDRESS: '0.0.0.0:8080' }],
])('accepts only IPv4 with %j', async (environment) => {
  const address = { ...readConfig([], environment).httpAddress, port: 0 };
  const { port, close } = await startHttp(address, { healthy: fine, ready: fine, metrics });
  onTestFinished(close);
  expect((await fetch(`http://127.0.0.1:${port}/healthz`)).status).toBe(200);
  await expect(fetch(`http://[::1]:${port}/healthz`)).rejects.toThrow();
});
