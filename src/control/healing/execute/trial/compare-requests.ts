// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether the trial pod has served its requests clearly better than a control. The control is the other pods
 * if the telemetry tells pods apart, and otherwise the time before the trial. A "step" holds the requests of a few
 * seconds, and a "share" is the fraction of requests that failed or were slow.
 *
 * The Service assigns the requests, so a fault that all pods share hits both sides alike, however it varies. A G-test
 * rules out chance. It assumes independent requests, which a burst is not, so the difference must also show in each
 * third of the time.
 */

import type {
  ComparedRequests,
  Outcomes,
  TrialVerdict,
} from '../../../../base/domain/actions/trial.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { allOf, EVIDENCE, isBelow, type RequestSteps, share, sumOf } from '../shared/verdict.ts';

/** Factors by which one share is compared with another. */
const FACTOR = {
  /** The trial pod is cured below this fraction of the control's share. */
  cured: 1 / 4,
  /** The trial pod has begun to recover below this fraction of the control's share. */
  improved: 3 / 4,
  /** The trial pod does worse if the control is below this fraction of the trial pod's share. */
  worse: 2 / 3,
  /** The fault has ended by itself if the untreated pods are below this fraction of their earlier share. */
  recovered: 1 / 10,
  /** A share is still falling if its last third is below this fraction of its first third. */
  falling: 0.9,
  /** A share has reached an expected level from this fraction of that level on. */
  atLevel: 0.75,
} as const;
/** The fault goes on unless the share of the untreated pods has fallen this many times. */
const FADED_TIMES = 5;
/** The other pods are silent if the trial pod reports this many times as many requests. */
const SILENT_TIMES = 10;
/** Clients have left the other pods only if the trial pod gets this many times as many requests. */
const ABANDONED_TIMES = 4;
/** With fewer requests than this, no verdict is possible. */
const MIN_REQUESTS = 5;
/** How much of the time before the trial is compared. */
export const BEFORE_MS = 60_000;
/** Without other pods to compare with, a recovery that begins later than this may have any cause. */
export const PROMPT_MS = 45_000;

export interface RequestComparison extends ComparedRequests {
  /** When the remedy was applied, and since when the trial pod is Ready with it. */
  readonly actedMs: UnixMs;
  readonly sinceMs: UnixMs;
  readonly minMs: number;
  /** For this long, failures of the trial pod do not count against the remedy. */
  readonly warmUpMs: number;
  /** The number of Ready pods without the remedy. */
  readonly otherPods: number;
}

export interface RequestResult {
  /** `NoTraffic` and `Unclear` may change with more requests. */
  readonly verdict: TrialVerdict;
  /**
   * The control: the other pods (`Others`), or the time before the trial (`Before`). `Mixed` also uses that time, but
   * for all pods together, treated or not, because the telemetry does not tell them apart.
   */
  readonly basis: 'Others' | 'Before' | 'Mixed';
  readonly trial: Outcomes;
  readonly control: Outcomes;
  /** The basis is `Mixed`, and fewer requests fail each second than before. That may well be chance. */
  readonly failsLessOften: boolean;
}

/** The first, second or last third of the steps, for the index 0, 1 or 2. */
const third = (steps: RequestSteps, index: number): RequestSteps =>
  steps.slice(Math.floor((index * steps.length) / 3), Math.floor(((index + 1) * steps.length) / 3));

const inEachThird = (steps: RequestSteps, holds: (part: RequestSteps) => boolean): boolean =>
  [0, 1, 2].every((index) => holds(third(steps, index)));

const lengthMs = (steps: RequestSteps): number =>
  (steps.at(-1)?.toMs ?? 0) - (steps[0]?.fromMs ?? 0);

/**
 * A source's first report may include time before the trial. The steps must span two reports, so that the last third
 * is free of that.
 */
const isLongEnough = (steps: RequestSteps, { minMs, resolutionMs }: RequestComparison): boolean =>
  lengthMs(steps) >= Math.max(minMs, 2 * resolutionMs);

