// SPDX-License-Identifier: Apache-2.0
/** What is learned of a workload from its finished requests. The operator and the simulation both learn here. */
import { type DemandSettings, type DemandState, EMPTY_DEMAND, observeDemand } from './demand.ts';
import type { PodCapacity } from './queue.ts';
import { arrivalRate, learnServiceTime, type ServiceTime } from './service-time.ts';

export interface WorkloadModel {
  readonly demand: DemandState;
  readonly service: ServiceTime;
  /** Mean duration of the requests that were served in the last step; `null`: not known. */
  readonly meanSeconds: number | null;
}

/** The model before the first sample. */
export const EMPTY_MODEL: WorkloadModel = {
  demand: EMPTY_DEMAND,
  service: { seconds: 0, weight: 0 },
  meanSeconds: null,
};

/** `null`: no duration has been measured yet. */
export const capacityOf = ({ service }: WorkloadModel, concurrency: number): PodCapacity | null =>
  service.weight > 0 ? { serviceSeconds: service.seconds, concurrency } : null;

/** The requests that ended in one step. */
interface Step {
  /** Its end, in seconds since 1970. */
  readonly at: number;
  readonly perSecond: number;
  readonly meanSeconds: number | null;
  readonly errorShare: number;
  /** Workers of all pods that served. */
  readonly servers: number;
  /** False: the durations are those of a dependency that has a problem. */
  readonly isOwnWork: boolean;
  /** False: requests fail, which is quick and makes a pod look stronger than it is, or the rate may be too low. */
  readonly isSound: boolean;
  /** The most that can have arrived. While a queue is worked off, more requests end than arrive. */
  readonly maxPerSecond?: number | undefined;
  /** The arrivals at an overloaded pool of workers, as reported from outside. They may include retries. */
  readonly reportedPerSecond?: number | undefined;
  /** True: a surge answers a sudden rise, so the forecast need not follow what may be chance. */
  readonly canSurge: boolean;
  /** True: the durations are known to leave out the wait for a worker. */
  readonly omitsWait: boolean;
}

/** The forecast believes callers up to this multiple of the requests that were served. */
const MAX_REPORTED = 2;
const CHANCE_DEVIATIONS = 4;
const CHANCE_WEIGHT = 0.25;

/** A few dozen requests in a step vary so much that each step would look like a trend. */
const withoutNoise = (
  rate: number,
  { rates }: DemandState,
  { stepSeconds }: DemandSettings,
): number => {
  const last = rates.at(-1) ?? rate;
  const isChance = Math.abs(rate - last) < CHANCE_DEVIATIONS * Math.sqrt(last / stepSeconds);
  return isChance ? last + CHANCE_WEIGHT * (rate - last) : rate;
};

export const learnStep = (
  known: WorkloadModel,
  ended: Step,
  settings: DemandSettings,
): WorkloadModel => {
  const { at, perSecond, meanSeconds, errorShare, servers } = ended;
  const { isOwnWork, isSound, maxPerSecond, canSurge } = ended;
  const step = { perSecond, meanSeconds: meanSeconds ?? 0, servers };
  const served = meanSeconds === null || errorShare >= 1 ? null : meanSeconds / (1 - errorShare);
  const longer = served === null ? 0 : served - (known.meanSeconds ?? served);
  const lastPerSecond = known.demand.rates.at(-1) ?? perSecond;
  const seen = isOwnWork
    ? arrivalRate(step, longer / (at - known.demand.at), { errorShare, lastPerSecond })
    : perSecond;
  const reported = Math.min(ended.reportedPerSecond ?? 0, MAX_REPORTED * perSecond);
  const rate = Math.max(reported, canSurge ? withoutNoise(seen, known.demand, settings) : seen);
  const isRepresentative =
    isOwnWork && ((isSound && maxPerSecond === undefined) || known.service.weight === 0);
  return {
    demand: observeDemand(known.demand, at, Math.min(rate, maxPerSecond ?? rate), settings),
    service: isRepresentative
      ? learnServiceTime(known.service, step, ended.omitsWait)
      : known.service,
    meanSeconds: served,
  };
};
