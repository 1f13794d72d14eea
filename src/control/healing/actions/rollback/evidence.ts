// SPDX-License-Identifier: Apache-2.0
/** The rule that decides whether a rollback is automatic. It is documented in docs/reference/rollback.md. Pure. */
import type { ReleaseEvidence } from '../../../../base/domain/disturbance.ts';
import type { ActionFacts } from '../../action.ts';
import { type Decision, whyNotReady } from './not-ready.ts';
import { planRollback } from './revisions.ts';

const byEvidence = (facts: ActionFacts): Decision => {
  const plan = planRollback(facts);
  // Without a plan a precondition refuses. For a deadlock in the database another one compares the releases.
  if (typeof plan === 'string' || facts.evidence?.deadlock !== undefined)
    return { kind: 'act', text: '' };
  const release: Omit<ReleaseEvidence, 'template'> =
    facts.release?.template === plan.from.hash
      ? facts.release
      : {
          kind: 'None',
          text: 'its pods have not been compared with the previous ones',
          alternatives: [],
        };
  const { kind, text, alternatives } = release;
  // A symptom of the previous pods fires for a while after they are gone, and does not allow for a warm-up.
  if (release.isCold && (facts.sinceMs ?? Infinity) < plan.from.createdAtMs)
    return { kind: 'wait', text: `${text}, but they may be warming up` };
  const own: Decision =
    kind === 'NotReady'
      ? whyNotReady(plan, facts)
      : { kind: ({ Contrast: 'act', Pending: 'wait', None: 'ask' } as const)[kind], text };
  if (own.kind === 'wait' || own.isConclusive === true) return own;
  const revision = `revision ${plan.from.number}`;
  if (alternatives.length > 0)
    return {
      kind: 'ask',
      text: `${revision} may be the cause (${own.text}), but so may another change: ${alternatives.join('; ')}`,
    };
  return own.kind === 'act'
    ? own
    : {
        kind: 'ask',
        text: `the fault came with ${revision}, but that does not show that it is the cause: ${own.text}`,
      };
};

/** Returns what an approver has to weigh; `null`: the evidence needs no approval. */
export const doubtAboutRelease = (facts: ActionFacts): string | null => {
  const { kind, text } = byEvidence(facts);
  return kind === 'ask' ? text : null;
};

/** Returns what an automatic rollback is waiting for, as a clause about the workload; `null`: nothing. */
export const evidenceToCome = (facts: ActionFacts): string | null => {
  const { kind, text } = byEvidence(facts);
  return kind === 'wait' && facts.needsApproval !== true ? `is not rolled back yet: ${text}` : null;
};
