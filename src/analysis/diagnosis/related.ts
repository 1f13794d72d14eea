// SPDX-License-Identifier: Apache-2.0
/** Divides a situation, so that a fault in one namespace cannot change the diagnosis of an unrelated one. */

import type { Party } from '../../base/domain/diagnosis/fault.ts';
import type { Situation } from './situation.ts';

/** Returns one situation for each group of namespaces that calls connect. What is in no namespace counts as one. */
export const relatedSituations = (situation: Situation): readonly Situation[] => {
  const { findings, rises = [], calls } = situation;
  // A namespace, or a service outside the cluster, points to another of its group. The last one stands for the group.
  const joined = new Map<unknown, unknown>();
  const rootOf = (member: unknown): unknown => {
    if (!joined.has(member)) return member;
    const root = rootOf(joined.get(member));
    joined.set(member, root);
    return root;
  };
  const groupOf = (party: Party): unknown =>
    rootOf(party.workload?.namespace ?? party.namespace ?? party);
  const join = (one: unknown, other: unknown): void => {
    if (one !== other) joined.set(one, other);
  };
  for (const [caller, callees] of calls)
    for (const callee of callees) join(groupOf(callee), groupOf(caller));
  for (const { at, call, namespace = '' } of [...findings, ...rises]) {
    if (call !== undefined) join(groupOf(call.caller), groupOf(call.callee));
    if (at.workload === null || namespace !== '') join(groupOf(at), rootOf(namespace));
  }
  const findingsOf = Map.groupBy(findings, ({ at }) => groupOf(at));
  const risesOf = Map.groupBy(rises, ({ at }) => groupOf(at));
  const groups = [...new Set([...findingsOf.keys(), ...risesOf.keys()])];
  if (groups.length <= 1) return [situation];
  const callsOf = Map.groupBy(calls, ([caller]) => groupOf(caller));
  return groups.map((group) => ({
    ...situation,
    findings: findingsOf.get(group) ?? [],
    rises: risesOf.get(group) ?? [],
    calls: new Map(callsOf.get(group)),
  }));
};
