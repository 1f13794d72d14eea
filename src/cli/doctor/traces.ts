// SPDX-License-Identifier: Apache-2.0
/** Checks that the watched workloads send traces, if a policy has a trigger that reads them. */
import type { WatchedCoverage } from '../../base/domain/telemetry/coverage.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { askOneReplica } from '../operator-pages.ts';
import type { Check, Finding } from './check.ts';
import { nameList } from './name-list.ts';
import { allPolicies } from './policies.ts';

const TRIGGERS = [
  'errorRate',
  'latency',
  'requestRate',
  'slowQuery',
  'rolloutRegression',
  'deadlock',
  'livelock',
  'race',
  'staleRead',
];

/** What one workload sends. Each signal has a state such as `Present`, `Stale` or `Absent`. */
interface Row {
  readonly name: string;
  readonly traces: string;
  /** Requests, errors and durations, which metrics can give too. */
  readonly red: string;
}

const readsTraces = (policy: KubeObject): boolean =>
  listAt(policy, 'spec', 'triggers').some((each) => TRIGGERS.some((name) => at(each, name)));

/** The fallback for a user who cannot reach the operator's pods. A ClusterHealingPolicy has no such rows. */
const rowsInStatus = (policy: KubeObject): readonly Row[] =>
  listAt(policy, 'status', 'telemetry').map((row) => ({
    name: `${policy.metadata.namespace}/${textAt(row, 'workload').split('/').at(-1)}`,
    traces: textAt(row, 'traces'),
    red: textAt(row, 'red'),
  }));

/** Reads the operator's response. Databases are left out, because they are observed through their clients' traces. */
const rowsInPage = (page: unknown): readonly Row[] =>
  (listAt(page, 'workloads') as readonly WatchedCoverage[])
    .filter((each) => each.triggers.total !== 0 && each.isBackend !== true)
    .map(({ workload: { namespace, name }, signals: { traces, red } }) => ({
      name: `${namespace}/${name}`,
      traces: traces.state,
      red: red.state,
    }));

const findingsOf = (rows: readonly Row[], operator: string): readonly Finding[] => {
  const namesWhere = (matches: (row: Row) => boolean): string =>
    nameList([...new Set(rows.filter(matches).map(({ name }) => name))].toSorted());
  const present = namesWhere(({ traces }) => traces === 'Present');
  const stale = namesWhere(({ traces }) => traces === 'Stale');
  const onlyMetrics = namesWhere(({ traces, red }) => traces === 'Absent' && red === 'Present');
  const silent = namesWhere(({ traces, red }) => traces === 'Absent' && red !== 'Present');
  const findings: Finding[] = [];
  if (present) findings.push({ state: 'fine', says: `traces are received from ${present}` });
  if (stale)
    findings.push({
      state: 'warning',
      says: `traces are no longer received from ${stale}. Unless they are idle, check their exporters and the Collector`,
    });
  if (onlyMetrics)
    findings.push({
      state: 'note',
      says: `${onlyMetrics}: request metrics are received, but no traces. Causes are named from changes, metrics and logs; traces would add the calls between workloads`,
    });
  if (silent)
    findings.push({
      state: 'note',
      says: `no traces were received from ${silent}, so their errors, latency and slow queries are not detected. Point their OpenTelemetry SDK or your Collector at Homeostat's Service in ${operator}, port 4317 or 4318`,
    });
  return findings;
};

/** Traces are optional: crashes and leaks are found without them. */
export const traces: Check = async (context) => {
  const { cluster, operator } = context;
  const policies = (await allPolicies(context)).policies.filter(readsTraces);
  if (policies.length === 0) return [];
  const { page, problem } = await askOneReplica(cluster, operator, {
    path: '/telemetry/coverage?limit=1000',
    leader: '',
  });
  const namespaces = new Set(policies.map(({ metadata }) => metadata.namespace));
  const hasClusterPolicy = namespaces.has(undefined);
  const isCovered = ({ name }: Row): boolean =>
    hasClusterPolicy || namespaces.has(name.split('/')[0]);
  const rows = page === undefined ? policies.flatMap(rowsInStatus) : rowsInPage(page);
  const findings = findingsOf(rows.filter(isCovered), operator);
  if (findings.length > 0) return findings;
  const why = problem ?? 'no workload has been watched for long enough';
  return [{ state: 'unknown', says: `cannot check for traces: ${why}` }];
};
