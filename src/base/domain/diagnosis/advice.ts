// SPDX-License-Identifier: Apache-2.0
/** What a user should do, in parts. See `status.diagnosis.nextStep`. */
export interface Advice {
  readonly subject?: string | undefined;
  readonly first?: string | undefined;
  readonly text: string;
  readonly command?: string | undefined;
  readonly type?: string | undefined;
}
