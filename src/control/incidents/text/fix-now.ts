// SPDX-License-Identifier: Apache-2.0
/**
 * While a rollback waits, the Incident's message ends with how to make it by hand. The status has no field for that
 * command. The writer and the reader share these words, so they can be changed here without breaking either.
 */

export const FIX_NOW = { rollBack: 'To roll back now', abort: 'To abort now' } as const;

const FINAL_COMMAND = new RegExp(
  `^(.*(?:${Object.values(FIX_NOW).join('|')})[^\`]*) \`((?:kubectl|helm) [^\`]+)\`\\.?$`,
);

/** Separates the command from the rest of such a message. Any other message is returned whole. */
export const splitFixNow = (message: string): { text: string; command: string | undefined } => {
  const [, text = message, command] = FINAL_COMMAND.exec(message) ?? [];
  return { text, command };
};
