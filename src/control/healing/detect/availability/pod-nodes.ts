// SPDX-License-Identifier: Apache-2.0
/** What the nodes say about the failing pods of one workload. They are read only if the pods point to them. Pure. */

import {
  type PodFacts,
  serves,
  type WorkloadFacts,
} from '../../../../base/domain/actions/healing.ts';
import { isOnEachNode } from '../../../../base/domain/cluster/workload-kinds.ts';
import { someOf } from '../../../../base/domain/evidence/platform.ts';
import { counted } from '../../../../base/domain/text/format.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { Evaluation, Finding } from './finding.ts';

/** How an image for another platform fails. */
const WRONG_PLATFORM_REASONS = ['Crashing', 'ImageUnavailable', 'ContainerNotCreated'];

/** A drain leaves the pods of DaemonSets and static pods, and some clouds keep the Node of a machine that they have stopped. */
export const leftOnStoppedNodes = (
  { ref }: WorkloadFacts,
  pods: readonly ObservedPod[],
  { nodes, nowMs, afterMs }: Pick<Evaluation, 'nodes' | 'nowMs' | 'afterMs'>,
): readonly ObservedPod[] => {
  const bound = pods.filter(
    ({ facts, trouble }) =>
      trouble &&
      (isOnEachNode(ref.kind) || facts.isStatic) &&
      nowMs - trouble.sinceMs >= afterMs / 2,
  );
  if (bound.length === 0) return bound;
  const stopped = new Set(nodes()?.flatMap(({ name, isStopped }) => (isStopped ? name : [])));
  return bound.filter(({ facts }) => stopped.has(facts.nodeName ?? ''));
};

const nodesOf = (pods: readonly PodFacts[]) =>
  new Set(pods.flatMap(({ nodeName }) => nodeName ?? []));

/** Names the nodes of the failing pods, if the same template works on all others. */
export const withNodes = (
  finding: Finding,
  { ref }: WorkloadFacts,
  peers: readonly PodFacts[],
  evaluation: Evaluation,
): Finding => {
  const { reason, pods = [] } = finding;
  if (!WRONG_PLATFORM_REASONS.includes(reason)) return finding;
  const failing = nodesOf(pods);
  const working = nodesOf(
    peers.filter(
      (pod) => serves(pod) && pod.templateHash === pods[0]?.templateHash && !pods.includes(pod),
    ),
  );
  if (working.size === 0 || [...failing].some((name) => working.has(name))) return finding;
  const [here = [], there = []] = [failing, working].map((names) => [
    ...new Set(
      evaluation
        .nodes()
        ?.filter(({ name }) => names.has(name))
        .map(({ labels }) =>
          ['os', 'arch'].flatMap((key) => labels[`kubernetes.io/${key}`] ?? []).join('/'),
        )
        .filter(Boolean),
    ),
  ]);
  const [place, others] = [
    `node ${someOf([...failing].sort())}`,
    counted(working.size, 'other node'),
  ];
  if (here.length > 0 && there.length > 0 && here.every((each) => !there.includes(each)))
    return {
      ...finding,
      message: `its pods fail on ${place} (${someOf(here)}) and work on ${others} (${someOf(there)}): ${finding.message}`,
      fix: `check that the image is built for ${someOf(here)}, or keep the pods off such nodes with a nodeSelector`,
    };
  // Any replica of another kind has a node, which says nothing by itself.
  return isOnEachNode(ref.kind)
    ? { ...finding, message: `its pods fail on ${place} and work on ${others}: ${finding.message}` }
    : finding;
};
