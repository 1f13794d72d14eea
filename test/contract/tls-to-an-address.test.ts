// SPDX-License-Identifier: Apache-2.0
// A certificate may name an IP address, which Node refuses to send as a server name.
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer } from 'node:tls';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { createTracer } from '../../src/base/instrumentation/trace.ts';
import { createEtcdAdapter } from '../../src/control/quorum/adapters/etcd/adapter.ts';
import { RestApi } from '../../src/control/quorum/adapters/patroni/rest.ts';
import { converse } from '../../src/control/quorum/adapters/sentinel/connection.ts';
import { createPki, type Pki } from '../rig/control-plane/pki.ts';

let folder: string;
let pki: Pki;
let tls: { ca: string };
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'homeostat-tls-'));
  pki = await createPki(folder);
  tls = { ca: await readFile(pki.cluster.certFile, 'utf8') };
});
afterAll(() => rm(folder, { recursive: true, force: true }));
afterEach(() => vi.unstubAllEnvs());

/** Tells whether a client says anything to a server on loopback whose certificate names `address`. */
const speaksTo = async (address: string, client: (port: number) => Promise<unknown>) => {
  const files = await pki.issue({ name: address, commonName: 'member', addresses: [address] });
  const [cert, key] = [await readFile(files.certFile), await readFile(files.keyFile)];
  let hasSpoken = false;
  const server = createServer({ cert, key, ALPNProtocols: ['h2', 'http/1.1'] }, (socket) =>
    socket
      .on('error', () => {})
      .once('data', () => {
        hasSpoken = true;
        socket.destroy();
      }),
  ).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  // The server answers nothing, so every client fails in the end.
  await client((server.address() as AddressInfo).port).catch(() => {});
  return hasSpoken;
};

const { signal } = new AbortController();
const EXPECTED = '127.0.0.7';
const at = (port: number) => ({ host: '127.0.0.1', port, serverName: EXPECTED });

describe.each<[string, string, (port: number) => Promise<unknown>]>([
  ['etcd', EXPECTED, async (port) => createEtcdAdapter({ tls }).view(at(port), signal)],
  ['Patroni', EXPECTED, async (port) => new RestApi({ tls }).get(at(port), '/patroni', signal)],
  [
    'Sentinel',
    EXPECTED,
    async (port) => converse(at(port), tls, signal, (talk) => talk.send(['PING'])),
  ],
  [
    'the trace exporter',
    '127.0.0.1',
    async (port) => {
      vi.stubEnv('OTEL_EXPORTER_OTLP_CERTIFICATE', pki.cluster.certFile);
      const tracer = await createTracer(`https://127.0.0.1:${port}`, 'operator');
      tracer.start('decision').end({ ok: true });
      await tracer.stop();
    },
  ],
])('%s', (_, expected, client) => {
  it('accepts a certificate for the expected address', async () => {
    expect(await speaksTo(expected, client)).toBe(true);
  });

  it('refuses a certificate for another address', async () => {
    const other = expected === EXPECTED ? '127.0.0.1' : EXPECTED;
    expect(await speaksTo(other, client)).toBe(false);
  });
});
