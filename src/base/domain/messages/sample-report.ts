// SPDX-License-Identifier: Apache-2.0
/** The operator's response to `kubectl homeostat notify --test`. It contains no address and no secret. */

/** The result of sending the test notification to one receiver. */
export interface SampleResult {
  readonly name: string;
  readonly format: string;
  /** `Skipped`: the receiver got a test notification a moment ago. */
  readonly result: 'Accepted' | 'Failed' | 'Skipped';
  readonly message: string;
}

/** What one operator reports. */
export interface SampleReport {
  /** What is wrong with the configuration; empty if nothing is. */
  readonly problem: string;
  readonly receivers: readonly SampleResult[];
}
