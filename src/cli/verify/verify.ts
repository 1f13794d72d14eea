// SPDX-License-Identifier: Apache-2.0
/** Judges manifests without a cluster, by the same schemas, rules and tests as the API server and the operator. */
import { isDeepStrictEqual } from 'node:util';
import type { ClusterHealingPolicy } from '../../api/cluster-healing-policy.ts';
import type { HealingPolicy } from '../../api/healing-policy.ts';
import type { InvariantSpec } from '../../api/invariant-spec.ts';
import { kinds } from '../../api/kinds.ts';
import { type ParsedObject, parseObject, problemText } from '../../api/parse.ts';
import { selectingTarget } from '../../api/policy-target.ts';
import { API_VERSION } from '../../api/scalars.ts';
import { isNeverHealed, isSystemNamespace } from '../../base/domain/cluster/marks.ts';
import { isHealable } from '../../base/domain/cluster/workload-kinds.ts';
import { registered } from '../../control/registered.ts';
import { faultOf, faultPathOf, isAlwaysTrue } from '../../control/safety/evaluate-invariants.ts';
import { textAt, textsAt } from '../../kubernetes/objects/raw-json.ts';
import { DEFAULT_PLACE } from '../defaults.ts';
import type { DocumentError, Written } from './documents.ts';
import { findRivalries, type Imagined, meantBy } from './rivals.ts';

const nameOf = ({ raw }: Written): string => {
  const namespace = textAt(raw, 'metadata', 'namespace');
  return `${textAt(raw, 'kind')} ${namespace === '' ? '' : `${namespace}/`}${textAt(raw, 'metadata', 'name')}`;
};

const faultAt = (written: Written, path: string, message: string): DocumentError => ({
  ...written.placeOf(path),
  object: nameOf(written),
  message,
});

/** An object of ours that the API server would take. */
interface Sound {
  readonly written: Written;
  readonly value: ParsedObject<unknown>;
}

const ownKinds = kinds(registered);

const parse = (written: Written): Sound | readonly DocumentError[] => {
  const kind = textAt(written.raw, 'kind');
  const known = ownKinds.find((each) => each.kind === kind);
  if (known === undefined) {
    const names = ownKinds.map((each) => each.kind).join(', ');
    return [faultAt(written, 'kind', `unknown kind: expected one of ${names}`)];
  }
  const parsed = parseObject(written.raw, kind, known.spec);
  return parsed.kind === 'ok'
    ? { written, value: parsed.value }
    : parsed.problems.map((problem) => faultAt(written, problem.path, problemText(problem)));
};

const parseOrBlamePaste = (written: Written): Sound | readonly DocumentError[] => {
  const parsed = parse(written);
  return 'value' in parsed || written.pasted === undefined ? parsed : [written.pasted];
};

const evaluateInvariant = ({ written, value }: Sound): readonly DocumentError[] => {
  const spec = value as InvariantSpec;
  const fault = faultOf(spec);
  if (fault !== null) return [faultAt(written, faultPathOf(spec), fault)];
  return isAlwaysTrue(spec)
    ? [
        faultAt(
          written,
          'spec',
          'can never be violated, so it guards nothing: require something that can fail, or delete it',
        ),
      ]
    : [];
};

/** Targets that select nothing, whatever there is, and policies where nothing is ever healed. */
const judgePolicy = (
  { written, value }: Sound,
  allowedProviderNamespaces: readonly string[],
): readonly DocumentError[] => {
  const policy = value as HealingPolicy;
  const { namespace } = policy.metadata;
  // A policy that only reports is of use in a provider's namespace.
  const isMeantToAct = policy.spec.mode === 'Approve' || policy.spec.mode === 'Auto';
  const isSystem = isSystemNamespace(namespace, DEFAULT_PLACE);
  const settings = { operatorNamespace: DEFAULT_PLACE, allowedProviderNamespaces };
  if (isSystem || (isMeantToAct && isNeverHealed(namespace, settings))) {
    const otherwise = isSystem ? '' : ', or --allowed-provider-namespaces if the chart allows it';
    const message = `never acts: the namespace ${namespace} is protected. Use another namespace${otherwise}`;
    return [faultAt(written, 'metadata.namespace', message)];
  }
  return policy.spec.targets.flatMap((target, i) => {
    const only = { ...policy, spec: { ...policy.spec, targets: [target] } };
    const isPossible = selectingTarget(only, meantBy(target, namespace));
    const message = `the target ${target.name} can select nothing: its selector contradicts itself`;
    return isPossible ? [] : [faultAt(written, `spec.targets[${i}].selector`, message)];
  });
};

