// SPDX-License-Identifier: Apache-2.0
/** Names the policy of an Incident with its mode, for `status` and `why`. */

import { MODES } from '../api/healing-policy.ts';
import { modeOf } from '../console/views/policy-state.ts';
import { effectiveMode } from '../control/safety/effective-mode.ts';
import type { KubeObject } from '../kubernetes/client/resource.ts';
import { textAt } from '../kubernetes/objects/raw-json.ts';

/** The policies of both kinds, and the namespaces, as far as the user may read them. */
export interface PolicyObjects {
  readonly policies: readonly KubeObject[];
  readonly namespaces: readonly KubeObject[];
}

/** Such as `HealingPolicy leaks, in mode Approve`; empty: the Incident has no policy. */
export const handlingPolicy = (
  incident: Pick<KubeObject, 'metadata'>,
  { policies, namespaces }: PolicyObjects,
): string => {
  const field = (name: string): string => textAt(incident, 'spec', 'policyRef', name);
  if (field('name') === '') return '';
  const name = `${field('kind') || 'HealingPolicy'} ${field('name')}`;
  const policy = policies.find(({ metadata }) => metadata.uid === field('uid'));
  const specMode = policy && MODES.find((each) => each === modeOf(policy));
  if (specMode === undefined) return name;
  // The status of a ClusterHealingPolicy does not have the limit of each namespace.
  const home = namespaces.find(({ metadata }) => metadata.name === incident.metadata.namespace);
  const namespaceAnnotations = home?.metadata.annotations ?? {};
  const mode = effectiveMode({ specMode, operatorMaxMode: 'Auto', namespaceAnnotations });
  const isIdle = mode === 'Observe' || mode === 'DryRun';
  return `${name}, in mode ${mode}${isIdle ? ': it changes nothing, and requests no approval' : ''}`;
};
