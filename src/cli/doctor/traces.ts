// SPDX-License-Identifier: Apache-2.0
/** Whether the watched workloads send traces, if a policy has a trigger that reads them. */
import type { WatchedCoverage } from '../../base/domain/telemetry/coverage.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { KINDS } from '../kinds.ts';
import { askOneReplica } from '../operator-pages.ts';
import type { Check, Finding } from './check.ts';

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
const MAX_NAMED = 5;

interface Row {
  readonly name: string;
  readonly traces: string;
  /** Requests, errors and durations, which metrics can give too. */
  readonly red: string;
}

const readsTraces = (policy: KubeObject): boolean =>
  listAt(policy, 'spec', 'triggers').some((each) => TRIGGERS.some((name) => at(each, name)));

/** A ClusterHealingPolicy has no such rows, but these need no access to the operator's pods. */
const rowsInStatus = (policy: KubeObject): readonly Row[] =>
  listAt(policy, 'status', 'telemetry').map((row) => ({
    name: `${policy.metadata.namespace}/${textAt(row, 'workload').split('/').at(-1)}`,
    traces: textAt(row, 'traces'),
    red: textAt(row, 'red'),
  }));

/** A database is observed through the traces of its clients. */
const rowsInPage = (page: unknown): readonly Row[] =>
  (listAt(page, 'workloads') as readonly WatchedCoverage[])
    .filter((each) => each.triggers?.total !== 0 && each.isBackend !== true)
    .map(({ workload: { namespace, name }, signals: { traces, red } }) => ({
      name: `${namespace}/${name}`,
      traces: traces.state,
      red: red.state,
    }));

const findingsOf = (rows: readonly Row[], operator: string): readonly Finding[] => {
  const about = (isMeant: (row: Row) => boolean, finding: (names: string) => Finding) => {
    const names = [...new Set(rows.filter(isMeant).map(({ name }) => name))].toSorted();
    const more = names.length > MAX_NAMED ? ` and ${names.length - MAX_NAMED} more` : '';
    return names.length === 0 ? [] : [finding(names.slice(0, MAX_NAMED).join(', ') + more)];
  };
  return [
    ...about(
      ({ traces }) => traces === 'Present',
      (names) => ({ state: 'fine', says: `traces are received from ${names}` }),
    ),
    ...about(
      ({ traces }) => traces === 'Stale',
      (names) => ({
        state: 'warning',
        says: `traces are no longer received from ${names}. Unless they are idle, check their exporters and the Collector`,
      }),
    ),
    ...about(
      ({ traces, red }) => traces === 'Absent' && red === 'Present',
      (names) => ({
        state: 'warning',
        says: `${names}: request metrics are received, but no traces, so errors and latency are not followed to their root cause`,
      }),
    ),
    ...about(
      ({ traces, red }) => traces === 'Absent' && red !== 'Present',
      (names) => ({
        state: 'warning',
        says: `no traces were received from ${names}, so their errors, latency and slow queries are not detected. Point their OpenTelemetry SDK or your Collector at Homeostat's Service in ${operator}, port 4317 or 4318`,
      }),
    ),
  ];
};

/** Missing traces are a warning: crashes and leaks are found without them. */
export const traces: Check = async ({ cluster, operator }) => {
  const lists = await Promise.all(
    [KINDS.policies, KINDS.clusterPolicies].map((type) => cluster.list({ type })),
  );
  const policies = lists.flatMap(({ items }) => items).filter(readsTraces);
  if (policies.length === 0) return [];
  const { page, problem } = await askOneReplica(cluster, operator, {
    path: '/telemetry/coverage?limit=1000',
    leader: '',
  });
  const places = new Set(policies.map(({ metadata }) => metadata.namespace));
  const rows = page === undefined ? policies.flatMap(rowsInStatus) : rowsInPage(page);
  const found = findingsOf(
    rows.filter(({ name }) => places.has(undefined) || places.has(name.split('/')[0])),
    operator,
  );
  const why = problem ?? 'no workload has been watched for long enough';
  return found.length > 0 ? found : [{ state: 'unknown', says: `cannot check for traces: ${why}` }];
};
