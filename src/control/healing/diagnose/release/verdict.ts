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
  isMetadataOnly,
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
import { jobAfterLastAttempt, slowStart, slowStartBesideFailures } from './slow-start.ts';
import { heldVolume, onlyOnNewNodes } from './surroundings.ts';
import { whyMistimed } from './timing.ts';

/** What the analysis has found by comparing the new pods with the previous ones. */
type Comparison = Omit<ReleaseEvidence, 'template'>;

/** What each check gets. */
interface Input {
  readonly facts: VerdictFacts;
  /** `null`: there is no previous template, so the manifests cannot be compared. */
  readonly plan: RollbackPlan | null;
  /** The comparison of this release's pods, or `NO_COMPARISON`. The one in `facts` may be about another release. */
  readonly release: Comparison;
  /** What the pods of the release suggest, before any other explanation is considered. */
  readonly fromPods: ReleaseDecision;
  /** Names the release in a message. */
  readonly name: string;
}

type Verdict = CauseVerdict['verdict'];

/** Stands in when the pods of the current release have not been compared. It is recognized by its identity. */
const NO_COMPARISON: Comparison = { kind: 'None', text: '', alternatives: [] };

const MAX_CHANGES = 3;

/**
 * Returns whether only the change log knows of a change. The analysis already lists the competing edits of templates,
 * ConfigMaps and flags in its `alternatives`. It does not see other kinds, such as a Service, nor a removal.
 */
const isUnknownToAnalysis = (change: WorkloadChange): boolean =>
  isRemoval(change) || !['Template', 'ConfigMap', 'Flag'].includes(change.kind);

/** Charts put a commit or a date on every object. Only the annotations that configure an ingress controller count. */
const isOnlyNoted = (change: WorkloadChange): boolean =>
  isMetadataOnly(change) &&
  !change.fields.some(({ path }) => /ingress|nginx|haproxy|konghq/.test(path));

/** Returns the kind of symptom that another change would have to explain. */
const symptomOf = ({ release: comparison, evidence }: VerdictFacts) => {
  if (evidence?.deadlock !== undefined) return 'deadlock';
  // The crashes alone might be a slow start. What counts against the release is that requests fail meanwhile.
  if (comparison?.failsDuringStartup) return 'errors';
  return comparison?.fault ?? 'errors';
};

/** Returns a clause for each logged change that may also be the cause. */
const otherChanges = (facts: VerdictFacts): readonly string[] => {
  const { changes, release: comparison, sinceMs = Number.NaN } = facts;
  const symptom = symptomOf(facts);
  // A change of the workload's own template is the release itself, so it does not compete. For a deadlock the analysis
  // lists no `alternatives`, so every other change of the workload is weighed here.
  const inWorkload = (changes?.own ?? [])
    .filter((change) => change.kind !== 'Template' && !isOnlyNoted(change))
    .filter((change) => symptom === 'deadlock' || isUnknownToAnalysis(change))
    .map((change) => ({ change, role: 'cause' as const }));
  const inDependencies = (changes?.ofDependencies ?? [])
    .filter(isUnknownToAnalysis)
    .map((change) => ({ change, role: 'callee' as const }));
  // A change after `untilMs` came too late to be the cause. That is usually just after the onset. But if pods fail
  // during startup, the failing requests are the reason to act, and those may begin long after the first exit.
  const untilMs = comparison?.failsDuringStartup ? facts.nowMs : sinceMs + AFTER_MS.reported;
  const weighed = verdictsOn([...inWorkload, ...inDependencies], {
    onsetMs: sinceMs,
    untilMs,
    isOnsetExact: true,
    symptom,
  });
  const clauses = weighed.filter(isNotCleared).map(({ change }) => changeText(change));
  return [...new Set(clauses)].slice(0, MAX_CHANGES);
};

/** Words the doubt that one of `others` may be the cause instead of the release; `null` if there are none. */
const competingWith = ({ name, fromPods }: Input, others: readonly string[]): string | null => {
  if (others.length === 0) return null;
  return `${name} may be the cause (${fromPods.text}), but so may another change: ${others.join('; ')}`;
};

