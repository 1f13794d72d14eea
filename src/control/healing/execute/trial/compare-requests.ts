// SPDX-License-Identifier: Apache-2.0
/**
 * Did the trial pod serve its requests clearly better than the others? Pure.
 *
 * The Service assigns the requests, so a fault that all pods share hits both sides alike, however it varies. A G-test
 * rules out chance. It assumes independent requests, which a burst is not, so the difference must also show in each
 * third of the time.
 */

import type {
  ComparedRequests,
  ComparedStep,
  Outcomes,
  TrialVerdict,
} from '../../../../base/domain/actions/trial.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { evidenceOfChange } from '../../../../theory/inference/shift.ts';

/** In nats. Over all checks of one trial, chance reaches `proof` about once in a thousand trials. */
const EVIDENCE = { hint: 3.5, proof: 7 } as const;
/** Fewer requests show nothing. */
const LEAST = 5;
/** How much of the time before the trial is compared. */
export const BEFORE_MS = 60_000;
/** Without other pods to compare with, a recovery that begins later than this may have any cause. */
export const PROMPT_MS = 45_000;

export interface RequestComparison extends ComparedRequests {
  /** When the remedy was applied, and since when the trial pod is Ready with it. */
  readonly actedMs: UnixMs;
  readonly sinceMs: UnixMs;
  readonly minMs: number;
  /** For this long, doing no better is not held against it. */
  readonly warmUpMs: number;
  /** The Ready pods without the remedy. */
  readonly otherPods: number;
}

export interface RequestResult {
  /** `NoTraffic` and `Unclear` may change with more requests. */
  readonly verdict: TrialVerdict;
  /** With `Mixed`, `trial` has the requests of all pods together, and `control` the same before the trial. */
  readonly basis: 'Others' | 'Before' | 'Mixed';
  readonly trial: Outcomes;
  readonly control: Outcomes;
}

type Steps = readonly ComparedStep[];
type Side = 'trial' | 'others' | 'unassigned';

export const sumOf = (steps: Steps, ...sides: readonly Side[]): Outcomes =>
  steps
    .flatMap((step) => sides.map((side) => step[side]))
    .reduce((a, b) => ({ total: a.total + b.total, bad: a.bad + b.bad }), { total: 0, bad: 0 });

export const allOf = (steps: Steps): Outcomes => sumOf(steps, 'trial', 'others', 'unassigned');

/** NaN without requests, so that no comparison holds. */
const share = ({ total, bad }: Outcomes): number => bad / total;

/** Whether the first share is below `factor` times the second, by more than chance. */
const isBelow = (low: Outcomes, high: Outcomes, factor: number, nats: number): boolean =>
  share(low) < factor * share(high) &&
  evidenceOfChange({ count: low.total, odd: low.bad }, { count: high.total, odd: high.bad }) >=
    nats;

const third = (steps: Steps, at: number): Steps =>
  steps.slice(Math.floor((at * steps.length) / 3), Math.floor(((at + 1) * steps.length) / 3));

const inEachThird = (steps: Steps, holds: (part: Steps) => boolean): boolean =>
  [0, 1, 2].every((at) => holds(third(steps, at)));

const lengthMs = (steps: Steps): number => (steps.at(-1)?.toMs ?? 0) - (steps[0]?.fromMs ?? 0);

/** A report may include time before the trial, and the last third must be free of that. */
const isLongEnough = (steps: Steps, { minMs, resolutionMs }: RequestComparison): boolean =>
  lengthMs(steps) >= Math.max(minMs, 2 * resolutionMs);

interface Design {
  readonly basis: RequestResult['basis'];
  readonly trial: (steps: Steps) => Outcomes;
  readonly control: (steps: Steps) => Outcomes;
  /** The part of the control's failures that is left if the remedy works. */
  readonly left: number;
  /** The requests that show whether the fault goes on without the remedy. */
  readonly untreated: (steps: Steps) => Outcomes;
}

