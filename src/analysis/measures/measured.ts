// SPDX-License-Identifier: Apache-2.0
/** Answers what a metric, or a count of logs, says of some pods. */
import type { AnalysisAnswer, AnalysisQuery } from '../../base/domain/analysis.ts';
import { type Fact, known, unknown } from '../../base/domain/fact.ts';
import type { Figures } from '../../base/domain/measured.ts';
import { isLogCount, LOG_COUNTS } from '../../base/domain/metrics.ts';
import type { CoverageBook } from '../coverage/coverage-store.ts';
import { countLogs, measure } from '../metrics/measure.ts';
import type { MetricView } from '../metrics/metric-view.ts';
import type { Speaker } from '../metrics/speakers.ts';

/** Pods that a query is about; and without the one that is left out, `null`: none is. */
export interface Asked {
  readonly speakers: readonly Speaker[];
  readonly rest: readonly Speaker[] | null;
}

/** Measures all pods, and the rest. */
export const measured = (
  { metric: quantity, attributes, sinceMs: fromMs, untilMs: toMs }: AnalysisQuery<'measured'>,
  { speakers, rest }: Asked,
  metrics: MetricView,
  coverage: CoverageBook,
): Omit<AnalysisAnswer<'measured'>, 'kind'> => {
  const window = { fromMs, toMs };
  const figures = (asked: readonly Speaker[]): Fact<Figures> => {
    if (!isLogCount(quantity)) return measure(metrics, asked, { quantity, attributes }, window);
    // Programs say nothing for hours: while anything else comes from them, no log is no log.
    const { signals } = LOG_COUNTS[quantity];
    const podUids = asked.map(({ podUid }) => podUid);
    const heardMs = coverage.heardTime(podUids, toMs)?.fromMs ?? toMs;
    return coverage.isSending(podUids, signals, toMs)
      ? known(
          countLogs(metrics, asked, { quantity, attributes }, { ...window, heardMs }),
          toMs,
          'telemetry',
        )
      : unknown(`no ${signals.join(' or ')} are received`);
  };
  const all = figures(speakers);
  if (rest?.length === 0 && all.kind === 'known') {
    // Without its only pod there is nothing.
    const none = Object.keys(all.value).map((name) => [name, 0]);
    return { all, others: { ...all, value: Object.fromEntries(none) } };
  }
  return { all, others: rest === null ? null : figures(rest) };
};
