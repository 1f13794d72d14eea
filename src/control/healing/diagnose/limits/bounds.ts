// SPDX-License-Identifier: Apache-2.0
/** How high a limit may be before the API server refuses the pods, or their node lacks room. Pure. */
import type { ReachedLimit } from '../../../../api/reached-limit.ts';
import { parseQuantity } from '../../../../base/domain/text/quantity-text.ts';
import { unavailable } from '../../../../kubernetes/objects/max-unavailable.ts';
import { isSidecar } from '../../../../kubernetes/objects/pod-facts.ts';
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

interface Bound {
  readonly by: string;
  /** The highest limit that it allows; `null`: it says nothing about this resource. */
  readonly most: number | null;
}

/** The kubelet evicts pods as its node fills up. */
export const NODE_SHARE = 0.9;

/** The pods that still have to grow. */
const waiting = (facts: LimitFacts) =>
  facts.peers.filter(({ deleting, phase, containers }) => {
    const limit = limitOf(
      resourceOf(facts),
      containers.find(({ name }) => name === facts.container),
    );
    return !deleting && ['Running', 'Pending'].includes(phase) && limit <= presentLimit(facts);
  });

const ofWholePod = (facts: LimitFacts, amounts: 'limits' | 'requests'): number =>
  [
    ...listAt(facts.rawTarget, 'spec', 'containers'),
    ...listAt(facts.rawTarget, 'spec', 'initContainers').filter(isSidecar),
  ].reduce<number>(
    (sum, each) => sum + (amountAt(each, 'resources', amounts, resourceOf(facts)) ?? 0),
    0,
  );

/** A scope that is not known here is taken to match. */
const isInScope = (quota: unknown, pod: unknown): boolean =>
  [
    ...listAt(quota, 'spec', 'scopes').map((scopeName) => ({ scopeName, operator: 'Exists' })),
    ...listAt(quota, 'spec', 'scopeSelector', 'matchExpressions'),
  ].every((each) => {
    const [scope, operator] = [textAt(each, 'scopeName'), textAt(each, 'operator')];
    if (scope !== 'PriorityClass') return scope !== 'Terminating' && scope !== 'BestEffort';
    const priority = textAt(pod, 'spec', 'priorityClassName');
    const isMet = operator.endsWith('In')
      ? listAt(each, 'values').includes(priority)
      : priority !== '';
    return isMet === (operator === 'In' || operator === 'Exists');
  });

const ofQuota = (facts: LimitFacts, quota: unknown): readonly Bound[] => {
  const resource = resourceOf(facts);
  const ofRequests = raisesRequest(facts) ? [`requests.${resource}`, resource] : [];
  const surges =
    changesTemplate(facts) && unavailable(facts.workload, facts.read?.['workload']) === 0;
  return [`limits.${resource}`, ...ofRequests].flatMap((key) => {
    const hard = amountAt(quota, 'spec', 'hard', key);
    if (hard === null || !isInScope(quota, facts.rawTarget)) return [];
    // The last old pod runs beside all new ones.
    const surge = surges ? ofWholePod(facts, ofRequests.includes(key) ? 'requests' : 'limits') : 0;
    const free = hard - (amountAt(quota, 'status', 'used', key) ?? hard) - surge;
    return {
      by: `\`${key}\` of ResourceQuota ${textAt(quota, 'metadata', 'name')}`,
      most: presentLimit(facts) + free / Math.max(1, waiting(facts).length),
    };
  });
};

const ofRange = (facts: LimitFacts, range: unknown): readonly Bound[] =>
  listAt(range, 'spec', 'limits').flatMap((item) => {
    const [resource, limitsWholePod] = [resourceOf(facts), textAt(item, 'type') === 'Pod'];
    const others = limitsWholePod ? ofWholePod(facts, 'limits') - presentLimit(facts) : 0;
    const request = limitsWholePod
      ? ofWholePod(facts, 'requests')
      : amountAt(inPod(facts)?.spec, 'resources', 'requests', resource);
    const ratio = raisesRequest(facts) ? null : amountAt(item, 'maxLimitRequestRatio', resource);
    return [amountAt(item, 'max', resource), ratio && request && ratio * request].map((most) => ({
      by: `LimitRange ${textAt(range, 'metadata', 'name')}`,
      most: most && most - others,
    }));
  });

export const nodeUsage = ({ dependencies }: LimitFacts): number | null =>
  amountAt(dependencies?.['usage'], 'usage', 'memory');

/** The kubelet and the scheduler check requests, but nothing stops limits from exceeding what a node has. */
const ofNode = (facts: LimitFacts): readonly Bound[] => {
  const [resource, node, { nodeName }] = [
    resourceOf(facts),
    facts.dependencies?.['node'],
    facts.target,
  ];
  const allocatable = amountAt(node, 'status', 'allocatable', resource);
  const size = { by: `the size of node ${nodeName}`, most: allocatable };
  if (resource === 'cpu' || allocatable === null) return [size];
  const isPressed = listAt(node, 'status', 'conditions').some(
    (each) => textAt(each, 'type') === 'MemoryPressure' && textAt(each, 'status') !== 'False',
  );
  const pods = Math.max(1, waiting(facts).filter((each) => each.nodeName === nodeName).length);
  const used = nodeUsage(facts) ?? pods * presentLimit(facts);
  const free = isPressed ? 0 : NODE_SHARE * allocatable - used;
  return [
    size,
    { by: `the free memory of node ${nodeName}`, most: presentLimit(facts) + free / pods },
  ];
};

/** A smaller increase is not worth a change. */
const LEAST_FACTOR = 1.05;

const tightestBound = (facts: LimitFacts, more: readonly Bound[]) => {
  const resource = resourceOf(facts);
  return [
    ...more,
    {
      by: 'the limit of the whole pod',
      most: amountAt(facts.rawTarget, 'spec', 'resources', 'limits', resource),
    },
    ...listAt(facts.read, 'quotas').flatMap((quota) => ofQuota(facts, quota)),
    ...listAt(facts.read, 'ranges').flatMap((range) => ofRange(facts, range)),
    ...ofNode(facts),
  ]
    .map(({ by, most }) => ({ by, most: most ?? Infinity }))
    .reduce((least, each) => (each.most < least.most ? each : least));
};

/** Raises the limit by so many percent, or as far as it may be. */
export const highestLimit = (
  facts: LimitFacts,
  percent: number,
  ...more: readonly Bound[]
): string => {
  const from = presentLimit(facts);
  const to = Math.min(from * (1 + percent / 100), tightestBound(facts, more).most);
  return amountText(resourceOf(facts), Math.max(from, to));
};

export const lacksRoom = (
  facts: LimitFacts,
  { current, proposed }: Pick<ReachedLimit, 'current' | 'proposed'>,
  ...more: readonly Bound[]
): string | null => {
  const [resource, to] = [resourceOf(facts), parseQuantity(proposed) ?? 0];
  const { by, most } = tightestBound(facts, more);
  if (to < LEAST_FACTOR * presentLimit(facts))
    return `it is ${current}, and ${by} leaves no room for more`;
  return stepsIn(resource, most) < stepsIn(resource, to)
    ? `${by} does not allow ${proposed}`
    : null;
};
