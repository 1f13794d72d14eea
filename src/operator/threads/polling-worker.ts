// SPDX-License-Identifier: Apache-2.0
/**
 * Entry of the thread that polls Prometheus and Alertmanager. Their responses are large, and neither the Lease nor OTLP
 * may wait for them.
 */

import { parentPort, workerData } from 'node:worker_threads';
import {
  type HistoryRequest,
  type ProposedMetric,
  problemOf,
  type StoreBuild,
} from '../../base/domain/telemetry/polled.ts';
import { systemClock } from '../../base/instrumentation/system-clock.ts';
import { AnalysisLink } from '../../ingestion/otlp/server/analysis-link.ts';
import {
  readAlerts,
  untrustedAlertOrigins,
  withPendingAlerts,
} from '../../ingestion/prometheus/alerts.ts';
import { readBuild } from '../../ingestion/prometheus/build-info.ts';
import { readHistory } from '../../ingestion/prometheus/history.ts';
import { ApiFailure, HttpApi } from '../../ingestion/prometheus/http-api.ts';
import { exportJobOf } from '../../ingestion/prometheus/otlp-form.ts';
import { PrometheusPoller } from '../../ingestion/prometheus/poller.ts';
import { readProposals } from '../../ingestion/prometheus/proposals.ts';
import { SurgePoller } from '../../ingestion/prometheus/surge-poller.ts';
import type { PollingCommand, PollingReport, PollingWorkerData } from './polling-messages.ts';

const HISTORY_TIMEOUT_MS = 60_000;
const BUILD_INTERVAL_MS = 300_000;
const PROPOSAL_INTERVAL_MS = 900_000;

const port = parentPort;
if (port === null) throw new Error('must run as a worker thread');
const { intervalMs, surgeIntervalMs, prometheus, alertmanager } = workerData as PollingWorkerData;
const report = (message: PollingReport): void => port.postMessage(message);
const link = new AnalysisLink();
let namespaces: readonly string[] = [];

// A request that the analysis does not take is dropped: its time is then unknown, as if nothing had been scraped.
const poller =
  prometheus &&
  new PrometheusPoller(new HttpApi(prometheus), prometheus, (request) =>
    link.forward(exportJobOf(request, systemClock.wallMs())),
  );

const surge =
  prometheus && surgeIntervalMs > 0
    ? new SurgePoller(new HttpApi(prometheus), prometheus, surgeIntervalMs)
    : null;

// With connections of its own, so that the present never waits for the past.
const archive = prometheus && new HttpApi(prometheus, HISTORY_TIMEOUT_MS);

const store: { build: StoreBuild | null; dueMs: number } = { build: null, dueMs: 0 };

/** No poll waits for this. */
const refreshBuild = async (): Promise<void> => {
  if (!archive || systemClock.monoMs() < store.dueMs) return;
  store.dueMs = systemClock.monoMs() + BUILD_INTERVAL_MS;
  store.build = await readBuild(archive);
};

const proposals = { found: [] as readonly ProposedMetric[], dueMs: 0 };

const refreshProposals = async (): Promise<void> => {
  if (!archive || !prometheus || namespaces.length === 0 || systemClock.monoMs() < proposals.dueMs)
    return;
  proposals.dueMs = systemClock.monoMs() + PROPOSAL_INTERVAL_MS;
  proposals.found = await readProposals(archive, namespaces, prometheus, systemClock.wallMs());
};

const pollSecrets = async (of: readonly string[]): Promise<void> => {
  const changes = (await poller?.pollSecrets(of, systemClock.wallMs())) ?? [];
  if (changes.length > 0) report({ kind: 'changes', changes });
};

const pollAfterDeploy = (deployed: readonly string[]): void => {
  void poller?.pollRequests(deployed, systemClock.wallMs());
  void pollSecrets(deployed);
};

const pollMetrics = async (from: PrometheusPoller): Promise<void> => {
  void refreshBuild();
  void pollSecrets(namespaces);
  await from.poll(namespaces, systemClock.wallMs());
  const [{ build }, status] = [store, from.status()];
  if (problemOf(status) === null) void refreshProposals();
  const proposed = proposals.found.length > 0 && { proposed: proposals.found };
  const more = { ...proposed, ...(build && { build }), ...(surge && { surge: surge.status() }) };
  report({ kind: 'status', status: { prometheus: { ...status, ...more } } });
};

const ofPending = prometheus && alertmanager && new HttpApi(prometheus);

const pollAlerts = async (api: HttpApi): Promise<void> => {
  const { matchLabels = {}, trustedNamespaces = [] } = alertmanager ?? {};
  try {
    const active = await readAlerts(api, namespaces, matchLabels, trustedNamespaces);
    const mayLackAlerts = poller !== null && problemOf(poller.status()) !== null;
    const byNamespace =
      ofPending && prometheus && !mayLackAlerts
        ? await withPendingAlerts(active, ofPending, prometheus)
        : active;
    report({ kind: 'alerts', reading: { byNamespace, intervalMs, mayLackAlerts } });
    const origins = await untrustedAlertOrigins(api, namespaces, {
      matchLabels,
      trustedNamespaces,
    });
    const untrusted = origins.length > 0 && { untrusted: origins };
    report({
      kind: 'status',
      status: { alertmanager: { isRead: true, problem: null, ...untrusted } },
    });
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error;
    report({ kind: 'status', status: { alertmanager: { isRead: false, problem: error.message } } });
  }
};

const sendHistory = async (api: HttpApi, request: HistoryRequest): Promise<void> => {
  const { namespace, name, uid } = request.workload;
  const { matchLabels = {}, trustedNamespaces = [] } = prometheus ?? {};
  try {
    const history = await readHistory(api, request, {
      matchLabels,
      trustedNamespaces,
      nowMs: systemClock.wallMs(),
    });
    report({ kind: 'history', workloadUid: uid, history });
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error;
    report({ kind: 'no-history', workload: `${namespace}/${name}`, error: error.message });
  }
};

port.on('message', (command: PollingCommand) => {
  if (command.kind === 'analysis') link.attach(command.port);
  else if (command.kind === 'namespaces') namespaces = command.namespaces;
  else if (command.kind === 'deployed') pollAfterDeploy(command.namespaces);
  else if (command.kind === 'backends') surge?.want(command.backends);
  else if (command.kind === 'queues')
    void poller
      ?.pollQueues(command.queues, systemClock.wallMs())
      .then((readings) => report({ kind: 'queue-readings', readings }));
  else if (archive !== null) void sendHistory(archive, command.request);
});
if (poller !== null) {
  void pollMetrics(poller);
  setInterval(() => void pollMetrics(poller), intervalMs);
}
if (surge !== null)
  setInterval(
    () =>
      void surge.poll(systemClock.wallMs(), (counts) => report({ kind: 'backend-counts', counts })),
    surgeIntervalMs,
  );
for (const api = alertmanager && new HttpApi(alertmanager); api !== null;) {
  await Promise.all([pollAlerts(api), systemClock.sleep(intervalMs)]);
}
