// SPDX-License-Identifier: Apache-2.0
/**
 * Checks whether a failure began at a time that fits a rollout: not before it, and not too long after it. Each check
 * returns `null` if the time fits, and otherwise the reason, as a clause whose subject is the workload.
 */

import { z } from 'zod';
import { durationFrom } from '../../../../api/scalars.ts';
import { durationMs, humanDuration } from '../../../../base/domain/text/duration.ts';
import type { VerdictFacts } from './facts.ts';
import type { RollbackPlan } from './revisions.ts';

/** The default of `rollback.within`. */
const DEFAULT_WITHIN = '1h';
/** The default of `rollback.startupGrace`. */
export const STARTUP_GRACE = '5m';
/** Parameters under which only evidence, such as a running Job, makes exits count as a slow start. */
export const NO_GRACE = { startupGrace: '0s' } as const;
/** The onset of a failure is the start of a bucket of telemetry, and comes from another clock than the API server's. */
const ONSET_SLACK_MS = 60_000;

type OnsetFacts = Pick<VerdictFacts, 'sinceMs' | 'release'>;

const whyOnsetDoesNotFit = (
  rollout: { readonly createdAtMs: number; readonly name: string },
  { sinceMs = Number.NaN, release: comparison }: OnsetFacts,
  within = DEFAULT_WITHIN,
): string | null => {
  const afterMs = sinceMs - rollout.createdAtMs;
  // An onset in metrics is the start of an export interval, so it may be dated even further before the rollout. The
  // slack is doubled for that only if a contrast shows that the previous pods were healthy during that interval.
  const slackMs = comparison?.kind === 'Contrast' ? 2 * ONSET_SLACK_MS : ONSET_SLACK_MS;
  // This is false if a time is unknown (NaN).
  const beganAfterRollout = afterMs >= -slackMs;
  if (!beganAfterRollout) return `was already failing before the rollout of ${rollout.name}`;
  if (afterMs <= durationMs(within)) return null;
  return `rolled out ${rollout.name} ${humanDuration(afterMs)} before the failure began, but \`rollback.within\` is ${within}`;
};

/** The least time before a rollout that must have been free of deadlocks. */
const MIN_QUIET_MS = 60_000;

/**
 * Many programs have an occasional deadlock in the database, so one that follows a rollout proves little. The previous
 * release must have been observed without any, for longer than the new one took to have its first.
 */
const whyDeadlocksMayBeOld = (
  { from }: RollbackPlan,
  { evidence, sinceMs = Number.NaN }: VerdictFacts,
): string | null => {
  if (evidence?.deadlock === undefined) return null;
  const afterMs = Math.max(0, sinceMs - from.createdAtMs);
  // `quietBeforeMs` is the time without deadlocks up to the onset. The part after the rollout is the new release's.
  const quietBeforeRolloutMs = (evidence.measures['quietBeforeMs'] ?? 0) - afterMs;
  const neededMs = Math.max(MIN_QUIET_MS, afterMs);
  return quietBeforeRolloutMs >= neededMs
    ? null
    : `is not known to have been free of deadlocks for ${humanDuration(neededMs)} before the rollout of revision ${from.number}`;
};

/** Checks the time of the revision that the fault began with. */
export const whyMistimed = (plan: RollbackPlan, facts: VerdictFacts): string | null => {
  const { createdAtMs, number } = plan.beganWith ?? plan.from;
  return (
    whyOnsetDoesNotFit({ createdAtMs, name: `revision ${number}` }, facts, facts.params.within) ??
    whyDeadlocksMayBeOld(plan, facts)
  );
};

/** Checks the onset against the time of a deploy that has no revision to go by, with the default `within`. */
export const whyMistimedSince = (createdAtMs: number, facts: OnsetFacts): string | null =>
  whyOnsetDoesNotFit({ createdAtMs, name: 'the change' }, facts);

/** The fields of a `rollback` step that the verdict follows. */
export const timingParams = z.object({
  within: durationFrom('1s')
    .optional()
    .describe(
      `A failure that begins later than this after a rollout is not attributed to it. Defaults to ${DEFAULT_WITHIN}.`,
    ),
  startupGrace: durationFrom('1s', '1h')
    .optional()
    .describe(
      `For this long after a rollout begins, pods that exit before they have been Ready are not rolled back automatically, as long as the previous pods serve and no requests fail. Defaults to ${STARTUP_GRACE}.`,
    ),
});
