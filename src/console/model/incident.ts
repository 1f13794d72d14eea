// SPDX-License-Identifier: Apache-2.0

import type { ManualFix } from '../../base/domain/actions/revert.ts';
import type { ApprovalDetail, ChangedField, ProposalView, RequestOutcome } from './approvals.ts';
import type { FindingView, TraceLink } from './finding.ts';
import type { Badge, IncidentRow, ObjectId, Part, ViewBase, WorkloadId } from './parts.ts';
import type { Plot } from './plot.ts';
import type { PodsView } from './pods.ts';
import type { QuorumMatrix } from './quorum.ts';

/** A possible root cause. */
export interface Suspect {
  readonly name: string;
  /** Type of fault, such as `Rollout`. */
  readonly kind: string;
  /** The fault in words; for the root cause, with its probability if that is calibrated. */
  readonly label: string;
  /** Orders the suspects. The page shows only what `label` has. */
  readonly percent: number;
  /** The percentage is not shown. */
  readonly fact?: boolean | undefined;
  /** The strongest evidence for one of the other suspects. */
  readonly evidence?: string | undefined;
}

/** A service that the root cause affects. */
export interface ChainLink {
  readonly name: string;
  /** The next service toward the root cause: another link, or the root. */
  readonly through: string;
  readonly symptom: string;
  /** Steps from the root cause, from 1. */
  readonly depth: number;
  readonly workload: WorkloadId | null;
}

/** What one guard decided. */
export interface GuardRow {
  readonly id: string;
  /** What it checks, in a few words. */
  readonly name: string;
  /** The same in full, as a question. */
  readonly title: string;
  /** `unknown`: it lacked data. `notEvaluated`: an earlier guard refused, or its result is not recorded. */
  readonly verdict: 'passed' | 'refused' | 'unknown' | 'exempt' | 'notEvaluated';
  /** Empty if there is nothing to add. */
  readonly message: string;
}

/** One HealingAction of an Incident. */
export interface ActionRow extends ObjectId {
  /** Such as `restart of pod web-1`. */
  readonly what: string;
  readonly mode: string;
  /** The text is the phase. */
  readonly state: Badge;
  /** What became of it, in a sentence. */
  readonly outcome: string;
  readonly approver: string | null;
  readonly createdMs: number;
  readonly actedMs: number | null;
  readonly finishedMs: number | null;
}

/** Where in Git a bad release came from. A text that is not known is empty. */
export interface SourceView {
  readonly application: string;
  /** Repository, branch and directory. */
  readonly location: string;
  readonly goodRevision: string;
  readonly badRevision: string;
  /** Why the revisions or the repository are not known; `null`: they are. */
  readonly missing: string | null;
  readonly commits: readonly string[];
  /** How to undo each change of the pod template. */
  readonly changes: readonly string[];
  /** What to know before a revert. */
  readonly advice: readonly string[];
  /** The revert, or the patch if there is none. */
  readonly command: string | null;
  readonly pullRequest: { readonly text: string; readonly url: string | null } | null;
}

/** One Incident in full. */
export interface IncidentDetail extends IncidentRow {
  /** When the failure began, if earlier than it was detected. */
  readonly sinceMs: number;
  readonly policy: string | null;
  readonly pod: string | null;
  readonly container: string | null;
  /** The first is the one that shows the failure; others give context. */
  readonly plots: Part<readonly Plot[]>;
  /** `null`: no root cause analysis applies, as for a memory leak. */
  readonly diagnosis: {
    readonly root: Suspect | null;
    /** Why the root cause is not confirmed; `null`: it is. */
    readonly doubt: string | null;
    /** Each link comes after the one that it goes through. */
    readonly chain: readonly ChainLink[];
    /** A trial has since shown the cause. */
    readonly isBeforeTrial?: boolean;
    readonly others: readonly Suspect[];
  } | null;
  readonly findings: readonly FindingView[];
  /** What the cause and the impact do not say. A text is empty if only its traces are new. */
  readonly evidence: readonly {
    readonly text: string;
    readonly traces: readonly TraceLink[];
  }[];
  /** For the latest proposed action, in evaluation order; `null`: none was proposed. */
  readonly guards: { readonly action: string; readonly rows: readonly GuardRow[] } | null;
  /** Oldest first. */
  readonly actions: Part<readonly ActionRow[]>;
  /** Its pending requests; the linked one comes first. */
  readonly approvals: readonly ApprovalDetail[];
  /** What became of the linked request, by default the newest, and of pending ones that have a decision. */
  readonly outcomes: readonly RequestOutcome[];
  readonly quorum: QuorumMatrix | null;
  /** `null` unless it is about a release from Flux or Argo CD. */
  readonly source: SourceView | null;
  /** What to do. */
  readonly advice: { readonly text: string; readonly commands: readonly string[] };
  /** What changed before it, the suspects first; `null`: that was not recorded. */
  readonly changes: {
    /** The deploy that made the suspects. */
    readonly deploy?: {
      readonly name: string;
      readonly atMs: number | null;
      readonly objects: readonly string[];
      readonly warning: string | null;
    };
    readonly rows: readonly {
      readonly text: string;
      readonly atMs: number | null;
      readonly workload: string;
      readonly isSuspect: boolean;
      readonly isOfDeploy?: true;
    }[];
    /** What the rows lack. */
    readonly note: string | null;
  } | null;
  /** Oldest first. */
  readonly timeline: readonly { readonly atMs: number; readonly text: string }[];
  /** The Incident of which this one turned out to be a symptom. */
  readonly foldedInto: ObjectId | null;
  /** With all doubts and statistics, if that is more than `impact` and `cause` say. */
  readonly inFull?: Pick<IncidentRow, 'impact' | 'cause'>;
  /** The post-mortem, for download. */
  readonly postMortem: { readonly fileName: string; readonly markdown: string };
}

/** What was found in the logs, probes and backends. */
export interface InvestigationView {
  /** A quote is a line of a log, or the output of a probe. */
  readonly errors: readonly { readonly text: string; readonly quote?: string | undefined }[];
  /** From the failing workload to the backend that is the cause; empty if none is. */
  readonly path: readonly {
    readonly from: string;
    readonly to: string;
    /** Of `to`. */
    readonly state: Badge;
    readonly text: string;
  }[];
  /** The other backends, and what was read or could not be. */
  readonly checked: readonly string[];
}

/** The newest fix that was made or simulated. */
export interface FixView {
  /** Such as `restart of pod web-1`. */
  readonly what: string;
  readonly isApplied: boolean;
  readonly fields: readonly ChangedField[];
  readonly steps: ManualFix;
}

/** The screen of one Incident. */
export interface IncidentView extends ViewBase {
  readonly incident: Part<IncidentDetail>;
  /** Only for the screen: MCP gets no log. */
  readonly extras?: {
    readonly log?: string | undefined;
    readonly investigation?: InvestigationView | undefined;
    readonly proposals?: readonly ProposalView[] | undefined;
    readonly fix?: FixView | undefined;
    /** The cause is a deploy, of which the diagnosis names only a part. */
    readonly isWholeDeploy: boolean;
    /** Those that a fault of the platform harms. */
    readonly victims: readonly WorkloadId[];
  };
  /** While its workload is unavailable or crashes. */
  readonly live?: PodsView;
  /** The first errors of the investigation with their data. They are read with the user's permissions, and never stored. */
  readonly wholeLines?: readonly Part<string>[];
  /** A recording has none. */
  readonly hasCaseFile?: true;
}
