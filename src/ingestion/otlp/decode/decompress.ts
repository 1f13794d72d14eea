// SPDX-License-Identifier: Apache-2.0
import { gunzipSync, zstdDecompressSync } from 'node:zlib';
import { splitZstdFrames } from './zstd-frames.ts';

/** What became of a body. */
export type Decompressed =
  | {
      readonly kind: 'bytes';
      readonly bytes: Uint8Array;
      /** What {@link bytes} are the only user of, so that it can be given back when they are not needed. */
      readonly owned?: ArrayBuffer;
    }
  | { readonly kind: 'invalid'; readonly message: string }
  | { readonly kind: 'tooLarge' }
  | { readonly kind: 'unsupported' };

/** The content codings that are taken, as `grpc-accept-encoding` lists them. */
export const ACCEPTED_ENCODINGS = ['identity', 'gzip', 'zstd'] as const;

/** Tells whether a content coding is taken; the empty one is identity. */
export const isAcceptedEncoding = (encoding: string): boolean =>
  encoding === '' || (ACCEPTED_ENCODINGS as readonly string[]).includes(encoding);

/** A body of minimal frames costs time for each. */
const MAX_ZSTD_FRAMES = 4_096;

/** Output is made in pieces of at least this size: twice what Node takes from a pool. */
const MIN_PIECE = 65_536;
/** Pieces for a coding that does not say how much will come out. */
const MAX_GUESS = 4 * 2 ** 20;
const USUAL_RATIO = 10;
/** Deflate makes at most this many bytes out of one. */
const MAX_DEFLATE_RATIO = 1_032;

/**
 * Undoes a content coding, synchronously and with all output counted against the limit before it is
 * allocated.
 */
export const decompress = (
  body: Uint8Array,
  encoding: string,
  limitBytes: number,
): Decompressed => {
  if (!isAcceptedEncoding(encoding)) return { kind: 'unsupported' };
  if (body.length > limitBytes) return { kind: 'tooLarge' };
  if (encoding === 'gzip') {
    const options = { maxOutputLength: limitBytes, chunkSize: gzipPiece(body, limitBytes) };
    return attempt('gzip', () => gunzipSync(body, options));
  }
  if (encoding === 'zstd') return attempt('zstd', () => unzstd(body, limitBytes));
  return { kind: 'bytes', bytes: body };
};

/**
 * Gives the size of the piece that holds all that comes out if the last four bytes tell the truth: one
 * allocation then, and nothing to join. A lie costs no more than a body that is what it says.
 */
const gzipPiece = (body: Uint8Array, limitBytes: number): number => {
  if (body.length < 18) return MIN_PIECE;
  const end = body.byteOffset + body.byteLength;
  const told = new DataView(body.buffer, end - 4, 4).getUint32(0, true);
  const possible = Math.min(told, limitBytes, body.length * MAX_DEFLATE_RATIO);
  // A little more, or a full piece would be followed by an empty one.
  return Math.max(MIN_PIECE, possible + 64);
};

const attempt = (encoding: string, work: () => Uint8Array): Decompressed => {
  try {
    const bytes = work();
    const { buffer, byteOffset } = bytes;
    const isOwn =
      byteOffset === 0 && buffer.byteLength >= MIN_PIECE && buffer instanceof ArrayBuffer;
    return isOwn ? { kind: 'bytes', bytes, owned: buffer } : { kind: 'bytes', bytes };
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code;
    if (code === 'ERR_BUFFER_TOO_LARGE') return { kind: 'tooLarge' };
    return { kind: 'invalid', message: `the body is not ${encoding}` };
  }
};

const unzstd = (body: Uint8Array, limitBytes: number): Uint8Array => {
  let total = 0;
  const frames = splitZstdFrames(body, MAX_ZSTD_FRAMES).map((frame, index) => {
    const plain = zstdDecompressSync(frame, {
      // Zero is not allowed: the last frame may be empty when the limit is reached exactly.
      maxOutputLength: Math.max(1, limitBytes - total),
      // Only the first frame is taken to be all: a body of many gets small pieces.
      ...(index === 0 && {
        chunkSize: Math.max(MIN_PIECE, Math.min(limitBytes, MAX_GUESS, body.length * USUAL_RATIO)),
      }),
    });
    total += plain.length;
    if (total > limitBytes) throw tooLarge();
    return plain;
  });
  return frames.length === 1 ? frames[0]! : joined(frames, total);
};

/** Not by `Buffer.concat`: its result may begin a pool of Node's, which others read and we would give back. */
const joined = (frames: readonly Uint8Array[], total: number): Uint8Array => {
  const all = new Uint8Array(total);
  let end = 0;
  for (const frame of frames) {
    all.set(frame, end);
    end += frame.length;
  }
  return all;
};

const tooLarge = (): Error =>
  Object.assign(new RangeError('beyond the limit'), { code: 'ERR_BUFFER_TOO_LARGE' });
