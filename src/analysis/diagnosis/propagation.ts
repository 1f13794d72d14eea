// SPDX-License-Identifier: Apache-2.0
/** Determines along which calls a fault propagates from a callee to its callers. */

import type { Party } from '../../base/domain/diagnosis/fault.ts';
import { type Finding, isEstablished, isSymptom, natureOf, only } from './finding.ts';
import type { Situation } from './situation.ts';

/** The certainty of a link that traces neither confirm nor rule out. */
export const UNKNOWN = 0.5;

/** For each callee, its callers and the certainty that a fault propagates to them: 1 is observed, 0 is ruled out. */
export type Links = ReadonlyMap<Party, ReadonlyMap<Party, number>>;

/** How a fault reaches a service from its cause. */
export interface PropagationPath {
  /** The certainty of the weakest link. */
  readonly certainty: number;
  /** The next service towards the cause. */
  readonly through: Party;
}

/**
 * Traces that show a caller's symptom also show which calls cause it. The exception is a wrong response that is not
 * marked as a failure, which only changes what the caller does and logs.
 */
const isAccountedFor = (own: readonly Finding[]): boolean => {
  if (own.some(({ hasOpenCall }) => hasOpenCall)) return false;
  const traced = own.filter((each) => isEstablished(each) && !each.isCounted && !each.isFiring);
  if (traced.some(({ family, perSecond }) => family === 'failing' && perSecond !== undefined))
    return true;
  const mayFail = own.some(
    (each) => each.family === 'failing' || ['form', 'logs'].includes(natureOf(each)),
  );
  return !mayFail && traced.some(isSymptom);
};

/** The callees that are observed to propagate a fault. An error code counts only if attribution cleared the caller. */
const propagatingCallees = (
  ofCalls: readonly Finding[] = [],
  own: readonly Finding[] = [],
): ReadonlySet<Party> =>
  new Set([
    ...ofCalls.flatMap(({ family, call }) => (family === 'form' ? [] : (call?.callee ?? []))),
    ...own.flatMap(({ family, rejectedBy }) => (family === 'failing' ? (rejectedBy ?? []) : [])),
  ]);

/** The situation's findings must already be attributed. */
export const linksOf = ({ calls, findings }: Situation): Links => {
  const at = Map.groupBy(findings, (each) => each.at);
  const ofCaller = Map.groupBy(findings, ({ call }) => call?.caller);
  const links = new Map<Party, Map<Party, number>>();
  for (const [caller, callees] of calls) {
    const otherwise = isAccountedFor(at.get(caller) ?? []) ? 0 : UNKNOWN;
    const seen = propagatingCallees(ofCaller.get(caller), at.get(caller));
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

/** The transitive callers that a fault can reach, each by its most certain path. Callers follow their callees. */
export const pathsFrom = (cause: Party, links: Links): ReadonlyMap<Party, PropagationPath> => {
  const paths = new Map<Party, PropagationPath>([[cause, { certainty: 1, through: cause }]]);
  for (const certainty of [1, UNKNOWN]) {
    for (const through of paths.keys()) {
      for (const [caller, link] of links.get(through) ?? [])
        if (link >= certainty && !paths.has(caller)) paths.set(caller, { certainty, through });
    }
  }
  paths.delete(cause);
  return paths;
};