/** Chooses the best control that the telemetry has. */
const designOf = (before: Steps, during: Steps, otherPods: number): Design => {
  const trial = (steps: Steps) => sumOf(steps, 'trial');
  const [own, others, unassigned] = [
    trial(during),
    sumOf(during, 'others'),
    sumOf(during, 'unassigned'),
  ];
  const withBefore = {
    basis: 'Before',
    trial: allOf,
    control: () => allOf(before),
    left: 0,
    untreated: () =>
      allOf(
        third(
          before.filter((step) => allOf([step]).total > 0),
          2,
        ),
      ),
  } as const;
  if (otherPods === 0) return withBefore;
  // Pods that hang report nothing, so the calls that got no response are theirs.
  const areOthersSilent = others.total < own.total / 10;
  if (!areOthersSilent && unassigned.total > others.bad)
    return { ...withBefore, basis: 'Mixed', left: otherPods / (otherPods + 1), untreated: allOf };
  const control = (steps: Steps) =>
    areOthersSilent ? sumOf(steps, 'others', 'unassigned') : sumOf(steps, 'others');
  // Clients that reconnect after a failure all end up at the pod that works.
  const areAbandoned = others.total - others.bad < 1 && control(third(during, 2)).total === 0;
  return areAbandoned && own.total > 4 * control(during).total
    ? { ...withBefore, trial }
    : { basis: 'Others', trial, control, left: 0, untreated: control };
};

/** In the sum of all pods, a fault that fades passes through the share that a cure would leave, but does not stay there. */
const isLevel = (steps: Steps, expected: number): boolean =>
  lengthMs(steps) >= BEFORE_MS &&
  share(allOf(third(steps, 2))) >= 0.75 * expected &&
  !isBelow(allOf(third(steps, 2)), allOf(third(steps, 0)), 0.9, 1);

const isBetter = (steps: Steps, { trial, control, left, untreated }: Design): boolean => {
  const halfway = (1 + left) / 2;
  const lasting = share(control(steps)) / 5;
  return (
    trial(steps).total >= LEAST &&
    (left === 0 || isLevel(steps, left * share(control(steps)))) &&
    isBelow(trial(steps), control(steps), left === 0 ? 1 / 4 : halfway, EVIDENCE.proof) &&
    inEachThird(
      steps,
      (part) =>
        share(trial(part)) < halfway * share(control(part)) && share(untreated(part)) > lasting,
    )
  );
};

const verdictOn = (
  input: RequestComparison,
  before: Steps,
  during: Steps,
  design: Design,
): TrialVerdict => {
  const [trial, control] = [design.trial(during), design.control(during)];
  if (trial.total < LEAST) return 'NoTraffic';
  const fails = trial.bad >= LEAST && (during.at(-1)?.toMs ?? 0) - input.sinceMs >= input.warmUpMs;
  // A pod that does harm is not given its full time.
  if (fails && design.basis === 'Others' && isBelow(control, trial, 2 / 3, EVIDENCE.hint))
    return 'NotBetter';
  if (!isLongEnough(during, input) || (design.left > 0 && lengthMs(during) < BEFORE_MS))
    return 'Unclear';
  const warm = during.slice(Math.floor(during.length / 2));
  const early = design.trial(during.filter(({ toMs }) => toMs <= input.sinceMs + PROMPT_MS));
  const isLate = design.basis === 'Before' && !(share(early) < (3 / 4) * share(control));
  if (
    !isLate &&
    [during, warm].some((steps) => isLongEnough(steps, input) && isBetter(steps, design))
  )
    return 'Better';
  if (isBelow(design.untreated(warm), allOf(before), 1 / 10, EVIDENCE.proof))
    return 'OthersRecovered';
  const late = design.trial(warm);
  const ifCured = {
    total: late.total,
    bad: late.total * design.left * share(design.control(warm)),
  };
  const failsToo = share(late) >= ((1 + design.left) / 2) * share(design.control(warm));
  return fails && failsToo && isBelow(ifCured, late, 1, EVIDENCE.hint) ? 'NotBetter' : 'Unclear';
};

export const compareRequests = (input: RequestComparison): RequestResult => {
  const { steps, actedMs, sinceMs, otherPods } = input;
  // An evicted pod serves nothing until its replacement does.
  const endMs = otherPods === 0 ? actedMs : sinceMs;
  const before = steps.filter(({ fromMs, toMs }) => toMs <= endMs && fromMs >= endMs - BEFORE_MS);
  const during = steps.filter(({ fromMs }) => fromMs >= sinceMs);
  const design = designOf(before, during, otherPods);
  return {
    verdict: verdictOn(input, before, during, design),
    basis: design.basis,
    trial: design.trial(during),
    control: design.control(during),
  };
};
