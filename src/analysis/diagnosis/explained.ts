// SPDX-License-Identifier: Apache-2.0
/**
 * How much of a finding is left once the party's callees have explained what they can. A service whose calls fail or
 * hang queues requests, refuses some, logs errors and fails its probes, so all of that is weak evidence against it.
 */
import {
  certaintyOf,
  FAMILIES,
  type Family,
  type Finding,
  isCause,
  isEstablished,
  LIVED_WITH_MS,
  natureOf,
  only,
  strengthOf,
  strongest,
  TELLING_PART,
  TIMEOUT_MS,
  totalImpact,
} from './finding.ts';
import { isAfter, isTogether, type Surroundings, type Troubled } from './troubled.ts';

/** For one party, gives the share of each of its findings that something else explains, from 0 to 1. */
export type Discount = (self: Surroundings) => (finding: Finding) => number;

/** How much of a whole a part covers; all of it if the whole is nothing. */
const coveredPart = (part: number, whole: number): number => (part >= whole ? 1 : part / whole);

const most = <T>(all: readonly T[], measure: (each: T) => number): number =>
  all.reduce((found, each) => Math.max(found, measure(each)), 0);

const isRecent = (cause: Finding, effect: Finding): boolean =>
  effect.onsetMs - cause.onsetMs < LIVED_WITH_MS;

/** How well something accounts for a request that was given up. A delay must be long for that. */
const fitsTimeout = ({ excessMs = TIMEOUT_MS }: Finding): number =>
  Math.min(1, excessMs / TIMEOUT_MS) ** 2;

/** What a party reports of its calls, except for calls whose trouble is its own doing. */
const callsWith = (
  { findings }: Troubled,
  family: Family,
  own: readonly Finding[],
): readonly Finding[] => {
  const ofItself = new Set(own.map(({ call }) => call?.callee));
  return findings.filter(
    (each) => each.family === family && each.call && !ofItself.has(each.call.callee),
  );
};

const delaysOf = ({ findings }: Troubled): readonly Finding[] =>
  only(findings, 'delay').filter(({ excessMs }) => excessMs !== undefined);

/**
 * Failures outrank delays: failed calls explain anything but far more failures of its own. They explain those too if
 * most calls to a callee fail, because a circuit breaker then stops making them.
 */
const failedCalls: Discount = (self) => {
  const failures = only(self.findings, 'failure');
  const failed = callsWith(self, 'failedCalls', failures);
  const ofFailures = coveredPart(totalImpact(failed), TELLING_PART * totalImpact(failures));
  return (finding) =>
    most(
      failed.filter((each) => isRecent(each, finding)),
      // It takes less evidence to clear a party than to blame one.
      (each) =>
        Math.sqrt(certaintyOf(each)) *
        (failures.includes(finding) ? Math.max(ofFailures, each.share ?? 0) : 1),
    );
};

/** What a party reports of slow calls, and the share of its own delays that waits of this size explain. */
export const waitsOf = (self: Troubled) => {
  const waits = callsWith(self, 'waiting', only(self.findings, 'delay'));
  const lost = totalImpact(waits);
  return { waits, ofDelays: coveredPart(2 * lost, lost + totalImpact(delaysOf(self))) };
};

/**
 * Waiting for a callee explains a delay of about its size, and warnings or a worse release that began with it.
 * It explains anything else if it is as long as a timeout.
 */
const waiting: Discount = (self) => {
  const { waits, ofDelays } = waitsOf(self);
  return (finding) =>
    most(waits, (wait) => {
      if (finding.excessMs !== undefined) return certaintyOf(wait) * ofDelays;
      const isReaction =
        only([finding], 'logs', 'release').length > 0 &&
        isEstablished(wait) &&
        isTogether(wait, finding);
      return isReaction ? 1 : certaintyOf(wait) * fitsTimeout(wait);
    });
};

const DOWN: readonly Family[] = ['unavailable', 'crash', 'unready'];
const HARMFUL: readonly Family[] = [...DOWN, 'failing', 'slow', 'query', 'refused', 'silence'];

