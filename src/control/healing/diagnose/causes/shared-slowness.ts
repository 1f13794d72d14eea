// SPDX-License-Identifier: Apache-2.0
/**
 * A node that is short of CPU, disk or network makes everything on it slow, which each namespace would put down to a
 * query or a callee of its own. The cause has no workload, so this can prevent an action, but never start one. Pure.
 */

import { serves } from '../../../../base/domain/actions/healing.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { isOnEachNode } from '../../../../base/domain/cluster/workload-kinds.ts';
import type { Disturbance } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { FaultKind } from '../../../../base/domain/diagnosis/fault.ts';
import { type Evidence, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { someOf } from '../../../../base/domain/evidence/platform.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { unloggedErrorsIn } from '../changes/fault.ts';
import { detectsFailures } from '../faults/cases.ts';
import { joined, TOGETHER_MS } from './shared-places.ts';

/** No single tenant can explain another's fault away, and in a large cluster some namespaces are always slow. */
const LEAST = { namespaces: 3, share: 1 / 4 } as const;
const DELAY_FAULT_KINDS: readonly FaultKind[] = ['Slow', 'Network', 'SlowQuery'];

export interface SlownessFacts {
  readonly state: Pick<ClusterState, 'podsOf' | 'pods' | 'namespaces'>;
  readonly firing: readonly Evidence[];
}

interface Delay {
  readonly fault: Disturbance;
  readonly namespace: string;
  readonly nodes: ReadonlySet<string>;
  /** Requests also fail, and not for a timeout. */
  readonly isFailing: boolean;
}

const delayOf = (fault: Disturbance, { state, firing }: SlownessFacts): Delay | [] => {
  const [first] = fault.suspects;
  if (!DELAY_FAULT_KINDS.includes(first.kind) || first.release?.kind === 'Contrast') return [];
  const workloads = [first, ...fault.victims].flatMap(
    ({ party }): WorkloadRef | [] => party.workload ?? [],
  );
  const [nearest] = workloads;
  if (nearest === undefined) return [];
  // A call is also slow if its caller gets no CPU.
  const callers = fault.victims.filter(
    ({ through }) => first.kind !== 'Slow' && through === first.party.name,
  );
  const pods = [nearest, ...callers.flatMap(({ party }) => party.workload ?? [])]
    .flatMap(({ uid }) => state.podsOf(uid))
    .map(({ facts }) => facts)
    .filter(serves);
  const shown = pods.filter(({ uid }) => uid === first.podUid || first.pods?.uids.includes(uid));
  const errors = unloggedErrorsIn(fault);
  return {
    fault,
    namespace: nearest.namespace,
    nodes: new Set(
      (first.kind === 'Slow' && shown.length > 0 ? shown : pods).flatMap(
        ({ nodeName }) => nodeName ?? [],
      ),
    ),
    isFailing:
      firing.some(
        (each) => detectsFailures(each) && workloads.some(({ uid }) => uid === subjectKey(each)),
      ) && !(errors.length > 0 && errors.every((each) => each === 'Timeout')),
  };
};

const nodesUsedBy = (namespace: string, state: SlownessFacts['state']): readonly string[] => [
  ...new Set(
    state
      .pods(namespace)
      .flatMap(
        ({ facts }) =>
          (serves(facts) && !isOnEachNode(facts.controller?.kind ?? '') && facts.nodeName) || [],
      ),
  ),
];

/** Returns since when each node has been slow. A host outside the cluster is no witness: the namespaces may share it. */
const slowNodes = (
  delays: readonly Delay[],
  { state }: SlownessFacts,
): ReadonlyMap<string, number> => {
  const witnesses = delays
    .filter(({ fault }) => fault.suspects[0].party.workload !== null)
    .flatMap(({ nodes, namespace, fault: { onsetMs } }) =>
      [...nodes].map((node) => ({ node, namespace, onsetMs })),
    )
    .sort((a, b) => a.onsetMs - b.onsetMs);
  if (witnesses.length < LEAST.namespaces) return new Map();
  const namespaces = Map.groupBy(
    state.namespaces().flatMap(({ name }) => nodesUsedBy(name, state)),
    (node) => node,
  );
  return new Map(
    [...Map.groupBy(witnesses, ({ node }) => node)].flatMap(([node, there]) => {
      const first = there.find(({ onsetMs }, index) => {
        const together = there.slice(index).filter((each) => each.onsetMs <= onsetMs + TOGETHER_MS);
        const { size } = new Set(together.map(({ namespace }) => namespace));
        return (
          size >= LEAST.namespaces && size >= LEAST.share * (namespaces.get(node)?.length ?? 0)
        );
      });
      return first ? [[node, first.onsetMs] as const] : [];
    }),
  );
};

/** Gives each namespace one fault for its delays on slow nodes. It names no other namespace. */
export const withSharedSlowness = (
  all: readonly Disturbance[],
  facts: SlownessFacts,
): readonly Disturbance[] => {
  const delays = all.flatMap((each) => delayOf(each, facts));
  const slow = slowNodes(delays, facts);
  const nodesOf = ({ nodes, fault }: Delay) =>
    [...nodes].filter((node) => fault.onsetMs >= (slow.get(node) ?? Infinity) - TOGETHER_MS);
  const shared = new Map(
    delays.filter((each) => nodesOf(each).length > 0).map((each) => [each.fault, each]),
  );
  const others = all.flatMap((fault) => {
    const delay = shared.get(fault);
    if (delay === undefined) return fault;
    const doubt =
      'other namespaces on its node are slow too, so the delay may not explain the failures';
    return delay.isFailing ? { ...fault, doubt } : [];
  });
  const members = [...shared.values()].filter(({ isFailing }) => !isFailing);
  const places = [...Map.groupBy(members, ({ namespace }) => namespace)].map(([namespace, own]) =>
    joined(
      {
        kind: 'Node',
        name: someOf([...new Set(own.flatMap(nodesOf))].sort()),
        onsetMs: Infinity,
        text: 'the workloads of several unrelated namespaces became slow there at the same time, so it may be short of CPU, disk or network',
        doubt: null,
        victims: [],
      },
      own.map(({ fault }) => fault),
      namespace,
    ),
  );
  return [...others, ...places];
};
