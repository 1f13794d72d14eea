// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether a release caused a fault. The diagnosis, its advice, the rollback and `gate` all take their answer
 * from `verdictOn`, so they cannot disagree. docs/reference/rollback.md documents the verdicts.
 *
 * It starts from what the pods of the release show, and then runs the table `CHECKS`. Each check looks for a reason to
 * clear the release, to wait, or to doubt. The other files of this folder implement the checks, and reader.ts gathers
 * their facts.
 */

import {
  changeText,
  isRemoval,
  type WorkloadChange,
} from '../../../../base/domain/diagnosis/change.ts';
import { AFTER_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import { isNotCleared, verdictsOn } from '../../../../base/domain/diagnosis/changes/verdict.ts';
import type { ReleaseEvidence } from '../../../../base/domain/diagnosis/fault.ts';
import type { CauseVerdict } from '../../../../base/domain/diagnosis/release.ts';
import type { VerdictFacts } from './facts.ts';
import { lostLimit } from './lost-limit.ts';
import { type ReleaseDecision, unrelatedWait, whyNotReady } from './not-ready.ts';
import { afterRestart, couldBeCause } from './relevance.ts';
import { planRollback, type RollbackPlan, undoOf } from './revisions.ts';
import { jobAfterLastAttempt, slowStart } from './slow-start.ts';
import { heldVolume, onlyOnNewNodes } from './surroundings.ts';
import { whyMistimed } from './timing.ts';

interface Input {
  readonly facts: VerdictFacts;
  /** `null`: there is no previous template, so the manifests cannot be compared. */
  readonly plan: RollbackPlan | null;
  readonly release: Omit<ReleaseEvidence, 'template'>;
  /** What the pods of the release suggest, before any other explanation is considered. */
  readonly fromPods: ReleaseDecision;
  /** Names the release in a message. */
  readonly name: string;
}

type Verdict = CauseVerdict['verdict'];

const NO_EVIDENCE: Input['release'] = { kind: 'None', text: '', alternatives: [] };

const MAX_CHANGES = 3;

/** The analysis has already weighed the releases and settings of workloads that have pods. Other changes are only in the log. */
const isUnknownToAnalysis = (change: WorkloadChange): boolean =>
  isRemoval(change) || !['Template', 'ConfigMap', 'Flag'].includes(change.kind);

/** Returns the kind of symptom that another change would have to explain. */
const symptomOf = ({ release, evidence }: VerdictFacts) => {
  if (evidence?.deadlock !== undefined) return 'deadlock';
  if (release?.failsDuringStartup) return 'errors';
  return release?.fault ?? 'errors';
};

/** Returns a clause for each logged change that may also be the cause. */
const otherChanges = (facts: VerdictFacts): readonly string[] => {
  const { changes, release, sinceMs = Number.NaN } = facts;
  const symptom = symptomOf(facts);
  const inWorkload = (changes?.own ?? [])
    .filter((change) => change.kind !== 'Template')
    .filter((change) => symptom === 'deadlock' || isUnknownToAnalysis(change))
    .map((change) => ({ change, role: 'cause' as const }));
  const inDependencies = (changes?.ofDependencies ?? [])
    .filter(isUnknownToAnalysis)
    .map((change) => ({ change, role: 'callee' as const }));
  // If pods fail during startup, the failing requests are the reason to act. Those may begin long after the first exit.
  const untilMs = release?.failsDuringStartup ? facts.nowMs : sinceMs + AFTER_MS.reported;
  const weighed = verdictsOn([...inWorkload, ...inDependencies], {
    onsetMs: sinceMs,
    untilMs,
    isOnsetExact: true,
    symptom,
  });
  const clauses = weighed.filter(isNotCleared).map(({ change }) => changeText(change));
  return [...new Set(clauses)].slice(0, MAX_CHANGES);
};

const competingWith = ({ name, fromPods }: Input, others: readonly string[]): string | null => {
  if (others.length === 0) return null;
  return `${name} may be the cause (${fromPods.text}), but so may another change: ${others.join('; ')}`;
};

const notCompared = ({ release, name }: Input): string | null => {
  if (release !== NO_EVIDENCE) return null;
  return `the pods of ${name} have not been compared with the previous ones`;
};

const sameContainers = ({ plan, name }: Input): string | null => {
  if (plan === null || plan.isAbort) return null;
  if (couldBeCause(plan.from.template, plan.to.template)) return null;
  return `${name} only restarted the same containers, so ${afterRestart(plan.from.template)}`;
};

const mistimed = ({ plan, facts }: Input): string | null => {
  const reason = plan && whyMistimed(plan, facts);
  return reason === null ? null : `${facts.workload.ref.name} ${reason}`;
};

/** A symptom of the previous pods still fires for a while after they are gone, and gives the new pods no time to warm up. */
const warmingUp = ({ release, plan, facts }: Input): string | null => {
  const beganBeforeRelease = (facts.sinceMs ?? Infinity) < (plan?.from.createdAtMs ?? 0);
  return release.isCold && beganBeforeRelease
    ? `${release.text}, but they may be warming up`
    : null;
};

const noAttemptSinceJob = ({ facts, name }: Input): string | null => {
  const job = jobAfterLastAttempt(facts);
  if (job === undefined) return null;
  return `the pods of ${name} are not Ready, but none has exited since Job ${job.name} ended`;
};

const noContrast = ({ fromPods, name }: Input): string | null => {
  if (fromPods.kind !== 'ask') return null;
  return `the fault came with ${name}, but that does not show that it is the cause: ${fromPods.text}`;
};

interface CheckRow {
  readonly check: string;
  readonly verdict: Verdict;
  /** Returns `null` if the check does not apply. */
  readonly reasonOf: (input: Input) => string | null;
}

/** The first check that returns a reason decides. If none does, the release is the cause. */
const CHECKS = [
  {
    check: 'LostLimit',
    verdict: 'Cleared',
    reasonOf: ({ plan, facts }) => plan && lostLimit(undoOf(plan, facts)),
  },
  { check: 'VolumeInUse', verdict: 'Cleared', reasonOf: ({ facts }) => heldVolume(facts) },
  { check: 'NewNode', verdict: 'Cleared', reasonOf: ({ facts }) => onlyOnNewNodes(facts) },
  {
    check: 'Waiting',
    verdict: 'Pending',
    reasonOf: ({ plan, facts, fromPods }) =>
      plan && fromPods.kind === 'wait' ? unrelatedWait(plan, facts) : null,
  },
  {
    check: 'UnrelatedWait',
    verdict: 'Cleared',
    reasonOf: ({ plan, facts }) => plan && unrelatedWait(plan, facts),
  },
  { check: 'NotCompared', verdict: 'Suspect', reasonOf: notCompared },
  {
    check: 'NotOfRelease',
    verdict: 'Cleared',
    reasonOf: ({ release }) => (release.kind === 'Cleared' ? release.text : null),
  },
  { check: 'SameContainers', verdict: 'Suspect', reasonOf: sameContainers },
  { check: 'Mistimed', verdict: 'Suspect', reasonOf: mistimed },
  { check: 'SlowStart', verdict: 'Pending', reasonOf: ({ facts }) => slowStart(facts) },
  { check: 'WarmingUp', verdict: 'Pending', reasonOf: warmingUp },
  {
    check: 'EvidenceDue',
    verdict: 'Pending',
    reasonOf: ({ fromPods }) => (fromPods.kind === 'wait' ? fromPods.text : null),
  },
  {
    check: 'CannotStart',
    verdict: 'Cause',
    reasonOf: ({ fromPods }) => (fromPods.isConclusive ? fromPods.text : null),
  },
  {
    check: 'CannotPull',
    verdict: 'Suspect',
    reasonOf: ({ fromPods }) => (fromPods.blamesRegistry ? fromPods.text : null),
  },
  {
    check: 'OtherFault',
    verdict: 'Contested',
    reasonOf: (input) =>
      input.release.hasOtherFault ? competingWith(input, input.release.alternatives) : null,
  },
  {
    check: 'OtherChange',
    verdict: 'Suspect',
    reasonOf: (input) =>
      competingWith(input, [...input.release.alternatives, ...otherChanges(input.facts)]),
  },
  { check: 'NoAttempt', verdict: 'Suspect', reasonOf: noAttemptSinceJob },
  { check: 'NoContrast', verdict: 'Suspect', reasonOf: noContrast },
] as const satisfies readonly CheckRow[];

type Check = (typeof CHECKS)[number]['check'] | 'Contrast';

/** Returns the analysis's comparison of the new pods with the previous ones, unless it is about another release. */
const evidenceOf = (
  { release, evidence }: VerdictFacts,
  plan: RollbackPlan | null,
): Input['release'] => {
  // For a deadlock the contrast is assumed here. The check `Mistimed` tests it.
  if (evidence?.deadlock !== undefined)
    return { kind: 'Contrast', text: 'the previous release had no deadlocks', alternatives: [] };
  if (release === undefined) return NO_EVIDENCE;
  const isAboutCurrentRelease = plan === null || release.template === plan.from.hash;
  return isAboutCurrentRelease ? release : NO_EVIDENCE;
};

const decisionOn = ({ kind, text, followsGap }: Input['release']): ReleaseDecision => {
  if (kind === 'Pending') return { kind: 'wait', text };
  if (kind !== 'Contrast') return { kind: 'ask', text };
  if (followsGap) return { kind: 'ask', text: `${text}, but no previous pod ran beside them` };
  return { kind: 'act', text };
};

/** Returns whether the release's container could not be created, and so has read no setting and no data. */
export const hasNotRun = ({ check }: CauseVerdict<Check>): boolean =>
  check === 'CannotStart' || check === 'CannotPull';

/** Returns whether a check has found another possible cause beside the release. */
export const isCompeting = (check: Check): boolean =>
  check === 'OtherFault' || check === 'OtherChange';

export const verdictOn = (facts: VerdictFacts): CauseVerdict<Check> => {
  const planOrReason = planRollback(facts);
  const plan = typeof planOrReason === 'string' ? null : planOrReason;
  const release = evidenceOf(facts, plan);
  const fromPods =
    release.kind === 'NotReady' && plan !== null ? whyNotReady(plan, facts) : decisionOn(release);
  const name = plan === null ? 'the last release' : `revision ${plan.from.number}`;
  for (const { check, verdict, reasonOf } of CHECKS) {
    const text = reasonOf({ facts, plan, release, fromPods, name });
    if (typeof text === 'string') return { verdict, check, text };
  }
  return { verdict: 'Cause', check: 'Contrast', text: fromPods.text };
};
