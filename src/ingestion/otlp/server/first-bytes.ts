// SPDX-License-Identifier: Apache-2.0
import type { Socket } from 'node:net';

/** What a client speaks: gRPC, which is HTTP/2, or HTTP/1.1. */
export type Transport = 'grpc' | 'http';

/** What every connection of HTTP/2 begins with; no request of HTTP/1.1 does. */
const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

/** `null`: more bytes must come. What is neither is left to HTTP/1.1, which can say so. */
const transportOf = (bytes: Buffer): Transport | null => {
  const length = Math.min(bytes.length, PREFACE.length);
  if (bytes.compare(PREFACE, 0, length, 0, length) !== 0) return 'http';
  return length === PREFACE.length ? 'grpc' : null;
};

/**
 * Looks at what a new connection begins with and puts it back. A connection that has not shown what it
 * speaks in time, or ends before, is destroyed.
 * @param tell called at most once, and must hand the socket over before it returns: what was put back is
 * read in the next tick
 */
export const lookAtFirstBytes = (
  socket: Socket,
  timeoutMs: number,
  tell: (transport: Transport) => void,
): void => {
  // Put back only when it is enough: what is put back is readable again at once, and without end.
  let bytes: Buffer = Buffer.alloc(0);
  const look = (): void => {
    const chunk = socket.read() as Buffer | null;
    if (chunk === null) return;
    bytes = bytes.length === 0 ? chunk : Buffer.concat([bytes, chunk]);
    const transport = transportOf(bytes);
    if (transport === null) return;
    done();
    socket.unshift(bytes);
    tell(transport);
  };
  const giveUp = (): void => {
    socket.destroy();
  };
  const done = (): void => {
    clearTimeout(timer);
    socket.off('readable', look).off('end', giveUp).off('close', done);
  };
  const timer = setTimeout(giveUp, timeoutMs);
  socket.on('readable', look).on('end', giveUp).on('close', done);
};
