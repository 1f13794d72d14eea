// SPDX-License-Identifier: Apache-2.0
/**
 * The steps by which a trial replaces the pods of a workload, one by one; execute/trial/stages.ts calls them. Where
 * possible, the old pod is first released from its ReplicaSet, so that a replacement starts beside it. The old pod is
 * evicted only when the replacement has done well, and is otherwise given back. The "current" pod is the old pod whose
 * turn it is.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import {
  comparesAfterwards,
  isByRequests,
  replacesOnePod,
} from '../../../../base/domain/actions/trial.ts';
import { hasOrdinals } from '../../../../base/domain/cluster/workload-kinds.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import { ownMessage } from '../../../../kubernetes/objects/foreign-text.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { isLiving } from '../../../gather/population.ts';
import { whyStateful } from '../../../safety/pod-data.ts';
import { blockingPods, inOrder } from '../../diagnose/restart/pods.ts';
import type { ActionFacts } from '../../execute/action.ts';
import { whyMemberStays } from '../../execute/shared/replacement/choice.ts';
import {
  giveBack,
  release,
  releaseAnnotationOf,
} from '../../execute/shared/replacement/release.ts';
import { beganAtMs } from '../../execute/shared/replacement/replace.ts';
import { surgeBlocker } from '../../execute/shared/replacement/surge.ts';
import { evict } from '../../execute/shared/writes.ts';
import type { TrialInput, TrialRemedy, TrialStep } from '../../execute/trial/remedy.ts';

/**
 * How long a replacement must stay Ready. Without a readiness probe, a pod that cannot start is Ready until it exits.
 */
const STARTED_MS = 10_000;

/** True if a HealingAction has recorded that the replacement starts first: its first write releases the pod. */
export const startsReplacementFirst = ({ intents }: HealingAction['spec']): boolean =>
  intents[0]?.verb === 'release';

/** True if the replacement starts first: as recorded or, before there is a HealingAction, as would be chosen. */
export const isReplacementFirst = (facts: ActionFacts): boolean => {
  if (facts.record.spec) return startsReplacementFirst(facts.record.spec);
  return !facts.isFallback && surgeBlocker(facts) === null;
};

/** Whether a pod is from before the trial. */
const isOld = ({ record }: TrialInput, { facts }: ObservedPod): boolean =>
  record.spec.peersBefore.includes(facts.uid) || facts.createdAtMs < beganAtMs(record);

const livingPods = ({ pods }: TrialInput): readonly ObservedPod[] =>
  pods.filter(({ facts }) => isLiving(facts));

const currentPod = (input: TrialInput) =>
  livingPods(input).find(({ facts }) => facts.uid === input.current.uid)?.facts;

/** The old pods that had the fault, in the order in which they are replaced. */
const untreated: TrialRemedy['untreated'] = (input) => {
  const { record, workload, pods } = input;
  const { trial, cause, target, rule } = record.spec;
  if (replacesOnePod(trial, cause))
    return livingPods(input).filter(({ facts }) => facts.uid === target.uid);
  const allPods = pods.map(({ facts }) => facts);
  const blockingUpdate = workload === null ? [] : blockingPods(workload, allPods);
  const hadFault = ({ facts, readySinceMs }: ObservedPod): boolean => {
    if (trial?.suspicion === 'StuckUpdate') return blockingUpdate.includes(facts);
    // A rule replaces all pods.
    if (rule !== undefined) return true;
    // Failed requests, a failing client or a queue do not clear any of the pods.
    if (trial !== undefined && (isByRequests(trial) || comparesAfterwards(trial))) return true;
    // The kubelet has reported the fault, so a pod that has been Ready all along does not have it.
    return (readySinceMs ?? Infinity) >= beganAtMs(record);
  };
  // A rule also replaces pods that work, so it takes those that serve nobody first.
  const unreadyFirst = (a: PodFacts, b: PodFacts) => (rule ? Number(a.ready) - Number(b.ready) : 0);
  return livingPods(input)
    .filter((pod) => isOld(input, pod) && hadFault(pod))
    .sort((a, b) => unreadyFirst(a.facts, b.facts) || inOrder(a.facts, b.facts));
};

/**
 * Finds the replacement of the current pod. In a StatefulSet it has the same name. Other workloads must first have all
 * their replicas without the old pod; then an unready new pod is taken, or else the newest.
 */
const replacementOf = (input: TrialInput): ObservedPod | undefined => {
  const { record, workload, current } = input;
  const others = livingPods(input).filter(({ facts }) => facts.uid !== current.uid);
  if (hasOrdinals(record.spec.workload.kind))
    return others.find(({ facts }) => facts.name === current.name);
  if (others.length < (workload?.desiredReplicas ?? 0)) return undefined;
  return others
    .filter((pod) => !isOld(input, pod))
    .sort(
      (a, b) =>
        Number(a.facts.ready) - Number(b.facts.ready) || b.facts.createdAtMs - a.facts.createdAtMs,
    )[0];
};

/** Evicts the pod, but waits if it may hold data and another replica has gone down since the guards ran. */
const evictUnlessNeeded = (input: TrialInput, target: PodFacts): TrialStep => {
  const { pods, workload, nowMs } = input;
  const members = {
    peers: pods.map(({ facts }) => facts),
    desiredReplicas: workload?.desiredReplicas ?? 0,
    nowMs,
  };
  const whyWait = whyMemberStays(target, members);
  return whyWait === null
    ? { kind: 'write', intent: evict({ target }, 0) }
    : { kind: 'wait', what: whyWait };
};

