// SPDX-License-Identifier: Apache-2.0
/** Preconditions that refuse to stop or start a pod when that may corrupt its data. No approval overrides them. */

import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import { startingWithData } from '../../../safety/pod-data.ts';
import type { ActionFacts, Precondition } from '../action.ts';

/** Names a Job or a single pod that is using a volume claim on which the action would start a pod. */
const claimInUse = ({ claimUsers = [], peers, workload }: ActionFacts): string | null => {
  const blocker = claimUsers.find(({ claim, endMs, isTask, writes }) => {
    const isRunning = endMs === Infinity;
    if (!isRunning) return false;
    const mounting = peers.filter(({ claims, deleting }) => claims.includes(claim) && !deleting);
    // The user is a long-running pod. If pods of the workload mount the claim too, the two share it by design.
    if (!isTask) return mounting.length === 0;
    // A Job that only reads is taken for a backup. If it already runs beside several pods of the workload, one more pod
    // does not disturb it. A Job that writes may be a restore, and always blocks.
    const isHarmlessBackup = !writes && mounting.length > 1 && mounting.some(({ ready }) => ready);
    return !isHarmlessBackup;
  });
  if (blocker === undefined) return null;
  return `${blocker.user} is using PersistentVolumeClaim ${blocker.claim}, as for a restore or a backup, so no pod of ${workload.ref.name} is started on it: wait until that has ended`;
};

/**
 * Advises the user to wait. This replaces the Incident's usual advice, which would be to do the refused action by
 * hand.
 */
export const waitStep = (until: string, { workload: { ref } }: ActionFacts) => ({
  purpose: `do not roll back, restart or scale ${ref.name} until ${until}`,
  command: `kubectl get pods -n ${ref.namespace}`,
  loses: 'nothing',
});

const isInFirstRun = ({ containers }: PodFacts): boolean =>
  containers.every(({ restartCount }) => restartCount === 0);

/** @param stopped returns the pods that the action stops, by an eviction or through a rollout */
export const dataPreconditions = <Params>(
  stopped: (facts: ActionFacts<Params>) => readonly PodFacts[],
): readonly Precondition<Params>[] => [
  {
    // The two rows below only delay an action. This one comes first and ends a request that exists already, so that its
    // approval does not take effect the moment that a conversion or a restore ends. Crash loops, and Jobs beside
    // running pods, are left to the rows below, because they would end one request after the other.
    title:
      'Since it was planned, has no pod with data begun to start, and no Job taken the volume of a stopped workload?',
    reason: 'TargetChanged',
    objection: (facts) => {
      const isRecorded = facts.record.spec !== undefined;
      if (!isRecorded) return null;
      const starting = startingWithData(stopped(facts).filter(isInFirstRun), facts.nowMs);
      if (starting !== null) return starting;
      return facts.workload.desiredReplicas === 0 ? claimInUse(facts) : null;
    },
  },
  {
    title:
      'Has each pod that may hold data, and would be stopped, had the time that its startup probe allows?',
    reason: 'TargetBusy',
    objection: (facts) => startingWithData(stopped(facts), facts.nowMs),
    manualStep: (facts) => waitStep('its pods have had their time to start', facts),
  },
  {
    title: 'Are the volume claims on which pods would start free of running Jobs?',
    reason: 'TargetBusy',
    objection: claimInUse,
    manualStep: (facts) => waitStep('nothing else uses its volume', facts),
  },
];
