// SPDX-License-Identifier: Apache-2.0
/** The verdict of a guard, which is a check that must pass before an action is carried out. */

import { GUARD_REASONS, type GuardReason, namesOf } from '../reasons/actions.ts';

/** Why a guard can refuse: the same word in code, CRD, metric label and Event. */
export const BLOCK_REASONS = namesOf(GUARD_REASONS);

/** One of {@link BLOCK_REASONS}. */
export type BlockReason = GuardReason;

/** Returns whether a reason says that an action was refused. A signal that has cleared needs no action. */
export const isRefusalReason = (reason: string | undefined): reason is BlockReason =>
  reason !== undefined && reason !== 'SignalCleared' && Object.hasOwn(GUARD_REASONS, reason);

/** What a user can do about a refusal that concerns a primary or its replicas. */
export interface ManualRemedy {
  readonly step: { readonly purpose: string; readonly command: string; readonly loses: string };
  /** False if Homeostat may still take the step itself. */
  readonly isRequired: boolean;
}

/** The result of a guard. `Unknown` does not pass. */
export type Verdict =
  | { readonly kind: 'Pass' }
  | {
      readonly kind: 'Refuse';
      readonly reason: BlockReason;
      readonly message: string;
      /** Set if the pod leads a quorum group. The refusal ends when another member leads. */
      readonly leaderToMove?: string | undefined;
      readonly remedy?: ManualRemedy | undefined;
      /** The time from now after which the verdict will change by itself. Missing if that is unknown. */
      readonly againInMs?: number | undefined;
    }
  | { readonly kind: 'Unknown'; readonly missing: string };

/** The verdict of a guard that has nothing against the plan. */
export const PASS: Verdict = { kind: 'Pass' };
