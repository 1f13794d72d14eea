// SPDX-License-Identifier: Apache-2.0
/** Homeostat in a simulation. Like the operator, it knows the Ready pods and their concurrency, and the rest from telemetry. */
import { surgeBudget, UNLIMITED } from '../../../theory/control/allowance.ts';
import {
  type DemandSettings,
  type DemandState,
  forecastDemand,
} from '../../../theory/control/demand.ts';
import type { PodCapacity } from '../../../theory/control/queue.ts';
import { sampleSecondsFor } from '../../../theory/control/queue-sample.ts';
import {
  NEW_SCALE,
  SCALE_DOWN_DELAY_SECONDS,
  type ScaleRules,
} from '../../../theory/control/scale.ts';
import { dueSurge, forecastHints, NEW_QUEUE, observeQueue } from '../../../theory/control/surge.ts';
import { decideWithSurge } from '../../../theory/control/surge-scale.ts';
import { capacityOf, EMPTY_MODEL, learnStep } from '../../../theory/control/workload-model.ts';
import type { Scaler } from './scalers.ts';
import { type Delivery, SimulatedTelemetry, STOCK_DELIVERY } from './telemetry.ts';

export interface OwnSettings {
  readonly rules: ScaleRules;
  readonly demand: DemandSettings;
  readonly delivery?: Delivery | undefined;
  /** Removes a part of the forecast's state after each sample, to measure what that part is worth. */
  readonly without?: ((state: DemandState) => DemandState) | undefined;
}

/** How often the controller looks for new telemetry, and the default of `slo.errorRate`. */
const POLL_SECONDS = 2;
const ERROR_SHARE = 0.05;

export const ownScaler = (
  pod: PodCapacity,
  { rules, demand, delivery = STOCK_DELIVERY, without = (state) => state }: OwnSettings,
): Scaler => {
  const telemetry = new SimulatedTelemetry(pod, delivery);
  const [{ concurrency }, { goal }, { stepSeconds, horizonSeconds }] = [pod, rules, demand];
  let [model, state, queue] = [EMPTY_MODEL, NEW_SCALE, NEW_QUEUE];
  let held = Number.NaN;
  let missesGoal = false;

  const watchQueue = (now: number, ready: number): void => {
    const seconds = sampleSecondsFor(goal);
    const sample = telemetry.sample(seconds);
    queue = observeQueue(queue, {
      now,
      sample,
      ready: Math.min(ready, telemetry.readyAt(now - sample.seconds)),
      capacity: capacityOf(model, concurrency),
      horizonSeconds,
      budget: rules.surge?.isCostLimited ? surgeBudget(state.allowance) : UNLIMITED,
    });
  };

  const learn = (at: number, ready: number): void => {
    const { ended, seconds: length } = telemetry.step(at, stepSeconds);
    const { served, failed, seconds } = ended;
    const count = served + failed;
    const step = {
      at,
      perSecond: count / length,
      meanSeconds: count > 0 ? seconds / count : null,
      errorShare: count > 0 ? failed / count : 0,
      servers: Math.min(ready, telemetry.readyAt(at - 1)) * concurrency,
      isOwnWork: true,
      isSound: failed <= ERROR_SHARE * count,
      ...forecastHints(queue),
    };
    const next = learnStep(model, step, demand);
    model = { ...next, demand: without(next.demand) };
    missesGoal = !step.isSound || seconds > goal.seconds * count;
  };

  const decide = (now: number, ready: number, replicas: number, isFloor: boolean): void => {
    const facts = {
      now,
      current: held,
      running: replicas,
      isFloor,
      started: ready,
      demand: forecastDemand(model.demand, demand),
      capacity: capacityOf(model, concurrency),
      holds: missesGoal || ready < replicas ? ['a guard'] : [],
    };
    const decision = decideWithSurge(state, facts, rules, queue);
    const { changes } = state;
    const isTooSoon =
      decision.replicas < held && now - (changes.at(-1)?.at ?? 0) < SCALE_DOWN_DELAY_SECONDS;
    state = isTooSoon ? { ...decision.state, changes } : decision.state;
    if (!isTooSoon) held = decision.replicas;
  };

  return (now, service, replicas, isFloor = false) => {
    if (Number.isNaN(held)) held = replicas;
    telemetry.record(now, service);
    if (now % POLL_SECONDS !== 0) return held;
    const [{ ready }, surgePods] = [service, dueSurge(queue)?.pods];
    if (rules.surge !== undefined) watchQueue(now, ready);
    const at = Math.floor((now + 1 - telemetry.stepDelaySeconds) / stepSeconds) * stepSeconds;
    const isNew = at > Math.max(0, model.demand.at);
    if (isNew) learn(at, ready);
    if (isNew || dueSurge(queue)?.pods !== surgePods) decide(now, ready, replicas, isFloor);
    return held;
  };
};
