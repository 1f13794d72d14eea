// SPDX-License-Identifier: Apache-2.0
/**
 * Collects the leads of a fault, and has the helpers that the checks of the step `leads` share. A *lead* is a hint
 * from logs, probes or CPU time. The *client* is the failing workload, and its *backends* are the workloads that it
 * may call.
 *
 * Anyone who sends a request can write into a log. So these checks run last and confirm no cause, and neither the
 * grouping nor an undo waits for them.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { restsOnLead } from '../../../../base/domain/diagnosis/cause.ts';
import { AFTER_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import type { Clue, ErrorClue } from '../../../../base/domain/diagnosis/clue.ts';
import {
  type Disturbance,
  isSure,
  type Suspect,
} from '../../../../base/domain/diagnosis/disturbance.ts';
import type { FaultKind } from '../../../../base/domain/diagnosis/fault.ts';
import { AFTERMATH_MS, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { rankOfClass } from '../../../../base/domain/telemetry/logs/error-classes.ts';
import { ERROR_TRAITS } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import { shareProtocol } from '../../../../base/domain/telemetry/logs/protocols.ts';
import { isLeftOver } from '../../../incidents/text/diagnosis.ts';
import { mayBeOfRejection } from '../../detect/stopped-responses/corroboration.ts';
import { detectsDelay } from '../faults/cases.ts';
import type { Backend, Decision, Fault, Leads, Surroundings } from '../model.ts';
import { mustLastUntilMs } from './backends.ts';
import { isSignificant, originOf } from './error-meanings.ts';
import { failsByItself } from './own-errors.ts';
import { isConfigured, rulesOut } from './servers.ts';
import {
  backendsOf,
  blameBackend,
  isStore,
  livingPods,
  onsetOf,
  suspectAt,
  withFirst,
} from './surroundings.ts';

/** The probability of a suspect that a lead points to. It is too low to confirm a cause. */
export const LEAD_PROBABILITY = 0.7;
/** The usual doubt about such a suspect. */
export const ONLY_LOGS = 'only logs show it';
/** A pod that is this much older than the onset has shown that its probe is configured correctly. */
export const PROBE_PROVEN_MS = 120_000;
/**
 * After the onset: when two samples of CPU time are expected, and when they are no longer waited for. The onset is the
 * start of a scrape, so the fault may have begun later, and a sample takes up to a minute to arrive.
 */
const CPU_DUE_MS = { from: 70_000, until: 120_000 } as const;
/** How long a sound client may take to replace the connections that its server has closed. */
const RECONNECT_MS = 20_000;
/** A failed call ranks after every error that gives a reason. */
const CALL_RANK_OFFSET = 100;
/** An error may be this many times rarer than the most frequent one. A usual error may have risen by chance. */
const MAX_RARITY = { usual: 2, new: 5 } as const;
/** An error with at least this share of another's count may come from the same requests. */
const SAME_REQUESTS_SHARE = 0.5;
/** The most that `notKnown` leaves to a suspect whose fault is only a symptom. */
const MAX_SYMPTOM_PROBABILITY = 0.5;

/** A check of the step `leads`. It returns the fault with a new first suspect, or `undefined` if it does not apply. */
export type FollowLead = (leads: Leads) => Disturbance | undefined;

/** Returns the clues of one type about one workload. */
export const cluesAt = <Type extends Clue['type']>(
  clues: readonly Clue[],
  type: Type,
  { uid }: WorkloadRef,
) =>
  clues.filter(
    (each): each is Extract<Clue, { type: Type }> =>
      each.type === type && each.workload.uid === uid,
  );

/**
 * Ranks an error, the lower the more it says about the cause. A bug ranks last, because code often throws such an
 * error merely because a call has returned nothing.
 */
const rankOf = (error: ErrorClue): number => {
  // An error without a class says as little as a bug, and ranks with it.
  const [errorClass = 'ProgramBug'] = error.classes;
  if (errorClass === 'ProgramBug') return Infinity;
  return rankOfClass(errorClass) + (originOf(error) === 'Call' ? CALL_RANK_OFFSET : 0);
};

/**
 * Picks the error of a workload that best explains its failures. An error that is much rarer than another is unlikely to
 * be what fails the requests. One request often leaves several errors, of which the most specific has the reason.
 */
