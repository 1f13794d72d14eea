// SPDX-License-Identifier: Apache-2.0
/** Quotes a text for a shell. A user name comes from the identity provider, and may contain anything. */
export const shellQuoted = (text: string): string =>
  /^[\w@:.-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
