// SPDX-License-Identifier: Apache-2.0

import { UNAVAILABLE } from '../../../../base/domain/outage.ts';
import { parseQuantity } from '../../../../base/domain/quantity-text.ts';
import { observedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { autoscalerOf } from '../../diagnose/limits/autoscaler.ts';
import { RESOURCES, stepsIn } from '../../diagnose/limits/resources.ts';
import type { Precondition } from '../../execute/action.ts';
import { notBusyWorker } from '../../execute/shared/busy-worker.ts';
import { dataPreconditions } from '../../execute/shared/data-safety.ts';
import { unavailable } from '../../execute/shared/rollout/progress.ts';
import { whyNotInPlace, whyNotTemplate } from './method.ts';
import type { Facts, Params } from './params.ts';
import { raisedLimit, tightestBound } from './size.ts';
import {
  amountAt,
  containerText,
  inTemplate,
  isOfTemplate,
  presentLimit,
  raisesRequest,
  resourceOf,
} from './target.ts';

/** Less is not worth an approval. */
const LEAST_FACTOR = 1.05;

const setByVpa = (facts: Facts): string | null => {
  const { kind, name } = facts.workload.ref;
  const vpas = facts.dependencies?.['vpas'];
  if (vpas === undefined)
    return 'the operator may not list VerticalPodAutoscalers, and one may set it';
  const owner = listAt(vpas, 'items').find((vpa) => {
    const spec = at(vpa, 'spec');
    const policies = listAt(spec, 'resourcePolicy', 'containerPolicies');
    const [policy] = [facts.container, '*'].flatMap((container) =>
      policies.filter((each) => textAt(each, 'containerName') === container),
    );
    const resources = at(policy, 'controlledResources');
    return (
      textAt(spec, 'targetRef', 'kind') === kind &&
      textAt(spec, 'targetRef', 'name') === name &&
      ![at(spec, 'updatePolicy', 'updateMode'), at(policy, 'mode')].includes('Off') &&
      (!Array.isArray(resources) || resources.includes(resourceOf(facts))) &&
      (at(policy, 'controlledValues') !== 'RequestsOnly' || raisesRequest(facts))
    );
  });
  return owner === undefined
    ? null
    : `VerticalPodAutoscaler ${textAt(owner, 'metadata', 'name')} sets it; raise \`minAllowed\` or \`maxAllowed\` there`;
};

const misleadsHpa = (facts: Facts): string | null => {
  const hpa = autoscalerOf(facts.workload.ref, listAt(facts.read, 'hpas'));
  const isMeasured = listAt(hpa, 'spec', 'metrics')
    .map((metric) => at(metric, 'resource') ?? at(metric, 'containerResource'))
    .some(
      (each) =>
        textAt(each, 'name') === resourceOf(facts) &&
        textAt(each, 'target', 'type') === 'Utilization' &&
        (at(each, 'container') ?? facts.container) === facts.container,
    );
  return isMeasured && raisesRequest(facts)
    ? `the request would rise with it, so HorizontalPodAutoscaler ${textAt(hpa, 'metadata', 'name')} would see a lower utilization and remove replicas`
    : null;
};

const busy = (facts: Facts): string | null => {
  const { workload, peers, target, rawTarget } = facts;
  const living = peers.filter(
    ({ deleting, phase }) => !deleting && ['Running', 'Pending'].includes(phase),
  );
  // A rollout never ends if the pods of both templates are killed.
  const isStuck = living.every(({ containers }) =>
    containers.some(({ lastTermination }) => lastTermination?.reason === 'OOMKilled'),
  );
  const isUpdating =
    workload.observedGeneration < workload.generation ||
    workload.argo?.isUpdating ||
    (!isStuck && living.some(({ templateHash }) => templateHash !== target.templateHash));
  if (isUpdating) return 'a rollout is in progress';
  return observedPod(rawTarget)?.resizeObstacle && !isOfTemplate(facts)
    ? `pod ${target.name} has a resize that its kubelet has not applied`
    : null;
};

const changed = (facts: Facts): string | null => {
  const { current } = raisedLimit(facts);
  const ofTemplate = amountAt(inTemplate(facts)?.spec, 'resources', 'limits', resourceOf(facts));
  const isSame =
    parseQuantity(current) === presentLimit(facts) &&
    !(isOfTemplate(facts) && (ofTemplate ?? 0) > presentLimit(facts));
  return isSame ? null : `it is no longer ${current}`;
};

/** The trigger `unavailable` has no evidence that could be asked for again when the approval comes. */
const recovered = ({
  evidence,
  peers,
  trial,
  nowMs,
  rawTarget,
  history,
  record,
}: Facts): string | null => {
  const isWaiting = history.some(
    ({ name, actedAtMs }) => name === record.name && actedAtMs === null,
  );
  const readyMs = nowMs - (observedPod(rawTarget)?.readySinceMs ?? nowMs);
  const isWell = peers.every(({ ready }) => ready) && readyMs > 1_000 * (trial?.minSeconds ?? 0);
  return isWaiting && evidence?.detector === UNAVAILABLE && isWell
    ? 'its pods have recovered'
    : null;
};

/** Only the scheduler knows whether a node has room for a higher request. A pod that keeps being killed has little to lose. */
const mayNotBeScheduled = (facts: Facts): string | null => {
  const stopsFirst =
    isOfTemplate(facts) && unavailable(facts.workload, facts.read?.['workload']) > 0;
  const isServing = facts.peers.some(
    ({ ready, containers }) =>
      ready &&
      (resourceOf(facts) === 'cpu' ||
        containers.every(({ lastTermination }) => lastTermination?.reason !== 'OOMKilled')),
  );
  return stopsFirst && isServing && raisesRequest(facts)
    ? 'its update strategy stops a Ready pod first, and no node may have room for the higher request of the replacement'
    : null;
};

const lacksRoom = (facts: Facts): string | null => {
  const { current, proposed } = raisedLimit(facts);
  const [resource, to] = [resourceOf(facts), parseQuantity(proposed) ?? 0];
  const { by, most } = tightestBound(facts);
  if (to < LEAST_FACTOR * presentLimit(facts))
    return `it is ${current}, and ${by} leaves no room for more`;
  return stepsIn(resource, most) < stepsIn(resource, to)
    ? `${by} does not allow ${proposed}`
    : null;
};

const check = (
  title: string,
  reason: Precondition['reason'],
  why: (facts: Facts) => string | null,
): Precondition<Params> => ({
  title,
  reason,
  objection: (facts) => {
    const clause = why(facts);
    return (
      clause &&
      `the ${RESOURCES[resourceOf(facts)].noun} limit of ${containerText(facts)} is not raised: ${clause}`
    );
  },
});

export const preconditions: readonly Precondition<Params>[] = [
  check('Does the container have a limit of its own?', 'NotResizable', (facts) =>
    presentLimit(facts) > 0 ? null : 'only the pod as a whole has one',
  ),
  check('After an outage: do the pods still fail?', 'SignalCleared', recovered),
  check('Is the limit free of a VerticalPodAutoscaler?', 'OwnedByController', setByVpa),
  check('Does the utilization that an HPA measures stay the same?', 'NotResizable', misleadsHpa),
  check('Is the limit still the one that was to be raised?', 'TargetChanged', changed),
  check(
    'In place: can the kubelet resize the container? For the template: is it free of Argo CD, Flux and an owning controller, and would it reach all pods?',
    'NotResizable',
    (facts) => (isOfTemplate(facts) ? whyNotTemplate : whyNotInPlace)(facts),
  ),
  check('Is the workload free of a rollout, and the pod of another resize?', 'TargetBusy', busy),
  check(
    "Do the ceiling, the ResourceQuotas, the LimitRanges and the pod's node leave room for all pods?",
    'NotResizable',
    lacksRoom,
  ),
  check(
    'If the template gets a higher request: does a replacement start before a working pod stops?',
    'NotResizable',
    mayNotBeScheduled,
  ),
  notBusyWorker((facts: Facts) => isOfTemplate(facts) && resourceOf(facts) === 'cpu'),
  ...dataPreconditions((facts: Facts) => (isOfTemplate(facts) ? facts.peers : [])),
];
