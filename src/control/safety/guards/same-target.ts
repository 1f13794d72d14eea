// SPDX-License-Identifier: Apache-2.0
import { actionOf, detectorOf, type HealingPolicy } from '../../../api/healing-policy.ts';
import { ownPolicyOf, selectingTarget } from '../../../api/policy-target.ts';
import { changesWorkload } from '../../../base/domain/actions/action-traits.ts';
import {
  isLeakPlan,
  type Plan,
  type PodFacts,
  type WorkloadFacts,
} from '../../../base/domain/actions/healing.ts';
import { PASS, type Verdict } from '../../../base/domain/actions/verdict.ts';
import { DEADLOCK } from '../../../base/domain/evidence/deadlock.ts';
import type { Guard } from '../guard.ts';
import { podText, policyText, workloadText } from '../object-names.ts';
import { withFacts } from '../required-facts.ts';

/** No deadlock is found in less time, so the finding is about an earlier run of a younger container. */
const MIN_STUCK_MS = 15_000;

interface Live {
  readonly pod: PodFacts;
  readonly workload: WorkloadFacts | null;
  readonly policy: HealingPolicy;
}

const podWasReplaced = ({ target }: Plan, { pod }: Live): string | null => {
  if (pod.uid === target.pod.uid) return null;
  return `${podText(target.pod)} was replaced by a pod of the same name (uid ${pod.uid}, planned for ${target.pod.uid})`;
};

const podIsDeleting = ({ target }: Plan, { pod }: Live): string | null =>
  pod.deleting ? `${podText(target.pod)} is already being deleted` : null;

const podDoesNotRun = ({ target }: Plan, { pod }: Live): string | null =>
  pod.phase === 'Running' ? null : `${podText(target.pod)} is in phase ${pod.phase}, not Running`;

/** The controller was deleted and made again while its pods stayed. A missing one is for `ownership`. */
const workloadWasReplaced = ({ target }: Plan, { workload }: Live): string | null =>
  workload === null || workload.ref.uid === target.workload.uid
    ? null
    : `${workloadText(target.workload)} was replaced by an object of the same name`;

/** The policy was edited since: it no longer watches this container. */
const isNoLongerSelected = ({ target }: Plan, { workload, policy }: Live): string | null => {
  if (workload === null) return null;
  const own = ownPolicyOf(policy, workload);
  if (own !== undefined) {
    return `${workloadText(target.workload)} is managed by ${policyText(own)}, which takes precedence over ${policyText(policy)}`;
  }
  const selecting = selectingTarget(policy, workload);
  if (selecting === undefined)
    return `${workloadText(target.workload)} is no longer a target of the policy`;
  return selecting.containers?.includes(target.container) === false
    ? `container ${target.container} is not among \`containers\` of target ${selecting.name}`
    : null;
};

/** The policy was edited since: it no longer asks for this action on this evidence. */
const isNoLongerRequested = ({ diagnosis, step, rule }: Plan, { policy }: Live): string | null => {
  const { detector, trigger } = diagnosis.evidence;
  const { triggers, actions } = policy.spec;
  const isAsked = triggers.some(
    (each) => each.name === trigger.trigger && detectorOf(each).type === detector,
  );
  if (!isAsked) return `the policy has no trigger ${trigger.trigger} of ${detector} any more`;
  const named = actions.find(({ name }) => name === step.name)?.triggers;
  if (rule ? !named?.includes(trigger.trigger) : named)
    return `the \`triggers\` of step ${step.name} have changed`;
  return actions.some((each) => each.name === step.name && actionOf(each).type === step.action)
    ? null
    : `the policy has no action ${step.name} that does ${step.action} any more`;
};

const containerIsNotTheOneSeen = (plan: Plan, live: Live): string | null => {
  const { evidence } = plan.diagnosis;
  const name = `container ${plan.target.container} of ${podText(plan.target.pod)}`;
  const container = live.pod.containers.find((each) => each.name === plan.target.container);
  if (container === undefined) return `${name} does not exist`;
  if (container.startedAtMs === null) return `${name} is not running`;
  // Its `restartCount` is that of the evidence's subject, which may be another pod.
  if (evidence.detector === DEADLOCK) {
    return container.startedAtMs > evidence.newestSampleMs - MIN_STUCK_MS
      ? `${name} has restarted since the evidence`
      : null;
  }
  const seen: number | undefined = evidence.measures['restartCount'];
  if (seen !== undefined && seen !== container.restartCount) {
    return `${name} has restarted since the evidence (${container.restartCount} restarts now, ${seen} then)`;
  }
  // Evidence may begin with the OOM kill of the previous run.
  const end = container.lastTermination;
  const beganMs = end?.reason === 'OOMKilled' ? end.finishedAtMs : container.startedAtMs;
  if (
    evidence.symptom === undefined &&
    Math.min(beganMs, container.startedAtMs) > evidence.window.fromMs
  ) {
    return `${name} started after the beginning of the evidence window`;
  }
  return null;
};

const WORKLOAD_CHECKS = [workloadWasReplaced, isNoLongerSelected, isNoLongerRequested] as const;

const POD_CHECKS = [podWasReplaced, podIsDeleting, podDoesNotRun, ...WORKLOAD_CHECKS] as const;

/** Its evidence is about all pods, which may be crashing. */
const TRIAL_CHECKS = [podWasReplaced, podIsDeleting, ...WORKLOAD_CHECKS] as const;

const verdictOn = (plan: Plan, live: Live, isRecorded: boolean): Verdict => {
  const targetsWorkload = changesWorkload(plan.step.action);
  const restsOnAllPods = (plan.trial ?? plan.rule) !== undefined;
  const ofPod = restsOnAllPods ? TRIAL_CHECKS : POD_CHECKS;
  for (const check of targetsWorkload ? WORKLOAD_CHECKS : ofPod) {
    const message = check(plan, live);
    if (message !== null) return { kind: 'Refuse', reason: 'TargetChanged', message };
  }
  const message = targetsWorkload || restsOnAllPods ? null : containerIsNotTheOneSeen(plan, live);
  if (message === null) return PASS;
  // The approver is asked about the pod, whose leak outlives a container run. Only the evidence is outdated.
  const isRequest = isRecorded && plan.needsApproval === true && isLeakPlan(plan);
  return { kind: 'Refuse', reason: isRequest ? 'StaleData' : 'TargetChanged', message };
};

/** Refuses when what would be acted on is no longer what the evidence is about. */
export const sameTarget: Guard<'sameTarget'> = {
  id: 'sameTarget',
  title:
    'Is the target still the one that the evidence is about, and does the policy still ask for this action?',
  check: ({ plan, target, workload, policy, recordName }) =>
    withFacts({ target, workload, policy }, (known) => {
      if (known.target === null) {
        const message = `${podText(plan.target.pod)} is gone`;
        return { kind: 'Refuse', reason: 'TargetChanged', message };
      }
      const live = { pod: known.target, workload: known.workload, policy: known.policy };
      return verdictOn(plan, live, recordName !== null);
    }),
};
