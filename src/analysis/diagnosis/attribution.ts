// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whose evidence a finding is. A call has two ends, and what is seen inside a service can be a mere reaction.
 * Each rule is a pure function from findings to findings, so that the benchmark can leave it out.
 */
import type { Party } from '../../base/domain/disturbance.ts';
import { GOOD_START, isBehind } from './blame.ts';
import {
  type Family,
  type Finding,
  isEstablished,
  longestDelayMs,
  natureOf,
  TELLING_PART,
} from './finding.ts';
import type { Situation } from './situation.ts';
import { isTogether } from './troubled.ts';

/** Rewrites the findings of a situation. */
export type Rule = (findings: readonly Finding[], situation: Situation) => readonly Finding[];

type OfCall = Finding & Required<Pick<Finding, 'call'>>;

const isOfCallee = (finding: Finding): finding is OfCall =>
  finding.call?.callee === finding.at && finding.family !== 'lastCall';

const byParty = (findings: readonly Finding[]) =>
  Map.groupBy(findings.filter(isEstablished), ({ at }) => at);

const has = (findings: readonly Finding[] | undefined, ...families: readonly Family[]): boolean =>
  findings?.some(({ family }) => families.includes(family)) ?? false;

/** The transit time is reported with the callee's pods. */
const atCaller = (finding: OfCall): Finding => ({
  ...finding,
  at: finding.call.caller,
  ...(finding.family === 'network' && { podUids: [] }),
});

/** Applies a test to all findings that one caller reports of one callee, and hands them to the caller if it passes. */
const toCaller =
  (
    isCallers: (ofCall: readonly OfCall[], call: OfCall['call'], context: Context) => boolean,
  ): Rule =>
  (findings, situation) => {
    const ofCalls = Map.groupBy(findings.filter(isOfCallee), ({ call }) => call.caller);
    const context = { ...situation, at: byParty(findings), ofCalls };
    const moved = new Set<Finding>();
    for (const [caller, all] of ofCalls) {
      for (const [callee, ofCall] of Map.groupBy(all, ({ at }) => at)) {
        // What its pods confirm, or another caller sees as well, is the callee's.
        const isConfirmed = context.at
          .get(callee)
          ?.some(
            (each) =>
              natureOf(each) === 'state' || (isOfCallee(each) && each.call.caller !== caller),
          );
        if (!isConfirmed && isCallers(ofCall, { caller, callee }, context))
          for (const each of ofCall) moved.add(each);
      }
    }
    return findings.map((each) => (moved.has(each) && isOfCallee(each) ? atCaller(each) : each));
  };

interface Context extends Situation {
  /** The established findings at each party. */
  readonly at: ReadonlyMap<Party, readonly Finding[]>;
  /** What each caller reports of its callees. */
  readonly ofCalls: ReadonlyMap<Party, readonly OfCall[]>;
}

/** A caller that is starved of CPU, or cut off, sees the same on most of its calls, and in its own work. */
const commonEnd = toCaller((ofCall, { caller }, { at, ofCalls, calls, findings }) => {
  const delayMs = longestDelayMs(ofCall);
  const isFailing = ofCall.some((each) => natureOf(each) === 'failure');
  const isAlike = (each: Finding): boolean =>
    isFailing ? natureOf(each) === 'failure' : (each.excessMs ?? 0) >= TELLING_PART * delayMs;
  const alike = new Set(
    ofCalls
      .get(caller)
      ?.filter((each) => isEstablished(each) && isAlike(each))
      .map((each) => each.at),
  );
  if (alike.size > Math.max(1, (calls.get(caller)?.size ?? 0) / 2)) return true;
  // Metrics come too seldom to be established as soon as traces.
  const isBusy = has(
    findings.filter((each) => each.at === caller),
    'throttled',
    'cpu',
  );
  return !isFailing && isBusy && has(at.get(caller)?.filter(isAlike), 'selfTime');
});

