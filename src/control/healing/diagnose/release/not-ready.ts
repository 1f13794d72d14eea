// SPDX-License-Identifier: Apache-2.0
/**
 * Judges a release of which no pod has been Ready. There is no telemetry to compare, so it asks whether the changes of
 * the template explain the state of the pod. verdict.ts calls it.
 */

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

/** Whether to roll a release back (`act`), to `wait`, or to `ask` for approval. `text` says why, as a clause. */
export interface ReleaseDecision {
  readonly kind: 'act' | 'wait' | 'ask';
  readonly text: string;
  /** The kubelet itself names what is wrong with the template, so no other change competes. */
  readonly isConclusive?: boolean;
  /** The image cannot be pulled, but may exist. */
  readonly blamesRegistry?: boolean;
}

const containersOf = (object: unknown): readonly unknown[] =>
  ['initContainers', 'containers'].flatMap((field) => listAt(object, 'spec', field));

const containerStatusesOf = (pod: unknown): readonly unknown[] =>
  ['initContainerStatuses', 'containerStatuses'].flatMap((field) => listAt(pod, 'status', field));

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
const hasChangedPlacement = ({ from, to }: RollbackPlan): boolean =>
  ['nodeSelector', 'affinity', 'tolerations'].some(
    (field) =>
      difference(at(from.template, 'spec', field), at(to.template, 'spec', field)).length > 0,
  );

/** Returns the objects, such as ConfigMaps and Secrets, that only the new template refers to. */
const newReferences = ({ from, to }: RollbackPlan) => {
  const previous = new Set(referencesOf(to.template).map(referenceKey));
  return referencesOf(from.template).filter((each) => !previous.has(referenceKey(each)));
};

/**
 * Returns whether the last pull failed because the image does not exist. The status of a pod in back-off may not say
 * why the pull failed. Its Events do, or else what the analysis saw last.
 */
const wasImageMissing = (facts: VerdictFacts): boolean => {
  const failure = podEvents(facts).find(({ message }) => message.startsWith('Failed to pull'));
  if (failure) return isImageMissing('', failure.message) === true;
  return facts.release?.isImageMissing === true;
};

const isPulling = (facts: VerdictFacts): boolean =>
  podEvents(facts).some(({ reason }) => reason === 'Pulling');

/**
 * Decides on a container that the kubelet cannot create. That proves the release bad only if the release changed what
 * the kubelet fails on: the image, the command, the security context, or an object that the container refers to.
 */
const decideOnStuckContainer = (
  plan: RollbackPlan,
  status: unknown,
  facts: VerdictFacts,
): ReleaseDecision => {
  const name = textAt(status, 'name');
  const reason = textAt(status, 'state', 'waiting', 'reason');
  const message = textAt(status, 'state', 'waiting', 'message');
  const text = `container ${name} is in ${reason}`;
  const explained: ReleaseDecision = { kind: 'act', text, isConclusive: true };
  const unexplained: ReleaseDecision = {
    kind: 'ask',
    text: `${text}, which the changes of the template do not explain`,
  };

  if (isPullError(reason)) {
    const isMissing = isImageMissing(reason, message) ?? wasImageMissing(facts);
    if (!isMissing)
      return {
        kind: 'ask',
        text: `${text}, but the registry has not said that the image does not exist: check the registry and its credentials, which the previous image may need too`,
        blamesRegistry: true,
      };
    return hasChanged(plan, name, ['image', 'imagePullPolicy']) ? explained : unexplained;
  }
  if (hasChanged(plan, name, ['command', 'securityContext'])) return explained;
  const namesNewReference = newReferences(plan).some((each) =>
    message.includes(each.key ?? each.name),
  );
  return namesNewReference ? explained : unexplained;
};

/** The state of a pod that is not Ready, but shows no error. */
interface Progress {
  /** What the pod is doing, as a clause. */
  readonly doing: string;
  /** Until when its manifest allows that. */
  readonly untilMs: number;
  /** The release may not be to blame, or stopping the pod could do harm. */
  readonly needsApproval: boolean;
}

interface RunningContainer {
  readonly name: string;
  readonly spec: unknown;
  readonly status: unknown;
  readonly startedMs: number;
}

const runningContainersOf = (pod: unknown): readonly RunningContainer[] =>
  containersOf(pod).flatMap((spec) => {
    const name = textAt(spec, 'name');
    const status = containerStatusesOf(pod).find((each) => textAt(each, 'name') === name);
    const startedMs = timeAt(status, 'state', 'running', 'startedAt');
    return startedMs === null ? [] : [{ spec, status, startedMs, name }];
  });

/** Returns until when the probes of a container allow it to start; 0 once its startup probe has passed. */
const startupEndMs = ({ spec, status, startedMs }: RunningContainer): number => {
  const hasPassedProbe = at(spec, 'startupProbe') !== undefined && at(status, 'started') === true;
  return hasPassedProbe ? 0 : startedMs + startupMsOf(spec);
};

/** Returns when a pod should be Ready: after the time that its trigger allows, or else the progress deadline. */
const readyDeadlineMs = (plan: RollbackPlan, pod: PodFacts, { evidence }: VerdictFacts): number => {
  const progressDeadlineMs =
    1_000 * countAt(plan.raw, PROGRESS_DEADLINE_MS / 1_000, 'spec', 'progressDeadlineSeconds');
  const allowedMs = evidence?.measures['readyWithinMs'] ?? progressDeadlineMs;
  return (pod.scheduledAtMs ?? pod.createdAtMs) + allowedMs;
};

