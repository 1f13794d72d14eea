// SPDX-License-Identifier: Apache-2.0
import { parseQuantity } from '../../../../base/domain/text/quantity-text.ts';
import { misleadsHpa, setByVpa } from '../../diagnose/limits/objections.ts';
import { amountText } from '../../diagnose/limits/resources.ts';
import type { ActionFacts, Precondition } from '../../execute/action.ts';
import { verifiesRaisedMemory } from '../../execute/shared/raised-memory.ts';
import { boundOf, limitFacts } from './bounds.ts';
import { whyNodeUnknown } from './node-memory.ts';
import { changeIn, memoryOf, type ResizeParams, wantedBytes } from './size.ts';

const containerText = ({ container, target }: ActionFacts): string =>
  `container ${container} of pod ${target.namespace}/${target.name}`;

/** A container is resized only once, and less than this would not let it outlive its original limit for long. */
const MIN_INCREASE = 0.2;

/** Says which bound rules out a useful increase. An existing HealingAction needs all of the amount that it has recorded. */
const whyTooLittle = (facts: ActionFacts<ResizeParams>): string | null => {
  const { limitBytes, limitText } = memoryOf(facts);
  const recorded = facts.record.spec && parseQuantity(changeIn(facts.record.spec.intents[0]).to);
  const needed = recorded ?? Math.min(wantedBytes(facts), (1 + MIN_INCREASE) * (limitBytes ?? 0));
  const { by, most } = boundOf(facts);
  if (most >= needed) return null;
  const allowed = most > (limitBytes ?? 0) ? `only ${amountText('memory', most)}` : 'no increase';
  return `its limit of ${limitText} would have to rise to ${amountText('memory', needed)}, and ${by} allows ${allowed}`;
};

/** `problem` says what is wrong, as a clause. */
const bound = (
  title: string,
  problem: (facts: ActionFacts<ResizeParams>) => string | null,
): Precondition<ResizeParams> => ({
  title,
  reason: 'NotResizable',
  objection: (facts) => {
    const clause = problem(facts);
    return clause && `the memory limit of ${containerText(facts)} is not raised: ${clause}`;
  },
});

/** What must hold before a limit is raised. */
export const preconditions: readonly Precondition<ResizeParams>[] = [
  {
    title: 'Does the container have a memory limit of its own?',
    reason: 'NotResizable',
    objection: (facts) =>
      memoryOf(facts).limitBytes === null
        ? `${containerText(facts)} has no memory limit of its own, and that of a whole pod is not resized`
        : null,
  },
  {
    title: "Does the container's `resizePolicy` allow a resize without a restart?",
    reason: 'NotResizable',
    objection: (facts) =>
      memoryOf(facts).wouldRestart
        ? `${containerText(facts)} would be restarted: its \`resizePolicy\` for memory is not NotRequired`
        : null,
  },
  {
    title:
      'Does the kubelet report the actual limit, which shows that it supports in-place resize?',
    reason: 'NotResizable',
    objection: (facts) =>
      memoryOf(facts).actualBytes === null
        ? `the kubelet does not report the limit of ${containerText(facts)}: resizing in place needs Kubernetes 1.33 or later, also on the node`
        : null,
  },
  {
    title: 'Is the container free of another resize in progress?',
    reason: 'TargetBusy',
    objection: (facts) => {
      const { limitBytes, actualBytes, limitText } = memoryOf(facts);
      // The spec and the status differ during a resize. Less than a byte is only rounding, because a limit such as
      // 1.1Gi is not a whole number of bytes.
      return Math.abs((limitBytes ?? 0) - (actualBytes ?? 0)) < 1
        ? null
        : `${containerText(facts)} is already being resized to ${limitText}`;
    },
  },
  {
    title: 'Has the verification of a raised memory limit ended?',
    reason: 'TargetBusy',
    objection: (facts) =>
      facts.history.some(verifiesRaisedMemory)
        ? `the memory limit of ${containerText(facts)} is not raised again while the last raise is being verified`
        : null,
  },
  {
    title: 'Is the pod outside the analysis of an Argo Rollout?',
    reason: 'TargetBusy',
    objection: ({ workload: { argo }, target }) =>
      argo?.analysis && target.templateHash === argo.current
        ? `${argo.analysis} is deciding on the release of pod ${target.name}, and more memory would hide the leak from it`
        : null,
  },
  {
    title: 'Is the current limit below the ceiling?',
    reason: 'NotResizable',
    objection: (facts) => {
      const { limitBytes, limitText } = memoryOf(facts);
      return wantedBytes(facts) > (limitBytes ?? 0)
        ? null
        : `${containerText(facts)} has the limit ${limitText}: \`byPercent\`, \`maxMemory\` or the pod-level limit allows no increase`;
    },
  },
];

/** What only a live cluster can answer. */
export const boundPreconditions: readonly Precondition<ResizeParams>[] = [
  bound('Is the limit free of a VerticalPodAutoscaler?', (facts) => setByVpa(limitFacts(facts))),
  bound('Does the utilization that an HPA measures stay the same?', (facts) =>
    misleadsHpa(limitFacts(facts)),
  ),
  bound('Is the free memory of the node known?', whyNodeUnknown),
  bound(
    'Do the node, the ResourceQuotas and the LimitRanges allow a useful increase?',
    whyTooLittle,
  ),
];
