// SPDX-License-Identifier: Apache-2.0
import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from 'prom-client';

type MakeGauge = <L extends string>(name: string, help: string, labels: readonly L[]) => Gauge<L>;

type MakeCounter = <L extends string>(
  name: string,
  help: string,
  labels: readonly L[],
) => Counter<L>;

const shardGauges = (gauge: MakeGauge) => ({
  shardNamespaces: gauge(
    'homeostat_shard_namespaces',
    'Namespaces of this shard by state: Owned, Moving, OverLimit. Only with shards.',
    ['shard', 'state'],
  ),
});

const quorumGauges = (gauge: MakeGauge) => ({
  // Not `namespace`: Prometheus gives that label to the operator's own pod.
  quorumVerdict: gauge(
    'homeostat_quorum_verdict',
    '1 for the current verdict of each quorum group; reported by the leader.',
    ['group_namespace', 'group', 'verdict'],
  ),
  quorumMembers: gauge(
    'homeostat_quorum_members',
    'Members of each quorum group by state: Serving, Waiting, Leaderless, Dead, Silent.',
    ['group_namespace', 'group', 'state'],
  ),
  quorumLeader: gauge(
    'homeostat_quorum_leader',
    '1 for the member that leads each quorum group, or is its primary; missing while no leader is confirmed.',
    ['group_namespace', 'group', 'member'],
  ),
});

const checkpointGauges = (gauge: MakeGauge) => ({
  checkpointBytes: gauge(
    'homeostat_checkpoint_bytes',
    'Size of the last checkpoint that this process wrote, and whether all that it has learned fitted.',
    ['complete'],
  ),
  checkpointTime: gauge(
    'homeostat_checkpoint_timestamp_seconds',
    'When this process last wrote a checkpoint; 0 if it never has.',
    [],
  ),
});

const modelCounters = (counter: MakeCounter) => ({
  modelCalls: counter(
    'homeostat_model_calls_total',
    'Calls to the model endpoint by result: Proposed, or the failures InvalidAnswer, TimedOut, RateLimited, Refused, Unreachable, Error.',
    ['result'],
  ),
  modelTokens: counter(
    'homeostat_model_tokens_total',
    'Tokens that the model endpoint has reported, by type: prompt, completion.',
    ['type'],
  ),
});

/**
 * The operator's own metrics. Names are `homeostat_<noun>_<unit>`; every label value comes from a
 * closed list or names an object that a policy selects, so cardinality is bounded by construction.
 */
export const createMetrics = () => {
  const registers = [new Registry()];
  const registry = registers[0] as Registry;
  collectDefaultMetrics({ register: registry });
  const counter = <L extends string>(name: string, help: string, labelNames: readonly L[]) =>
    new Counter<L>({ name, help, labelNames: [...labelNames], registers });
  const gauge = <L extends string>(name: string, help: string, labelNames: readonly L[]) =>
    new Gauge<L>({ name, help, labelNames: [...labelNames], registers });
  return {
    registry,
    /** 1 while this process leads. */
    leader: gauge('homeostat_leader', '1 while this process holds the Lease.', []),
    epoch: gauge(
      'homeostat_epoch',
      'Fencing epoch of the current leadership term; 0 when not the leader.',
      [],
    ),
    policies: gauge(
      'homeostat_policies',
      'HealingPolicies by effective mode; a ClusterHealingPolicy counts once for each namespace.',
      ['mode'],
    ),
    coverage: gauge(
      'homeostat_workloads_covered',
      'Workloads by telemetry signal and its state: Present, Stale, Absent, Unknown.',
      ['signal', 'state'],
    ),
    sourceUp: gauge(
      'homeostat_source_up',
      '1 while the last poll of Prometheus or Alertmanager succeeded; missing if it is not configured.',
      ['source'],
    ),
    wantedReplicas: gauge(
      'homeostat_wanted_replicas',
      'Replicas that `autoscale` sets, recommends or simulates; reported by the leader.',
      ['namespace', 'kind', 'workload', 'policy', 'mode'],
    ),
    ...quorumGauges(gauge),
    ...shardGauges(gauge),
    ...checkpointGauges(gauge),
    ...modelCounters(counter),
    incidents: counter('homeostat_incidents_total', 'Incidents that entered a state.', ['state']),
    evidence: counter('homeostat_evidence_total', 'Evidence by detector and class.', [
      'detector',
      'classification',
    ]),
    decisions: counter('homeostat_decisions_total', 'Decisions by result and reason.', [
      'result',
      'reason',
    ]),
    actions: counter('homeostat_actions_total', 'Finished actions, by their result.', [
      'action',
      'phase',
    ]),
    notices: counter(
      'homeostat_notices_total',
      'Notifications sent to receivers, by format and result: taken, failed, givenUp.',
      ['format', 'result'],
    ),
    apiRequests: counter('homeostat_api_requests_total', 'Requests to the API server.', [
      'verb',
      'resource',
      'code',
    ]),
    apiSeconds: new Histogram({
      name: 'homeostat_api_request_seconds',
      help: 'Duration of requests to the API server.',
      labelNames: ['verb'],
      buckets: [0.005, 0.02, 0.1, 0.5, 2, 10],
      registers,
    }),
    /** Counters of the telemetry side, copied from plain numbers at scrape time. */
    telemetry: gauge('homeostat_telemetry_count', 'Counters of telemetry ingestion and storage.', [
      'counter',
    ]),
    detectSeconds: new Histogram({
      name: 'homeostat_evidence_to_api_call_seconds',
      help: 'Time from firing evidence until the change is applied on the API server.',
      buckets: [0.1, 0.5, 1, 5, 15, 60, 300],
      registers,
    }),
  };
};

/** The metrics of one process. */
export type Metrics = ReturnType<typeof createMetrics>;