/** What is compared with what. Each function sums its side's requests in the given steps. */
interface Design {
  readonly basis: RequestResult['basis'];
  readonly trial: (steps: RequestSteps) => Outcomes;
  readonly control: (steps: RequestSteps) => Outcomes;
  /**
   * The fraction of the control's share that remains if the remedy works. It is above 0 only for `Mixed`: with three
   * untreated pods, curing the fourth leaves 3/4 of the failures.
   */
  readonly remaining: number;
  /** The requests that show whether the fault goes on without the remedy. */
  readonly untreated: (steps: RequestSteps) => Outcomes;
}

/** Chooses the best control that the telemetry has. */
const designOf = (before: RequestSteps, during: RequestSteps, otherPods: number): Design => {
  const stepsWithRequests = before.filter((step) => allOf([step]).total > 0);
  const againstBefore: Design = {
    basis: 'Before',
    trial: allOf,
    control: () => allOf(before),
    remaining: 0,
    // No untreated pod is left to watch, so the last requests before the trial must show that the fault still went on.
    untreated: () => allOf(third(stepsWithRequests, 2)),
  };
  if (otherPods === 0) return againstBefore;

  const trial = (steps: RequestSteps) => sumOf(steps, 'trial');
  const trialTotal = trial(during).total;
  const others = sumOf(during, 'others');
  // Pods that hang report nothing. If the other pods report almost no requests, the unassigned ones, which only a
  // caller has reported, are therefore counted as theirs.
  const areOthersSilent = others.total < trialTotal / SILENT_TIMES;
  // Too many requests belong to no known pod, so only the sum of all pods can be compared.
  if (!areOthersSilent && sumOf(during, 'unassigned').total > others.bad)
    return {
      ...againstBefore,
      basis: 'Mixed',
      remaining: otherPods / (otherPods + 1),
      untreated: allOf,
    };

  const control = (steps: RequestSteps) =>
    areOthersSilent ? sumOf(steps, 'others', 'unassigned') : sumOf(steps, 'others');
  // Clients that reconnect after a failure all end up at the pod that works, which leaves no control.
  const areOthersAbandoned =
    others.total - others.bad < 1 &&
    control(third(during, 2)).total === 0 &&
    trialTotal > ABANDONED_TIMES * control(during).total;
  if (areOthersAbandoned) return { ...againstBefore, trial };
  return { basis: 'Others', trial, control, remaining: 0, untreated: control };
};

/**
 * Returns whether the share of all pods together stays at the level that one cured pod would leave. A fault that fades
 * by itself passes through that level too, but keeps falling.
 */
const staysAtLevel = (steps: RequestSteps, expectedShare: number): boolean => {
  const first = allOf(third(steps, 0));
  const last = allOf(third(steps, 2));
  return (
    lengthMs(steps) >= BEFORE_MS &&
    share(last) >= FACTOR.atLevel * expectedShare &&
    !isBelow(last, first, FACTOR.falling, EVIDENCE.slight)
  );
};

/** Returns whether the trial side is clearly better, overall and in each third, while the fault goes on elsewhere. */
const isBetter = (
  steps: RequestSteps,
  { trial, control, remaining, untreated }: Design,
): boolean => {
  const controlShare = share(control(steps));
  const hasEnoughRequests = trial(steps).total >= MIN_REQUESTS;
  const isMixed = remaining !== 0;
  if (!hasEnoughRequests || (isMixed && !staysAtLevel(steps, remaining * controlShare)))
    return false;
  // The factor that lies halfway between no effect and a cure.
  const halfway = (1 + remaining) / 2;
  if (!isBelow(trial(steps), control(steps), isMixed ? halfway : FACTOR.cured, EVIDENCE.proof))
    return false;
  return inEachThird(steps, (part) => {
    const doesBetter = share(trial(part)) < halfway * share(control(part));
    const faultGoesOn = share(untreated(part)) > controlShare / FADED_TIMES;
    return doesBetter && faultGoesOn;
  });
};

/**
 * Returns whether the trial side fails about as often as the control, and clearly more often than a cure would leave.
 */
const failsLikeControl = (steps: RequestSteps, { trial, control, remaining }: Design): boolean => {
  const actual = trial(steps);
  const controlShare = share(control(steps));
  // What the same number of requests would have shown if the remedy worked.
  const ifCured = { total: actual.total, bad: actual.total * remaining * controlShare };
  const halfway = (1 + remaining) / 2;
  return share(actual) >= halfway * controlShare && isBelow(ifCured, actual, 1, EVIDENCE.hint);
};

