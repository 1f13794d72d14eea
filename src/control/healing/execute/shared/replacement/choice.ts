// SPDX-License-Identifier: Apache-2.0
/**
 * Preconditions about which pod of a workload may be stopped: not a healthy pod while another has the fault, and not a
 * pod with data while another replica is down. No approval overrides them.
 */

import type { PodFacts } from '../../../../../base/domain/actions/healing.ts';
import { isBlocker } from '../../../../../base/domain/evidence/deadlock.ts';
import { LOG_TEXT } from '../../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../../base/domain/runtime/clock.ts';
import { isLiving } from '../../../../gather/population.ts';
import { nameList } from '../../../../safety/object-names.ts';
import { whyStateful } from '../../../../safety/pod-data.ts';
import { isCrashing } from '../../../diagnose/restart/pods.ts';
import type { ActionFacts, Precondition } from '../../action.ts';

interface Members {
  /** All pods of the workload. */
  readonly peers: readonly PodFacts[];
  readonly desiredReplicas: number;
  readonly faultyPod?: PodFacts | undefined;
  readonly nowMs: UnixMs;
}

const isUp = (pod: PodFacts, nowMs: UnixMs): boolean => pod.ready && !isCrashing(pod, nowMs);

/** Says which other replica is faulty, down or missing; `null` if none is. */
const whoIsOut = (pod: PodFacts, members: Members): string | null => {
  const { peers, desiredReplicas, faultyPod, nowMs } = members;
  if (faultyPod && faultyPod.uid !== pod.uid) return `pod ${faultyPod.name} has the fault`;
  const others = peers.filter((each) => each.uid !== pod.uid && isLiving(each));
  const down = others.filter((each) => !isUp(each, nowMs)).map(({ name }) => name);
  if (down.length > 0) return `these pods are not Ready or keep crashing: ${nameList(down)}`;
  const missing = desiredReplicas - 1 - others.length;
  return missing > 0 ? `${missing} of its ${desiredReplicas} replicas are missing` : null;
};

/**
 * Keeps a Ready pod while another replica is down, because losing two members can cost a store its quorum or its
 * data. That also holds for the pod that the cause names, which may only be a witness.
 */
const whyHealthyPodStays = (pod: PodFacts, members: Members): string | null => {
  const out = isUp(pod, members.nowMs) ? whoIsOut(pod, members) : null;
  return out && `pod ${pod.name} works and may hold data, so it is not stopped while ${out}`;
};

/** Repeats `noOtherMemberOut` just before an eviction, from the pods alone; `null` if the pod may be stopped. */
export const whyMemberStays = (pod: PodFacts, members: Members): string | null =>
  whyStateful(pod) === null ? null : whyHealthyPodStays(pod, members);

export const noOtherMemberOut: Precondition = {
  title:
    'If the pod works and may hold data: is every other replica present and Ready, and not named as the cause?',
  reason: 'TargetBusy',
  objection: (facts) => {
    const { target, peers, workload, faultyPod, evidence, nowMs } = facts;
    const mayHoldData = whyStateful(target) !== null || target.runsStore;
    // The blocker of a deadlock is Ready too, but the other replicas are down because they wait for it.
    const blocksOthers = evidence?.deadlock && isBlocker(evidence.deadlock, target.uid);
    if (!mayHoldData || blocksOthers) return null;
    const { desiredReplicas } = workload;
    return whyHealthyPodStays(target, { peers, desiredReplicas, faultyPod, nowMs });
  },
};

/**
 * Returns whether the trigger of a rule singles out the target pod. An alert does so by naming the pod or one of its
 * claims. For other triggers, the pod must be unready, or be the one in which a crash loop or a log text was found.
 */
export const isNamedByTrigger = ({ rule, evidence, target }: ActionFacts): boolean => {
  if (rule?.alert) {
    const { kind, name = '' } = rule.alert.object ?? {};
    return (kind === 'Pod' && name === target.name) || target.claims.includes(name);
  }
  if (!target.ready) return true;
  const detectsPerPod = ['CrashLoop', LOG_TEXT].includes(evidence?.detector ?? '');
  return detectsPerPod && evidence?.subject?.pod.uid === target.uid;
};

/**
 * A leak, a filling volume, a deadlock and some triggers of rules find the fault in the target pod itself. That pod is
 * then replaced even if the diagnosis names another.
 */
const hasOwnFault = (facts: ActionFacts): boolean =>
  ['MemoryLeak', 'VolumeFilling'].includes(facts.evidence?.detector ?? '') ||
  facts.evidence?.deadlock !== undefined ||
  (facts.rule !== undefined && isNamedByTrigger(facts));

/**
 * Refuses to replace a pod if the diagnosis names another pod as the cause.
 * @param isExempt the action has another reason to replace this pod
 */
export const isNamedPod = (isExempt?: (facts: ActionFacts) => boolean): Precondition => ({
  title: 'If the cause names one pod of the workload: is it this pod?',
  reason: 'TargetChanged',
  objection: (facts) => {
    const { target, faultyPod } = facts;
    if (faultyPod === undefined || faultyPod.uid === target.uid) return null;
    if (hasOwnFault(facts) || isExempt?.(facts)) return null;
    return `the fault is in pod ${faultyPod.name}, so pod ${target.name} is not restarted`;
  },
});
