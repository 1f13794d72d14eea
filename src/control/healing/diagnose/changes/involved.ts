// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the workloads whose changes may matter for an Incident, and gives each a *role* in the fault: the cause, its
 * caller, its callee, another affected workload, or none of these. Only the Incident's own namespace is considered.
 */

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
/** The nearest to the cause first. A workload gets the first role that fits. */
const ROLES: readonly Role[] = ['cause', 'caller', 'callee', 'affected', 'other'];

export type Involved = Pick<
  WeighedChange,
  'workload' | 'role' | 'isUnrelated' | 'isAddressed' | 'isLinked' | 'sharesRelease'
>;

/** Returns whether the cause may call a workload that no trace shows. */
export const hasBackend = (involved: readonly Involved[]): boolean =>
  involved.some(({ role, isLinked, isAddressed }) => role === 'other' && (isLinked || isAddressed));

type Uid = string | undefined;
type CalleesOf = (workloadUid: string) => readonly Party[];

const uidOf = ({ party }: Victim): Uid => party.workload?.uid;

/**
 * Returns the workloads that traces show to be called, but never by an affected workload, directly or through others.
 */
const unrelatedTo = (
  affected: readonly Uid[],
  workloads: readonly WorkloadRef[],
  calleesOf: CalleesOf,
): ReadonlySet<Uid> => {
  const calledBy = (uid: Uid): readonly Uid[] =>
    calleesOf(uid ?? '').map(({ workload }) => workload?.uid);
  const called = new Set(workloads.flatMap(({ uid }) => calledBy(uid)));
  const isUntraced = (uid: Uid): boolean =>
    uid === undefined || (!called.has(uid) && calledBy(uid).length === 0);
  // An affected workload that is in no trace may call any other.
  if (affected.some(isUntraced)) return new Set();
  // `undefined` is the uid of every callee that is no workload. Counting it as reached keeps it out of the result. The
  // loop also visits the uids that it adds, so it follows the calls to any depth.
  const reached = new Set([undefined, ...affected]);
  for (const uid of reached) for (const callee of calledBy(uid)) reached.add(callee);
  return called.difference(reached);
};

const uidsByRole = (
  subjectUid: string,
  disturbance: Disturbance | null,
  calleesOf: CalleesOf,
): Readonly<Record<Role, readonly Uid[]>> => {
  // Without a ranking, the Incident's own workload is taken as the cause.
  const causeUid = disturbance === null ? subjectUid : disturbance.suspects[0].party.workload?.uid;
  const callerUids = callersIn(disturbance).map(uidOf);
  // A cause that is no workload, such as a failed lookup or an unknown host, calls nothing. The real cause may be
  // anything that its callers call, so their callees get the role instead.
  const causeIsNoWorkload = causeUid === undefined;
  const callingUids = causeIsNoWorkload ? [...callerUids, subjectUid] : [causeUid];
  return {
    cause: [causeUid],
    caller: callerUids.length === 0 ? [subjectUid] : callerUids,
    callee: callingUids.flatMap((uid) => calleesOf(uid ?? '')).map(({ workload }) => workload?.uid),
    affected: [subjectUid, ...(disturbance?.victims ?? []).map(uidOf)],
    other: [],
  };
};

/** Returns the workloads of the namespace, also those that were just deleted. The nearest to the cause come first. */
export const involvedIn = (
  { metadata: { namespace }, spec }: Incident,
  { disturbance, onsetMs }: { readonly disturbance: Disturbance | null; readonly onsetMs: UnixMs },
  state: Pick<ClusterState, 'allWorkloads' | 'changes'>,
  calleesOf: CalleesOf,
): readonly Involved[] => {
  const subjectUid = spec.subject.workload.uid;
  const uids = uidsByRole(subjectUid, disturbance, calleesOf);
  const changes = state.changes.in(namespace, onsetMs - BEFORE_MS.connections);
  const deleted = changes
    .filter(({ kind, operation }) => kind === 'Template' && operation === 'Deleted')
    .map(({ object }) => object)
    .filter(({ kind }) => isHealable(kind));
  const present = state
    .allWorkloads(namespace)
    .map(({ ref }) => ref)
    .filter((ref) => !isOnlyWatched(ref) || ref.uid === subjectUid);
  const gone = deleted.filter(({ name }) => !present.some((each) => each.name === name));

  const causeName = disturbance?.suspects[0].party.name;
  const roleOf = ({ name, uid = '' }: Involved['workload']): Role => {
    // A cause that was deleted has no uid any more, or a new one.
    if (name === causeName && deleted.some((each) => each.name === name)) return 'cause';
    return ROLES.find((role) => uids[role].includes(uid)) ?? 'other';
  };
  const unrelated = unrelatedTo([...uids.cause, ...uids.affected], present, calleesOf);
  const involved = [...present, ...gone].map((workload: Involved['workload']) => ({
    workload,
    role: roleOf(workload),
    isUnrelated: unrelated.has(workload.uid),
  }));

  // Only `MAX_WORKLOADS` are kept. So within a role, those go first that seem to have a change: an object with their
  // name has changed, or with their name and one suffix, such as `web-config` for `web`.
  const changedNames = new Set(
    changes.flatMap(({ object: { name } }) => [name, name.replace(/-[^-]*$/, '')]),
  );
  // The factor 2 makes the role outweigh the name.
  const rankOf = ({ role, workload }: Involved): number =>
    2 * ROLES.indexOf(role) - Number(changedNames.has(workload.name));
  return involved.sort((a, b) => rankOf(a) - rankOf(b)).slice(0, MAX_WORKLOADS);
};
