// SPDX-License-Identifier: Apache-2.0
/**
 * A file of the Collector's file exporter, request by request. It writes lines of JSON; with `format: proto` or
 * `compression: zstd`, each request behind its length.
 */
import { peek, unpack, ZSTD } from './unpack.ts';

/** Most that one request may have, packed or not. */
export const MAX_REQUEST_BYTES = 64 * 2 ** 20;
const LENGTH_BYTES = 4;
const [NEWLINE, BRACE] = [0x0a, 0x7b];

/** One request as it stands in the file. */
export interface Stored {
  readonly bytes: Buffer;
  readonly encoding: 'zstd' | '';
}

const checkSize = (bytes: number): void => {
  if (bytes > MAX_REQUEST_BYTES) throw new RangeError('a request is larger than 64 MiB');
};

/** A request begins with a brace at the start of a line, so those that `jq` has indented are read too. */
async function* texts(chunks: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  let parts: Buffer[] = [];
  for await (const chunk of chunks) {
    const starts = parts.at(-1)?.at(-1) === NEWLINE && chunk[0] === BRACE ? [0] : [];
    for (let at = chunk.indexOf('\n{'); at >= 0; at = chunk.indexOf('\n{', at + 1)) {
      starts.push(at + 1);
    }
    for (const [index, start] of starts.entries()) {
      yield Buffer.concat([...parts, chunk.subarray(starts[index - 1], start)]);
      parts = [];
    }
    parts.push(chunk.subarray(starts.at(-1)));
    checkSize(parts.reduce((sum, { length }) => sum + length, 0));
  }
  yield Buffer.concat(parts);
}

async function* frames(chunks: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  let parts: Buffer[] = [];
  let missing = LENGTH_BYTES;
  for await (const chunk of chunks) {
    parts.push(chunk);
    missing -= chunk.length;
    if (missing > 0) continue;
    let rest = Buffer.concat(parts);
    while (missing <= 0) {
      const end = LENGTH_BYTES + (rest.length < LENGTH_BYTES ? 0 : rest.readUInt32BE());
      checkSize(end);
      missing = end - rest.length;
      if (missing > 0) break;
      yield rest.subarray(LENGTH_BYTES, end);
      rest = rest.subarray(end);
    }
    parts = [rest];
  }
  if (parts.some(({ length }) => length > 0))
    throw new RangeError('it ends in the middle of a request');
}

/** Holds one request at a time. @throws where the file cannot be read any further */
export async function* storedRequests(path: string): AsyncGenerator<Stored> {
  const [head, chunks] = await peek(unpack(path));
  // No text begins with so small a number.
  const split = Number.parseInt(head, 16) <= MAX_REQUEST_BYTES ? frames : texts;
  for await (const bytes of split(chunks)) {
    if (bytes.every((byte) => byte <= 0x20)) continue;
    yield { bytes, encoding: bytes.toString('hex', 0, 4) === ZSTD ? 'zstd' : '' };
  }
}
