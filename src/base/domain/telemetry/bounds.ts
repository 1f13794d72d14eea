// SPDX-License-Identifier: Apache-2.0

/** The range in which a value is known to lie. `high` may be infinite. */
export interface Bounds {
  readonly low: number;
  readonly high: number;
}

/** Formats a range, for example `between 1ms and 20ms`. */
export const boundsText = ({ low, high }: Bounds, write: (value: number) => string): string => {
  if (high === Number.POSITIVE_INFINITY) return low > 0 ? `at least ${write(low)}` : 'unknown';
  return low > 0 ? `between ${write(low)} and ${write(high)}` : `at most ${write(high)}`;
};

/** The percentiles that rules can read. */
export type Percentiles<Each> = Readonly<Record<'p50' | 'p95' | 'p99', Each>>;
