// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../runtime/clock.ts';

/** What an Event of Kubernetes says about who changed a workload, or refused to. */
export interface ToldEvent {
  /** Repeats of what was said have the same. */
  readonly id: string;
  /** What it is about. */
  readonly namespace: string;
  readonly kind: string;
  readonly name: string;
  /** The controller that tells it, such as `horizontal-pod-autoscaler`. */
  readonly by: string;
  /** One word, such as `SuccessfulRescale`. */
  readonly reason: string;
  readonly message: string;
  readonly firstMs: UnixMs;
  readonly lastMs: UnixMs;
  /** How often it was said. */
  readonly count: number;
}
