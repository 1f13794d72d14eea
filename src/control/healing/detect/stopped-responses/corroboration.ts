// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether a shift of responses is more than a warning. Any client can cause a 4xx, and the log line that comes
 * with it. So something that no request causes must point to a fault too: a change, which blame.ts finds in the
 * workload itself, or one of the clues below. Pure.
 */

import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { changeText, isDeploy, isRestartOnly } from '../../../../base/domain/diagnosis/change.ts';
import { addedReplicas } from '../../../../base/domain/diagnosis/changes/outage-fit.ts';
import {
  type Clue,
  type CluesOf,
  type DependencyClue,
  type ErrorClue,
  textOfError,
} from '../../../../base/domain/diagnosis/clue.ts';
import type { ErrorClass } from '../../../../base/domain/diagnosis/fault.ts';
import { beganAtMs, type Evidence, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { type Corroboration, isLoneShift } from '../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { ERROR_TRAITS } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { DELAY_DETECTORS } from '../../../incidents/credit.ts';
import { isReportOfStore } from '../investigate/store-errors.ts';
import {
  awaitsResults,
  changeOfWorker,
  onlyLogsErrors,
  STALL_TEXTS,
  stallOf,
} from '../investigate/workers/stall.ts';
import { BEFORE_MS, isManualScaling } from './blame.ts';
import { withCorroboration } from './finding.ts';

/** A healthy program logs a failed call now and then. */
const FREQUENT = { count: 4, perMinute: 4, rise: 4 } as const;
/** A rejected request leaves errors about logins, permissions, files, statements and connections, but none of these. */
const BEYOND_REQUESTS: readonly (ErrorClass | undefined)[] = [
  'NoSpace',
  'ReadOnly',
  'DamagedData',
  'ServerState',
  'Unreachable',
  'StoppedListening',
];

interface Context {
  readonly state: Pick<ClusterState, 'changes' | 'podsOf'>;
  /** The workload whose responses have shifted, and the status that they now have. */
  readonly workload: WorkloadRef;
  readonly status: number;
  /** Its clients still submit work, and get no results. */
  readonly awaitsResults?: boolean;
  /** What happened between these times came with the shift. */
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
}

const cameWith = ({ fromMs, toMs }: Context, atMs: UnixMs | null | undefined): boolean =>
  typeof atMs === 'number' && atMs >= fromMs && atMs <= toMs;

const podsOf = ({ state }: Context, { uid }: WorkloadRef): readonly PodFacts[] =>
  state.podsOf(uid).map(({ facts }) => facts);

/** The pods that were created with the shift, unless the workload was scaled up: they may then replace none. */
const replacementsIn = (context: Context, workload: WorkloadRef): readonly PodFacts[] =>
  context.state.changes
    .of(workload, context.fromMs - BEFORE_MS)
    .some(
      (each) => each.kind === 'Replicas' && each.atMs <= context.toMs && addedReplicas(each) > 0,
    )
    ? []
    : podsOf(context, workload).filter(({ createdAtMs }) => cameWith(context, createdAtMs));

/** A host in a log may be a client's text, so a backend needs another link too. */
const backendIn = (clue: Clue): (DependencyClue & { readonly server: WorkloadRef }) | undefined =>
  clue.type === 'Dependency' && clue.server && clue.sources.some(({ type }) => type !== 'Error')
    ? { ...clue, server: clue.server }
    : undefined;

/** Returns a clause that says what a clue adds to the shift, or `undefined` if it adds nothing. */
type Corroborates = (
  clue: Clue,
  context: Context,
  all: readonly Clue[],
) => string | false | undefined;

const changedBackend: Corroborates = (clue, context) => {
  const change = backendIn(clue)
    ?.changes.filter(({ atMs }) => cameWith(context, atMs))
    .findLast((each) => (isDeploy(each) && !isRestartOnly(each)) || isManualScaling(each));
  return change && changeText({ ...change, fields: [] });
};

const restartedBackend: Corroborates = (clue, context) => {
  const { server } = backendIn(clue) ?? {};
  if (!server) return undefined;
  const hasRestarted = podsOf(context, server)
    .flatMap(({ containers }) => containers)
    .some(({ restartCount, startedAtMs }) => restartCount > 0 && cameWith(context, startedAtMs));
  return (
    (hasRestarted || replacementsIn(context, server).length > 0) &&
    `its backend ${server.name} was restarted`
  );
};

const failedBackend: Corroborates = (clue, context) => {
  const backend = backendIn(clue);
  return (
    backend?.state === 'Down' &&
    cameWith(context, backend.unreadySinceMs) &&
    `its backend ${backend.server.name} has no Ready pod`
  );
};

/** The probes of a pod that starts fail as a matter of course. */
const failingProbe: Corroborates = (clue, context) =>
  clue.type === 'Probe' &&
  podsOf(context, clue.workload).some(
    ({ uid, createdAtMs, deleting, ready }) =>
      createdAtMs < context.fromMs &&
      !deleting &&
      (!ready || clue.result === 'Redirect') &&
      clue.pods.some((pod) => pod.uid === uid),
  ) &&
  `a probe of ${clue.workload.name} ${clue.result === 'Redirect' ? 'is redirected' : 'fails'}`;

const frozenProcess: Corroborates = (clue) =>
  clue.type === 'Cpu' &&
  clue.stopped.some(({ isProbed }) => isProbed) &&
  `a pod of ${clue.workload.name} uses no CPU time`;

/** An error whose earlier rate is not known may be chronic, as in the log of a pod that an autoscaler has added. */
const isFrequent = ({ source, count, perMinute: { before, after } }: ErrorClue): boolean =>
  source !== 'Log' ||
  (before !== null &&
    count >= FREQUENT.count &&
    after >= Math.max(FREQUENT.perMinute, FREQUENT.rise * before));

/** Returns whether an error may be only what a program logs about a request that it has rejected with a status. */
export const mayBeOfRejection = (error: ErrorClue, status: number): boolean => {
  const [errorClass] = error.classes;
  if (error.source !== 'Log') return false;
  // A line with the status is about such a request, whatever text its client has put into it.
  if (!errorClass || new RegExp(`\\b${status}\\b`).test(textOfError(error))) return true;
  // So is a refused login, whose user name may have the words of any other class.
  if (error.classes.includes('LoginRefused')) return true;
  const isFailedCall = ERROR_TRAITS[errorClass].origin === 'Call' && error.server !== undefined;
  return !isFailedCall && !BEYOND_REQUESTS.includes(errorClass);
};

/** A client can write into the log of the workload, so it takes a crash, or the report of one of its stores. */
const loggedFault: Corroborates = (clue, { state, status }, all) => {
  if (clue.type !== 'Error' || !clue.continues || !isFrequent(clue)) return undefined;
  const [errorClass] = clue.classes;
  return (
    errorClass &&
    (clue.source === 'Crash' || isReportOfStore(clue, all.filter(backendIn), state)) &&
    !mayBeOfRejection(clue, status) &&
    `${clue.workload.name} logs ${ERROR_TRAITS[errorClass].description}`
  );
};

const onsetIn = ({ fromMs }: Context): UnixMs => fromMs + BEFORE_MS;

const changedWorker: Corroborates = (clue, context) => {
  if (clue.type !== 'Worker' || !context.awaitsResults) return undefined;
  const change = changeOfWorker(clue, onsetIn(context));
  return change && changeText({ ...change, fields: [] });
};

const stalledWorker: Corroborates = (clue, context) => {
  if (clue.type !== 'Worker' || !context.awaitsResults) return undefined;
  const stall = stallOf(clue, onsetIn(context));
  if (onlyLogsErrors(clue, onsetIn(context))) return undefined;
  return stall && `its worker ${clue.workload.name} ${STALL_TEXTS[stall]}`;
};

/** What lifts a shift from a warning to a page and a proposed fix. The first row that finds something is reported. */
const CLUES: readonly (readonly [Corroboration['type'], Corroborates])[] = [
  ['Deploy', changedBackend],
  ['Deploy', changedWorker],
  ['Clue', failedBackend],
  ['Clue', stalledWorker],
  ['Clue', frozenProcess],
  ['Clue', failingProbe],
  ['Clue', loggedFault],
  ['Restart', restartedBackend],
];

export const corroborationOf = (
  clues: readonly Clue[],
  context: Context,
): Corroboration | undefined => {
  for (const [type, corroborates] of CLUES)
    for (const clue of clues) {
      const text = corroborates(clue, context, clues);
      if (text) return { type, text };
    }
  const emptied = replacementsIn(context, context.workload).find((pod) => pod.hasEmptyDir);
  return (
    emptied && {
      type: 'Restart',
      text: `pod ${emptied.name} has replaced another, whose files in an emptyDir are gone`,
    }
  );
};

/**
 * Adds to each shift what corroborates it. A shift that stays alone is left out while its workload is slow, so that it
 * does not disturb the diagnosis of that.
 */
export const withCorroboratedShifts = (
  symptoms: readonly Evidence[],
  state: Context['state'],
  cluesOf: CluesOf,
): readonly Evidence[] => {
  const slow = new Set(
    symptoms.filter(({ detector }) => DELAY_DETECTORS.includes(detector)).map(subjectKey),
  );
  return symptoms.flatMap((evidence) => {
    const [{ workload }, shift] = [evidence.subject, evidence.outage?.shift];
    if (!workload || !shift || !isLoneShift(evidence.outage)) return evidence;
    const sinceMs = beganAtMs(evidence);
    const corroboration = corroborationOf(cluesOf(workload, sinceMs).clues, {
      state,
      workload,
      status: shift.status,
      awaitsResults: awaitsResults(shift),
      fromMs: sinceMs - BEFORE_MS,
      toMs: shift.latestMs ?? Number.NEGATIVE_INFINITY,
    });
    if (corroboration) return withCorroboration(evidence, corroboration);
    return slow.has(workload.uid) ? [] : evidence;
  });
};
