// SPDX-License-Identifier: Apache-2.0
import { networkInterfaces } from 'node:os';
import { expect, it, onTestFinished } from 'vitest';
import { startReceiver } from '../../../../src/ingestion/otlp/server/receiver.ts';
import { readConfig } from '../../../../src/operator/config.ts';
import { startHttp } from '../../../../src/operator/serve/http.ts';

const hasIPv6 = Object.values(networkInterfaces())
  .flat()
  .some((each) => each?.address === '::1');

it.each(['127.0.0.1', ...(hasIPv6 ? ['[::1]'] : [])])(
  'serves probes and OTLP at %s by default',
  async (host) => {
    const { httpAddress, otlpGrpcAddress, otlpHttpAddress } = readConfig([], {});
    const fine = () => ({ ok: true, message: 'ok' });
    const metrics = async () => ({ contentType: 'text/plain', body: '' });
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
