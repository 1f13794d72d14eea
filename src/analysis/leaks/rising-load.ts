// SPDX-License-Identifier: Apache-2.0
/**
 * Compares memory and load over long stretches. The models of `load.ts` compare them point by point, which fails when a
 * stalled container serves its requests in bunches, or an allocator takes memory in large steps: the load then seems to
 * explain little, and the rest of its rise is put down to time.
 */
import { at, tabulate } from '../../theory/series/element.ts';
import { fitLine } from '../../theory/series/least-squares.ts';
import { median } from '../../theory/series/quantile.ts';
import type { Floor } from './floor.ts';

const STRETCHES = 4;
/** A smaller rise of the load, as a factor, may be chance. */
const MIN_RISE = 1.3;
/** Fraction of the baseline's rise by which a stretch may differ from what its load predicts. */
const TOLERANCE = 0.2;

const stretches = (values: Float64Array): Float64Array => {
  const startOf = (k: number): number => Math.round((k * values.length) / STRETCHES);
  return tabulate(STRETCHES, (k) => median(values.slice(startOf(k), startOf(k + 1))));
};

/** Returns whether the baseline rose when the request rate did, and by no greater factor. */
export const risesWithLoad = ({ y, requests }: Floor): boolean => {
  if (requests === null) return false;
  const [load, bytes] = [stretches(requests.lately), stretches(y)];
  const [first, last] = [at(bytes, 0), at(bytes, STRETCHES - 1)];
  if (!(at(load, STRETCHES - 1) > Math.max(MIN_RISE, last / first) * at(load, 0))) return false;
  const { slope, intercept } = fitLine(load, bytes);
  return bytes.every(
    (each, k) => Math.abs(each - intercept - slope * at(load, k)) < TOLERANCE * (last - first),
  );
};
