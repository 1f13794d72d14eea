// SPDX-License-Identifier: Apache-2.0
/** The input of the grouping. observe.ts gathers it once in each pass, so that the decisions in this folder stay pure. */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Incident, Violation } from '../../../../api/incident.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { WorkloadChange } from '../../../../base/domain/diagnosis/change.ts';
import type { Disturbance } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';
import type { MonoMs, UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import type { Workloads } from '../faults/installation.ts';
import { firstKeyOf, problemKey } from '../faults/problems.ts';
import type { Tracked } from '../faults/tracked.ts';
import type { LeakFacts } from '../leaks/recovery.ts';
import type { Surroundings } from '../model.ts';

/** What is known in one pass. */
export interface Observations extends Workloads {
  readonly incidents: readonly Incident[];
  readonly trackedOf: (incident: Incident) => Tracked;
  /** The Incidents that are not about a workload's symptoms, such as those of quorum groups. */
  readonly groups: readonly Violation[];
  readonly firing: readonly Evidence[];
  /** What fires for triggers with `reportOnly`. */
  readonly alerts: readonly Evidence[];
  /** Returns whether such a trigger has opened an Incident. */
  readonly isOnlyReported: (incident: Incident) => boolean;
  readonly disturbances: readonly Disturbance[];
  readonly around: Surroundings;
  /** The newest evidence about the workloads of a namespace, firing or not. */
  readonly evidenceIn: (namespace: string) => readonly Evidence[];
  /** The desired replicas where an Incident's trigger fired; `undefined` if that is no longer watched. */
  readonly replicasOf: (incident: Incident) => number | undefined;
  readonly whyUnwatched: (incident: Incident) => string;
  readonly leakFactsOf: (incident: Incident) => LeakFacts;
  /** The HealingActions of the newest occurrence, oldest first. */
  readonly actionsOf: (incident: Incident) => readonly HealingAction[];
  readonly changesOf: (workload: WorkloadRef, fromMs: UnixMs) => readonly WorkloadChange[];
  /** Returns whether the policy that found a symptom may roll a release back. */
  readonly hasRollbackStep: (symptom: Evidence) => boolean;
  readonly nowMs: UnixMs;
  readonly monoMs: MonoMs;
}

const byProblem = oncePer((evidence: readonly Evidence[]) => Map.groupBy(evidence, problemKey));

/** Lists the evidence about a problem of an Incident. For its first problem, only the trigger that opened it counts. */
export const evidenceFor = (
  incident: Incident,
  key: string,
  seen: Observations,
): readonly Evidence[] => {
  const { metadata, spec } = incident;
  const evidence = byProblem(seen.evidenceIn(metadata.namespace)).get(key) ?? [];
  if (key !== firstKeyOf(incident)) return evidence;
  return evidence.filter(
    ({ trigger }) => trigger.trigger === spec.trigger && trigger.policyName === spec.policyRef.name,
  );
};
