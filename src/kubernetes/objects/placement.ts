// SPDX-License-Identifier: Apache-2.0
/** Where a pod may go, and what a node says to that. */
import type {
  NodeFacts,
  NodeTerm,
  PodFacts,
  Toleration,
} from '../../base/domain/actions/healing.ts';
import { at, listAt, textAt, textsAt } from './raw-json.ts';

/** Taints that every pod tolerates for a while: the API server writes that into each. */
const FOR_A_WHILE: ReadonlySet<string> = new Set([
  'node.kubernetes.io/not-ready',
  'node.kubernetes.io/unreachable',
]);

/** The tolerations of a pod that tell it from others. */
export const ownTolerations = (raw: unknown): readonly unknown[] =>
  listAt(raw, 'spec', 'tolerations').filter((each) => !FOR_A_WHILE.has(textAt(each, 'key')));

/** The terms of which a node must match one. */
export const nodeTermsOf = (raw: unknown): readonly unknown[] =>
  listAt(
    raw,
    'spec',
    'affinity',
    'nodeAffinity',
    'requiredDuringSchedulingIgnoredDuringExecution',
    'nodeSelectorTerms',
  );

const termOf = (term: unknown): NodeTerm => ({
  matchExpressions: listAt(term, 'matchExpressions').map((each) => ({
    key: textAt(each, 'key'),
    operator: textAt(each, 'operator'),
    values: listAt(each, 'values').map(String),
  })),
  hasFields: listAt(term, 'matchFields').length > 0,
});

const tolerationOf = (toleration: unknown): Toleration => ({
  key: textAt(toleration, 'key'),
  operator: textAt(toleration, 'operator') || 'Equal',
  value: textAt(toleration, 'value'),
  effect: textAt(toleration, 'effect'),
});

/** Reads what a pod asks of its node; nothing for most pods, so that it costs none of them anything. */
export const placementOf = (raw: unknown): Pick<PodFacts, 'placement'> => {
  const nodeSelector = textsAt(raw, 'spec', 'nodeSelector');
  const nodeTerms = nodeTermsOf(raw).map(termOf);
  const tolerations = ownTolerations(raw).map(tolerationOf);
  const placement = {
    ...(Object.keys(nodeSelector).length > 0 && { nodeSelector }),
    ...(nodeTerms.length > 0 && { nodeTerms }),
    ...(tolerations.length > 0 && { tolerations }),
  };
  return Object.keys(placement).length === 0 ? {} : { placement };
};

const LEAVING =
  /^(?:ToBeDeletedByClusterAutoscaler|karpenter\.sh\/disrupt|node\.cloudprovider\.kubernetes\.io\/shutdown|node\.kubernetes\.io\/out-of-service|cloud\.google\.com\/impending-node-termination|aws-node-termination-handler\/)/;

/** Returns whether an autoscaler or the cloud is removing a raw Node. */
export const isLeaving = (raw: unknown): boolean =>
  textAt(raw, 'metadata', 'deletionTimestamp') !== '' ||
  listAt(raw, 'spec', 'taints').some((each) => LEAVING.test(textAt(each, 'key')));

const isStopped = (raw: unknown): boolean =>
  (at(raw, 'spec', 'unschedulable') === true || isLeaving(raw)) &&
  listAt(raw, 'status', 'conditions').some(
    (each) => textAt(each, 'type') === 'Ready' && textAt(each, 'status') !== 'True',
  );

/** Reads a raw Node. */
export const nodeFacts = (raw: unknown): NodeFacts => ({
  name: textAt(raw, 'metadata', 'name'),
  labels: textsAt(raw, 'metadata', 'labels'),
  isOpen:
    at(raw, 'spec', 'unschedulable') !== true &&
    listAt(raw, 'status', 'conditions').some(
      (each) => textAt(each, 'type') === 'Ready' && textAt(each, 'status') === 'True',
    ),
  ...(isStopped(raw) && { isStopped: true }),
  taints: listAt(raw, 'spec', 'taints')
    .map((each) => ({
      key: textAt(each, 'key'),
      value: textAt(each, 'value'),
      effect: textAt(each, 'effect'),
    }))
    .filter(({ effect }) => effect !== 'PreferNoSchedule'),
});

/** As kubeadm, kOps, RKE and MicroK8s write the role: in the key, or in the value. */
const CONTROL_PLANE =
  /^(?:node-role\.kubernetes\.io\/|node\.kubernetes\.io\/(?:microk8s-)?|(?:node\.)?kubernetes\.io\/role=)(?:control-?plane|master|etcd|api-server)(?:=|$)/;

export const isControlPlane = ({ labels, taints }: NodeFacts): boolean =>
  [...Object.entries(labels).map((pair) => pair.join('=')), ...taints.map(({ key }) => key)].some(
    (each) => CONTROL_PLANE.test(each),
  );
