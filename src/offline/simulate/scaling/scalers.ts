// SPDX-License-Identifier: Apache-2.0
/** The autoscalers of a simulation, each fed as its controller is fed. */
import type { PodCapacity } from '../../../theory/control/queue.ts';
import { type CpuSample, Hpa, type HpaSpec } from './hpa.ts';
import { KPA_TICK, Kpa } from './kpa.ts';
import type { SimulatedService } from './service.ts';

/** Called after every second. @returns the replicas that it sets */
export type Scaler = (
  now: number,
  service: SimulatedService,
  replicas: number,
  isFloor?: boolean,
) => number;

/** Fewest and most replicas. */
export interface ReplicaBounds {
  readonly min: number;
  readonly max: number;
}

/** Seconds between two syncs of an HPA, and between two scrapes of metrics-server: both defaults. */
const HPA_SYNC = 15;
const SCRAPE = 15;
const REQUEST_MILLI_CPU = 1_000;

/**
 * An HPA on CPU utilisation. A pod asks for as much CPU as all its workers use.
 * @param floor gives the replicas that somebody else holds as its minimum
 */
export const hpaScaler = (
  capacity: PodCapacity,
  targetUtilization: number,
  { min, max }: ReplicaBounds,
  floor: Scaler = () => 0,
): Scaler => {
  const hpa = new Hpa();
  let busySeconds = 0;
  let sample: CpuSample | null = null;
  return (now, service, replicas) => {
    const held = Math.min(max, Math.max(min, floor(now, service, replicas, true)));
    busySeconds += service.ready === 0 ? 0 : service.busy / service.ready / capacity.concurrency;
    if (now % SCRAPE === 0) {
      const milliCpu = Math.round((busySeconds / SCRAPE) * REQUEST_MILLI_CPU);
      sample = { milliCpu, at: now, windowSeconds: SCRAPE };
      busySeconds = 0;
    }
    // Half an interval after the scrape, as it is on average.
    if (now % HPA_SYNC !== 7) return replicas;
    const spec: HpaSpec = { minReplicas: held, maxReplicas: max, targetUtilization };
    const pods = service.pods.map(({ createdAt, readyAt }) => {
      const isReady = readyAt <= now;
      const isMeasured = sample !== null && sample.at >= createdAt + SCRAPE;
      return {
        phase: 'Running' as const,
        startedAt: createdAt,
        isReady,
        readyChangedAt: isReady ? readyAt : createdAt,
        requestMilliCpu: REQUEST_MILLI_CPU,
        sample: isMeasured ? sample : null,
      };
    });
    return hpa.sync(spec, replicas, pods, now);
  };
};

/** Knative's autoscaler on the concurrency of the pods. @param share of the concurrency that is the target */
export const kpaScaler = (
  capacity: PodCapacity,
  share: number,
  { min, max }: ReplicaBounds,
): Scaler => {
  let kpa: Kpa | null = null;
  return (now, service, replicas) => {
    kpa ??= new Kpa(share * capacity.concurrency, service.ready, now);
    kpa.observe(service.inFlight);
    if (now % KPA_TICK !== 0) return replicas;
    return Math.min(max, Math.max(min, kpa.decide(service.ready, now)));
  };
};