export const mainErrorOf = (
  errors: readonly ErrorClue[],
  workload: WorkloadRef,
): ErrorClue | undefined => {
  const workloadErrors = cluesAt(errors, 'Error', workload);
  const highestCount = Math.max(...workloadErrors.map(({ count }) => count));
  const frequent = workloadErrors.filter(({ count, source, perMinute }) => {
    // An error is usual if it was also logged before the onset. A rate of 0 or `null` makes it new.
    const maxRarity = perMinute.before ? MAX_RARITY.usual : MAX_RARITY.new;
    return source !== 'Log' || maxRarity * count >= highestCount;
  });
  // The clues are sorted with the most informative first. Bugs and errors without a class are only the fallback.
  const first = frequent.find((error) => rankOf(error) < Infinity);
  if (first === undefined) return frequent[0];
  // What a container logged just before it exited is the reason, whatever else it has logged.
  if (first.source === 'Crash') return first;
  // Among the errors that may come from the same requests as the first, the most specific wins.
  return frequent
    .filter(({ source, continues }) => source === first.source && continues === first.continues)
    .filter(({ count }) => count >= SAME_REQUESTS_SHARE * first.count)
    .reduce((best, each) => (rankOf(each) < rankOf(best) ? each : best), first);
};

/**
 * Returns about when a workload got its last requests, or Infinity if it may still get some. Pods that are not Ready get
 * none, so their silent logs do not show that an error has ended.
 */
const lastRequestsMs = (around: Surroundings, { uid }: WorkloadRef): UnixMs => {
  const pods = livingPods(around, uid).map(({ facts }) => facts);
  if (pods.length === 0 || pods.some(({ ready }) => ready)) return Infinity;
  // A backend that has restarted may really have ended the error, so the silence of the log is then taken as it is.
  if (backendsOf(around, uid).some(({ restartedMs }) => restartedMs !== undefined)) return Infinity;
  const lastUnreadyMs = Math.max(...pods.map(({ notReadySinceMs }) => notReadySinceMs ?? Infinity));
  return lastUnreadyMs - AFTER_MS.steps;
};

/**
 * Leaves out the backends that the client's errors cannot come from, such as a Redis for an error of PostgreSQL, and
 * what is behind them. A backend that is not Ready, or whose probed process has stopped, shows its fault itself.
 * If the client had an error of its own first, a guessed backend is left out too, unless it has the port of a store.
 */
const possibleBackends = (
  around: Surroundings,
  client: WorkloadRef,
  errors: readonly ErrorClue[],
): readonly Backend[] => {
  const { clues } = around.investigationOf(client.uid);
  const main = mainErrorOf(errors, client);
  const isStopped = ({ server }: Backend): boolean =>
    cluesAt(clues, 'Cpu', server).some(({ stopped }) => stopped.some(({ isProbed }) => isProbed));
  const isNamed = ({ server, protocols }: Backend): boolean =>
    cluesAt(errors, 'Error', client).some(
      (each) => each.server?.uid === server.uid || shareProtocol(each.protocols, protocols),
    );
  const isBystander = (link: Backend): boolean =>
    !isConfigured(link) &&
    !link.protocols?.some((each) => each !== 'HTTP') &&
    failsByItself(around, client.uid, link.server.uid, link.unreadySinceMs ?? Infinity);
  const isPossible = (link: Backend): boolean => {
    if (!main) return true;
    if (originOf(main) === 'Process' && isBystander(link)) return false;
    return (
      !rulesOut(clues, main, link) || link.state !== 'Ready' || isStopped(link) || isNamed(link)
    );
  };
  const called = backendsOf(around, client.uid, (link) => link.hop === 1 && isPossible(link));
  return backendsOf(around, client.uid, (link) =>
    link.hop === 1
      ? isPossible(link)
      : called.some(({ server }) => server.uid === link.workload.uid),
  );
};

/** If the only symptom is a shift of responses, what the rejected requests leave in the logs on their way is no lead. */
const followsFromShift = (
  error: ErrorClue,
  { symptoms }: Fault,
  client: WorkloadRef,
  around: Surroundings,
): boolean =>
  symptoms.every(({ outage }) => outage?.shift && mayBeOfRejection(error, outage.shift.status)) &&
  [client, ...backendsOf(around, client.uid).map(({ server }) => server)].some(
    ({ uid }) => uid === error.workload.uid,
  );

/** Returns whether the client went on logging its error after another workload's error had ended. */
const isOutlastedBy = (own: ErrorClue | undefined, error: ErrorClue): boolean => {
  if (!own?.continues || error.continues || error.workload.uid === own.workload.uid) return false;
  // A lost connection shows at once, while other errors may come only after a timeout.
  const lagMs = own.classes[0] === 'ConnectionLost' ? RECONNECT_MS : AFTERMATH_MS;
  return error.lastMs < own.lastMs - lagMs;
};

