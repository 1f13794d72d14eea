// SPDX-License-Identifier: Apache-2.0
/** Whether the change of a template explains why its pod is not Ready. Pure. */

import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import { PROGRESS_DEADLINE_MS } from '../../../../base/domain/cluster/workload-kinds.ts';
import {
  externalWaitOf,
  FIELDS_BEHIND,
  sharedWaitOf,
} from '../../../../base/domain/diagnosis/pod-wait.ts';
import { humanDuration } from '../../../../base/domain/text/duration.ts';
import { isImageMissing, isPullError } from '../../../../kubernetes/objects/image-pull.ts';
import { isSidecar } from '../../../../kubernetes/objects/pod-facts.ts';
import { isStuck, podCondition, startupMsOf } from '../../../../kubernetes/objects/pod-trouble.ts';
import { at, countAt, listAt, textAt, timeAt } from '../../../../kubernetes/objects/raw-json.ts';
import { referenceKey, referencesOf } from '../../../../kubernetes/objects/template-references.ts';
import { difference } from './difference.ts';
import type { VerdictFacts } from './facts.ts';
import type { RollbackPlan } from './revisions.ts';
import { failedVolume, podEvents } from './surroundings.ts';

/** What to do about a release, and why, in a clause. */
export interface ReleaseDecision {
  readonly kind: 'act' | 'wait' | 'ask';
  readonly text: string;
  /** The kubelet itself names what is wrong with the template, so no other change competes. */
  readonly isConclusive?: boolean;
  readonly blamesRegistry?: boolean;
}

const containersOf = (object: unknown): readonly unknown[] =>
  ['initContainers', 'containers'].flatMap((field) => listAt(object, 'spec', field));

/** Returns whether the release changed one of these fields of a container. */
const hasChanged = (
  { from, to }: RollbackPlan,
  name: string,
  fields: readonly string[],
): boolean => {
  const [now, before] = [from, to].map(({ template }) =>
    containersOf(template).find((each) => textAt(each, 'name') === name),
  );
  return fields.some((field) => difference(at(now, field), at(before, field)).length > 0);
};

/** Returns whether the release changed which nodes its pods may run on. */
const hasMoved = ({ from, to }: RollbackPlan): boolean =>
  ['nodeSelector', 'affinity', 'tolerations'].some(
    (field) =>
      difference(at(from.template, 'spec', field), at(to.template, 'spec', field)).length > 0,
  );

const newReferences = ({ from, to }: RollbackPlan) => {
  const previous = new Set(referencesOf(to.template).map(referenceKey));
  return referencesOf(from.template).filter((each) => !previous.has(referenceKey(each)));
};

const wasImageMissing = (facts: VerdictFacts): boolean => {
  const failure = podEvents(facts).find(({ message }) => message.startsWith('Failed to pull'));
  return (failure ? isImageMissing('', failure.message) : facts.release?.isImageMissing) === true;
};

/** An object that a volume needs is mounted before the pull begins. */
const isPulling = (facts: VerdictFacts): boolean =>
  podEvents(facts).some(({ reason }) => reason === 'Pulling');

/** A container that the kubelet cannot create. */
const ofStuck = (plan: RollbackPlan, status: unknown, facts: VerdictFacts): ReleaseDecision => {
  const name = textAt(status, 'name');
  const [reason = '', message = ''] = ['reason', 'message'].map((field) =>
    textAt(status, 'state', 'waiting', field),
  );
  const text = `container ${name} is in ${reason}`;
  const isPull = isPullError(reason);
  if (isPull && !(isImageMissing(reason, message) ?? wasImageMissing(facts)))
    return {
      kind: 'ask',
      text: `${text}, but the registry has not said that the image does not exist: check the registry and its credentials, which the previous image may need too`,
      blamesRegistry: true,
    };
  const isExplained = isPull
    ? hasChanged(plan, name, ['image', 'imagePullPolicy'])
    : hasChanged(plan, name, ['command', 'securityContext']) ||
      newReferences(plan).some((each) => message.includes(each.key ?? each.name));
  return isExplained
    ? { kind: 'act', text, isConclusive: true }
    : { kind: 'ask', text: `${text}, which the changes of the template do not explain` };
};

