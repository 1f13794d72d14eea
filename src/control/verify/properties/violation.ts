// SPDX-License-Identifier: Apache-2.0
/** What the properties find, before a fix has been searched for. */
import { counted } from '../../../base/domain/text/format.ts';
import type { Graph, Trace } from '../../../theory/checking/search.ts';
import type { Counterexample, Finding, ObjectId } from '../finding.ts';
import type { Model } from '../model/model.ts';
import type { Label, State } from '../model/state.ts';

/** A model with its reachable states. */
export interface Explored {
  readonly model: Model;
  readonly graph: Graph<State, Label>;
}

/** The kinds of changes that may remove a violation; see `candidatesFor`. */
export type Lever =
  | 'size'
  | 'maximum'
  | 'order'
  | 'rolloutStrategy'
  | 'enforcement'
  | 'placement'
  | 'evictions'
  | 'verticalResources'
  | 'git'
  | 'autoscalers'
  | 'priority'
  | 'disruptionBudget'
  | 'minHealthy'
  | 'onUnknown'
  | 'budgets'
  | 'windows'
  | 'annotations'
  | 'moveLeader'
  | 'rollback'
  | 'step';

/** A violated property of one workload. */
export interface Violation extends Pick<Finding, 'rule' | 'object' | 'path' | 'message'> {
  /** Equal for the same violation before and after an edit. */
  readonly key: string;
  /** `size`: a warning if a change other than more replicas removes it, otherwise a note. */
  readonly level: Finding['level'] | 'size';
  /** In the order in which they are tried. */
  readonly levers: readonly Lever[];
  /** The number of independent causes. An edit that lowers it is part of a fix. */
  readonly causes?: number;
  /** The policy and the index of its step, if the violation is about one. */
  readonly step?: { readonly policy: ObjectId; readonly index: number };
  readonly counterexample?: Counterexample;
}

/** Checks a property on all reachable states. */
export type Property = (explored: Explored) => readonly Violation[];

/** Names the workload of a model. */
export const workloadText = ({ world: { workload } }: Model): string =>
  `${workload.ref.kind} ${workload.ref.name}`;

/** Writes a trace as a story. @param endings what follows from its last state */
export const storyOf = (
  model: Model,
  { moves, loopStart }: Trace<State, Label>,
  ...endings: Counterexample['steps']
): Counterexample => ({
  steps: [
    {
      actor: workloadText(model),
      event: `runs with ${counted(model.initial.replicas, 'replica')}`,
    },
    ...moves.map(({ label }) => ({ actor: label.actor, event: label.event() })),
    ...endings,
  ],
  ...(loopStart !== undefined && { loopStart: loopStart + 1 }),
});
