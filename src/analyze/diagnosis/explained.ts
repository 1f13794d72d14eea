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
  natureOf,
  only,
  strengthOf,
  strongest,
  TELLING_PART,
  TIMEOUT_MS,
  totalImpact,
} from './finding.ts';
import { isAfter, type Surroundings, type Troubled } from './troubled.ts';

/** What a party has lived with for so long is not why something begins now. */
const LIVED_WITH_MS = 900_000;

const isRecent = (cause: Finding, effect: Finding): boolean =>
  effect.onsetMs - cause.onsetMs < LIVED_WITH_MS;

const callsWith = (
  { findings }: Troubled,
  family: Finding['family'],
  own: readonly Finding[],
): readonly Finding[] => {
  const ofItself = new Set(own.map(({ call }) => call?.callee));
  return findings.filter(
    (each) => each.family === family && each.call && !ofItself.has(each.call.callee),
  );
};

/** The failed calls of a party, except those that are its own doing. */
const failedCallsOf = (self: Troubled): readonly Finding[] =>
  callsWith(self, 'failedCalls', only(self.findings, 'failure'));

const delaysOf = ({ findings }: Troubled): readonly Finding[] =>
  only(findings, 'delay').filter(({ excessMs }) => excessMs !== undefined);

/** From 0 to 1: how well something accounts for a request that was given up. A delay must be long for that. */
const fitsTimeout = ({ excessMs = TIMEOUT_MS }: Finding): number =>
  Math.min(1, excessMs / TIMEOUT_MS) ** 2;

/** A part of a whole, which may be nothing. */
const shareOf = (part: number, whole: number): number => (part >= whole ? 1 : part / whole);

const surest = (findings: readonly Finding[], share: (finding: Finding) => number): number =>
  Math.max(0, ...findings.map((each) => certaintyOf(each) * Math.min(1, share(each))));

/** Failures outrank delays: failed calls explain anything but far more failures of its own. */
const byFailedCalls = (finding: Finding, self: Troubled): number => {
  const failed = failedCallsOf(self).filter((each) => isRecent(each, finding));
  if (natureOf(finding) !== 'failure' || finding.perSecond === undefined)
    return surest(failed, () => 1);
  return surest(failed, () =>
    shareOf(totalImpact(failed), TELLING_PART * totalImpact(only(self.findings, 'failure'))),
  );
};

/** Waiting for a callee explains a delay of about its size, and anything else if it is as long as a timeout. */
const byWaiting = (finding: Finding, self: Troubled): number => {
  const waiting = callsWith(self, 'waiting', only(self.findings, 'delay'));
  if (finding.excessMs === undefined) return surest(waiting, fitsTimeout);
  const share = shareOf(totalImpact(waiting), totalImpact(waiting) + totalImpact(delaysOf(self)));
  return surest(waiting, () => 2 * share);
};

const DOWN: readonly Family[] = ['unavailable', 'crash', 'unready'];
const HARMFUL: readonly Family[] = [...DOWN, 'failing', 'slow', 'query', 'refused', 'silence'];

/**
 * Traces separate a party's own failures and delays from those that it inherits, except for calls that have no span.
 * So only a callee that has just gone down explains them. Nothing separates them in a release that does worse, a failing
 * probe or a crash: any callee in trouble explains those, unless traces rule that out.
 */
const byCallees = (finding: Finding, self: Surroundings): number => {
  if (finding.family === 'throttled') return 0;
  const isTraced = finding.perSecond !== undefined && !finding.isCounted;
  const causes = self.below
    .filter(({ ways }) => ways.has(self.party))
    .flatMap(({ findings }) => findings)
    .filter((each) =>
      isTraced
        ? DOWN.includes(each.family) && isAfter(finding, each) && isAfter(each, finding)
        : HARMFUL.includes(each.family) && isAfter(finding, each) && isRecent(each, finding),
    );
  return Math.max(0, ...causes.map((each) => strengthOf(each) * fitsTimeout(each)));
};

/** A wrong answer that nobody marks as a failure shows only in the steps and log lines of both ends. */
const byWrongAnswers = (finding: Finding, self: Surroundings): number => {
  if (natureOf(finding) !== 'form' && natureOf(finding) !== 'logs') return 0;
  const shares = self.below
    .filter((each) => isAfter(finding, each))
    .map(
      ({ ways, findings }) =>
        (ways.get(self.party)?.certainty ?? 0) *
        strongest(only(findings, 'form', 'logs', 'failure')),
    );
  return Math.max(0, ...shares);
};

/** From 1 down to 0 at a hundredth: the party's delay or failures, against the most that callers or rivals have. */
const significance = (finding: Finding, self: Surroundings): number => {
  const isDelay = finding.excessMs !== undefined;
  if (finding.perSecond === undefined || natureOf(finding) !== (isDelay ? 'delay' : 'failure'))
    return 1;
  const own = (each: Troubled): number =>
    totalImpact(isDelay ? delaysOf(each) : only(each.findings, 'failure'));
  const suffered = [self, ...self.above].map(({ findings }) =>
    totalImpact(
      findings.filter(
        ({ family, isCounted }) => family === (isDelay ? 'slow' : 'failing') && !isCounted,
      ),
    ),
  );
  const share = shareOf(own(self), Math.max(...suffered, ...self.rivals.map(own)));
  return Math.max(0, 1 + Math.log10(share) / 2);
};

/** The parts of the explanation by name, so that the benchmark can leave one out. Each gives the share that is left. */
export const DISCOUNTS: Readonly<Record<string, Discount>> = {
  failedCalls: (finding, self) => 1 - byFailedCalls(finding, self),
  waiting: (finding, self) => 1 - byWaiting(finding, self),
  callees: (finding, self) => 1 - byCallees(finding, self),
  wrongAnswers: (finding, self) => 1 - byWrongAnswers(finding, self),
  significance,
};

/** Gives the share of a finding that is left, from 0 to 1. */
export type Discount = (finding: Finding, self: Surroundings) => number;

/** From 0 to 1: the strength of a finding as evidence that the fault is in the party itself. */
export const unexplained = (
  finding: Finding,
  self: Surroundings,
  discounts: readonly Discount[],
): number =>
  FAMILIES[finding.family].scope === 'nobody'
    ? strengthOf(finding)
    : discounts.reduce((left, discount) => left * discount(finding, self), strengthOf(finding));
