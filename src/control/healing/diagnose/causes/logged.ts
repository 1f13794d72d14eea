// SPDX-License-Identifier: Apache-2.0
/**
 * The checks that follow what a failing workload, the client, and its backends log. `Leads.own` is the client's main
 * error. checks.ts has the order of the checks, and leads.ts the helpers that they share.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { AFTER_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import type { ErrorClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { Suspect } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { FaultKind } from '../../../../base/domain/diagnosis/fault.ts';
import { errorHas } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import type { Backend, Leads } from '../model.ts';
import { isNearOnset } from './backends.ts';
import { isSignificant, originOf, quotesServerError } from './error-meanings.ts';
import {
  blameSuspect,
  cluesAt,
  describeError,
  directBackendsOf,
  type FollowLead,
  LEAD_PROBABILITY,
  mainErrorOf,
  ONLY_LOGS,
  soleItem,
  storeBehind,
  suspectFromError,
} from './leads.ts';
import { FULL_VOLUME_DOUBT } from './measured.ts';
import { failsByItself } from './own-errors.ts';
import { hasSecondClue } from './second-clue.ts';
import { type OutsideServer, outsideServerOf, serverOf } from './servers.ts';
import { declaredBackendsOf, isStore, onsetOf, suspectAt } from './surroundings.ts';

const kindAt = ({ around }: Leads, server: WorkloadRef): FaultKind =>
  isStore(around, server) ? 'Database' : 'Code';

/** A server that refuses what a newly deployed client asks for is a witness, unless a backend has changed too. */
const isRefusalOfDeploy = ({ isJustDeployed, backends, fault }: Leads, error: ErrorClue): boolean =>
  isJustDeployed === true &&
  errorHas(error.classes[0], 'mayComeFromRequest') &&
  !backends.some(({ changes }) => changes.some(({ atMs }) => isNearOnset(atMs, fault)));

/** Finds a volume whose workload logs that it has no space left. */
const loggedFullVolume = (leads: Leads) => {
  const { around, client, clues, errors } = leads;
  return clues
    .filter((clue) => clue.type === 'Volume')
    .filter(({ workload }) => workload.uid === client.uid || hasSecondClue(leads, workload))
    .find(({ workload }) =>
      cluesAt(errors, 'Error', workload).some(({ classes, firstMs }) => {
        if (!classes.includes('NoSpace')) return false;
        const isOwn = workload.uid === client.uid;
        const isRepeated = cluesAt(errors, 'Error', client).some((each) =>
          each.classes.includes('NoSpace'),
        );
        return isOwn || isRepeated || !failsByItself(around, client.uid, workload.uid, firstMs);
      }),
    );
};

/** Finds a backend's volume that metrics show as full, unless the client logs another kind of error. */
const measuredFullVolume = ({ backends, fault, own }: Leads) => {
  const clientErrorClass = own?.classes[0];
  if (clientErrorClass !== undefined && clientErrorClass !== 'NoSpace') return undefined;
  for (const { server } of backends) {
    const full = fault.disturbance?.fullClaims?.find(
      ({ workloadUid }) => workloadUid === server.uid,
    );
    if (full) return { workload: server, claim: full.claim };
  }
  return undefined;
};

/** Blames the workload whose volume is full. */
export const noSpace: FollowLead = (leads) => {
  const logged = loggedFullVolume(leads);
  const volume = logged ?? measuredFullVolume(leads);
  if (volume === undefined) return undefined;
  const text = `volume ${volume.claim} has no space left`;
  const suspect = suspectAt(volume.workload, 'Volume', LEAD_PROBABILITY, text);
  const doubt = logged ? ONLY_LOGS : FULL_VOLUME_DOUBT;
  return blameSuspect(leads, { ...suspect, errorClass: 'NoSpace' }, doubt);
};

/** How often a backend must log an error if only its port suggests that the client calls it. */
const MIN_COUNT_IF_UNDECLARED = 10;

/**
 * Returns whether the client seems to call the backend with this error. Without other evidence, the timing must fit.
 */
