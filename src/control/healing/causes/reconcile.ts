// SPDX-License-Identifier: Apache-2.0
/** Decides which Incidents about workloads open, which problems they have, and when they end. Pure. */
import type { Incident, Violation } from '../../../api/incident.ts';
import type { Problem } from '../../../api/incident-problems.ts';
import type { MonoMs, UnixMs } from '../../../base/domain/clock.ts';
import { type Disturbance, isRootOf, SURE } from '../../../base/domain/disturbance.ts';
import type { WorkloadRef } from '../../../base/domain/entity.ts';
import {
  beganAtMs,
  type Evidence,
  isReportedByCallers,
  subjectKey,
} from '../../../base/domain/evidence.ts';
import { oncePer } from '../../../base/domain/once-per.ts';
import { UNAVAILABLE } from '../../../base/domain/outage.ts';
import type { ObservedPod } from '../../../kubernetes/objects/pod-facts.ts';
import { symptomUidOf } from '../../incidents/new-incident.ts';
import { isUnresolved } from '../../incidents/status.ts';
import {
  closedAtMs,
  type Fault,
  type FaultCase,
  faultsOf,
  isAtCause,
  isFinding,
  isUnexplained,
  mayBeOfCaller,
  namespaceOf,
  RECOVERY_LAG_MS,
  symptomsIn,
  workloadUidOf,
} from './cases.ts';
import { isOfDeadlock, isOfGroup } from './known-causes.ts';
import { beganWithLoss, type Context, incidentOf, isLeak, subjectOf } from './membership.ts';
import { isNodeLoss, isOutage } from './outages.ts';
import {
  firstKeyOf,
  hasEnded,
  nextProblems,
  problemKey,
  problemsOf,
  type Reading,
  readingOf,
} from './problems.ts';

/** A symptom often fires before its root cause. After this wait the Incident is opened for the affected workload. */
const GRACE_MS = 20_000;
/** Pods are scraped at different moments, so with a scrape each minute a cause may fire this long after its victim. */
const CONFIRMATION_MS = 80_000;

/** What is known in one pass. */
export interface Observations extends Pick<Context, 'hasRollbackStep' | 'nowMs'> {
  readonly incidents: readonly Incident[];
  readonly groups: readonly Violation[];
  readonly firing: readonly Evidence[];
  readonly disturbances: readonly Disturbance[];
  /** The newest evidence about the workloads of a namespace, firing or not. */
  readonly evidenceIn: (namespace: string) => readonly Evidence[];
  readonly podsOf: (workloadUid: string) => readonly ObservedPod[];
  /** The desired replicas where an Incident's trigger fired; `undefined` if that is no longer watched. */
  readonly replicasOf: (incident: Incident) => number | undefined;
  readonly monoMs: MonoMs;
}

/** What one pass leaves for the next. A new leader starts without it. */
export interface Memory {
  /** When each problem without an Incident was first seen, and when one was first due. */
  readonly waiting: ReadonlyMap<string, { readonly seenMs: MonoMs; readonly dueMs: MonoMs }>;
  /** The concurrency findings of the last minutes, whose victims may still be recovering. */
  readonly findings: readonly (Fault & { readonly incident: Incident; readonly seenMs: UnixMs })[];
}

export const NO_MEMORY: Memory = { waiting: new Map(), findings: [] };

/** An Incident to open or reopen for the first symptom. */
export interface Opening extends Fault {
  /** The workload that it is about instead, which has no symptom and no Ready pod. */
  readonly cause?: WorkloadRef | undefined;
}

/** How an unresolved Incident stands. */
export interface Update {
  readonly incident: Incident;
  /** The fault that keeps it open, which may belong to another Incident. */
  readonly found: FaultCase | null;
  /** Unexplained faults of other workloads that it lists. */
  readonly coinciding: readonly FaultCase[];
  readonly problems: Problem[];
  /** The newest evidence about its outages, firing or not. */
  readonly availability?: readonly Evidence[];
  /** When the problems of its workload ceased to fire. */
  readonly clearedMs: UnixMs;
  /** Counts while there is no fault. Only `Clear` and `Gone` end the Incident. */
  readonly recovery: Reading | { readonly state: 'Gone'; readonly message: string };
}

