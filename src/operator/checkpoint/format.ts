// SPDX-License-Identifier: Apache-2.0
/**
 * The bytes of a checkpoint, which are also what a replica sends to a new one:
 *
 *   homeostat-checkpoint 1, a line feed | SHA-256 of the rest | frames
 *
 * A frame is its length in four bytes and its data. The first is the header as JSON; each other is gzip of lines that the
 * analysis has written. The checksum finds damage. It is no protection: RBAC decides who may write.
 */
import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import { z } from 'zod';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

const FORMAT = 1;
const MAGIC = /^homeostat-checkpoint ([1-9]\d{0,5})\n/;
const DIGEST_BYTES = 32;
const LENGTH_BYTES = 4;
/** The analysis forgets a silent workload after as long. Later, another time of day would look like a fault. */
const MAX_AGE_MS = 3_600_000;
/** The clocks of two nodes may differ by this much. */
const MAX_AHEAD_MS = 60_000;
const MAX_PIECE_BYTES = 8 * 2 ** 20;

const headerSchema = z.object({
  installation: z.string(),
  savedMs: z.number().min(0).max(8.64e15),
});

/** Who saved it, and when. */
export type Header = z.output<typeof headerSchema>;

/** A checkpoint that may be used. Its pieces are compressed. */
export interface Checkpoint extends Header {
  readonly pieces: readonly Buffer[];
}

/** Why one is ignored. */
export type Unusable = 'damaged' | 'foreign' | 'stale' | 'newer';

const digestOf = (bytes: Buffer): Buffer => createHash('sha256').update(bytes).digest();

/** Returns the bytes that a piece takes. */
export const framedBytes = (piece: Buffer): number => LENGTH_BYTES + piece.length;

/** Compresses lines, off the calling thread. */
export const compress = (text: string): Promise<Buffer> => promisify(gzip)(text);

/** @throws if it is no gzip, or far larger than a piece */
export const expand = async (piece: Buffer): Promise<string> =>
  (await promisify(gunzip)(piece, { maxOutputLength: MAX_PIECE_BYTES })).toString();

/** Writes a checkpoint. */
export const encode = ({ pieces, ...header }: Checkpoint): Buffer => {
  const frames = [Buffer.from(JSON.stringify(header)), ...pieces].flatMap((data) => {
    const length = Buffer.alloc(LENGTH_BYTES);
    length.writeUInt32BE(data.length);
    return [length, data];
  });
  const body = Buffer.concat(frames);
  return Buffer.concat([Buffer.from(`homeostat-checkpoint ${FORMAT}\n`), digestOf(body), body]);
};

const framesOf = (body: Buffer): readonly Buffer[] | null => {
  const frames: Buffer[] = [];
  for (let at = 0; at < body.length;) {
    const start = at + LENGTH_BYTES;
    at = start + (start > body.length ? 0 : body.readUInt32BE(at));
    if (at === start || at > body.length) return null;
    frames.push(body.subarray(start, at));
  }
  return frames;
};

const headerOf = (frame: Buffer | undefined): Header | null => {
  try {
    return headerSchema.parse(JSON.parse(String(frame)));
  } catch {
    return null;
  }
};

/** Reads a checkpoint; never throws. */
export const decode = (
  bytes: Buffer,
  installation: string,
  nowMs: UnixMs,
): Checkpoint | Unusable => {
  const [line, format] = MAGIC.exec(bytes.toString('latin1', 0, 32)) ?? [];
  if (line === undefined) return 'damaged';
  if (Number(format) > FORMAT) return 'newer';
  const body = bytes.subarray(line.length + DIGEST_BYTES);
  const digest = bytes.subarray(line.length, line.length + DIGEST_BYTES);
  const [first, ...pieces] = (digestOf(body).equals(digest) && framesOf(body)) || [];
  const header = headerOf(first);
  if (header === null) return 'damaged';
  if (header.installation !== installation) return 'foreign';
  const ageMs = nowMs - header.savedMs;
  return ageMs > MAX_AGE_MS || ageMs < -MAX_AHEAD_MS ? 'stale' : { ...header, pieces };
};
