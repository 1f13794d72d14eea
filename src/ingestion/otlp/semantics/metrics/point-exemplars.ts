// SPDX-License-Identifier: Apache-2.0
import type { Exemplar } from '../../../../base/domain/metrics.ts';
import type { Columns } from '../../decode/columns.ts';
import { NUMBER } from '../../decode/metric-columns.ts';
import { nanoToMs } from '../batch-draft.ts';
import { convert } from './units.ts';

/** Exemplars kept of one point: those of the largest values, which are what one looks for. */
export const MAX_EXEMPLARS = 4;
/** Looked at per point; a sender that writes more is not read further. */
const MAX_READ = 64;

const hex = (words: Uint32Array, row: number, size: number): string => {
  let text = '';
  for (let word = row * size; word < (row + 1) * size; word += 1) {
    text += words[word]!.toString(16).padStart(8, '0');
  }
  return text;
};

const isZero = (words: Uint32Array, row: number, size: number): boolean => {
  for (let word = row * size; word < (row + 1) * size; word += 1) {
    if (words[word] !== 0) return false;
  }
  return true;
};

const numberAt = (columns: Columns, row: number): number => {
  const { exemplars } = columns;
  return exemplars.valueKind[row] === NUMBER.double
    ? exemplars.value[row]!
    : (exemplars.intHi[row]! | 0) * 4_294_967_296 + exemplars.intLo[row]!;
};

/** Writes the trace id of a row, 32 hexadecimal digits. */
export const traceIdText = (words: Uint32Array, row: number): string => hex(words, row, 4);
/** Writes the span id of a row, 16 hexadecimal digits. */
export const spanIdText = (words: Uint32Array, row: number): string => hex(words, row, 2);

/** Reads the exemplars of a point that name a span; `undefined` when there is none. */
export const readExemplars = (
  columns: Columns,
  point: number,
  factor: number,
): readonly Exemplar[] | undefined => {
  const { points, exemplars } = columns;
  const count = Math.min(points.exemplarCount[point]!, MAX_READ);
  if (count === 0) return undefined;
  const found: Exemplar[] = [];
  const first = points.firstExemplar[point]!;
  for (let row = first; row < first + count; row += 1) {
    if (exemplars.traceIdLength[row] !== 16 || exemplars.spanIdLength[row] !== 8) continue;
    if (isZero(exemplars.traceId, row, 4) || isZero(exemplars.spanId, row, 2)) continue;
    const value = convert(numberAt(columns, row), factor);
    if (!Number.isFinite(value)) continue;
    found.push({
      timeMs: nanoToMs(exemplars.timeLo[row]!, exemplars.timeHi[row]!),
      value,
      traceId: traceIdText(exemplars.traceId, row),
      spanId: spanIdText(exemplars.spanId, row),
    });
  }
  if (found.length === 0) return undefined;
  return found.sort((left, right) => right.value - left.value).slice(0, MAX_EXEMPLARS);
};
