// SPDX-License-Identifier: Apache-2.0
/**
 * Limits what scaling ahead may cost. Where bursts come unannounced, being ready for all of them means running the peak
 * all the time, however good the forecast is.
 *
 * An account earns {@link ALLOWED} times the pod-seconds of a reactive autoscaler (`reactive.ts`), and pays for the
 * pods that run. Ordinary demand never uses up what it earns. Bursty demand does, and then gets a steady number of
 * pods that the account can pay for.
 */
import {
  type Load,
  REACTIVE_WINDOW_SECONDS,
  type Reactive,
  react,
  reactiveWith,
  UTILIZATION,
} from './reactive.ts';

/** Below the 1.5 that is aimed at, because the model is approximate and a burst may end in debt. */
const ALLOWED = 1.35;
/** Surges may add to that cost until it reaches this multiple. The forecast does not repay them. */
const ALLOWED_WITH_SURGES = 1.4;
/** Savings and debts fall to 1/e in this time. */
const MEMORY_SECONDS = 86_400;
/** Savings are spent, and debts repaid, over this time. */
const SPEND_SECONDS = 600;
/** A sudden rise may overdraw the account up to this multiple of its need, unless it has recently been overdrawn for this long. */
const OVERDRAFT = 1.5;
const OVERDRAFT_SECONDS = 300;
/**
 * About how long the pods of a surge run, and its size without savings, as a multiple of the pods that its arrivals keep
 * busy: in a new account, and later. An HPA keeps them for its own window, so above one they cost three times as much.
 */
const SURGES = {
  alone: { seconds: 150, first: 3, later: 2 },
  floor: { seconds: 500, first: 2, later: 1 / UTILIZATION },
} as const;
/** Nothing is known of the load within a longer step, so it is not accounted for. */
const LONGEST_STEP_SECONDS = 60;

/** The account of one workload. */
export interface Allowance {
  readonly at: number;
  /** The reactive autoscaler on its own, and with our replicas as its minimum. */
  readonly alone: Reactive;
  readonly above: Reactive;
  /** Pod-seconds; negative: overdrawn. */
  readonly balance: number;
  /** The same with the pods of surges, and when such pods last ran. */
  readonly surgeBalance: number;
  readonly surgedAt: number | null;
  readonly isFloor?: boolean;
  /** How long it has recently been overdrawn. */
  readonly overdrawnSeconds: number;
}

/** What is accounted for at one moment. */
export interface Usage extends Omit<Load, 'seconds'> {
  /** The replicas, or the floor, that are there by our choice. */
  readonly held: number;
  /** The replicas of the workload; an autoscaler may run more than a floor. */
  readonly running: number;
  /** `held` is the minimum of an autoscaler. */
  readonly isFloor?: boolean | undefined;
  /** Further pods, of a surge. */
  readonly surging?: number | undefined;
}

/** Books the time since the last call. @param known `null`: opens an account */
export const account = (
  known: Allowance | null,
  usage: Usage,
  { min, max }: { readonly min: number; readonly max: number },
): Allowance => {
  const { now, held, running, surging = 0, isFloor = false } = usage;
  const seconds = now - (known?.at ?? Number.NEGATIVE_INFINITY);
  if (known !== null && seconds === 0) return known;
  if (known === null || seconds < 0 || seconds > LONGEST_STEP_SECONDS) {
    const start = reactiveWith(Math.max(1, held, running), now);
    return {
      balance: 0,
      surgeBalance: 0,
      surgedAt: null,
      overdrawnSeconds: 0,
      ...known,
      at: now,
      alone: start,
      above: start,
    };
  }
  const load = { ...usage, seconds };
  const alone = react(known.alone, load, { min, max });
  const above = react(known.above, load, { min: held, max });
  // A floor lets an HPA see more of a burst, and so add more pods. What it adds for reasons of its own is not our cost.
  const spent = Math.max(held, Math.min(running, above.pods));
  const kept = Math.exp(-seconds / MEMORY_SECONDS);
  const balance = kept * known.balance + (ALLOWED * alone.pods - spent) * seconds;
  const overdrawnSeconds = kept * known.overdrawnSeconds + (balance < 0 ? seconds : 0);
  const surgedAt = surging > 0 ? now : known.surgedAt;
  const isKept =
    isFloor && surgedAt !== null && now - surgedAt < REACTIVE_WINDOW_SECONDS + usage.horizonSeconds;
  const all = Math.max(spent + surging, isKept ? running : 0);
  const surgeBalance =
    kept * known.surgeBalance + (ALLOWED_WITH_SURGES * alone.pods - all) * seconds;
  return { at: now, alone, above, balance, surgeBalance, surgedAt, isFloor, overdrawnSeconds };
};

/**
 * Returns the most pods that the account permits. However deep its debt, it takes away no pod that the present demand
 * needs, and follows that demand as fast as the reactive autoscaler does. `due` is the need that an overdraft is
 * granted for: a demand that has been measured, now or at this time yesterday, and not one that is extrapolated.
 */
export const affordablePods = (
  { alone, balance, overdrawnSeconds }: Allowance,
  { needed, due, current }: Readonly<Record<'needed' | 'due' | 'current', number>>,
): number => {
  const least = Math.min(needed, Math.max(current, alone.pods));
  const overdraft = overdrawnSeconds < OVERDRAFT_SECONDS ? Math.ceil(OVERDRAFT * due) : 0;
  return Math.floor(Math.max(least, overdraft, alone.pods + balance / SPEND_SECONDS));
};

/** A surge may have the pods that savings pay for, or this multiple of those that its arrivals keep busy. */
export type SurgeBudget = Readonly<Record<'pods' | 'factor', number>>;

export const UNLIMITED: SurgeBudget = { pods: Number.POSITIVE_INFINITY, factor: 1 };

/** `null`: earlier surges have not been paid for yet. */
export const surgeBudget = (allowance: Allowance | null): SurgeBudget | null => {
  const { seconds, first, later } = allowance?.isFloor ? SURGES.floor : SURGES.alone;
  const pods = (allowance?.surgeBalance ?? 0) / seconds;
  if (allowance === null || allowance.surgedAt === null) return { pods, factor: first };
  return pods < 0 ? null : { pods, factor: later };
};

/** Returns whether the account is overdrawn, or would be if so many pods stayed for another scale-down window of an HPA. */
export const isOverdrawnBy = ({ alone, balance }: Allowance, pods: number): boolean =>
  balance < Math.max(0, pods - ALLOWED * alone.pods) * REACTIVE_WINDOW_SECONDS;
