// SPDX-License-Identifier: Apache-2.0
/** Builds `status.concurrency` of an Incident from the findings of detectors. Pure. */
import { CONCURRENCY_LIMITS as MAX, type StoredFinding } from '../../api/incident-concurrency.ts';
import type {
  ConcurrencyFinding,
  Interleaving,
  WaitForGraph,
  WaitNode,
} from '../../base/domain/evidence/concurrency.ts';

/** Blockers, then the nodes nearest to them, so that a graph that is cut short stays connected. */
const byRelevance = ({ nodes, edges }: WaitForGraph): readonly WaitNode[] => {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const reached = new Set(nodes.filter(({ isBlocker }) => isBlocker).map(({ id }) => id));
  for (const id of reached) {
    if (reached.size >= MAX.nodes) break;
    for (const { from, to } of edges) {
      if (from === id) reached.add(to);
      if (to === id) reached.add(from);
    }
  }
  return [...new Set([...reached, ...byId.keys()])].flatMap((id) => byId.get(id) ?? []);
};

const storedGraph = (namespace: string, graph: WaitForGraph): StoredFinding['waitFor'] => {
  const all = byRelevance(graph);
  const kept = all.slice(0, MAX.nodes);
  const isForeign = (node: WaitNode | undefined): boolean =>
    (node?.namespace ?? namespace) !== namespace;
  const edges = graph.edges.flatMap((edge) => {
    const from = kept.findIndex(({ id }) => id === edge.from);
    const to = kept.findIndex(({ id }) => id === edge.to);
    const label = isForeign(kept[from]) || isForeign(kept[to]) ? 'waits for' : edge.label;
    return from < 0 || to < 0 ? [] : [{ from, to, label: label.slice(0, MAX.label) }];
  });
  return {
    nodes: kept.map((node) => ({
      type: node.type,
      name: (isForeign(node) ? `in namespace ${node.namespace}` : node.name).slice(0, MAX.name),
      ...(node.isBlocker && { isBlocker: true }),
    })),
    edges: edges.slice(0, MAX.edges),
    ...(all.length > kept.length && { omittedNodes: all.length - kept.length }),
  };
};

const storedInterleaving = ({ lanes, steps }: Interleaving): StoredFinding['interleaving'] => {
  const kept = new Set(
    steps
      .toSorted((a, b) => Number(b.isConflict === true) - Number(a.isConflict === true))
      .slice(0, MAX.steps),
  );
  return {
    lanes: lanes.map(({ route, traceId, pod }) => ({
      route: route.slice(0, MAX.name),
      traceId: traceId.slice(0, 32),
      ...(pod !== undefined && { pod: pod.slice(0, MAX.name) }),
    })),
    steps: steps
      .filter((step) => kept.has(step))
      .map(({ lane, offsetMs, text, isConflict }) => ({
        lane,
        offsetMs: Number.isFinite(offsetMs) ? Math.round(100 * offsetMs) / 100 : 0,
        text: text.slice(0, MAX.label),
        ...(isConflict && { isConflict }),
      })),
    ...(steps.length > kept.size && { omittedSteps: steps.length - kept.size }),
  };
};

const stored = (namespace: string, finding: ConcurrencyFinding): StoredFinding => ({
  kind: finding.kind,
  subject: finding.subject.slice(0, MAX.name),
  summary: finding.summary.slice(0, MAX.text),
  certainty: finding.certainty,
  ...(finding.caveat !== undefined && { caveat: finding.caveat.slice(0, MAX.text) }),
  ...(finding.waitFor && { waitFor: storedGraph(namespace, finding.waitFor) }),
  ...(finding.interleaving && { interleaving: storedInterleaving(finding.interleaving) }),
  remedies: finding.remedies.slice(0, MAX.remedies).map((each) => each.slice(0, MAX.text)),
});

const blockersOf = ({ waitFor }: StoredFinding): string =>
  (waitFor?.nodes ?? [])
    .flatMap(({ name, isBlocker }) => (isBlocker ? [name] : []))
    .sort()
    .join();

/** Numbers and example traces change with every analysis, and are not worth a write. */
const supersedes = (now: StoredFinding, before: StoredFinding): boolean =>
  (now.certainty === 'Proven' && before.certainty !== 'Proven') ||
  (blockersOf(now) !== '' && blockersOf(now) !== blockersOf(before));

/**
 * Adds new findings to the stored ones, which stay for the post-mortem when the problem is over.
 * @param namespace of the Incident; names from other namespaces are omitted
 * @param isSettled an action was based on the stored findings, so none of them is replaced
 */
export const updateConcurrency = (
  namespace: string,
  before: readonly StoredFinding[] | undefined,
  findings: readonly ConcurrencyFinding[],
  isSettled: boolean,
): StoredFinding[] | undefined => {
  const keyOf = ({ kind, subject }: StoredFinding): string => `${kind} ${subject}`;
  const byKey = new Map(before?.map((each) => [keyOf(each), each]));
  for (const now of findings.map((each) => stored(namespace, each))) {
    const previous = byKey.get(keyOf(now));
    if (previous === undefined || (!isSettled && supersedes(now, previous)))
      byKey.set(keyOf(now), now);
  }
  return byKey.size === 0 ? undefined : [...byKey.values()].slice(0, MAX.findings);
};