const isCalled = ({ around, client, fault, own }: Leads, error: ErrorClue): boolean => {
  // `fitOf` has already made sure that the client's error does not point elsewhere.
  const clientLogsError = own !== undefined;
  if (clientLogsError) return true;
  if (
    declaredBackendsOf(around, client.uid).some(({ server }) => server.uid === error.workload.uid)
  )
    return true;
  const beganAtOnset = Math.abs(error.firstMs - onsetOf(fault)) <= AFTER_MS.reported;
  return beganAtOnset && (error.source !== 'Log' || error.count >= MIN_COUNT_IF_UNDECLARED);
};

/** Anyone can try a wrong password. A few refusals that no caller repeats do not explain another error of the client. */
const isStrayLogin = ({ own, errors }: Leads, error: ErrorClue): boolean =>
  error.classes[0] === 'LoginRefused' &&
  error.count < MIN_COUNT_IF_UNDECLARED &&
  own !== undefined &&
  own.classes.length > 0 &&
  errors.every(
    ({ workload, classes }) =>
      workload.uid === error.workload.uid || !classes.includes('LoginRefused'),
  );

/** How well a backend's error explains the client's failures. */
const FIT = { none: 0, plausible: 1, sameError: 2 } as const;

/**
 * Returns the `FIT` of a backend's error. Servers also log what other clients get wrong, so the client's own error
 * must not point elsewhere.
 */
const fitOf = (leads: Leads, error: ErrorClue): number => {
  const { own, clues } = leads;
  const origin = originOf(error);
  // The backend's own call has failed, so the fault lies further on. `backendSilent` follows such errors.
  if (origin === 'Call' || isRefusalOfDeploy(leads, error)) return FIT.none;
  const sharesClass = own?.classes.some((each) => error.classes.includes(each));
  if (own && (sharesClass || quotesServerError(own, error))) return FIT.sameError;

  // If the client's error names a server, only that server and its own backends can be at fault.
  const isOnPath =
    !own?.server ||
    [own.server, ...directBackendsOf(leads, own.server)].some(
      ({ uid }) => uid === error.workload.uid,
    );
  const clientFailsByItself = own && originOf(own) === 'Process' && own.classes[0] !== 'ProgramBug';
  if (!isOnPath || clientFailsByItself) return FIT.none;
  if (isStrayLogin(leads, error)) return FIT.none;
  // An error without a class may be harmless, so it counts only if the backend also responds with server errors.
  const failsRequests =
    origin !== undefined || cluesAt(clues, 'Responses', error.workload).length > 0;
  const isKnownToBeNew = error.source !== 'Log' || error.perMinute.before !== null;
  return failsRequests && isKnownToBeNew && isCalled(leads, error) ? FIT.plausible : FIT.none;
};

/** Picks the backend error that fits best. On a tie a store wins, and then the deepest backend. */
export const errorOfBackend = (leads: Leads): ErrorClue | undefined => {
  // The factor 2 makes the fit outweigh being a store. The backends are listed nearest first and the sort is stable, so
  // among equal scores the last is the deepest.
  const scoreOf = (error: ErrorClue): number =>
    2 * fitOf(leads, error) + Number(isStore(leads.around, error.workload));
  return leads.backends
    .flatMap(({ server }) => mainErrorOf(leads.errors, server) ?? [])
    .filter((each) => fitOf(leads, each) > FIT.none)
    .sort((a, b) => scoreOf(a) - scoreOf(b))
    .at(-1);
};

/** Blames a backend that logs an error which fits the client's failures. */
export const backendError: FollowLead = (leads) => {
  const error = errorOfBackend(leads);
  if (error === undefined) return undefined;
  const failsRequests = cluesAt(leads.clues, 'Responses', error.workload).length > 0;
  if (!failsRequests && !hasSecondClue(leads, error.workload)) return undefined;
  const isPaused = error.source === 'State' && error.classes[0] === 'ServerState';
  const description = isPaused ? 'that it is paused or in maintenance' : describeError(error);
  const kind = isPaused ? 'Silent' : kindAt(leads, error.workload);
  const text = `it logs ${description} since ${leads.client.name} began to fail`;
  return blameSuspect(leads, suspectFromError(error.workload, kind, error, text));
};

/** Blames the backend whose error response the client logs. */
export const backendRejects: FollowLead = (leads) => {
  const { own, client } = leads;
  if (!own || originOf(own) !== 'Server' || isRefusalOfDeploy(leads, own)) return undefined;
  const responder = serverOf(leads, own);
  if (!responder) return undefined;
  const server = storeBehind(leads, responder);
  if (!hasSecondClue(leads, server)) return undefined;
  const text = `its client ${client.name} logs ${describeError(own)}`;
  return blameSuspect(leads, suspectFromError(server, kindAt(leads, server), own, text));
};

