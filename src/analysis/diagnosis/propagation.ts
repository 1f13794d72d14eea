// SPDX-License-Identifier: Apache-2.0
/** Along which calls trouble passes from a callee to its callers. */
import type { Party } from '../../base/domain/disturbance.ts';
import { type Finding, isEstablished, isSymptom, natureOf, only } from './finding.ts';
import type { Situation } from './situation.ts';

/** For a call of which traces neither show nor rule out that it carries trouble. */
const UNKNOWN = 0.5;

/** For each callee its callers, each with how sure it is that trouble passes: 1 is seen, 0 is ruled out. */
export type Links = ReadonlyMap<Party, ReadonlyMap<Party, number>>;

/** How a party is reached from a cause. */
export interface Way {
  /** That of the weakest link. */
  readonly certainty: number;
  /** The next party towards the cause. */
  readonly through: Party;
}

/**
 * Traces that show a caller's symptom also show which calls bring it about. The exception is a wrong answer that is
 * not marked as a failure: it only changes what the caller does and logs.
 */
const isAccountedFor = (own: readonly Finding[]): boolean => {
  const traced = own.filter((each) => isEstablished(each) && !each.isCounted && !each.isFiring);
  if (traced.some(({ family, perSecond }) => family === 'failing' && perSecond !== undefined))
    return true;
  const mayFail = own.some(
    (each) => each.family === 'failing' || ['form', 'logs'].includes(natureOf(each)),
  );
  return !mayFail && traced.some(isSymptom);
};

/** The callees whose calls are seen to pass trouble on. An error code does only if the attribution has cleared the caller. */
const troubledCallees = (
  ofCalls: readonly Finding[] = [],
  own: readonly Finding[] = [],
): ReadonlySet<Party> =>
  new Set([
    ...ofCalls.flatMap(({ family, call }) => (family === 'form' ? [] : (call?.callee ?? []))),
    ...own.flatMap(({ family, rejectedBy }) => (family === 'failing' ? (rejectedBy ?? []) : [])),
  ]);

/** Gives the links of a situation whose findings are attributed. */
export const linksOf = ({ calls, findings }: Situation): Links => {
  const at = Map.groupBy(findings, (each) => each.at);
  const ofCaller = Map.groupBy(findings, ({ call }) => call?.caller);
  const links = new Map<Party, Map<Party, number>>();
  for (const [caller, callees] of calls) {
    const otherwise = isAccountedFor(at.get(caller) ?? []) ? 0 : UNKNOWN;
    const seen = troubledCallees(ofCaller.get(caller), at.get(caller));
    for (const callee of callees) {
      // The attempts to reach a callee that is down may have no spans.
      const unseen = only(at.get(callee) ?? [], 'state').length > 0 ? UNKNOWN : otherwise;
      links.set(
        callee,
        (links.get(callee) ?? new Map()).set(caller, seen.has(callee) ? 1 : unseen),
      );
    }
  }
  return links;
};

/** Gives the callers that a fault can reach, however far up, each by its surest way. A caller comes after its callee. */
export const waysFrom = (cause: Party, links: Links): ReadonlyMap<Party, Way> => {
  const ways = new Map<Party, Way>([[cause, { certainty: 1, through: cause }]]);
  for (const certainty of [1, UNKNOWN]) {
    for (const through of ways.keys()) {
      for (const [caller, link] of links.get(through) ?? [])
        if (link >= certainty && !ways.has(caller)) ways.set(caller, { certainty, through });
    }
  }
  ways.delete(cause);
  return ways;
};
