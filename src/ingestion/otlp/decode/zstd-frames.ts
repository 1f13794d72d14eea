// SPDX-License-Identifier: Apache-2.0
// Source: RFC 8878, section 3.1.

const MAGIC = 0xfd2f_b528;
/** Without its last four bits, which may have any value. */
const SKIPPABLE_MAGIC = 0x184d_2a5;
const DICTIONARY_ID_BYTES = [0, 1, 2, 4];
const CONTENT_SIZE_BYTES = [0, 2, 4, 8];
const CHECKSUM_BYTES = 4;
const REPEATED_BYTE_BLOCK = 1;

/** Reads only headers. The view throws a RangeError where one is cut off. */
const endOfFrame = (view: DataView, start: number): number => {
  const magic = view.getUint32(start, true);
  if (magic >>> 4 === SKIPPABLE_MAGIC) return start + 8 + view.getUint32(start + 4, true);
  if (magic !== MAGIC) throw new RangeError('no zstd frame begins here');
  const flags = view.getUint8(start + 4);
  const sizeBytes = CONTENT_SIZE_BYTES[flags >> 6]!;
  // A single segment has no window descriptor, and always a content size.
  const windowAndSizeBytes = flags & 0x20 ? Math.max(1, sizeBytes) : 1 + sizeBytes;
  let at = start + 5 + DICTIONARY_ID_BYTES[flags & 3]! + windowAndSizeBytes;
  for (let isLast = false; !isLast;) {
    const header = view.getUint16(at, true) | (view.getUint8(at + 2) << 16);
    isLast = (header & 1) === 1;
    at += 3 + (((header >> 1) & 3) === REPEATED_BYTE_BLOCK ? 1 : header >> 3);
  }
  return flags & 4 ? at + CHECKSUM_BYTES : at;
};

/**
 * Splits a zstd body into its frames. Node's decoder does not count them, and it silently drops junk or the
 * first bytes of a frame at the end.
 * @throws RangeError unless the body consists of 1 to `maxFrames` whole frames
 */
export const splitZstdFrames = (body: Uint8Array, maxFrames: number): readonly Uint8Array[] => {
  const view = new DataView(body.buffer, body.byteOffset, body.byteLength);
  const frames: Uint8Array[] = [];
  let start = 0;
  do {
    const end = endOfFrame(view, start);
    if (end > body.length) throw new RangeError('a zstd frame is cut off');
    if (frames.push(body.subarray(start, end)) > maxFrames) throw new RangeError('too many frames');
    start = end;
  } while (start < body.length);
  return frames;
};
