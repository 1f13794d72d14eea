// SPDX-License-Identifier: Apache-2.0
/**
 * Decides which service a finding is evidence against: a call has two ends, and what happens inside a service may be
 * only a reaction. Each rule maps findings to findings, so that the benchmark can leave it out.
 */

import type { Party } from '../../base/domain/diagnosis/fault.ts';
import {
  type Family,
  type Finding,
  isEstablished,
  isTogether,
  longestDelayMs,
  natureOf,
  SIGNIFICANT_PART,
} from './finding.ts';
import { GOOD_START, isBehind } from './pod-contrast.ts';
import type { Situation } from './situation.ts';

export type Rule = (findings: readonly Finding[], situation: Situation) => readonly Finding[];

type CallFinding = Finding & Required<Pick<Finding, 'call'>>;

const blamesCallee = (finding: Finding): finding is CallFinding =>
  finding.call?.callee === finding.at && finding.family !== 'lastCall';

const byService = (findings: readonly Finding[]) =>
  Map.groupBy(findings.filter(isEstablished), ({ at }) => at);

const has = (findings: readonly Finding[] | undefined, ...families: readonly Family[]): boolean =>
  findings?.some(({ family }) => families.includes(family)) ?? false;

/** The transit time is reported with the callee's pods. */
const atCaller = (finding: CallFinding): Finding => ({
  ...finding,
  at: finding.call.caller,
  ...(finding.family === 'network' && { podUids: [] }),
});

/** Tests the findings that one caller reports about one callee, and moves them to the caller if the test passes. */
const toCaller =
  (
    isCallers: (
      ofCall: readonly CallFinding[],
      call: CallFinding['call'],
      context: RuleContext,
    ) => boolean,
  ): Rule =>
  (findings, situation) => {
    const ofCalls = Map.groupBy(findings.filter(blamesCallee), ({ call }) => call.caller);
    const context = { ...situation, at: byService(findings), ofCalls };
    const moved = new Set<Finding>();
    for (const [caller, all] of ofCalls) {
      for (const [callee, ofCall] of Map.groupBy(all, ({ at }) => at)) {
        // A finding stays with the callee if its pods confirm it, or another caller sees it too.
        const isConfirmed = context.at
          .get(callee)
          ?.some(
            (each) =>
              natureOf(each) === 'state' || (blamesCallee(each) && each.call.caller !== caller),
          );
        if (!isConfirmed && isCallers(ofCall, { caller, callee }, context))
          for (const each of ofCall) moved.add(each);
      }
    }
    return findings.map((each) => (moved.has(each) && blamesCallee(each) ? atCaller(each) : each));
  };

interface RuleContext extends Situation {
  /** The established findings of each service. */
  readonly at: ReadonlyMap<Party, readonly Finding[]>;
  /** What each caller reports about its callees. */
  readonly ofCalls: ReadonlyMap<Party, readonly CallFinding[]>;
}

/** A caller that is starved of CPU or partitioned sees the same on most of its calls, and in its own work. */
const commonEnd = toCaller((ofCall, { caller }, { at, ofCalls, calls, findings }) => {
  const delayMs = longestDelayMs(ofCall);
  const isFailing = ofCall.some((each) => natureOf(each) === 'failure');
  const isAlike = (each: Finding): boolean =>
    isFailing ? natureOf(each) === 'failure' : (each.excessMs ?? 0) >= SIGNIFICANT_PART * delayMs;
  const alike = new Set(
    ofCalls
      .get(caller)
      ?.filter((each) => isEstablished(each) && isAlike(each))
      .map((each) => each.at),
  );
  if (alike.size > Math.max(1, (calls.get(caller)?.size ?? 0) / 2)) return true;
  // Metrics arrive too rarely to be established as early as traces.
  const isBusy = has(
    findings.filter((each) => each.at === caller),
    'throttled',
    'cpu',
  );
  return !isFailing && isBusy && has(at.get(caller)?.filter(isAlike), 'selfTime');
});

/**
 * A call that has failed, or a statement that has been slow, ever since the caller changed is the caller's fault: a
 * wrong address, credential or query. Otherwise the callee is likelier, so half the usual evidence clears a release.
 */
const changedCaller = toCaller((ofCall, { caller, callee }, { changes }) => {
  const plausible = ofCall.filter(
    (each) => each.family === 'query' || natureOf(each) === 'failure',
  );
  return (
    plausible.length > 0 &&
    !isBehind(plausible, changes.get(callee)) &&
    isBehind(plausible.map(atCaller), changes.get(caller), { goodStart: GOOD_START / 2 })
  );
});

const FAILURES: readonly Family[] = ['failing', 'failedCalls', 'unreachable'];

/**
 * A callee that fails, or whose own calls do, may respond with any code, such as 404 for every database error. The
 * caller's failure is then not its own, unless a change may have made it send wrong requests.
 */
const rejectedCalls: Rule = (findings, { changes, calls }) => {
  const at = byService(findings);
  const failuresOf = (callee: Party): readonly Finding[] => [
    ...(at.get(callee) ?? []).filter(({ family }) => FAILURES.includes(family)),
    ...[...(calls.get(callee) ?? [])]
      .flatMap((each) => at.get(each) ?? [])
      .filter(({ family }) => family === 'unavailable'),
  ];
  return findings.map((each) => {
    const isInherited =
      each.rejectedBy !== undefined &&
      failuresOf(each.rejectedBy).some((other) => isTogether(other, each)) &&
      !isBehind([each], changes.get(each.at));
    return isInherited ? { ...each, family: 'failing' } : each;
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
 * Requests stop after a call if its response is wrong, or if the caller breaks at that point. The callee is to blame if
 * two callers stop there, or if its own steps or log lines have changed.
 */
const lastCalls: Rule = (findings) => {
  const at = byService(findings);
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
 * A service also logs errors when its calls fail, and more of them when it is busier. So a failing service's logs count
 * only once traces show a failure of its own; with sampling, logs arrive long before the traces.
 */
const logReactions: Rule = (findings, { calls }) => {
  const at = Map.groupBy(findings, (each) => each.at);
  return findings.map((each) => {
    const own = at.get(each.at);
    if (each.family !== 'logs' || has(own, 'ownErrors')) return each;
    const mayBeInherited = has(own, 'failing', 'regression') && (calls.get(each.at)?.size ?? 0) > 0;
    return mayBeInherited || has(own, 'failedCalls', 'surge')
      ? { ...each, family: 'failing' }
      : each;
  });
};

/** In the order in which they apply. */
export const RULES: Readonly<Record<string, Rule>> = {
  commonEnd,
  changedCaller,
  rejectedCalls,
  firingQueries,
  changedMix,
  lastCalls,
  logReactions,
};
