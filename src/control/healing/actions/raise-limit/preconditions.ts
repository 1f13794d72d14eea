// SPDX-License-Identifier: Apache-2.0
/** What must hold before a limit is raised. Each check returns a clause that says what is wrong, or `null`. */

import { UNAVAILABLE } from '../../../../base/domain/evidence/outage.ts';
import { parseQuantity } from '../../../../base/domain/text/quantity-text.ts';
import { observedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { lacksRoom } from '../../diagnose/limits/bounds.ts';
import {
  heapFollows,
  mayNotBeScheduled,
  misleadsHpa,
  setByVpa,
} from '../../diagnose/limits/objections.ts';
import { RESOURCES } from '../../diagnose/limits/resources.ts';
import {
  amountAt,
  changesTemplate,
  containerText,
  inTemplate,
  presentLimit,
  resourceOf,
} from '../../diagnose/limits/target.ts';
import type { Precondition } from '../../execute/action.ts';
import { notBusyWorker } from '../../execute/shared/busy-worker.ts';
import { dataPreconditions } from '../../execute/shared/data-safety.ts';
import { whyNotInPlace, whyNotTemplate } from './method.ts';
import type { Params, RaiseLimitFacts } from './params.ts';
import { ceilingOf, raisedLimit } from './size.ts';

/** Says which other change has to end first: a rollout, or for a resize in place, an earlier resize of the pod. */
const whyBusy = (facts: RaiseLimitFacts): string | null => {
  const { workload, peers, target, rawTarget } = facts;
  const living = peers.filter(
    ({ deleting, phase }) => !deleting && ['Running', 'Pending'].includes(phase),
  );
  // If the pods of both templates are OOM-killed, the rollout never ends, so it is not waited for.
  const isStuck = living.every(({ containers }) =>
    containers.some(({ lastTermination }) => lastTermination?.reason === 'OOMKilled'),
  );
  const hasSeveralTemplates = living.some(
    ({ templateHash }) => templateHash !== target.templateHash,
  );
  const isUpdating =
    workload.observedGeneration < workload.generation ||
    workload.argo?.isUpdating ||
    (hasSeveralTemplates && !isStuck);
  if (isUpdating) return 'a rollout is in progress';
  return observedPod(rawTarget)?.resizeObstacle && !changesTemplate(facts)
    ? `pod ${target.name} has a resize that its kubelet has not applied`
    : null;
};

/**
 * Objects if the limit was changed after the action was planned. If the template is to be changed, it must not have a
 * higher limit than the pod, because our value might then lower it.
 */
const whyLimitChanged = (facts: RaiseLimitFacts): string | null => {
  const { current } = raisedLimit(facts);
  const templateLimit = amountAt(inTemplate(facts)?.spec, 'resources', 'limits', resourceOf(facts));
  const podHasSameLimit = parseQuantity(current) === presentLimit(facts);
  const templateHasMore = changesTemplate(facts) && (templateLimit ?? 0) > presentLimit(facts);
  return podHasSameLimit && !templateHasMore ? null : `it is no longer ${current}`;
};

/**
 * Checks by the pods whether an outage has ended during the wait for approval. The trigger `unavailable` has no
 * telemetry that could be queried again.
 */
const whyRecovered = (facts: RaiseLimitFacts): string | null => {
  const { evidence, peers, trial, nowMs, rawTarget, history, record, rule } = facts;
  // A rule is not checked here, but by whether its trigger still fires. The trigger allows for a crashing pod being
  // Ready now and then.
  if (rule || evidence?.detector !== UNAVAILABLE) return null;
  // Only an action that has not written yet is stopped. After the first write, a recovery is its own effect.
  const isWaiting = history.some(
    ({ name, actedAtMs }) => name === record.name && actedAtMs === null,
  );
  const readyForMs = nowMs - (observedPod(rawTarget)?.readySinceMs ?? nowMs);
  // A crashing pod is Ready between its kills, so it must have been Ready for as long as a trial would require.
  const hasRecovered =
    peers.every(({ ready }) => ready) && readyForMs > 1_000 * (trial?.minSeconds ?? 0);
  return isWaiting && hasRecovered ? 'its pods have recovered' : null;
};

interface LimitCheck extends Pick<Precondition, 'title' | 'reason'> {
  /** Says what is wrong, as a clause; `null` if nothing is. */
  problem(facts: RaiseLimitFacts): string | null;
}

const check = ({ title, reason, problem }: LimitCheck): Precondition<Params> => ({
  title,
  reason,
  objection: (facts) => {
    const clause = problem(facts);
    return (
      clause &&
      `the ${RESOURCES[resourceOf(facts)].noun} limit of ${containerText(facts)} is not raised: ${clause}`
    );
  },
});

export const preconditions: readonly Precondition<Params>[] = [
  check({
    title: 'Does the container have a limit of its own?',
    reason: 'NotResizable',
    problem: (facts) => (presentLimit(facts) > 0 ? null : 'only the pod as a whole has one'),
  }),
  check({
    title: 'After an outage: do the pods still fail?',
    reason: 'SignalCleared',
    problem: whyRecovered,
  }),
  check({
    title: 'Is the limit free of a VerticalPodAutoscaler?',
    reason: 'OwnedByController',
    problem: setByVpa,
  }),
  check({
    title: 'Does the utilization that an HPA measures stay the same?',
    reason: 'NotResizable',
    problem: misleadsHpa,
  }),
  check({
    title: 'Is the limit still the one that was to be raised?',
    reason: 'TargetChanged',
    problem: whyLimitChanged,
  }),
  check({
    title:
      'In place: can the kubelet resize the container? For the template: is it free of Argo CD, Flux and an owning controller, and would it reach all pods?',
    reason: 'NotResizable',
    problem: (facts) => (changesTemplate(facts) ? whyNotTemplate(facts) : whyNotInPlace(facts)),
  }),
  check({
    title: 'Is the workload free of a rollout, and the pod of another resize?',
    reason: 'TargetBusy',
    problem: whyBusy,
  }),
  check({
    title:
      "Do the ceiling, the ResourceQuotas, the LimitRanges and the pod's node leave room for all pods?",
    reason: 'NotResizable',
    problem: (facts) => lacksRoom(facts, raisedLimit(facts), ceilingOf(facts)),
  }),
  check({
    title: 'If the heap is sized by the limit: does it leave room for the rest of the process?',
    reason: 'NotResizable',
    problem: (facts) => heapFollows(facts, raisedLimit(facts).proposed),
  }),
  check({
    title:
      'If the template gets a higher request: does a replacement start before a working pod stops?',
    reason: 'NotResizable',
    problem: mayNotBeScheduled,
  }),
  notBusyWorker((facts: RaiseLimitFacts) => changesTemplate(facts) && resourceOf(facts) === 'cpu'),
  ...dataPreconditions((facts: RaiseLimitFacts) => (changesTemplate(facts) ? facts.peers : [])),
];
