// SPDX-License-Identifier: Apache-2.0
/** What a policy's `autoscale` means in the terms of the theory, with every default. */
import type { Autoscale } from '../../../api/autoscale.ts';
import { DEMAND_STEP_MS } from '../../../base/domain/actions/scaling.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import { type DemandSettings, settingsForStart } from '../../../theory/control/demand.ts';
import type { Pace } from '../../../theory/control/pace.ts';
import type { LatencyGoal } from '../../../theory/control/queue.ts';
import { type ScaleRules, USUAL_RULES } from '../../../theory/control/scale.ts';
import { USUAL_SURGE } from '../../../theory/control/surge-scale.ts';

/** Returns the latency objective. */
export const goalOf = ({ slo: { latency, percentile = 95 } }: Autoscale): LatencyGoal => ({
  seconds: durationMs(latency) / 1_000,
  percentile: percentile / 100,
});

/** The share of requests that may fail. */
export const errorShareOf = ({ slo: { errorRate = '5%' } }: Autoscale): number =>
  Number.parseFloat(errorRate) / 100;

/** How long a floor lasts without a renewal. */
export const expiryMsOf = ({ expiry = '5m' }: Autoscale): number => durationMs(expiry);

const paceOf = (desired: NonNullable<Autoscale['behavior']>['scaleUp'], defaults: Pace): Pace => ({
  stabilizationWindowSeconds:
    desired?.stabilizationWindowSeconds ?? defaults.stabilizationWindowSeconds,
  selectPolicy: desired?.selectPolicy ?? defaults.selectPolicy,
  policies: desired?.policies ?? defaults.policies,
});

type Bounds = Pick<ScaleRules, 'min' | 'max'>;

/** Our bounds, within those of an autoscaler. */
export const boundsWithin = (
  { minReplicas, maxReplicas }: Autoscale,
  { min, max }: Bounds,
): Bounds => {
  const most = Math.max(min, Math.min(max, maxReplicas ?? max));
  return { min: Math.min(most, Math.max(1, min, minReplicas ?? 1)), max: most };
};

/** The rules within some bounds. */
export const rulesOf = (params: Autoscale, bounds: Bounds): ScaleRules => ({
  ...USUAL_RULES,
  ...bounds,
  goal: goalOf(params),
  scaleUp: paceOf(params.behavior?.scaleUp, USUAL_RULES.scaleUp),
  scaleDown: paceOf(params.behavior?.scaleDown, USUAL_RULES.scaleDown),
  // A window that a user has set always holds.
  overdrawnWindowSeconds:
    params.behavior?.scaleDown?.stabilizationWindowSeconds ?? USUAL_RULES.overdrawnWindowSeconds,
  ...(params.surge === true && {
    surge: {
      scaleUp: paceOf(params.behavior?.scaleUp, USUAL_SURGE.scaleUp),
      scaleDown: paceOf(params.behavior?.scaleDown, USUAL_SURGE.scaleDown),
      windowSeconds:
        params.behavior?.scaleDown?.stabilizationWindowSeconds ?? USUAL_SURGE.windowSeconds,
      isCostLimited: params.surgeCostLimit !== false,
    },
  }),
});

/** Returns the forecast settings for pods with this typical startup time. */
export const demandSettingsFor = (startSeconds: number): DemandSettings =>
  settingsForStart(startSeconds, DEMAND_STEP_MS / 1_000);
