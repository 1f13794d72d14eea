// SPDX-License-Identifier: Apache-2.0
/** Replaces the pods of a workload one by one. Where it can, a pod stays until its replacement has done well. Pure. */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import {
  comparesAfterwards,
  isByRequests,
  replacesOnePod,
} from '../../../../base/domain/actions/trial.ts';
import { hasOrdinals } from '../../../../base/domain/cluster/workload-kinds.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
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

/** Without a readiness probe, a pod that cannot start is Ready until it exits. */
const STARTED_MS = 10_000;

export const startsReplacementFirst = ({ intents }: HealingAction['spec']): boolean =>
  intents[0]?.verb === 'release';

export const isReplacementFirst = (facts: ActionFacts): boolean =>
  facts.record.spec
    ? startsReplacementFirst(facts.record.spec)
    : !facts.isFallback && surgeBlocker(facts) === null;

const isOld = ({ record }: TrialInput, { facts }: ObservedPod): boolean =>
  record.spec.peersBefore.includes(facts.uid) || facts.createdAtMs < beganAtMs(record);

const living = ({ pods }: TrialInput): readonly ObservedPod[] =>
  pods.filter(({ facts }) => isLiving(facts));

const currentPod = (input: TrialInput) =>
  living(input).find(({ facts }) => facts.uid === input.current.uid)?.facts;

const untreated: TrialRemedy['untreated'] = (input) => {
  const { record, workload, pods } = input;
  const { trial, cause, target } = record.spec;
  if (replacesOnePod(trial, cause))
    return living(input).filter(({ facts }) => facts.uid === target.uid);
  const blocking =
    workload === null
      ? []
      : blockingPods(
          workload,
          pods.map(({ facts }) => facts),
        );
  const hadFault = ({ facts, readySinceMs }: ObservedPod): boolean =>
    trial?.suspicion === 'StuckUpdate'
      ? blocking.includes(facts)
      : record.spec.rule !== undefined ||
        (trial !== undefined && (isByRequests(trial) || trial.client !== undefined)) ||
        (readySinceMs ?? Infinity) >= beganAtMs(record);
  return living(input)
    .filter((pod) => isOld(input, pod) && hadFault(pod))
    .sort(
      (a, b) =>
        (record.spec.rule ? Number(a.facts.ready) - Number(b.facts.ready) : 0) ||
        inOrder(a.facts, b.facts),
    );
};

/** Only a StatefulSet says which pod replaces which. Elsewhere, the workload must be complete without the old one. */
const replacementOf = (input: TrialInput): ObservedPod | undefined => {
  const { record, workload, current } = input;
  const others = living(input).filter(({ facts }) => facts.uid !== current.uid);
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

/** Another member can go out between the guards and the eviction. The pod in which the fault was found goes even then. */
const evictUnlessNeeded = (input: TrialInput, target: PodFacts): TrialStep => {
  const { record, pods, workload, nowMs } = input;
  const { trial, cause } = record.spec;
  const members = {
    peers: pods.map(({ facts }) => facts),
    desiredReplicas: workload?.desiredReplicas ?? 0,
    nowMs,
  };
  const what = replacesOnePod(trial, cause) ? null : whyMemberStays(target, members);
  return what === null ? { kind: 'write', intent: evict({ target }, 0) } : { kind: 'wait', what };
};

const apply: TrialRemedy['apply'] = (input) => {
  const {
    record: { spec, metadata },
    workload,
    current,
    nowMs,
  } = input;
  const target = currentPod(input);
  if (target && workload && releaseAnnotationOf(target) === null) {
    const record = { name: metadata.name, untilMs: nowMs + durationMs(spec.limits.timeout) };
    return startsReplacementFirst(spec)
      ? { kind: 'write', intent: release({ target, workload, record, trial: spec.trial }) }
      : evictUnlessNeeded(input, target);
  }
  const pod = replacementOf(input);
  if (pod === undefined)
    return {
      kind: 'wait',
      what: [`pod ${current.name} got no replacement`, workload?.createFailure]
        .filter(Boolean)
        .join(': '),
    };
  return { kind: 'applied', pod };
};

/** Replicas that were Ready side by side, and share no files, do not exclude each other. */
const whyUntested: TrialRemedy['whyUntested'] = (input) => {
  const [old, { workload, record }] = [currentPod(input), input];
  if (old === undefined || record.spec.trial?.measure === 'Survival') return null;
  if (workload?.desiredReplicas !== 1 && old.writableVolume === undefined) return null;
  const { name, namespace, ready } = old;
  const risk = ready ? ', which interrupts its service,' : '';
  const data = whyStateful(old) || old.hasEmptyDir ? ' and may lose data' : '';
  return `pod ${name} was still running, and may hold a Lease or a lock that a new pod needs. If \`kubectl get leases -n ${namespace}\` or a lock file names it, deleting that pod${risk} frees the lock${data}`;
};

/** A rollout knows nothing of quorums or `minHealthy`, so its command is given only where new pods start first. */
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

export const restartRemedy: TrialRemedy = {
  rulesOut: (input) =>
    input.record.spec.trial?.client
      ? `the fault is not in the process of ${input.record.spec.workload.name}, so check its data and settings, and what else ${input.record.spec.trial.client.name} depends on`
      : `check what the pods share, such as settings, data, dependencies and DNS${
          untreated(input).length > 0
            ? ', and whether an old pod holds what a new one needs, such as a Lease, a lock or all connections of a database'
            : ''
        }`,
  whyUntested,
  byHand,
  untreated,
  apply,
  keep: (input) => {
    const target = currentPod(input);
    if (target === undefined) return null;
    const { workload, record, nowMs } = input;
    const isUncompared = record.spec.trial && comparesAfterwards(record.spec.trial);
    const minReadyMs = Math.max(
      1_000 * (workload?.rollout?.minReadySeconds ?? 0),
      isUncompared ? STARTED_MS : 0,
    );
    // Otherwise our clock is not consulted, because it may be wrong.
    return minReadyMs > 0 && nowMs - (replacementOf(input)?.readySinceMs ?? nowMs) < minReadyMs
      ? {
          kind: 'wait',
          what: `the replacement of pod ${target.name} has not stayed Ready`,
        }
      : evictUnlessNeeded(input, target);
  },
  // The ReplicaSet then has one pod too many, and deletes one: first what is not Ready, and usually the newest.
  putBack: (input) => {
    const pod = currentPod(input);
    const annotation = pod && releaseAnnotationOf(pod);
    return annotation ? { kind: 'write', intent: giveBack(pod, annotation) } : null;
  },
};
