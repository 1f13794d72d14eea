// SPDX-License-Identifier: Apache-2.0
/**
 * An Incident outlasts its cause: its fix is verified, deploys stay suspended, and alarms end late. This works out, in
 * each pass, whether the cause of an Incident is still live, and since when it is not. Pure.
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
  /** When it was complete. */
  readonly atMs: UnixMs;
  /** False for a restart, after which the same program may fail in the same way. */
  readonly removesCause: boolean;
}

/** Whether the cause of one Incident still does harm, as of one pass. */
export interface CauseLifetime extends Tracked {
  /** The problems that the Incident lists, as they are now. */
  readonly problems: readonly Problem[];
  /** Those in the workload that was fixed or is blamed. */
  readonly atRoot: readonly Problem[];
  readonly fix: Fix | undefined;
  /** When it was removed, or last did harm where it is. Infinity: it is live. */
  readonly endedMs: UnixMs;
  /** When the cause in the diagnosis was last observed. Infinity: this process cannot observe it. */
  readonly observedMs: UnixMs;
}

/** An action that is complete and has not failed, unless what it undid was deployed again. */
const fixBy = (action: HealingAction): Fix | undefined => {
  const { verification, finishedAt = '' } = action.status ?? {};
  const isComplete =
    ['Verifying', 'Succeeded'].includes(phaseOf(action)) ||
    (isSuspending(action) && !isOpen(action));
  return isComplete && !hasNotLasted(action)
    ? {
        atMs: Date.parse(verification?.startedAt ?? finishedAt),
        removesCause: isUndo(actionIdOf(action)),
      }
    : undefined;
};

/** A missing image or a wrong selector does not pass by itself, so its end is somebody's fix. */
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

/** A leak does harm from a kill until the container is Ready again. */
const endOfKills = (incident: Incident, { podsOf }: Observations): UnixMs => {
  const killedMs = Date.parse(incident.status?.occurrences?.lastKilledAt ?? '');
  const backMs = podsOf(subjectOf(incident))
    .filter(
      ({ facts }) => !facts.deleting && facts.containers.some((each) => each.restartCount > 0),
    )
    .map(({ facts, readySinceMs }) => (facts.ready ? (readySinceMs ?? 0) : Infinity));
  return Number.isNaN(killedMs) ? 0 : Math.max(killedMs, ...backMs);
};

/** Returns whether the pods, an outage or the analysis show the cause that the diagnosis names. */
const isObserved = (
  {
    incident,
    diagnosis,
    changes = [],
    atRoot,
    fix,
  }: Tracked & Pick<CauseLifetime, 'atRoot' | 'fix'>,
  seen: Observations,
): boolean => {
  const { cause, release } = diagnosis ?? {};
  if (cause === undefined) return false;
  const isNamed = seen.disturbances.some(
    ({ suspects: [{ party, kind }], victims }) =>
      kind === cause.kind &&
      party.name === cause.name &&
      party.workload?.uid === cause.workloadUid &&
      [{ party }, ...victims].some(
        (each) => each.party.workload?.namespace === incident.metadata.namespace,
      ),
  );
  const pods = seen.podsOf(cause.workloadUid ?? '').map(({ facts }) => facts);
  if (cause.kind === 'Rollout' && release !== undefined)
    // A release has harmed until what replaces it serves.
    return (
      pods.some(({ templateHash }) => templateHash === release.template) ||
      (!fix && pods.length > 0 && pods.every(({ ready }) => !ready))
    );
  if (fix?.removesCause) return isNamed;
  return (
    isNamed ||
    atRoot.some(({ detector, state }) => detector === UNAVAILABLE && state === 'Active') ||
    // The verdict on an edit says when failures have outlasted it.
    changes.some(({ suspect, type }) => suspect && type !== 'Flag' && type !== 'Template')
  );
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

/** @param observedBeforeMs `observedMs` of the last pass */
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
  const at = (uid: string | undefined) => problems.filter((each) => each.workloadUid === uid);
  if (isLeak(incident)) {
    const endedMs = Math.min(closedMs, endOfKills(incident, seen));
    return { ...tracked, problems, atRoot: [], fix: undefined, endedMs, observedMs: Infinity };
  }
  const { cause, release } = diagnosis ?? {};
  const action = seen.actionsOf(incident).findLast(hasActed);
  const fix = action ? fixBy(action) : fixOfOutage(tracked);
  const atRoot = at((fix && action?.spec.workload.uid) ?? cause?.workloadUid);
  // A new leader may have learned a fault as normal, so its silence refutes only what objects would show.
  const isInObjects = release !== undefined || cause?.fact === true || fix?.removesCause;
  const observedMs = isObserved({ ...tracked, atRoot, fix }, seen)
    ? seen.nowMs
    : Math.min(observedBeforeMs, isInObjects ? seen.nowMs : Infinity);
  const ofShared = observedMs < seen.nowMs ? observedMs : Infinity;
  const harmedMs = isShared(cause?.kind)
    ? ofShared
    : lastHarmMs(atRoot.length > 0 ? atRoot : at(symptomUidOf(incident)));
  const endedMs = Math.min(closedMs, fix?.removesCause ? fix.atMs : harmedMs);
  return { ...tracked, problems, atRoot, fix, endedMs, observedMs };
};