/** Releases or evicts the current pod, and then waits for its replacement. */
const apply: TrialRemedy['apply'] = (input) => {
  const {
    record: { spec, metadata },
    workload,
    current,
    nowMs,
  } = input;
  const target = currentPod(input);
  // Without the annotation, a pod that is still there has been neither released nor evicted yet.
  if (target && workload && releaseAnnotationOf(target) === null) {
    const record = { name: metadata.name, untilMs: nowMs + durationMs(spec.limits.timeout) };
    return startsReplacementFirst(spec)
      ? { kind: 'write', intent: release({ target, workload, record, trial: spec.trial }) }
      : evictUnlessNeeded(input, target);
  }
  const pod = replacementOf(input);
  if (pod !== undefined) return { kind: 'applied', pod };
  const message = workload?.createFailure;
  const detail = message ? `: ${ownMessage({ reason: 'FailedCreate', message })}` : '';
  return { kind: 'wait', what: `pod ${current.name} got no replacement${detail}` };
};

/**
 * Says why a failed trial may prove nothing: the new pod may have failed only because the old pod still holds a lock.
 * That is ruled out if several replicas have run side by side and share no files.
 */
const whyUntested: TrialRemedy['whyUntested'] = (input) => {
  const { workload, record } = input;
  const oldPod = currentPod(input);
  // An old pod that is gone holds no lock, and neither does one that keeps crashing, as in a trial by survival.
  if (oldPod === undefined || record.spec.trial?.measure === 'Survival') return null;
  const mayHoldLock = workload?.desiredReplicas === 1 || oldPod.writableVolume !== undefined;
  if (!mayHoldLock) return null;
  const { name, namespace, ready } = oldPod;
  const risk = ready ? ', which interrupts its service,' : '';
  const data = whyStateful(oldPod) || oldPod.hasEmptyDir ? ' and may lose data' : '';
  return `pod ${name} was still running, and may hold a Lease or a lock that a new pod needs. If \`kubectl get leases -n ${namespace}\` or a lock file names it, deleting that pod${risk} frees the lock${data}`;
};

/** `kubectl rollout restart` ignores quorums and `minHealthy`, so it is suggested only where new pods start first. */
const byHand: NonNullable<TrialRemedy['byHand']> = ({
  record: { spec, metadata },
  workload,
  pods,
}) => {
  const hasData = pods.some(({ facts }) => whyStateful(facts) || facts.hasEmptyDir);
  const warning = `which cuts off their work${hasData ? ' and may lose data' : ''}`;
  if (!startsReplacementFirst(spec))
    return `to restart the other pods anyway, ${warning}, delete one at a time: each stops before its replacement starts`;
  const { kind, name } = spec.workload;
  const verb = workload?.argo ? 'argo rollouts restart ' : `rollout restart ${kind.toLowerCase()}/`;
  return `to restart all pods anyway, ${warning}: kubectl ${verb}${name} -n ${metadata.namespace}`;
};

/** Says what to check after a restart has not helped. */
const rulesOut: TrialRemedy['rulesOut'] = (input) => {
  const { trial, workload } = input.record.spec;
  if (trial?.client)
    return `the fault is not in the process of ${workload.name}, so check its data and settings, and what else ${trial.client.name} depends on`;
  const advice = 'check what the pods share, such as settings, data, dependencies and DNS';
  return untreated(input).length > 0
    ? `${advice}, and whether an old pod holds what a new one needs, such as a Lease, a lock or all connections of a database`
    : advice;
};

/** Evicts the old pod, once its replacement has been Ready for long enough; `null` if the old pod is gone. */
const keep: NonNullable<TrialRemedy['keep']> = (input) => {
  const target = currentPod(input);
  if (target === undefined) return null;
  const { workload, record, nowMs } = input;
  // Such a trial has not watched the replacement beside the old pod, so it must first show that it keeps running.
  const isUncompared = record.spec.trial && comparesAfterwards(record.spec.trial);
  const minReadyMs = Math.max(
    1_000 * (workload?.rollout?.minReadySeconds ?? 0),
    isUncompared ? STARTED_MS : 0,
  );
  const readyForMs = nowMs - (replacementOf(input)?.readySinceMs ?? nowMs);
  // `readyForMs` compares our clock with the kubelet's, and is negative if ours is behind. So it is ignored unless
  // there is a minimum time.
  if (minReadyMs > 0 && readyForMs < minReadyMs)
    return { kind: 'wait', what: `the replacement of pod ${target.name} has not stayed Ready` };
  return evictUnlessNeeded(input, target);
};

/**
 * Gives the old pod back to its ReplicaSet. That then has one pod too many, and deletes an unready pod, or else
 * usually the newest.
 */
const putBack: TrialRemedy['putBack'] = (input) => {
  const pod = currentPod(input);
  const annotation = pod && releaseAnnotationOf(pod);
  return annotation ? { kind: 'write', intent: giveBack(pod, annotation) } : null;
};

export const restartRemedy: TrialRemedy = {
  rulesOut,
  whyUntested,
  byHand,
  untreated,
  apply,
  keep,
  putBack,
};
