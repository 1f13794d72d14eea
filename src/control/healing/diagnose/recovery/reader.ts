// SPDX-License-Identifier: Apache-2.0
/** Gathers what remaining.ts needs: the responses of an Incident's workloads, and the logs of those of its deploy. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { CluesOf, ErrorClue } from '../../../../base/domain/diagnosis/clue.ts';
import { restsOnResponses } from '../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import { endOfProblem } from '../../../incidents/harm-end.ts';
import { occurredAtMs } from '../../../incidents/occurrences.ts';
import type { HealingPorts } from '../../ports.ts';
import type { Update } from '../grouping/update.ts';
import {
  awaitsResponses,
  dated,
  inLogs,
  inResponses,
  type LoggingWorkload,
  partialRecovery,
} from './remaining.ts';
import { isRemoved } from './removed-cause.ts';

/** Each costs a query, or the reading of logs. */
const MAX_WORKLOADS = 4;
/** The Incident stores the time of a deploy in whole seconds. */
const ROUNDING_MS = 1_000;

const UNKNOWN = { former: null, share: null, isBack: null, status: 0 };
const COUNTING = {
  state: 'Firing',
  message: 'the alarms have ended, and the next responses will show whether good ones are back',
} as const;

type Ports = Pick<HealingPorts, 'state' | 'clock' | 'analysis'>;

/** A later diagnosis may rest on a later symptom, so the first onset counts. */
const onsetOf = ({ incident, before }: Update): UnixMs => {
  const isFirst = (incident.status?.occurrences?.count ?? 1) === 1;
  const times = [before.diagnosis?.since, isFirst ? incident.spec.since : undefined];
  return Math.min(occurredAtMs(incident), ...times.flatMap((each) => each ?? []).map(Date.parse));
};

/** Returns the errors that the failing workloads have logged, if a deploy is suspected. */
const errorsOfFault = ({ incident: { status }, problems }: Update) =>
  (status?.deploy ? (status.investigation?.errors ?? []) : []).filter((row) =>
    problems.some(({ workload }) => row.workload.endsWith(`/${workload}`)),
  );

/** Lists the failing workloads, and then the others that the suspected deploy has changed. */
const workloadsOf = ({ state }: Ports, { incident: { metadata, status }, problems }: Update) => {
  const { objects = [], lastTime = '' } = status?.deploy ?? {};
  const deployedMs = Date.parse(lastTime) + ROUNDING_MS;
  const isFailing = ({ uid }: WorkloadRef) => problems.some((each) => each.workloadUid === uid);
  const isDeployed = (ref: WorkloadRef) => objects.some((each) => keyOf(each) === keyOf(ref));
  const hasNewTemplate = (ref: WorkloadRef): boolean =>
    state.changes.of(ref, 0).some(({ kind, atMs }) => kind === 'Template' && atMs >= deployedMs);
  return state
    .workloads(metadata.namespace)
    .map(({ ref }) => ref)
    .filter((ref) => isFailing(ref) || isDeployed(ref))
    .sort((a, b) => Number(isFailing(b)) - Number(isFailing(a)))
    .map((ref) => ({ ref, keepsDeploy: isDeployed(ref) && !hasNewTemplate(ref) }));
};

/** Adds to each workload its errors. This starts the reads that are due. */
const loggingWorkloads = (
  ports: Ports,
  cluesOf: CluesOf,
  update: Update,
): readonly LoggingWorkload[] => {
  const onsetMs = Date.parse(update.incident.status?.investigation?.since ?? '');
  return workloadsOf(ports, update)
    .slice(0, MAX_WORKLOADS)
    .map(({ ref, keepsDeploy }) => ({
      id: keyOf(ref),
      name: ref.name,
      keepsDeploy,
      errors: cluesOf(ref, onsetMs).clues.filter(
        (each): each is ErrorClue => each.type === 'Error' && each.workload.uid === ref.uid,
      ),
    }));
};

/** Returns the shares of good responses of the Incident's workloads, before the fault and since `afterMs`. */
const sharesOf = ({ analysis, clock }: Ports, update: Update, afterMs: UnixMs) => {
  const workloads = new Map(update.problems.map((each) => [each.workloadUid, each.workload]));
  const times = { beforeMs: onsetOf(update), afterMs, nowMs: clock.wallMs() };
  return Promise.all(
    [...workloads].slice(0, MAX_WORKLOADS).map(async ([workloadUid, name]) => ({
      name,
      ...(await analysis
        .query({ kind: 'good-shares', workloadUid, ...times })
        .catch(() => UNKNOWN)),
    })),
  );
};

/** Adds the harm that remains after the given problems have ended, and corrects the recovery by it. */
const afterAlarms = async (
  ports: Ports,
  update: Update,
  ended: Update['problems'],
  remainderInLogs: (endedMs: UnixMs) => ReturnType<typeof inLogs>,
): Promise<Update> => {
  const known = update.before.harm?.remaining;
  const endedMs = Math.max(...ended.map((each) => Date.parse(endOfProblem(each))));
  const shares = await sharesOf(ports, update, endedMs);
  const nowMs = ports.clock.wallMs();
  const remainder =
    remainderInLogs(endedMs) ??
    shares.map((each) => inResponses(each.name, each, known)).find(Boolean);
  const remaining = remainder && dated(remainder, known, nowMs);
  const hasTrigger = update.incidentCase !== null;
  if (remaining === undefined) {
    const waits = !hasTrigger && shares.some((each) => awaitsResponses(each, nowMs - endedMs));
    return waits ? { ...update, recovery: COUNTING } : update;
  }
  const isDeployLeft = workloadsOf(ports, update).some(({ keepsDeploy }) => keepsDeploy);
  const isOutlasted =
    remaining.type === 'Responses' && isRemoved(update, isDeployLeft, nowMs - endedMs);
  const isCauseOutdated = update.isCauseOutdated === true || isOutlasted;
  // While a trigger fires, the Incident stays open anyway, and without a time limit.
  const recovery = hasTrigger ? update.recovery : partialRecovery(remaining, nowMs);
  return { ...update, remaining, isCauseOutdated, recovery };
};

/** Takes back the recovery of an Incident if harm remains. A recovery that has been reported is final. */
export const withRemainingHarm = async (
  ports: Ports,
  cluesOf: CluesOf,
  update: Update,
): Promise<Update> => {
  const { before, problems, recovery, supersededBy, incidentCase } = update;
  const isOver = before.harm?.recoveredAt !== undefined || supersededBy !== undefined;
  if (isOver || recovery.state === 'Gone') return update;
  // The logs are read during the fault too, so that they are at hand when its alarms end.
  const ofFault = errorsOfFault(update);
  const workloads = ofFault.length > 0 ? loggingWorkloads(ports, cluesOf, update) : [];
  // Good responses that have shifted or stopped are the remaining harm itself, seen by a trigger.
  const isShifted = incidentCase?.symptoms.every(({ outage }) => restsOnResponses(outage)) === true;
  const ended = problems.filter(({ state }) => state !== 'Firing');
  const isFiring = recovery.state === 'Firing' || ended.length < problems.length;
  if ((isFiring && !isShifted) || ended.length === 0) return update;
  return afterAlarms(ports, update, ended, (endedMs) => inLogs(workloads, ofFault, endedMs));
};
