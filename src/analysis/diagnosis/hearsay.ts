// SPDX-License-Identifier: Apache-2.0
/**
 * A caller can say anything about its calls. So what it holds against a workload of another namespace is never evidence
 * against that workload: it goes to a stand-in, which only the caller's own Incident names.
 */

import type { Party } from '../../base/domain/diagnosis/fault.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { type Finding, isEstablished, isTogether, natureOf } from './finding.ts';

interface Observed {
  readonly findings: readonly Finding[];
  readonly calls: ReadonlyMap<Party, ReadonlySet<Party>>;
  readonly aliveMs: ReadonlyMap<Party, UnixMs>;
}

/** Drops hearsay where the callee has evidence of its own, and otherwise moves it to a stand-in, with the whole call. */
export const withoutHearsay = <Situation extends Observed>(situation: Situation): Situation => {
  const { hearsay = [], others = [] } = Object.groupBy(situation.findings, ({ isHearsay }) =>
    isHearsay ? 'hearsay' : 'others',
  );
  if (hearsay.length === 0) return situation;
  const own = Map.groupBy(others.filter(isEstablished), ({ at }) => at);
  const unconfirmed = hearsay.filter(
    (said) =>
      !own.get(said.at)?.some((each) => natureOf(each) === 'state' || isTogether(each, said)),
  );
  const [calls, aliveMs] = [new Map(situation.calls), new Map(situation.aliveMs)];
  // The callers of one namespace share a stand-in, so that they confirm each other.
  const shared = new Map<string, Party>();
  const standIns = new Map<Party, Map<Party, Party>>();
  for (const { call, namespace = '' } of unconfirmed) {
    if (!call?.callee.workload) continue;
    const { caller, callee } = call;
    const { name, workload: standsFor } = call.callee;
    const standIn = shared.getOrInsert(`${namespace} ${standsFor.uid}`, {
      name,
      workload: null,
      namespace,
      standsFor,
    });
    standIns.getOrInsert(caller, new Map()).set(callee, standIn);
    const callees = [...(calls.get(caller) ?? [])].filter((each) => each !== callee);
    calls.set(caller, new Set([...callees, standIn]));
    aliveMs.set(standIn, aliveMs.get(callee) ?? 0);
  }
  const moved = (finding: Finding): Finding => {
    const { at, call } = finding;
    const callee = call && standIns.get(call.caller)?.get(call.callee);
    if (!call || !callee) return finding;
    return { ...finding, at: at === call.callee ? callee : at, call: { ...call, callee } };
  };
  return { ...situation, calls, aliveMs, findings: [...others, ...unconfirmed].map(moved) };
};
