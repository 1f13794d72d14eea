// SPDX-License-Identifier: Apache-2.0
import type { ApprovalRow } from './approvals.ts';
import type { Badge, ObjectId, Part, Rows, ViewBase } from './parts.ts';

/** Which members of a quorum group reach each other. */
export interface QuorumMatrix {
  readonly leader: string | null;
  readonly members: readonly {
    readonly name: string;
    /** Result of the operator's probe. */
    readonly state: Badge;
    readonly note: string;
    /** What this member reports of each member, in the order of `members`. */
    readonly links: readonly ('self' | 'connected' | 'disconnected' | 'unknown')[];
  }[];
}

/** One QuorumGroup. */
export interface QuorumRow extends ObjectId, QuorumMatrix {
  /** `unknown` if the status is out of date. */
  readonly verdict: Badge;
  readonly summary: string;
  readonly confidencePercent: number;
  readonly observedMs: number | null;
  readonly mode: string;
  /** Why a needed action is not taken; `null`: nothing is blocked. */
  readonly blocked: string | null;
  /** Leader transfers and withdrawals from client traffic, newest first. */
  readonly changes: readonly {
    readonly kind: 'transfer' | 'withdrawal';
    readonly atMs: number;
    readonly what: string;
    readonly outcome: Badge;
    readonly message: string;
  }[];
  readonly repair: {
    readonly what: string;
    readonly state: Badge;
    readonly why: string;
    readonly message: string;
    /** Takes a snapshot; `null` once the repair has begun. */
    readonly snapshotCommand: string | null;
    readonly steps: readonly { readonly text: string; readonly isDone: boolean }[];
  } | null;
  readonly approval: ApprovalRow | null;
}

/** The screen of quorum groups, worst first. */
export interface QuorumView extends ViewBase {
  readonly groups: Part<Rows<QuorumRow>>;
}
