// SPDX-License-Identifier: Apache-2.0
/**
 * Learns whether overloads end before new pods can help. Nothing tells a burst from a lasting spike when it begins, so the
 * first ones get their pods. After that, an overload must outlast those bursts.
 */

/** So many bursts in a row, each within this time of the last, are a pattern. */
const PATTERN = 2;
const MEMORY_SECONDS = 1_800;
const FREQUENT_SECONDS = 900;
/** New pods have helped when they have served as much as the old ones do in this time. */
const HELPED_SECONDS = 5;
/** The old pods seem to serve up to this multiple of their capacity by chance. */
const CHANCE = 1.2;
/** The length of a burst is only known to within an export. */
const MARGIN_SECONDS = 6;

export interface Bursts {
  /** Those in a row that new pods did not help, the length of the longest, and the end of the last. */
  readonly count: number;
  readonly seconds: number;
  readonly endedAt: number;
  /** The last overload soon followed another. Keeping pods is then better than starting them each time. */
  readonly areFrequent: boolean;
  /** When the demand last rose between frequent overloads. */
  readonly roseAt: number;
  /** The present overload, with the requests a second that the pods could serve when it began. */
  readonly open: Readonly<Record<'since' | 'until' | 'capacity' | 'helpedSeconds', number>> | null;
}

export const NO_BURSTS: Bursts = {
  count: 0,
  seconds: 0,
  endedAt: Number.NEGATIVE_INFINITY,
  areFrequent: false,
  roseAt: Number.NEGATIVE_INFINITY,
  open: null,
};

interface BurstFacts {
  readonly now: number;
  readonly passed: number;
  readonly horizonSeconds: number;
  readonly isOverloaded: boolean;
  /** The queue of the last overload has been gone for a while. */
  readonly isOver: boolean;
  /** The pods serve clearly more than usual. */
  readonly hasRisen: boolean;
  /** Requests a second. */
  readonly served: number;
  readonly capacity: number;
}

/** Pods that were kept meet the next bursts without an overload. That must not be taken for the end of the bursts. */
const withoutOverload = (known: Bursts, { now, hasRisen }: BurstFacts): Bursts => {
  const roseAt = known.areFrequent && hasRisen ? now : known.roseAt;
  if (now - known.endedAt <= MEMORY_SECONDS) return { ...known, roseAt };
  return { ...NO_BURSTS, roseAt, areFrequent: now - roseAt < FREQUENT_SECONDS };
};

export const observeBursts = (known: Bursts, facts: BurstFacts): Bursts => {
  const { now, passed, isOverloaded, served, capacity } = facts;
  const { open } = known;
  if (open === null) {
    if (!isOverloaded) return withoutOverload(known, facts);
    return {
      ...known,
      areFrequent: now - Math.max(known.endedAt, known.roseAt) < FREQUENT_SECONDS,
      open: { since: now, until: now, capacity, helpedSeconds: 0 },
    };
  }
  if (isOverloaded || !facts.isOver) {
    const helpedSeconds =
      open.helpedSeconds + passed * Math.max(0, served / open.capacity - CHANCE);
    return { ...known, open: { ...open, until: isOverloaded ? now : open.until, helpedSeconds } };
  }
  const seconds = open.until - open.since;
  const ended = { ...known, endedAt: now, open: null };
  if (open.helpedSeconds >= HELPED_SECONDS || seconds > facts.horizonSeconds)
    return { ...ended, count: 0, seconds: 0 };
  return { ...ended, count: known.count + 1, seconds: Math.max(known.seconds, seconds) };
};

/** Whether the present overload, or the next one, is taken for another short burst. */
export const expectsBurst = ({ count, seconds, open }: Bursts): boolean =>
  count >= PATTERN && (open === null || open.until - open.since <= seconds + MARGIN_SECONDS);
