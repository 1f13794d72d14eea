// SPDX-License-Identifier: Apache-2.0
/**
 * Checks the telemetry of workloads that have a concurrency trigger, such as `deadlock`. It reports clocks that
 * disagree, and SDK settings that would make the detectors more reliable.
 */
import type {
  ConcurrencyCoverage,
  Sent,
} from '../../base/domain/telemetry/concurrency-coverage.ts';
import { at, listAt } from '../../kubernetes/objects/raw-json.ts';
import { askOneReplica } from '../operator-pages.ts';
import type { Check, Finding } from './check.ts';
import { nameList } from './name-list.ts';
import { allPolicies } from './policies.ts';

const TRIGGERS = ['deadlock', 'livelock', 'race', 'staleRead'];
/** The tolerated skew. A clock that is slightly ahead cannot be told apart from network delay, so it gets more. */
const SKEW_MS = { behind: 10, ahead: 250 } as const;
const SLOW_METRICS_MS = 20_000;
const MAX_NAMED = 5;

/** A setting of an SDK or the Collector that is worth recommending. */
interface Setting {
  /** The detectors that gain from it; missing: all. */
  readonly helps?: readonly string[];
  readonly isMissing: (row: ConcurrencyCoverage) => boolean;
  /** Follows the names of the workloads. */
  readonly says: string;
  /** The assignment that makes the setting; missing if it is not an environment variable. */
  readonly variable?: string;
}

/**
 * Builds a test for workloads in `language` that do not send `signal`. All signals but `activeRequests` matter only
 * if the workload runs SQL.
 */
const lacks =
  (language: string, signal: Sent) =>
  ({ languages, sent }: ConcurrencyCoverage): boolean =>
    languages.includes(language) &&
    !sent.includes(signal) &&
    (signal === 'activeRequests' || sent.includes('sql'));

const NO_KEYS =
  'statements have no parameters, so rows are inferred from paths. Parameters are hashed here, but other backends get them too';
const NEED_ROW_KEYS = ['Race', 'StaleRead'];

const SETTINGS: readonly Setting[] = [
  {
    isMissing: (row) => row.isSampledBySender,
    says: 'traces are sampled, which hides most overlaps and stuck requests. Send all of them, also from the Collector',
    variable: 'OTEL_TRACES_SAMPLER=always_on',
  },
  {
    isMissing: (row) => row.isSampledHere,
    says: 'more spans arrive than the concurrency detectors keep, so they see a sample. Limit these triggers to the workloads that need them',
  },
  {
    helps: ['Deadlock'],
    isMissing: (row) => (row.metricIntervalMs ?? 0) > SLOW_METRICS_MS,
    says: 'metrics arrive seldom, so a deadlock takes minutes to find',
    variable: 'OTEL_METRIC_EXPORT_INTERVAL=5000',
  },
  {
    helps: ['Deadlock'],
    isMissing: lacks('java', 'activeRequests'),
    says: 'active requests are not reported, so stuck ones are inferred from thread states',
    variable: 'OTEL_INSTRUMENTATION_HTTP_SERVER_EMIT_EXPERIMENTAL_TELEMETRY=true',
  },
  {
    helps: ['Deadlock'],
    isMissing: lacks('java', 'acquisitions'),
    says: 'taking a connection is not traced, so a request that takes two is not seen',
    variable: 'OTEL_INSTRUMENTATION_JDBC_DATASOURCE_ENABLED=true',
  },
  {
    isMissing: lacks('java', 'commits'),
    says: 'the end of a JDBC transaction is not traced, so conflicts at COMMIT are not seen',
    variable: 'OTEL_INSTRUMENTATION_JDBC_EXPERIMENTAL_TRANSACTION_ENABLED=true',
  },
  {
    helps: ['Deadlock', 'Livelock', 'Race'],
    isMissing: lacks('java', 'stableConventions'),
    says: 'failed statements have no error code, so conflicts are recognized by their English text',
    variable: 'OTEL_SEMCONV_STABILITY_OPT_IN=database/dup',
  },
  {
    helps: NEED_ROW_KEYS,
    isMissing: lacks('java', 'keys'),
    says: NO_KEYS,
    variable: 'OTEL_INSTRUMENTATION_JDBC_EXPERIMENTAL_CAPTURE_QUERY_PARAMETERS=true',
  },
  {
    helps: NEED_ROW_KEYS,
    isMissing: lacks('nodejs', 'keys'),
    says: `${NO_KEYS}. Set enhancedDatabaseReporting: true in the pg instrumentation`,
  },
  {
    helps: NEED_ROW_KEYS,
    isMissing: lacks('python', 'keys'),
    says: `${NO_KEYS}. Pass capture_parameters=True to the instrumentor of the database driver`,
  },
];

