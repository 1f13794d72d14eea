// SPDX-License-Identifier: Apache-2.0

import type { ManualRemedy } from '../base/domain/actions/verdict.ts';
import type { Evidence } from '../base/domain/evidence/evidence.ts';
import type { IncidentReason } from '../base/domain/reasons/status.ts';
import type { HealingAction } from './healing-action.ts';
import type { Incident } from './incident.ts';

/** Why a plan led to no record: one word, and a sentence that names the object and the limit. */
export interface Refusal {
  readonly reason: IncidentReason;
  readonly message: string;
  /** The pod of a quorum leader: the refusal ends when another member leads. */
  readonly leaderToMove?: string | undefined;
  readonly remedy?: ManualRemedy | undefined;
  /** When it ends at the latest if nothing else changes, in RFC 3339; missing: that is not known. */
  readonly until?: string | undefined;
}

/** What was seen of one container under one trigger, and what was decided about it. */
export interface ContainerDecision {
  /** The newest, whatever its class. */
  readonly evidence: Evidence;
  /** About the life of the container that the evidence speaks of; `null`: none. */
  readonly incident: Incident | null;
  /** What stands against acting now; `null`: nothing does, or nothing fires. Only the leader knows it. */
  readonly refusal: Refusal | null;
  /** The record under way; `null`: none. */
  readonly action: HealingAction | null;
}

/** Which containers are asked for; what is missing selects all. */
export interface DecisionFilter {
  readonly namespace?: string | undefined;
  readonly policyUid?: string | undefined;
  /** Name of the workload. */
  readonly workload?: string | undefined;
}
