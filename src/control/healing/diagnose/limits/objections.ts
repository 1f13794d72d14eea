// SPDX-License-Identifier: Apache-2.0
/**
 * Reasons why a higher limit would not last, would not help, or would do harm. The action `raiseLimit` and the advice in
 * advice.ts both check them. Each function returns its objection as a clause, or `null` if it has none.
 */

import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import { HEAP_RUNTIMES } from '../../../../base/domain/cluster/heap-ceiling.ts';
import { parseQuantity } from '../../../../base/domain/text/quantity-text.ts';
import { declaredCeilings } from '../../../../kubernetes/objects/heap-ceiling.ts';
import { unavailable } from '../../../../kubernetes/objects/max-unavailable.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { autoscalerOf } from './autoscaler.ts';
import {
  changesTemplate,
  inPod,
  type LimitFacts,
  presentLimit,
  raisesRequest,
  resourceOf,
} from './target.ts';

const vpaSetsLimit = (vpa: unknown, facts: LimitFacts): boolean => {
  const { kind, name } = facts.workload.ref;
  const spec = at(vpa, 'spec');
  if (textAt(spec, 'targetRef', 'kind') !== kind || textAt(spec, 'targetRef', 'name') !== name)
    return false;

  const policies = listAt(spec, 'resourcePolicy', 'containerPolicies');
  const policyFor = (container: string) =>
    policies.find((each) => textAt(each, 'containerName') === container);
  const policy = policyFor(facts.container) ?? policyFor('*');
  if (at(spec, 'updatePolicy', 'updateMode') === 'Off' || at(policy, 'mode') === 'Off')
    return false;

  const resources = at(policy, 'controlledResources');
  if (Array.isArray(resources) && !resources.includes(resourceOf(facts))) return false;
  // One that controls only requests leaves the limit alone. It still matters if the request has to rise with the limit.
  return at(policy, 'controlledValues') !== 'RequestsOnly' || raisesRequest(facts);
};

/** A VerticalPodAutoscaler would overwrite the new limit. */
export const setByVpa = (facts: LimitFacts): string | null => {
  const vpas = facts.dependencies?.['vpas'];
  if (vpas === undefined)
    return 'the operator may not list VerticalPodAutoscalers, and one may set it';
  const owner = listAt(vpas, 'items').find((vpa) => vpaSetsLimit(vpa, facts));
  return owner === undefined
    ? null
    : `VerticalPodAutoscaler ${textAt(owner, 'metadata', 'name')} sets it; raise \`minAllowed\` or \`maxAllowed\` there`;
};

/**
 * A HorizontalPodAutoscaler measures utilization as a share of the request. If the request rises with the limit, the
 * same usage looks lower, and it removes replicas.
 */
export const misleadsHpa = (facts: LimitFacts): string | null => {
  const hpa = autoscalerOf(facts.workload.ref, listAt(facts.read, 'hpas'));
  const scalesOnUtilization = listAt(hpa, 'spec', 'metrics')
    .map((metric) => at(metric, 'resource') ?? at(metric, 'containerResource'))
    .some(
      (each) =>
        textAt(each, 'name') === resourceOf(facts) &&
        textAt(each, 'target', 'type') === 'Utilization' &&
        (at(each, 'container') ?? facts.container) === facts.container,
    );
  return scalesOnUtilization && raisesRequest(facts)
    ? `the request would rise with it, so HorizontalPodAutoscaler ${textAt(hpa, 'metadata', 'name')} would see a lower utilization and remove replicas`
    : null;
};

/**
 * Objects to a rollout that stops a serving pod before it is known that a node has room for the higher request of its
 * replacement. A pod that keeps being OOM-killed does not count as serving, since little is lost by stopping it.
 */
export const mayNotBeScheduled = (facts: LimitFacts): string | null => {
  const stopsFirst =
    changesTemplate(facts) && unavailable(facts.workload, facts.read?.['workload']) > 0;
  const keepsBeingKilled = ({ containers }: PodFacts): boolean =>
    resourceOf(facts) === 'memory' &&
    containers.some(({ lastTermination }) => lastTermination?.reason === 'OOMKilled');
  const isServing = facts.peers.some((pod) => pod.ready && !keepsBeingKilled(pod));
  return stopsFirst && isServing && raisesRequest(facts)
    ? 'its update strategy stops a Ready pod first, and no node may have room for the higher request of the replacement'
    : null;
};

/** The largest heap or cache that the container would have after a start with this limit. */
const heapAt = (facts: LimitFacts, limit: number) => {
  const container = inPod(facts)?.spec;
  const limits = { memory: String(limit) };
  const requests = raisesRequest(facts) ? limits : at(container, 'resources', 'requests');
  const resized = { ...Object(container), resources: { limits, requests } };
  // A setting may refer to the limit of a container by its name. The resized copy comes first, so that it is the one
  // found.
  const containers = [resized, ...listAt(facts.rawTarget, 'spec', 'containers')];
  return declaredCeilings(resized, { containers }, limit)[0];
};

/**
 * Shares of the limit that a heap may take. A `large` one is worth a warning, a `tight` one leaves little room for the
 * rest of the process, and a `whole` one leaves none.
 */
const HEAP_SHARE = { large: 0.75, tight: 0.9, whole: 0.98 } as const;

/**
 * Names a heap or cache that may fill the higher limit too. `isFutile` means that the heap grows with the limit and
 * leaves no room. A trial would not reveal that, because a resized process keeps its old heap until it restarts.
 */
export const heapDoubt = (facts: LimitFacts, proposed: string) => {
  const limit = parseQuantity(proposed) ?? 0;
  const heap = resourceOf(facts) === 'memory' ? heapAt(facts, limit) : undefined;
  if (heap === undefined) return null;
  const { setting, bytes } = heap;
  const { isHard, overhead } = HEAP_RUNTIMES[setting];
  const overheadBytes = overhead.mebibytes * 2 ** 20;
  const share = Math.round((100 * bytes) / limit) / 100;
  if (share < HEAP_SHARE.large) return null;
  const growsWithLimit = bytes > (heapAt(facts, presentLimit(facts))?.bytes ?? 0);
  const leavesNoRoom =
    share >= HEAP_SHARE.whole || (share >= HEAP_SHARE.tight && limit - bytes < overheadBytes / 2);
  return {
    isFutile: isHard && growsWithLimit && leavesNoRoom,
    text: `\`${setting}\` lets the heap or cache take ${Math.round(100 * share)} % of ${growsWithLimit ? 'any limit' : proposed}, so lower it to leave room for the rest of the process`,
  };
};

/** The heap would grow with the limit and fill it again. */
export const heapFollows = (facts: LimitFacts, proposed: string): string | null => {
  const doubt = heapDoubt(facts, proposed);
  return doubt?.isFutile ? doubt.text : null;
};
