// SPDX-License-Identifier: Apache-2.0
/** Waits of a pod that say nothing about its program, and so count against neither a release nor a remedy. */
import type { PodFacts } from './healing.ts';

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