const notCompared = ({ release: comparison, name }: Input): string | null => {
  if (comparison !== NO_COMPARISON) return null;
  return `the pods of ${name} have not been compared with the previous ones`;
};

/** Finds a release that was only a restart, so that a rollback would start the same containers once more. */
const sameContainers = ({ plan, name }: Input): string | null => {
  // Without a plan there is no template to compare with. An abort is no restart: it returns to the stable pods.
  if (plan === null || plan.isAbort) return null;
  if (couldBeCause(plan.from.template, plan.to.template)) return null;
  return `${name} only restarted the same containers, so ${afterRestart(plan.from.template)}`;
};

const mistimed = ({ plan, facts }: Input): string | null => {
  const reason = plan && whyMistimed(plan, facts);
  return reason === null ? null : `${facts.workload.ref.name} ${reason}`;
};

/**
 * Waits for new pods that are only slow and still young. A symptom usually takes a while to fire, which gives them time
 * to warm up. But one that began with the previous pods is firing already, and would blame the new pods at once.
 */
const warmingUp = ({ release: comparison, plan, facts }: Input): string | null => {
  const beganBeforeRelease = (facts.sinceMs ?? Infinity) < (plan?.from.createdAtMs ?? 0);
  return comparison.isCold && beganBeforeRelease
    ? `${comparison.text}, but they may be warming up`
    : null;
};

/**
 * Doubts a release that would be waited for if no requests failed. The failures are a reason not to wait, but no proof:
 * enough pods serve, and those that exit have got no requests.
 */
const mayBeStarting = ({ facts, name }: Input): string | null => {
  const reason = slowStartBesideFailures(facts);
  return reason && `requests fail, but nothing shows that ${name} fails them, and ${reason}`;
};

/** Doubts the exits of new pods that have not tried to start again since a Job, such as a migration, succeeded. */
const noAttemptSinceJob = ({ facts, name }: Input): string | null => {
  const job = jobAfterLastAttempt(facts);
  if (job === undefined) return null;
  return `the pods of ${name} are not Ready, but none has exited since Job ${job.name} ended`;
};

/** Doubts a release whose pods do not prove it bad, so that only the timing points to it. */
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

/**
 * The first check that returns a reason decides. If none does, the release is the cause. So the order matters:
 *
 * 1. Faults that come from outside the release clear it, however bad its pods look.
 * 2. Doubts that no further evidence would remove come before the waits, since waiting would not help.
 * 3. The waits come before any blame, and before the search for other causes.
 * 4. A container that cannot be created has run no code, so no other change is weighed against it.
 * 5. Other causes compete with the release, and last come the doubts about the evidence itself.
 */
const CHECKS = [
  // 1. Faults from outside the release.
  {
    check: 'LostLimit',
    verdict: 'Cleared',
    reasonOf: ({ plan, facts }) => plan && lostLimit(undoOf(plan, facts)),
  },
  { check: 'VolumeInUse', verdict: 'Cleared', reasonOf: ({ facts }) => heldVolume(facts) },
  { check: 'NewNode', verdict: 'Cleared', reasonOf: ({ facts }) => onlyOnNewNodes(facts) },
  // The next two rows find the same thing: new pods that wait for a node, a volume or a readiness gate, for a reason
  // that their template does not explain. While `fromPods` still gives the pods time, the wait may simply end, and they
  // may yet show a fault of their own, so the verdict stays open. Otherwise the second row clears the release.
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
  // All later rows assume that the new pods have been compared with the previous ones.
  { check: 'NotCompared', verdict: 'Suspect', reasonOf: notCompared },
  // The comparison itself clears the release, for example because the previous pods have the fault too.
  {
    check: 'NotOfRelease',
    verdict: 'Cleared',
    reasonOf: ({ release: comparison }) => (comparison.kind === 'Cleared' ? comparison.text : null),
  },
  // 2. Doubts that waiting would not remove.
  { check: 'SameContainers', verdict: 'Suspect', reasonOf: sameContainers },
  { check: 'Mistimed', verdict: 'Suspect', reasonOf: mistimed },
  // 3. Reasons to wait.
  { check: 'SlowStart', verdict: 'Pending', reasonOf: ({ facts }) => slowStart(facts) },
  { check: 'WarmingUp', verdict: 'Pending', reasonOf: warmingUp },
  {
    check: 'EvidenceDue',
    verdict: 'Pending',
    reasonOf: ({ fromPods }) => (fromPods.kind === 'wait' ? fromPods.text : null),
  },
  // 4. The kubelet cannot create a container, because of something that the release changed, such as an image that
  // does not exist. This is the only row that blames the release. It is here so that the rows below cannot doubt it.
  {
    check: 'CannotStart',
    verdict: 'Cause',
    reasonOf: ({ fromPods }) => (fromPods.isConclusive ? fromPods.text : null),
  },
  // The image may exist, and the registry be at fault. Then the previous image could not be pulled either.
  {
    check: 'CannotPull',
    verdict: 'Suspect',
    reasonOf: ({ fromPods }) => (fromPods.blamesRegistry ? fromPods.text : null),
  },
  // 5. A failure elsewhere or a rise in load cannot be a part of the deploy, so it weighs more than another change.
  // It is among the `alternatives` that the next row reads too, so this row must come first.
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
  { check: 'MayBeStarting', verdict: 'Suspect', reasonOf: mayBeStarting },
  { check: 'NoAttempt', verdict: 'Suspect', reasonOf: noAttemptSinceJob },
  { check: 'NoContrast', verdict: 'Suspect', reasonOf: noContrast },
] as const satisfies readonly CheckRow[];

