// SPDX-License-Identifier: Apache-2.0
/** What `detect` hands to `diagnose`: the evidence about whole workloads. That of a leak is about one container. */

import type { HealingPolicy } from '../../../api/healing-policy.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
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

export const firingSymptoms = (
  store: EvidenceStore,
  watched: readonly WatchedPolicy[],
): readonly Evidence[] =>
  watched.flatMap(({ policy }) => symptomsAmong(store.firing(policy.metadata.uid), policy));
