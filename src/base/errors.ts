// SPDX-License-Identifier: Apache-2.0

/** What one error code means to a user, a work queue, a shell and an HTTP client. */
export interface ErrorRow {
  /** Constant text; values go into `details`. */
  readonly message: string;
  /** True: the same call may succeed later without anybody changing anything. */
  readonly retryable: boolean;
  readonly exitCode: number;
  readonly httpStatus: number;
}

/** Lists every error code of Homeostat; sorted, one line each. */
export const ERRORS = {
  // biome-ignore format: one row, one line
  HOMEO_CONFIG_INVALID: { message: 'the configuration is not valid', retryable: false, exitCode: 2, httpStatus: 500 },
  // biome-ignore format: one row, one line
  HOMEO_KUBE_ALREADY_STARTED: { message: 'already started', retryable: false, exitCode: 70, httpStatus: 500 },
  // biome-ignore format: one row, one line
  HOMEO_KUBE_BAD_NAME: { message: 'not a valid Kubernetes object name', retryable: false, exitCode: 65, httpStatus: 400 },
  // biome-ignore format: one row, one line
  HOMEO_KUBE_CONFIG: { message: 'no usable kubeconfig or in-cluster configuration', retryable: false, exitCode: 78, httpStatus: 500 },
  // biome-ignore format: one row, one line
  HOMEO_KUBE_DEADLINE: { message: 'reconcile did not finish within its deadline', retryable: true, exitCode: 75, httpStatus: 504 },
  // biome-ignore format: one row, one line
  HOMEO_KUBE_FENCED: { message: 'the lease was not renewed recently enough to write', retryable: true, exitCode: 75, httpStatus: 503 },
  // biome-ignore format: one row, one line
  HOMEO_KUBE_LEASE_ORPHAN: { message: 'the Lease and the Deployment that would own it were both deleted: there is no leader until both are applied again', retryable: true, exitCode: 75, httpStatus: 503 },
  // biome-ignore format: one row, one line
  HOMEO_KUBE_LEASE_TIMES: { message: 'the leader election durations are inconsistent', retryable: false, exitCode: 78, httpStatus: 500 },
  // biome-ignore format: one row, one line
  HOMEO_KUBE_STOPPED: { message: 'stopped before it was done', retryable: false, exitCode: 75, httpStatus: 503 },
} as const satisfies Readonly<Record<string, ErrorRow>>;

/** Names one row of the error table. */
export type ErrorCode = keyof typeof ERRORS;

/** Carries a code of the table; the message is the table's, the values are in `details`. */
export class HomeostatError extends Error {
  readonly code: ErrorCode;
  readonly details: Readonly<Record<string, unknown>>;

  constructor(
    code: ErrorCode,
    options: { cause?: unknown; details?: Readonly<Record<string, unknown>> } = {},
  ) {
    super(ERRORS[code].message, options.cause === undefined ? {} : { cause: options.cause });
    this.name = 'HomeostatError';
    this.code = code;
    this.details = options.details ?? {};
  }

  /** The row of the table for this code. */
  get row(): ErrorRow {
    return ERRORS[this.code];
  }
}
