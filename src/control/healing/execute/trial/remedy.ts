// SPDX-License-Identifier: Apache-2.0
/**
 * What a remedy supplies to be run as a trial. Every function is pure, and derives its answer from the pods as they are
 * now, so that a new leader gets the same answer and a write that is done is not requested again.
 */
import type { HealingAction, HealingActionStatus } from '../../../../api/healing-action.ts';
import type { TrialStatus } from '../../../../api/trial.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { SeenWorkload } from '../../../gather/workloads.ts';

export interface TrialInput extends SeenWorkload {
  readonly nowMs: number;
  readonly record: HealingAction;
  /** The pod that is getting the remedy now; at first the record's target. It may be gone. */
  readonly current: TrialStatus['current'];
}

export type TrialStep =
  /** The trial fills in the `seq` of the intent. */
  | { readonly kind: 'write'; readonly intent: HealingAction['spec']['intents'][number] }
  /** `what` becomes the message if the wait takes too long. */
  | { readonly kind: 'wait'; readonly what: string }
  | {
      readonly kind: 'stop';
      readonly reason: NonNullable<HealingActionStatus['reason']>;
      readonly what: string;
    };

export interface TrialRemedy {
  /** What a failed trial shows, as a clause. */
  rulesOut(input: TrialInput): string;
  /** Why the failure of this pod to be Ready does not rule the remedy out, as a clause; `null`: it does. */
  whyUntested(input: TrialInput, pod: ObservedPod): string | null;
  /** How a user applies the remedy, as a clause, if the comparison was undecided and no guard has objected. */
  byHand?(input: TrialInput): string;
  /** The pods that lack the remedy, in the order in which they get it. The trial pod is compared with them. */
  untreated(input: TrialInput): readonly ObservedPod[];
  /** The next step that gives the current pod the remedy. At the end it returns the pod that has it, Ready or not. */
  apply(input: TrialInput): TrialStep | { readonly kind: 'applied'; readonly pod: ObservedPod };
  /** What follows once that pod has done well, such as the eviction of the old one; `null`: nothing is left. */
  keep?(input: TrialInput): TrialStep | null;
  /** The next step that undoes the remedy for the current pod; `null`: nothing more can be undone. */
  putBack(input: TrialInput): Exclude<TrialStep, { kind: 'stop' }> | null;
}