const withFirst = (found: Fault, isFirst: (each: Evidence) => boolean): Fault => {
  const first = found.symptoms.find(isFirst) ?? found.symptoms[0];
  return { ...found, symptoms: [first, ...found.symptoms.filter((each) => each !== first)] };
};

const join = (seen: Observations, memory: Memory) => {
  const { nowMs } = seen;
  const isRecent = (each: Incident | Violation): boolean =>
    nowMs - closedAtMs(each) < RECOVERY_LAG_MS;
  const incidents = seen.incidents.filter((each) => isUnresolved(each) || isRecent(each));
  const groups = seen.groups.filter(isRecent).sort((a, b) => closedAtMs(b) - closedAtMs(a));
  const context = { ...seen, incidents, firing: Map.groupBy(seen.firing, subjectKey) };
  const placed = faultsOf(seen.firing, seen.disturbances).map((found): FaultCase => {
    const incident = incidentOf(found, context) ?? null;
    const uid = incident && subjectOf(incident);
    return { ...withFirst(found, (each) => subjectKey(each) === uid), incident };
  });
  const present = placed
    .filter(isFinding)
    .flatMap(({ incident, ...found }) => (incident ? { ...found, incident, seenMs: nowMs } : []));
  const uids = new Set(present.map(({ incident }) => incident.metadata.uid));
  const findings = memory.findings
    .filter(
      (each) => nowMs - each.seenMs < RECOVERY_LAG_MS && !uids.has(each.incident.metadata.uid),
    )
    .concat(present);
  const cases = placed.map((found): FaultCase => {
    if (isFinding(found)) return found;
    const beganMs = beganAtMs(found.symptoms[0]);
    const causedBy =
      groups.find((each) => isOfGroup(found, each)) ??
      findings.find((each) => beganMs <= each.seenMs && isOfDeadlock(found, each))?.incident;
    return causedBy === undefined ? found : { ...found, incident: null, causedBy };
  });
  return { cases, findings };
};

const isBeingConfirmed = ({ firing, measures }: Evidence): boolean =>
  !firing && (measures['confirmations'] ?? 0) > 0;

/** The first scrape of a new pod shows no rate yet, so its callers fail visibly before it does. */
const mayFire = (each: Evidence): boolean =>
  isBeingConfirmed(each) ||
  (each.detector === 'RolloutRegression' && each.classification === 'unknown');

/** Says where the Incident of a fault is opened, and how long to wait for a better place. */
const openingOf = (fault: Fault, seen: Observations): Opening & { readonly waitMs: number } => {
  const namespace = namespaceOf(fault);
  // If a caller may be at fault, it is opened where requests are known to fail.
  const found = mayBeOfCaller(fault)
    ? withFirst(
        fault,
        (each) => !isReportedByCallers(each) && each.subject.pod.namespace === namespace,
      )
    : fault;
  const { party, probability = 0 } = found.disturbance?.suspects[0] ?? {};
  const [cause, uid] = [party?.workload, workloadUidOf(found)];
  const isDown =
    cause?.namespace === namespace &&
    cause.uid !== uid &&
    probability >= SURE &&
    seen.podsOf(cause.uid).every(({ facts }) => !facts.ready || facts.deleting);
  if (isDown) return { ...found, cause, waitMs: 0 };
  const isVague = isUnexplained(found) || mayBeOfCaller(found);
  if (isAtCause(found) && !isVague) return { ...found, waitMs: 0 };
  const suspects = seen.evidenceIn(namespace).filter(mayFire).map(subjectKey);
  const awaitsCause = suspects.some((each) => each !== uid && (isVague || each === cause?.uid));
  return { ...found, waitMs: awaitsCause ? CONFIRMATION_MS : GRACE_MS };
};

