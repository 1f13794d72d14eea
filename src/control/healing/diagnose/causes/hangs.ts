// SPDX-License-Identifier: Apache-2.0
/**
 * The checks for requests that hang. A program that hangs seldom logs anything, so these checks mostly read CPU time
 * and probes. checks.ts has their order, and leads.ts the helpers that they share.
 */

import type { CpuClue, ErrorClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { Leads } from '../model.ts';
import { isStatementTimeout, originOf, wasGivenUp } from './error-meanings.ts';
import {
  blameSuspect,
  cluesAt,
  type FollowLead,
  failsSoundProbe,
  LEAD_PROBABILITY,
  mainErrorOf,
  PROBE_PROVEN_MS,
  soleItem,
  storeBehind,
} from './leads.ts';
import { hasSecondClue } from './second-clue.ts';
import { serverOf } from './servers.ts';
import { declaredBackendsOf, isStore, livingPods, onsetOf, suspectAt } from './surroundings.ts';

/**
 * Returns whether the client waits for a call: it logs a call without a response or, if it logs no known error, it
 * hangs. If it fails with another error, it may never get to its calls, and a backend may be idle just for that reason.
 */
const waitsForCall = ({ own: clientError, hangs }: Leads): boolean => {
  const origin = clientError && originOf(clientError);
  return origin === undefined ? hangs : origin === 'Call';
};

/**
 * Picks the frozen workload among those that use no CPU time. In a chain such as web -> api -> db, several may be idle:
 * - A probe makes a program use CPU time, unless it is frozen or blocked in a call to one that is. So among the probed
 *   workloads, the deepest in the chain is the frozen one.
 * - A workload without a probe is also idle if no requests reach it, as behind a frozen one. So among those, the
 *   nearest to the client is the frozen one.
 */
const frozenWorkloadClue = (leads: Leads): CpuClue | undefined => {
  const { clues, client, backends, wasTried } = leads;
  const servers = backends.map(({ server }) => server);
  // If a new pod of the client has failed too, the client's process is not what is frozen.
  const candidates = wasTried ? servers : [client, ...servers];
  const idle = candidates
    .flatMap((workload) => cluesAt(clues, 'Cpu', workload))
    .filter(({ stopped }) => stopped.length > 0);
  const deepestProbed = idle.findLast(({ stopped }) => stopped.some(({ isProbed }) => isProbed));
  if (deepestProbed) return deepestProbed;
  const [nearest] = idle;
  return nearest && waitsForCall(leads) && hasSecondClue(leads, nearest.workload)
    ? nearest
    : undefined;
};

/** Blames a workload that has used no CPU time since the failures began. */
export const frozen: FollowLead = (leads) => {
  const clue = frozenWorkloadClue(leads);
  if (clue === undefined) return undefined;
  const { workload, stopped } = clue;
  // A pod is named only if it is the one frozen replica among several.
  const pod = livingPods(leads.around, workload.uid).length > 1 ? soleItem(stopped) : undefined;
  const text = `${pod ? `its pod ${pod.name}` : 'it'} has used no CPU time since the failures began`;
  return blameSuspect(
    leads,
    { ...suspectAt(workload, 'Silent', LEAD_PROBABILITY, text), podUid: pod?.uid ?? null },
    'a program that waits for something else may use none either',
  );
};

/**
 * Returns whether an error points to something other than waiting statements. Too many connections and program errors
 * do not, because waiting statements cause both.
 */
const givesOtherReason = (error: ErrorClue): boolean => {
  const origin = originOf(error);
  if (origin === undefined || origin === 'Call') return false;
  return error.classes[0] !== 'TooManyConnections' && error.classes[0] !== 'ProgramBug';
};

/** Finds the error of a canceled statement, unless the client or a backend logs another reason. */
const canceledStatement = ({ errors, client, backends }: Leads): ErrorClue | undefined => {
  const hasOtherReason = [client, ...backends.map(({ server }) => server)]
    .flatMap((workload) => mainErrorOf(errors, workload) ?? [])
    .some(givesOtherReason);
  return hasOtherReason ? undefined : errors.findLast(isStatementTimeout);
};

/**
 * Blames a database whose statements are canceled. Its CPU use shows whether it was working on them, or waiting for a
 * lock.
 */
export const statementsWait: FollowLead = (leads) => {
  const { around, clues, client, hangs } = leads;
  const error = canceledStatement(leads);
  if (!error) return undefined;
  const isLoggedByStore = error.workload.uid !== client.uid && isStore(around, error.workload);
  const server = isLoggedByStore ? error.workload : serverOf(leads, error);
  if (!server) return undefined;

  const store = storeBehind(leads, server);
  if (!hasSecondClue(leads, store, error)) return undefined;
  const cpu = cluesAt(clues, 'Cpu', store).find(({ seenMs }) => seenMs >= error.firstMs);
  const text = 'its statements are canceled before they complete';
  if (cpu?.isBusy) {
    const suspect = suspectAt(
      store,
      'SlowQuery',
      LEAD_PROBABILITY,
      `${text}, and its CPU use has risen`,
    );
    return blameSuspect(leads, suspect);
  }
  // `isBusy` is `null` if the earlier CPU use is unknown, so only `false` shows that the database is not working.
  const waitsForLock = cpu?.isBusy === false && (hangs || wasGivenUp(error));
  if (waitsForLock) {
    const suspect = suspectAt(
      store,
      'Database',
      LEAD_PROBABILITY,
      `${text}, though its CPU use has not risen`,
    );
    return blameSuspect(
      leads,
      { ...suspect, errorClass: 'Locked' },
      'a slow disk would make its statements wait too',
    );
  }
  // Nothing shows why the statements take so long, so only the timeout is reported.
  const suspect = suspectAt(store, 'Database', LEAD_PROBABILITY, text);
  return blameSuspect(leads, { ...suspect, errorClass: 'Timeout' });
};

/**
 * Blames the only busy store of a client that waits. By default, a slow statement logs nothing. The client must be
 * idle, because more requests would keep both busy.
 */
export const backendBusy: FollowLead = (leads) => {
  const { clues, client, around, hangs } = leads;
  const [busyStore, anotherBusyStore] = declaredBackendsOf(around, client.uid)
    .filter(({ server }) => isStore(around, server))
    .flatMap(({ server }) => cluesAt(clues, 'Cpu', server))
    .filter(({ isBusy }) => isBusy);
  const isClientIdle = cluesAt(clues, 'Cpu', client).some(({ isBusy }) => isBusy === false);
  if (!busyStore || anotherBusyStore || !isClientIdle) return undefined;
  if (!hangs && !waitsForCall(leads)) return undefined;
  const text = `its CPU use has risen, while ${client.name} waits and uses no more than before`;
  return blameSuspect(
    leads,
    suspectAt(busyStore.workload, 'SlowQuery', LEAD_PROBABILITY, text),
    'nothing observes its statements',
  );
};

const clientProbeTimesOut = ({ clues, client }: Leads): boolean =>
  cluesAt(clues, 'Probe', client).some(({ result }) => result === 'Timeout');

/** Returns whether the kubelet has killed a container of the client that started after the onset. */
const wasKilledAgain = (leads: Leads): boolean =>
  failsSoundProbe(leads) &&
  livingPods(leads.around, leads.client.uid)
    .flatMap(({ facts }) => facts.containers)
    .some(({ lastTermination: end }) => {
      if (!end) return false;
      // If it is not known how long the container ran, this is -Infinity, and the run does not count as a new one.
      const startedMs = end.finishedAtMs - (end.ranMs ?? Infinity);
      return startedMs > onsetOf(leads.fault);
    });

/** If a new process of the client hangs like the old one, the fault is likely in its only backend. */
export const newProcessHangs: FollowLead = (leads) => {
  const { fault, client, wasTried } = leads;
  const backend = soleItem(leads.backends);
  const hangs = fault.disturbance?.suspects[0].kind === 'Silent' || clientProbeTimesOut(leads);
  if (!backend || !hangs) return undefined;
  if (!wasTried && !wasKilledAgain(leads)) return undefined;
  const text = `it is the only known backend of ${client.name}, whose new processes hang too`;
  return blameSuspect(
    leads,
    suspectAt(backend.server, 'Silent', LEAD_PROBABILITY, text),
    'nothing observes the calls to it',
  );
};

/** Returns whether each of several replicas fails a probe by a timeout, after it had long passed that probe. */
const allProbesTimeOut = (leads: Leads): boolean => {
  const { clues, client, around } = leads;
  const timedOut = cluesAt(clues, 'Probe', client)
    .filter(({ result }) => result === 'Timeout')
    .flatMap(({ pods }) => pods.map(({ uid }) => uid));
  // The Events of only some pods are read.
  const read = around
    .investigationOf(client.uid)
    .checked.find(({ workload, what }) => what === 'Events' && workload.uid === client.uid);
  const replicas = Math.min(livingPods(around, client.uid).length, read?.pods ?? Infinity);
  return replicas > 1 && new Set(timedOut).size >= replicas && failsSoundProbe(leads);
};

/**
 * Replicas seldom hang at the same time by themselves, so their only backend is blamed, unless it has been restarted
 * since. The kubelet need not have restarted them: without a liveness probe, it never does.
 */
export const replicasHang: FollowLead = (leads) => {
  const { fault, client, around } = leads;
  const backend = soleItem(leads.backends);
  // A sample of CPU time that is due may show which process is frozen.
  if (!backend || leads.awaitsCpu || !allProbesTimeOut(leads)) return undefined;
  const hasOldProcess = livingPods(around, backend.server.uid)
    .flatMap(({ facts }) => facts.containers)
    .some(({ startedAtMs }) => (startedAtMs ?? Infinity) < onsetOf(fault));
  if (!hasOldProcess) return undefined;
  const text = `it is the only known backend of ${client.name}, whose probes time out in all replicas`;
  return blameSuspect(
    leads,
    suspectAt(backend.server, 'Silent', LEAD_PROBABILITY, text),
    'nothing observes the calls to it',
  );
};

/**
 * Blames a client whose only pod has served for a while, and is now not Ready because its probe times out. The client
 * must seem to call nothing. Otherwise its probe may just be waiting for a backend.
 */
export const probeTimesOut: FollowLead = (leads) => {
  const { client, clues, around, own, fault } = leads;
  const mayCall =
    own !== undefined ||
    cluesAt(clues, 'Dependency', client).length > 0 ||
    around.calleesOf(client.uid).length > 0;
  const pods = livingPods(around, client.uid);
  const hasServed = pods.every(({ facts }) => facts.createdAtMs < onsetOf(fault) - PROBE_PROVEN_MS);
  const isNotReady = fault.symptoms.some(({ outage }) => outage?.reason === 'NotReady');
  if (mayCall || pods.length !== 1 || !hasServed) return undefined;
  if (!isNotReady || !clientProbeTimesOut(leads)) return undefined;
  const text = 'its probe has begun to time out, and it has no known backend';
  return blameSuspect(
    leads,
    { ...suspectAt(client, 'Code', LEAD_PROBABILITY, text), errorClass: 'Timeout' },
    'it may be waiting for something that is not known',
  );
};
