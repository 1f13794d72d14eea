// SPDX-License-Identifier: Apache-2.0
/** Whether a failure began at a time that fits a rollout. Each check returns a clause about the workload. Pure. */
import { z } from 'zod';
import { durationFrom } from '../../../../api/scalars.ts';
import { durationMs, humanDuration } from '../../../../base/domain/text/duration.ts';
import type { VerdictFacts } from './facts.ts';
import type { RollbackPlan } from './revisions.ts';

/** The default of `rollback.within`. */
const WITHIN = '1h';
/** An onset is the start of a bucket, and comes from a different clock than the API server's. */
const ONSET_SLACK_MS = 60_000;

type Timed = Pick<VerdictFacts, 'sinceMs' | 'release'>;

const mistimed = (
  from: { readonly createdAtMs: number; readonly name: string },
  { sinceMs = Number.NaN, release }: Timed,
  within = WITHIN,
): string | null => {
  const afterMs = sinceMs - from.createdAtMs;
  // An onset in metrics is the start of an export, and a contrast shows that the previous pods were well during that.
  const slackMs = release?.kind === 'Contrast' ? 2 * ONSET_SLACK_MS : ONSET_SLACK_MS;
  // Written so that NaN is refused.
  if (!(afterMs >= -slackMs)) return `was already failing before the rollout of ${from.name}`;
  return afterMs <= durationMs(within)
    ? null
    : `rolled out ${from.name} ${humanDuration(afterMs)} before the failure began, but \`rollback.within\` is ${within}`;
};

/** The least time before a rollout that must have been free of deadlocks. */
const MIN_QUIET_MS = 60_000;

/**
 * Many programs have an occasional deadlock in the database, so one that follows a rollout proves little. The previous
 * release must have been observed without any, for longer than the new one took to have its first.
 */
const notNew = (
  { from }: RollbackPlan,
  { evidence, sinceMs = Number.NaN }: VerdictFacts,
): string | null => {
  if (evidence?.deadlock === undefined) return null;
  const afterMs = Math.max(0, sinceMs - from.createdAtMs);
  const quietMs = (evidence.measures['quietBeforeMs'] ?? 0) - afterMs;
  const neededMs = Math.max(MIN_QUIET_MS, afterMs);
  return quietMs >= neededMs
    ? null
    : `is not known to have been free of deadlocks for ${humanDuration(neededMs)} before the rollout of revision ${from.number}`;
};

/** Returns `null` if the time fits. */
export const whyMistimed = (plan: RollbackPlan, facts: VerdictFacts): string | null => {
  const { createdAtMs, number } = plan.beganWith ?? plan.from;
  return (
    mistimed({ createdAtMs, name: `revision ${number}` }, facts, facts.params.within) ??
    notNew(plan, facts)
  );
};

/** The same for a deploy that has no revision to go by. */
export const whyMistimedSince = (createdAtMs: number, facts: Timed): string | null =>
  mistimed({ createdAtMs, name: 'the change' }, facts);

/** The fields of a `rollback` step that the verdict follows. */
export const timingParams = z.object({
  within: durationFrom('1s')
    .optional()
    .describe(
      `A failure that begins later than this after a rollout is not attributed to it. Defaults to ${WITHIN}.`,
    ),
  startupGrace: durationFrom('1s', '1h')
    .optional()
    .describe(
      'For this long after a rollout begins, pods that exit before they have been Ready are not rolled back automatically, as long as the previous pods serve and no requests fail. Without it, they are waited for only while a Job of the same release runs.',
    ),
});
