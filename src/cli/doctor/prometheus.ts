// SPDX-License-Identifier: Apache-2.0
/**
 * Checks that the operator can read Prometheus and Alertmanager, and reports which features their metrics allow. The
 * facts come from the operator's route `/telemetry/sources`.
 */
import {
  type PollingStatus,
  type PrometheusStatus,
  problemOf,
  type StoreBuild,
} from '../../base/domain/telemetry/polled.ts';
import { isKnownProxy } from '../../base/domain/telemetry/proxy-exporters.ts';
import { askEachShard, operatorPods, type PodReply } from '../operator-pages.ts';
import { settingOf } from '../operator-pod.ts';
import type { Check, Finding } from './check.ts';

/** A kind of metric, and the features that depend on it. */
interface Capability {
  /** The value of `provides` in the operator's sources that have this metric. */
  readonly provides: string;
  readonly needsBuckets?: true;
  /** Its name in messages. */
  readonly what: string;
  readonly allows: string;
  /** How to get it, if Prometheus lacks it. */
  readonly from: string;
}

const CADVISOR = "scrape the kubelets' /metrics/cadvisor";
const CAPABILITIES: readonly Capability[] = [
  { provides: 'memory', what: 'container memory', allows: 'memoryLeak', from: CADVISOR },
  {
    provides: 'requests',
    what: 'requests',
    allows: 'errorRate, requestRate, rolloutRegression and autoscale',
    from: 'scrape your ingress controller, mesh or applications, or name their metric in the chart value declaredMetrics',
  },
  {
    provides: 'requests',
    needsBuckets: true,
    what: 'request durations',
    allows: 'latency, and latency goals in autoscale',
    from: 'keep the `_bucket` series; Micrometer writes them with `percentiles-histogram`',
  },
  {
    provides: 'calls',
    what: 'calls between workloads',
    allows: 'the service graph, and root causes across workloads',
    from: 'scrape Istio, Linkerd, ingress-nginx or the servicegraph connector',
  },
  {
    provides: 'throttling',
    what: 'CPU throttling',
    allows: 'a CPU limit as a root cause',
    from: `${CADVISOR}; only containers with a CPU limit have it`,
  },
  {
    provides: 'volumes',
    what: 'volume usage',
    allows: 'volumeFilling',
    from: "scrape the kubelets' /metrics and kube-state-metrics",
  },
];

/** The oldest supported versions, as in docs/reference/prometheus.md. */
const LEAST_VERSIONS: Readonly<Record<StoreBuild['name'], string>> = {
  Prometheus: '2.34',
  Thanos: '0.27',
  Mimir: '2.0',
  Cortex: '1.13',
};

const versionFinding = ({ name, version }: StoreBuild): Finding => {
  const least = LEAST_VERSIONS[name];
  return version.localeCompare(least, 'en', { numeric: true }) >= 0
    ? { state: 'fine', says: `${name} ${version} is supported` }
    : {
        state: 'warning',
        says: `${name} ${version} is older than ${least}, the oldest that is supported, so queries may fail: upgrade it`,
      };
};

const listed = (names: readonly string[]): string => [...new Set(names)].join(', ');

const capabilityFinding = ({ sources }: PrometheusStatus, capability: Capability): Finding => {
  const { provides, needsBuckets, what, allows, from } = capability;
  const present = sources.filter(
    (each) => each.provides === provides && (each.hasBuckets || !needsBuckets),
  );
  const read = present.filter(({ series }) => series > 0);
  const exporters = listed((read.length > 0 ? read : present).map(({ exporter }) => exporter));
  if (read.length > 0)
    return {
      state: 'fine',
      says: `Prometheus has ${what} from ${exporters}, which allows ${allows}`,
    };
  const says =
    present.length > 0
      ? `Prometheus has ${what} from ${exporters}, but no series names an object in a namespace with a policy. It would allow ${allows}`
      : `Prometheus has no ${what}. Unless OTLP brings that, Homeostat lacks ${allows}: ${from}`;
  return { state: 'note', says };
};

/** Warns of series that the operator ignores, or reads only in part. */
const ignoredSeriesFindings = ({ sources }: PrometheusStatus): readonly Finding[] => {
  const oversized = sources
    .filter((each) => each.oversized.length > 0)
    .map(({ id, exporter, oversized: names }) => {
      const remedy = isKnownProxy(exporter)
        ? 'run fewer pods of the proxy, or drop the series of backends that need no healing'
        : 'drop labels with many values, such as paths with ids';
      return `the ${id} series of ${listed(names)} are not read, because there are too many: ${remedy}`;
    });
  const reduced = sources.flatMap(({ id, withoutBuckets }) =>
    withoutBuckets.length === 0
      ? []
      : `the ${id} series of ${listed(withoutBuckets)} are read without buckets, because there are too many. Rates, errors and mean durations are known, but percentiles and latency triggers are not: export fewer buckets or routes`,
  );
  return [...oversized, ...reduced].map((says) => ({ state: 'warning', says }));
};

