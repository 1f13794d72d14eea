// SPDX-License-Identifier: Apache-2.0

/** Encodings that a file names by its first two bytes; `>` of PowerShell 5 writes the first. */
const MARKED: Readonly<Record<string, string>> = { '255 254': 'utf-16le', '254 255': 'utf-16be' };

/** Reads the text of a file that a person wrote: UTF-8, or UTF-16 that says so. The mark is no part of it. */
export const decodeText = (bytes: Uint8Array): string =>
  new TextDecoder(MARKED[bytes.subarray(0, 2).join(' ')] ?? 'utf-8').decode(bytes);
