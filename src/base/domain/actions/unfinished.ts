// SPDX-License-Identifier: Apache-2.0
/** Work that Homeostat began and does not finish. */
export interface Unfinished {
  readonly problem: string;
  /** What finishes it, in order. */
  readonly commands: readonly string[];
}

/** Puts both into one line for a log, an Event or a status. */
export const unfinishedText = ({ problem, commands }: Unfinished): string =>
  `${problem}. Run: ${commands.join('; ')}`;
