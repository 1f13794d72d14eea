// SPDX-License-Identifier: Apache-2.0
/**
 * Checks for a rollback that goes past several revisions, because the fault began before the last release. Each check
 * returns a clause about the workload, or `null`.
 */

import { outlastedRolloutMs } from '../../../../../base/domain/evidence/warm-up.ts';
import { mayHideRelease } from '../../../../safety/cures.ts';
import { allCrash } from '../../../../safety/failing-pods.ts';
import { nameList } from '../../../../safety/object-names.ts';
import type { VerdictFacts } from '../../../diagnose/release/facts.ts';
import { planRollback, type RollbackPlan, skippedBy } from '../../../diagnose/release/revisions.ts';
import { hasNotRun, verdictOn } from '../../../diagnose/release/verdict.ts';
import type { ActionFacts } from '../../../execute/action.ts';

type Facts = ActionFacts & VerdictFacts;

/** How long the pods of a possible fix get to become Ready, however few others serve. */
const START_MS = 120_000;

/** Whether the last release is known to have the fault too. */
const failsToo = ({ from, revisions }: RollbackPlan, facts: Facts): boolean => {
  const { release, evidence, peers, nowMs } = facts;
  const { verdict } = verdictOn(facts);
  const fault = release?.template === from.hash ? release.fault : undefined;
  // Pods that are merely not Ready may be a fix that is slow to start. They fail only if they cannot run, or are
  // overdue.
  if (fault === 'readiness')
    return (
      hasNotRun(verdictOn(facts)) || (verdict !== 'Pending' && nowMs >= from.createdAtMs + START_MS)
    );
  if (fault !== undefined && verdict !== 'Pending') return true;

  // Without a verdict, either all new pods crash, or the failures have outlasted the rollout.
  const failedUntilMs = outlastedRolloutMs(evidence ? [evidence] : []);
  const pods = peers.filter(({ deleting }) => !deleting);
  const newPods = pods.filter(({ templateHash }) => templateHash === from.hash);
  if (allCrash(newPods)) return true;
  // The previous pods fail requests until the last of them has gone. Only a ReplicaSet records when that was, so for
  // other kinds the creation of the newest pod stands in.
  const rolledOutMs =
    Math.max(0, ...revisions.slice(1).map(({ scaledAtMs }) => scaledAtMs)) ||
    Math.max(from.createdAtMs, ...pods.map(({ createdAtMs }) => createdAtMs));
  return (
    newPods.length === pods.length &&
    rolledOutMs < failedUntilMs &&
    pods.some(({ createdAtMs }) => createdAtMs < failedUntilMs)
  );
};

/**
 * Waits while the last release may be the fix, since an alarm fires for a while after its fault has ended. This applies
 * only if the fault began with an earlier revision (`beganWith`), and only until the HealingAction exists
 * (`record.spec`).
 */
export const mayBeFix = (plan: RollbackPlan, facts: Facts): string | null =>
  plan.beganWith === undefined || facts.record.spec !== undefined || failsToo(plan, facts)
    ? null
    : `is not rolled back yet, because revision ${plan.from.number} may have fixed the fault`;

/**
 * Refuses if the diagnosis has cleared the last release: it has confirmed a fault such as a crash, and has no evidence
 * against the release. A rollback that goes further back passes, because the diagnosis compares only the last two
 * templates, and sees no difference if both have the fault. A rule passes too, since it does not rest on the diagnosis.
 */
export const clearedRelease = (facts: Facts): string | null => {
  const { diagnosed, isUnconfirmed, release, evidence } = facts;
  const isCleared =
    diagnosed && mayHideRelease(diagnosed) && !isUnconfirmed && !release && !evidence?.deadlock;
  // An operator that has not seen the previous pods has no evidence either, but still suspects the release, and asks.
  const isSuspect =
    facts.needsApproval &&
    facts.deploy?.suspects.some(
      ({ type, name }) => type === 'Template' && name === facts.workload.ref.name,
    );
  if (!isCleared || isSuspect || facts.rule) return null;
  const plan = planRollback(facts);
  return typeof plan !== 'string' && skippedBy(plan).length === 0
    ? `has a fault of the kind ${diagnosed.kind} now, which this rollback does not fix`
    : null;
};

/**
 * Warns that several releases are undone together. That is so if the fault began with an earlier revision, or if
 * revisions are skipped and no comparison of pods has singled out the last one.
 */
export const skipWarning = (plan: RollbackPlan, facts: Facts): string | null => {
  const undone = [plan.from, ...skippedBy(plan)].map(({ number }) => `${number}`).reverse();
  const isOneRelease = undone.length === 1 || verdictOn(facts).check !== 'NotCompared';
  return plan.beganWith === undefined && isOneRelease
    ? null
    : `was last healthy with revision ${plan.to.number}, so revisions ${nameList(undone)} are undone together`;
};