/** What a pod without an error is doing, until when its manifest allows that, and whether stopping it could do harm. */
const progressOf = (plan: RollbackPlan, target: PodFacts, facts: VerdictFacts) => {
  const { rawTarget: pod, evidence } = facts;
  const deadlineMs =
    1_000 * countAt(plan.raw, PROGRESS_DEADLINE_MS / 1_000, 'spec', 'progressDeadlineSeconds');
  const untilMs =
    (target.scheduledAtMs ?? target.createdAtMs) +
    (evidence?.measures['readyWithinMs'] ?? deadlineMs);
  const wait = externalWaitOf(target);
  if (wait?.for === 'ReadinessGate') return { doing: wait.text, untilMs, isInnocent: true };
  const scheduled = podCondition(pod, 'PodScheduled');
  if (textAt(scheduled, 'status') === 'False') {
    const isMisplaced = hasMoved(plan) && !textAt(scheduled, 'message').includes('Insufficient');
    return { doing: 'is waiting for a node', untilMs, isInnocent: !isMisplaced };
  }
  const running = containersOf(pod).flatMap((spec) => {
    const status = ['initContainerStatuses', 'containerStatuses']
      .flatMap((field) => listAt(pod, 'status', field))
      .find((each) => textAt(each, 'name') === textAt(spec, 'name'));
    const startedMs = timeAt(status, 'state', 'running', 'startedAt');
    return startedMs === null ? [] : [{ spec, status, startedMs, name: textAt(spec, 'name') }];
  });
  const init = running.find(
    ({ spec }) => listAt(pod, 'spec', 'initContainers').includes(spec) && !isSidecar(spec),
  );
  if (init !== undefined)
    return { doing: `is running its init container ${init.name}`, untilMs, isInnocent: true };
  if (running.length === 0)
    return {
      doing: 'has not started',
      untilMs,
      isInnocent: newReferences(plan).length === 0 || isPulling(facts),
    };
  const probedMs = Math.max(
    ...running.map(({ spec, status, startedMs }) =>
      at(spec, 'startupProbe') !== undefined && at(status, 'started') === true
        ? 0
        : startedMs + startupMsOf(spec),
    ),
  );
  const isProbeNew = running.some(
    ({ name, status }) =>
      at(status, 'ready') !== true && hasChanged(plan, name, ['readinessProbe', 'ports']),
  );
  return {
    doing: 'runs and is not Ready',
    untilMs: Math.max(probedMs, isProbeNew ? 0 : untilMs),
    isInnocent: false,
  };
};

/** Says what the new pods wait for, if that is all that is wrong with them and their template has not caused it. */
export const unrelatedWait = (plan: RollbackPlan, facts: VerdictFacts): string | null => {
  const [{ from, to }, { peers, release }] = [plan, facts];
  const own = peers.filter(({ templateHash }) => templateHash === from.hash);
  const wait = sharedWaitOf(own);
  if (wait === null) return failedVolume(plan, facts);
  if (own.some(({ ready }) => ready) || release?.fault === 'crashes') return null;
  const changes = JSON.stringify(
    difference(at(to.template, 'spec'), at(from.template, 'spec')).filter(
      ({ path }) => !/\/(image|env|args|command)/.test(path),
    ),
  );
  return FIELDS_BEHIND[wait.for].test(changes)
    ? null
    : `${wait.text}, which the changes of the template do not explain`;
};

/** Decides on a release of which no pod has been Ready. */
export const whyNotReady = (plan: RollbackPlan, facts: VerdictFacts): ReleaseDecision => {
  const { rawTarget, target, peers, workload, nowMs } = facts;
  if (target?.templateHash !== plan.from.hash)
    return { kind: 'wait', text: 'its new pods are starting' };
  const stuck = ['initContainerStatuses', 'containerStatuses']
    .flatMap((field) => listAt(rawTarget, 'status', field))
    .find(isStuck);
  if (stuck !== undefined) return ofStuck(plan, stuck, facts);
  const { doing, untilMs, isInnocent } = progressOf(plan, target, facts);
  const text = `pod ${target.name} ${doing}`;
  if (nowMs >= untilMs)
    return { kind: isInnocent ? 'ask' : 'act', text: `${text}, and its time is up` };
  const left = `${text}, and its manifest gives it ${humanDuration(1_000 * Math.ceil((untilMs - nowMs) / 1_000))} more`;
  const serving = peers.filter(({ ready, deleting }) => ready && !deleting).length;
  return {
    kind: 2 * serving >= workload.desiredReplicas && serving > 0 ? 'wait' : 'ask',
    text: left,
  };
};
