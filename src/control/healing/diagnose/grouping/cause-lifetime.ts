// SPDX-License-Identifier: Apache-2.0
/**
 * An Incident stays open longer than its cause lasts: the fix is verified, deploys stay suspended, and alarms end late.
 * A cause that has ended must not explain new faults. So each pass works out whether the cause of an Incident is still
 * *live*, and if not, when it ended.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Incident } from '../../../../api/incident.ts';
import { isUndo } from '../../../../base/domain/actions/action-traits.ts';
import { isShared } from '../../../../base/domain/diagnosis/fault.ts';
import { isProgramFailure, UNAVAILABLE } from '../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import {
  actionIdOf,
  hasNotLasted,
  isOpen,
  isSuspending,
  phaseOf,
} from '../../../../kubernetes/objects/healing-action.ts';
import { symptomUidOf } from '../../../incidents/new-incident.ts';
import { hasActed } from '../../../incidents/occurrences.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import { closedAtMs } from '../faults/cases.ts';
import { currentProblem, isLeak, type Problem, problemKey, subjectOf } from '../faults/problems.ts';
import type { Tracked } from '../faults/tracked.ts';
import { evidenceFor, type Observations } from './observations.ts';

export interface Fix {
  /** When the fix was complete. */
  readonly atMs: UnixMs;
  /** False for a restart, after which the same program may fail in the same way. */
  readonly removesCause: boolean;
}

/** Whether the cause of one Incident still does harm, as of one pass. */
export interface CauseLifetime extends Tracked {
  /** The problems that the Incident lists, as they are now. */
  readonly problems: readonly Problem[];
  /** The problems in the workload that was fixed or is blamed. */
  readonly atRoot: readonly Problem[];
  readonly fix: Fix | undefined;
  /** When the cause was removed, or last did harm in its own workload. Infinity while the cause is live. */
  readonly endedMs: UnixMs;
  /** When the cause in the diagnosis was last observed. Infinity if this process cannot observe it. */
  readonly observedMs: UnixMs;
}

/** An action is a fix if it is complete and has not failed, and the change that it undid was not deployed again. */
const fixBy = (action: HealingAction): Fix | undefined => {
  const { verification, finishedAt = '' } = action.status ?? {};
  const isComplete =
    ['Verifying', 'Succeeded'].includes(phaseOf(action)) ||
    (isSuspending(action) && !isOpen(action));
  if (!isComplete || hasNotLasted(action)) return undefined;
  return {
    atMs: Date.parse(verification?.startedAt ?? finishedAt),
    removesCause: isUndo(actionIdOf(action)),
  };
};

/** A missing image or a wrong selector does not pass by itself, so the end of such an outage means that it was fixed. */
const fixOfOutage = ({ outage, listed }: Tracked): Fix | undefined => {
  if (!outage || isProgramFailure(outage.reason) || outage.reason === 'NodeLost') return undefined;
  const rows = listed.filter(({ detector }) => detector === UNAVAILABLE);
  const atMs = Math.max(...rows.map((each) => Date.parse(each.lastTransitionTime)));
  return rows.length > 0 && rows.every(({ state }) => state === 'Clear')
    ? { atMs, removesCause: true }
    : undefined;
};

/** Returns when some problems last did harm; Infinity while one still does. */
export const lastHarmMs = (problems: readonly Problem[]): UnixMs =>
  problems.length === 0 || problems.some(({ state }) => state === 'Active')
    ? Infinity
    : Math.max(...problems.map(({ harmSeenMs }) => harmSeenMs));

/**
 * Returns when a leak last did harm. It does harm from a kill until the container is Ready again, so this is Infinity
 * while a restarted pod is not Ready. It is 0 if there was no kill.
 */
const endOfKills = (incident: Incident, { podsOf }: Observations): UnixMs => {
  const killedMs = Date.parse(incident.status?.occurrences?.lastKilledAt ?? '');
  const readyTimesMs = podsOf(subjectOf(incident))
    .filter(
      ({ facts }) => !facts.deleting && facts.containers.some((each) => each.restartCount > 0),
    )
    .map(({ facts, readySinceMs }) => (facts.ready ? (readySinceMs ?? 0) : Infinity));
  return Number.isNaN(killedMs) ? 0 : Math.max(killedMs, ...readyTimesMs);
};

/** Returns whether the ranking of this pass names the Incident's cause, for a fault in the Incident's namespace. */
const isRankedFirst = ({ incident, diagnosis }: Tracked, seen: Observations): boolean => {
  const cause = diagnosis?.cause;
  return seen.disturbances.some(({ suspects: [{ party, kind }], victims }) => {
    const isSameCause =
      kind === cause?.kind &&
      party.name === cause.name &&
      party.workload?.uid === cause.workloadUid;
    if (!isSameCause) return false;
    const involved = [party, ...victims.map((victim) => victim.party)];
    return involved.some(({ workload }) => workload?.namespace === incident.metadata.namespace);
  });
};