/**
 * Finds the stage of its start that a pod is in. Once its time is up, the rollback is automatic only in a stage where
 * the release is the likely reason for the delay.
 */
const progressOf = (plan: RollbackPlan, target: PodFacts, facts: VerdictFacts): Progress => {
  const pod = facts.rawTarget;
  const untilMs = readyDeadlineMs(plan, target, facts);

  const wait = externalWaitOf(target);
  // Another controller opens a readiness gate, so the delay may be its fault.
  if (wait?.for === 'ReadinessGate') return { doing: wait.text, untilMs, needsApproval: true };

  const scheduled = podCondition(pod, 'PodScheduled');
  if (textAt(scheduled, 'status') === 'False') {
    // A full cluster is not the fault of the release. Only a changed placement that no node matches is.
    const lacksCapacity = textAt(scheduled, 'message').includes('Insufficient');
    const needsApproval = lacksCapacity || !hasChangedPlacement(plan);
    return { doing: 'is waiting for a node', untilMs, needsApproval };
  }

  const running = runningContainersOf(pod);
  const init = running.find(
    ({ spec }) => listAt(pod, 'spec', 'initContainers').includes(spec) && !isSidecar(spec),
  );
  // An init container may be migrating data, and a rollback would stop it halfway.
  if (init !== undefined)
    return { doing: `is running its init container ${init.name}`, untilMs, needsApproval: true };

  if (running.length === 0) {
    // A pod does not start while a ConfigMap or Secret of its volumes is missing, which is the release's fault if only
    // the new template refers to it. But volumes are mounted before the pull begins, so a pod that pulls lacks none.
    const mayLackNewObject = newReferences(plan).length > 0 && !isPulling(facts);
    return { doing: 'has not started', untilMs, needsApproval: !mayLackNewObject };
  }

  // Running containers get at least the time that their probes allow, and usually the whole deadline. But if one fails
  // a readiness probe that the release has changed, the probe is probably wrong, and the deadline is not waited for.
  const startedByMs = Math.max(...running.map(startupEndMs));
  const failsChangedProbe = running.some(
    ({ name, status }) =>
      at(status, 'ready') !== true && hasChanged(plan, name, ['readinessProbe', 'ports']),
  );
  return {
    doing: 'runs and is not Ready',
    untilMs: Math.max(startedByMs, failsChangedProbe ? 0 : untilMs),
    needsApproval: false,
  };
};

/** The paths in a pod spec that only decide which program runs, and with what input. */
const PROGRAM_FIELD = /\/(image|env|args|command)/;

/**
 * Says what the new pods wait for (a node, a readiness gate or a volume), if that is all that is wrong with them and
 * their template has not caused it. Otherwise it returns `null`.
 */
export const unrelatedWait = (plan: RollbackPlan, facts: VerdictFacts): string | null => {
  const { from, to } = plan;
  const newPods = facts.peers.filter(({ templateHash }) => templateHash === from.hash);
  const wait = sharedWaitOf(newPods);
  // They do not all wait for a node or a readiness gate. That leaves a volume, which only the Events show.
  if (wait === null) return failedVolume(plan, facts);
  // New pods that are Ready or crash have run the new code, so the wait of the others does not clear the release.
  if (newPods.some(({ ready }) => ready) || facts.release?.fault === 'crashes') return null;
  // `FIELDS_BEHIND` is matched against the paths and the values of the changes. The program's fields are left out,
  // because they cannot cause a wait, but may contain any word, as in an image named `scheduler`.
  const changes = difference(at(to.template, 'spec'), at(from.template, 'spec')).filter(
    ({ path }) => !PROGRAM_FIELD.test(path),
  );
  const mayExplainWait = FIELDS_BEHIND[wait.for].test(JSON.stringify(changes));
  return mayExplainWait ? null : `${wait.text}, which the changes of the template do not explain`;
};

/**
 * Decides on a release of which no pod has been Ready. A container that cannot be created is judged at once. Any other
 * pod gets the time that its manifest allows, but if fewer than half of the replicas serve, approval is requested
 * sooner.
 */
export const whyNotReady = (plan: RollbackPlan, facts: VerdictFacts): ReleaseDecision => {
  const { rawTarget, target, peers, workload, nowMs } = facts;
  // There is no pod of this release to examine yet.
  if (target?.templateHash !== plan.from.hash)
    return { kind: 'wait', text: 'its new pods are starting' };
  const stuck = containerStatusesOf(rawTarget).find(isStuck);
  if (stuck !== undefined) return decideOnStuckContainer(plan, stuck, facts);

  const { doing, untilMs, needsApproval } = progressOf(plan, target, facts);
  const text = `pod ${target.name} ${doing}`;
  if (nowMs >= untilMs)
    return { kind: needsApproval ? 'ask' : 'act', text: `${text}, and its time is up` };

  const timeLeft = humanDuration(1_000 * Math.ceil((untilMs - nowMs) / 1_000));
  const serving = peers.filter(({ ready, deleting }) => ready && !deleting).length;
  const canAffordToWait = serving > 0 && 2 * serving >= workload.desiredReplicas;
  return {
    kind: canAffordToWait ? 'wait' : 'ask',
    text: `${text}, and its manifest gives it ${timeLeft} more`,
  };
};
