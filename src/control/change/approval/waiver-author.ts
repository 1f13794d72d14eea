// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether the waivers of a policy were set by someone who may. The admission policy proves that for a policy
 * that is younger than it. An older one needs a confirmation: the times in `managedFields` prove nothing, because any
 * writer can set them.
 */
import { isDeepStrictEqual } from 'node:util';
import { clusterPolicySpecSchema } from '../../../api/cluster-healing-policy.ts';
import {
  type HealingPolicy,
  type PolicyChoices,
  policySpecSchema,
} from '../../../api/healing-policy.ts';
import type { Fact } from '../../../base/domain/actions/fact.ts';
import { CHART_POLICY, WAIVERS_CONFIRMED } from '../../../base/domain/cluster/marks.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { RECORDS } from '../../../kubernetes/objects/healing-action.ts';
import { at, listAt, textAt } from '../../../kubernetes/objects/raw-json.ts';
import { type ReadPorts, readObject } from '../../gather/reads.ts';
import { admissionPlace, checkAdmissionPolicy, PROPAGATION_MS } from './admission-policy.ts';
import { readAdmissionObjects } from './read-decision.ts';
import { waiverPolicy } from './waiver-policy.ts';

export interface WaiverPorts extends ReadPorts {
  readonly leadership: { readonly leaseName: string; readonly installation?: string | undefined };
  /** Loads the detectors and actions, for their defaults. Without it, the chart cannot vouch for an older policy. */
  readonly loadChoices?: () => Promise<PolicyChoices>;
}

const createdMs = (object: unknown): UnixMs =>
  Date.parse(textAt(object, 'metadata', 'creationTimestamp'));

const placeOf = ({ metadata: { name, namespace }, cluster }: HealingPolicy) =>
  cluster
    ? { resource: 'clusterhealingpolicies', name }
    : { resource: 'healingpolicies', name, namespace };

/** Returns the spec that the chart has rendered for this policy; `undefined`: it is not the chart's. */
const chartSpecOf = (policy: HealingPolicy, binding: unknown): unknown => {
  const { name, namespace = '' } = placeOf(policy);
  try {
    const listed: unknown = JSON.parse(textAt(binding, 'metadata', 'annotations', CHART_POLICY));
    const isListed =
      textAt(listed, 'name') === name && listAt(listed, 'namespaces').includes(namespace);
    return isListed ? at(listed, 'spec') : undefined;
  } catch {
    return undefined;
  }
};

/** Compares a policy with a spec that lacks the defaults, which the API server has filled in. */
const hasSpec = async (ports: WaiverPorts, policy: HealingPolicy, spec: unknown) => {
  // Read again, because what a ClusterHealingPolicy means in a namespace lacks its selector.
  const { group, version } = RECORDS;
  const stored = await readObject(ports, { group, version, ...placeOf(policy) });
  if (stored.kind === 'unknown') return false;
  const isSameVersion =
    at(stored.value, 'metadata', 'uid') === (policy.cluster ?? policy.metadata).uid &&
    at(stored.value, 'metadata', 'generation') === policy.metadata.generation;
  const choices = await ports.loadChoices?.();
  if (choices === undefined) return false;
  const schema = (policy.cluster ? clusterPolicySpecSchema : policySpecSchema)(choices);
  const [found, expected] = [at(stored.value, 'spec'), spec].map((each) => schema.safeParse(each));
  return isSameVersion && found?.success === true && isDeepStrictEqual(found.data, expected?.data);
};

const whyUnreadable = (missing: string): string =>
  `no waiver counts while this cannot be read: ${missing}`;

const howToConfirm = (policy: HealingPolicy, confirmation: string): string => {
  const { resource, name, namespace } = placeOf(policy);
  const object = `${resource}/${name}${namespace ? ` -n ${namespace}` : ''}`;
  return `the policy is older than the admission policy that checks who sets a waiver. To confirm its waivers, an approver reviews it and runs \`kubectl annotate ${object} --overwrite ${WAIVERS_CONFIRMED}=${confirmation}\``;
};

/** Returns why anyone who may write the policy may have set its waivers; `null`: only an approver can have. */
export const whyWaiversUnchecked = async (
  ports: WaiverPorts,
  operatorNamespace: string,
  policyRead: Fact<HealingPolicy>,
): Promise<string | null> => {
  if (policyRead.kind === 'unknown') return whyUnreadable(policyRead.missing);
  const policy = policyRead.value;
  const { leaseName, installation = leaseName } = ports.leadership;
  const { place, specs } = waiverPolicy(admissionPlace(operatorNamespace, installation));
  const read = await readAdmissionObjects(ports, place);
  if (read.kind === 'unknown') return whyUnreadable(read.missing);
  const admission = checkAdmissionPolicy(place, read.value, specs);
  if (admission.kind === 'notInForce') return `no waiver counts: ${admission.problem}`;

  // Not the time of their last change, which every upgrade of the chart moves.
  const { binding } = read.value;
  const installedMs = Math.max(createdMs(read.value.policy), createdMs(binding));
  if (createdMs(policy) >= installedMs + PROPAGATION_MS) return null;

  // Nobody knew this value before the binding existed, and since then only an approver can set it.
  const confirmation = textAt(binding, 'metadata', 'uid');
  if (policy.metadata.annotations?.[WAIVERS_CONFIRMED] === confirmation) return null;

  // Helm writes its policy just before the admission policy, or in a hook just after it. Whoever may write the binding
  // could switch the check off, so the binding can vouch for that policy.
  const chartSpec = chartSpecOf(policy, binding);
  const isFromChart =
    chartSpec !== undefined &&
    (createdMs(policy) >= installedMs || (await hasSpec(ports, policy, chartSpec)));
  return isFromChart ? null : howToConfirm(policy, confirmation);
};
