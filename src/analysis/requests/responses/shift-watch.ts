// SPDX-License-Identifier: Apache-2.0
/** Follows the responses of one witness from the onset of a shift until good responses are back. */

import type { Shift } from '../../../base/domain/evidence/stopped-route.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import {
  findShift,
  goesOn,
  LEAST_PART,
  NEWEST_MS,
  othersIn,
  servedIn,
  type Usual,
} from './find-shift.ts';
import { hasShare, presentOf, shareOf } from './good-share.ts';
import { type Responses, STEP_MS } from './responses.ts';

/** A shift ends after this time without a sign of it, and after `LONGEST_MS` it is the usual mix. */
const UNSEEN_MS = 3_600_000;
const LONGEST_MS = 6 * 3_600_000;
/** For this long after a shift, a relapse is compared with what was usual before it. */
const RELAPSE_MS = 300_000;
/** A fall that is gone when so much time is counted was chance. */
const REVIEW_MS = { from: 240_000, to: 400_000 } as const;
/** A shift that goes on misses this many of its responses in a row almost never. */
const MISSED = 15;

type Measured = Omit<Shift, 'workload' | 'service' | 'address'>;

/** Responses with status 202 are usual if the time before the onset has so many, and go on at this part of their rate. */
const SUBMISSIONS = { beforeMs: 180_000, least: 8, part: 0.25 } as const;

const submissionsIn = (responses: Responses, onsetMs: UnixMs): Shift['submissions'] => {
  const { completeMs, intervalMs } = responses;
  const before = responses.accepted(onsetMs - SUBMISSIONS.beforeMs, onsetMs);
  if (before < SUBMISSIONS.least) return undefined;
  // The scrape that has the onset has earlier responses too.
  const fromMs = Math.min(onsetMs + intervalMs + STEP_MS, completeMs - NEWEST_MS);
  const rate = responses.accepted(fromMs, completeMs) / (completeMs - fromMs);
  return rate >= (SUBMISSIONS.part * before) / SUBMISSIONS.beforeMs ? 'Continue' : 'Ended';
};

export class ShiftWatch {
  #shift: Measured | undefined;
  /** Of the present shift, or of the last one. */
  #usual: Usual | undefined;
  /** When that was found, or ended. */
  #changedMs: UnixMs = 0;
  #assessedMs: UnixMs = 0;

  assess(responses: Responses, nowMs: UnixMs): Measured | undefined {
    const { completeMs } = responses;
    if (this.#shift && nowMs - this.#shift.seenMs > UNSEEN_MS) this.#end(completeMs, undefined);
    if (completeMs === this.#assessedMs) return this.#shift;
    this.#assessedMs = completeMs;
    if (this.#shift && this.#usual) this.#follow(responses, this.#shift, this.#usual);
    else this.#find(responses);
    return this.#shift;
  }

  #find(responses: Responses): void {
    const { completeMs, intervalMs } = responses;
    const known = completeMs - this.#changedMs < RELAPSE_MS ? this.#usual : undefined;
    const found = findShift(responses, this.#changedMs, known);
    if (!found) return;
    const { onsetMs, usual } = found;
    const served = servedIn(responses, onsetMs, completeMs);
    [this.#usual, this.#changedMs] = [usual, completeMs];
    this.#shift = {
      sinceMs: onsetMs,
      // A scrape is spread evenly over its interval, and a few requests may pass before one is affected.
      latestMs: onsetMs + intervalMs + 2 * STEP_MS,
      seenMs: completeMs - NEWEST_MS,
      status: responses.risenStatus,
      submissions: submissionsIn(responses, onsetMs),
      formerShare: usual.served / (usual.served + usual.others),
      share: served / (served + othersIn(responses, onsetMs, completeMs)),
    };
  }

  #follow(responses: Responses, shift: Measured, usual: Usual): void {
    const { completeMs } = responses;
    const ms = completeMs - shift.sinceMs;
    const wasChance =
      ms >= REVIEW_MS.from &&
      ms <= REVIEW_MS.to &&
      servedIn(responses, shift.sinceMs, completeMs) > (1 - LEAST_PART / 4) * usual.served * ms;
    const present = presentOf(responses, shift.sinceMs);
    // Where many responses were never good, chance alone could hide the whole shift.
    const isBack =
      (shareOf(present) ?? 0) > (shift.formerShare + shift.share) / 2 &&
      hasShare(shift.formerShare, present);
    // A scanner may keep the share low after the status of the shift has gone.
    const lastMs = responses.lastMsOf(shift.status);
    const isStatusGone =
      lastMs > 0 && servedIn(responses, lastMs + STEP_MS, completeMs) * (1 - shift.share) >= MISSED;
    if (wasChance || ms > LONGEST_MS) this.#end(completeMs, undefined);
    else if (isBack) this.#end(completeMs - present.ms, usual);
    else if (isStatusGone) this.#end(lastMs, usual);
    else if (goesOn(responses, usual))
      this.#shift = { ...shift, seenMs: Math.min(lastMs || Infinity, completeMs - NEWEST_MS) };
  }

  #end(atMs: UnixMs, usual: Usual | undefined): void {
    [this.#shift, this.#usual, this.#changedMs] = [undefined, usual, atMs];
  }
}
