// SPDX-License-Identifier: Apache-2.0
/**
 * The check `SharedSlowness`. A node that is short of CPU, disk or network makes everything on it slow, and each
 * namespace alone would blame a query or a callee of its own. This check compares the namespaces and blames the node.
 * The cause then has no workload, so this can prevent an action, but never start one.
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
import { faultAtPlace, TOGETHER_MS } from './shared-places.ts';

/**
 * How many of a node's namespaces must be slow. With fewer, one tenant could explain another's fault away, and in a
 * large cluster some namespaces are always slow.
 */
const MIN_SLOW = { namespaces: 3, share: 1 / 4 } as const;
const DELAY_FAULT_KINDS: readonly FaultKind[] = ['Slow', 'Network', 'SlowQuery'];

export interface SlownessFacts {
  readonly state: Pick<ClusterState, 'podsOf' | 'pods' | 'namespaces'>;
  readonly firing: readonly Evidence[];
}

/** A fault that makes requests slow, with the nodes that could cause it. */
interface Delay {
  readonly fault: Disturbance;
  readonly namespace: string;
  readonly nodes: ReadonlySet<string>;
  /** Requests also fail, and not for a timeout. */
  readonly isFailing: boolean;
}

/** Returns the nodes on which a lack of resources would explain the delay of a workload. */
const nodesBehindDelay = (
  fault: Disturbance,
  workload: WorkloadRef,
  { state }: SlownessFacts,
): readonly string[] => {
  const [first] = fault.suspects;
  const isSlowItself = first.kind === 'Slow';
  // A call is also slow if its caller gets no CPU.
  const callers = isSlowItself
    ? []
    : fault.victims.filter(({ through }) => through === first.party.name);
  const pods = [workload, ...callers.flatMap(({ party }) => party.workload ?? [])]
    .flatMap(({ uid }) => state.podsOf(uid))
    .map(({ facts }) => facts)
    .filter(serves);
  const slowPods = pods.filter(({ uid }) => uid === first.podUid || first.pods?.uids.includes(uid));
  // If the analysis knows which pods are slow, only their nodes count.
  const suspectPods = isSlowItself && slowPods.length > 0 ? slowPods : pods;
  return suspectPods.flatMap(({ nodeName }) => nodeName ?? []);
};

/**
 * Returns `undefined` unless the fault is a delay that a node could cause. That is not so if a comparison of old and
 * new pods (`Contrast`) has traced it to a release.
 */
const delayOf = (fault: Disturbance, facts: SlownessFacts): Delay | undefined => {
  const [first] = fault.suspects;
  if (!DELAY_FAULT_KINDS.includes(first.kind) || first.release?.kind === 'Contrast')
    return undefined;
  const workloads = [first, ...fault.victims].flatMap(
    ({ party }): WorkloadRef | [] => party.workload ?? [],
  );
  const [nearest] = workloads;
  if (nearest === undefined) return undefined;
  const hasFailures = facts.firing.some(
    (each) => detectsFailures(each) && workloads.some(({ uid }) => uid === subjectKey(each)),
  );
  const errors = unloggedErrorsIn(fault);
  const hasOnlyTimeouts = errors.length > 0 && errors.every((each) => each === 'Timeout');
  return {
    fault,
    namespace: nearest.namespace,
    nodes: new Set(nodesBehindDelay(fault, nearest, facts)),
    isFailing: hasFailures && !hasOnlyTimeouts,
  };
};

/** Returns the nodes on which a namespace serves. DaemonSets are left out, because they run on every node. */
const nodesUsedBy = (namespace: string, state: SlownessFacts['state']): readonly string[] => {
  const nodes = state
    .pods(namespace)
    .filter(({ facts }) => serves(facts) && !isOnEachNode(facts.controller?.kind ?? ''))
    .flatMap(({ facts }) => facts.nodeName || []);
  return [...new Set(nodes)];
};

/** Returns since when each slow node has been slow. */
const slowNodes = (
  delays: readonly Delay[],
  { state }: SlownessFacts,
): ReadonlyMap<string, number> => {
  const reports = delays
    // A slow host outside the cluster says nothing about a node, because the namespaces may share that host.
    .filter(({ fault }) => fault.suspects[0].party.workload !== null)
    .flatMap(({ nodes, namespace, fault: { onsetMs } }) =>
      [...nodes].map((node) => ({ node, namespace, onsetMs })),
    )
    .sort((a, b) => a.onsetMs - b.onsetMs);
  const slowSince = new Map<string, number>();
  if (reports.length < MIN_SLOW.namespaces) return slowSince;

  // A node has one entry here for each namespace that uses it.
  const usesByNode = Map.groupBy(
    state.namespaces().flatMap(({ name }) => nodesUsedBy(name, state)),
    (node) => node,
  );
  for (const [node, nodeReports] of Map.groupBy(reports, (report) => report.node)) {
    const namespacesOnNode = usesByNode.get(node)?.length ?? 0;
    const needed = Math.max(MIN_SLOW.namespaces, MIN_SLOW.share * namespacesOnNode);
    // The earliest report after which enough namespaces became slow within `TOGETHER_MS`.
    const first = nodeReports.find(({ onsetMs }, index) => {
      const together = nodeReports
        .slice(index)
        .filter((each) => each.onsetMs <= onsetMs + TOGETHER_MS);
      return new Set(together.map(({ namespace }) => namespace)).size >= needed;
    });
    if (first) slowSince.set(node, first.onsetMs);
  }
  return slowSince;
};

/**
 * Replaces the delays on slow nodes by one fault for each namespace, which names no other namespace. A delay that
 * comes with failures stays a fault of its own, and gets a doubt.
 */
export const withSharedSlowness = (
  all: readonly Disturbance[],
  facts: SlownessFacts,
): readonly Disturbance[] => {
  const delays = all.flatMap((each) => delayOf(each, facts) ?? []);
  const slowSince = slowNodes(delays, facts);
  // A delay that began long before its node became slow has another cause.
  const slowNodesOf = ({ nodes, fault }: Delay) =>
    [...nodes].filter((node) => fault.onsetMs >= (slowSince.get(node) ?? Infinity) - TOGETHER_MS);
  const delaysOnSlowNodes = new Map(
    delays.filter((each) => slowNodesOf(each).length > 0).map((each) => [each.fault, each]),
  );

  // The faults that stay as they are, or only get a doubt.
  const others = all.flatMap((fault) => {
    const delay = delaysOnSlowNodes.get(fault);
    if (delay === undefined) return fault;
    const doubt =
      'other namespaces on its node are slow too, so the delay may not explain the failures';
    return delay.isFailing ? { ...fault, doubt } : [];
  });

  // The remaining delays are merged into one fault for each namespace.
  const members = [...delaysOnSlowNodes.values()].filter(({ isFailing }) => !isFailing);
  const places = [...Map.groupBy(members, ({ namespace }) => namespace)].map(
    ([namespace, namespaceDelays]) =>
      faultAtPlace(
        {
          kind: 'Node',
          name: someOf([...new Set(namespaceDelays.flatMap(slowNodesOf))].sort()),
          // The place has no onset of its own, so the earliest delay dates the fault.
          onsetMs: Infinity,
          text: 'the workloads of several unrelated namespaces became slow there at the same time, so it may be short of CPU, disk or network',
          doubt: null,
          victims: [],
        },
        namespaceDelays.map(({ fault }) => fault),
        namespace,
      ),
  );
  return [...others, ...places];
};
