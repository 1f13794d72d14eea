// SPDX-License-Identifier: Apache-2.0

/** What the shell hears, the same for every subcommand. */
export const EXIT = {
  /** Done, and nothing is wrong. */
  fine: 0,
  /** Something was found: a violation, a missing right, a workload that is not there. */
  finding: 1,
  /** The command itself is wrong. */
  usage: 2,
  /** The cluster could not be asked. */
  unreachable: 3,
  /** A search ended without a verdict, which is not a pass. */
  inconclusive: 4,
  /** `gate` has no verdict, for another reason than too little traffic. */
  undecided: 5,
} as const;

/** One of {@link EXIT}. */
export type ExitCode = (typeof EXIT)[keyof typeof EXIT];

/** Ends a subcommand with a sentence for people instead of an answer. */
export class Failure extends Error {
  readonly code: ExitCode;

  constructor(code: ExitCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? {} : { cause });
    this.name = 'Failure';
    this.code = code;
  }
}

/** A failure that asks the user to choose another namespace. An MCP tool has an argument for that in place of `-n`. */
export class NamespaceFailure extends Failure {
  /** Words the message, given what the option that chooses a namespace is called. */
  readonly messageWith: (option: string) => string;

  constructor(code: ExitCode, messageWith: (option: string) => string) {
    super(code, messageWith('-n'));
    this.messageWith = messageWith;
  }
}
