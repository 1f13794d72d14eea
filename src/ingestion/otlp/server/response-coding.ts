// SPDX-License-Identifier: Apache-2.0
import { gzipSync } from 'node:zlib';

/** Shorter answers fit into one packet either way. */
const MIN_GZIP_BYTES = 1_024;

/** What a client says of each coding: 1 is best, 0 is never. */
const weightsOf = (accept: string): ReadonlyMap<string, number> =>
  new Map(
    accept.split(',').map((part) => {
      const [coding = '', ...parameters] = part.split(';').map((each) => each.trim().toLowerCase());
      const weight = parameters.find((each) => each.startsWith('q='))?.slice(2);
      return [coding, Number(weight ?? 1)];
    }),
  );

const wantsGzip = (accept: string): boolean => {
  const weights = weightsOf(accept);
  const gzip = weights.get('gzip') ?? weights.get('x-gzip') ?? weights.get('*') ?? 0;
  return gzip > 0 && gzip >= (weights.get('identity') ?? 0);
};

/** The body of an answer as it is sent, and the headers that say how. */
export interface CodedBody {
  readonly body: Buffer;
  readonly headers: { readonly 'Content-Length': number; readonly 'Content-Encoding'?: 'gzip' };
}

/**
 * Compresses an answer when that saves something and the client has asked for it. There is no `Vary`:
 * only answers to POST are ever so long, and no cache keeps those.
 * @param accept the header `Accept-Encoding` of the request
 */
export const codeBody = (body: Buffer, accept: string | undefined): CodedBody => {
  if (body.length < MIN_GZIP_BYTES || accept === undefined || !wantsGzip(accept)) {
    return { body, headers: { 'Content-Length': body.length } };
  }
  const packed = gzipSync(body);
  return {
    body: packed,
    headers: { 'Content-Length': packed.length, 'Content-Encoding': 'gzip' },
  };
};
