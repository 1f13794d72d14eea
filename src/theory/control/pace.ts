// SPDX-License-Identifier: Apache-2.0
/**
 * How fast replicas may change, in the words of a HorizontalPodAutoscaler's `behavior`.
 *
 * Source: Kubernetes 1.37, pkg/controller/podautoscaler/horizontal.go,
 * `calculateScaleUpLimitWithScalingRules` and `calculateScaleDownLimitWithBehaviors`.
 */

/** So many pods, or so many per cent of them, in a period. */
export interface PacePolicy {
  readonly type: 'Pods' | 'Percent';
  readonly value: number;
  readonly periodSeconds: number;
}

/** What holds for one direction. */
export interface Pace {
  readonly stabilizationWindowSeconds: number;
  /** `Max` takes the policy that allows the greatest change, `Disabled` allows none. */
  readonly selectPolicy: 'Max' | 'Min' | 'Disabled';
  readonly policies: readonly PacePolicy[];
}

/** A change of the replicas: above 0 when some were added. */
export interface Change {
  readonly at: number;
  readonly by: number;
}

/** The longest period that a policy may name, in seconds. */
const LONGEST_PERIOD = 1_800;

/** Adds a change and forgets those that no policy can ask for any more. */
export const withChange = (changes: readonly Change[], change: Change): readonly Change[] =>
  change.by === 0
    ? changes
    : [...changes.filter(({ at }) => at > change.at - LONGEST_PERIOD), change];

/** Gives how far the replicas may go in a direction. @param sign 1: up, -1: down */
export const paceLimit = (
  { selectPolicy, policies }: Pace,
  sign: 1 | -1,
  { current, changes, now }: { current: number; changes: readonly Change[]; now: number },
): number => {
  if (selectPolicy === 'Disabled') return current;
  const proposals = policies.map(({ type, value, periodSeconds }) => {
    const recent = changes.filter(({ at }) => at > now - periodSeconds);
    const start = current - recent.reduce((sum, { by }) => sum + by, 0);
    if (type === 'Pods') return start + sign * value;
    // Rounded so that a small share still moves one pod.
    return sign > 0 ? Math.ceil(start * (1 + value / 100)) : Math.trunc(start * (1 - value / 100));
  });
  const isHighest = (selectPolicy === 'Max') === sign > 0;
  const limit = isHighest ? Math.max(...proposals) : Math.min(...proposals);
  // What was done before may have used up more than there is: then nothing moves.
  return sign > 0 ? Math.max(current, limit) : Math.min(current, limit);
};