const judgeRivals = (
  policies: readonly Sound[],
  workloads: readonly Imagined[],
): readonly DocumentError[] => {
  // Files have no uids, and one policy must be told from the other.
  const known = policies.map(({ value }, i) => {
    const policy = value as HealingPolicy;
    return { ...policy, metadata: { ...policy.metadata, uid: String(i) } };
  });
  return findRivalries(known, workloads).map(({ policy, rival, workload, kind }) => {
    const { written } = policies[Number(policy.metadata.uid)] as Sound;
    const other = (policies[Number(rival.metadata.uid)] as Sound).written.placeOf('spec');
    const where =
      other.line === 0
        ? rival.metadata.name
        : `${rival.metadata.name} (${other.file}:${other.line})`;
    const message =
      kind === 'equal'
        ? `targets ${workload}, as ${where} does with the same priority: neither acts on it. Give one a higher \`spec.priority\`, or \`exclude\` the workload from the other`
        : `never acts: ${where} has a higher priority for ${workload} and everything else that it targets. Delete it, or raise its \`spec.priority\``;
    return faultAt(written, 'spec.targets', message);
  });
};

const namespacesOf = ({ value }: Sound) => {
  const { matchLabels = {}, matchExpressions = [] } = (value as ClusterHealingPolicy).spec
    .namespaceSelector;
  return [...Object.entries(matchLabels), ...matchExpressions];
};

/** Files do not tell the labels of namespaces: each meets those that ask nothing more of a namespace than itself. */
const judgeClusterRivals = (policies: readonly Sound[]): readonly DocumentError[] =>
  policies.flatMap((policy) => {
    const own = namespacesOf(policy);
    const met = policies.filter((other) =>
      namespacesOf(other).every((demand) => own.some((each) => isDeepStrictEqual(each, demand))),
    );
    return judgeRivals(met, []).filter(({ object }) => object === nameOf(policy.written));
  });

const workloadOf = ({ raw }: Written): readonly Imagined[] => {
  const kind = textAt(raw, 'kind');
  if (!isHealable(kind)) return [];
  const name = textAt(raw, 'metadata', 'name');
  const namespace = textAt(raw, 'metadata', 'namespace') || 'default';
  return [
    {
      ref: { apiVersion: textAt(raw, 'apiVersion'), kind, namespace, name, uid: '' },
      labels: textsAt(raw, 'metadata', 'labels'),
      text: `${kind} ${name}`,
    },
  ];
};

/** Also with a misspelt group, but for an Incident: others have a kind of that name. */
const isOurs = ({ raw }: Written): boolean =>
  textAt(raw, 'apiVersion').startsWith(API_VERSION.split('/')[0] as string) ||
  ownKinds.some(({ kind }) => kind !== 'Incident' && kind === textAt(raw, 'kind'));

/** Finds what is wrong with these objects, each alone and all together. */
export const verifyObjects = (
  objects: readonly Written[],
  allowedProviderNamespaces: readonly string[] = [],
): readonly DocumentError[] => {
  const parsed = objects.filter(isOurs).map(parseOrBlamePaste);
  const sound = parsed.filter((each): each is Sound => 'value' in each);
  const of = (kind: string): readonly Sound[] =>
    sound.filter(({ written }) => textAt(written.raw, 'kind') === kind);
  const policies = of('HealingPolicy');
  return [
    ...parsed.flatMap((each) => ('value' in each ? [] : each)),
    ...of('InvariantSpec').flatMap(evaluateInvariant),
    ...policies.flatMap((each) => judgePolicy(each, allowedProviderNamespaces)),
    ...judgeRivals(policies, objects.flatMap(workloadOf)),
    ...judgeClusterRivals(of('ClusterHealingPolicy')),
  ];
};