/**
 * Retries hide the cure of one pod among several: they keep the share of failures up, or end more of them than that pod
 * serves. So this counts failures by time. It needs evidence only to overrule `NotBetter`.
 */
const failsLessOften = (
  before: RequestSteps,
  during: RequestSteps,
  verdict: TrialVerdict,
): boolean => {
  const byTime = (steps: RequestSteps): Outcomes => ({
    total: lengthMs(steps),
    bad: allOf(steps).bad,
  });
  const nats = verdict === 'NotBetter' ? EVIDENCE.hint : 0;
  const beganPromptly = share(byTime(third(during, 0))) < share(byTime(before));
  // Otherwise the new pod may fail even more, and only fewer requests arrive.
  const isNoWorse = FACTOR.falling * share(allOf(during)) < share(allOf(before));
  return (
    beganPromptly && isNoWorse && isBelow(byTime(during), byTime(before), FACTOR.falling, nats)
  );
};

/**
 * Checks in this order: too few requests, clearly worse, too early to say, better, ended by itself, and no better than
 * the control. Only `clearly worse` can decide before the minimum time is over.
 */
const verdictOn = (
  input: RequestComparison,
  before: RequestSteps,
  during: RequestSteps,
  design: Design,
): TrialVerdict => {
  const trial = design.trial(during);
  const control = design.control(during);
  if (trial.total < MIN_REQUESTS) return 'NoTraffic';
  const isWarm = (during.at(-1)?.toMs ?? 0) - input.sinceMs >= input.warmUpMs;
  const trialPodFails = trial.bad >= MIN_REQUESTS && isWarm;
  // A pod that does worse than the others fails at once, before the minimum time is over.
  if (
    trialPodFails &&
    design.basis === 'Others' &&
    isBelow(control, trial, FACTOR.worse, EVIDENCE.hint)
  )
    return 'NotBetter';
  const isTooShortForMixed = design.remaining > 0 && lengthMs(during) < BEFORE_MS;
  if (!isLongEnough(during, input) || isTooShortForMixed) return 'Unclear';

  // If the control is only the time before the trial, a fault that ends by itself looks like a cure. So the remedy gets
  // the credit only if the improvement began promptly.
  const early = design.trial(during.filter(({ toMs }) => toMs <= input.sinceMs + PROMPT_MS));
  const improvedPromptly = share(early) < FACTOR.improved * share(control);
  const mayGetCredit = design.basis !== 'Before' || improvedPromptly;
  // The second half is also judged by itself, because a new process may be slow at first.
  const secondHalf = during.slice(Math.floor(during.length / 2));
  const isBetterIn = (steps: RequestSteps) => isLongEnough(steps, input) && isBetter(steps, design);
  if (mayGetCredit && (isBetterIn(during) || isBetterIn(secondHalf))) return 'Better';
  if (isBelow(design.untreated(secondHalf), allOf(before), FACTOR.recovered, EVIDENCE.proof))
    return 'OthersRecovered';
  return trialPodFails && failsLikeControl(secondHalf, design) ? 'NotBetter' : 'Unclear';
};

/** Splits the steps into those before and during the trial, chooses the control, and gives the verdict. */
export const compareRequests = (input: RequestComparison): RequestResult => {
  const { steps, actedMs, sinceMs, otherPods } = input;
  // If the evicted pod was the only one, nothing served until its replacement was Ready. That gap is no part of the
  // time before the trial, which then ends with the action.
  const endMs = otherPods === 0 ? actedMs : sinceMs;
  const before = steps.filter(({ fromMs, toMs }) => toMs <= endMs && fromMs >= endMs - BEFORE_MS);
  const during = steps.filter(({ fromMs }) => fromMs >= sinceMs);
  const design = designOf(before, during, otherPods);
  const verdict = verdictOn(input, before, during, design);
  const isLongMixed =
    design.basis === 'Mixed' && lengthMs(during) >= BEFORE_MS && isLongEnough(during, input);
  return {
    verdict,
    failsLessOften: isLongMixed && failsLessOften(before, during, verdict),
    basis: design.basis,
    trial: design.trial(during),
    control: design.control(during),
  };
};
