// SPDX-License-Identifier: Apache-2.0
/** What a user should do next. An Incident stores it in `status.diagnosis.nextStep`. */
export interface Advice {
  /** The service that the advice is about. */
  readonly subject?: string | undefined;
  /** What to check before following `text`. */
  readonly first?: string | undefined;
  /** What to do. */
  readonly text: string;
  readonly command?: string | undefined;
  /** `ReviewFirst`: `first` is about a suspect change. `NotAlone`: an undo would break another workload. */
  readonly type?: string | undefined;
}
