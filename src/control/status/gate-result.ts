// SPDX-License-Identifier: Apache-2.0
/** Brings the comparison of a release in line with the verdict on whether it is the cause. Pure. */
import type { CauseVerdict, ComparedRelease } from '../../base/domain/diagnosis/release.ts';

const REASONS = {
  errors: 'Errors',
  latency: 'Slow',
  crashes: 'Crashes',
  readiness: 'NeverReady',
} as const;

/** A release that does worse is bad unless it is cleared, since pipelines undo a release on that exit code. */
const ofWorse = (release: ComparedRelease, { verdict, text }: CauseVerdict): ComparedRelease => {
  if (verdict === 'Cause') return release;
  if (verdict === 'Cleared')
    return {
      ...release,
      verdict: 'Inconclusive',
      reason: 'OtherFault',
      message: text,
      worse: true,
    };
  const message = `${release.message}; not confirmed as the cause: ${text}`;
  return verdict === 'Pending'
    ? { ...release, verdict, reason: 'Comparing', message, worse: true }
    : { ...release, message };
};

export const gateResult = (
  { suspicion, ...release }: ComparedRelease,
  cause: CauseVerdict | undefined,
): ComparedRelease => {
  if (cause === undefined) return release;
  if (release.verdict === 'Bad') return ofWorse(release, cause);
  const { verdict, text: message } = cause;
  const fault = suspicion?.release.fault;
  // A gate makes no claim about what it does not compare, such as logs.
  if (fault === undefined) return release;
  if (verdict === 'Cause') return { ...release, verdict: 'Bad', reason: REASONS[fault], message };
  if (release.verdict === 'Pending') return release;
  return verdict === 'Pending'
    ? { ...release, verdict, reason: 'Comparing', message }
    : {
        ...release,
        verdict: 'Inconclusive',
        reason: verdict === 'Suspect' ? 'Unclear' : 'OtherFault',
        message,
      };
};