/** If the namespace of the root cause refuses the Incident, as a quota may, each affected namespace gets its own. */
const elsewhere = (
  { disturbance, symptoms }: Fault,
  { incidents }: Observations,
): readonly Opening[] => {
  const reported = incidents.filter((each) => isUnresolved(each) && !isLeak(each)).map(subjectOf);
  return [...Map.groupBy(symptoms, ({ subject }) => subject.pod.namespace).values()]
    .filter((own, at) => at > 0 && !own.some((each) => reported.includes(subjectKey(each))))
    .map((own) => ({ disturbance, symptoms: own as [Evidence, ...Evidence[]] }));
};

const open = (faults: readonly Fault[], seen: Observations, before: Memory['waiting']) => {
  const { monoMs } = seen;
  const earliest = ({ symptoms }: Fault, time: 'seenMs' | 'dueMs'): MonoMs =>
    Math.min(monoMs, ...symptoms.map((each) => before.get(problemKey(each))?.[time] ?? monoMs));
  const rank = (found: Fault): number =>
    isUnexplained(found) ? 1 + Number(found.symptoms.every(isReportedByCallers)) : 0;
  const waiting = new Map<string, { seenMs: MonoMs; dueMs: MonoMs }>();
  const [openings, busy] = [[] as Opening[], new Set<string>()];
  for (const fault of faults.toSorted(
    (a, b) => rank(a) - rank(b) || earliest(a, 'seenMs') - earliest(b, 'seenMs'),
  )) {
    const { waitMs, ...opening } = openingOf(fault, seen);
    const seenMs = earliest(fault, 'seenMs');
    const dueMs = monoMs - seenMs >= waitMs ? earliest(fault, 'dueMs') : Infinity;
    for (const each of fault.symptoms) waiting.set(problemKey(each), { seenMs, dueMs });
    // Unexplained faults open last, and one after the other, because each may join an earlier one.
    const isNext = rank(fault) === 0 || !busy.has(namespaceOf(fault));
    if (monoMs - dueMs >= 2 * GRACE_MS) openings.push(opening, ...elsewhere(opening, seen));
    else if (monoMs >= dueMs && isNext) openings.push(opening);
    busy.add(namespaceOf(fault));
  }
  return { openings, waiting };
};

/** Returns whether a fault is still that of its Incident, and not just a victim that is recovering. */
const continues = (incident: Incident, found: Fault): boolean => {
  const { disturbance, symptoms } = found;
  if (namespaceOf(found) !== incident.metadata.namespace) return false;
  if (symptoms.some((each) => subjectKey(each) === symptomUidOf(incident) || isNodeLoss(each)))
    return true;
  const cause = incident.status?.diagnosis?.cause?.name;
  return (
    disturbance !== null &&
    (isRootOf(disturbance, subjectOf(incident)) || disturbance.suspects[0].party.name === cause)
  );
};

/** Finds a node that was lost as an Incident began, while the trigger `unavailable` has yet to report it. */
const lostNodeOf = (incident: Incident, seen: Observations): string | null | undefined =>
  seen
    .evidenceIn(incident.metadata.namespace)
    .filter((each) => each.detector === UNAVAILABLE && isBeingConfirmed(each))
    .map(subjectKey)
    .flatMap((uid) =>
      seen
        .podsOf(uid)
        .filter(
          ({ facts, trouble }) =>
            trouble?.state === 'NodeLost' &&
            !facts.deleting &&
            beganWithLoss(incident, uid, trouble.sinceMs),
        ),
    )[0]?.facts.nodeName;

const recoveryOf = (
  incident: Incident,
  problems: readonly Problem[],
  read: (key: string) => Reading,
  seen: Observations,
): Update['recovery'] => {
  const replicas = seen.replicasOf(incident);
  if (replicas === undefined)
    return { state: 'Gone', message: 'the workload was deleted or is no longer watched' };
  const lasting = problems.filter((each) => each.state !== 'Clear' && !hasEnded(each, seen.nowMs));
  if (replicas === 0)
    return lasting.length === 0
      ? { state: 'Gone', message: 'the workload was scaled to zero' }
      : {
          state: 'Firing',
          message: 'the workload was scaled to zero, but its callers may still fail',
        };
  const first = read(firstKeyOf(incident));
  if (first.state !== 'Clear') return first;
  const own = lasting.find(({ workloadUid }) => workloadUid === symptomUidOf(incident));
  if (own !== undefined) return read(problemKey(own));
  const node = lostNodeOf(incident, seen);
  const message = `the symptoms have ended, but node ${node} is still not Ready`;
  return node ? { state: 'Firing', message } : first;
};