/** Returns whether the pods, an outage or the analysis show the cause that the diagnosis names. */
const isObserved = (
  tracked: Tracked,
  { atRoot, fix }: Pick<CauseLifetime, 'atRoot' | 'fix'>,
  seen: Observations,
): boolean => {
  const { diagnosis, changes = [] } = tracked;
  const { cause, release } = diagnosis ?? {};
  if (cause === undefined) return false;
  if (cause.kind === 'Rollout' && release !== undefined) {
    // A bad release does harm until its pods are gone and their replacements serve.
    const pods = seen.podsOf(cause.workloadUid ?? '').map(({ facts }) => facts);
    const stillRuns = pods.some(({ templateHash }) => templateHash === release.template);
    // After a fix, pods that are not Ready yet are the replacements that start, and no sign of the bad release.
    const hasOnlyUnreadyPods = pods.length > 0 && pods.every(({ ready }) => !ready);
    return stillRuns || (!fix && hasOnlyUnreadyPods);
  }
  if (isRankedFirst(tracked, seen)) return true;
  // The signs below are indirect, and linger after a fix. They do not count once the cause has been removed.
  if (fix?.removesCause) return false;
  const isDown = atRoot.some(
    ({ detector, state }) => detector === UNAVAILABLE && state === 'Active',
  );
  // The ranking does not name an edit of an object, such as a Service or a ConfigMap. So such a cause counts as
  // observed for as long as the Incident suspects the edit, which ends once the failures have outlasted it.
  const suspectsEdit = changes.some(
    ({ suspect, type }) => suspect && type !== 'Flag' && type !== 'Template',
  );
  return isDown || suspectsEdit;
};

/** Identifies the cause that an Incident names, across passes. */
export const causeKey = ({ incident: { metadata, status }, diagnosis }: Tracked): string => {
  const { cause, release } = diagnosis ?? {};
  return [
    metadata.uid,
    status?.occurrences?.count,
    cause?.name,
    cause?.kind,
    release?.template,
  ].join('/');
};

/**
 * Works out whether the cause of an Incident is still live.
 * @param observedBeforeMs `observedMs` of the last pass
 */
export const lifetimeOf = (
  tracked: Tracked,
  seen: Observations,
  observedBeforeMs = Infinity,
): CauseLifetime => {
  const { incident, listed, diagnosis } = tracked;
  const problems = listed.map((row) =>
    currentProblem(row, evidenceFor(incident, problemKey(row), seen), seen.nowMs),
  );
  const closedMs = isUnresolved(incident) ? Infinity : closedAtMs(incident);
  const problemsIn = (uid: string | undefined) =>
    problems.filter((each) => each.workloadUid === uid);
  if (isLeak(incident)) {
    const endedMs = Math.min(closedMs, endOfKills(incident, seen));
    return { ...tracked, problems, atRoot: [], fix: undefined, endedMs, observedMs: Infinity };
  }
  const { cause, release } = diagnosis ?? {};
  const action = seen.actionsOf(incident).findLast(hasActed);
  const fix = action ? fixBy(action) : fixOfOutage(tracked);
  // The root is the workload that an action has fixed, or else the one that the diagnosis blames.
  const fixedUid = fix && action?.spec.workload.uid;
  const atRoot = problemsIn(fixedUid ?? cause?.workloadUid);

  // While the cause is not observed, `observedMs` keeps the time at which it last was. If this process has never
  // observed it, that time is Infinity, because a new leader's analysis may have learned the fault as normal. The
  // exception is a cause that the cluster's objects would show: its absence is reliable, so it counts as gone from now.
  const showsInObjects = release !== undefined || cause?.fact === true || fix?.removesCause;
  const observedMs = isObserved(tracked, { atRoot, fix }, seen)
    ? seen.nowMs
    : Math.min(observedBeforeMs, showsInObjects ? seen.nowMs : Infinity);

  // A node, a zone or DNS has no problems of its own, so it does harm for as long as it is observed.
  const vanishedMs = observedMs < seen.nowMs ? observedMs : Infinity;
  const harmedMs = isShared(cause?.kind)
    ? vanishedMs
    : lastHarmMs(atRoot.length > 0 ? atRoot : problemsIn(symptomUidOf(incident)));
  const endedMs = Math.min(closedMs, fix?.removesCause ? fix.atMs : harmedMs);
  return { ...tracked, problems, atRoot, fix, endedMs, observedMs };
};
