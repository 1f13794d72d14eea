// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../runtime/clock.ts';

/** A Kubernetes Event that reports who changed a workload, or who refused to. */
export interface KubernetesEvent {
  /** Repeats of an Event have the same id. */
  readonly id: string;
  /** The object that the Event is about. */
  readonly namespace: string;
  readonly kind: string;
  readonly name: string;
  /** The controller that reported the Event, such as `horizontal-pod-autoscaler`. */
  readonly by: string;
  /** One word, such as `SuccessfulRescale`. */
  readonly reason: string;
  readonly message: string;
  readonly firstMs: UnixMs;
  readonly lastMs: UnixMs;
  /** How often the Event has occurred. */
  readonly count: number;
}
