// SPDX-License-Identifier: Apache-2.0
/**
 * The restart of the one pod that has stopped being Ready while the other replicas are. It needs no telemetry: the
 * status of the pods is the only evidence.
 */
import { isOnlyUnready } from '../../../../base/domain/actions/healing.ts';
import { UNAVAILABLE } from '../../../../base/domain/evidence/outage.ts';
import type { ActionFacts, Precondition } from '../../execute/action.ts';
import { notBusyWorker } from '../../execute/shared/busy-worker.ts';

/** True for the restart that this file is about. A rule on the same trigger has its own checks. */
const isForOutage = ({ evidence, rule }: ActionFacts): boolean =>
  !rule && evidence?.detector === UNAVAILABLE;

/** Says why such a restart needs approval; `null` for any other restart. */
export const unreadyOnPurpose = (facts: ActionFacts): string | null =>
  isForOutage(facts)
    ? `pod ${facts.target.name} is no longer Ready while the other replicas are, so a restart may help, unless it is a standby or busy with long work`
    : null;

export const stillUnready: Precondition = {
  title:
    'For the trigger `unavailable`: is the pod still the only one that has stopped being Ready?',
  reason: 'SignalCleared',
  objection: (facts) =>
    isForOutage(facts) && !isOnlyUnready(facts.target, facts.peers)
      ? `pod ${facts.target.name} has recovered or restarted, or other replicas are not Ready either`
      : null,
};

export const notBusy = notBusyWorker(isForOutage);
