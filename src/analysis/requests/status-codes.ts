// SPDX-License-Identifier: Apache-2.0
/** What HTTP and gRPC status codes mean for a request. Spans and metrics follow the same rules. */

/** gRPC status names, indexed by code. Source: google.rpc.Code. */
export const GRPC_STATUS: readonly string[] = [
  'OK',
  'CANCELLED',
  'UNKNOWN',
  'INVALID_ARGUMENT',
  'DEADLINE_EXCEEDED',
  'NOT_FOUND',
  'ALREADY_EXISTS',
  'PERMISSION_DENIED',
  'RESOURCE_EXHAUSTED',
  'FAILED_PRECONDITION',
  'ABORTED',
  'OUT_OF_RANGE',
  'UNIMPLEMENTED',
  'INTERNAL',
  'UNAVAILABLE',
  'DATA_LOSS',
  'UNAUTHENTICATED',
];

/** nginx's code for a client that closed the connection before the response; many servers have adopted it. */
export const CLIENT_CLOSED = 499;

/** Source: the HTTP mapping of google.rpc.Code. Its 5xx are the server errors of the semantic conventions. */
const HTTP_OF_GRPC: readonly number[] = [
  200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401,
];

/** Parses a gRPC status given by name, by number or in Connect's spelling; -1: unknown. */
export const grpcStatusOf = (text: string): number => {
  if (/^\d\d?$/.test(text)) return Number(text) < GRPC_STATUS.length ? Number(text) : -1;
  return GRPC_STATUS.indexOf(text === 'canceled' ? 'CANCELLED' : text.toUpperCase());
};

/**
 * The HTTP code that represents a response; 0: none. gRPC is carried in an HTTP 200, so its own status decides.
 * @param http 0: none
 * @param grpc -1: none
 */
export const responseCode = (http: number, grpc: number): number =>
  http >= 300 || grpc < 0 ? http : (HTTP_OF_GRPC[grpc] ?? http);

/** A client's mistake is not a server error. */
export const isServerError = (code: number): boolean => code >= 500;

/** What a proxy or a gRPC client reports in place of a response that did not come. */
export const isGatewayError = (code: number): boolean => code >= 502 && code <= 504;

/** For the caller, a call also fails when the server times it out or throttles it. */
export const isFailedCall = (code: number): boolean => code >= 500 || code === 408 || code === 429;
