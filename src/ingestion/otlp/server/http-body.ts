// SPDX-License-Identifier: Apache-2.0
import type { IncomingHttpHeaders } from 'node:http';
import type { Readable } from 'node:stream';
import { BodyBuffer } from './body-buffer.ts';
import type { Reader, Reservation } from './budget.ts';
import type { ReceiverContext } from './receiver-context.ts';
import { CODE, type Refused } from './rpc-status.ts';

/** Where a body comes from. */
export interface BodySource {
  readonly headers: IncomingHttpHeaders;
  readonly body: Readable;
  /** Without a declared length: a body may come nevertheless. */
  readonly mayBeChunked: boolean;
  /** Nobody else reads the buffer that a chunk is in, neither now nor later. */
  readonly ownsChunks: boolean;
  /** Tells at the end of the body whether it is a real one, and not that of a client that went away. */
  isGone(): boolean;
}

/** What becomes of a body; exactly one of the last three is called. */
export interface BodyListener {
  /** The request was admitted, its body may come. */
  begin(): void;
  complete(body: ArrayBuffer, reservation: Reservation): void;
  refused(refused: Refused): void;
  /** The client went away. */
  gone(): void;
}

/**
 * Reads a body into memory that is reserved as the bytes come.
 * @param sender whose request it is; requests of one sender share a name
 */
export const readHttpBody = (
  context: ReceiverContext,
  source: BodySource,
  { listener, sender }: { readonly listener: BodyListener; readonly sender: string },
): void => {
  const { limits } = context;
  const reader: Reader = { sender, giveUp: () => refuse(context.overBudget()) };
  const body = openBody(context, source, reader);
  if ('reason' in body) {
    listener.refused(body);
    return;
  }
  const { reservation } = body;
  let isDone = false;
  const done = (): void => {
    isDone = true;
    clearTimeout(timer);
  };
  const refuse = (refused: Refused): void => {
    if (isDone) return;
    done();
    reservation.release();
    listener.refused(refused);
  };
  const timer = setTimeout(
    () =>
      refuse({
        reason: 'slowBody',
        code: CODE.deadlineExceeded,
        message: 'the body did not arrive in time',
      }),
    limits.bodyTimeoutMs,
  );
  source.body.on('data', (chunk: Buffer) => {
    if (isDone) return;
    const refused = body.append(chunk, source.ownsChunks);
    if (refused !== null) refuse(refused);
  });
  source.body.on('end', () => {
    // Then it is closed next.
    if (isDone || source.isGone()) return;
    done();
    listener.complete(body.take(), reservation);
  });
  source.body.on('close', () => {
    if (isDone) return;
    done();
    reservation.release();
    listener.gone();
  });
  listener.begin();
};

const openBody = (
  context: ReceiverContext,
  { headers, mayBeChunked }: BodySource,
  reader: Reader,
): BodyBuffer | Refused => {
  const declared = headers['content-length'];
  if (declared !== undefined) return BodyBuffer.open(context, Number(declared), reader);
  return BodyBuffer.open(context, mayBeChunked ? undefined : 0, reader);
};
