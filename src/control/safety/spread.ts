// SPDX-License-Identifier: Apache-2.0
/**
 * Whether the replicas that serve are spread over several nodes, or zones. A replica to come has no node yet: the
 * spread is lost only where no node that fits it could keep it. How much room a node has is for the scheduler.
 */
import type { Fact } from '../../base/domain/actions/fact.ts';
import type {
  NodeFacts,
  NodeTerm,
  PodFacts,
  Toleration,
} from '../../base/domain/actions/healing.ts';
import { selectorMatches } from '../../base/domain/cluster/label-selector.ts';
import { counted } from '../../base/domain/text/format.ts';
import type { InvariantResult, InvariantState } from './invariant.ts';
import type { StepBudget } from './step-budget.ts';

/** By what a workload is to be spread. */
interface Domain {
  /** The domain of a node; `null`: it does not say. */
  readonly of: (node: NodeFacts) => string | null;
  /** What it is called: `zone`. */
  readonly word: string;
}

type Expression = NodeTerm['matchExpressions'][number];
type Taint = NodeFacts['taints'][number];

const OPERATORS: ReadonlySet<string> = new Set(['In', 'NotIn', 'Exists', 'DoesNotExist']);

const isMet = ({ key, operator, values }: Expression, labels: NodeFacts['labels']): boolean =>
  // Of `Gt` and `Lt` nothing is claimed.
  OPERATORS.has(operator) &&
  selectorMatches({ matchExpressions: [{ key, operator: operator as 'In', values }] }, labels);

export const isTolerated = (taint: Taint, tolerations: readonly Toleration[]): boolean =>
  tolerations.some(
    ({ key, operator, value, effect }) =>
      (effect === '' || effect === taint.effect) &&
      (key === '' || key === taint.key) &&
      (operator === 'Exists' || value === taint.value),
  );

/** Returns whether a pod's nodeSelector and affinity select a node. */
export const isSelectedNode = ({ labels }: NodeFacts, like: PodFacts | undefined): boolean => {
  const { nodeSelector = {}, nodeTerms = [] } = like?.placement ?? {};
  return (
    selectorMatches({ matchLabels: nodeSelector }, labels) &&
    (nodeTerms.length === 0 ||
      nodeTerms.some(
        ({ matchExpressions, hasFields }) =>
          !hasFields && matchExpressions.every((each) => isMet(each, labels)),
      ))
  );
};

/** Returns whether the scheduler might put a pod like this on a node. */
const fits = (node: NodeFacts, like: PodFacts | undefined): boolean =>
  node.isOpen &&
  isSelectedNode(node, like) &&
  node.taints.every((taint) => isTolerated(taint, like?.placement?.tolerations ?? []));

/** What {@link fits} takes for one node at most, in steps. The API server accepts thousands of terms and values. */
const fittingSteps = (like: PodFacts | undefined): number => {
  const { nodeSelector = {}, nodeTerms = [], tolerations = [] } = like?.placement ?? {};
  const expressions = nodeTerms.flatMap(({ matchExpressions }) => matchExpressions);
  const values = expressions.reduce((sum, each) => sum + each.values.length, 0);
  const entries = Object.keys(nodeSelector).length + nodeTerms.length + expressions.length;
  return (1 + entries) / 4 + (values + tolerations.length) / 16;
};

/** Evaluates one state: True as soon as the replicas that serve are, or can be, in two domains. */
export const evaluateSpread = (
  { pods, desiredReplicas, isPresent }: InvariantState,
  nodes: Fact<readonly NodeFacts[]>,
  { of, word }: Domain,
  budget: StepBudget,
): InvariantResult => {
  if (nodes.kind === 'unknown') return { verdict: 'Unknown', values: nodes.missing };
  const domains = new Map(nodes.value.map((node) => [node.name, of(node)]));
  const serving = pods.filter(({ ready, deleting }) => ready && !deleting);
  const used = serving.flatMap(({ nodeName }) => nodeName ?? []);
  const there = new Set(used.flatMap((name) => domains.get(name) ?? []));
  // Only a state to come has replicas that are still to be placed.
  const toCome = isPresent ? 0 : Math.max(0, desiredReplicas - used.length);
  const like = pods.find(({ deleting }) => !deleting);
  const steps = fittingSteps(like);
  const others = new Set<string | null>();
  const isNew = (domain: string | null): boolean =>
    others.size < toCome && domain !== null && !there.has(domain) && !others.has(domain);
  for (const node of nodes.value) {
    if (!isNew(of(node))) continue;
    const { refusal } = budget;
    if (refusal !== null) return refusal;
    budget.spend(steps);
    if (fits(node, like)) others.add(of(node));
  }
  const reached = there.size + others.size;
  if (reached >= 2) {
    return { verdict: 'True', margin: reached, values: valuesOf(used.length, there, word) };
  }
  const unlabelled = used.find((name) => (domains.get(name) ?? null) === null);
  if (unlabelled !== undefined) {
    return { verdict: 'Unknown', values: `the ${word} of node ${unlabelled} is unknown` };
  }
  const noOtherNode = toCome > 0 && there.size > 0 ? `, and no node of another ${word} fits` : '';
  return {
    verdict: 'False',
    margin: reached,
    values: `${valuesOf(used.length, there, word)}${noOtherNode}`,
  };
};

const valuesOf = (ready: number, domains: ReadonlySet<string>, word: string): string => {
  const names = [...domains].toSorted();
  const more = names.length > 3 ? ` and ${names.length - 3} more` : '';
  const where = names.length === 0 ? '' : ` in ${word} ${names.slice(0, 3).join(', ')}${more}`;
  return `${counted(ready, 'ready replica')}${where}`;
};
