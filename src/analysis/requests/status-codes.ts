// SPDX-License-Identifier: Apache-2.0
/** What HTTP and gRPC status codes mean for a request. Spans and metrics follow the same rules. */

/** Names of the status codes of gRPC by their numbers. Source: google.rpc.Code. */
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

/** Returns the number of a gRPC status that is given by name or number, or in Connect's spelling; -1: unknown. */
export const grpcStatusOf = (text: string): number => {
  if (/^\d\d?$/.test(text)) return Number(text) < GRPC_STATUS.length ? Number(text) : -1;
  return GRPC_STATUS.indexOf(text === 'canceled' ? 'CANCELLED' : text.toUpperCase());
};

/**
 * Returns the one HTTP code that stands for a response; 0: it has none. gRPC travels in an HTTP 200, so its own
 * status decides.
 * @param http 0: none
 * @param grpc -1: none
 */
export const responseCode = (http: number, grpc: number): number =>
  http >= 300 || grpc < 0 ? http : (HTTP_OF_GRPC[grpc] ?? http);

/** Returns whether a code says that the server failed. A client's mistake is no error of the server. */
export const isServerError = (code: number): boolean => code >= 500;

/** Returns whether a call failed for its caller: also when the server timed it out or throttled it. */
export const isFailedCall = (code: number): boolean => code >= 500 || code === 408 || code === 429;
