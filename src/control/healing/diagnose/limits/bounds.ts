// SPDX-License-Identifier: Apache-2.0
/**
 * Works out how high a container's limit may be raised. Each ResourceQuota, each LimitRange, the limit of the whole pod
 * and the node set a *bound*, and the tightest bound counts.
 */

import type { ReachedLimit } from '../../../../api/reached-limit.ts';
import { parseQuantity } from '../../../../base/domain/text/quantity-text.ts';
import { unavailable } from '../../../../kubernetes/objects/max-unavailable.ts';
import { isSidecar } from '../../../../kubernetes/objects/pod-facts.ts';
import { countedTotal } from '../../../../kubernetes/objects/pod-total.ts';
import { listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { amountText, limitOf, stepsIn } from './resources.ts';
import {
  amountAt,
  changesTemplate,
  inPod,
  type LimitFacts,
  presentLimit,
  raisesRequest,
  resourceOf,
} from './target.ts';

export interface Bound {
  /** Names what sets the bound, for messages. */
  readonly by: string;
  /** The highest limit that is allowed. `null` if the object says nothing about this resource. */
  readonly most: number | null;
}

/** The share of a node's memory that may be used. The kubelet evicts pods as its node fills up. */
export const NODE_SHARE = 0.9;

/** Lists the pods that still have the present limit, or a lower one. */
const podsToRaise = (facts: LimitFacts) =>
  facts.peers.filter(({ deleting, phase, containers }) => {
    const limit = limitOf(
      resourceOf(facts),
      containers.find(({ name }) => name === facts.container),
    );
    return !deleting && ['Running', 'Pending'].includes(phase) && limit <= presentLimit(facts);
  });

/** Sums the limits or requests of all containers and sidecars of the pod. */
export const podTotal = (facts: LimitFacts, amounts: 'limits' | 'requests'): number =>
  [
    ...listAt(facts.rawTarget, 'spec', 'containers'),
    ...listAt(facts.rawTarget, 'spec', 'initContainers').filter(isSidecar),
  ].reduce<number>(
    (sum, each) => sum + (amountAt(each, 'resources', amounts, resourceOf(facts)) ?? 0),
    0,
  );

/** Returns whether a scope of a ResourceQuota covers a pod. A scope that is not known here is taken to match. */
const matchesScope = (expression: unknown, pod: unknown): boolean => {
  const scope = textAt(expression, 'scopeName');
  // The pods of a workload have no deadline, so they are not `Terminating`. A pod with a limit is not `BestEffort`.
  if (scope !== 'PriorityClass') return scope !== 'Terminating' && scope !== 'BestEffort';
  const operator = textAt(expression, 'operator');
  const priorityClass = textAt(pod, 'spec', 'priorityClassName');
  const isListed = listAt(expression, 'values').includes(priorityClass);
  if (operator === 'In') return isListed;
  if (operator === 'NotIn') return !isListed;
  return operator === 'Exists' ? priorityClass !== '' : priorityClass === '';
};

const isInScope = (quota: unknown, pod: unknown): boolean =>
  [
    ...listAt(quota, 'spec', 'scopes').map((scopeName) => ({ scopeName, operator: 'Exists' })),
    ...listAt(quota, 'spec', 'scopeSelector', 'matchExpressions'),
  ].every((expression) => matchesScope(expression, pod));

/** What a ResourceQuota has left is shared among all pods whose limit would be raised. */
const quotaBounds = (facts: LimitFacts, quota: unknown): readonly Bound[] => {
  const resource = resourceOf(facts);
  // In a ResourceQuota, a plain `memory` or `cpu` means the same as `requests.memory` or `requests.cpu`.
  const requestKeys = raisesRequest(facts) ? [`requests.${resource}`, resource] : [];
  // A rollout that may leave no replica unavailable has to start an extra pod first.
  const surges =
    changesTemplate(facts) && unavailable(facts.workload, facts.read?.['workload']) === 0;
  return [`limits.${resource}`, ...requestKeys].flatMap((key) => {
    const hard = amountAt(quota, 'spec', 'hard', key);
    if (hard === null || !isInScope(quota, facts.rawTarget)) return [];
    const amounts = requestKeys.includes(key) ? 'requests' : 'limits';
    // If the quota does not report its usage yet, it counts as used up.
    const used = amountAt(quota, 'status', 'used', key) ?? hard;
    const unused = hard - used - (facts.pendingBytes ?? 0);
    const onePod = countedTotal(facts.rawTarget, [amounts, resource]);
    const keepsOnePod = facts.mayBeReplaced === true && unused >= onePod;
    // In a rollout with a surge, the last old pod runs beside all new ones.
    const free = unused - (surges || keepsOnePod ? onePod : 0);
    return {
      by: `\`${key}\` of ResourceQuota ${textAt(quota, 'metadata', 'name')}${keepsOnePod ? ', less what a replacement needs,' : ''}`,
      most: presentLimit(facts) + free / Math.max(1, podsToRaise(facts).length),
    };
  });
};

/** Each item of a LimitRange has a maximum, and a highest ratio of limit to request, for a container or a whole pod. */
const limitRangeBounds = (facts: LimitFacts, range: unknown): readonly Bound[] => {
  const resource = resourceOf(facts);
  const by = `LimitRange ${textAt(range, 'metadata', 'name')}`;
  return listAt(range, 'spec', 'limits').flatMap((item) => {
    const limitsWholePod = textAt(item, 'type') === 'Pod';
    const otherContainers = limitsWholePod ? podTotal(facts, 'limits') - presentLimit(facts) : 0;
    const boundAt = (total: number | null): Bound => ({
      by,
      // The bound stays `null` if the LimitRange sets none.
      most: total && total - otherContainers,
    });

    const request = limitsWholePod
      ? podTotal(facts, 'requests')
      : amountAt(inPod(facts)?.spec, 'resources', 'requests', resource);
    // The ratio stays the same if the request rises with the limit.
    const ratio = raisesRequest(facts) ? null : amountAt(item, 'maxLimitRequestRatio', resource);
    const maxByRatio = ratio && request && ratio * request;
    return [boundAt(amountAt(item, 'max', resource)), boundAt(maxByRatio)];
  });
};

export const hasMemoryPressure = (node: unknown): boolean =>
  listAt(node, 'status', 'conditions').some(
    (each) => textAt(each, 'type') === 'MemoryPressure' && textAt(each, 'status') !== 'False',
  );

export const nodeUsage = ({ dependencies }: Pick<LimitFacts, 'dependencies'>): number | null =>
  amountAt(dependencies?.['usage'], 'usage', 'memory');

/**
 * Bounds the limit by the size of the node and, for memory, by what the node has free. The kubelet and the scheduler
 * check only requests, so nothing else stops a limit from exceeding what a node has.
 */
const nodeBounds = (facts: LimitFacts): readonly Bound[] => {
  const resource = resourceOf(facts);
  const node = facts.dependencies?.['node'];
  const { nodeName } = facts.target;
  const allocatable = amountAt(node, 'status', 'allocatable', resource);
  const size = { by: `the size of node ${nodeName}`, most: allocatable };
  if (resource === 'cpu' || allocatable === null) return [size];
  const podCount = Math.max(
    1,
    podsToRaise(facts).filter((each) => each.nodeName === nodeName).length,
  );
  // Without metrics of the node, only these pods are counted, each as if it were at its limit.
  const used = nodeUsage(facts) ?? podCount * presentLimit(facts);
  const free = hasMemoryPressure(node) ? 0 : NODE_SHARE * allocatable - used;
  return [
    size,
    { by: `the free memory of node ${nodeName}`, most: presentLimit(facts) + free / podCount },
  ];
};

/** A smaller increase is not worth a change. */
const MIN_INCREASE_FACTOR = 1.05;

export const tightestBound = (facts: LimitFacts, extraBounds: readonly Bound[]) => {
  const resource = resourceOf(facts);
  return [
    ...extraBounds,
    {
      by: 'the limit of the whole pod',
      most: amountAt(facts.rawTarget, 'spec', 'resources', 'limits', resource),
    },
    ...listAt(facts.read, 'quotas').flatMap((quota) => quotaBounds(facts, quota)),
    ...listAt(facts.read, 'ranges').flatMap((range) => limitRangeBounds(facts, range)),
    ...nodeBounds(facts),
  ]
    .map(({ by, most }) => ({ by, most: most ?? Infinity }))
    .reduce((least, each) => (each.most < least.most ? each : least));
};

/** Returns the present limit raised by `percent`, or by as much as the bounds allow. */
export const highestLimit = (
  facts: LimitFacts,
  percent: number,
  ...extraBounds: readonly Bound[]
): string => {
  const from = presentLimit(facts);
  const to = Math.min(from * (1 + percent / 100), tightestBound(facts, extraBounds).most);
  return amountText(resourceOf(facts), Math.max(from, to));
};

/** Says which bound rules out the proposed limit, or returns `null` if it fits. */
export const lacksRoom = (
  facts: LimitFacts,
  { current, proposed }: Pick<ReachedLimit, 'current' | 'proposed'>,
  ...extraBounds: readonly Bound[]
): string | null => {
  const resource = resourceOf(facts);
  const to = parseQuantity(proposed) ?? 0;
  const { by, most } = tightestBound(facts, extraBounds);
  // `highestLimit` cuts a proposal down to the tightest bound. So a tiny increase means that this bound has left no
  // room.
  if (to < MIN_INCREASE_FACTOR * presentLimit(facts))
    return `it is ${current}, and ${by} leaves no room for more`;
  return stepsIn(resource, most) < stepsIn(resource, to)
    ? `${by} does not allow ${proposed}`
    : null;
};
