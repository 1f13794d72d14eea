// SPDX-License-Identifier: Apache-2.0
/**
 * Checks whether the nodes explain the failing pods of one workload. Nodes are read only if the pods point to them.
 */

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

/** The ways in which an image for another OS or architecture fails. */
const WRONG_PLATFORM_REASONS = ['Crashing', 'ImageUnavailable', 'ContainerNotCreated'];

/**
 * Finds the pods that fail only because their node was stopped on purpose. A drain leaves the pods of DaemonSets and
 * static pods, and some clouds keep the Node of a machine that they have stopped.
 */
export const leftOnStoppedNodes = (
  { ref }: WorkloadFacts,
  pods: readonly ObservedPod[],
  { nodes, nowMs, afterMs }: Pick<Evaluation, 'nodes' | 'nowMs' | 'afterMs'>,
): readonly ObservedPod[] => {
  // Looking at half of `afterMs` starts the read of the Nodes early, so that they are known before a finding is due.
  const troubledNodePods = pods.filter(
    ({ facts, trouble }) =>
      trouble &&
      (isOnEachNode(ref.kind) || facts.isStatic) &&
      nowMs - trouble.sinceMs >= afterMs / 2,
  );
  if (troubledNodePods.length === 0) return troubledNodePods;
  const stopped = new Set(nodes()?.flatMap(({ name, isStopped }) => (isStopped ? name : [])));
  return troubledNodePods.filter(({ facts }) => stopped.has(facts.nodeName ?? ''));
};

const nodesOf = (pods: readonly PodFacts[]) =>
  new Set(pods.flatMap(({ nodeName }) => nodeName ?? []));

/** Returns the distinct platforms of some nodes, such as `linux/arm64`. */
const platformsOf = (names: ReadonlySet<string>, { nodes }: Evaluation): readonly string[] => {
  const platforms = (nodes() ?? [])
    .filter(({ name }) => names.has(name))
    .map(({ labels }) =>
      ['os', 'arch'].flatMap((key) => labels[`kubernetes.io/${key}`] ?? []).join('/'),
    );
  return [...new Set(platforms.filter(Boolean))];
};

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
  // The nodes explain nothing if the template works nowhere, or also works on a node where it fails.
  if (working.size === 0 || !failing.isDisjointFrom(working)) return finding;
  const failingPlatforms = platformsOf(failing, evaluation);
  const workingPlatforms = platformsOf(working, evaluation);
  const place = `node ${someOf([...failing].sort())}`;
  const others = counted(working.size, 'other node');
  const arePlatformsKnown = failingPlatforms.length > 0 && workingPlatforms.length > 0;
  if (arePlatformsKnown && failingPlatforms.every((each) => !workingPlatforms.includes(each)))
    return {
      ...finding,
      message: `its pods fail on ${place} (${someOf(failingPlatforms)}) and work on ${others} (${someOf(workingPlatforms)}): ${finding.message}`,
      fix: `check that the image is built for ${someOf(failingPlatforms)}, or keep the pods off such nodes with a nodeSelector`,
    };
  // Only a DaemonSet has a pod on every node. For other kinds, the node of a failing replica may be chance.
  return isOnEachNode(ref.kind)
    ? { ...finding, message: `its pods fail on ${place} and work on ${others}: ${finding.message}` }
    : finding;
};
