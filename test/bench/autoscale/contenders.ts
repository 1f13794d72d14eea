// SPDX-License-Identifier: Apache-2.0
/** Autoscalers with their settings, and what each makes of a demand. */
import { type OwnSettings, ownScaler } from '../../../src/offline/simulate/scaling/own-scaler.ts';
import { play, type Score } from '../../../src/offline/simulate/scaling/run.ts';
import {
  hpaScaler,
  kpaScaler,
  type Scaler,
} from '../../../src/offline/simulate/scaling/scalers.ts';
import { type Delivery, STOCK_DELIVERY } from '../../../src/offline/simulate/scaling/telemetry.ts';
import { podsFor } from '../../../src/theory/control/queue.ts';
import { USUAL_RULES } from '../../../src/theory/control/scale.ts';
import { USUAL_SURGE } from '../../../src/theory/control/surge-scale.ts';
import type { Demand } from './demands.ts';

const BOUNDS = { min: 1, max: 100 } as const;

/** Makes an autoscaler for a demand. */
export type Contender = (demand: Demand) => Scaler;

/** What can be set on ours. */
export interface OwnKnobs {
  readonly coverage: number;
  readonly windowSeconds: number;
  readonly tolerance?: number;
  readonly without?: OwnSettings['without'];
  readonly delivery?: OwnSettings['delivery'];
  readonly surge?: OwnSettings['rules']['surge'];
}

export const USUAL = { coverage: 0.9, windowSeconds: 600 } as const;
/** `surge: true`, with its default cost limit. */
export const SURGING = { ...USUAL, surge: { ...USUAL_SURGE, isCostLimited: true } } as const;
export const SURGING_FREELY = { ...USUAL, surge: USUAL_SURGE } as const;

/** The server is a pool of workers, whose queue only `pool` reports. */
export const inPool = (knobs: OwnKnobs, pool: NonNullable<Delivery['pool']>): OwnKnobs => ({
  ...knobs,
  delivery: { ...STOCK_DELIVERY, pool },
});

/** Seconds from a decision until its pod serves: its start, and how old the figures are. */
const horizonOf = ({ pod }: Demand): number => pod.startSeconds + 40;

/** Ours, which sets the replicas itself. */
export const own =
  ({
    coverage,
    windowSeconds,
    tolerance = USUAL_RULES.tolerance,
    without,
    delivery,
    surge,
  }: OwnKnobs): Contender =>
  (demand) => {
    const scaleDown = { ...USUAL_RULES.scaleDown, stabilizationWindowSeconds: windowSeconds };
    const rules = { ...BOUNDS, ...USUAL_RULES, scaleDown, tolerance, goal: demand.goal };
    const settings = { stepSeconds: 10, horizonSeconds: horizonOf(demand), coverage };
    return ownScaler(demand.pod, {
      rules: { ...rules, ...(surge && { surge }) },
      demand: settings,
      without,
      delivery,
    });
  };

/** An HPA on CPU, with a floor of ours if there is one. */
export const hpa =
  (target: number, floor?: Contender): Contender =>
  (demand) =>
    hpaScaler(demand.pod, target, BOUNDS, floor?.(demand));

/** Knative's. */
export const kpa: Contender = (demand) => kpaScaler(demand.pod, 0.7, BOUNDS);

/** Plays a demand. The seed draws its single requests. */
export const score = (demand: Demand, contender: Contender, seed = 7): Score => {
  const first = podsFor(1.4 * (demand.perSecond[0] ?? 0), demand.pod, demand.goal, BOUNDS.max);
  return play(
    { ...demand, demand: demand.perSecond, initialReplicas: Math.max(1, first), seed },
    contender(demand),
  );
};
