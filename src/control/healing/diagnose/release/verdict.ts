// SPDX-License-Identifier: Apache-2.0
/**
 * Did a release cause a fault? The diagnosis, its advice, the rollback and `gate` all take their answer from here. It is
 * documented in docs/reference/rollback.md. Pure.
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
  /** What its own pods show. */
  readonly own: ReleaseDecision;
  /** Of the release, for a message. */
  readonly name: string;
}

type Verdict = CauseVerdict['verdict'];

const NO_EVIDENCE: Input['release'] = { kind: 'None', text: '', alternatives: [] };

const MAX_CHANGES = 3;

/** The analysis has already asked about the releases and settings of workloads that have pods. */
const isOnlyLogged = (change: WorkloadChange): boolean =>
  isRemoval(change) || !['Template', 'ConfigMap', 'Flag'].includes(change.kind);

/** Returns a clause for each logged change that its own verdict does not clear. */
const otherChanges = (facts: VerdictFacts): readonly string[] => {
  const { changes, release, evidence, sinceMs = Number.NaN } = facts;
  const isDeadlock = evidence?.deadlock !== undefined;
  const own = changes?.own.filter(
    (each) => each.kind !== 'Template' && (isDeadlock || isOnlyLogged(each)),
  );
  const ofPods = (!release?.failsDuringStartup && release?.fault) || 'errors';
  const weighed = verdictsOn(
    [
      ...(own ?? []).map((change) => ({ change, role: 'cause' as const })),
      ...(changes?.ofDependencies ?? [])
        .filter(isOnlyLogged)
        .map((change) => ({ change, role: 'callee' as const })),
    ],
    {
      onsetMs: sinceMs,
      // The failing requests are then the reason to act, and they may have begun long after the first exit.
      untilMs: release?.failsDuringStartup ? facts.nowMs : sinceMs + AFTER_MS.reported,
      isOnsetExact: true,
      symptom: isDeadlock ? 'deadlock' : ofPods,
    },
  );
  const clauses = weighed.filter(isNotCleared).map(({ change }) => changeText(change));
  return [...new Set(clauses)].slice(0, MAX_CHANGES);
};

const competing = ({ name, own }: Input, others: readonly string[]) =>
  others.length > 0 &&
  `${name} may be the cause (${own.text}), but so may another change: ${others.join('; ')}`;

/** The first that returns a reason decides. If none does, the release is the cause. */
const CHECKS = [
  ['LostLimit', 'Cleared', ({ plan, facts }) => plan && lostLimit(undoOf(plan, facts))],
  ['VolumeInUse', 'Cleared', ({ facts }) => heldVolume(facts)],
  ['NewNode', 'Cleared', ({ facts }) => onlyOnNewNodes(facts)],
  [
    'Waiting',
    'Pending',
    ({ plan, facts, own }) => plan && own.kind === 'wait' && unrelatedWait(plan, facts),
  ],
  ['UnrelatedWait', 'Cleared', ({ plan, facts }) => plan && unrelatedWait(plan, facts)],
  [
    'NotCompared',
    'Suspect',
    ({ release, name }) =>
      release === NO_EVIDENCE &&
      `the pods of ${name} have not been compared with the previous ones`,
  ],
  ['NotOfRelease', 'Cleared', ({ release }) => release.kind === 'Cleared' && release.text],
  [
    'SameContainers',
    'Suspect',
    ({ plan, name }) =>
      plan !== null &&
      !plan.isAbort &&
      !couldBeCause(plan.from.template, plan.to.template) &&
      `${name} only restarted the same containers, so ${afterRestart(plan.from.template)}`,
  ],
  [
    'Mistimed',
    'Suspect',
    ({ plan, facts }) => {
      const why = plan && whyMistimed(plan, facts);
      return why && `${facts.workload.ref.name} ${why}`;
    },
  ],
  ['SlowStart', 'Pending', ({ facts }) => slowStart(facts)],
  // A symptom of the previous pods fires for a while after they are gone, and does not allow for a warm-up.
  [
    'WarmingUp',
    'Pending',
    ({ release, plan, facts: { sinceMs = Infinity } }) =>
      release.isCold === true &&
      sinceMs < (plan?.from.createdAtMs ?? 0) &&
      `${release.text}, but they may be warming up`,
  ],
  ['EvidenceDue', 'Pending', ({ own }) => own.kind === 'wait' && own.text],
  ['CannotStart', 'Cause', ({ own }) => own.isConclusive === true && own.text],
  ['CannotPull', 'Suspect', ({ own }) => own.blamesRegistry === true && own.text],
  [
    'OtherFault',
    'Contested',
    (input) => input.release.hasOtherFault === true && competing(input, input.release.alternatives),
  ],
  [
    'OtherChange',
    'Suspect',
    (input) => competing(input, [...input.release.alternatives, ...otherChanges(input.facts)]),
  ],
  [
    'NoAttempt',
    'Suspect',
    ({ facts, name }) => {
      const job = jobAfterLastAttempt(facts);
      return (
        job !== undefined &&
        `the pods of ${name} are not Ready, but none has exited since Job ${job.name} ended`
      );
    },
  ],
  [
    'NoContrast',
    'Suspect',
    ({ own, name }) =>
      own.kind === 'ask' &&
      `the fault came with ${name}, but that does not show that it is the cause: ${own.text}`,
  ],
] as const satisfies readonly (readonly [
  string,
  Verdict,
  (input: Input) => string | false | null,
])[];

type Check = (typeof CHECKS)[number][0] | 'Contrast';

const evidenceOf = (
  { release, evidence }: VerdictFacts,
  plan: RollbackPlan | null,
): Input['release'] => {
  // `Mistimed` compares the deadlocks of both releases.
  if (evidence?.deadlock !== undefined)
    return { kind: 'Contrast', text: 'the previous release had no deadlocks', alternatives: [] };
  return release !== undefined && (plan === null || release.template === plan.from.hash)
    ? release
    : NO_EVIDENCE;
};

const DECISIONS: Partial<Record<ReleaseEvidence['kind'], ReleaseDecision['kind']>> = {
  Contrast: 'act',
  Pending: 'wait',
};

const decisionOn = ({ kind, text, followsGap }: Input['release']): ReleaseDecision =>
  kind === 'Contrast' && followsGap
    ? { kind: 'ask', text: `${text}, but no previous pod ran beside them` }
    : { kind: DECISIONS[kind] ?? 'ask', text };

/** A container that cannot be created has read no setting and no data. */
export const hasNotRun = ({ check }: CauseVerdict<Check>): boolean =>
  check === 'CannotStart' || check === 'CannotPull';

export const isCompeting = (check: Check): boolean =>
  check === 'OtherFault' || check === 'OtherChange';

export const verdictOn = (facts: VerdictFacts): CauseVerdict<Check> => {
  const planned = planRollback(facts);
  const plan = typeof planned === 'string' ? null : planned;
  const release = evidenceOf(facts, plan);
  const own =
    release.kind === 'NotReady' && plan !== null ? whyNotReady(plan, facts) : decisionOn(release);
  const name = plan === null ? 'the last release' : `revision ${plan.from.number}`;
  for (const [check, verdict, reasonOf] of CHECKS) {
    const text = reasonOf({ facts, plan, release, own, name });
    if (typeof text === 'string') return { verdict, check, text };
  }
  return { verdict: 'Cause', check: 'Contrast', text: own.text };
};
