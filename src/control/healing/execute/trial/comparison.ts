// SPDX-License-Identifier: Apache-2.0

import type { TrialStatus } from '../../../../api/trial.ts';
import type {
  ComparedRequests,
  TrialSpec,
  TrialVerdict,
} from '../../../../base/domain/actions/trial.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';

export type Points = NonNullable<TrialStatus['points']>;

export interface Compared {
  readonly spec: TrialSpec;
  readonly pod: ObservedPod;
  readonly others: readonly ObservedPod[];
  /** For a backend: the pods of its client. */
  readonly clientPods?: readonly ObservedPod[] | undefined;
  readonly requests: ComparedRequests;
  /** As recorded so far. */
  readonly points: Points;
  readonly actedMs: UnixMs;
  readonly sinceMs: UnixMs;
  readonly nowMs: UnixMs;
}

export interface Comparison {
  readonly verdict: TrialVerdict;
  readonly summary: string;
  /** False: this is the verdict only if the time runs out. */
  readonly isFinal: boolean;
}