/**
 * Traces separate a party's own failures and delays from those that it inherits, except for calls that have no span.
 * So only a callee that has just gone down explains them. Nothing separates them in a release that does worse, a failing
 * probe or a crash: any callee in trouble explains those, unless traces rule that out.
 */
const callees: Discount = (self) => {
  const causes = self.below
    .filter(({ ways }) => ways.has(self.party))
    .flatMap(({ findings }) => findings.filter(({ family }) => HARMFUL.includes(family)));
  const down = causes.filter(({ family }) => DOWN.includes(family));
  return (finding) => {
    if (finding.family === 'throttled') return 0;
    if (finding.perSecond !== undefined && !finding.isCounted)
      return most(down, (each) => (isTogether(each, finding) ? strengthOf(each) : 0));
    return most(causes, (each) =>
      isAfter(finding, each) && isRecent(each, finding) ? strengthOf(each) * fitsTimeout(each) : 0,
    );
  };
};

/** A wrong answer that nobody marks as a failure shows only in the steps and log lines of both ends. */
const wrongAnswers: Discount = (self) => (finding) =>
  only([finding], 'form', 'logs').length === 0
    ? 0
    : most(
        self.below.filter((each) => isAfter(finding, each)),
        ({ ways, findings }) =>
          (ways.get(self.party)?.certainty ?? 0) *
          strongest(only(findings, 'form', 'logs', 'failure')),
      );

/** A delay that is a hundredth of the longest among callers and rivals is beside the point, and so are failures. */
const minor: Discount = (self) => {
  const shortfall = (own: (each: Troubled) => readonly Finding[], symptom: Family): number => {
    const suffered = most([self, ...self.above], ({ findings }) =>
      totalImpact(findings.filter(({ family, isCounted }) => family === symptom && !isCounted)),
    );
    const largest = Math.max(
      suffered,
      most(self.rivals, (each) => totalImpact(own(each))),
    );
    return Math.min(1, -Math.log10(coveredPart(totalImpact(own(self)), largest)) / 2);
  };
  return (finding) => {
    if (finding.perSecond === undefined) return 0;
    if (natureOf(finding) === 'failure')
      return shortfall(({ findings }) => only(findings, 'failure'), 'failing');
    return natureOf(finding) === 'delay' && finding.excessMs !== undefined
      ? shortfall(delaysOf, 'slow')
      : 0;
  };
};

/** All discounts by name, so that the benchmark can leave one out. */
export const DISCOUNTS: Readonly<Record<string, Discount>> = {
  failedCalls,
  waiting,
  callees,
  wrongAnswers,
  minor,
};

const SYMPTOM_OF: Partial<Record<ReturnType<typeof natureOf>, Family>> = {
  delay: 'slow',
  failure: 'failing',
};

/** Gives, from 0 to 1, the strength of each finding that no other party explains. Symptoms from traces have none. */
export const unexplained = (
  self: Surroundings,
  discounts: readonly Discount[],
): ReadonlyMap<Finding, number> => {
  const shares = discounts.map((discount) => discount(self));
  const firing = [
    self,
    ...self.above.filter(({ party }) => self.ways.get(party)?.certainty === 1),
  ].flatMap(({ findings }) => findings.filter(({ isFiring }) => isFiring));
  const left = (finding: Finding): number => {
    // A change is large enough if a trigger fires for it.
    const isFired = firing.some(
      (each) => each.family === SYMPTOM_OF[natureOf(finding)] && isTogether(each, finding),
    );
    const strength = isFired ? certaintyOf(finding) : strengthOf(finding);
    if (FAMILIES[finding.family].scope === 'nobody') return strength;
    return shares.reduce((rest, share) => rest * (1 - share(finding)), strength);
  };
  return new Map(
    self.findings
      .filter((each) => isCause(each) || each.isCounted)
      .map((each) => [each, left(each)]),
  );
};
