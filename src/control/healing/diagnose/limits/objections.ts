// SPDX-License-Identifier: Apache-2.0
/** Why a higher limit would not last, not help, or do harm. Each returns a clause, or `null`. Pure. */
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

export const setByVpa = (facts: LimitFacts): string | null => {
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

export const misleadsHpa = (facts: LimitFacts): string | null => {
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

/** Only the scheduler knows whether a node has room for a higher request. A pod that keeps being killed has little to lose. */
export const mayNotBeScheduled = (facts: LimitFacts): string | null => {
  const stopsFirst =
    changesTemplate(facts) && unavailable(facts.workload, facts.read?.['workload']) > 0;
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

/** The largest heap or cache that the container would have after a start with this limit. */
const heapAt = (facts: LimitFacts, limit: number) => {
  const own = inPod(facts)?.spec;
  const limits = { memory: String(limit) };
  const requests = raisesRequest(facts) ? limits : at(own, 'resources', 'requests');
  const resized = { ...Object(own), resources: { limits, requests } };
  const containers = [resized, ...listAt(facts.rawTarget, 'spec', 'containers')];
  return declaredCeilings(resized, { containers }, limit)[0];
};

/** From these shares of the limit on, a heap leaves little room for the rest of the process, or none. */
const HEAP_SHARE = { large: 0.75, tight: 0.9, whole: 0.98 } as const;

/**
 * Names a heap or cache that may fill the higher limit too. `isFutile`: it grows with the limit and leaves no room. A
 * resized process keeps its old heap until it restarts, so a trial would seem to help.
 */
export const heapDoubt = (facts: LimitFacts, proposed: string) => {
  const limit = parseQuantity(proposed) ?? 0;
  const heap = resourceOf(facts) === 'memory' ? heapAt(facts, limit) : undefined;
  if (heap === undefined) return null;
  const { setting, bytes } = heap;
  const {
    isHard,
    overhead: [mebibytes],
  } = HEAP_RUNTIMES[setting];
  const share = Math.round((100 * bytes) / limit) / 100;
  if (share < HEAP_SHARE.large) return null;
  const follows = bytes > (heapAt(facts, presentLimit(facts))?.bytes ?? 0);
  const isFull =
    share >= HEAP_SHARE.whole ||
    (share >= HEAP_SHARE.tight && limit - bytes < (mebibytes * 2 ** 20) / 2);
  return {
    isFutile: isHard && follows && isFull,
    text: `\`${setting}\` lets the heap or cache take ${Math.round(100 * share)} % of ${follows ? 'any limit' : proposed}, so lower it to leave room for the rest of the process`,
  };
};

export const heapFollows = (facts: LimitFacts, proposed: string): string | null => {
  const doubt = heapDoubt(facts, proposed);
  return doubt?.isFutile ? doubt.text : null;
};
