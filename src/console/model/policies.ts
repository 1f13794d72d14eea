// SPDX-License-Identifier: Apache-2.0

import type { Badge, IncidentRow, Part, PauseState, Rows, ViewBase } from './parts.ts';
import type { TrackRecordReport } from './track-record.ts';

/** How an Incident ended, or that it has not. `healed`: an action was verified to help. */
export type Ending =
  'healed' | 'fixedBySomeone' | 'clearedByItself' | 'podGone' | 'escalated' | 'open' | 'other';

/** One Incident of a policy, with what the policy did or would have done. */
export interface PolicyCase {
  readonly incident: IncidentRow;
  readonly response:
    | 'acted'
    | 'wouldHaveActed'
    | 'waiting'
    | 'rejected'
    | 'unanswered'
    | 'blocked'
    | 'none';
  /** The action, or what blocked it. */
  readonly responseText: string;
  readonly respondedMs: number | null;
  readonly ending: Ending;
  readonly endingText: string;
}

/** One policy and its history, as far as its Incidents and HealingActions are retained. */
export interface PolicyRow {
  /** `null`: a ClusterHealingPolicy. */
  readonly namespace: string | null;
  readonly name: string;
  /** The effective mode, and the one in its spec, which a cap may have lowered. */
  readonly mode: string;
  readonly requestedMode: string;
  /** Active, or Limited by `problem`. */
  readonly state: Badge;
  /** What keeps it from working in full; empty: nothing. */
  readonly problem: string;
  readonly pause: PauseState;
  readonly targets: { readonly workloads: number; readonly pods: number } | null;
  readonly triggers: readonly {
    readonly name: string;
    readonly state: Badge;
    readonly message: string;
  }[];
  /** Names of its steps. */
  readonly actions: readonly string[];
  /** The steps with a mode below `mode`. */
  readonly stepModes: readonly { readonly name: string; readonly mode: string }[];
  readonly budgets: readonly {
    readonly name: string;
    readonly used: number;
    readonly max: number;
  }[];
  /** Its history in a sentence. */
  readonly summary: string;
  /** Incidents by response and by ending. */
  readonly responses: Readonly<Record<PolicyCase['response'], number>>;
  readonly endings: Readonly<Record<Ending, number>>;
  /** Most frequent first. */
  readonly blockedBy: readonly {
    readonly reason: string;
    readonly description: string;
    readonly count: number;
  }[];
  /** Newest first. */
  readonly cases: Rows<PolicyCase>;
  /** Replica changes and leader transfers that it only simulated, newest first. */
  readonly simulated: Rows<{ readonly atMs: number; readonly text: string }>;
  /** The permissions that Approve and Auto will need; missing: none. */
  readonly neededToAct?: string;
  /** Switches it to the next mode; `null`: it acts, and the track record says which steps may run alone. */
  readonly promote: { readonly mode: string; readonly command: string } | null;
}

/** The screen of policies. */
export interface PoliciesView extends ViewBase {
  readonly trackRecord: Part<TrackRecordReport>;
  /** The number of faults and their time to recovery, in sentences. */
  readonly faults?: string;
  readonly policies: Part<Rows<PolicyRow>>;
}
