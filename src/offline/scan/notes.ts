// SPDX-License-Identifier: Apache-2.0
/** Lists what the operator reports only when callers or pods fail, because it may be intended. Pure. */
import { selectorMatches } from '../../base/domain/cluster/label-selector.ts';
import { hasReplicas, PROGRESS_DEADLINE_MS } from '../../base/domain/cluster/workload-kinds.ts';
import { isBatch } from '../../base/domain/cluster/workloads/batch.ts';
import { redact } from '../../base/domain/text/redact.ts';
import type { Evaluated } from './evaluate.ts';
import { type Inventory, keyOf } from './inventory.ts';
import type { ScanReport } from './report.ts';

export const notesOf = (
  { state, nodes, unseen, changedMs, failedConditions, nowMs }: Inventory,
  all: readonly Evaluated[],
  reported: ReadonlySet<string>,
): ScanReport['notes'] => {
  const byNamespace = Map.groupBy(all, ({ workload }) => workload.ref.namespace);
  const empty = (unseen.has('pods') ? [] : state.services()).flatMap(
    ({ namespace, name, selector }) => {
      const selects = (labels: typeof selector) =>
        selectorMatches({ matchLabels: selector }, labels);
      if (state.pods(namespace).some(({ facts }) => selects(facts.labels))) return [];
      const behind = (byNamespace.get(namespace) ?? []).filter(
        ({ workload, finding }) => finding?.service === name || selects(workload.podLabels),
      );
      if (behind.some(({ finding, waiting }) => finding ?? waiting)) return [];
      const { ref } = behind.find(({ workload }) => workload.desiredReplicas === 0)?.workload ?? {};
      return `${namespace}/${name}${ref && hasReplicas(ref.kind) ? ` (${ref.kind} ${ref.name} is scaled to zero)` : ` (${Object.entries(selector).map((pair) => pair.join('='))})`}`;
    },
  );
  const failed = all
    .filter(({ finding, workload }) => !finding && (workload.isInferred || isBatch(workload.ref)))
    .flatMap(({ pods }) =>
      pods.every(({ facts }) => facts.phase === 'Failed') ? pods.slice(-1) : [],
    )
    .map(({ facts, obstacle }) => {
      const ends = facts.containers.flatMap(({ lastTermination }) => lastTermination?.reason ?? []);
      return `${facts.namespace}/${facts.name} (${obstacle?.reason ?? ends.find((each) => each !== 'Completed') ?? 'Failed'})`;
    });
  const stuck = all
    .flatMap(({ pods }) => pods)
    .filter(({ facts }) => !reported.has(keyOf({ ...facts, kind: 'Pod' })))
    .filter(
      ({ facts, graceMs = 0 }) =>
        nowMs - (changedMs.get(keyOf({ ...facts, kind: 'Pod' })) ?? nowMs) >
        graceMs + PROGRESS_DEADLINE_MS,
    )
    .map(({ facts }) => `${facts.namespace}/${facts.name}`);
  const aborted = all.flatMap(({ workload: { ref } }) =>
    (failedConditions.get(keyOf(ref)) ?? [])
      .filter(({ reason }) => reason === 'RolloutAborted')
      .map(({ message }) => `${ref.namespace}/${ref.name} (${redact(message)})`),
  );
  return [
    {
      what: 'Nodes that are not Ready',
      names: nodes
        .filter(
          ({ isLost, name }) =>
            isLost && !reported.has(keyOf({ kind: 'Node', namespace: '', name })),
        )
        .map(({ name }) => name),
    },
    { what: 'Services that select no pod', names: empty },
    { what: 'Pods that have failed', names: failed },
    { what: 'Pods that are stuck in Terminating', names: stuck },
    { what: 'Rollouts that were aborted', names: aborted },
  ];
};
