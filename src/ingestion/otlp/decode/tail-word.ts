// SPDX-License-Identifier: Apache-2.0

/** Gives the last four bytes of a text as one word; of a shorter one all its bytes. */
export const tailWord = (view: DataView, offset: number, length: number): number => {
  if (length >= 4) return view.getInt32(offset + length - 4, true);
  if (length === 0) return 0;
  const middle = view.getUint8(offset + (length >>> 1)) << 8;
  return view.getUint8(offset) | middle | (view.getUint8(offset + length - 1) << 16);
};
