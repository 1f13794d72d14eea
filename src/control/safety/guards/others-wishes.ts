// SPDX-License-Identifier: Apache-2.0

import type { PodFacts } from '../../../base/domain/actions/healing.ts';
import { PASS } from '../../../base/domain/actions/verdict.ts';
import { DO_NOT_DISRUPT, type Marks } from '../../../base/domain/cluster/marks.ts';
import { durationMs, isDuration } from '../../../base/domain/text/duration.ts';
import type { Guard } from '../guard.ts';
import { podText } from '../object-names.ts';
import { withFacts } from '../required-facts.ts';

/**
 * Annotations with which users keep the tools that drain nodes off a pod, each with the only value that permits an
 * eviction. Every other value blocks it, so that a typo fails safe.
 * Source: kubernetes/autoscaler, cluster-autoscaler/FAQ.md; karpenter.sh, concepts/disruption.
 */
const PERMITS: Marks = {
  'cluster-autoscaler.kubernetes.io/safe-to-evict': 'true',
  [DO_NOT_DISRUPT]: 'false',
};

const hasExpired = (
  { annotations, startTimeMs, createdAtMs }: PodFacts,
  nowMs: number,
): boolean => {
  const value = annotations[DO_NOT_DISRUPT] ?? '';
  return isDuration(value) && nowMs >= (startTimeMs ?? createdAtMs) + durationMs(value);
};

/** Quotes the annotation that forbids evicting a pod; `null`: none does. */
export const blockingAnnotation = (pod: PodFacts, nowMs: number): string | null => {
  const { annotations } = pod;
  const name = Object.keys(PERMITS).find(
    (each) =>
      Object.hasOwn(annotations, each) &&
      annotations[each] !== PERMITS[each] &&
      !(each === DO_NOT_DISRUPT && hasExpired(pod, nowMs)),
  );
  return name === undefined ? null : `${name}: ${JSON.stringify(annotations[name])}`;
};

/** Refuses to evict a pod whose annotations forbid that to node autoscalers. */
export const othersWishes: Guard<'othersWishes'> = {
  id: 'othersWishes',
  title: "Do the pod's cluster-autoscaler and Karpenter annotations allow eviction?",
  check: ({ plan, target, nowMs }) =>
    withFacts({ target }, (known) => {
      const annotation = known.target === null ? null : blockingAnnotation(known.target, nowMs);
      if (annotation === null) return PASS;
      const message = `${podText(plan.target.pod)} has the annotation \`${annotation}\`, which Homeostat also respects: remove it from the pod template to let the pod be healed`;
      return { kind: 'Refuse', reason: 'Protected', message };
    }),
};