const settingFindings = (rows: readonly ConcurrencyCoverage[]): readonly Finding[] =>
  SETTINGS.flatMap(({ helps, isMissing, says, variable }): Finding[] => {
    const wouldGain = (row: ConcurrencyCoverage): boolean =>
      helps === undefined || helps.some((detector) => row.detectors.includes(detector));
    const workloads = rows
      .filter((row) => isMissing(row) && wouldGain(row))
      .map(({ workload }) => workload);
    if (workloads.length === 0) return [];
    const commands = workloads
      .slice(0, MAX_NAMED)
      .map(
        ({ kind, name, namespace }) =>
          `kubectl set env ${kind.toLowerCase()}/${name} -n ${namespace} ${variable}`,
      );
    const names = nameList(
      workloads.map(({ namespace, name }) => `${namespace}/${name}`),
      MAX_NAMED,
    );
    return [
      {
        state: 'note',
        says: `${names}: ${says}`,
        ...(variable !== undefined && { mend: commands }),
      },
    ];
  });

const clockFindings = (rows: readonly ConcurrencyCoverage[]): readonly Finding[] => {
  const clocks = rows.flatMap(({ workload, clocks: podClocks }) =>
    podClocks.map((each) => ({ ...each, namespace: workload.namespace })),
  );
  if (clocks.length === 0) return [];
  const skewed = clocks
    .filter(({ offsetMs }) => offsetMs < -SKEW_MS.behind || offsetMs > SKEW_MS.ahead)
    .map(
      ({ namespace, pod, offsetMs }) =>
        `${namespace}/${pod} (${Math.abs(offsetMs)} ms ${offsetMs < 0 ? 'behind' : 'ahead'})`,
    );
  if (skewed.length === 0)
    return [
      { state: 'fine', says: 'span times show no clock skew between pods and their callers' },
    ];
  const says = `span times show that the clocks of these pods differ from their callers': ${nameList(skewed, MAX_NAMED)}. Races between pods that are closer than that are missed. On their nodes and their callers' run`;
  return [{ state: 'warning', says, mend: ['sudo timedatectl set-ntp true'] }];
};

/** Reports nothing unless a policy has a concurrency trigger. */
export const concurrency: Check = async (context) => {
  const { cluster, operator } = context;
  const { policies } = await allPolicies(context);
  const triggers = policies.flatMap((each) => listAt(each, 'spec', 'triggers'));
  if (!triggers.some((trigger) => TRIGGERS.some((name) => at(trigger, name) !== undefined)))
    return [];
  const { page, problem } = await askOneReplica(cluster, operator, {
    path: '/telemetry/concurrency?limit=1000',
    leader: '',
  });
  const rows = listAt(page, 'workloads') as readonly ConcurrencyCoverage[];
  if (problem !== undefined)
    return [
      { state: 'unknown', says: `cannot check the telemetry for deadlocks and races: ${problem}` },
    ];
  // The check `traces` names the workloads that send no spans.
  if (rows.length === 0) return [];
  const settings = settingFindings(rows);
  const fine: Finding = {
    state: 'fine',
    says: 'no known SDK setting would make concurrency findings surer',
  };
  return [...clockFindings(rows), ...(settings.length > 0 ? settings : [fine])];
};
