// SPDX-License-Identifier: Apache-2.0
/**
 * Some caches cannot be told from a leak before the restart is due, for example when samples are rare. Each new pod
 * fills again, so the restarts would never end. This counts them, so that Homeostat asks once they have gone on for
 * long without proof.
 */

/** Restarts that are further apart disturb little, and an OOM kill would be the greater harm. */
const SHORT_LIFE_MS = 1_800_000;
/** Memory above this share of the limit is worth a restart, whether it is a leak or not. */
const NEARLY_FULL_SHARE = 0.97;
const MAX_RESTARTS_PER_REPLICA = 5;

interface EndedRun {
  readonly lifeMs: number;
  /** The highest memory of the run, as a share of the limit. */
  readonly topShare: number;
}

/** The length of the series after one more restart. A pod that lived long, or nearly filled its limit, ends it. */
export const seriesAfter = (restarts: number, { lifeMs, topShare }: EndedRun): number =>
  lifeMs < SHORT_LIFE_MS && topShare < NEARLY_FULL_SHARE ? restarts + 1 : 0;

export const isSeriesTooLong = (restarts: number, replicas: number): boolean =>
  restarts >= MAX_RESTARTS_PER_REPLICA * Math.max(1, replicas);
