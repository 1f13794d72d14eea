// SPDX-License-Identifier: Apache-2.0
/** Waits of a pod that say nothing about its program, and so count against neither a release nor a remedy. */
import type { PodFacts } from '../actions/healing.ts';

export interface ExternalWait {
  readonly for: 'Node' | 'ReadinessGate';
  /** Follows "pod NAME ". */
  readonly text: string;
}

/** `null`: the pod is Ready, or its own containers keep it from that. */
export const externalWaitOf = ({
  phase,
  nodeName,
  closedGates,
}: Pick<PodFacts, 'phase' | 'nodeName' | 'closedGates'>): ExternalWait | null => {
  if (phase === 'Pending' && nodeName === null)
    return { for: 'Node', text: 'is waiting for a node' };
  if (closedGates === undefined) return null;
  const gates =
    closedGates.length === 0 ? 'a readiness gate' : `readiness gate ${closedGates.join(' and ')}`;
  return { for: 'ReadinessGate', text: `has Ready containers and is waiting for ${gates}` };
};

/** Returns a wait if every pod that is not Ready has one, and none of them keeps crashing. Its text names the pod. */
export const sharedWaitOf = (pods: readonly PodFacts[]): ExternalWait | null => {
  const unready = pods.filter(({ ready, deleting }) => !ready && !deleting);
  const isWaiting = (pod: PodFacts): boolean =>
    externalWaitOf(pod) !== null && pod.containers.every(({ restartCount }) => restartCount < 2);
  const [first] = unready;
  const wait = first && unready.every(isWaiting) && externalWaitOf(first);
  return wait ? { ...wait, text: `pod ${first.name} ${wait.text}` } : null;
};

/** Matches the fields of a pod template that can cause each wait. */
export const FIELDS_BEHIND: Readonly<Record<ExternalWait['for'], RegExp>> = {
  Node: /nodeSelector|nodeName|affinity|tolerations|topology|schedul|resource|ports|volumes|ClassName|hostNetwork/,
  ReadinessGate: /readinessGates|ports|hostNetwork/,
};
