// SPDX-License-Identifier: Apache-2.0
/** Counters in Prometheus that are ignored because they do not count requests correctly, and the advice for each case. */

/** The gauge that the poller sends to the analysis in place of the counters of such a scrape target. */
export const IGNORED_METRIC = 'homeostat.counters.ignored';

const ADVICE = {
  SharedPort:
    'they fall and come back while the container has not restarted, as when each scrape reaches another worker process. Use the multiprocess mode of the client library, give each worker a port, or send OTLP',
  ScrapedTwice:
    'one job scrapes the same address twice, with different labels. Find both on the page Targets of Prometheus, and drop one',
  ImpossibleGrowth:
    'they grow by more than 100 million a second. Check what the program adds to them',
} as const;

/** What is wrong with the counters of a target. */
export type CounterFault = keyof typeof ADVICE;

export const isCounterFault = (text = ''): text is CounterFault => Object.hasOwn(ADVICE, text);

/** Reports that one exporter's counters for a workload are ignored. */
export interface IgnoredCounters {
  readonly namespace: string;
  /** As `Deployment/web`. */
  readonly workload: string;
  readonly exporter: string;
  readonly fault: CounterFault;
}

/** Says what is ignored, why, and what to do. */
export const ignoredCountersText = ({ workload, exporter, fault }: IgnoredCounters): string =>
  `the counters of ${workload} in Prometheus (from ${exporter}) are ignored: ${ADVICE[fault]}`;
