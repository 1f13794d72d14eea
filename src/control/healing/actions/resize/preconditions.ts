// SPDX-License-Identifier: Apache-2.0
import type { ActionFacts, Precondition } from '../../execute/action.ts';
import { memoryOf, type ResizeParams, raisedBytes } from './size.ts';

const containerText = ({ container, target }: ActionFacts): string =>
  `container ${container} of pod ${target.namespace}/${target.name}`;

/** What must hold before a limit is raised. */
export const preconditions: readonly Precondition<ResizeParams>[] = [
  {
    title: 'Does the container have a memory limit of its own?',
    reason: 'NotResizable',
    objection: (facts) =>
      memoryOf(facts).limitBytes === null
        ? `${containerText(facts)} has no memory limit of its own`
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
      return raisedBytes(facts) > (limitBytes ?? 0)
        ? null
        : `${containerText(facts)} has the limit ${limitText}: \`byPercent\`, \`maxMemory\` or the pod-level limit allows no increase`;
    },
  },
];
