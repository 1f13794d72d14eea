// SPDX-License-Identifier: Apache-2.0
/** What a policy's `autoscale` means in the terms of the theory, with every default. */
import type { Autoscale } from '../../api/autoscale.ts';
import { durationMs } from '../../domain/duration.ts';
import { DEMAND_STEP_MS } from '../../domain/scaling.ts';
import type { DemandSettings } from '../../theory/control/demand.ts';
import type { Pace } from '../../theory/control/pace.ts';
import type { LatencyGoal } from '../../theory/control/queue.ts';
import { type ScaleRules, USUAL_RULES } from '../../theory/control/scale.ts';

/** Nine in ten pods have started after 1.4 times the median, and figures are up to 15 s old. */
const LATE_START = 1.4;
const REPORT_SECONDS = 15;
const COVERAGE = 0.9;

/** The latency that is promised. */
export const goalOf = ({ slo: { latency, percentile = 95 } }: Autoscale): LatencyGoal => ({
  seconds: durationMs(latency) / 1_000,
  percentile: percentile / 100,
});

/** The share of requests that may fail. */
export const errorShareOf = ({ slo: { errorRate = '5%' } }: Autoscale): number =>
  Number.parseFloat(errorRate) / 100;

/** How long a floor lasts without a renewal. */
export const expiryMsOf = ({ expiry = '5m' }: Autoscale): number => durationMs(expiry);

const paceOf = (said: NonNullable<Autoscale['behavior']>['scaleUp'], usual: Pace): Pace => ({
  stabilizationWindowSeconds: said?.stabilizationWindowSeconds ?? usual.stabilizationWindowSeconds,
  selectPolicy: said?.selectPolicy ?? usual.selectPolicy,
  policies: said?.policies ?? usual.policies,
});

/** The rules within some bounds. */
export const rulesOf = (
  params: Autoscale,
  bounds: Pick<ScaleRules, 'min' | 'max'>,
): ScaleRules => ({
  ...USUAL_RULES,
  ...bounds,
  goal: goalOf(params),
  scaleUp: paceOf(params.behavior?.scaleUp, USUAL_RULES.scaleUp),
  scaleDown: paceOf(params.behavior?.scaleDown, USUAL_RULES.scaleDown),
});

/** What is forecast for pods that usually take so long to become Ready. */
export const demandSettingsFor = (startSeconds: number): DemandSettings => ({
  stepSeconds: DEMAND_STEP_MS / 1_000,
  horizonSeconds: LATE_START * startSeconds + REPORT_SECONDS,
  coverage: COVERAGE,
});
