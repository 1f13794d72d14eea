// SPDX-License-Identifier: Apache-2.0
/** The warm-up allowance: a new pod is slow until its caches fill and its code is compiled, so replacing it does not help. */
import type { UnixMs } from '../runtime/clock.ts';
import { type Evidence, outlastedMs } from './evidence.ts';

/** For `ms` after its first request, a pod may be `timesSlower` times slower than usual. */
export const WARM_UP = { ms: 120_000, timesSlower: 5 } as const;

/** A detector adds this to the measures of its evidence if the slowness is within the allowance. */
export const WARMING_UP = { warmingUp: 1 } as const;

/** Returns whether the evidence shows nothing worse than new pods that warm up. */
export const isWarmingUp = ({ measures }: Pick<Evidence, 'measures'>): boolean =>
  measures['warmingUp'] === WARMING_UP.warmingUp;

/**
 * Returns a time that the symptoms have outlasted: a rollout that ended before that time has not fixed them. For
 * slowness, the new pods must also have had the time to warm up.
 */
export const outlastedRolloutMs = (
  symptoms: readonly Partial<Pick<Evidence, 'detector' | 'symptom'>>[],
): UnixMs =>
  Math.max(
    outlastedMs(symptoms),
    ...symptoms
      .filter(({ detector }) => detector === 'Latency')
      .map(({ symptom }) => (symptom?.harmSeenMs ?? -Infinity) - WARM_UP.ms),
  );

/** The measure of evidence that fires only because a new release has a lower threshold. A warm-up may explain such evidence. */
export const EARLY_ALARM = 'earlyAlarm';
