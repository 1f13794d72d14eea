// SPDX-License-Identifier: Apache-2.0
/**
 * A call that fails in the lookup of its host never reached the callee. If no server answered, or several names fail
 * together, such calls are evidence against DNS, which becomes a callee of their callers. Each namespace has its own, so
 * that no tenant's calls count for another.
 */

import type { Party } from '../../base/domain/diagnosis/fault.ts';
import { type Finding, isEstablished, isTogether, natureOf } from './finding.ts';

interface Observed {
  readonly findings: readonly Finding[];
  readonly calls: ReadonlyMap<Party, ReadonlySet<Party>>;
}

const callerOf = ({ call, at }: Finding): Party => call?.caller ?? at;

/** Calls to an unknown callee have only the host in their error. */
const isOtherName = (one: Finding, other: Finding): boolean => {
  const [a, b] = [one.lookup?.host, other.lookup?.host];
  if (a !== undefined && b !== undefined) return a !== b;
  return one.call !== undefined && other.call !== undefined && one.at !== other.at;
};

/** A second name need not be established: many calls reuse their connections, and look nothing up. */
const ofDns = (lookups: readonly Finding[]): readonly Finding[] => {
  const proof = lookups
    .filter(isEstablished)
    .find(
      (one) =>
        one.lookup?.hasResolverFailed ||
        lookups.some((other) => isTogether(one, other) && isOtherName(one, other)),
    );
  return lookups.filter(
    (each) => proof !== undefined && (each.lookup?.hasResolverFailed || isTogether(each, proof)),
  );
};

/** Moves failed lookups to DNS, and drops the delays of those calls, which are the resolver's timeouts. */
export const withNameResolution = <Situation extends Observed>(situation: Situation): Situation => {
  const { findings } = situation;
  // The name of a headless Service disappears with its last Ready pod.
  const down = new Set(findings.filter((each) => natureOf(each) === 'state').map(({ at }) => at));
  const lookups = findings.filter(({ lookup, call }) => lookup && !(call && down.has(call.callee)));
  if (lookups.length === 0) return situation;
  const calls = new Map(situation.calls);
  const moved = new Map<Finding, Finding>();
  for (const [namespace, own] of Map.groupBy(lookups, (each) => each.namespace)) {
    if (namespace === undefined) continue;
    const dns: Party = { name: 'DNS', workload: null, namespace };
    for (const each of ofDns(own)) {
      const caller = callerOf(each);
      calls.set(caller, new Set([...(calls.get(caller) ?? []), dns]));
      moved.set(each, { ...each, at: dns, family: 'lookup', call: { caller, callee: dns } });
    }
  }
  const byCaller = Map.groupBy(lookups, callerOf);
  const attributed = (finding: Finding): Finding | [] => {
    const { call, family } = finding;
    const lookup =
      call &&
      byCaller
        .get(call.caller)
        ?.find((each) => each.call?.callee === call.callee && isTogether(each, finding));
    if (lookup && (natureOf(finding) === 'delay' || family === 'waiting')) return [];
    const toDns = lookup && family === 'failedCalls' ? moved.get(lookup)?.call : undefined;
    return toDns ? { ...finding, call: toDns } : (moved.get(finding) ?? finding);
  };
  return { ...situation, calls, findings: findings.flatMap(attributed) };
};
