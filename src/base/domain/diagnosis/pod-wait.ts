// SPDX-License-Identifier: Apache-2.0
/**
 * Recognizes pods that wait for something outside their program: a node, or a readiness gate. Such a wait says nothing
 * about the program, so it counts against neither a release nor a remedy.
 */
import type { PodFacts } from '../actions/healing.ts';

export interface ExternalWait {
  readonly for: 'Node' | 'ReadinessGate';
  /** Completes the sentence "pod NAME ...", as in `is waiting for a node`. */
  readonly text: string;
}

/** Returns `null` if the pod is Ready, or if its own containers keep it from being Ready. */
export const externalWaitOf = ({
  phase,
  nodeName,
  closedGates,
}: Pick<PodFacts, 'phase' | 'nodeName' | 'closedGates'>): ExternalWait | null => {
  if (phase === 'Pending' && nodeName === null)
    return { for: 'Node', text: 'is waiting for a node' };
  // `closedGates` is set only if the containers are Ready, so they are not what the pod waits for.
  const waitsForGate = closedGates !== undefined;
  if (!waitsForGate) return null;
  const gates =
    closedGates.length === 0 ? 'a readiness gate' : `readiness gate ${closedGates.join(' and ')}`;
  return { for: 'ReadinessGate', text: `has Ready containers and is waiting for ${gates}` };
};

/** A container with this many restarts keeps crashing. */
const CRASH_LOOP_RESTARTS = 2;

/** Returns the wait of the first unready pod, if all unready pods have an external wait and none keeps crashing. */
export const sharedWaitOf = (pods: readonly PodFacts[]): ExternalWait | null => {
  const unready = pods.filter(({ ready, deleting }) => !ready && !deleting);
  const isWaiting = (pod: PodFacts): boolean =>
    externalWaitOf(pod) !== null &&
    pod.containers.every(({ restartCount }) => restartCount < CRASH_LOOP_RESTARTS);
  const [first] = unready;
  if (first === undefined || !unready.every(isWaiting)) return null;
  const wait = externalWaitOf(first);
  return wait && { ...wait, text: `pod ${first.name} ${wait.text}` };
};

/** Matches the fields of a pod template that can cause each wait. */
export const FIELDS_BEHIND: Readonly<Record<ExternalWait['for'], RegExp>> = {
  Node: /nodeSelector|nodeName|affinity|tolerations|topology|schedul|resource|ports|volumes|ClassName|hostNetwork/,
  ReadinessGate: /readinessGates|ports|hostNetwork/,
};
