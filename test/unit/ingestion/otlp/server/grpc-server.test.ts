// SPDX-License-Identifier: Apache-2.0
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { expect, it } from 'vitest';
import { GrpcServer } from '../../../../../src/ingestion/otlp/server/grpc-server.ts';
import {
  DEFAULT_LIMITS,
  ReceiverContext,
} from '../../../../../src/ingestion/otlp/server/receiver-context.ts';

it('GrpcServer closes the connection of a session that Node has destroyed and forgotten', async () => {
  const context = new ReceiverContext(
    { ...DEFAULT_LIMITS, bodyTimeoutMs: 10 },
    async () => ({ kind: 'accepted' }),
    { monoMs: () => performance.now(), wallMs: () => Date.now() },
  );
  const server = new GrpcServer(context);
  const listener = createServer().listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const client = connect((listener.address() as AddressInfo).port, '127.0.0.1').resume();
  const [socket] = (await once(listener, 'connection')) as [Socket];
  // What Node does last for a session: as if it had never come to that.
  socket.end = () => socket;
  server.take(socket, { address: '', open: 0, close: () => {} });
  expect(context.counters.grpcSessions).toBe(1);
  client.write('this is no HTTP/2');
  await once(socket, 'close');
  expect(context.counters.grpcSessions).toBe(0);
  server.drain();
  client.destroy();
  listener.close();
});
