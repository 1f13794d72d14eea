// SPDX-License-Identifier: Apache-2.0
/** Plays a demand against an autoscaler, second by second, and sums up what users and the bill would say. */
import type { LatencyGoal } from '../../../theory/control/queue.ts';
import type { Scaler } from './scalers.ts';
import { type PodModel, SimulatedService } from './service.ts';

/** What is played. */
export interface Course {
  /** Requests that are expected in each second. */
  readonly demand: Float64Array;
  readonly pod: PodModel;
  readonly goal: LatencyGoal;
  /** Seconds at the start that do not count. */
  readonly warmUpSeconds: number;
  readonly initialReplicas: number;
  readonly seed: number;
}

/** What came of it, after the warm-up. */
export interface Score {
  readonly seconds: number;
  /** Seconds in which the latency was above the goal. */
  readonly violatedSeconds: number;
  readonly podHours: number;
  /** Changes of the replicas, and those that turn back one of the last ten minutes. */
  readonly changes: number;
  readonly flaps: number;
}

/** A reversal within this time is a flap. */
const FLAP_SECONDS = 600;

/** Counts changes of the replicas, and which of them turn back a recent one. */
class Changes {
  #last = { at: Number.NEGATIVE_INFINITY, sign: 0 };
  changes = 0;
  flaps = 0;

  add(now: number, by: number, counts: boolean): void {
    const sign = Math.sign(by);
    const isFlap = sign !== this.#last.sign && now - this.#last.at < FLAP_SECONDS;
    this.#last = { at: now, sign };
    if (!counts) return;
    this.changes += 1;
    if (isFlap) this.flaps += 1;
  }
}

/** Plays a course. @param watch is told every second */
export const play = (
  { demand, pod, goal, warmUpSeconds, initialReplicas, seed }: Course,
  scaler: Scaler,
  watch?: (now: number, service: SimulatedService, replicas: number) => void,
): Score => {
  const service = new SimulatedService(pod, goal, initialReplicas, seed);
  const changed = new Changes();
  const first = Math.floor(warmUpSeconds);
  let replicas = initialReplicas;
  let [violatedSeconds, podSeconds] = [0, 0];
  demand.forEach((expected, now) => {
    service.tick(now, expected);
    if (now >= first) {
      podSeconds += replicas;
      if (service.latencySeconds > goal.seconds) violatedSeconds += 1;
    }
    const wanted = scaler(now, service, replicas);
    if (wanted !== replicas) {
      changed.add(now, wanted - replicas, now >= first);
      service.scaleTo(wanted, now);
      replicas = wanted;
    }
    watch?.(now, service, replicas);
  });
  const seconds = Math.max(0, demand.length - first);
  const { changes, flaps } = changed;
  return { seconds, violatedSeconds, podHours: podSeconds / 3_600, changes, flaps };
};
