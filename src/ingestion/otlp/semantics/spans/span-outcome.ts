// SPDX-License-Identifier: Apache-2.0

import {
  CLIENT_CLOSED,
  GRPC_STATUS,
  grpcStatusOf,
  isFailedCall,
  isGatewayError,
  isServerError,
  responseCode,
} from '../../../../analysis/requests/status-codes.ts';
import { SPAN_KIND, SPAN_STATUS, SPAN_TRAIT } from '../../../../base/domain/telemetry/telemetry.ts';
import type { SpanAttributes } from './span-attributes.ts';
import { SPAN_ROLE } from './wanted-attributes.ts';

const SWITCHING_PROTOCOLS = 101;
const GRPC_OK = 0;
/** A gRPC client makes these up when no response comes. */
const GRPC_NO_RESPONSE = ['DEADLINE_EXCEEDED', 'UNAVAILABLE'].map(grpcStatusOf);
/** User agents by their first byte: most are ruled out by one look. */
const PROBERS: readonly (readonly string[] | undefined)[] = Array.from(
  { length: 256 },
  (_, byte) => {
    const agents = ['kube-probe/', 'ELB-HealthChecker/', 'GoogleHC/', 'Envoy/HC'];
    const found = agents.filter((agent) => agent.charCodeAt(0) === byte);
    return found.length > 0 ? found : undefined;
  },
);
const bits = (...roles: readonly number[]): number =>
  roles.reduce((all, role) => all | (1 << role), 0);
const CODES = bits(
  SPAN_ROLE.httpStatus,
  SPAN_ROLE.oldHttpStatus,
  SPAN_ROLE.rpcStatus,
  SPAN_ROLE.micrometerOutcome,
);
const OPERATIONS = bits(SPAN_ROLE.operation, SPAN_ROLE.oldOperation, SPAN_ROLE.operationName);
const NO_PROCESSING: ReadonlySet<string> = new Set(['receive', 'poll', 'settle']);

const clientTraits = (isError: boolean, code: number, grpc: number): number => {
  if (!isError) {
    const unconfirmed = code === 0 || code === CLIENT_CLOSED ? SPAN_TRAIT.unconfirmed : 0;
    return unconfirmed | (code >= 400 ? SPAN_TRAIT.rejected : 0);
  }
  const lost = code === 0 || isGatewayError(code) ? SPAN_TRAIT.lost : 0;
  return lost | (code < 300 || GRPC_NO_RESPONSE.includes(grpc) ? SPAN_TRAIT.unanswered : 0);
};

/** Reads how the request of a span ended, and of what sort it was. The fields are those of the last span read. */
export class SpanOutcomeReader {
  /** One of {@link SPAN_STATUS}. */
  status = 0;
  /** See `SpanRows.code`. */
  code = 0;
  /** Bits of {@link SPAN_TRAIT}. */
  traits = 0;
  readonly #span: SpanAttributes;
  readonly #isAgent = (agent: string): boolean => this.#span.startsWith(SPAN_ROLE.userAgent, agent);

  constructor(span: SpanAttributes) {
    this.#span = span;
  }

  /** Reads the span whose attributes were collected last. @param flag its own status */
  read(kind: number, flag: number): void {
    const isFlagged =
      flag === SPAN_STATUS.error ||
      (flag !== SPAN_STATUS.ok && this.#span.has(SPAN_ROLE.errorType));
    const hasCode = this.#span.hasAny(CODES);
    const http = hasCode ? this.#httpCode() : -1;
    const grpc = hasCode ? this.#grpcCode() : -1;
    const code = responseCode(Math.max(0, http), grpc);
    let isError: boolean;
    this.code = code < 600 ? code : 0;
    this.traits = 0;
    if (kind === SPAN_KIND.client) {
      // An error beside a 2xx broke the body off.
      isError = code < 300 ? isFlagged : isFailedCall(code);
      this.traits = clientTraits(isError, code, grpc);
    } else {
      // Python's gRPC server writes OK before the handler runs, and leaves it there when the handler throws.
      isError = isServerError(code) || (isFlagged && (code === 0 || grpc === GRPC_OK));
    }
    if (kind === SPAN_KIND.server) this.traits = this.#serverTraits(code, http);
    else if (this.#span.hasAny(OPERATIONS) && this.#receives()) this.traits |= SPAN_TRAIT.receives;
    if (isError) this.status = SPAN_STATUS.error;
    else this.status = flag === SPAN_STATUS.ok ? flag : SPAN_STATUS.unset;
  }

  /** `HTTP 503` or `gRPC UNAVAILABLE`; empty: no code says that anything went wrong. */
  codeText(): string {
    const [http, grpc] = [this.#httpCode(), this.#grpcCode()];
    if (http >= 300) return `HTTP ${http}`;
    return grpc > GRPC_OK ? `gRPC ${GRPC_STATUS[grpc]}` : '';
  }

  /** -1: none; 0: a proxy's way to say that there was no response. */
  #httpCode(): number {
    const span = this.#span;
    const code = span.code(SPAN_ROLE.httpStatus);
    if (code >= 0) return code;
    const old = span.code(SPAN_ROLE.oldHttpStatus);
    // Anybody may call an attribute `status`; beside `outcome` it is Micrometer's.
    if (old >= 0 || !span.has(SPAN_ROLE.micrometerOutcome)) return old;
    const status = span.code(SPAN_ROLE.micrometerStatus);
    if (status >= 100) return status;
    if (span.startsWith(SPAN_ROLE.micrometerOutcome, 'SERVER_ERROR')) return 500;
    return span.startsWith(SPAN_ROLE.micrometerStatus, 'UNKNOWN') ? 0 : -1;
  }

  #grpcCode(): number {
    const span = this.#span;
    if (!span.has(SPAN_ROLE.rpcStatus)) return -1;
    const code = span.code(SPAN_ROLE.rpcStatus);
    if (code >= 0) return code < GRPC_STATUS.length ? code : -1;
    if (span.startsWith(SPAN_ROLE.rpcStatus, 'OK')) return GRPC_OK;
    return grpcStatusOf(span.text(SPAN_ROLE.rpcStatus));
  }

  #serverTraits(code: number, http: number): number {
    const span = this.#span;
    let traits = 0;
    if (span.has(SPAN_ROLE.userAgent)) {
      const agents = PROBERS[span.firstByte(SPAN_ROLE.userAgent)];
      traits = agents?.some(this.#isAgent) ? SPAN_TRAIT.prober : SPAN_TRAIT.otherAgent;
    }
    const isEventStream =
      span.has(SPAN_ROLE.contentType) && span.text(SPAN_ROLE.contentType).includes('event-stream');
    if (code === SWITCHING_PROTOCOLS || isEventStream) traits |= SPAN_TRAIT.stream;
    // DC is Envoy's flag for a downstream connection that ended.
    if (code === CLIENT_CLOSED || http === 0 || span.startsWith(SPAN_ROLE.envoyFlags, 'DC')) {
      traits |= SPAN_TRAIT.abandoned;
    }
    return traits;
  }

  #receives(): boolean {
    const span = this.#span;
    const operation =
      span.text(SPAN_ROLE.operation) ||
      span.text(SPAN_ROLE.oldOperation) ||
      span.text(SPAN_ROLE.operationName);
    return NO_PROCESSING.has(operation);
  }
}