const byProblem = oncePer((evidence: readonly Evidence[]) => Map.groupBy(evidence, problemKey));

/** @param cases the case of each firing symptom */
const update = (
  incident: Incident,
  members: readonly FaultCase[],
  cases: ReadonlyMap<string, FaultCase>,
  seen: Observations,
): Update => {
  const {
    metadata: { namespace },
    spec,
  } = incident;
  const evidenceOf = (key: string) =>
    (byProblem(seen.evidenceIn(namespace)).get(key) ?? []).filter(
      ({ trigger }) =>
        key !== firstKeyOf(incident) ||
        (trigger.trigger === spec.trigger && trigger.policyName === spec.policyRef.name),
    );
  const caseOf = (key: string) =>
    evidenceOf(key).flatMap((each) => cases.get(symptomKey(each)) ?? [])[0];
  const read = (key: string): Reading => readingOf(incident, evidenceOf(key), seen.nowMs);
  const problems = nextProblems(
    problemsOf(incident).filter(
      (each) => (caseOf(problemKey(each)) ?? { incident }).incident === incident,
    ),
    members.flatMap((found) => symptomsIn(namespace, found)),
    (each) => read(problemKey(each)).state,
    seen.nowMs,
  );
  // A confirmed cause in the workload itself says most, and an outage says more than a doubtful cause.
  const weight = (found: Fault): number => {
    const isOwn = workloadUidOf(found) === subjectOf(incident);
    return (
      4 * Number(isOwn && isAtCause(found) && !found.symptoms.every(isOutage)) +
      2 * Number(found.symptoms.some(isOutage)) +
      Number(isOwn)
    );
  };
  const [own] = members
    .filter((each) => continues(incident, each))
    .sort((a, b) => weight(b) - weight(a));
  const times = problems
    .filter(({ workloadUid }) => workloadUid === symptomUidOf(incident))
    .map((each) => Date.parse(each.lastTransitionTime));
  return {
    incident,
    found: own ?? caseOf(firstKeyOf(incident)) ?? null,
    coinciding: members.filter(
      (each) =>
        !continues(incident, each) && namespaceOf(each) === namespace && isUnexplained(each),
    ),
    problems,
    availability: problems.flatMap((each) =>
      each.detector === UNAVAILABLE ? evidenceOf(problemKey(each)) : [],
    ),
    clearedMs: Math.max(0, ...times) || seen.nowMs,
    recovery: recoveryOf(incident, problems, read, seen),
  };
};

/** Names the evidence of one trigger about one workload. */
export const symptomKey = (evidence: Evidence): string =>
  `${evidence.trigger.policyUid} ${evidence.trigger.trigger} ${subjectKey(evidence)}`;

/** Runs one pass. `cases` has the case of each firing symptom, by {@link symptomKey}. */
export const reconcile = (seen: Observations, memory: Memory) => {
  const { cases: all, findings } = join(seen, memory);
  const cases = new Map(
    all.flatMap((found) => found.symptoms.map((each) => [symptomKey(each), found] as const)),
  );
  const members = Map.groupBy(all, (found) => found.causedBy ?? found.incident);
  const { openings, waiting } = open(members.get(null) ?? [], seen, memory.waiting);
  const updates = seen.incidents
    .filter((each) => isUnresolved(each) && !isLeak(each))
    .map((each) =>
      update(each, members.get(each)?.filter(({ incident }) => incident) ?? [], cases, seen),
    );
  return { cases, members, openings, updates, memory: { waiting, findings } };
};
