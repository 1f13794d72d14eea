// SPDX-License-Identifier: Apache-2.0
/**
 * How the API server judges an eviction before it looks at the preconditions: by the PodDisruptionBudgets. One
 * that allows it is counted down at once, whatever becomes of the pod afterwards.
 *
 * Source: kubernetes, pkg/registry/core/pod/storage/eviction.go. Nobody recounts here: that is the work of the
 * disruption controller.
 */
import { type Selector, selectorMatches } from '../../base/domain/cluster/label-selector.ts';
import { type Refusal, refuse } from './answers.ts';

interface Pod {
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly deletionTimestamp?: string;
  };
  readonly status?: {
    readonly phase?: string;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
}

/** A PodDisruptionBudget; what the status leaves out is 0. */
export interface Budget {
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly generation: number;
  };
  readonly spec?: {
    readonly selector?: Selector;
    readonly unhealthyPodEvictionPolicy?: 'IfHealthyBudget' | 'AlwaysAllow';
  };
  readonly status?: {
    readonly observedGeneration?: number;
    readonly disruptionsAllowed?: number;
    readonly currentHealthy?: number;
    readonly desiredHealthy?: number;
    readonly disruptedPods?: Readonly<Record<string, string>>;
  };
}

/** What the budgets say. */
export type BudgetVerdict =
  /** They have no say in it. */
  | { readonly kind: 'free' }
  /** It may go because it is not Ready: the very version that was looked at, whatever the request says. */
  | { readonly kind: 'pinned' }
  /** It allows one; `status` is its new one. */
  | { readonly kind: 'counted'; readonly name: string; readonly status: object }
  | Refusal;

const VIOLATED = "Cannot evict pod as it would violate the pod's disruption budget.";

/** Pods that disrupt nothing any more, or nothing yet. */
const isExempt = ({ metadata, status }: Pod): boolean =>
  metadata.deletionTimestamp !== undefined ||
  ['Pending', 'Succeeded', 'Failed'].includes(status?.phase ?? '');

const isReady = ({ status }: Pod): boolean =>
  status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') === true;

const isFreeWhenUnready = ({ spec, status = {} }: Budget): boolean => {
  const { currentHealthy = 0, desiredHealthy = 0 } = status;
  return (
    spec?.unhealthyPodEvictionPolicy === 'AlwaysAllow' ||
    (currentHealthy >= desiredHealthy && desiredHealthy > 0)
  );
};

const countDown = (pod: Pod, { metadata, status = {} }: Budget, now: string): BudgetVerdict => {
  const { disruptionsAllowed = 0, observedGeneration = metadata.generation } = status;
  if (observedGeneration < metadata.generation) {
    return refuse(429, 'TooManyRequests', VIOLATED, 10_000);
  }
  if (disruptionsAllowed < 0) {
    const message = `poddisruptionbudgets.policy "${metadata.name}" is forbidden: pdb disruptions allowed is negative`;
    return refuse(403, 'Forbidden', message);
  }
  if (disruptionsAllowed === 0) return refuse(429, 'TooManyRequests', VIOLATED);
  const disruptedPods = { ...status.disruptedPods, [pod.metadata.name]: now };
  const counted = { ...status, disruptionsAllowed: disruptionsAllowed - 1, disruptedPods };
  return { kind: 'counted', name: metadata.name, status: counted };
};

/**
 * Judges the eviction of a pod.
 * @param budgets all that there are
 * @param now as the API server writes times
 */
export const judgeEviction = (pod: Pod, budgets: readonly Budget[], now: string): BudgetVerdict => {
  if (isExempt(pod)) return { kind: 'free' };
  const [budget, second] = budgets.filter(
    ({ metadata, spec }) =>
      metadata.namespace === pod.metadata.namespace &&
      spec?.selector !== undefined &&
      selectorMatches(spec.selector, pod.metadata.labels ?? {}),
  );
  if (budget === undefined) return { kind: 'free' };
  if (second !== undefined) {
    const message =
      'This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.';
    return refuse(500, '', message);
  }
  return !isReady(pod) && isFreeWhenUnready(budget)
    ? { kind: 'pinned' }
    : countDown(pod, budget, now);
};

const TARGET = { type: 'DisruptionTarget', status: 'True', reason: 'EvictionByEvictionAPI' };

/** Adds the condition that says that a pod is about to be evicted; the same object if it has it. */
export const markAsTarget = <T extends Pod>(pod: T, now: string): T => {
  const conditions = pod.status?.conditions ?? [];
  const others = conditions.filter(({ type }) => type !== TARGET.type);
  const isMarked = conditions.some(({ type, status }) => type === TARGET.type && status === 'True');
  const condition = { ...TARGET, lastTransitionTime: now };
  return isMarked ? pod : { ...pod, status: { ...pod.status, conditions: [...others, condition] } };
};
