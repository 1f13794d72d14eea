// SPDX-License-Identifier: Apache-2.0
/** Checks that the counters of a proxy come soon enough for the workloads with `surge`, and says what that costs. */
import type { ReplicaHold } from '../../api/replica-hold.ts';
import type { PollingStatus, PrometheusStatus } from '../../base/domain/telemetry/polled.ts';
import {
  NEEDED_SCRAPE_SECONDS,
  type PolledProxy,
  SLOWEST_SCRAPE_SECONDS,
  type SurgePollingStatus,
} from '../../base/domain/telemetry/proxy-counters.ts';
import { isKnownProxy } from '../../base/domain/telemetry/proxy-exporters.ts';
import { parseReplicaHold } from '../../kubernetes/objects/parse-kinds.ts';
import { KINDS } from '../kinds.ts';
import { askEachShard } from '../operator-pages.ts';
import { operatorState } from '../operator-state.ts';
import type { Check, Finding } from './check.ts';

const VALUE = 'the chart value prometheus.surgeInterval';
const NEEDED = `${NEEDED_SCRAPE_SECONDS}s`;
const HOURS_A_MONTH = 30 * 24;

const warning = (says: string): Finding => ({ state: 'warning', says });

const proxyFinding = (proxy: PolledProxy, pollSeconds: number): Finding => {
  const { exporter, namespace, hasDurations, scrapeSeconds, problem } = proxy;
  const subject = `the counters of ${exporter} for namespace ${namespace}`;
  if (!hasDurations)
    return warning(`${subject} have no durations, so they show \`surge\` no queue: send spans`);
  if (problem !== null) return warning(`${subject} cannot be polled for \`surge\`: ${problem}`);
  if (scrapeSeconds === null)
    return { state: 'unknown', says: `the scrape interval of ${subject} is not measured yet` };
  const scraped = `${subject} are scraped every ${scrapeSeconds}s`;
  if (scrapeSeconds > NEEDED_SCRAPE_SECONDS) {
    const effect = scrapeSeconds > SLOWEST_SCRAPE_SECONDS ? 'does not poll them' : 'comes late';
    const times = Number((scrapeSeconds / NEEDED_SCRAPE_SECONDS).toFixed(1));
    return warning(
      `${scraped}, so \`surge\` ${effect}: scrape that proxy every ${NEEDED}. Prometheus then stores ${times} times as many samples of it`,
    );
  }
  return pollSeconds > NEEDED_SCRAPE_SECONDS
    ? warning(`${scraped}, but polled only every ${pollSeconds}s: set ${VALUE} to ${NEEDED}`)
    : {
        state: 'fine',
        says: `${scraped} and polled every ${pollSeconds}s, which allows \`surge\``,
      };
};

const pollingFindings = (status: SurgePollingStatus): readonly Finding[] => {
  const { proxies, intervalSeconds, leftOut, rowsPerHour } = status;
  const findings = proxies.map((each) => proxyFinding(each, intervalSeconds));
  if (proxies.length === 0)
    return [
      warning(
        `${VALUE} has no effect: no proxy has lately counted requests of a workload with \`surge\`. Check prometheus.trustedNamespaces`,
      ),
    ];
  if (leftOut > 0)
    findings.push(
      warning(
        `${leftOut} backends are not polled for \`surge\`, to limit the load on Prometheus: keep \`surge\` only where spikes come, or send spans`,
      ),
    );
  if (rowsPerHour === undefined) return findings;
  const millions = Number(((rowsPerHour * HOURS_A_MONTH) / 1e6).toPrecision(2));
  const says = `for \`surge\`, the leader reads about ${millions} million more rows a month from Prometheus`;
  return [...findings, { state: 'fine', says }];
};

const adviceFindings = (
  { sources }: PrometheusStatus,
  holds: readonly ReplicaHold[],
): readonly Finding[] => {
  const proxy = sources.find(({ exporter, series }) => series > 0 && isKnownProxy(exporter));
  const late = holds.find(({ status }) => status?.surge?.state === 'TelemetryTooLate');
  if (proxy === undefined || late === undefined) return [];
  const { kind, name } = late.spec.workload;
  return [
    warning(
      `the requests of ${kind} ${late.metadata.namespace}/${name} are reported too late for \`surge\`. If only ${proxy.exporter} counts them, scrape it every ${NEEDED} and set ${VALUE} to ${NEEDED}. That adds 12 queries a minute, each with about 8 rows for a backend and a pod of the proxy`,
    ),
  ];
};

/** Reports nothing without a workload with `surge`. The check `prometheus` reports an operator that does not answer. */
export const surge: Check = async ({ cluster, operator }) => {
  const { items } = await cluster.list({ type: KINDS.holds });
  const holds = items.flatMap((raw) => parseReplicaHold(raw) ?? []);
  if (!holds.some(({ status }) => status?.surge)) return [];
  // Only a leader polls for `surge`.
  const state = await operatorState(cluster, operator);
  const leader = (state.shards ?? [state]).map((each) => each.leader.split('_')[0] ?? '');
  const replies = await askEachShard(cluster, operator, { path: '/telemetry/sources', leader });
  return replies.flatMap(({ page, shard }) => {
    const store = (page as PollingStatus | undefined)?.prometheus;
    if (!store) return [];
    const findings = store.surge ? pollingFindings(store.surge) : adviceFindings(store, holds);
    const prefix = shard === undefined ? '' : `shard ${shard}: `;
    return findings.map((each) => ({ ...each, says: prefix + each.says }));
  });
};