export const leadsOf = (
  fault: Fault,
  client: WorkloadRef,
  around: Surroundings,
  wasTried: boolean,
): Leads => {
  const { clues } = around.investigationOf(client.uid);
  const onsetMs = onsetOf(fault);
  // An error that has stopped explains the fault only if it lasted until the latest failures, or until the client got
  // no more requests that could have produced it.
  const lastedUntilMs = Math.min(
    mustLastUntilMs(client, fault, around),
    lastRequestsMs(around, client),
  );
  const recentErrors = clues
    .filter((each) => each.type === 'Error')
    .filter((each) => (each.continues || each.lastMs >= lastedUntilMs) && isSignificant(each))
    .filter((each) => !followsFromShift(each, fault, client, around));
  const own = mainErrorOf(recentErrors, client);
  const errors = recentErrors.filter((each) => !isOutlastedBy(own, each));
  const hangs =
    ['Silent', 'Slow'].includes(fault.disturbance?.suspects[0].kind ?? '') ||
    fault.symptoms.some(detectsDelay) ||
    cluesAt(clues, 'Probe', client).some(({ result }) => result === 'Timeout');
  const lacksCpuSample = clues.some(
    (clue) => clue.type === 'Cpu' && clue.seenMs < onsetMs + CPU_DUE_MS.from,
  );
  return {
    fault,
    client,
    around,
    clues,
    errors,
    wasTried,
    hangs,
    awaitsCpu: hangs && around.nowMs < onsetMs + CPU_DUE_MS.until && lacksCpuSample,
    own,
    backends: possibleBackends(around, client, errors),
  };
};

/** Returns the item of a list that has exactly one. */
export const soleItem = <T>(all: readonly T[]): T | undefined =>
  all.length === 1 ? all[0] : undefined;

export const describeError = ({ classes: [first] }: ErrorClue): string =>
  first ? ERROR_TRAITS[first].description : 'a new error';

/**
 * Returns whether a liveness probe kills the client. The kubelet kills a container some time before that is reported
 * as an outage, so a crash with a failing liveness probe counts too.
 */
const isKilledByProbe = ({ fault, client, clues }: Leads): boolean => {
  if (fault.symptoms.some(({ outage }) => outage?.reason === 'KilledByProbe')) return true;
  if (fault.disturbance?.suspects[0].kind !== 'Crash') return false;
  return cluesAt(clues, 'Probe', client).some(
    ({ probe, result }) => probe === 'Liveness' && (result === 'Status' || result === 'Timeout'),
  );
};

/**
 * Returns whether a probe that has long passed now fails in every replica. That points to something that the replicas
 * depend on, and not to the probe.
 */
export const failsSoundProbe = (leads: Leads): boolean => {
  const { fault, client, around, backends } = leads;
  const isNotReady = fault.symptoms.some(
    (each) => subjectKey(each) === client.uid && each.outage?.reason === 'NotReady',
  );
  if (!isNotReady && !isKilledByProbe(leads)) return false;
  const pods = livingPods(around, client.uid);
  const onsetMs = onsetOf(fault);
  const mayShareCause = pods.length > 1 || backends.length > 0;
  const hasLongPassed = pods.some(({ facts }) => facts.createdAtMs < onsetMs - PROBE_PROVEN_MS);
  // A pod that became Ready after the onset must have lost its readiness, or been restarted, in between.
  const hasFailedInAll = pods.every(({ readySinceMs }) => (readySinceMs ?? Infinity) > onsetMs);
  return mayShareCause && hasLongPassed && hasFailedInAll;
};

const isKilledBySoundProbe = (leads: Leads): boolean =>
  isKilledByProbe(leads) && failsSoundProbe(leads);

/**
 * Returns the fault with the suspect of a lead as its cause. The result has a doubt, unless the ranking had already
 * confirmed the same workload. If the suspect is a backend, the client becomes its victim.
 */
export const blameSuspect = (leads: Leads, suspect: Suspect, doubt = ONLY_LOGS): Disturbance => {
  const { fault, client } = leads;
  const { disturbance } = fault;
  if (suspect.party.workload?.uid !== client.uid)
    return blameBackend(suspect, client, fault, doubt);
  if (disturbance === null)
    return { onsetMs: onsetOf(fault), suspects: [suspect], doubt, victims: [] };

  const [ranked] = disturbance.suspects;
  const signs = [...suspect.signs, ...ranked.signs];
  // The ranking confirms a crash even if a probe kills all replicas for something that they depend on. That confirms no
  // cause, so the lead replaces it.
  const namesNoPod = suspect.podUid === null;
  const crashIsOnlySymptom = namesNoPod && isKilledBySoundProbe(leads);
  if (!isSure(disturbance) || crashIsOnlySymptom)
    return { ...disturbance, doubt, suspects: [{ ...suspect, signs }] };
  // The ranking has confirmed the client, so the lead only adds its details.
  const { errorClass, podUid } = suspect;
  // `Code` is the kind of a lead that knows no better, so it does not replace the kind from the ranking.
  const kind = suspect.kind === 'Code' ? ranked.kind : suspect.kind;
  return withFirst(disturbance, { errorClass, podUid, kind, signs });
};

