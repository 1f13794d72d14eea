// SPDX-License-Identifier: Apache-2.0
import type { StoredFinding } from '../../api/incident-concurrency.ts';
import {
  edgeText,
  findingTitle,
  isOnCycle,
  nodeTypeText,
  offsetText,
  type StoredGraph,
} from '../../control/incidents/concurrency-text.ts';
import type { FindingView, TraceLink, WaitForView } from '../model/finding.ts';

const waitForView = (graph: StoredGraph): WaitForView => ({
  nodes: graph.nodes.map(({ type, name, isBlocker = false }) => ({
    type: nodeTypeText(type),
    name,
    isBlocker,
  })),
  edges: graph.edges
    .filter(({ from, to }) => Math.max(from, to) < graph.nodes.length)
    .map((edge) => ({
      ...edge,
      isOnCycle: isOnCycle(graph, edge),
      sentence: edgeText(graph, edge),
    })),
  omittedNodes: graph.omittedNodes ?? 0,
});

/** Describes a concurrency finding for the page. */
export const findingView = (
  finding: StoredFinding,
  linkOf: (id: string) => TraceLink,
): FindingView => {
  const { subject, summary, certainty, caveat = null, waitFor, interleaving, remedies } = finding;
  return {
    title: findingTitle(finding),
    subject,
    summary,
    isProven: certainty === 'Proven',
    caveat,
    waitFor: waitFor?.nodes.length ? waitForView(waitFor) : null,
    interleaving: interleaving
      ? {
          lanes: interleaving.lanes.map(({ route, pod = null, traceId }) => ({
            route,
            pod,
            trace: linkOf(traceId),
          })),
          steps: interleaving.steps.map(({ lane, offsetMs, text, isConflict = false }) => ({
            lane,
            offset: offsetText(offsetMs),
            text,
            isConflict,
          })),
          omittedSteps: interleaving.omittedSteps ?? 0,
        }
      : null,
    remedies,
  };
};
