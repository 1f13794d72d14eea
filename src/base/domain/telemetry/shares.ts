// SPDX-License-Identifier: Apache-2.0
/** Namespaces share the bounded tables of the analysis. These are the messages for a namespace that exceeds its share. */

/** The messages have no numbers: those depend on other namespaces, and change all the time. */
const MESSAGES = {
  services:
    'the namespace reports too many services, versions and dependencies, so the service graph and the diagnosis miss further ones: keep ids out of `service.name`, `service.version` and the names of hosts',
  operations:
    'the namespace reports too many operations, so further ones have no baselines and no totals by route: keep ids out of span names',
  peers:
    'the namespace calls too many different hosts, databases and queues, so the service graph and the diagnosis miss further ones: keep ids out of their names, or drop those spans',
  logs: 'the namespace logs too many different lines, so new patterns are not detected: drop verbose logs in the Collector',
  series:
    'the namespace reports too many metric series, so some are dropped: remove attributes with many values, such as paths with ids',
  prometheus:
    'the namespace has too many series in Prometheus, so some of its metrics are not read: drop labels with many values, such as paths with ids',
  buckets:
    'the namespace has too many series in Prometheus, so its histograms are read without buckets, and percentiles are unknown: export fewer buckets or routes',
} as const;

/** `traces` has no message here, because a separate condition reports it. */
export type SharedTable = keyof typeof MESSAGES | 'traces';

/** A namespace has exceeded its share lately. */
export interface ExceededShare {
  readonly namespace: string;
  readonly table: SharedTable;
}

/** Says what is lost, and what to do. */
export const exceededShareTexts = (all: readonly ExceededShare[]): readonly string[] =>
  all.flatMap(({ table }) => (table === 'traces' ? [] : MESSAGES[table]));
