// SPDX-License-Identifier: Apache-2.0
/**
 * Preconditions that refuse to stop or start a pod when that may corrupt its data. No approval overrides them. In a
 * total outage, an undo passes in two cases that are unlikely to do harm, and asks with `dataWarnings`.
 */

import { because, type Clauses } from '../../../../base/domain/actions/approval-case.ts';
import { type PodFacts, serves } from '../../../../base/domain/actions/healing.ts';
import {
  isInFirstRun,
  startingWithData,
  startsBadlyWithoutClaim,
} from '../../../safety/pod-data.ts';
import { startupAllowanceMs } from '../../diagnose/release/slow-start.ts';
import type { Templates } from '../../diagnose/release/undo.ts';
import type { ActionFacts, Precondition } from '../action.ts';

/** A HealingAction that was recorded as automatic has no approver who could weigh a warning. */
const mayWarn = ({ isTotalOutage, record }: ActionFacts): boolean =>
  isTotalOutage === true && record.spec?.mode !== 'Auto';

/** Whether an approver may stop a pod that is still starting. */
const mayBeStopped = (pod: PodFacts, facts: ActionFacts): boolean =>
  mayWarn(facts) &&
  startsBadlyWithoutClaim(pod, facts.nowMs) &&
  !facts.peers.some(serves) &&
  facts.migrationLogs?.migratedBy === undefined;

/** A release that gives its pods more time to start expects a long start, such as one with a migration. */
const expectsLongStart = ({ from, to }: Templates): boolean =>
  startupAllowanceMs(from) > startupAllowanceMs(to);

const protectedAmong = (
  pods: readonly PodFacts[],
  facts: ActionFacts,
  templates: Templates | undefined,
): readonly PodFacts[] =>
  pods.filter(
    (pod) =>
      !mayBeStopped(pod, facts) || !templates || (isInFirstRun(pod) && expectsLongStart(templates)),
  );

/** The running Jobs beside which an approver may start pods: pods of the workload have the same claim already. */
const routineUsers = (facts: ActionFacts) =>
  (facts.claimUsers ?? []).filter(
    ({ claim, endMs, isRoutine }) =>
      isRoutine &&
      endMs === Infinity &&
      mayWarn(facts) &&
      facts.peers.some(({ claims }) => claims.includes(claim)),
  );

/** Warns of what the preconditions let pass in a total outage. */
export const dataWarnings = (stopped: readonly PodFacts[], facts: ActionFacts): Clauses => {
  const pod = stopped.find(
    (each) => mayBeStopped(each, facts) && startingWithData([each], facts.nowMs),
  );
  const [job] = routineUsers(facts);
  return [
    because(
      'DataAtRisk',
      pod &&
        `pod ${pod.name} is stopped before its time to start is over: it has no volume claim, but may be migrating a database, so check its log`,
    ),
    because(
      'DataAtRisk',
      job &&
        `${job.user} keeps running on PersistentVolumeClaim ${job.claim} while pods start on it`,
    ),
  ];
};

/** Names a Job or a single pod that is using a volume claim on which the action would start a pod. */
const claimInUse = (facts: ActionFacts): string | null => {
  const { claimUsers = [], peers, workload } = facts;
  const routine = routineUsers(facts);
  const blocker = claimUsers.find((user) => {
    const { claim, endMs, isTask, writes } = user;
    const isRunning = endMs === Infinity;
    if (!isRunning || routine.includes(user)) return false;
    const mounting = peers.filter(({ claims, deleting }) => claims.includes(claim) && !deleting);
    // The user is a long-running pod. If pods of the workload mount the claim too, the two share it by design.
    if (!isTask) return mounting.length === 0;
    // A Job that only reads is taken for a backup. If it already runs beside several pods of the workload, one more pod
    // does not disturb it. A Job that writes may be a restore, and always blocks.
    const isHarmlessBackup = !writes && mounting.length > 1 && mounting.some(({ ready }) => ready);
    return !isHarmlessBackup;
  });
  if (blocker === undefined) return null;
  const purpose = blocker.isRoutine ? '' : ', as for a restore or a backup';
  return `${blocker.user} is using PersistentVolumeClaim ${blocker.claim}${purpose}, so no pod of ${workload.ref.name} is started on it: wait until that has ended`;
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

/**
 * @param stopped returns the pods that the action stops, by an eviction or through a rollout
 * @param templatesOf for an undo: returns the present template and the one that it restores
 */
export const dataPreconditions = <Params>(
  stopped: (facts: ActionFacts<Params>) => readonly PodFacts[],
  templatesOf?: (facts: ActionFacts<Params>) => Templates | undefined,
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
      const inFirstRun = protectedAmong(stopped(facts), facts, templatesOf?.(facts)).filter(
        isInFirstRun,
      );
      const starting = startingWithData(inFirstRun, facts.nowMs);
      if (starting !== null) return starting;
      return facts.workload.desiredReplicas === 0 ? claimInUse(facts) : null;
    },
  },
  {
    title:
      'Has each pod that may hold data, and would be stopped, had the time that its startup probe allows?',
    reason: 'TargetBusy',
    objection: (facts) =>
      startingWithData(protectedAmong(stopped(facts), facts, templatesOf?.(facts)), facts.nowMs),
    manualStep: (facts) => waitStep('its pods have had their time to start', facts),
  },
  {
    title: 'Are the volume claims on which pods would start free of running Jobs?',
    reason: 'TargetBusy',
    objection: claimInUse,
    manualStep: (facts) => waitStep('nothing else uses its volume', facts),
  },
];
