// SPDX-License-Identifier: Apache-2.0
/**
 * How many pods a HorizontalPodAutoscaler at 70 % utilization would run for a load: the yardstick of the allowance.
 *
 * A fluid model of the controller with its defaults. It sees only the work that its Ready pods do, so under overload it
 * grows by 1 / 0.7 with each generation of pods, and a short burst costs it little.
 */

/** Target utilization of the pods. */
export const UTILIZATION = 0.7;
/** The scale-down stabilization window of an HPA. */
export const REACTIVE_WINDOW_SECONDS = 300;
const TOLERANCE = 0.1;
/** Requests that wait longer are given up. */
const PATIENCE_SECONDS = 30;
/** The controller counts a new pod some time after it is Ready: when it has a CPU sample, at the next sync. */
const COUNTED_AFTER = 1.2;

/** The state of the model. */
export interface Reactive {
  readonly pods: number;
  /** Work that waits, in pod-seconds. */
  readonly backlog: number;
  /** Pods' worth of work that was done in the last step. */
  readonly working: number;
  /** Recent steps: what was recommended, and the pods that resulted. */
  readonly past: readonly { readonly at: number; readonly asked: number; readonly pods: number }[];
}

/** The load of one step. */
export interface Load {
  readonly now: number;
  /** Length of the step, above 0. */
  readonly seconds: number;
  /** Pods that the requests keep fully busy. */
  readonly busy: number;
  /** Pods that the latency goal needs. A strict goal needs more than the target utilization gives. */
  readonly needed: number;
  /** Seconds until a new pod serves requests. */
  readonly horizonSeconds: number;
}

/** The model with so many pods, all Ready. */
export const reactiveWith = (pods: number, at: number): Reactive => ({
  pods,
  backlog: 0,
  working: 0,
  past: [{ at, asked: pods, pods }],
});

/** Advances the model by one step. */
export const react = (
  before: Reactive,
  { now, seconds, busy, needed, horizonSeconds }: Load,
  { min, max }: { readonly min: number; readonly max: number },
): Reactive => {
  const delay = COUNTED_AFTER * horizonSeconds;
  const past = before.past.filter(({ at }) => at > now - Math.max(REACTIVE_WINDOW_SECONDS, delay));
  let [ready, recent] = [before.pods, 0];
  for (const { at, asked, pods } of past) {
    if (at > now - delay) ready = Math.min(ready, pods);
    if (at > now - REACTIVE_WINDOW_SECONDS) recent = Math.max(recent, asked);
  }
  const work = before.backlog + busy * seconds;
  const working = Math.min(ready, work / seconds);
  const backlog = Math.min(PATIENCE_SECONDS * ready, work - working * seconds);
  // CPU is averaged over more than one step.
  const wanted = (working + before.working) / 2 / UTILIZATION;
  const byUtilization = Math.abs(wanted - ready) <= TOLERANCE * ready ? ready : Math.ceil(wanted);
  const asked = work > ready * seconds ? byUtilization : Math.max(byUtilization, needed);
  const pods = Math.max(1, min, Math.min(max, Math.max(asked, recent)));
  return { pods, backlog, working, past: [...past, { at: now, asked, pods }] };
};