/** Blames the client for an error that arises in its own process, or from its own deploy. */
export const ownError: FollowLead = (leads) => {
  const { own, client } = leads;
  if (!own || (originOf(own) !== 'Process' && !isRefusalOfDeploy(leads, own))) return undefined;
  return blameSuspect(
    leads,
    suspectFromError(client, 'Code', own, `it logs ${describeError(own)}`),
  );
};

/** Returns whether a call got no response. With an exhausted pool, the call has never left the client. */
const isCallError = (error: ErrorClue | undefined): error is ErrorClue =>
  error !== undefined && originOf(error) === 'Call' && error.classes[0] !== 'PoolExhausted';

/** Finds the deepest failed call to a known server. A proxy that cannot reach its server says more than its client. */
const deepestCallError = (leads: Leads): ErrorClue | undefined => {
  const { own, errors, backends } = leads;
  const backendErrors = backends
    .filter(({ server }) => !own?.server || own.server.uid === server.uid)
    .map(({ server }) => mainErrorOf(errors, server));
  return [own, ...backendErrors].filter(isCallError).findLast((error) => serverOf(leads, error));
};

/** Blames a backend that its caller cannot reach. */
export const backendSilent: FollowLead = (leads) => {
  const error = deepestCallError(leads);
  if (!error) return undefined;
  const serverUid = serverOf(leads, error)?.uid;
  const backend = leads.backends.find(({ server }) => server.uid === serverUid);
  if (!backend || !hasSecondClue(leads, backend.server, error)) return undefined;

  const { server, state, restartedMs } = backend;
  const isUp = state === 'Ready' || state === 'Degraded';
  const mayHaveDroppedConnections =
    restartedMs !== undefined || error.classes[0] === 'ConnectionLost';
  const clientMayKeepDeadConnections =
    mayHaveDroppedConnections && !error.survivesRestart && !leads.wasTried;
  const mayWaitForOwnServer =
    error.classes.includes('Timeout') && directBackendsOf(leads, server).length > 0;
  // A backend with Ready pods is not blamed while there is a likelier explanation: the client still uses connections
  // that the backend has dropped, or the backend is itself waiting for a server behind it.
  if (isUp && (clientMayKeepDeadConnections || mayWaitForOwnServer)) return undefined;

  const text = `its client ${error.workload.name} logs ${describeError(error)}`;
  return blameSuspect(
    leads,
    suspectFromError(server, isUp ? 'Silent' : 'Unavailable', error, text),
  );
};

/** Words an outside server with nothing that only a log says, because the cause goes into notifications. */
const outsideSuspect = (
  client: WorkloadRef,
  error: ErrorClue,
  { host, setting }: OutsideServer,
): Suspect => {
  const stores = error.protocols?.includes('HTTP') ? [] : (error.protocols ?? []);
  const noun = stores.length === 0 ? 'service' : `${soleItem(stores) ?? 'database'} server`;
  const name = host ?? `an ${setting || error.host ? 'outside' : 'unknown'} ${noun}`;
  const inSetting = host ? 'names the host in its setting' : 'fits the server in its setting';
  const elsewhere = error.host
    ? 'names a host outside the namespace'
    : 'fits none of its known backends';
  const sign = setting ? `${inSetting} ${setting}` : elsewhere;
  const text = `${client.name} logs ${describeError(error)}, and the error ${sign}`;
  const kind = stores.length > 0 && originOf(error) === 'Server' ? 'Database' : 'Upstream';
  return {
    ...suspectFromError({ ...client, name }, kind, error, text),
    party: { name, workload: null, namespace: client.namespace },
  };
};

