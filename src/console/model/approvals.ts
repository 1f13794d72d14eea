// SPDX-License-Identifier: Apache-2.0
import type { Badge, ObjectId, Part, Permission, Rows, ViewBase, WorkloadId } from './parts.ts';

/** Identifies exactly one approval request. The page sends it back unchanged. */
export interface RequestId extends ObjectId {
  readonly kind: 'healingaction' | 'replicahold' | 'quorumgroup';
  readonly uid: string;
  readonly id: string;
}

/** A pending approval request in a list. */
export interface ApprovalRow {
  readonly request: RequestId;
  readonly workload: WorkloadId;
  /** Such as `restart of pod web-1`. */
  readonly what: string;
  readonly why: string;
  readonly expiresMs: number | null;
  /** The real deadline, such as `decide within about 4 minutes (by 02:14)`. */
  readonly urgency: string;
  /** The page asks for a confirmation before it approves such a request. */
  readonly deletesData: boolean;
}

/** A pending approval request in full. */
export interface ApprovalDetail extends ApprovalRow {
  readonly incident: ObjectId | null;
  readonly requestedMs: number | null;
  /** What will be sent, in order. */
  readonly steps: readonly {
    readonly summary: string;
    /** Path and indented JSON body of an API request; `null` for other steps. */
    readonly path: string | null;
    readonly body: string | null;
  }[];
  /** The expected effect, in sentences. */
  readonly predictions: readonly string[];
  /** What to check first, what cannot be undone, and what else blocks the action. */
  readonly warnings: readonly string[];
  /** To approve or reject it. */
  readonly permission: Permission;
  /** Approves it from a shell. */
  readonly command: string;
}

/** A decision that was made. */
export interface DecisionRow extends ObjectId {
  /** Name of the object that was decided. */
  readonly subject: string;
  readonly decision: 'Approve' | 'Reject';
  readonly approver: string;
  readonly reason: string;
  readonly atMs: number;
  /** Counted, Ignored, or Pending. */
  readonly result: Badge;
  readonly message: string;
}

/** The screen of approval requests. */
export interface ApprovalsView extends ViewBase {
  /** The most urgent comes first. */
  readonly pending: Part<Rows<ApprovalDetail>>;
  /** Newest first. */
  readonly decided: Part<Rows<DecisionRow>>;
}
