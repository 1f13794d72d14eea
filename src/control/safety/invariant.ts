// SPDX-License-Identifier: Apache-2.0
/**
 * The invariant contract: one question about one state of one workload, answered with True, False or Unknown, a
 * margin, and the values that were seen.
 *
 * An invariant is pure and total: no I/O, no clock, never throws. The same result is used in a status, in a record and
 * in a refusal, so they cannot disagree. `invariants/index.ts` lists them; a new one is one file, one
 * test and one line there.
 */
import type { z } from 'zod';
import type { Binding } from '../../api/binding.ts';
import type { Choosable } from '../../api/choice.ts';
import type { TimelineEntry } from '../../api/incident-timeline.ts';
import type { PredictedState } from '../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { InvariantFacts, InvariantNeed } from './gathered-facts.ts';
import type { StepBudget } from './step-budget.ts';

/** A state of a workload, as an invariant looks at it. */
export interface InvariantState extends PredictedState {
  /** False: a state to come, in which a replica without a node will get one. */
  readonly isPresent: boolean;
}

/** The result of an invariant for one state. */
export type InvariantResult =
  | {
      readonly verdict: 'True' | 'False';
      /** Greater is better. Compared only between two states of a workload that both break the invariant. */
      readonly margin: number;
      /** What was seen, in a clause with the values: `1 of 3 replicas ready, 2 required`. */
      readonly values: string;
      /**
       * All that is wrong, one by one, where that can be told. A state with nothing on its list that another has not is
       * no worse, whatever the margins are.
       */
      readonly faults?: readonly string[];
      /** Of a violated temporal rule: the values that led to the violation, oldest first. */
      readonly timeline?: readonly TimelineEntry[];
    }
  | {
      readonly verdict: 'Unknown';
      /** What is missing, or which limit is exceeded. */
      readonly values: string;
      /** `evaluation`: this one was ended at its limit. `total`: others had spent the {@link StepBudget}. */
      readonly limit?: 'evaluation' | 'total';
      /** Of a temporal rule: nothing is missing now, but its window has not been observed in full yet. */
      readonly isObserving?: true;
    };

/** One observation of a workload for a temporal rule. */
export interface Sample {
  readonly atMs: UnixMs;
  readonly state: InvariantState;
  readonly facts: InvariantFacts;
}

/** The history of one workload under one temporal rule. The same samples always give the same results. */
export interface Tracker {
  /** The most memory that it will ever take. */
  readonly bytes: number;
  /** Takes the next sample, which is in a later second than the previous one. */
  observe(sample: Sample, budget: StepBudget): InvariantResult;
}

/** An invariant as registered. */
export interface Invariant<Id extends string = string, Params = unknown> extends Choosable {
  /** API name; its field in an InvariantSpec is the camel case of it. */
  readonly id: Id;
  /** Schema of its field, with a description; without defaults. */
  readonly params: z.ZodType<Params>;
  /** What it looks at besides the pods of the workload; read only where an invariant wants it. */
  readonly needs: readonly InvariantNeed[];
  /** Other objects that it looks at with these settings; absent: none. */
  bindings?(params: Params): readonly Binding[];
  /** What is wrong with settings that the API server takes, with the remedy; `null`: nothing. */
  faultOf?(params: Params): string | null;
  /** The path of the setting that the fault is in; absent: the rule as a whole. */
  faultField?(params: Params): string;
  /**
   * Present for a temporal rule, which is about a history and not about a state. It is monitored and never gates.
   * @param wasViolated the workload has an open Incident from a time that this tracker has not seen
   */
  track?(params: Params, wasViolated: boolean): Tracker;
  /** True for settings that hold of every state, and so say nothing; absent: there are none. */
  isAlwaysTrue?(params: Params): boolean;
  /** @param budget for work that a user can make large */
  evaluate(
    params: Params,
    state: InvariantState,
    facts: InvariantFacts,
    budget: StepBudget,
  ): InvariantResult;
}
