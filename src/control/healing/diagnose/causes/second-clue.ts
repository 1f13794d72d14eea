// SPDX-License-Identifier: Apache-2.0
/**
 * One client can get any text into a log, and with it a shift of responses or some failed requests. So a log alone
 * neither blames another workload nor hastens a restart. This file says what counts as a second clue.
 */

import { FAILS_ALL } from '../../../../base/domain/actions/trial.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { Clue, ErrorClue } from '../../../../base/domain/diagnosis/clue.ts';
import { type Evidence, isLogText } from '../../../../base/domain/evidence/evidence.ts';
import { isReportOfStore } from '../../detect/investigate/store-errors.ts';
import type { Fault, Leads } from '../model.ts';
import { isNearOnset } from './backends.ts';
import { originOf } from './error-meanings.ts';
import { ONLY_LOGS } from './leads.ts';
import { withFirst } from './surroundings.ts';

/** From this share on, failed requests are not put down to one client. */
const MANY_ERRORS = 0.3;

/** Returns whether one client can cause a symptom. */
const isWithinReach = (symptom: Evidence, minShare = MANY_ERRORS): boolean => {
  if (symptom.outage) return symptom.outage.shift !== undefined;
  return (symptom.measures['errorShare'] ?? 1) < minShare || isLogText(symptom);
};

/** Returns whether the failing workload shows nothing that one of its clients could not have caused. */
export const mayComeFromClient = (leads: Leads, minShare = MANY_ERRORS): boolean => {
  const { fault, clues, client, own, hangs } = leads;
  // A shift has responses, so it is no hang, whatever kind of fault it is ranked as.
  if (hangs && fault.symptoms.some(({ outage }) => !outage)) return false;
  const failsProbe = clues.some(
    ({ type, workload }) => type === 'Probe' && workload.uid === client.uid,
  );
  return (
    fault.symptoms.every((each) => isWithinReach(each, minShare)) &&
    !failsProbe &&
    own?.source !== 'Crash'
  );
};

const showsFaultOf = (clue: Clue, { uid }: WorkloadRef, leads: Leads): boolean => {
  if (clue.type === 'Dependency' && clue.server?.uid === uid) {
    // The pods that a scaling adds are new, and not Ready at first.
    const wasScaled = clue.changes.some(
      ({ kind, atMs }) => kind === 'Replicas' && isNearOnset(atMs, leads.fault),
    );
    const isUnsteady = clue.state === 'Degraded' || clue.restartedMs !== undefined;
    return clue.state === 'Down' || clue.state === 'Stopped' || (isUnsteady && !wasScaled);
  }
  if (clue.workload.uid !== uid) return false;
  if (clue.type === 'Cpu') return clue.isBusy || clue.stopped.some(({ isProbed }) => isProbed);
  if (clue.type !== 'Error') return clue.type === 'Probe';
  // Any client can also make a store log a lost connection.
  const mayBeOfClient = clue.source === 'Log' && originOf(clue) === 'Call';
  return leads.errors.includes(clue) && !mayBeOfClient && isBeyondClients(clue, leads);
};

const isBeyondClients = (error: ErrorClue, { clues, around }: Leads): boolean =>
  error.source === 'Crash' || isReportOfStore(error, clues, around.state);

/**
 * Returns whether more than a client's text speaks against a backend: its own pods, CPU time or log, or more harm than
 * one client does. If only a log links the two workloads, nearly all requests must fail.
 * @param error the error that points to the backend, which may be the report of a proxy in front of it
 */
export const hasSecondClue = (leads: Leads, server: WorkloadRef, error?: ErrorClue): boolean => {
  const { clues } = leads;
  const isLinked = clues.some(
    (clue) =>
      clue.type === 'Dependency' &&
      clue.server?.uid === server.uid &&
      clue.sources.some(({ type }) => type !== 'Error'),
  );
  return (
    !mayComeFromClient(leads, isLinked ? MANY_ERRORS : FAILS_ALL) ||
    (error !== undefined && isBeyondClients(error, leads)) ||
    clues.some((clue) => showsFaultOf(clue, server, leads))
  );
};

/** While few requests fail, a log neither confirms a cause nor singles out a pod. A trigger on a log is the user's choice. */
export const doubtLoggedCause = (fault: Fault): Fault => {
  const { disturbance, symptoms } = fault;
  if (!disturbance?.suspects[0].isOnlyLogged || disturbance.suspects[0].kind !== 'Code')
    return fault;
  if (symptoms.every(isLogText) || !symptoms.every((each) => isWithinReach(each))) return fault;
  const doubt = disturbance.doubt ?? ONLY_LOGS;
  return { symptoms, disturbance: { ...withFirst(disturbance, { podUid: null }), doubt } };
};