export const suspectFromError = (
  workload: WorkloadRef,
  kind: FaultKind,
  error: ErrorClue,
  text: string,
): Suspect => ({
  ...suspectAt(workload, kind, LEAD_PROBABILITY, text),
  errorClass: error.classes[0],
});

/** Returns the workloads that one workload may call itself, as opposed to through another. */
export const directBackendsOf = ({ clues }: Leads, { uid }: WorkloadRef): readonly WorkloadRef[] =>
  clues.flatMap((each) =>
    each.type === 'Dependency' && each.workload.uid === uid ? (each.server ?? []) : [],
  );

/**
 * Returns the only store behind a proxy, which passes the store's responses on. Otherwise returns the server itself.
 */
export const storeBehind = (leads: Leads, server: WorkloadRef): WorkloadRef => {
  if (isStore(leads.around, server)) return server;
  const stores = directBackendsOf(leads, server).filter((each) => isStore(leads.around, each));
  return soleItem(stores) ?? server;
};

/**
 * Says why the crash or the silence that Kubernetes or a proxy reports for the client is only a symptom of something
 * else. Returns `undefined` if it may well be the cause.
 */
const whyOnlySymptom = (leads: Leads): string | undefined => {
  const { fault, client, around, backends, clues, own } = leads;
  if (failsSoundProbe(leads) && (isKilledByProbe(leads) || backends.length > 0))
    return 'its probe has not changed and fails in every replica, which points to something that they depend on';
  if (fault.disturbance?.suspects[0].kind !== 'Silent') return undefined;
  if (cluesAt(clues, 'Probe', client).some(({ result }) => result === 'Status'))
    return 'its pods respond to their probe with an error, which may be that of a dependency';
  // The remaining reasons suppose a backend that the client waits for unseen. If its calls are traced, that would show.
  if (backends.length === 0 || around.calleesOf(client.uid).length > 0) return undefined;
  if (livingPods(around, client.uid).every(({ facts, probes }) => facts.ready && probes))
    return 'its pods respond to their probes, so its requests may be waiting for a backend';
  return own?.continues || cluesAt(clues, 'Cpu', client).length > 0
    ? 'its processes have not stopped, so its requests may be waiting for a backend'
    : undefined;
};

/**
 * The last check. It claims only where the fault shows, and lists the backends as the next suspects. It does not apply
 * if the ranking has confirmed a cause or names a specific kind of fault, unless that is only a symptom.
 */
export const notKnown: FollowLead = (leads) => {
  const { fault, client, backends, around } = leads;
  const { disturbance } = fault;
  if (disturbance === null) return undefined;
  const [first, ...others] = disturbance.suspects;
  const symptomDoubt = whyOnlySymptom(leads);
  const rankingSaysEnough = isSure(disturbance) || !isLeftOver(first.kind);
  if (symptomDoubt === undefined && rankingSaysEnough) return undefined;

  const probability = Math.min(first.probability, MAX_SYMPTOM_PROBABILITY);
  const backendSuspects = backends.map(({ server }) =>
    suspectAt(
      server,
      isStore(around, server) ? 'Database' : 'Code',
      probability / (backends.length + 1),
      `${client.name} may depend on it, and nothing shows whether it works`,
    ),
  );
  const remaining = others.filter(({ party }) =>
    backendSuspects.every((each) => each.party.name !== party.name),
  );
  const clientSuspect: Suspect = symptomDoubt
    ? { ...first, kind: 'Code', probability, isFact: false }
    : first;
  return {
    ...disturbance,
    doubt: symptomDoubt ?? disturbance.doubt,
    suspects: [clientSuspect, ...backendSuspects, ...remaining],
  };
};

/** Returns the name of the one replica that a lead has singled out. */
export const podOfLead = ({ check, fault, leads }: Decision): string | undefined => {
  if (!restsOnLead(check)) return undefined;
  const { party, podUid } = fault?.suspects[0] ?? {};
  const pods = leads?.around.state.podsOf(party?.workload?.uid ?? '');
  return pods?.find(({ facts }) => facts.uid === podUid)?.facts.name;
};
