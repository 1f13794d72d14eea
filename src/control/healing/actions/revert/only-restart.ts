// SPDX-License-Identifier: Apache-2.0
/** Finds a revert that would start the same containers once more, and change nothing that they can notice. Pure. */

import { serves } from '../../../../base/domain/actions/healing.ts';
import { at, listAt, textAt, textsAt } from '../../../../kubernetes/objects/raw-json.ts';
import { afterRestart, couldBeCause } from '../../diagnose/release/relevance.ts';
import type { Templates } from '../../diagnose/release/undo.ts';
import type { Precondition } from '../../execute/action.ts';
import type { RevertParams } from './params.ts';
import {
  editsOf,
  type RevertInput,
  restoresTemplate,
  templatesOf,
  undoOf,
  workloadsOf,
} from './pods.ts';

/** Meshes, network plugins, runtimes and cloud agents act on these, often without a trace in the pod's spec. */
const ACTED_ON =
  /inject|sidecar|proxy|mesh|istio|linkerd|kuma|hashicorp|vault|dapr|cni|calico|cilium|ovn|network|iam\b|amazonaws|azure|gke|google|cri-o|kata|gvisor|(?<!kubectl\.|autoscaler\.|app\.)(kubernetes|k8s)\.io\/(?!change-cause|description)/i;
/** Services and NetworkPolicies may select any other label. */
const CHART_LABEL = /^(helm\.sh\/)?chart$/;

const changedKeys = ({ from, to }: Templates, field: string): readonly string[] => {
  const [now, before] = [textsAt(from, 'metadata', field), textsAt(to, 'metadata', field)];
  return Object.keys({ ...now, ...before }).filter((key) => now[key] !== before[key]);
};

/** What webhooks add to a container. The API server itself adds requests, and the token of the ServiceAccount. */
const injectable = (container: unknown): string =>
  JSON.stringify([
    ...['name', 'command', 'args', 'env', 'envFrom'].map((field) => at(container, field)),
    at(container, 'resources', 'limits'),
    listAt(container, 'volumeMounts')
      .map((each) => textAt(each, 'name'))
      .filter((name) => !name.startsWith('kube-api-access-')),
  ]);

const containersOf = (object: unknown): string =>
  ['initContainers', 'containers']
    .flatMap((field) => listAt(object, 'spec', field))
    .map(injectable)
    .join();

/** @param pod one of the present template, which shows whether a webhook adds something */
const isSamePod = (templates: Templates, pod: unknown): boolean => {
  const { from, to } = templates;
  const spec = JSON.stringify(at(from, 'spec'));
  const isRead = (field: string, key: string): boolean =>
    [`"metadata.${field}"`, `metadata.${field}['${key}']`].some((each) => spec.includes(each));
  // An annotation without a prefix is private to the user. No pod shows what a removed one had a webhook add.
  const mayAct = (key: string): boolean =>
    ACTED_ON.test(key) ||
    (/\..*\//.test(key) &&
      (at(from, 'metadata', 'annotations', key) === undefined ||
        containersOf(pod) !== containersOf(from)));
  return (
    !couldBeCause(from, to) &&
    changedKeys(templates, 'labels').every(
      (key) => CHART_LABEL.test(key) && !isRead('labels', key),
    ) &&
    changedKeys(templates, 'annotations').every(
      (key) => !mayAct(key) && !isRead('annotations', key),
    )
  );
};

/** While previous pods serve, a revert keeps them, and ends a rollout that would replace them. */
const onlyRestarts = (facts: RevertInput): boolean => {
  const undo = undoOf(facts);
  return facts.peers.filter(serves).every(undo.isNew) && isSamePod(undo, facts.rawTarget);
};

export const moreThanRestart: Precondition<RevertParams> = {
  title: 'Would it do more than restart the same containers?',
  reason: 'NoWayBack',
  objection: (facts) =>
    restoresTemplate(facts) &&
    !facts.revert?.takesBack &&
    editsOf(facts).every(({ kinds }) => kinds.every((kind) => kind === 'Template')) &&
    workloadsOf(facts).every(onlyRestarts)
      ? `${facts.revert?.summary}, but the containers are the same, so a revert would only restart them: ${afterRestart(templatesOf(facts).from)}`
      : null,
  manualStep: (facts) => ({
    purpose: afterRestart(templatesOf(facts).from),
    command: `kubectl logs pod/${(facts.peers[0] ?? facts.target).name} -n ${facts.workload.ref.namespace}`,
    loses: 'nothing',
  }),
};
