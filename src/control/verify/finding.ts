// SPDX-License-Identifier: Apache-2.0
/** What `verify` reports. A finding names objects and fields; the command line adds files and lines. */

/** The rules about configuration that defeats healing. They need no search, and have no counterexample. */
export const CONFIGURATION_RULES = {
  NoMemoryLimit: 'A container has no memory limit, so a leak in it is not healed.',
  LimitAtCeiling: 'A limit is at the ceiling of a `raiseLimit` step, so it is never raised.',
  NoReadinessProbe:
    'A workload has no readiness probe, so a restart does not wait for its replacement.',
  GracePeriodTooShort: 'A preStop hook uses up the grace period, so a restart cuts off requests.',
  VotersShareNode: 'The voters of a quorum group may run on one node.',
  CannotFailOver: 'A primary has too few replicas for a failover, or an autoscaler can remove it.',
  NoPersistence: 'A primary that restarts without its data would empty its replicas.',
  BudgetAllowsNothing: 'A PodDisruptionBudget allows no eviction although all pods are Ready.',
  AutoscalerWithoutRequests:
    'An autoscaler measures the utilization of a resource that is not requested.',
  ReplicasBesideAutoscaler: 'A manifest sets the replicas of an autoscaled workload.',
} as const;

/** Every rule that a finding can have, with the description that SARIF and the reference show. */
export const RULES = {
  InvariantBroken:
    'An action or an autoscaler, alone or together with one fault, can break an InvariantSpec.',
  QuorumLost:
    'An action or an autoscaler, alone or together with one fault, can leave a group without a majority, or without the members that its primary needs.',
  Conflict: 'Two policies or autoscalers block or undo each other.',
  Oscillation: 'The replicas of a workload never settle although the load is constant.',
  Unhealable: 'A workload can have a fault for which no step is ever admitted.',
  NeverFires: 'A step of a policy can never run, or a trigger never fire.',
  ...CONFIGURATION_RULES,
} as const;

/** A key of {@link RULES}. */
export type Rule = keyof typeof RULES;

/** Identifies an object of the input. The namespace is empty if its kind has none. */
export interface ObjectId {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

/** A field of an object. An empty path is the object itself. */
export interface Field {
  readonly object: ObjectId;
  readonly path: readonly (string | number)[];
}

/** Sets a field, or removes it if there is no `value`. Removing the empty path deletes the object. */
export interface Edit extends Field {
  readonly value?: unknown;
}

/** A change that removes a finding. */
export interface Fix {
  /** An imperative sentence without a full stop. */
  readonly description: string;
  readonly edits: readonly Edit[];
}

/** A sequence of events that ends in a violation. */
export interface Counterexample {
  readonly steps: readonly { readonly actor: string; readonly event: string }[];
  /** Index of the step from which the rest repeats forever; absent if nothing repeats. */
  readonly loopStart?: number;
}

/** One result of the checks. */
export interface Finding extends Field {
  readonly rule: Rule;
  /** A note is a risk that may well be accepted. It never changes the verdict or the exit code. */
  readonly level: 'warning' | 'note';
  readonly message: string;
  readonly workloads: readonly ObjectId[];
  /** The policies whose `Verified` condition shows the finding. */
  readonly policies: readonly ObjectId[];
  readonly counterexample?: Counterexample;
  readonly fix?: Fix;
}

/** A part of the input that was not checked, and why. */
export interface Unchecked extends Field {
  readonly cause: 'SelectsNothing' | 'Unreadable';
  readonly message: string;
}

/** `Holds` is only ever meant within the bounds of the search. */
export type Verdict = 'Holds' | 'Violated' | 'Inconclusive';

/** Writes `Deployment shop/web`. */
export const objectText = ({ kind, namespace, name }: ObjectId): string =>
  `${kind} ${namespace === '' ? '' : `${namespace}/`}${name}`;

/** Writes `spec.actions[0].restart`. */
export const pathText = (path: Field['path']): string =>
  path
    .map((step, index) => {
      if (typeof step === 'number') return `[${step}]`;
      return /^\w+$/.test(step) ? `${index === 0 ? '' : '.'}${step}` : `["${step}"]`;
    })
    .join('');

const describe = ({ object, path, value }: Edit): string => {
  const name = `${object.kind} ${object.name}`;
  if (path.length === 0) return `delete ${name}`;
  return value === undefined
    ? `remove \`${pathText(path)}\` from ${name}`
    : `set \`${pathText(path)}\` of ${name} to ${JSON.stringify(value)}`;
};

/** Describes edits. */
export const fixOf = (edits: readonly Edit[]): Fix => ({
  description: edits.map(describe).join(', and '),
  edits,
});
