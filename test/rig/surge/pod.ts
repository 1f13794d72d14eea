// SPDX-License-Identifier: Apache-2.0

/** What one pod of the program can do: ten requests a second, so that two cores carry twenty pods. */
export const POD = {
  port: 8080,
  workers: 4,
  /** How long a request keeps a worker, on average. */
  serviceMs: 400,
  /** Requests that may wait; more are refused. */
  queue: 30,
  /** CPU time of a request that is served, and of one that is refused. */
  cpuMs: { served: 4, refused: 1 },
} as const;
