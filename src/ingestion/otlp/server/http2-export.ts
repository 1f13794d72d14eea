// SPDX-License-Identifier: Apache-2.0
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { PeerSocket } from '../trust/sender-gate.ts';
import { type HttpAnswer, refusalOf } from './http-answer.ts';
import { type HttpExchange, takeExport } from './http-export.ts';
import type { ReceiverContext } from './receiver-context.ts';
import type { Refused } from './rpc-status.ts';
import { askToStopSending } from './stop-sending.ts';

/**
 * Takes a request of OTLP/HTTP in that came by HTTP/2: clients change to it when TLS offers both, and
 * the port of gRPC must prefer it. The stream must have a listener for errors.
 */
export const takeHttp2Export = (
  context: ReceiverContext,
  stream: ServerHttp2Stream,
  request: { readonly headers: IncomingHttpHeaders; readonly socket: PeerSocket },
): void => {
  const { headers, socket } = request;
  const isGone = (): boolean => stream.aborted || stream.closed || stream.destroyed;
  const answer = ({ status, headers: fields, body }: HttpAnswer): void => {
    if (isGone()) return;
    const isBare = headers[':method'] === 'HEAD';
    stream.respond({ ':status': status, ...fields }, { endStream: isBare });
    if (!isBare) stream.end(body);
  };
  const exchange: HttpExchange = {
    method: headers[':method'],
    target: headers[':path'],
    headers,
    socket,
    body: stream,
    // A length is not needed to tell where the body ends.
    mayBeChunked: !stream.endAfterHeaders,
    // Those of one read are parts of one buffer, which Node goes on reading.
    ownsChunks: false,
    isGone,
    proceed: () => {
      if (headers.expect !== undefined) stream.additionalHeaders({ ':status': 100 });
    },
    answer,
    refuse: (refused: Refused) => {
      context.countRefusal(refused.reason);
      answer(refusalOf(refused, headers));
      askToStopSending(stream.resume());
      if (refused.endsConnection) stream.session?.close();
    },
  };
  takeExport(context, exchange);
};
