// SPDX-License-Identifier: Apache-2.0
/**
 * The entry point of `detect`. The analysis and the detectors of this folder put their evidence into the
 * `EvidenceStore`. These functions pick the symptoms from it for `diagnose`: the evidence about whole workloads. The
 * evidence of a leak is about one container, and is left out.
 */

import type { HealingPolicy } from '../../../api/healing-policy.ts';
import { type Evidence, subjectKey } from '../../../base/domain/evidence/evidence.ts';
import type { WatchedPolicy } from '../../../kubernetes/cache/targets.ts';
import type { EvidenceStore } from './evidence-store.ts';
import { hasTriggerFor } from './triggers.ts';

const symptomsAmong = (evidence: readonly Evidence[], policy: HealingPolicy): readonly Evidence[] =>
  evidence.filter((each) => each.symptom !== undefined && hasTriggerFor(policy, each));

/** Lists the newest evidence of the policies' triggers, firing or not. */
export const symptomEvidence = (
  store: EvidenceStore,
  watched: readonly WatchedPolicy[],
): readonly Evidence[] =>
  watched.flatMap(({ policy }) => symptomsAmong(store.of(policy.metadata.uid), policy));

const withTotalLoss = (evidence: Evidence, { failingEntirely }: EvidenceStore): Evidence =>
  evidence.symptom && evidence.detector === 'ErrorRate' && failingEntirely.has(subjectKey(evidence))
    ? { ...evidence, symptom: { ...evidence.symptom, isTotal: true } }
    : evidence;

export const firingSymptoms = (
  store: EvidenceStore,
  watched: readonly WatchedPolicy[],
): readonly Evidence[] =>
  watched
    .flatMap(({ policy }) => symptomsAmong(store.firing(policy.metadata.uid), policy))
    .map((each) => withTotalLoss(each, store));

/** Lists the firing alerts of triggers with `reportOnly`, which are no symptoms. */
export const reportedAlerts = (
  store: EvidenceStore,
  watched: readonly WatchedPolicy[],
): readonly Evidence[] =>
  watched.flatMap(({ policy }) => symptomsAmong(store.onlyReported(policy.metadata.uid), policy));
