// SPDX-License-Identifier: Apache-2.0
/** What the operator answers to `kubectl homeostat notify --test`. It has no address and no secret. */

/** What one receiver answered. */
export interface SampleResult {
  readonly name: string;
  readonly format: string;
  /** Skipped: it has had a sample a moment ago. */
  readonly result: 'Accepted' | 'Failed' | 'Skipped';
  readonly message: string;
}

/** What one operator reports. */
export interface SampleReport {
  /** What is wrong with the configuration; empty if nothing is. */
  readonly problem: string;
  readonly receivers: readonly SampleResult[];
}
