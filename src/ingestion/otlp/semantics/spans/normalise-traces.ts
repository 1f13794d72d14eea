// SPDX-License-Identifier: Apache-2.0

import { SPAN_KIND } from '../../../../base/domain/telemetry/telemetry.ts';
import type { BatchDraft } from '../batch-draft.ts';
import type { NormaliserCounters } from '../normaliser-counters.ts';
import type { Rejection } from '../rejections.ts';
import type { SpanBatch } from './span-batch.ts';

/** What spans are normalised with. */
export interface SpanContext {
  readonly draft: BatchDraft;
  readonly counters: NormaliserCounters;
  /** Gets the spans that pass, in canonical form. */
  readonly spans: SpanBatch;
}

/** Normalises spans: each is checked by the rules of OTLP. */
export const normaliseSpans = (context: SpanContext): void => {
  const { draft, counters, spans: canonical } = context;
  const { spans } = draft.columns;
  const unusableWeights = canonical.unusableWeights;
  canonical.begin(draft.columns);
  for (let row = 0; row < spans.rows; row += 1) {
    const refused = refusedSpan(draft, row);
    if (refused !== undefined) {
      draft.tally.add(refused);
      continue;
    }
    canonical.take(draft, row);
    if (spans.kind[row] === SPAN_KIND.server) counters.requestIncrements += 1;
  }
  counters.unusableWeights += canonical.unusableWeights - unusableWeights;
};

const refusedSpan = (draft: BatchDraft, row: number): Rejection | undefined => {
  const { spans } = draft.columns;
  if (spans.traceIdLength[row] !== 16 || isZero(spans.traceId, row, 4)) return 'badTraceId';
  if (spans.spanIdLength[row] !== 8 || isZero(spans.spanId, row, 2)) return 'badSpanId';
  if (spans.parentIdLength[row] !== 8 && spans.parentIdLength[row] !== 0) return 'badParentId';
  return draft.refusedTime(spans.endLo[row]!, spans.endHi[row]!);
};

export const isZero = (words: Uint32Array, row: number, size: number): boolean => {
  for (let word = row * size; word < (row + 1) * size; word += 1) {
    if (words[word] !== 0) return false;
  }
  return true;
};
