// SPDX-License-Identifier: Apache-2.0
/**
 * What must hold before `restartWorkload` replaces a pod. It is checked for the first pod, and again for each further
 * pod.
 */

import { isNotReadyYet } from '../../../../base/domain/actions/healing.ts';
import {
  comparesAfterwards,
  FAILS_ALL,
  isByRequests,
} from '../../../../base/domain/actions/trial.ts';
import { hasStoppedServing, isCrashing } from '../../diagnose/restart/pods.ts';
import type { ActionFacts, Precondition } from '../../execute/action.ts';
import { noFailedImage } from '../../execute/images/known.ts';
import { mayBeWorking, notBusyWorker } from '../../execute/shared/busy-worker.ts';
import { dataAtRisk, whyHoldsFiles } from '../../execute/shared/data-at-risk.ts';
import { jobPreconditions } from '../../execute/shared/data-jobs.ts';
import { dataPreconditions } from '../../execute/shared/data-safety.ts';
import { isNamedPod, noOtherMemberOut } from '../../execute/shared/replacement/choice.ts';
import {
  blockingBudget,
  blockingRollout,
  supportedOwner,
  withinMaxUnavailable,
} from '../../execute/shared/replacement/preconditions.ts';
import { surgeBlocker } from '../../execute/shared/replacement/surge.ts';
import { isReplacementFirst, startsReplacementFirst } from './remedy.ts';
import { storePreconditions } from './store.ts';

/** True if the action has already replaced its first pod, and the target is one of the others. */
const isFurtherPod = ({ target, record }: ActionFacts): boolean =>
  record.spec !== undefined && record.spec.target.uid !== target.uid;

/**
 * True if the target is a further pod that needs no evidence of its own. A rule, which has no `trial`, replaces all
 * pods anyway. A trial gets this far only if its first new pod has done clearly better, unless it compares afterwards.
 */
const followsFirstPod = (facts: ActionFacts): boolean =>
  isFurtherPod(facts) && (facts.trial === undefined || !comparesAfterwards(facts.trial));

/**
 * True if the kubelet no longer reports the failure that the trial is for. The readiness of a backend (`client` is set)
 * shows nothing, because it is the client that fails.
 */
const hasRecovered = ({ trial, target, nowMs }: ActionFacts): boolean => {
  if (trial?.measure === 'Survival') return !isCrashing(target, nowMs);
  return trial?.measure === 'Readiness' && !trial.client && target.ready;
};

/**
 * True if the first pod has restarted since the action was planned, which may have ended the failure already. This
 * applies only where that pod was running then: if requests or a client showed the failure. A pod that has become
 * unready without a restart does not count.
 */
const isStartingAgain = ({ trial, target, record }: ActionFacts): boolean => {
  if (!trial || !(isByRequests(trial) || comparesAfterwards(trial))) return false;
  const isFirstPod = target.uid === record.spec?.target.uid;
  return isFirstPod && !target.ready && !hasStoppedServing(target);
};

/** True if the pod template has changed since the HealingAction was created; false while there is none yet. */
const hasNewTemplate = ({ trial, rule, record, target, peers, workload }: ActionFacts): boolean => {
  if (!record.spec) return false;
  const { revision } = workload.update;
  if (revision !== '') return revision !== (trial ?? rule)?.revision;
  // The workload reports no revision, so only its new pods can show another template.
  const { peersBefore } = record.spec;
  return peers.some(
    ({ uid, templateHash }) => !peersBefore.includes(uid) && templateHash !== target.templateHash,
  );
};

export const preconditions: readonly Precondition[] = [
  supportedOwner,
  noFailedImage,
  {
    title: 'If the kubelet reported the failure: has the pod still not recovered?',
    reason: 'SignalCleared',
    objection: (facts) => (hasRecovered(facts) ? `pod ${facts.target.name} has recovered` : null),
  },
  {
    title:
      'If requests showed the failure: is the first pod still running, and not starting again?',
    reason: 'TargetChanged',
    objection: (facts) =>
      isStartingAgain(facts) ? `pod ${facts.target.name} has restarted` : null,
  },
  {
    title: 'Does the workload still have the pod template that the request was made for?',
    reason: 'TargetChanged',
    objection: (facts) => {
      const { kind, name } = facts.workload.ref;
      return hasNewTemplate(facts) ? `${kind} ${name} got another pod template` : null;
    },
  },
  {
    // The pod may be crashing on its own data files, of which there may be no other copy.
    title: 'For a crash loop: is the pod free of volumes that may hold data?',
    reason: 'NotConfident',
    objection: (facts) =>
      facts.trial?.suspicion === 'LeftoverFiles' && whyHoldsFiles(facts.target)
        ? dataAtRisk(facts)
        : null,
  },
  isNamedPod((facts) => facts.trial?.suspicion === 'StuckUpdate' || followsFirstPod(facts)),
  ...storePreconditions,
  {
    title: 'If a pod that still serves would stop first: has no new process failed to start?',
    reason: 'TargetBusy',
    objection: (facts) => {
      // If other pods crash, or new ones do not become Ready, the target may work only because it started before the
      // fault. Its replacement would then fail too. Without a known onset, no pod counts as new.
      const { trial, target, peers, evidence, sinceMs = Infinity, nowMs } = facts;
      // For a backend, the error share is that of its client, and does not show whom the backend still serves.
      const servesNobody = (evidence?.measures['errorShare'] ?? 0) >= FAILS_ALL && !trial?.client;
      if (!trial || isReplacementFirst(facts) || !target.ready || servesNobody) return null;
      const failed = peers.find(
        (pod) =>
          !pod.deleting &&
          (isCrashing(pod, nowMs) || (pod.createdAtMs > sinceMs && isNotReadyYet(pod))),
      );
      return failed && failed.uid !== target.uid
        ? `pod ${target.name} still serves, and its replacement may not start, because pod ${failed.name} has not`
        : null;
    },
  },
  // A pod that blocks an update is replaced for its outdated template, so it does not matter whether it is busy.
  notBusyWorker(({ trial }) => trial?.suspicion !== 'StuckUpdate'),
  {
    title: 'For each further unready worker: does its CPU usage show it to be idle?',
    reason: 'NotConfident',
    objection: (facts) => {
      const { trial, target } = facts;
      return isFurtherPod(facts) && trial?.suspicion === 'NotReady' && mayBeWorking(facts)
        ? `pod ${target.name} may be busy with a long job, and the new pod Ready only because it has none; metrics-server does not say which, so read the logs of the old pods, and delete those that hang`
        : null;
    },
  },
  ...dataPreconditions(({ target }) => [target]),
  {
    title: 'Is the workload free of a rollout in progress, other than one that waits for this pod?',
    reason: 'TargetBusy',
    objection: (facts) =>
      facts.trial?.suspicion === 'StuckUpdate' ? null : blockingRollout(facts),
  },
  withinMaxUnavailable,
  noOtherMemberOut,
  ...jobPreconditions,
  {
    title: 'Do the PodDisruptionBudgets allow the eviction once the replacement is Ready?',
    reason: 'PDBBlocked',
    objection: blockingBudget,
  },
  {
    title: 'If the replacement is to start first, can it still?',
    reason: 'TargetChanged',
    objection: (facts) =>
      facts.record.spec && startsReplacementFirst(facts.record.spec) ? surgeBlocker(facts) : null,
  },
];
