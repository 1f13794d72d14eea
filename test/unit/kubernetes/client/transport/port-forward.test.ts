// SPDX-License-Identifier: Apache-2.0
// Failures and framing, against a scripted server. A real kubelet is in test/chart/real-node.long.test.ts.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import { describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../../../../src/base/instrumentation/system-clock.ts';
import { createTransport } from '../../../../../src/kubernetes/client/transport/transport.ts';
import { VirtualClock } from '../../../../../src/offline/simulate/virtual-clock.ts';
import { PATIENCE_MS } from '../../../../patience.ts';

const [DATA, ERROR] = [0, 1];
const PATH = '/api/v1/namespaces/a/pods/b/portforward';
const REQUEST = { path: PATH, port: 8081, target: '/history?a=1', deadlineMs: PATIENCE_MS };

/** Sends a binary message of less than 125 bytes on a channel. */
const send = (socket: Duplex, channel: number, payload: Buffer | string): void => {
  const bytes = Buffer.from(payload);
  socket.write(Buffer.concat([Buffer.of(0x82, bytes.length + 1, channel), bytes]));
};

/** Completes the handshake as a container runtime does; resolves when the client has sent its request. */
const accept = async (socket: Duplex, { headers }: IncomingMessage): Promise<void> => {
  const key = `${headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`;
  const head = [
    'HTTP/1.1 101 Switching Protocols',
    'upgrade: websocket',
    'connection: Upgrade',
    `sec-websocket-accept: ${createHash('sha1').update(key).digest('base64')}`,
    'sec-websocket-protocol: v4.channel.k8s.io',
  ];
  socket.write(`${head.join('\r\n')}\r\n\r\n`);
  for (const channel of [DATA, ERROR]) send(socket, channel, Buffer.of(0x91, 0x1f));
  await once(socket, 'data');
};

const forwardTo = async (
  script: (socket: Duplex, request: IncomingMessage) => unknown,
  clock = systemClock,
) => {
  const closed = Promise.withResolvers<void>();
  const server = createServer().on('upgrade', (request, socket) => {
    socket.on('error', () => undefined).on('end', () => socket.destroy());
    socket.on('close', closed.resolve).resume();
    script(socket, request);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const headers = { authorization: 'Bearer t', 'impersonate-group': ['a', 'b'] };
  const endpoint = {
    server: `http://127.0.0.1:${(server.address() as AddressInfo).port}/prefix`,
    namespace: 'a',
    loadCredentials: async () => ({ tls: {}, headers }),
  };
  const transport = createTransport({ endpoint, clock, userAgent: () => 'test' });
  onTestFinished(async () => {
    await transport.close();
    // A connection that stays open would keep the command line from exiting.
    await closed.promise;
    server.close();
  });
  return transport.forward(REQUEST);
};

describe('a request through a port-forward', () => {
  it('carries the credentials, and reads a response that arrives byte by byte', async () => {
    let seen: IncomingMessage | undefined;
    const response = await forwardTo(async (socket, request) => {
      seen = request;
      await accept(socket, request);
      const bytes = Buffer.from('HTTP/1.1 400 Bad Request\r\ncontent-length: 4\r\n\r\né!\n');
      for (const byte of bytes) send(socket, DATA, Buffer.of(byte));
    });
    expect(response).toEqual({ status: 400, body: 'é!\n' });
    expect(seen?.url).toBe(`/prefix${PATH}?ports=8081`);
    expect(seen?.headersDistinct).toMatchObject({
      authorization: ['Bearer t'],
      'impersonate-group': ['a', 'b'],
    });
  });

  it.each([
    [401, '{"code":401,"message":"Unauthorized"}', 'Unauthorized'],
    [403, '{"code":403,"reason":"Forbidden","message":"eve may not"}', 'eve may not'],
    [502, 'no route to the node\n', 'no route to the node'],
  ])('reports a refusal with status %d', async (code, body, message) => {
    const refused = forwardTo((socket) =>
      socket.write(`HTTP/1.1 ${code} No\r\ncontent-length: ${body.length}\r\n\r\n${body}`),
    );
    await expect(refused).rejects.toMatchObject({ name: 'ApiError', code, message });
  });

  it('reports what the runtime sends on the error channel', async () => {
    const failed = forwardTo(async (socket, request) => {
      await accept(socket, request);
      send(socket, ERROR, 'connection refused');
    });
    const message = expect.stringContaining('connection refused');
    await expect(failed).rejects.toMatchObject({ name: 'ApiError', code: 0, message });
  });

  it.each(['', 'HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n{}'])(
    'fails when the connection ends after %j',
    async (sent) => {
      const failed = forwardTo(async (socket, request) => {
        await accept(socket, request);
        send(socket, DATA, sent);
        socket.end();
      });
      await expect(failed).rejects.toMatchObject({ reason: 'ConnectionLost' });
    },
  );

  it.each([false, true])('gives up at the deadline; handshake done: %s', async (isAccepted) => {
    const clock = new VirtualClock();
    const failed = forwardTo(async (socket, request) => {
      if (isAccepted) await accept(socket, request);
      await clock.advance(REQUEST.deadlineMs);
    }, clock);
    await expect(failed).rejects.toMatchObject({ reason: 'DeadlineExceeded' });
  });
});
