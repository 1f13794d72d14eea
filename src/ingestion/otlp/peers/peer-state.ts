// SPDX-License-Identifier: Apache-2.0
/** `GET /state` between replicas: a new one asks for what another has learned. The bytes mean nothing here. */
import {
  type ClientHttp2Session,
  constants,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';

const REQUEST = { ':method': 'GET', ':path': '/state' } as const;
const MAX_STATE_BYTES = 16 * 2 ** 20;

/** Gives the state of this replica; `null`: it has none to give. Never rejects. */
export type StateSource = () => Promise<Uint8Array | null>;

/** Returns whether a request asks for the state. */
export const asksForState = (headers: IncomingHttpHeaders): boolean =>
  headers[':method'] === REQUEST[':method'] && headers[':path'] === REQUEST[':path'];

/** Answers such a request. */
export const sendState = async (stream: ServerHttp2Stream, source: StateSource): Promise<void> => {
  const bytes = await source();
  if (stream.closed || stream.destroyed) return;
  stream.respond({ ':status': 200, 'content-length': bytes?.length ?? 0 });
  stream.end(bytes ?? undefined);
};

/** Never rejects. @returns `null`: the replica has none, is of a version without this request, or did not answer in time */
export const fetchState = (
  session: ClientHttp2Session,
  signal: AbortSignal,
): Promise<Uint8Array | null> =>
  new Promise<Uint8Array | null>((resolve) => {
    const stream = session.request(REQUEST, { signal });
    const chunks: Buffer[] = [];
    let [bytes, announced] = [0, 0];
    stream.on('response', (headers) => {
      announced = Math.min(MAX_STATE_BYTES, Number(headers['content-length']) || 0);
    });
    stream.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes > announced) stream.close(constants.NGHTTP2_CANCEL);
      else chunks.push(chunk);
    });
    stream.on('error', () => {});
    stream.on('close', () =>
      resolve(bytes > 0 && bytes === announced ? Buffer.concat(chunks) : null),
    );
  }).catch(() => null);