const declarationFindings = ({
  proposed = [],
  unmatched = [],
}: PrometheusStatus): readonly Finding[] => [
  ...unmatched.map(
    (name): Finding => ({
      state: 'warning',
      says: `the declared metric ${name} has no series in Prometheus for a namespace with a policy. Unless OTLP brings it, check its name, type and labels in the chart value declaredMetrics`,
    }),
  ),
  ...proposed.map(
    ({ name, fields }): Finding => ({
      state: 'note',
      says: `Prometheus has ${name}, which is not read. If it counts the requests that its pods serve, add to helm upgrade: --set-json 'declaredMetrics.${name}=${JSON.stringify(fields)}'`,
    }),
  ),
];

const HOURS_A_MONTH = 30 * 24;

const queryCostFindings = ({ rowsPerHour }: PrometheusStatus): readonly Finding[] => {
  if (rowsPerHour === undefined) return [];
  const millions = Number(((rowsPerHour * HOURS_A_MONTH) / 1e6).toPrecision(2));
  const says = `each replica of the operator reads about ${millions} million rows a month from Prometheus. If your store charges for queries, raise the chart value prometheus.interval, up to 1m`;
  return [{ state: 'fine', says }];
};

const IS_ADMITTED =
  "and whether a NetworkPolicy in its namespace admits the operator's pods; those of kube-prometheus do not";

const prometheusFindings = (status: PrometheusStatus): readonly Finding[] => {
  const problem = problemOf(status);
  if (problem !== null) {
    const says = `the operator cannot read from Prometheus (${problem}): check the chart values prometheus.url, prometheus.tenant and prometheus.existingSecret, ${IS_ADMITTED}`;
    return [{ state: 'problem', says }];
  }
  if (!status.isSurveyed) return [{ state: 'unknown', says: 'Prometheus has not responded yet' }];
  if (status.sources.length === 0) {
    const says =
      'Prometheus responds, but has none of the metrics that Homeostat reads: check the chart values prometheus.tenant and prometheus.matchLabels';
    return [{ state: 'problem', says }];
  }
  return [
    ...CAPABILITIES.map((each) => capabilityFinding(status, each)),
    ...ignoredSeriesFindings(status),
    ...queryCostFindings(status),
  ];
};

const alertmanagerFinding = ({
  isRead,
  problem,
}: NonNullable<PollingStatus['alertmanager']>): Finding => {
  if (isRead) return { state: 'fine', says: 'Alertmanager is read, which allows alert triggers' };
  if (problem === null) return { state: 'unknown', says: 'Alertmanager has not responded yet' };
  const says = `the operator cannot read from Alertmanager (${problem}): check the chart values alertmanager.url and alertmanager.existingSecret, ${IS_ADMITTED}`;
  return { state: 'problem', says };
};

const findingsOf = ({ page, problem }: PodReply): readonly Finding[] => {
  if (page === undefined)
    return [
      {
        state: 'unknown',
        says: `cannot check what Prometheus and Alertmanager provide: ${problem}`,
      },
    ];
  const { prometheus: store, alertmanager } = page as PollingStatus;
  const findings: Finding[] = [];
  if (store?.build) findings.push(versionFinding(store.build));
  if (store) findings.push(...prometheusFindings(store), ...declarationFindings(store));
  if (alertmanager) findings.push(alertmanagerFinding(alertmanager));
  return findings;
};

/** Reports nothing unless the operator has the URL of Prometheus or Alertmanager. */
export const prometheus: Check = async ({ cluster, operator }) => {
  const { items } = await operatorPods(cluster, operator);
  const flags = ['prometheus-url', 'alertmanager-url'];
  if (!items.some((pod) => flags.some((flag) => settingOf(pod, flag) !== ''))) return [];
  const path = '/telemetry/sources';
  const replies = await askEachShard(cluster, operator, { path, leader: '' });
  return replies.flatMap((reply) => {
    const prefix =
      reply.shard === undefined || reply.page === undefined ? '' : `shard ${reply.shard}: `;
    return findingsOf(reply).map((each) => ({ ...each, says: prefix + each.says }));
  });
};