/** `Contrast` has no row. It names the verdict `Cause` that remains when no check has objected. */
type Check = (typeof CHECKS)[number]['check'] | 'Contrast';

/** Returns the analysis's comparison of the new pods with the previous ones, unless it is about another release. */
const comparisonOf = (
  { release: comparison, evidence }: VerdictFacts,
  plan: RollbackPlan | null,
): Comparison => {
  // No pods are compared for a deadlock. This assumes that the previous release had none, and the check `Mistimed`
  // later doubts the release if that was not observed for long enough.
  if (evidence?.deadlock !== undefined)
    return { kind: 'Contrast', text: 'the previous release had no deadlocks', alternatives: [] };
  if (comparison === undefined) return NO_COMPARISON;
  const isAboutCurrentRelease = plan === null || comparison.template === plan.from.hash;
  return isAboutCurrentRelease ? comparison : NO_COMPARISON;
};

/** Turns a comparison into a decision. Only a contrast between the new and the previous pods is enough to act on. */
const decisionOn = ({ kind, text, followsGap }: Comparison): ReleaseDecision => {
  if (kind === 'Pending') return { kind: 'wait', text };
  if (kind !== 'Contrast') return { kind: 'ask', text };
  // The rollout stopped all previous pods first, so the new ones may only suffer from the requests that piled up.
  if (followsGap) return { kind: 'ask', text: `${text}, but no previous pod ran beside them` };
  return { kind: 'act', text };
};

/** Returns whether the release's container could not be created, and so has read no setting and no data. */
export const hasNotRun = ({ check }: CauseVerdict<Check>): boolean =>
  check === 'CannotStart' || check === 'CannotPull';

/** Returns whether a check has found another possible cause beside the release. */
export const isCompeting = (check: Check): boolean =>
  check === 'OtherFault' || check === 'OtherChange';

/** Returns the verdict on the workload's current release, with the check that gave it and the reason. */
export const verdictOn = (facts: VerdictFacts): CauseVerdict<Check> => {
  const planOrReason = planRollback(facts);
  const plan = typeof planOrReason === 'string' ? null : planOrReason;
  const comparison = comparisonOf(facts, plan);
  // Pods that were never Ready have no requests to compare, so their state is compared with the manifests instead.
  const fromPods =
    comparison.kind === 'NotReady' && plan !== null
      ? whyNotReady(plan, facts)
      : decisionOn(comparison);
  const name = plan === null ? 'the last release' : `revision ${plan.from.number}`;
  for (const { check, verdict, reasonOf } of CHECKS) {
    const text = reasonOf({ facts, plan, release: comparison, fromPods, name });
    if (typeof text === 'string') return { verdict, check, text };
  }
  return { verdict: 'Cause', check: 'Contrast', text: fromPods.text };
};
