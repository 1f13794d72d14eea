// SPDX-License-Identifier: Apache-2.0
/**
 * Shows for each watched container what was observed, and why it was acted on or not. Also indexes the fixes that are
 * in progress.
 */

import type { ContainerDecision, DecisionFilter } from '../../../api/container-decision.ts';
import type { HealingAction } from '../../../api/healing-action.ts';
import type { Incident } from '../../../api/incident.ts';
import { policyUidOf } from '../../../api/policy-ref.ts';
import { containerKey } from '../../../base/domain/cluster/entity.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import { oncePer } from '../../../base/domain/runtime/once-per.ts';
import type { ClusterState } from '../../../kubernetes/cache/cluster-state.ts';
import { isLeakRule, isOpen, isStopgapRecord } from '../../../kubernetes/objects/healing-action.ts';
import type { EvidenceStore } from '../detect/evidence-store.ts';
import { openedFor, problemKey } from '../diagnose/faults/problems.ts';
import { ongoingFor } from '../diagnose/faults/workload-history.ts';
import { type Refusals, runKey } from './refusals.ts';

/** Provides the decisions about symptoms. */
interface SymptomDecisions {
  decisionOn(evidence: Evidence, inProgress: ReadonlyMap<string, HealingAction>): ContainerDecision;
}

const targetKey = (policyUid: string, podUid: string, container: string): string =>
  `${policyUid}/${containerKey(podUid, container)}`;

/**
 * Returns the key of a leaking container in {@link fixesInProgress}. The key has no restart count, because an approval
 * request stays valid when the container restarts.
 */
export const fixKey = ({ trigger, subject }: Evidence): string =>
  targetKey(trigger.policyUid, subject.pod.uid, subject.container);

const keyOf = (record: HealingAction): string => {
  const { cause, incidentRef, target } = record.spec;
  // Only a symptom of a whole workload has `since`. A leak is about one container.
  const isForLeak = cause.since === undefined;
  if (isForLeak) return targetKey(policyUidOf(record), target.uid, target.container);
  return incidentRef.name;
};

const isOpenFix = (record: HealingAction): boolean =>
  isOpen(record) && !isStopgapRecord(record) && !isLeakRule(record);

/**
 * Indexes the open HealingActions, except stopgaps and rules on leaks. The fix for a leak is under its {@link fixKey},
 * and any other fix under the name of its Incident.
 */
export const fixesInProgress = oncePer(
  (records: readonly HealingAction[]): ReadonlyMap<string, HealingAction> =>
    new Map(records.filter(isOpenFix).map((record) => [keyOf(record), record])),
);

/** Policy statuses and the decisions endpoint both read from here, so they cannot contradict each other. */
export class Decisions {
  readonly #state: ClusterState;
  readonly #evidenceStore: EvidenceStore;
  readonly #refusals: Refusals;
  readonly #causes: SymptomDecisions;

  constructor(
    state: ClusterState,
    parts: {
      readonly evidenceStore: EvidenceStore;
      readonly refusals: Refusals;
      readonly causes: SymptomDecisions;
    },
  ) {
    this.#state = state;
    this.#evidenceStore = parts.evidenceStore;
    this.#causes = parts.causes;
    this.#refusals = parts.refusals;
  }

  /** A number that changes whenever the evidence of a policy does. */
  versionOf(policyUid: string): number {
    return this.#evidenceStore.versionOf(policyUid);
  }

  /** True while a trigger of the policy fires. The reason for a refusal may then change at any time. */
  isFiring(policyUid: string): boolean {
    return this.#evidenceStore.isFiring(policyUid);
  }

  /** Returns one row for each trigger and watched container that has evidence. */
  query({ namespace, policyUid, workload }: DecisionFilter = {}): readonly ContainerDecision[] {
    const matching = this.#evidenceStore
      .of(policyUid)
      .filter(
        ({ subject }) =>
          (namespace === undefined || subject.pod.namespace === namespace) &&
          (workload === undefined || subject.workload?.name === workload),
      );
    if (matching.length === 0) return [];
    const inProgress = fixesInProgress(this.#state.actions(namespace));
    return matching.map((evidence) => {
      const isLeak = evidence.symptom === undefined;
      if (!isLeak) return this.#causes.decisionOn(evidence, inProgress);
      return {
        evidence,
        incident: this.#incidentOf(evidence),
        refusal: evidence.firing ? this.#refusals.forDisplay(runKey(evidence)) : null,
        action: inProgress.get(fixKey(evidence)) ?? null,
      };
    });
  }

  /**
   * Returns the ongoing Incident of a leak that fires, or else the last Incident that has recorded the leak in this
   * pod.
   */
  #incidentOf(evidence: Evidence): Incident | null {
    const { namespace, uid } = evidence.subject.pod;
    const incidents = openedFor(this.#state.incidents(namespace), namespace, problemKey(evidence));
    // Only the entry of a leak has a `run`.
    const listsPod = ({ status }: Incident): boolean =>
      status?.occurrences?.containers?.some(
        ({ podUid, run }) => podUid === uid && run !== undefined,
      ) === true;
    const ongoing = evidence.firing ? ongoingFor(this.#state, evidence) : undefined;
    return ongoing ?? incidents.findLast(listsPod) ?? null;
  }
}
