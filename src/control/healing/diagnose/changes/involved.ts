// SPDX-License-Identifier: Apache-2.0
/** Finds the workloads whose changes may matter for an Incident. Only its own namespace is considered. No I/O. */
import type { Incident } from '../../../../api/incident.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { isHealable, isOnlyWatched } from '../../../../base/domain/cluster/workload-kinds.ts';
import type { Role } from '../../../../base/domain/diagnosis/changes/facts.ts';
import { BEFORE_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import type { WeighedChange } from '../../../../base/domain/diagnosis/changes/verdict.ts';
import type { Disturbance, Victim } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { Party } from '../../../../base/domain/diagnosis/fault.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { callersIn } from './fault.ts';

const MAX_WORKLOADS = 48;
const ROLES: readonly Role[] = ['cause', 'caller', 'callee', 'affected', 'other'];

export type Involved = Pick<
  WeighedChange,
  'workload' | 'role' | 'isUnrelated' | 'isAddressed' | 'isLinked'
>;

/** Returns whether the cause may call a workload that no trace shows. */
export const hasBackend = (involved: readonly Involved[]): boolean =>
  involved.some(({ role, isLinked, isAddressed }) => role === 'other' && (isLinked || isAddressed));

type Uid = string | undefined;
type CalleesOf = (workloadUid: string) => readonly Party[];

const uidOf = ({ party }: Victim): Uid => party.workload?.uid;

/** Those that only other workloads are seen to call. An affected workload that is in no trace may call any. */
const unrelatedTo = (
  affected: readonly Uid[],
  all: readonly WorkloadRef[],
  calleesOf: CalleesOf,
): ReadonlySet<Uid> => {
  const calledBy = (uid: Uid): readonly Uid[] =>
    calleesOf(uid ?? '').map(({ workload }) => workload?.uid);
  const called = new Set(all.flatMap(({ uid }) => calledBy(uid)));
  if (affected.some((uid) => uid === undefined || (!called.has(uid) && calledBy(uid).length === 0)))
    return new Set();
  const reached = new Set([undefined, ...affected]);
  for (const uid of reached) for (const callee of calledBy(uid)) reached.add(callee);
  return new Set([...called].filter((uid) => !reached.has(uid)));
};

/** The nearest to the cause come first. */
export const involvedIn = (
  { metadata: { namespace }, spec }: Incident,
  { disturbance, onsetMs }: { readonly disturbance: Disturbance | null; readonly onsetMs: UnixMs },
  state: Pick<ClusterState, 'allWorkloads' | 'changes'>,
  calleesOf: CalleesOf,
): readonly Involved[] => {
  const subject = spec.subject.workload.uid;
  const cause = disturbance?.suspects[0].party;
  const root = cause === undefined ? subject : cause.workload?.uid;
  const callers = callersIn(disturbance).map(uidOf);
  // Failed lookups and unknown hosts stand for something that the callers call.
  const callees = (root === undefined ? [...callers, subject] : [root]).flatMap((uid) =>
    calleesOf(uid ?? ''),
  );
  const uids: Readonly<Record<Role, readonly (string | undefined)[]>> = {
    cause: [root],
    caller: callers.length === 0 ? [subject] : callers,
    callee: callees.map(({ workload }) => workload?.uid),
    affected: [subject, ...(disturbance?.victims ?? []).map(uidOf)],
    other: [],
  };
  const changes = state.changes.in(namespace, onsetMs - BEFORE_MS.connections);
  const deleted = changes
    .filter(({ kind, operation }) => kind === 'Template' && operation === 'Deleted')
    .flatMap(({ object }) => (isHealable(object.kind) ? object : []));
  const present = state
    .allWorkloads(namespace)
    .flatMap(({ ref }) => (!isOnlyWatched(ref) || ref.uid === subject ? ref : []));
  const gone = deleted.filter(({ name }) => !present.some((each) => each.name === name));
  const roleOf = ({ name, uid = '' }: Involved['workload']): Role => {
    const isReplacedCause = name === cause?.name && deleted.some((each) => each.name === name);
    return isReplacedCause ? 'cause' : (ROLES.find((role) => uids[role].includes(uid)) ?? 'other');
  };
  // In a large namespace, the name of a changed object is the hint at its workload.
  const changed = new Set(
    changes.flatMap(({ object: { name } }) => [name, name.replace(/-[^-]*$/, '')]),
  );
  const rankOf = ({ role, workload }: Involved): number =>
    2 * ROLES.indexOf(role) - Number(changed.has(workload.name));
  const unrelated = unrelatedTo([root, ...uids.affected], present, calleesOf);
  return [...present, ...gone]
    .map((workload: Involved['workload']) => ({
      workload,
      role: roleOf(workload),
      isUnrelated: unrelated.has(workload.uid),
    }))
    .map((each) => [rankOf(each), each] as const)
    .sort(([a], [b]) => a - b)
    .slice(0, MAX_WORKLOADS)
    .map(([, each]) => each);
};
