// SPDX-License-Identifier: Apache-2.0
/**
 * The guards over a recording. In a cluster a guard without its facts stops the plan. Here it would stop every plan,
 * and hide what the guards after it say: so it is named as not judged, and the next one is asked.
 */

import { isStopgap, restoresTemplate } from '../../base/domain/actions/action-traits.ts';
import { NOT_ASKED } from '../../control/gather/invariants.ts';
import { unboundedResize } from '../../control/healing/actions/resize/action.ts';
import type { Action } from '../../control/healing/execute/action.ts';
import type { GuardInput } from '../../control/safety/guard.ts';
import {
  DRY_RUN_GUARD,
  firstRefusal,
  isExempt,
  type Refusal,
} from '../../control/safety/guard-table.ts';
import { type GuardId, guards } from '../../control/safety/guards/index.ts';
import { NOT_RECORDED, type PastCluster } from './past-cluster.ts';

/** What the guards said of one plan. */
export interface Hindsight {
  readonly refusal: Refusal | null;
  /** The one that refused; `null`: none did. */
  readonly guard: GuardId | null;
  /** What each missed. */
  readonly notJudged: Partial<Record<GuardId, string>>;
}

/** In a recording a list can only fail because its kind was not recorded. */
const lacksObjects = ({ invariantInputs }: GuardInput): boolean =>
  invariantInputs.kind === 'known' &&
  [invariantInputs.value.nodes, ...(invariantInputs.value.objects?.values() ?? [])].some(
    (fact) => fact.kind === 'unknown' && fact !== NOT_ASKED,
  );

/** Says what a guard that did not pass misses; `null`: nothing, it refuses. */
const missedBy = (id: GuardId, refusal: Refusal, input: GuardInput): string | null => {
  if (id === 'quorum') return 'the past state of a quorum group cannot be probed';
  if (refusal.reason !== 'FactMissing')
    return refusal.reason === 'InvariantUnknown' && lacksObjects(input) ? refusal.message : null;
  return id === 'corroborated' && input.plan.diagnosis.evidence.symptom === undefined
    ? 'metrics.k8s.io keeps no history'
    : refusal.message;
};

type Seen = Pick<PastCluster, 'recorded' | 'hasManagers'>;

/** Guards that pass where they have not seen everything. */
const blindSpots = (
  { plan }: GuardInput,
  { recorded, hasManagers }: Seen,
): Hindsight['notJudged'] => {
  const budgets = recorded.has('poddisruptionbudgets')
    ? ''
    : `, and PodDisruptionBudgets ${NOT_RECORDED}`;
  const marks = `Namespaces, which may carry a protection label or annotation, ${NOT_RECORDED}`;
  return {
    ...(!recorded.has('namespaces') && { notPaused: marks, protected: marks }),
    ...(restoresTemplate(plan.step.action) &&
      !hasManagers && {
        ownership: 'GitOps ownership of the template is visible only with --show-managed-fields',
      }),
    ...(isStopgap(plan.step.action) && {
      ownership:
        'the free memory of nodes keeps no history, so there is taken to be enough for a resize, also in quotas',
    }),
    rehearsalAccepted: `permissions and admission need an API server${budgets}`,
  };
};

export const inHindsight = (action: Action): Action =>
  action.id === unboundedResize.id ? unboundedResize : action;

/** Asks the guards in their order. */
export const judgeInHindsight = (action: Action, input: GuardInput, seen: Seen): Hindsight => {
  const notJudged: Hindsight['notJudged'] = {};
  const unseen = blindSpots(input, seen);
  for (const { id } of guards) {
    if (isExempt(action, id) || (id === DRY_RUN_GUARD && input.dryRun === null)) continue;
    const refusal = firstRefusal(action, input, [id]);
    const missed = refusal === null ? unseen[id] : missedBy(id, refusal, input);
    if (missed === null) return { refusal, guard: id, notJudged };
    if (missed !== undefined) notJudged[id] = missed;
  }
  return { refusal: null, guard: null, notJudged };
};
