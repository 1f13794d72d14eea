// SPDX-License-Identifier: Apache-2.0
/** When stopping or starting a pod may corrupt its data. No approval overrides this. Pure. */

import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import { startingWithData } from '../../../safety/pod-data.ts';
import type { ActionFacts, Precondition } from '../action.ts';

const claimInUse = ({ claimUsers = [], peers, workload }: ActionFacts): string | null => {
  const found = claimUsers.find(({ claim, endMs, isTask, writes }) => {
    const own = peers.filter(({ claims, deleting }) => claims.includes(claim) && !deleting);
    // A backup that runs beside several writers is not disturbed by another. A Job that writes may be a restore.
    const isShared = !writes && own.length > 1 && own.some(({ ready }) => ready);
    return endMs === Infinity && (isTask ? !isShared : own.length === 0);
  });
  return found === undefined
    ? null
    : `${found.user} is using PersistentVolumeClaim ${found.claim}, as for a restore or a backup, so no pod of ${workload.ref.name} is started on it: wait until that has ended`;
};

/** It takes the place of the Incident's advice, which would be to do the refused thing by hand. */
export const waitStep = (until: string, { workload: { ref } }: ActionFacts) => ({
  purpose: `do not roll back, restart or scale ${ref.name} until ${until}`,
  command: `kubectl get pods -n ${ref.namespace}`,
  loses: 'nothing',
});

const isInFirstRun = ({ containers }: PodFacts): boolean =>
  containers.every(({ restartCount }) => restartCount === 0);

/** @param stopped the pods that the action evicts, or has their controller replace */
export const dataPreconditions = <Params>(
  stopped: (facts: ActionFacts<Params>) => readonly PodFacts[],
): readonly Precondition<Params>[] => [
  {
    // An approval must not take effect the moment that a conversion or a restore ends. But a crash loop, or a
    // CronJob beside running pods, would end one request after the other.
    title:
      'Since it was planned, has no pod with data begun to start, and no Job taken the volume of a stopped workload?',
    reason: 'TargetChanged',
    objection: (facts) =>
      facts.record.spec === undefined
        ? null
        : (startingWithData(stopped(facts).filter(isInFirstRun), facts.nowMs) ??
          (facts.workload.desiredReplicas === 0 ? claimInUse(facts) : null)),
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
