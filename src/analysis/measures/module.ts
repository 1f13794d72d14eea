// SPDX-License-Identifier: Apache-2.0

import type { PodsRange } from '../../base/domain/messages/analysis.ts';
import type { Module } from '../core/module.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { CoverageStore } from '../coverage/coverage-store.ts';
import { GraphStore } from '../graph/graph-store.ts';
import { readRed } from '../graph/read-graph.ts';
import { MetricView } from '../metrics/metric-view.ts';
import { entitiesOfPods } from '../metrics/pod-entities.ts';
import { podLevels } from '../metrics/pod-levels.ts';
import { comparedRequests } from '../requests/compared.ts';
import { RequestLedger } from '../requests/ledger.ts';
import { cpuHistory } from './cpu-history.ts';
import { measured, type QueriedPods } from './measured.ts';
import { failsCallers, served } from './served.ts';
import { serviceTotals, workloadTotals } from './totals-by-name.ts';

const podsIn = (
  pods: PodDirectory,
  { podUids, workload, besides, untilMs }: PodsRange,
): QueriedPods => {
  const selected = entitiesOfPods(
    pods,
    workload === undefined ? podUids : pods.podsOf(workload),
    untilMs,
  );
  const rest = selected.filter(({ podUid }) => podUid !== besides);
  return { selected, rest: rest.length === selected.length ? null : rest };
};

/** Queries of the requests and metrics of pods and services in a time range, for invariants, guards and the console. */
export const measures: Module = {
  start: (use) => {
    const [pods, graph, coverage] = [use(PodDirectory), use(GraphStore), use(CoverageStore)];
    const stores = { metrics: use(MetricView), requests: use(RequestLedger) };
    return {
      queries: {
        red: (query) => {
          const { value, omitted } = readRed(graph, query, query.service ?? undefined);
          return {
            kind: query.kind,
            rows: value,
            omitted,
            ...serviceTotals(stores, graph, query),
            workloads: workloadTotals(stores, graph, query),
          };
        },
        served: (query) => ({ kind: query.kind, ...served(query, podsIn(pods, query), use) }),
        measured: (query) => ({
          kind: query.kind,
          ...measured(query, podsIn(pods, query), stores.metrics, coverage),
        }),
        'compared-requests': (query) => ({
          kind: query.kind,
          ...comparedRequests(stores.requests, query),
        }),
        cpu: ({ kind, podUids, nowMs }) => {
          const containers = podUids.flatMap((uid) => pods.containersOf(uid));
          const read = (quantity: string, field: 'cores' | 'throttled') =>
            podLevels({ use, containers }, quantity, nowMs).flatMap(
              ({ podUid, container, timeMs, value }) =>
                container ? { podUid, container, timeMs, [field]: value } : [],
            );
          const throttling = read('container.cpu.throttled', 'throttled');
          return { kind, readings: [...throttling, ...read('container.cpu.usage', 'cores')] };
        },
        'cpu-history': (query) => ({
          kind: query.kind,
          containers: cpuHistory(query, pods, stores.metrics),
        }),
        'request-minutes': ({ kind, workloadUid, podUids, nowMs }) => {
          const minutes = stores.requests.minutes(workloadUid, nowMs);
          const isKnown =
            coverage.isHeard(podUids, nowMs) || failsCallers(stores.requests, workloadUid, nowMs);
          return { kind, minutes: isKnown ? minutes : null };
        },
      },
    };
  },
};
