// SPDX-License-Identifier: Apache-2.0
/** Reads the policies and InvariantSpecs of the input. Invalid ones are left out, as the operator ignores them. */
import {
  type ClusterHealingPolicy,
  policyIn,
  selectsNamespace,
} from '../../api/cluster-healing-policy.ts';
import type { HealingPolicy } from '../../api/healing-policy.ts';
import type { InvariantSpec } from '../../api/invariant-spec.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import {
  parseClusterHealingPolicy,
  parseHealingPolicy,
  parseInvariantSpec,
} from '../../kubernetes/objects/parse-kinds.ts';
import { at, textsAt } from '../../kubernetes/objects/raw-json.ts';
import { unknownStep } from '../healing/execute/unknown-step.ts';
import { objectText } from './finding.ts';
import type { Manifest } from './manifest.ts';

/** An object of ours, with its defaults filled in. */
export interface Parsed<T> extends Manifest {
  readonly value: T;
}

const NAME_LABEL = 'kubernetes.io/metadata.name';

/** The API server drops fields that are null. */
const withoutNulls = (spec: unknown): unknown =>
  JSON.parse(JSON.stringify(spec ?? {}), (_, value) => value ?? undefined);

/** Files have no uids, and the guards distinguish objects by them. */
const parser = <T>(parse: (raw: unknown) => T | null) =>
  oncePer((manifest: Manifest): readonly Parsed<T>[] => {
    const { id, raw } = manifest;
    const metadata = { ...id, uid: objectText(id), resourceVersion: '1' };
    const value = parse({ metadata, spec: withoutNulls(at(raw, 'spec')) });
    return value === null ? [] : [{ ...manifest, value }];
  });

const [policyOf, clusterPolicyOf] = [parser(parseHealingPolicy), parser(parseClusterHealingPolicy)];

/** Names the step for which a policy of either kind is left out. */
export const unknownStepIn = (manifest: Manifest): string | undefined => {
  const [parsed] = (manifest.id.kind === 'HealingPolicy' ? policyOf : clusterPolicyOf)(manifest);
  return parsed && unknownStep(parsed.value.spec)?.name;
};

/** Parses an InvariantSpec; the list is empty if it is invalid. */
export const invariantIn: (manifest: Manifest) => readonly Parsed<InvariantSpec>[] =
  parser(parseInvariantSpec);

const namesNamespaces = ({ spec }: ClusterHealingPolicy): boolean => {
  const { matchLabels = {}, matchExpressions = [] } = spec.namespaceSelector;
  return NAME_LABEL in matchLabels || matchExpressions.some(({ key }) => key === NAME_LABEL);
};

/**
 * Lists the policies that apply in a namespace. If the input lacks the Namespace, its labels are unknown: a single
 * ClusterHealingPolicy is then taken to select it, and several only as far as its name decides.
 */
export const policiesIn = (
  name: string,
  found: {
    readonly own: readonly Manifest[];
    readonly cluster: readonly Manifest[];
    readonly namespace: Manifest | undefined;
  },
  operatorNamespace: string,
): readonly Parsed<HealingPolicy>[] => {
  const own = found.own.flatMap(policyOf);
  const namespace = {
    name,
    labels: { ...textsAt(found.namespace?.raw, 'metadata', 'labels'), [NAME_LABEL]: name },
    annotations: textsAt(found.namespace?.raw, 'metadata', 'annotations'),
  };
  const isOnly = found.namespace === undefined && found.cluster.length === 1;
  const values = own.map(({ value }) => value);
  const expanded = found.cluster
    .flatMap(clusterPolicyOf)
    .filter(
      ({ value }) =>
        selectsNamespace(value, namespace, operatorNamespace) ||
        (isOnly && !namesNamespaces(value)),
    )
    .map((each) => ({ ...each, value: policyIn(each.value, name, values) }));
  return [...own, ...expanded].filter(({ value }) => unknownStep(value.spec) === undefined);
};
