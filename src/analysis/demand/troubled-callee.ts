// SPDX-License-Identifier: Apache-2.0
/** Finds a failing workload among those that a workload calls. In a shared cluster, a service name is not enough. */

import type { DemandQuestion, TroubledWorkload } from '../../base/domain/actions/scaling.ts';
import type { GraphNode } from '../../base/domain/telemetry/service-graph.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { GraphStore } from '../graph/graph-store.ts';
import { readCallees } from '../graph/read-graph.ts';
import { PolledStore } from '../polled/polled-store.ts';

const RECENT_MS = 120_000;

const serviceOf = (traces: GraphStore, podUids: readonly string[]) => {
  for (const uid of podUids) {
    const service = traces.serviceOfPod(uid);
    if (service !== null) return service;
  }
  return null;
};

const bySpans = (
  traces: GraphStore,
  { namespace, podUids, troubled, nowMs }: DemandQuestion,
): TroubledWorkload | undefined => {
  const from = troubled.length === 0 ? null : serviceOf(traces, podUids);
  if (from === null) return undefined;
  const callees = readCallees(traces, { sinceMs: nowMs - RECENT_MS, untilMs: nowMs }, from);
  return troubled.find((other) => {
    const service = serviceOf(traces, other.podUids);
    if (service === null) return false;
    const isSame = (node: GraphNode): boolean =>
      node.kind === 'service' &&
      node.namespace === service.namespace &&
      node.saidBy === service.saidBy;
    return callees.some(({ node, isPaired }) => {
      if (node.name !== service.name) return false;
      // A callee that sent no span for this call is known only by name, which implies the caller's namespace.
      if (other.namespace === namespace)
        return isSame(node) || node.namespace === (node.kind === 'workload' ? namespace : '');
      return isSame(node) && isPaired;
    });
  });
};

/** The first of the troubled workloads that recently received requests from the pods of the query. */
export const troubledCallee = (use: Use, query: DemandQuestion): TroubledWorkload | undefined => {
  const uidOf = (podUids: readonly string[]): string =>
    podUids.flatMap((uid) => use(PodDirectory).containersOf(uid)[0]?.ref.workload?.uid ?? [])[0] ??
    '';
  const isCalled = ({ podUids }: TroubledWorkload): boolean =>
    use(PolledStore).hasCalled(uidOf(query.podUids), uidOf(podUids), query.nowMs);
  return bySpans(use(GraphStore), query) ?? query.troubled.find(isCalled);
};
