// SPDX-License-Identifier: Apache-2.0
/** The checks that follow what a workload and its backends log. Pure. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { AFTER_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import type { ErrorClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { FaultKind } from '../../../../base/domain/diagnosis/fault.ts';
import type { Leads } from '../model.ts';
import { isNear } from './backends.ts';
import { originOf, repeats } from './error-meanings.ts';
import {
  behind,
  type Check,
  cluesAt,
  LIKELY,
  named,
  ONLY_LOGS,
  ofError,
  serverOf,
  storeBehind,
  tellingError,
  whatOf,
} from './leads.ts';
import { declaredBackendsOf, isStore, onsetOf, suspectAt } from './surroundings.ts';

const kindAt = ({ around }: Leads, server: WorkloadRef): FaultKind =>
  isStore(around, server) ? 'Database' : 'Code';

export const noSpace: Check = (leads) => {
  const { clues, errors, backends, fault, own } = leads;
  const logged = clues
    .filter((each) => each.type === 'Volume')
    .find(({ workload }) =>
      errors.some((each) => each.workload.uid === workload.uid && each.classes.includes('NoSpace')),
    );
  const [measured] = backends.flatMap(({ server }) =>
    (fault.disturbance?.fullClaims ?? []).flatMap(({ workloadUid, claim }) =>
      workloadUid === server.uid && (own?.classes[0] ?? 'NoSpace') === 'NoSpace'
        ? { workload: server, claim }
        : [],
    ),
  );
  const full = logged ?? measured;
  return (
    full &&
    named(
      leads,
      {
        ...suspectAt(full.workload, 'Volume', LIKELY, `volume ${full.claim} has no space left`),
        errorClass: 'NoSpace',
      },
      logged ? ONLY_LOGS : 'a full volume need not fail requests',
    )
  );
};

/** Where only a port suggests the call, the time must. */
const isCalled = ({ around, client, fault, own }: Leads, error: ErrorClue): boolean =>
  own !== undefined ||
  declaredBackendsOf(around, client.uid).some(({ server }) => server.uid === error.workload.uid) ||
  (Math.abs(error.firstMs - onsetOf(fault)) <= AFTER_MS.reported &&
    (error.source !== 'Log' || error.count >= 10));

/**
 * Servers log what other clients get wrong too, so the client must not tell another story.
 * @returns 2: the client has the same error. 1: nothing speaks against it. 0: it explains nothing.
 */
const fitOf = (leads: Leads, error: ErrorClue): number => {
  const { own, clues } = leads;
  const origin = originOf(error);
  if (origin === 'Call') return 0;
  if (own && (own.classes.some((each) => error.classes.includes(each)) || repeats(own, error)))
    return 2;
  const isOnPath =
    !own?.server ||
    [own.server, ...behind(leads, own.server)].some(({ uid }) => uid === error.workload.uid);
  const isOwn = own && originOf(own) === 'Process' && own.classes[0] !== 'ProgramBug';
  const failsRequests =
    origin !== undefined || cluesAt(clues, 'Responses', error.workload).length > 0;
  const isNew = error.source !== 'Log' || error.perMinute.before !== null;
  return Number(isOnPath && !isOwn && failsRequests && isNew && isCalled(leads, error));
};

/** Of those that fit best, the deepest. */
export const errorOfBackend = (leads: Leads): ErrorClue | undefined => {
  const scoreOf = (error: ErrorClue): number =>
    2 * fitOf(leads, error) + Number(isStore(leads.around, error.workload));
  return leads.backends
    .flatMap(({ server }) => tellingError(leads.errors, server) ?? [])
    .filter((each) => fitOf(leads, each) > 0)
    .sort((a, b) => scoreOf(a) - scoreOf(b))
    .at(-1);
};

