// SPDX-License-Identifier: Apache-2.0
// The kubelet's endpoint for logs, from which the API server answers `pods/log`. All runs of a container share one
// file without times, so `previous` and `sinceTime` select nothing, and each line gets the time of the last write.
import { once } from 'node:events';
import { readFile, stat } from 'node:fs/promises';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { Pki } from '../control-plane/pki.ts';

export interface LogServer {
  readonly port: number;
  stop(): void;
}

type FileOf = (pod: { namespace: string; name: string }, container: string) => string;

const PATH = /^\/containerLogs\/([\w.-]+)\/([\w.-]+)\/([\w-]+)$/;

const logAt = async ({ pathname, searchParams }: URL, fileOf: FileOf): Promise<Buffer> => {
  const [, namespace = '', name = '', container = ''] = PATH.exec(pathname) ?? [];
  const file = fileOf({ namespace, name }, container);
  const [text, { mtime }] = await Promise.all([readFile(file, 'utf8'), stat(file)]);
  const prefix = searchParams.get('timestamps') === 'true' ? `${mtime.toISOString()} ` : '';
  const lines = (text.match(/[^\n]*\n|[^\n]+/g) ?? [])
    .slice(-Number(searchParams.get('tailLines') ?? Infinity))
    .map((line) => prefix + line);
  return Buffer.from(lines.join('')).subarray(
    0,
    Number(searchParams.get('limitBytes') ?? Infinity),
  );
};

/** Serves on loopback, and only to clients with a certificate of the cluster. */
export const startLogServer = async (
  pki: Pki,
  node: string,
  fileOf: FileOf,
): Promise<LogServer> => {
  const name = `kubelet-${node}`;
  const { certFile, keyFile } = await pki.issue({
    name,
    commonName: node,
    addresses: ['127.0.0.1'],
  });
  const [cert, key, ca] = await Promise.all(
    [certFile, keyFile, pki.cluster.certFile].map((file) => readFile(file)),
  );
  const server = createServer({ cert, key, ca, requestCert: true }, ({ url = '/' }, response) => {
    logAt(new URL(url, 'https://localhost'), fileOf).then(
      (log) => response.end(log),
      () => response.writeHead(400).end('the container has not started'),
    );
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    stop: () => server.close().closeAllConnections(),
  };
};
