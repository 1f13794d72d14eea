// SPDX-License-Identifier: Apache-2.0
/**
 * The only place that reads one of our own messages: where an earlier release stored a fact in text alone. The pattern
 * is that release's wording, and must not follow later changes of the message.
 */

const RELEASED_SUMMARY = /^(\S+): /;

/** Returns the workload that a row of `Incident.status.evidence` is about. */
export const workloadOfEvidence = (row: {
  readonly workload?: string | undefined;
  readonly summary: string;
}): string | undefined => row.workload ?? RELEASED_SUMMARY.exec(row.summary)?.[1];
