// SPDX-License-Identifier: Apache-2.0
import type { HealingOptions, HealingPorts } from '../../control/healing/ports.ts';
import type { ModelCallerPorts } from '../../control/investigator/endpoint/ports.ts';
import type { NotificationPorts } from '../../control/notifications/ports.ts';
import type { QuorumOptions, QuorumPorts } from '../../control/quorum/ports.ts';
import type { ScalingOptions, ScalingPorts } from '../../control/scaling/ports.ts';
import type { StatusPorts } from '../../control/status/ports.ts';

/** What the control loop is given from outside. The operator and the tests on a virtual clock differ only in these. */
export type LoopPorts = HealingPorts &
  ScalingPorts &
  QuorumPorts &
  StatusPorts &
  NotificationPorts &
  ModelCallerPorts;

/** Receives the metrics of all parts. */
export type LoopObserver = NonNullable<LoopPorts['observer']>;

/** Settings of the control loop. */
export interface LoopOptions extends HealingOptions, ScalingOptions, QuorumOptions {
  /** Whether Incidents keep a plot. A replay has no use for one. */
  readonly storesPlots?: boolean;
  /** Whether releases get verdicts. Likewise. */
  readonly comparesReleases?: boolean;
  /** Whether totals are stored. Likewise. */
  readonly keepsTrackRecords?: boolean;
}