export const backendError: Check = (leads) => {
  const error = errorOfBackend(leads);
  if (error === undefined) return undefined;
  const isPaused = error.source === 'State' && error.classes[0] === 'ServerState';
  const what = isPaused ? 'that it is paused or in maintenance' : whatOf(error);
  return named(
    leads,
    ofError(
      error.workload,
      isPaused ? 'Silent' : kindAt(leads, error.workload),
      error,
      `it logs ${what} since ${leads.client.name} began to fail`,
    ),
  );
};

export const backendRejects: Check = (leads) => {
  const { own, client } = leads;
  const first = own && originOf(own) === 'Server' ? serverOf(leads, own) : undefined;
  if (!own || !first) return undefined;
  const server = storeBehind(leads, first);
  return named(
    leads,
    ofError(server, kindAt(leads, server), own, `its client ${client.name} logs ${whatOf(own)}`),
  );
};

export const ownError: Check = (leads) => {
  const { own, client } = leads;
  return own && originOf(own) === 'Process'
    ? named(leads, ofError(client, 'Code', own, `it logs ${whatOf(own)}`))
    : undefined;
};

export const backendSilent: Check = (leads) => {
  const { own, errors, backends } = leads;
  const isCallError = (error?: ErrorClue): error is ErrorClue =>
    error !== undefined && originOf(error) === 'Call' && error.classes[0] !== 'PoolExhausted';
  // A proxy that cannot reach its server says more than its client does.
  const error = [
    own,
    ...backends
      .filter(({ server }) => !own?.server || own.server.uid === server.uid)
      .map(({ server }) => tellingError(errors, server)),
  ]
    .filter(isCallError)
    .findLast((each) => serverOf(leads, each));
  const backend =
    error && backends.find(({ server }) => server.uid === serverOf(leads, error)?.uid);
  if (!error || !backend) return undefined;
  const { server, state, restartedMs } = backend;
  const isUp = state === 'Ready' || state === 'Degraded';
  // The client may be keeping dead connections, and a proxy may only wait for its own server.
  const mayBeStale =
    (restartedMs !== undefined || error.classes[0] === 'ConnectionLost') &&
    !error.survivesRestart &&
    !leads.wasTried;
  const mayWait = error.classes.includes('Timeout') && behind(leads, server).length > 0;
  if (isUp && (mayBeStale || mayWait)) return undefined;
  return named(
    leads,
    ofError(
      server,
      isUp ? 'Silent' : 'Unavailable',
      error,
      `its client ${error.workload.name} logs ${whatOf(error)}`,
    ),
  );
};

/** `BackendDown` leaves out a backend that only its port suggests, and one that a deploy is replacing. */
export const backendNotReady: Check = (leads) => {
  const down = leads.backends.findLast(
    ({ state, changes, unreadySinceMs = changes.at(-1)?.atMs ?? 0 }) =>
      state === 'Down' && isNear(unreadySinceMs, leads.fault),
  );
  const text = `it has had no Ready pod since about when ${leads.client.name} began to fail`;
  return (
    down &&
    named(
      leads,
      suspectAt(down.server, 'Unavailable', LIKELY, text),
      'nothing observes the calls to it',
    )
  );
};

/** A program that fails on a call logs why. One that responds with 503 and logs no error means to. */
export const maintenance: Check = (leads) => {
  const { clues, client, errors, around } = leads;
  const { checked } = around.investigationOf(client.uid);
  const isQuiet =
    errors.length === 0 &&
    leads.backends.every(({ state }) => state === 'Ready') &&
    checked.some(({ what }) => what === 'Logs') &&
    checked.every(({ what, result }) => what !== 'Logs' || result === 'Read');
  const refuses = [
    ...cluesAt(clues, 'Responses', client).filter(({ continues }) => continues),
    ...cluesAt(clues, 'Probe', client),
  ].some(({ status }) => status === 503);
  if (!isQuiet || !refuses || leads.hangs) return undefined;
  const text = 'it responds with status 503, and neither it nor a backend logs a new error';
  return named(
    leads,
    { ...suspectAt(client, 'Code', LIKELY, text), errorClass: 'ServerState' },
    'a program may also respond so because of a dependency',
  );
};