/**
 * A call that has failed, or a statement that has been slow, ever since the caller's change is the caller's doing: a
 * wrong address, credential or query. The callee is the likelier cause otherwise, so half the evidence clears a release.
 */
const changedCaller = toCaller((ofCall, { caller, callee }, { changes }) => {
  const plausible = ofCall.filter(
    (each) => each.family === 'query' || natureOf(each) === 'failure',
  );
  return (
    plausible.length > 0 &&
    !isBehind(plausible, changes.get(callee)) &&
    isBehind(plausible.map(atCaller), changes.get(caller), GOOD_START / 2)
  );
});

/**
 * A callee that fails may answer with any code, such as 404 for every error of its database. A caller that then fails
 * has no error of its own, unless its change may have made it ask for the wrong thing.
 */
const rejectedCalls: Rule = (findings, { changes }) => {
  const at = byParty(findings);
  return findings.map((each) => {
    const isLetDown =
      each.rejectedBy !== undefined &&
      at
        .get(each.rejectedBy)
        ?.some((other) => other.family === 'failing' && isTogether(other, each)) &&
      !isBehind([each], changes.get(each.at));
    return isLetDown ? { ...each, family: 'failing' } : each;
  });
};

/** The `slowQuery` trigger fires on the caller, but traces show at which end the statement is slow. */
const firingQueries: Rule = (findings) =>
  findings.flatMap((each): readonly Finding[] => {
    if (each.family !== 'query' || !each.isFiring) return [each];
    const traced = findings.find(
      ({ family, call }) => family === 'query' && call?.caller === each.at,
    );
    if (traced?.call === undefined || traced.at === each.at) return [each];
    const { at, call } = traced;
    return [
      { ...each, family: 'slow' },
      { ...each, at, call, podUids: [], isFiring: false },
    ];
  });

/** A step that some requests have always taken becomes more common when the callers send other requests. */
const USUAL_STEP = 0.05;

const changedMix: Rule = (findings) => {
  const calledOtherwise = new Set(
    findings
      .filter((each) => each.family === 'form' && isEstablished(each))
      .map(({ call }) => call?.callee),
  );
  return findings.filter(
    ({ at, family, usualShare = 0 }) =>
      usualShare < USUAL_STEP ||
      !(family === 'lastCall' || (family === 'form' && calledOtherwise.has(at))),
  );
};

/**
 * Requests stop after a call if its answer is wrong, or if the caller breaks at that point. It is the answer if two
 * callers stop there, or if the callee's own steps or log lines have changed.
 */
const lastCalls: Rule = (findings) => {
  const at = byParty(findings);
  return findings.map((each) => {
    const { family, call } = each;
    if (family !== 'lastCall' || call === undefined) return each;
    const isConfirmed = at
      .get(call.callee)
      ?.some((other) =>
        other.family === 'lastCall'
          ? other.call?.caller !== call.caller
          : ['form', 'logs', 'failure'].includes(natureOf(other)),
      );
    return isConfirmed ? each : { ...each, at: call.caller };
  });
};

/**
 * A service logs errors when its calls fail too, and more of its usual ones when it is busier. If it fails, its log
 * lines count only once traces show a failure of its own: with sampling they come long before the traces.
 */
const logReactions: Rule = (findings, { calls }) => {
  const at = Map.groupBy(findings, (each) => each.at);
  return findings.map((each) => {
    const own = at.get(each.at);
    if (each.family !== 'logs' || has(own, 'ownErrors')) return each;
    const mayBeLetDown = has(own, 'failing', 'regression') && (calls.get(each.at)?.size ?? 0) > 0;
    return mayBeLetDown || has(own, 'failedCalls', 'surge') ? { ...each, family: 'failing' } : each;
  });
};

/** All rules by name, in the order in which they apply. */
export const RULES: Readonly<Record<string, Rule>> = {
  commonEnd,
  changedCaller,
  rejectedCalls,
  firingQueries,
  changedMix,
  lastCalls,
  logReactions,
};
