// SPDX-License-Identifier: Apache-2.0
/**
 * How much memory a node can still promise. The scheduler and the kubelet check only requests, so nothing else keeps
 * higher limits from adding up to more than the node has.
 *
 * Memory is promised to a container up to its request, or up to the limit that a resize has given it. The resizes are
 * taken from the HealingActions of every namespace on the node. Those are written before the patch, and the count is
 * repeated just before it, so of two shards that resize at once, at least one sees the other.
 */
import { isOpen, RECORDS } from '../../../../kubernetes/objects/healing-action.ts';
import { parseHealingAction } from '../../../../kubernetes/objects/parse-kinds.ts';
import { isSidecar } from '../../../../kubernetes/objects/pod-facts.ts';
import { countedTotal } from '../../../../kubernetes/objects/pod-total.ts';
import { listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { plannedResize } from '../../../../kubernetes/objects/resizes.ts';
import type { Place } from '../../../gather/reads.ts';
import { hasMemoryPressure, NODE_SHARE, nodeUsage } from '../../diagnose/limits/bounds.ts';
import { amountText } from '../../diagnose/limits/resources.ts';
import { amountAt, CORE, isGuaranteed } from '../../diagnose/limits/target.ts';
import type { ActionFacts } from '../../execute/action.ts';
import { memoryOf } from './size.ts';

type Facts = Omit<ActionFacts, 'params'>;

/** Three times the longest usual interval of metrics-server. */
const MAX_AGE_MS = 180_000;
const REQUESTS = ['requests', 'memory'] as const;
const POD_METRICS = { group: 'metrics.k8s.io', version: 'v1beta1', resource: 'pods' } as const;

const sum = (amounts: readonly number[]): number => amounts.reduce((a, b) => a + b, 0);
const namespaceOf = (object: unknown): string => textAt(object, 'metadata', 'namespace');
const itemsOf = ({ dependencies }: Facts, key: string) => listAt(dependencies, key, 'items');

const podsOnNode = (facts: Facts): readonly unknown[] =>
  itemsOf(facts, 'nodePods').filter(
    (pod) =>
      textAt(pod, 'spec', 'nodeName') === facts.target.nodeName &&
      !['Succeeded', 'Failed'].includes(textAt(pod, 'status', 'phase')),
  );

const namespacesOnNode = (facts: Facts) => [...new Set(podsOnNode(facts).map(namespaceOf))];

/** The pods of the node and, once they are read, the usage and the resizes in their namespaces. */
export const nodeReads = (facts: Facts): Readonly<Record<string, Place>> => ({
  nodePods: {
    ...CORE,
    resource: 'pods',
    fieldSelector: `spec.nodeName=${facts.target.nodeName}`,
    isWhole: true,
  },
  ...Object.fromEntries(
    namespacesOnNode(facts).flatMap((namespace) => [
      [`usage/${namespace}`, { ...POD_METRICS, namespace }],
      [
        `resizes/${namespace}`,
        { ...RECORDS, namespace, labelSelector: 'homeostat.dev/action=resize' },
      ],
    ]),
  ),
});

/** Returns `null` if this version cannot read the HealingAction. */
const resizeOf = (raw: unknown) => {
  const record = parseHealingAction(raw);
  const resize = record && plannedResize(record);
  return resize ? { record, ...resize } : null;
};

/** The real resizes of a pod, except the one that is being decided. */
const resizesOf = (facts: Facts, pod: unknown) =>
  itemsOf(facts, `resizes/${namespaceOf(pod)}`)
    .filter((raw) => textAt(raw, 'spec', 'target', 'uid') === textAt(pod, 'metadata', 'uid'))
    .filter((raw) => textAt(raw, 'spec', 'mode') !== 'DryRun')
    .filter(
      (raw) =>
        namespaceOf(raw) !== facts.target.namespace ||
        textAt(raw, 'metadata', 'name') !== facts.record.name,
    )
    .map(resizeOf);

/** Sums what other resizes in the namespace are about to add, which a ResourceQuota does not count yet. */
export const pendingBytes = (facts: Facts): number =>
  sum(
    itemsOf(facts, `resizes/${facts.target.namespace}`).map((raw) => {
      const resize = resizeOf(raw);
      if (resize === null || !isOpen(resize.record)) return 0;
      const { metadata, spec } = resize.record;
      if (metadata.name === facts.record.name || spec.mode === 'DryRun') return 0;
      const limitBytes = facts.peers
        .find(({ uid }) => uid === spec.target.uid)
        ?.containers.find(({ name }) => name === spec.target.container)?.memoryLimitBytes;
      return Math.max(0, resize.toBytes - (limitBytes ?? resize.fromBytes));
    }),
  );

/** A replica with this share of the target's memory is likely to need room too. */
const AS_FULL_SHARE = 0.75;

/** Lists the other pods of the workload that use about as much memory, and have not been resized. */
export const peersAsFull = (facts: Facts): Facts['peers'] => {
  const { target, container } = facts;
  const usedBy = (pod: string): number => {
    const metrics = itemsOf(facts, `usage/${target.namespace}`).find(
      (each) => textAt(each, 'metadata', 'name') === pod,
    );
    const usage = listAt(metrics, 'containers').find((each) => textAt(each, 'name') === container);
    return amountAt(usage, 'usage', 'memory') ?? 0;
  };
  const isResized = (uid: string): boolean =>
    resizesOf(facts, { metadata: { namespace: target.namespace, uid } }).some(
      (each) => each !== null && (isOpen(each.record) || each.record.status?.phase === 'Succeeded'),
    );
  const leastBytes = AS_FULL_SHARE * usedBy(target.name);
  return facts.peers.filter(
    ({ uid, name }) => uid !== target.uid && usedBy(name) > leastBytes && !isResized(uid),
  );
};

/** Says why the node's free memory is not known, with the remedy; `null` if it is known. */
export const whyNodeUnknown = (facts: Facts): string | null => {
  const { dependencies = {}, target, nowMs } = facts;
  const node = `node ${target.nodeName}`;
  if (amountAt(dependencies['node'], 'status', 'allocatable', 'memory') === null)
    return `the allocatable memory of ${node} cannot be read`;
  if (nodeUsage(facts) === null)
    return `the memory usage of ${node} cannot be read, which needs metrics-server and the chart value \`rbac.nodeMetrics\``;
  if (!(nowMs - Date.parse(textAt(dependencies['usage'], 'timestamp')) <= MAX_AGE_MS))
    return `metrics-server has no recent memory usage of ${node}`;
  const pods = podsOnNode(facts);
  const isListed =
    pods.some((pod) => textAt(pod, 'metadata', 'uid') === target.uid) &&
    namespacesOnNode(facts).every((namespace) => dependencies[`resizes/${namespace}`]);
  if (!isListed)
    return `the pods of ${node} or their HealingActions cannot be listed; with \`watchNamespaces\`, that needs the chart value \`rbac.nodePods\``;
  return pods.some((pod) => resizesOf(facts, pod).includes(null))
    ? `this version cannot read a HealingAction about a pod of ${node}`
    : null;
};

interface PodMemory {
  readonly namespace: string;
  /** Promised and not yet used, in bytes. */
  readonly growth: number;
  /** The part of that which belongs to the target and to resized containers. These are likely to take it. */
  readonly likelyGrowth: number;
  /** What resizes have added to its limits, in bytes. */
  readonly given: number;
  /** What doubling its other limits would take, in bytes. */
  readonly mayNeed: number;
}

const memoryOfPod = (facts: Facts, pod: unknown): PodMemory => {
  const namespace = namespaceOf(pod);
  const metrics = itemsOf(facts, `usage/${namespace}`).find(
    (each) => textAt(each, 'metadata', 'name') === textAt(pod, 'metadata', 'name'),
  );
  const resizes = resizesOf(facts, pod).filter((each) => each !== null);
  const amountOf = (holder: unknown, field: 'limits' | 'requests'): number =>
    amountAt(holder, 'resources', field, 'memory') ?? 0;
  const sidecars = listAt(pod, 'spec', 'initContainers').filter(isSidecar);

  const containers = [...listAt(pod, 'spec', 'containers'), ...sidecars].map((spec) => {
    const name = textAt(spec, 'name');
    const limit = amountOf(spec, 'limits');
    // A resize that has ended without a higher limit promises nothing.
    const own = resizes.filter(
      ({ record, fromBytes }) =>
        record.spec.target.container === name && (isOpen(record) || limit > fromBytes),
    );
    const isTarget =
      textAt(pod, 'metadata', 'uid') === facts.target.uid && name === facts.container;
    const promised = Math.max(
      isTarget ? limit : amountOf(spec, 'requests'),
      ...own.map(({ toBytes }) => toBytes),
    );
    // Without metrics it counts as empty, so all that it was promised is still to come.
    const usage = listAt(metrics, 'containers').find((each) => textAt(each, 'name') === name);
    const used = amountAt(usage, 'usage', 'memory') ?? 0;
    const given = Math.max(0, ...own.map(({ fromBytes, toBytes }) => toBytes - fromBytes));
    const growth = Math.max(0, promised - used);
    const likelyGrowth = isTarget || given > 0 ? growth : 0;
    return { used, growth, likelyGrowth, given, mayNeed: given ? 0 : limit };
  });

  // Init containers use no memory once the pod has started.
  const ofWholePod =
    textAt(pod, 'status', 'phase') === 'Pending'
      ? countedTotal(pod, REQUESTS)
      : (amountAt(pod, 'spec', 'resources', 'requests', 'memory') ?? 0);
  const total = (field: keyof (typeof containers)[number]) =>
    sum(containers.map((each) => each[field]));
  return {
    namespace,
    growth: Math.max(total('growth'), ofWholePod - total('used')),
    likelyGrowth: total('likelyGrowth'),
    given: total('given'),
    mayNeed: total('mayNeed'),
  };
};

/** Returns by how many bytes the target's request can rise before the kubelet defers the resize. */
const unrequestedBytes = (facts: Facts, allocatable: number): number => {
  const { rawTarget, container } = facts;
  const requestOf = (pod: unknown): number => {
    const open = resizesOf(facts, pod).filter((each) => each?.raisesRequest && isOpen(each.record));
    const to = new Map(open.map((each) => [each?.record.spec.target.container, each?.toBytes]));
    return countedTotal(pod, REQUESTS, (name) => to.get(name) ?? 0);
  };
  // A large init container may already cover a part of the rise. So take a rise that is too large, less its excess.
  const tooLarge = (memoryOf(facts).limitBytes ?? 0) + allocatable;
  const own = countedTotal(rawTarget, REQUESTS, (name) => (name === container ? tooLarge : 0));
  const others = podsOnNode(facts).filter(
    (pod) => textAt(pod, 'metadata', 'uid') !== facts.target.uid,
  );
  const excess = own + sum(others.map(requestOf)) - allocatable;
  return allocatable - excess;
};

/** Lists by how many bytes the node lets the target's limit rise, and why. It is 0 if anything is unknown. */
export const nodeIncrease = (facts: Facts): readonly { by: string; bytes: number }[] => {
  const { nodeName, namespace } = facts.target;
  const node = facts.dependencies?.['node'];
  if (whyNodeUnknown(facts) !== null) return [{ by: `node ${nodeName}`, bytes: 0 }];
  if (hasMemoryPressure(node))
    return [{ by: `node ${nodeName}, which has the condition MemoryPressure,`, bytes: 0 }];

  const pods = podsOnNode(facts).map((pod) => memoryOfPod(facts, pod));
  const allocatable = amountAt(node, 'status', 'allocatable', 'memory') ?? 0;
  const used = nodeUsage(facts) ?? 0;
  const text = (bytes: number): string => amountText('memory', Math.max(0, bytes));
  const left = (usable: number, what: string, field: 'growth' | 'likelyGrowth') => {
    const growth = sum(pods.map((each) => each[field]));
    return {
      by: `node ${nodeName} (of ${text(usable)} ${what}, ${text(used)} are used and ${text(growth)} are promised to pods)`,
      bytes: usable - used - growth,
    };
  };
  // The kubelet's eviction threshold is outside of the allocatable memory. The likely growth must also leave a reserve
  // above it. That all pods fill their requests at once is rare, and a reserve on top would rule out most busy nodes.
  const likely = left(NODE_SHARE * allocatable, 'below its reserve', 'likelyGrowth');
  const worst = left(allocatable, 'allocatable', 'growth');
  const byRequests = {
    by: `node ${nodeName}, whose memory other pods have requested,`,
    bytes: isGuaranteed(facts) ? unrequestedBytes(facts, allocatable) : Infinity,
  };
  const ofNode = [worst, likely, byRequests].reduce((a, b) => (b.bytes < a.bytes ? b : a));
  const free = ofNode.bytes;
  // The share was settled when the resize was recorded. What others took since then must not cancel it.
  if (facts.record.spec !== undefined) return [ofNode];

  // A namespace leaves what they may need to those that have not had more, or else as much as it has taken itself.
  const tenants = Map.groupBy(pods, (each) => each.namespace);
  const givenTo = (name: string) => sum((tenants.get(name) ?? []).map((each) => each.given));
  const given = givenTo(namespace);
  const others = pods.filter(
    (each) => each.namespace !== namespace && givenTo(each.namespace) <= given,
  );
  const share = {
    by: `the share of namespace ${namespace} in the free memory of node ${nodeName} (it has been given ${text(given)}, and ${text(free)} are free)`,
    bytes: Math.max((free - given) / 2, free - sum(others.map((each) => each.mayNeed))),
  };
  return free > 0 ? [ofNode, share] : [ofNode];
};
