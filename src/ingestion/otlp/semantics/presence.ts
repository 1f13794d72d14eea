// SPDX-License-Identifier: Apache-2.0

import { REQUEST_METRICS } from '../../../analysis/requests/definition.ts';
import { COVERAGE_SIGNALS, type CoverageSignal } from '../../../base/domain/telemetry/coverage.ts';
import type { IdentityClaim } from '../../../base/domain/telemetry/identity-claim.ts';
import {
  type Presence,
  SPAN_KIND,
  type SpanRows,
} from '../../../base/domain/telemetry/telemetry.ts';
import type { BatchDraft } from './batch-draft.ts';

/** Quantities of memory or CPU, of a container or of what runs in it, by the beginning of the name. */
const RESOURCE_QUANTITIES =
  /^(?:(?:container|k8s\.pod|process|jvm|dotnet\.process)\.(?:memory|cpu)|v8js\.memory|go\.memory)\./;

const BIT: Readonly<Record<CoverageSignal, number>> = { traces: 1, red: 2, resources: 4, logs: 8 };

/** Says which sender sent what that was taken: one row for each claim that names a pod. */
export const presenceOf = (draft: BatchDraft, spans: SpanRows): readonly Presence[] => {
  const bits = new Map<IdentityClaim, number>();
  const mark = (claim: IdentityClaim, bit: number): void => {
    bits.set(claim, (bits.get(claim) ?? 0) | bit);
  };
  const { columns } = draft;
  if (columns.signal === 'traces') markSpans(spans, mark);
  else if (columns.signal === 'metrics') markMetrics(draft, mark);
  else {
    const { logs } = columns;
    for (let row = 0; row < logs.rows; row += 1)
      mark(draft.source(logs.scope[row]!).claim, BIT.logs);
  }
  return [...bits]
    .filter(([claim]) => namesPod(claim))
    .map(([claim, found]) => ({
      claim,
      signals: COVERAGE_SIGNALS.filter((signal) => (found & BIT[signal]) !== 0),
    }));
};

type Mark = (claim: IdentityClaim, bit: number) => void;

const namesPod = ({ podUid, podName, namespace }: IdentityClaim): boolean =>
  podUid !== undefined || (podName !== undefined && namespace !== undefined);

/** Any span is a trace; one that served somebody tells requests, errors and durations. */
const markSpans = (spans: SpanRows, mark: Mark): void => {
  const found = new Uint8Array(spans.senders.length);
  for (let row = 0; row < spans.rows; row += 1) {
    if (spans.isUsable[row] === 0) continue;
    const kind = spans.kind[row]!;
    const isServing = kind === SPAN_KIND.server || kind === SPAN_KIND.consumer;
    found[spans.sender[row]!]! |= isServing ? BIT.traces | BIT.red : BIT.traces;
  }
  spans.senders.forEach(({ claim }, sender) => {
    if (found[sender] !== 0) mark(claim, found[sender]!);
  });
};

/** A heap from Prometheus must not hide that the memory of its container is missing there. */
const isResourceMetric = ({ quantity, claim }: BatchDraft['metrics'][number]['series']): boolean =>
  RESOURCE_QUANTITIES.test(quantity) &&
  (claim.polled === undefined || !/^(?:jvm|v8js)\./.test(quantity));

const markMetrics = ({ metrics }: BatchDraft, mark: Mark): void => {
  for (const { kind, series } of metrics) {
    // A sender that says that it has no value says nothing about the rest.
    if (kind === 'closed') continue;
    if (REQUEST_METRICS.has(series.quantity)) mark(series.claim, BIT.red);
    else if (isResourceMetric(series)) mark(series.claim, BIT.resources);
  }
};
