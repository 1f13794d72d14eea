// SPDX-License-Identifier: Apache-2.0
/** Refuses a revert that would only start the same containers again, and change nothing that they can notice. */

import { serves } from '../../../../../base/domain/actions/healing.ts';
import { at, listAt, textAt, textsAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { afterRestart, couldBeCause } from '../../../diagnose/release/relevance.ts';
import type { Templates } from '../../../diagnose/release/undo.ts';
import type { Precondition } from '../../../execute/action.ts';
import type { RevertParams } from './params.ts';
import {
  editsOf,
  type RevertInput,
  restoresTemplate,
  templatesOf,
  undoOf,
  workloadsOf,
} from './pods.ts';

/**
 * Matches annotations that other software acts on, often without a trace in the pod's spec:
 * - `inject` to `dapr`: service meshes and injectors of sidecars or secrets
 * - `cni` to `network`: network plugins
 * - `iam` to `google`: agents of cloud providers
 * - `cri-o` to `gvisor`: container runtimes
 * - any name under `kubernetes.io/` or `k8s.io/`, except those of `kubectl.`, `autoscaler.` and `app.`, and the purely
 *   descriptive `change-cause` and `description`
 */
const ACTED_ON =
  /inject|sidecar|proxy|mesh|istio|linkerd|kuma|hashicorp|vault|dapr|cni|calico|cilium|ovn|network|iam\b|amazonaws|azure|gke|google|cri-o|kata|gvisor|(?<!kubectl\.|autoscaler\.|app\.)(kubernetes|k8s)\.io\/(?!change-cause|description)/i;
/** The only label that counts as harmless. Services and NetworkPolicies may select any other. */
const CHART_LABEL = /^(helm\.sh\/)?chart$/;

const changedKeys = ({ from, to }: Templates, field: string): readonly string[] => {
  const now = textsAt(from, 'metadata', field);
  const before = textsAt(to, 'metadata', field);
  return Object.keys({ ...now, ...before }).filter((key) => now[key] !== before[key]);
};

/**
 * The parts of a container that webhooks add to. Resource requests and the ServiceAccount token are left out, since the
 * API server itself adds those.
 */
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

/**
 * Whether both templates lead to pods that behave the same.
 * @param pod a pod of the present template, which shows whether a webhook adds something
 */
const isSamePod = (templates: Templates, pod: unknown): boolean => {
  const { from, to } = templates;
  const spec = JSON.stringify(at(from, 'spec'));
  // A container can read all labels or annotations (`metadata.labels`), or a single one (`metadata.labels['KEY']`).
  const isReadByDownwardApi = (field: string, key: string): boolean =>
    [`"metadata.${field}"`, `metadata.${field}['${key}']`].some((each) => spec.includes(each));
  // Whether a changed annotation may affect the pod, through a webhook or an agent.
  const mayAct = (key: string): boolean => {
    if (ACTED_ON.test(key)) return true;
    // The pattern matches a domain prefix, as in `example.com/name`. By convention, a name without one is the user's
    // own.
    if (!/\..*\//.test(key)) return false;
    // A webhook may act on any other annotation. That shows as a difference between the pod's containers and its
    // template's. If the deploy has removed the annotation, the pod cannot show it, so an effect is assumed.
    const wasRemoved = at(from, 'metadata', 'annotations', key) === undefined;
    return wasRemoved || containersOf(pod) !== containersOf(from);
  };
  return (
    !couldBeCause(from, to) &&
    changedKeys(templates, 'labels').every(
      (key) => CHART_LABEL.test(key) && !isReadByDownwardApi('labels', key),
    ) &&
    changedKeys(templates, 'annotations').every(
      (key) => !mayAct(key) && !isReadByDownwardApi('annotations', key),
    )
  );
};

/**
 * Whether the revert would replace pods by equal ones. While previous pods serve, it does more than that: it ends a
 * rollout that would replace them.
 */
const onlyRestarts = (facts: RevertInput): boolean => {
  const undo = undoOf(facts);
  return facts.peers.filter(serves).every(undo.isNew) && isSamePod(undo, facts.rawTarget);
};

export const moreThanRestart: Precondition<RevertParams> = {
  title: 'Would it do more than restart the same containers?',
  reason: 'NoWayBack',
  objection: (facts) => {
    // Taking back an earlier revert is exempt: the failed requests since have shown that the two versions differ.
    if (!restoresTemplate(facts) || facts.revert?.takesBack) return null;
    // Helm restores more than the edits show.
    if (facts.revert?.helm) return null;
    const editsOnlyTemplates = editsOf(facts).every(({ kinds }) =>
      kinds.every((kind) => kind === 'Template'),
    );
    if (!editsOnlyTemplates || !workloadsOf(facts).every(onlyRestarts)) return null;
    return `${facts.revert?.summary}, but the containers are the same, so a revert would only restart them: ${afterRestart(templatesOf(facts).from)}`;
  },
  manualStep: (facts) => ({
    purpose: afterRestart(templatesOf(facts).from),
    command: `kubectl logs pod/${(facts.peers[0] ?? facts.target).name} -n ${facts.workload.ref.namespace}`,
    loses: 'nothing',
  }),
};
