// SPDX-License-Identifier: Apache-2.0
/** The queries that are put to every engine at fixed times, about all that it knows. */

import type { ObjectDelta, WorkloadRef } from '../../src/base/domain/cluster/entity.ts';
import type { AnalysisQuery, Binding, QueryKind } from '../../src/base/domain/messages/analysis.ts';

export type Pod = Extract<ObjectDelta, { kind: 'upsert' }>;

/** What an engine has been told of the cluster. */
export interface Known {
  readonly pods: readonly Pod[];
  readonly bindings: readonly Binding[];
  readonly nowMs: number;
}

/** One of the recorded shop, and one of the soak. */
const ROUTES = ['/order'];
const METRICS = [
  'http.server.request.duration',
  'db.client.operation.duration',
  'container.memory.working_set',
  'k8s.pod.volume.available',
  'log.records',
];

const containersOf = ({ pods }: Known) =>
  pods.flatMap(({ podUid, containers }) =>
    containers.map(({ ref }) => ({ podUid, container: ref.container })),
  );

const workloadsOf = ({ pods }: Known) => {
  const workloadOf = ({ containers }: Pod): WorkloadRef | null =>
    containers[0]?.ref.workload ?? null;
  const owned = pods.filter((pod) => workloadOf(pod) !== null);
  return [...Map.groupBy(owned, (pod) => workloadOf(pod)!.uid).values()].map((own) => ({
    workload: workloadOf(own[0]!)!,
    podUids: own.map(({ podUid }) => podUid),
    template: own.at(-1)!.containers[0]!.templateHash,
  }));
};

const rangesOf = (known: Known) =>
  workloadsOf(known).map(({ podUids }) => ({
    podUids,
    besides: podUids[0]!,
    sinceMs: known.nowMs - 120_000,
    untilMs: known.nowMs,
  }));

const lastMinutes = ({ nowMs }: Known) => ({ sinceMs: nowMs - 300_000, untilMs: nowMs, limit: 50 });
const now = ({ nowMs }: Known) => [{ nowMs }];

/** `null`: it changes the engine or needs a cursor, so a case or the recorder sends it. */
const ARGUMENTS: {
  readonly [Kind in QueryKind]?: ((known: Known) => Omit<AnalysisQuery<Kind>, 'kind'>[]) | null;
} = {
  alerts: null,
  changes: null,
  history: null,
  restore: null,
  reverted: null,
  save: null,
  'wanted-history': null,
  coverage: now,
  'watched-coverage': now,
  'concurrency-coverage': now,
  'service-workloads': now,
  disturbances: now,
  'trace-metrics': () => [{ limit: 500 }],
  graph: (known) => [lastMinutes(known), { ...lastMinutes(known), limit: 2 }],
  red: (known) =>
    [null, workloadsOf(known)[0]?.workload.name ?? ''].map((service) => ({
      ...lastMinutes(known),
      service,
    })),
  interpolate: (known) =>
    containersOf(known).map((container) => ({
      ...container,
      quantity: 'container.memory.working_set',
      timesMs: [0, 7_000, 45_000, 200_000, 3_000_000].map((agoMs) => known.nowMs - agoMs),
    })),
  samples: (known) =>
    containersOf(known).map((container) => ({ ...container, sinceMs: known.nowMs - 120_000 })),
  evidence: (known) =>
    known.bindings.flatMap(({ trigger }) => containersOf(known).map((id) => ({ ...id, trigger }))),
  symptom: (known) =>
    workloadsOf(known).flatMap(({ workload }) =>
      known.bindings.map(({ trigger }) => ({ trigger, workloadUid: workload.uid })),
    ),
  livelocks: (known) =>
    [...new Set(workloadsOf(known).map(({ workload }) => workload.namespace))].map((namespace) => ({
      namespace,
    })),
  served: (known) =>
    rangesOf(known).flatMap((range) => [
      range,
      ...ROUTES.map((route) => ({ ...range, route })),
      ...workloadsOf(known).map(({ workload }) => ({ ...range, to: workload.name })),
    ]),
  measured: (known) =>
    rangesOf(known).flatMap((range) =>
      METRICS.map((metric) => ({ ...range, metric, attributes: {} })),
    ),
  'request-minutes': (known) =>
    workloadsOf(known).map(({ workload, podUids }) => ({
      workloadUid: workload.uid,
      podUids,
      nowMs: known.nowMs,
    })),
  series: (known) =>
    workloadsOf(known).map(({ workload }) => ({
      workload,
      fromMs: Math.floor(known.nowMs / 10_000) * 10_000 - 300_000,
      stepMs: 10_000,
      points: 30,
      nowMs: known.nowMs,
    })),
  peers: ({ pods, nowMs }) => [{ podUids: pods.map(({ podUid }) => podUid), nowMs }],
  'peer-calls': ({ pods, nowMs }) => [
    {
      members: pods.map(({ podUid, containers, placement }) => ({
        podUid,
        name: containers[0]?.ref.pod.name ?? '',
        ips: placement?.ips ?? [],
      })),
      nowMs,
    },
  ],
  demand: (known) =>
    workloadsOf(known).map(({ workload, podUids }, _, all) => ({
      key: workload.uid,
      podUids,
      goal: { seconds: 0.1, percentile: 0.95 },
      namespace: workload.namespace,
      troubled: all.slice(-1).map((last) => ({
        text: last.workload.name,
        namespace: last.workload.namespace,
        podUids: last.podUids,
      })),
      nowMs: known.nowMs,
    })),
  requests: (known) => workloadsOf(known).map(({ workload }) => ({ workload, nowMs: known.nowMs })),
  releases: (known) => [
    {
      watched: workloadsOf(known).map(({ workload, template }) => ({
        workload,
        current: { template },
        params: {},
        isAborted: false,
        isBad: false,
        isWanted: true,
      })),
      nowMs: known.nowMs,
    },
  ],
};

export const QUERY_KINDS = Object.keys(ARGUMENTS) as readonly QueryKind[];

export const queriesOf = (kind: QueryKind, known: Known): readonly AnalysisQuery[] =>
  (ARGUMENTS[kind]?.(known) ?? []).map((each) => ({ ...each, kind }) as AnalysisQuery);
