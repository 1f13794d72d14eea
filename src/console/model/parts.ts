// SPDX-License-Identifier: Apache-2.0
/**
 * What several screens of the console share. Every view is plain JSON, times are Unix milliseconds, and every string
 * may come from a workload (a span name, a log line, an annotation): the page shows it as text, never as markup.
 */

import type { ImpactLevel } from '../../base/domain/diagnosis/impact-level.ts';

/** Why a part of a view could not be read. */
export type MissingReason =
  | 'NoOperator'
  | 'NotInstalled'
  | 'Forbidden'
  | 'Unauthenticated'
  | 'Unreachable'
  | 'NoTelemetry'
  | 'NotFound'
  | 'NotRecorded';

/** Data that a view lacks, why, and how to get it. */
export interface Missing {
  /** What is absent, such as `Incidents` or `the service graph`. */
  readonly what: string;
  readonly reason: MissingReason;
  /** A complete sentence. */
  readonly message: string;
  /** A shell command that fixes it or finds the cause; `null`: there is none. */
  readonly command: string | null;
  /** It concerns only some shards, whose workloads are not listed. Those that are listed are up to date. */
  readonly isPartial?: boolean;
}

/** A part of a view: its data, or why there is none. An empty list is data; it never stands in for an unknown. */
export type Part<T> =
  | { readonly value: T; readonly missing?: never }
  | { readonly missing: Missing; readonly value?: never };

/** The first rows of a list, and how many more there are. */
export interface Rows<T> {
  readonly rows: readonly T[];
  readonly omitted: number;
}

/** How something is doing. `unknown` is never drawn like `ok`; `neutral` makes no claim about health. */
export type Health = 'critical' | 'warning' | 'unknown' | 'ok' | 'neutral';

/** A short label and its color. */
export interface Badge {
  readonly health: Health;
  readonly text: string;
}

/** Names a namespaced object. */
export interface ObjectId {
  readonly namespace: string;
  readonly name: string;
}

/** Names a workload; `kind` as in its manifest, such as `Deployment`. */
export interface WorkloadId extends ObjectId {
  readonly kind: string;
}

/** Whether the user may do something, according to the API server. */
export type Permission =
  | { readonly isAllowed: true }
  | { readonly isAllowed: false; readonly message: string; readonly command: string | null };

/** What can be paused: everything, a namespace, or a policy (`namespace` is `null` for a ClusterHealingPolicy). */
export type PauseTarget =
  | { readonly scope: 'everything' }
  | { readonly scope: 'namespace'; readonly name: string }
  | { readonly scope: 'policy'; readonly namespace: string | null; readonly name: string };

/** A pause switch. */
export interface PauseState {
  readonly target: PauseTarget;
  /** Who paused it, when and why; empty: it is not paused. */
  readonly by: readonly string[];
  readonly permission: Permission;
}

/** One Incident in a list. */
export interface IncidentRow extends ObjectId {
  readonly workload: WorkloadId;
  /** Set if it is about an object without a screen of its own, such as `Node worker-1`. */
  readonly object?: string;
  /** Such as `Memory leak in web`. */
  readonly title: string;
  /** The text is the Incident's state: Open, Mitigating, Resolved, Flapping or Escalated. */
  readonly state: Badge;
  /** How it stands or ended, such as `Healed by Homeostat`. */
  readonly standing: string;
  /** The root cause, or what was observed. */
  readonly cause: string;
  readonly impact: string;
  /** What the workload or Kubernetes says, unless the cause has it. */
  readonly error?: string;
  readonly impactLevel: ImpactLevel;
  /** Machine-readable reason for the state; empty: none. */
  readonly reason: string;
  /** What was done, or why nothing is done. */
  readonly message: string;
  readonly openedMs: number;
  readonly closedMs: number | null;
}

/** An Incident in a list of the page. */
export interface ListedIncident extends IncidentRow {
  /** From the start of the failure until its end, or until now. */
  readonly durationMs: number;
  /** The other Incidents with the same cause. Its `impactLevel` is the worst of them all. */
  readonly related: readonly ListedIncident[];
}

/** What every view has. */
export interface ViewBase {
  /** The time that it shows: now, or the position in a recording. */
  readonly nowMs: number;
  /** Gaps that leave the parts of the view incomplete rather than absent; shown above it. */
  readonly missing: readonly Missing[];
}
