// SPDX-License-Identifier: Apache-2.0
/** The input and the result of comparing a trial pod with the other pods. */

import type { TrialStatus } from '../../../../api/trial.ts';
import type {
  ComparedRequests,
  TrialSpec,
  TrialVerdict,
} from '../../../../base/domain/actions/trial.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';

/** The series that the HealingAction stores, in which each point counts the failures of both sides. */
export type Points = NonNullable<TrialStatus['points']>;

export interface Compared {
  readonly spec: TrialSpec;
  /** The trial pod. */
  readonly pod: ObservedPod;
  /** The pods that lack the remedy. */
  readonly others: readonly ObservedPod[];
  /** For a backend: the pods of its client. */
  readonly clientPods?: readonly ObservedPod[] | undefined;
  readonly requests: ComparedRequests;
  /** As recorded so far. */
  readonly points: Points;
  /** When the remedy was applied. */
  readonly actedMs: UnixMs;
  /** Since when the trial pod has been Ready with the remedy. */
  readonly sinceMs: UnixMs;
  readonly nowMs: UnixMs;
}

export interface Comparison {
  readonly verdict: TrialVerdict;
  readonly summary: string;
  /** False: this is the verdict only if the time runs out. */
  readonly isFinal: boolean;
  /** The requests do not tell the pods apart, and fail less often than before. */
  readonly failsLessOften?: boolean;
}
