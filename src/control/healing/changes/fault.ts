// SPDX-License-Identifier: Apache-2.0
/** Reads from the status of an Incident what its changes are weighed against. Only its own namespace is considered. */
import type { Incident, IncidentStatus } from '../../../api/incident.ts';
import type { IncidentDiagnosis } from '../../../api/incident-diagnosis.ts';
import type { UnixMs } from '../../../base/domain/clock.ts';
import type { Party } from '../../../base/domain/disturbance.ts';
import { isHealable, isOnlyWatched } from '../../../base/domain/workload-kinds.ts';
import type { ClusterState } from '../../../kubernetes/cache/cluster-state.ts';
import { BEFORE_MS, type Candidate, type Fault, type Role } from './suspects.ts';

/** How databases, brokers and HTTP and gRPC servers refuse credentials. */
const LOGIN_REFUSED =
  /auth(?:entication)? ?(?:fail|required|error)|access denied for user|login failed|invalid (?:password|credentials|username|api key)|(?:wrong|bad|incorrect) (?:password|credentials)|\b(?:WRONGPASS|NOAUTH|28P01|ER_ACCESS_DENIED_ERROR|ACCESS_REFUSED|unauthenticated|unauthorized|HTTP 401)\b/i;

/** How drivers say that they got no connection, or no answer on it. */
const UNREACHABLE =
  /\bE(?:CONNREFUSED|HOSTUNREACH|NOTFOUND|AI_AGAIN|TIMEDOUT)\b|connection refused|no route to host|no such host|name not resolved|timeout expired|(?:connect(?:ion)?|read|command|i\/o) time(?:d )?out/i;

const MAX_WORKLOADS = 48;
const ROLES: readonly Role[] = ['cause', 'caller', 'callee', 'affected', 'other'];

export type Involved = Omit<Candidate, 'change'>;

/** A host of the namespace also counts by the name of its Service. */
export const namesIn = (text: string, namespace: string): ReadonlySet<string> =>
  new Set(
    (text.match(/\w(?:[\w.-]*\w)?/g) ?? []).flatMap((word) => {
      const [first = '', second] = word.split('.');
      return second === namespace ? [word, first] : word;
    }),
  );

export const faultOf = (
  namespace: string,
  diagnosis: IncidentDiagnosis,
  outage: IncidentStatus['outage'],
  detectedMs: UnixMs,
): Fault => {
  const { cause, doubt, release, evidence, chain, symptoms, since } = diagnosis;
  const nearest = chain
    .filter(({ through }) => through === cause?.name)
    .map(({ suffers }) => suffers);
  const host = cause?.workloadUid === undefined ? cause?.name : '';
  const text = [host, outage?.message, ...evidence.map((each) => each.text), ...nearest].join('\n');
  return {
    onsetMs: Date.parse(since),
    detectedMs,
    kind: cause?.kind ?? '',
    isConfirmed: doubt === undefined || release !== undefined,
    release: release?.verdict,
    outage: cause === undefined || outage?.workload === cause.name ? outage : undefined,
    detectors: symptoms.map(({ detector }) => detector),
    isLoginRefused: LOGIN_REFUSED.test(text),
    isUnreachable: UNREACHABLE.test(text),
    quoted: namesIn(text, namespace),
  };
};

/** Lists the workloads whose changes may matter, the nearest to the cause first. */
export const involvedIn = (
  { metadata: { namespace }, spec }: Incident,
  { cause, chain, since }: IncidentDiagnosis,
  state: Pick<ClusterState, 'allWorkloads' | 'changes'>,
  calleesOf: (workloadUid: string) => readonly Party[],
): readonly Involved[] => {
  const subject = spec.subject.workload.uid;
  const root = cause === undefined ? subject : cause.workloadUid;
  const callers = chain
    .filter(({ through }) => through === cause?.name)
    .map((each) => each.workloadUid);
  // Failed lookups and unknown hosts stand for something that the callers call.
  const callees = (root === undefined ? [...callers, subject] : [root]).flatMap((uid) =>
    calleesOf(uid ?? ''),
  );
  const uids: Readonly<Record<Role, readonly (string | undefined)[]>> = {
    cause: [root],
    caller: callers.length === 0 ? [subject] : callers,
    callee: callees.map(({ workload }) => workload?.uid),
    affected: [subject, ...chain.map((each) => each.workloadUid)],
    other: [],
  };
  const changes = state.changes.in(namespace, Date.parse(since) - BEFORE_MS.connections);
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
  return [...present, ...gone]
    .map((workload) => ({ workload, role: roleOf(workload) }))
    .map((each) => [rankOf(each), each] as const)
    .sort(([a], [b]) => a - b)
    .slice(0, MAX_WORKLOADS)
    .map(([, each]) => each);
};
