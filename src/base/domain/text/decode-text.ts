// SPDX-License-Identifier: Apache-2.0

/** Encodings by their byte order mark, the first two bytes of a file. `>` in PowerShell 5 writes UTF-16LE. */
const ENCODING_BY_MARK: Readonly<Record<string, string>> = {
  '255 254': 'utf-16le',
  '254 255': 'utf-16be',
};

/** Decodes a user's file as UTF-8, or as UTF-16 if it has a byte order mark. The mark is dropped. */
export const decodeText = (bytes: Uint8Array): string =>
  new TextDecoder(ENCODING_BY_MARK[bytes.subarray(0, 2).join(' ')] ?? 'utf-8').decode(bytes);
