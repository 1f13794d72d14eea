// SPDX-License-Identifier: Apache-2.0
import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream';
import { finished } from 'node:stream/promises';
import { createGunzip, createZstdDecompress } from 'node:zlib';

type Chunks = AsyncIterable<Buffer>;

/** How a frame of zstd begins, in hexadecimal. */
export const ZSTD = '28b52ffd';

/** Reads the first four bytes, in hexadecimal, and leaves them in the stream. */
export const peek = async (chunks: Chunks): Promise<readonly [head: string, all: Chunks]> => {
  const rest = chunks[Symbol.asyncIterator]();
  const first: Buffer = (await rest.next()).value ?? Buffer.alloc(0);
  async function* all(): Chunks {
    yield first;
    yield* { [Symbol.asyncIterator]: () => rest };
  }
  return [first.toString('hex', 0, 4), all()];
};

async function* asUtf8(chunks: Chunks, encoding: string): Chunks {
  const decoder = new TextDecoder(encoding);
  for await (const chunk of chunks) yield Buffer.from(decoder.decode(chunk, { stream: true }));
}

/** A file that was appended to has many frames. Where Node's decoder stops without a word, a new one goes on or fails. */
async function* unzstd(chunks: Chunks): Chunks {
  const plain: Buffer[] = [];
  const begin = () => createZstdDecompress().on('data', (piece) => plain.push(piece));
  let decoder = begin();
  for await (let rest of chunks) {
    while (rest.length > 0) {
      const before = decoder.bytesWritten;
      await new Promise((resolve, reject) => {
        decoder.removeAllListeners('error').on('error', reject).write(rest, resolve);
      });
      rest = rest.subarray(decoder.bytesWritten - before);
      if (rest.length > 0) {
        await finished(decoder.end());
        decoder = begin();
      }
      yield* plain.splice(0);
    }
  }
  await finished(decoder.end());
  yield* plain;
}

/** An error reaches whoever reads the last stream. */
const leftToReader = (): void => undefined;

const WRAPPINGS: Readonly<Record<string, (chunks: Chunks) => Chunks>> = {
  '1f8b': (chunks) => pipeline(chunks, createGunzip(), leftToReader),
  [ZSTD]: unzstd,
  efbbbf: (chunks) => asUtf8(chunks, 'utf-8'),
  fffe: (chunks) => asUtf8(chunks, 'utf-16le'),
  feff: (chunks) => asUtf8(chunks, 'utf-16be'),
};

/** Reads a file without its gzip, zstd, UTF-16 or byte order mark. The content tells which, not the name. */
export async function* unpack(file: string | Chunks): Chunks {
  let chunks: Chunks = typeof file === 'string' ? createReadStream(file) : file;
  for (const [mark, unwrap] of Object.entries(WRAPPINGS)) {
    const [head, all] = await peek(chunks);
    chunks = head.startsWith(mark) ? unwrap(all) : all;
  }
  yield* chunks;
}
