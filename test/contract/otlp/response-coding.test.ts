// SPDX-License-Identifier: Apache-2.0
/** Answers of OTLP/HTTP that are compressed, and those that are not. */
import { gunzipSync } from 'node:zlib';
import { describe, expect } from 'vitest';
import { conformance } from '../../fixtures/otlp/conformance.ts';
import { JSON_TYPE, PROTOBUF, send, statusOf } from '../../fixtures/otlp/http-client.ts';
import { decode, type Message } from '../../fixtures/otlp/oracle.ts';
import { receiverSuite } from '../../fixtures/otlp/receiver-suite.ts';
import { sampleBytes } from '../../fixtures/otlp/samples.ts';

const { start } = receiverSuite();
const body = () => sampleBytes('metrics', Date.now());

describe('OTLP/HTTP and `Accept-Encoding`', () => {
  conformance(21, 'http', 'compresses long answers for clients that ask for gzip', async () => {
    const message = 'the time must not be 0; '.repeat(200);
    const rig = await start({ forward: async () => ({ kind: 'partial', rejected: 2, message }) });
    const refusing = await start({ forward: async () => ({ kind: 'invalid', message }) });
    for (const [type, read] of [
      [PROTOBUF, (bytes: Buffer) => decode('ExportResponse', bytes)],
      [JSON_TYPE, (bytes: Buffer) => JSON.parse(bytes.toString()) as Message],
    ] as const) {
      const headers = { ...type, 'accept-encoding': 'gzip, deflate, br, zstd' };
      const good = await send(rig.httpPort, { headers, body: body() });
      const bad = await send(refusing.httpPort, { headers, body: body() });
      for (const answer of [good, bad]) {
        expect(answer.headers).toMatchObject({ ...type, 'content-encoding': 'gzip' });
        expect(answer.headers['content-length']).toBe(String(answer.body.length));
        expect(answer.body.length).toBeLessThan(400);
      }
      expect(read(gunzipSync(good.body))).toMatchObject({
        partialSuccess: { errorMessage: message },
      });
      expect(statusOf({ ...bad, body: gunzipSync(bad.body) })).toMatchObject({ code: 3 });
    }
    // Clients that decode by themselves, as those of Go and browsers do, ask by themselves too.
    const url = `http://127.0.0.1:${rig.httpPort}/v1/metrics`;
    const answer = await fetch(url, { method: 'POST', headers: JSON_TYPE, body: body() });
    expect(answer.headers.get('content-encoding')).toBe('gzip');
    expect(await answer.json()).toEqual({
      partialSuccess: { rejectedDataPoints: '2', errorMessage: message },
    });
  });

  conformance(21, 'http', 'answers plainly when gzip is not wanted, or does not pay', async () => {
    const message = 'x'.repeat(5_000);
    const rig = await start({ forward: async () => ({ kind: 'partial', rejected: 2, message }) });
    const codingOf = async (accept: string | null): Promise<string> => {
      const wish = accept === null ? undefined : { 'accept-encoding': accept };
      const answer = await send(rig.httpPort, { headers: { ...PROTOBUF, ...wish }, body: body() });
      const { 'content-encoding': coding = 'plain' } = answer.headers;
      const bytes = coding === 'plain' ? answer.body : gunzipSync(answer.body);
      expect(decode('ExportResponse', bytes)).toMatchObject({
        partialSuccess: { errorMessage: message },
      });
      return coding;
    };
    for (const accept of [
      null,
      '',
      'identity',
      'br, deflate',
      'gzip;q=0',
      'gzip ; Q=0.000, *',
      '*;q=0',
      'gzip;q=0.5, identity',
      'gzip;q=x',
      'gzipped',
    ]) {
      expect([accept, await codingOf(accept)]).toEqual([accept, 'plain']);
    }
    for (const accept of ['gzip', 'GZIP', '*', 'x-gzip', 'br;q=1.0, gzip;q=0.8, *;q=0.1']) {
      expect([accept, await codingOf(accept)]).toEqual([accept, 'gzip']);
    }
    const short = await start();
    const wish = { 'accept-encoding': 'gzip, deflate, br, zstd' };
    const good = await send(short.httpPort, { headers: { ...PROTOBUF, ...wish }, body: body() });
    const bad = await send(short.httpPort, { headers: { ...JSON_TYPE, ...wish }, body: body() });
    for (const answer of [good, bad]) {
      expect(answer.headers['content-encoding']).toBeUndefined();
      expect(answer.headers['content-length']).toBe(String(answer.body.length));
    }
    expect(good).toMatchObject({ status: 200, body: Buffer.alloc(0) });
    expect(statusOf(bad)).toMatchObject({ code: 3 });
  });
});
