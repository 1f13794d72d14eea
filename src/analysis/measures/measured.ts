// SPDX-License-Identifier: Apache-2.0
/** The `measured` query: the value of a metric, or a count of logs, for some pods. */

import { type Fact, known, unknown } from '../../base/domain/actions/fact.ts';
import type { AnalysisAnswer, AnalysisQuery } from '../../base/domain/messages/analysis.ts';
import type { Figures } from '../../base/domain/telemetry/measured.ts';
import { isLogCount, LOG_COUNTS } from '../../base/domain/telemetry/metrics.ts';
import type { CoverageStore } from '../coverage/coverage-store.ts';
import { countLogs, measure } from '../metrics/measure.ts';
import type { MetricView } from '../metrics/metric-view.ts';
import type { PodEntities } from '../metrics/pod-entities.ts';

/** The pods of a query. `rest` omits the pod that the query excludes; `null`: it excludes none of them. */
export interface QueriedPods {
  readonly selected: readonly PodEntities[];
  readonly rest: readonly PodEntities[] | null;
}

export const measured = (
  { metric: quantity, attributes, sinceMs: fromMs, untilMs: toMs }: AnalysisQuery<'measured'>,
  { selected, rest }: QueriedPods,
  metrics: MetricView,
  coverage: CoverageStore,
): Omit<AnalysisAnswer<'measured'>, 'kind'> => {
  const window = { fromMs, toMs };
  const valuesOf = (pods: readonly PodEntities[]): Fact<Figures> => {
    if (!isLogCount(quantity)) return measure(metrics, pods, { quantity, attributes }, window);
    // An application may log nothing for hours. While its other telemetry arrives, no logs means a count of zero.
    const { signals } = LOG_COUNTS[quantity];
    const podUids = pods.map(({ podUid }) => podUid);
    const heardMs = coverage.heardTime(podUids, toMs)?.fromMs ?? toMs;
    return coverage.isSending(podUids, signals, toMs)
      ? known(
          countLogs(metrics, pods, { quantity, attributes }, { ...window, heardMs }),
          toMs,
          'telemetry',
        )
      : unknown(`no ${signals.join(' or ')} are received`);
  };
  const all = valuesOf(selected);
  if (rest?.length === 0 && all.kind === 'known') {
    // The only pod is excluded, so everything is zero.
    const none = Object.keys(all.value).map((name) => [name, 0]);
    return { all, others: { ...all, value: Object.fromEntries(none) } };
  }
  return { all, others: rest === null ? null : valuesOf(rest) };
};
