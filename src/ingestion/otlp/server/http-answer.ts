// SPDX-License-Identifier: Apache-2.0
import type { IncomingHttpHeaders } from 'node:http';
import type { SignalKind } from '../../../base/domain/telemetry.ts';
import type { Refusal } from './counters.ts';
import { type Acknowledged, encodeExportResponse } from './export-response.ts';
import type { OtlpContentType } from './port-messages.ts';
import { codeBody } from './response-coding.ts';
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
