// SPDX-License-Identifier: Apache-2.0
/** Names the policy of an Incident or a HealingAction with its mode, for `status` and `why`. */

import { MODES } from '../api/healing-policy.ts';
import { modeOf } from '../console/views/policy-state.ts';
import { effectiveMode } from '../control/safety/effective-mode.ts';
import type { KubeObject } from '../kubernetes/client/resource.ts';
import { listAt, textAt } from '../kubernetes/objects/raw-json.ts';

/** The policies of both kinds, and the namespaces, as far as the user may read them. */
export interface PolicyObjects {
  readonly policies: readonly KubeObject[];
  readonly namespaces: readonly KubeObject[];
}

/** Finds the policy of an Incident or a HealingAction, and its mode in that namespace. */
const policyOf = (
  object: Pick<KubeObject, 'metadata'>,
  { policies, namespaces }: PolicyObjects,
) => {
  const field = (name: string): string => textAt(object, 'spec', 'policyRef', name);
  const name = field('name') && `${field('kind') || 'HealingPolicy'} ${field('name')}`;
  const policy = policies.find(({ metadata }) => metadata.uid === field('uid'));
  const specMode = policy && MODES.find((each) => each === modeOf(policy));
  // The status of a ClusterHealingPolicy does not have the limit of each namespace.
  const home = namespaces.find(({ metadata }) => metadata.name === object.metadata.namespace);
  const namespaceAnnotations = home?.metadata.annotations ?? {};
  const mode =
    specMode && effectiveMode({ specMode, operatorMaxMode: 'Auto', namespaceAnnotations });
  return { name, policy, mode };
};

/** Such as `HealingPolicy leaks, in mode Approve`; empty: the Incident has no policy. */
export const handlingPolicy = (
  incident: Pick<KubeObject, 'metadata'>,
  objects: PolicyObjects,
): string => {
  const { name, mode } = policyOf(incident, objects);
  if (name === '' || mode === undefined) return name;
  const isIdle = mode === 'Observe' || mode === 'DryRun';
  return `${name}, in mode ${mode}${isIdle ? ': it changes nothing, and requests no approval' : ''}`;
};

/** Says why a HealingAction asks although its policy is in mode Auto; empty if the policy is not, or that is not known. */
export const whyAutoAsks = (action: KubeObject, objects: PolicyObjects): string => {
  const { name, policy, mode } = policyOf(action, objects);
  if (mode !== 'Auto') return '';
  const lead = `HealingAction ${action.metadata.name} has mode Approve although ${name} is in mode Auto`;
  const stepName = textAt(action, 'spec', 'step', 'name');
  const step = listAt(policy, 'spec', 'actions').find((each) => textAt(each, 'name') === stepName);
  if (textAt(step, 'mode') === 'Approve')
    return `${lead}: step ${stepName} sets \`mode: Approve\`.`;
  if (textAt(action, 'spec', 'approvalReason') === '') return '';
  const reasons = listAt(action, 'spec', 'approvalCase', 'reasons').join(', ');
  return `${lead}: Auto acts alone only where that is known to be safe. See "Before you approve" below${reasons && `, and ${reasons} in docs/reference/approval-reasons.md`}.`;
};
