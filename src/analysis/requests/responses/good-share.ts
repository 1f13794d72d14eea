// SPDX-License-Identifier: Apache-2.0
/** The one measure of whether good responses are back at their former share. It ends a shift, and verifies a recovery. */

import {
  type GoodShare,
  type GoodShareQuery,
  SHARE_TOLERANCE,
} from '../../../base/domain/evidence/stopped-route.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { type GoodCount, type Responses, STEP_MS } from './responses.ts';

const FORMER_MS = 600_000;
/** The present is the last minute. It reaches further back until it has enough responses to leave little to chance. */
const PRESENT = { leastMs: 60_000, mostMs: 240_000, responses: 60 } as const;
/** With fewer responses, a share is not known. */
const LEAST_RESPONSES = 10;
/** A source that has been silent for this long says nothing about the present. */
const STALE_MS = 180_000;
/** Other responses that come on top of this part of the former good ones have not taken their place. */
const AS_MANY = 0.95;

export const shareOf = ({ good, all }: GoodCount): number | null =>
  all < LEAST_RESPONSES ? null : good / all;

/** Counts the newest responses after a time. */
export const presentOf = (responses: Responses, afterMs: UnixMs): GoodCount => {
  const toMs = responses.completeMs;
  const earliestMs = Math.max(
    Math.ceil(afterMs / STEP_MS) * STEP_MS,
    responses.oldestMs,
    toMs - PRESENT.mostMs,
  );
  let fromMs = Math.max(earliestMs, toMs - PRESENT.leastMs);
  while (fromMs > earliestMs && responses.count(fromMs, toMs).all < PRESENT.responses)
    fromMs -= STEP_MS;
  return responses.count(fromMs, toMs);
};

/** Returns whether good responses have their former share, as far as chance lets that be seen. */
export const hasShare = (formerShare: number, { good, all }: GoodCount): boolean => {
  const chance = 2 * Math.sqrt(all * formerShare * (1 - formerShare));
  return all * formerShare - good <= Math.max(SHARE_TOLERANCE * formerShare * all, chance, 1);
};

export const goodShareOf = (
  responses: Responses,
  { beforeMs, afterMs = beforeMs, nowMs }: Omit<GoodShareQuery, 'workloadUid'>,
): GoodShare => {
  const before = responses.countBefore(beforeMs, FORMER_MS);
  // A scrape that began before `afterMs` has responses from before it.
  const present = presentOf(responses, afterMs + responses.intervalMs);
  const former = shareOf(before);
  const share = nowMs - responses.completeMs > STALE_MS ? null : shareOf(present);
  const status = responses.risenStatus;
  if (former === null || share === null) return { former, share, isBack: null, status };
  const areAsMany =
    present.good >= PRESENT.responses &&
    present.good / present.ms >= (AS_MANY * before.good) / before.ms;
  return { former, share, isBack: hasShare(former, present) || areAsMany, status };
};
