// SPDX-License-Identifier: Apache-2.0
import type { FieldDifference } from '../../base/domain/actions/revert.ts';
import type { Badge, ObjectId, Part, Permission, Rows, ViewBase, WorkloadId } from './parts.ts';

/** Identifies exactly one approval request. The page sends it back unchanged. */
export interface RequestId extends ObjectId {
  readonly kind: 'healingaction' | 'replicahold' | 'quorumgroup';
  readonly uid: string;
  readonly id: string;
}

/** What a model has proposed. Its `quotes` are untrusted, and are shown as plain text. */
export interface ProposalView {
  readonly lead: string;
  readonly quotes: readonly string[];
}

/** A pending approval request in a list. */
export interface ApprovalRow {
  readonly request: RequestId;
  readonly workload: WorkloadId;
  readonly incident: ObjectId | null;
  /** Such as `restart of pod web-1`. */
  readonly what: string;
  readonly why: string;
  readonly expiresMs: number | null;
  /** The real deadline, such as `decide within about 4 minutes (by 02:14)`. */
  readonly urgency: string;
  /** The page asks for a confirmation before it approves such a request. */
  readonly deletesData: boolean;
}

/** One field that an action writes. */
export interface ChangedField extends FieldDifference {
  /** Such as `Deployment web`. */
  readonly object: string;
  /** A checksum, or a label that every deploy changes. */
  readonly isMinor: boolean;
  /** The error points at this field. */
  readonly explainsError?: boolean;
}

/** A pending approval request in full. */
export interface ApprovalDetail extends ApprovalRow {
  /** What an approval does, in a sentence. */
  readonly effect?: string | undefined;
  readonly requestedMs: number | null;
  /** What will be sent, in order. */
  readonly steps: readonly {
    readonly summary: string;
    /** It changes no value, or `fields` shows it, so it is listed only among the API requests. */
    readonly isBookkeeping?: boolean;
    /** Path and indented JSON body of an API request; `null` for other steps. */
    readonly path: string | null;
    readonly body: string | null;
  }[];
  /** The most meaningful first. */
  readonly fields?: readonly ChangedField[];
  /** Only of a revert: a unified diff of each object, or `null` if the user may not read it. */
  readonly difference?: Part<
    readonly {
      readonly kind: string;
      readonly name: string;
      readonly lines: readonly string[] | null;
    }[]
  >;
  /** The expected effect, in sentences. */
  readonly predictions: readonly string[];
  /** What to check first, what cannot be undone, and what else blocks the action. */
  readonly warnings: readonly string[];
  /** Those of its Incident, whichever fix they have chosen. */
  readonly proposals?: readonly ProposalView[] | undefined;
  /** To approve or reject it. */
  readonly permission: Permission;
  /** Approves it from a shell. */
  readonly command: string;
  /** Only `command` can approve it, because it runs the approver's own `helm`. */
  readonly needsPlugin?: true;
}

/** The parameters with which a link names one request. */
export interface RequestParams {
  /** `uid` of its {@link RequestId}. */
  readonly request?: string | undefined;
  /** `id` of its {@link RequestId}; by default the object's newest request. */
  readonly id?: string | undefined;
}

/** What became of a request. */
export interface RequestOutcome {
  /** Of the object that made the request. */
  readonly uid: string;
  /**
   * `submitted`: a decision is stored, but the request is still pending. `withdrawn`: it ended without a decision,
   * before it expired or at an unknown time. `unknown`: its object or its decisions cannot be read.
   */
  readonly state: 'submitted' | 'approved' | 'rejected' | 'expired' | 'withdrawn' | 'unknown';
  /** Such as `Approved by alice`. */
  readonly title: string;
  /** When it was decided, or ended. */
  readonly atMs: number | null;
  /** The approver's own words. */
  readonly reason: string;
  /** Such as `restart of pod web-1`; empty if that is no longer stored. */
  readonly what: string;
  /** How it stands now, in a word and in sentences. */
  readonly progress: Badge;
  readonly message: string;
  readonly incident: ObjectId | null;
}

/** The requests on a screen. */
export interface Requests {
  /** The linked one comes first, then the most urgent. */
  readonly pending: Part<Rows<ApprovalDetail>>;
  /** Of the linked request unless it is undecided, then of each pending request that has a decision. */
  readonly outcomes: readonly RequestOutcome[];
}

/** A decision that was made. */
export interface DecisionRow extends ObjectId {
  /** Name of the object that was decided. */
  readonly subject: string;
  /** Such as `restart of pod web-1`, while its HealingAction is stored. */
  readonly what?: string;
  readonly decision: 'Approve' | 'Reject';
  readonly approver: string;
  readonly reason: string;
  readonly atMs: number;
  /** Counted, Ignored, or Pending. */
  readonly result: Badge;
  readonly message: string;
}

/** The screen of approval requests. */
export interface ApprovalsView extends ViewBase, Requests {
  /** Newest first. */
  readonly decided: Part<Rows<DecisionRow>>;
}
