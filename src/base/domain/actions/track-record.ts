// SPDX-License-Identifier: Apache-2.0
/** The counters of a TrackRecord, which sums up how remedies and Incidents have ended. The CRD publishes these descriptions. */

export const RECORD_DAYS = 90;

export const REMEDY_COUNTERS = {
  proposed: 'Finished HealingActions, and dry runs.',
  automatic: 'Started without approval.',
  approved: 'Approved by a user.',
  rejected: 'Rejected by a user.',
  expired: 'Nobody decided before the deadline.',
  withdrawn: 'Ended before a decision, for example because the problem was over.',
  helped: 'Carried out, and verified to have helped.',
  notHelped: 'Carried out, and failed or was undone.',
  inconclusive: 'Carried out, with an unknown effect.',
  harmSeconds: 'Time spent waiting for a decision while the impact was Degraded or worse.',
  unknownHarmSeconds: 'Time spent waiting for a decision while the impact was unknown.',
  forAuto: 'Approved and helped, with no reason to ask, waived or not: only the mode made it ask.',
  againstAuto: 'Rejected, or carried out without being seen to help, with no reason to ask.',
  forWaiver: 'Approved and helped, with only reasons to ask that a step can waive.',
  againstWaiver: 'Rejected, or carried out without being seen to help, with only such reasons.',
  helpedAlone: 'Started without approval because its reasons were waived, and helped.',
  dryRuns: 'Incidents for which the remedy was only simulated.',
  sameFix: 'Dry runs after which someone did the same.',
  otherFix: 'Dry runs after which someone did something else.',
  noFix: 'Dry runs after which the problem went away by itself.',
  unknownFix: 'Dry runs whose Incident is open, or ended in an unknown way.',
} as const;

export const INCIDENT_COUNTERS = {
  healed: 'Healed by Homeostat, with or without approval.',
  goneByItself: 'Went away without a fix.',
  fixedBySomeone: 'Needed a manual fix.',
  unknown: 'Ended in an unknown way.',
  returns: 'How often the problem came back within its Incident.',
} as const;

export type RemedyCounter = keyof typeof REMEDY_COUNTERS;
export type IncidentCounter = keyof typeof INCIDENT_COUNTERS;

/** A counter that is missing is zero. */
export type Counts<K extends string> = { readonly [Name in K]?: number | undefined };

/** Adds up each counter over all rows. Counters that are zero are left out. */
export const sumOf = <K extends string>(
  rows: readonly { readonly counts: Counts<K> }[],
): Counts<K> => {
  const sum: Record<string, number> = {};
  for (const { counts } of rows)
    for (const [name, count] of Object.entries<number | undefined>(counts))
      if (count) sum[name] = (sum[name] ?? 0) + count;
  return sum as Counts<K>;
};
