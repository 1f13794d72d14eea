// SPDX-License-Identifier: Apache-2.0
/** Decides whether something that shows again is the same problem, and so belongs to the same Incident. Pure. */
import { type Incident, type IncidentStatus, NOT_WATCHED } from '../../api/incident.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** A problem that stays away for this long, and for this many of its periods, is history. */
const QUIET = { leastMs: 6 * 3_600_000, periods: 3 } as const;

/** Returns the mean time between the occurrences of a problem; 0 if it has occurred once. */
export const periodMs = ({ openedAt, occurrences }: IncidentStatus): number => {
  const { count = 1, lastOccurredAt = openedAt } = occurrences ?? {};
  return count < 2 ? 0 : (Date.parse(lastOccurredAt) - Date.parse(openedAt)) / (count - 1);
};

/**
 * Returns whether a Resolved Incident is recent enough to open again.
 * @param buildUpMs how long the problem needs to show in a new container
 */
export const isRecent = ({ status }: Incident, nowMs: UnixMs, buildUpMs = 0): boolean => {
  if (status === undefined || status.reason === NOT_WATCHED) return false;
  const quietMs = Math.max(QUIET.leastMs, QUIET.periods * Math.max(periodMs(status), buildUpMs));
  return nowMs - Date.parse(status.closedAt ?? '') < quietMs;
};
