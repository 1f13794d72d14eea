// SPDX-License-Identifier: Apache-2.0
/**
 * The action `restart` replaces one pod: a leaking pod, the blocker of a deadlock, or the pod at the root of a
 * symptom. The planner calls propose.ts; the executor calls the rest of this action.
 *
 * Where a second pod is harmless, the pod is first released from its ReplicaSet, and is evicted once its replacement
 * is Ready. Then no ready replica is lost, and a PodDisruptionBudget allows it even with a single replica. Otherwise
 * the pod is evicted first. An eviction respects PodDisruptionBudgets and the grace period, and its preconditions
 * restrict it to the pod that the guards evaluated.
 */

import { because } from '../../../../base/domain/actions/approval-case.ts';
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import { DEADLOCK } from '../../../../base/domain/evidence/deadlock.ts';
import { UNAVAILABLE } from '../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { SeenWorkload } from '../../../gather/workloads.ts';
import type { Action, ActionFacts, Intent } from '../../execute/action.ts';
import { ALL_GUARDS } from '../../execute/shared/all-guards.ts';
import { bufferAtRisk } from '../../execute/shared/buffer.ts';
import { stateAtRisk } from '../../execute/shared/data-at-risk.ts';
import { jobReads, jobsAtRisk } from '../../execute/shared/data-jobs.ts';
import { nodeAtRisk } from '../../execute/shared/node-at-risk.ts';
import {
  giveBack,
  release,
  releaseAnnotationOf,
} from '../../execute/shared/replacement/release.ts';
import { predictReplacement, replacesPods } from '../../execute/shared/replacement/replace.ts';
import { checkSymptom, unlessSuperseded } from '../../execute/shared/symptom-check.ts';
import { evict } from '../../execute/shared/writes.ts';
import { verifyPod } from '../../execute/trial/trial-pod.ts';
import { checkLeak } from './check.ts';
import { checkDeadlock } from './check-deadlock.ts';
import { evictedPods, unconfirmedDeadlock } from './deadlock.ts';
import { exceptionReason, exceptionsOf, leaksInStuckRollout } from './exceptions.ts';
import { type RestartParams, resolveOrder, restartParams } from './order.ts';
import { plannedGap } from './planned-gap.ts';
import { preconditions } from './preconditions.ts';
import { proposal } from './propose.ts';
import { argoNotAllowed } from './rollout.ts';
import { asRule } from './rule.ts';
import { settleRelease, settleRestart } from './settle.ts';
import { unconfirmedLeak, unconfirmedSymptom } from './single-source.ts';
import { mayStayBesideSpare, whileMemoryMayLevelOff } from './spare.ts';
import { unprovenLeak, unprovenThrashing } from './unproven.ts';
import { unreadyOnPurpose } from './unready.ts';

const isReplacementFirst = ({ params }: ActionFacts<RestartParams>): boolean =>
  params.order === 'ReplacementFirst';

/** Only a released pod can be given back. If the pod is evicted first, there is nothing to undo. */
const undo = (facts: ActionFacts<RestartParams>): readonly Intent[] => {
  const { target } = facts;
  const hash = target.templateHash;
  return isReplacementFirst(facts) && target.controller !== null
    ? [giveBack(target, { hash, owner: target.controller })]
    : [];
};

/**
 * Evicts or gives back a released pod whose record no longer exists, by the same rules as with a record. `null` means
 * that nothing is written now.
 * @param isLast there is no later attempt, as at uninstall
 */
const recover = (
  pod: PodFacts,
  seen: SeenWorkload,
  { nowMs, isLast }: { readonly nowMs: UnixMs; readonly isLast: boolean },
): Intent | null => {
  const annotation = releaseAnnotationOf(pod);
  const servedBefore = seen.workload?.desiredReplicas ?? 0;
  const settled = settleRelease({ uid: pod.uid, servedBefore }, seen, nowMs);
  if (pod.deleting) return null;
  // A trial evicts its pod only after a comparison, which cannot be made without the record.
  if (annotation?.isTrial) return giveBack(pod, annotation);
  // The annotation says to which ReplicaSet the pod belongs, so without it the pod cannot be given back.
  if (annotation === null || settled.kind === 'settled') return evict({ target: pod }, 0);
  const isOutOfTime = isLast || nowMs > Date.parse(annotation.until);
  // `keepWaiting` means that giving the pod back now would do harm, so it overrides the deadline.
  const mayWait = settled.kind === 'waiting' && (settled.keepWaiting || !isOutOfTime);
  return mayWait ? null : giveBack(pod, annotation);
};

export const restart: Action<'restart', RestartParams> = {
  id: 'restart',
  ...proposal,
  title: 'Evicts one pod, so that its workload replaces it.',
  params: restartParams,
  ...replacesPods,
  guards: ALL_GUARDS,
  reads: () => ({}),
  dependencies: jobReads,
  preconditions,
  whyAsk: (facts) => [
    because('SingleSource', unconfirmedDeadlock(facts)),
    because('SingleSource', unconfirmedSymptom(facts)),
    because('SingleSource', unconfirmedLeak(facts)),
    because('EarlierFix', unprovenLeak(facts)),
    because('NoContrast', unprovenThrashing(facts)),
    because('MayBeIntended', unreadyOnPurpose(facts)),
    because('ServiceGap', plannedGap(facts)),
    because('ServiceGap', exceptionReason(facts)),
    because('DataAtRisk', stateAtRisk(facts)),
    because('DataAtRisk', bufferAtRisk(facts)),
    jobsAtRisk(facts),
    because('NodeAgent', nodeAtRisk(facts)),
    because('ArgoRollout', argoNotAllowed(facts)),
  ],
  asRule,
  resolve: resolveOrder,
  predict: (facts) => {
    const states = predictReplacement(
      facts,
      evictedPods(facts),
      isReplacementFirst(facts),
      leaksInStuckRollout(facts),
    );
    // If a planned gap is offered, `mayStopOne` on the present state tells the guards that an approver may accept it.
    if (plannedGap(facts) === null) return states;
    return states.map((state, index) => (index === 0 ? { ...state, mayStopOne: true } : state));
  },
  intents: (facts) =>
    isReplacementFirst(facts)
      ? [release(facts, mayStayBesideSpare(facts)), evict(facts, 1)]
      : [facts.target, ...(facts.together ?? [])].map((target, seq) => evict({ target }, seq)),
  ownSpec: (facts) => {
    const exceptions = exceptionsOf(facts);
    return exceptions.length > 0 ? { exceptions } : {};
  },
  settle: (input) => {
    const result = settleRestart(input);
    if (result.kind !== 'settled') return result;
    return whileMemoryMayLevelOff(input) ?? result;
  },
  recover,
  verify: (input) => {
    const { type, since } = input.record.spec.cause;
    if (type === DEADLOCK) return checkDeadlock(input);
    if (type === UNAVAILABLE)
      return unlessSuperseded(input, verifyPod(input, input.record.status?.replacement));
    // The cause is now a symptom or a leak, and only a symptom records when it began.
    const isLeak = since === undefined;
    return isLeak ? checkLeak(input) : checkSymptom(input);
  },
  undo: {
    reason:
      'An eviction cannot be undone. The workload creates a replacement from the same template.',
    intents: undo,
  },
};