/** Blames a server outside the namespace that the client's error is about. Nothing is known of that server's state. */
export const outsideService: FollowLead = (leads) => {
  const { own, client } = leads;
  const server = own && outsideServerOf(leads, own);
  if (!server) return undefined;
  // An error without a class must have the words of a call, and name a host from the settings or precede an exit.
  const isUnknownCallError =
    own.classes.length === 0 &&
    Boolean(own.host && own.protocols?.length) &&
    (server.host !== undefined || own.source === 'Crash');
  if (originOf(own) !== 'Server' && !isCallError(own) && !isUnknownCallError) return undefined;
  const blamed = blameSuspect(leads, outsideSuspect(client, own, server));
  // That the client depends on this server is only what its log says.
  const victims = blamed.victims.map((each, index) =>
    index === 0 ? { ...each, text: `it logs ${describeError(own)}` } : each,
  );
  return { ...blamed, victims };
};

/**
 * Blames a backend that is down but that `BackendDown` leaves out: only its port suggests the call, or a deploy is
 * replacing it.
 */
export const backendNotReady: FollowLead = (leads) => {
  const backend = leads.backends.findLast(({ state, changes, unreadySinceMs }) => {
    // A backend without pods has no `unreadySinceMs`. Its last change, which probably removed them, dates the outage.
    const downSinceMs = unreadySinceMs ?? changes.at(-1)?.atMs ?? 0;
    return state === 'Down' && isNearOnset(downSinceMs, leads.fault);
  });
  if (backend === undefined) return undefined;
  const text = `it has had no Ready pod since about when ${leads.client.name} began to fail`;
  const suspect = suspectAt(backend.server, 'Unavailable', LEAD_PROBABILITY, text);
  return blameSuspect(leads, suspect, 'nothing observes the calls to it');
};

/**
 * Blames what the client's processes have kept from a short fault of a backend, such as dead connections or a cached
 * failure. The backend's errors have ended, and the client's error began with them and goes on.
 */
export const staleState: FollowLead = (leads) => {
  const { own, client, clues, errors, backends } = leads;
  if (!own?.continues || own.source !== 'Log' || own.survivesRestart || leads.wasTried)
    return undefined;
  // Any other error says that a server fails now, or that the client still waits for one.
  if (own.classes.length > 0 && own.classes[0] !== 'ConnectionLost') return undefined;
  const isWell = ({ server, state }: Backend): boolean =>
    state === 'Ready' && cluesAt(errors, 'Error', server).length === 0;
  if (!backends.every(isWell)) return undefined;
  // A short fault leaves few lines, which count if the client has logged the same error.
  const isRepeatedByClient = ({ classes: [errorClass] }: ErrorClue): boolean =>
    cluesAt(clues, 'Error', client).some(({ classes }) => classes[0] === errorClass);
  // Of a busy log only the end is read, so the first of the client's errors may be unknown, and the onset stands for it.
  const cameAtOnset = (error: ErrorClue): boolean =>
    (isSignificant(error) || isRepeatedByClient(error)) &&
    error.classes.length > 0 &&
    isNearOnset(error.firstMs, leads.fault);
  const backend = backends.find(({ server }) => cluesAt(clues, 'Error', server).some(cameAtOnset));
  if (backend === undefined) return undefined;
  const text = `it has kept failing since a short fault of ${backend.server.name}, whose errors have ended, so its process seems to hold state from that time`;
  return blameSuspect(leads, suspectFromError(client, 'Code', own, text));
};

/**
 * Blames the client for a maintenance mode. A program that fails on a call logs why, so one that responds with 503
 * and logs no error probably does that on purpose.
 */
export const maintenance: FollowLead = (leads) => {
  const { clues, client, errors, around } = leads;
  const { checked } = around.investigationOf(client.uid);
  const logReads = checked.filter(({ what }) => what === 'Logs');
  const allLogsWereRead = logReads.length > 0 && logReads.every(({ result }) => result === 'Read');
  const backendsAreReady = leads.backends.every(({ state }) => state === 'Ready');
  const isQuiet = errors.length === 0 && allLogsWereRead && backendsAreReady;
  const respondsWith503 = [
    ...cluesAt(clues, 'Responses', client).filter(({ continues }) => continues),
    ...cluesAt(clues, 'Probe', client),
  ].some(({ status }) => status === 503);
  if (!isQuiet || !respondsWith503 || leads.hangs) return undefined;
  const text = 'it responds with status 503, and neither it nor a backend logs a new error';
  return blameSuspect(
    leads,
    { ...suspectAt(client, 'Code', LEAD_PROBABILITY, text), errorClass: 'ServerState' },
    'a program may also respond so because of a dependency',
  );
};
