// SPDX-License-Identifier: Apache-2.0
/** What the polling worker and its host do in the operator, in process and on any clock. */
import type { AnalysisEngine } from '../../../src/analysis/engine.ts';
import type { Clock } from '../../../src/base/domain/runtime/clock.ts';
import {
  AFTER_DEPLOY_MS,
  type PrometheusStatus,
  pollsAfterDeploys,
} from '../../../src/base/domain/telemetry/polled.ts';
import type { Ingest } from '../../../src/ingestion/otlp/ingest.ts';
import { readHistory } from '../../../src/ingestion/prometheus/history.ts';
import { ApiFailure, type JsonApi } from '../../../src/ingestion/prometheus/http-api.ts';
import { exportJobOf } from '../../../src/ingestion/prometheus/otlp-form.ts';
import { PrometheusPoller } from '../../../src/ingestion/prometheus/poller.ts';
import { TRUSTED_NAMESPACES } from '../../../src/ingestion/prometheus/settings.ts';
import type { SeriesFilter } from '../../../src/ingestion/prometheus/source.ts';
import type { ChangeLog } from '../../../src/kubernetes/cache/changes/change-log.ts';
import { justDeployed } from '../../../src/kubernetes/cache/changes/just-deployed.ts';

/** The parts of one run of the operator. What is optional has the default of its flag. */
export interface PollingParts extends Partial<SeriesFilter> {
  readonly prometheus: JsonApi;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly ingest: Pick<Ingest, 'accept'>;
  readonly engine: AnalysisEngine;
  /** In the operator: `namespacesToPoll` of its cluster state. */
  readonly namespaces: () => readonly string[];
  readonly intervalMs?: number;
  /** Missing: nothing is ever deployed. */
  readonly changes?: ChangeLog;
}

/** The real poller. A restarted operator needs a new one. */
export interface Polling {
  /** Polls if the interval has passed; to be awaited about once a second. It never sleeps. */
  round(): Promise<void>;
  status(): PrometheusStatus;
}

/** As after `setup` on a cluster with the usual monitoring and ingress. */
export const CONFIRMED_NAMESPACES = [...TRUSTED_NAMESPACES, 'monitoring', 'ingress-nginx'];

const sourceOf = (request: string): string => /"homeostat\.polled".*?\}/.exec(request)?.[0] ?? '';

/** Connects the poller to an engine. */
export const connectPolling = (parts: PollingParts): Polling => {
  const { prometheus, clock, ingest, engine, intervalMs = 15_000 } = parts;
  const { matchLabels = {}, trustedNamespaces = CONFIRMED_NAMESPACES } = parts;
  const filter = { matchLabels, trustedNamespaces };
  const read: string[] = [];
  const poller = new PrometheusPoller(prometheus, filter, async (request) => read.push(request));
  let [dueMs, deploysDueMs] = [clock.wallMs(), 0];
  const poll = async (namespaces: readonly string[], nowMs: number): Promise<void> => {
    parts.changes?.seePolled(await poller.pollSecrets(namespaces, nowMs));
    await poller.poll(namespaces, nowMs);
    const { queues } = engine.query({ kind: 'wanted-queues' });
    if (queues.length > 0)
      engine.query({ kind: 'queue-readings', readings: await poller.pollQueues(queues, nowMs) });
  };
  const round = async (): Promise<void> => {
    const nowMs = clock.wallMs();
    const namespaces = () => [...new Set(parts.namespaces())].sort();
    if (nowMs >= dueMs) {
      [dueMs, deploysDueMs] = [nowMs + intervalMs, nowMs + AFTER_DEPLOY_MS];
      await poll(namespaces(), nowMs);
    } else if (parts.changes && pollsAfterDeploys(intervalMs) && nowMs >= deploysDueMs) {
      deploysDueMs = nowMs + AFTER_DEPLOY_MS;
      const deployed = justDeployed(parts.changes, namespaces(), nowMs);
      parts.changes.seePolled(await poller.pollSecrets(deployed, nowMs));
      await poller.pollRequests(deployed, nowMs);
    }
    // Which source answers first is chance. Here it would depend on the series of a neighbor, so the order is fixed.
    for (const request of read.splice(0).sort((a, b) => sourceOf(a).localeCompare(sourceOf(b))))
      await ingest.accept(exportJobOf(request, clock.wallMs()));
    const { request } = engine.query({ kind: 'wanted-history', nowMs });
    if (request === null) return;
    try {
      const history = await readHistory(prometheus, request, { ...filter, nowMs });
      engine.query({ kind: 'history', workloadUid: request.workload.uid, history, nowMs });
    } catch (error) {
      if (!(error instanceof ApiFailure)) throw error;
    }
  };
  return { round, status: () => poller.status() };
};
