// SPDX-License-Identifier: Apache-2.0
/** Work that Homeostat has begun but will not finish, so that a user has to. */
export interface Unfinished {
  readonly problem: string;
  /** The commands that finish the work, in order. */
  readonly commands: readonly string[];
}

/** Formats the problem and the commands as one line for a log, an Event or a status. */
export const unfinishedText = ({ problem, commands }: Unfinished): string =>
  `${problem}. Run: ${commands.join('; ')}`;
