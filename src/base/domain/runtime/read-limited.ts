// SPDX-License-Identifier: Apache-2.0

/** Reads a body whole. Returns `null`, and ends the stream, as soon as it is longer than the limit. */
export const readLimited = async (body: AsyncIterable<Uint8Array> | null, maxBytes: number) => {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body ?? []) {
    bytes += chunk.length;
    if (bytes > maxBytes) return null;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
};
