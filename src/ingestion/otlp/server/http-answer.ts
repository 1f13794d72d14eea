// SPDX-License-Identifier: Apache-2.0
import type { IncomingHttpHeaders } from 'node:http';
import { gzipSync } from 'node:zlib';
import type { SignalKind } from '../../../base/domain/telemetry/telemetry.ts';
import type { Refusal } from './counters.ts';
import { type Acknowledged, encodeExportResponse } from './export-response.ts';
import type { OtlpContentType } from './port-messages.ts';
import { encodeStatus, type Refused } from './rpc-status.ts';

const MEDIA_TYPES: Readonly<Record<OtlpContentType, string>> = {
  protobuf: 'application/x-protobuf',
  json: 'application/json',
};
/** Only 429 and 503 make a client send again. */
const HTTP_STATUS: Readonly<Record<Refusal, number>> = {
  badPath: 404,
  badMethod: 405,
  badContentType: 415,
  badEncoding: 415,
  unauthenticated: 401,
  badFraming: 400,
  tooLarge: 413,
  invalid: 400,
  budget: 429,
  busy: 429,
  unavailable: 503,
  slowBody: 503,
  deadline: 503,
  reset: 503,
  draining: 503,
};

/** An answer of OTLP/HTTP, without what only one version of HTTP has. */
export interface HttpAnswer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | number>>;
  readonly body: Buffer;
}

/** Reads the encoding of a request. The media type decides; case and parameters do not. */
export const contentTypeOf = (headers: IncomingHttpHeaders): OtlpContentType | undefined => {
  const media = (headers['content-type'] ?? '').split(';', 1)[0]?.trim().toLowerCase();
  if (media === MEDIA_TYPES.protobuf) return 'protobuf';
  return media === MEDIA_TYPES.json ? 'json' : undefined;
};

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
interface CodedBody {
  readonly body: Buffer;
  readonly headers: { readonly 'Content-Length': number; readonly 'Content-Encoding'?: 'gzip' };
}

/**
 * Compresses an answer when that saves something and the client has asked for it. There is no `Vary`:
 * only answers to POST are ever so long, and no cache keeps those.
 * @param accept the header `Accept-Encoding` of the request
 */
const codeBody = (body: Buffer, accept: string | undefined): CodedBody => {
  if (body.length < MIN_GZIP_BYTES || accept === undefined || !wantsGzip(accept)) {
    return { body, headers: { 'Content-Length': body.length } };
  }
  const packed = gzipSync(body);
  return {
    body: packed,
    headers: { 'Content-Length': packed.length, 'Content-Encoding': 'gzip' },
  };
};

/** Writes an acknowledgement in the encoding of its request. */
export const successOf = (
  outcome: Acknowledged,
  route: { readonly signal: SignalKind; readonly contentType: OtlpContentType },
  request: IncomingHttpHeaders,
): HttpAnswer => {
  const message = encodeExportResponse(outcome, route.signal, route.contentType);
  const { body, headers } = codeBody(message, request['accept-encoding']);
  return {
    status: 200,
    headers: { 'Content-Type': MEDIA_TYPES[route.contentType], ...headers },
    body,
  };
};

/** Writes a refusal in the encoding of its request, JSON where that has none that is known. */
export const refusalOf = (refused: Refused, request: IncomingHttpHeaders): HttpAnswer => {
  const contentType = contentTypeOf(request) ?? 'json';
  const status = encodeStatus(refused, contentType);
  const { body, headers } = codeBody(status, request['accept-encoding']);
  return {
    status: HTTP_STATUS[refused.reason],
    headers: {
      'Content-Type': MEDIA_TYPES[contentType],
      ...headers,
      ...(refused.reason === 'badMethod' && { Allow: 'POST' }),
      ...(refused.reason === 'unauthenticated' && { 'WWW-Authenticate': 'Bearer' }),
      ...(refused.reason === 'badEncoding' && { 'Accept-Encoding': 'gzip, zstd' }),
      ...(refused.retryAfterMs !== undefined && {
        'Retry-After': Math.ceil(refused.retryAfterMs / 1_000),
      }),
    },
    body,
  };
};
