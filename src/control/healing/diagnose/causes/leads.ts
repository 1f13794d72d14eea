// SPDX-License-Identifier: Apache-2.0
/**
 * What the checks that follow logs, probes and CPU time have to go by, where nothing else says why a workload fails.
 * Clients can write into logs, so they run last: they confirm nothing, and neither grouping nor an undo waits for them. Pure.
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
import { subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { rankOfClass } from '../../../../base/domain/telemetry/logs/error-classes.ts';
import { ERROR_TRAITS } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import { isLeftOver } from '../../../incidents/text/diagnosis.ts';
import { detectsDelay } from '../faults/cases.ts';
import type { Decision, Fault, Leads, Surroundings } from '../model.ts';
import { failsBeyondMs } from './backends.ts';
import { originOf } from './error-meanings.ts';
import {
  backendsOf,
  isStore,
  livingPods,
  movedTo,
  onsetOf,
  suspectAt,
  withFirst,
} from './surroundings.ts';

export const LIKELY = 0.7;
export const ONLY_LOGS = 'only logs show it';
/** Pods that are this much older than the onset have shown that their probe fits. */
export const SOUND_MS = 120_000;
/**
 * After the onset: when two samples of CPU time are expected, and when they are no longer waited for. The onset is the
 * start of a scrape, so the fault may have begun later, and a sample takes up to a minute to arrive.
 */
const CPU_DUE_MS = { from: 70_000, until: 120_000 } as const;
/** Errors a minute. Probes and monitors leave some in every pod, so the sum alone would grow with the replicas. */
const OFTEN = { inOnePod: 12, inAll: 20 } as const;

export type Check = (leads: Leads) => Disturbance | undefined;

export const cluesAt = <Type extends Clue['type']>(
  clues: readonly Clue[],
  type: Type,
  { uid }: WorkloadRef,
) =>
  clues.filter(
    (each): each is Extract<Clue, { type: Type }> =>
      each.type === type && each.workload.uid === uid,
  );

/** Healthy programs log errors too. A failing one repeats its error, and without a baseline that must be often. */
const standsOut = ({ source, count, continues, perMinute, pods }: ErrorClue): boolean =>
  source !== 'Log' ||
  (count >= (continues ? 2 : 6) &&
    (perMinute.before !== null ||
      (perMinute.after >= OFTEN.inOnePod && perMinute.after * pods.length >= OFTEN.inAll)));

/** Lower for an error that says more. Code that gets no result from a call often fails like a bug. */
const rankOf = (error: ErrorClue): number => {
  const [first = 'ProgramBug'] = error.classes;
  if (first === 'ProgramBug') return Infinity;
  return rankOfClass(first) + (originOf(error) === 'Call' ? 100 : 0);
};

/**
 * An error that is much rarer than another is unlikely to be what fails the requests. One request often leaves several,
 * of which the most specific has the reason.
 */
export const tellingError = (
  errors: readonly ErrorClue[],
  workload: WorkloadRef,
): ErrorClue | undefined => {
  const own = cluesAt(errors, 'Error', workload);
  const most = Math.max(...own.map(({ count }) => count));
  // A usual error may seem to have risen by chance.
  const frequent = own.filter(
    ({ count, source, perMinute }) =>
      source !== 'Log' || (perMinute.before ? 2 : 5) * count >= most,
  );
  const first = frequent.find((each) => rankOf(each) < Infinity);
  if (first === undefined || first.source === 'Crash') return first ?? frequent[0];
  return frequent
    .filter(({ source, continues }) => source === first.source && continues === first.continues)
    .filter(({ count }) => 2 * count >= first.count)
    .reduce((best, each) => (rankOf(each) < rankOf(best) ? each : best), first);
};

/**
 * Pods that are not Ready get no requests, so the silence of their logs does not show that an error has ended.
 * @returns the time until which it must have lasted
 */
const lastRequestsMs = (around: Surroundings, { uid }: WorkloadRef): UnixMs => {
  const pods = livingPods(around, uid).map(({ facts }) => facts);
  const hasRestarted = backendsOf(around, uid).some(({ restartedMs }) => restartedMs !== undefined);
  return pods.length === 0 || hasRestarted || pods.some(({ ready }) => ready)
    ? Infinity
    : Math.max(...pods.map(({ notReadySinceMs }) => notReadySinceMs ?? Infinity)) - AFTER_MS.steps;
};

export const leadsOf = (
  fault: Fault,
  client: WorkloadRef,
  around: Surroundings,
  wasTried: boolean,
): Leads => {
  const { clues } = around.investigationOf(client.uid);
  const onsetMs = onsetOf(fault);
  const fromMs = Math.min(failsBeyondMs(client, fault, around), lastRequestsMs(around, client));
  const errors = clues
    .filter((each) => each.type === 'Error')
    .filter((each) => (each.continues || each.lastMs >= fromMs) && standsOut(each));
  const hangs =
    ['Silent', 'Slow'].includes(fault.disturbance?.suspects[0].kind ?? '') ||
    fault.symptoms.some(detectsDelay) ||
    cluesAt(clues, 'Probe', client).some(({ result }) => result === 'Timeout');
  return {
    fault,
    client,
    around,
    clues,
    errors,
    wasTried,
    hangs,
    awaitsCpu:
      hangs &&
      around.nowMs < onsetMs + CPU_DUE_MS.until &&
      clues.some((each) => each.type === 'Cpu' && each.seenMs < onsetMs + CPU_DUE_MS.from),
    own: tellingError(errors, client),
    backends: backendsOf(around, client.uid),
  };
};

export const only = <T>(all: readonly T[]): T | undefined =>
  all.length === 1 ? all[0] : undefined;

export const whatOf = ({ classes: [first] }: ErrorClue): string =>
  first ? ERROR_TRAITS[first].description : 'a new error';

/** The kubelet kills a container some time before that is reported as an outage. */
const isKilledByProbe = ({ fault, client, clues }: Leads): boolean =>
  fault.symptoms.some(({ outage }) => outage?.reason === 'KilledByProbe') ||
  (fault.disturbance?.suspects[0].kind === 'Crash' &&
    cluesAt(clues, 'Probe', client).some(
      ({ probe, result }) => probe === 'Liveness' && (result === 'Status' || result === 'Timeout'),
    ));

/** A probe that has passed for long, and then fails in every replica, shows what they share and no fault of its own. */
export const failsSoundProbe = (leads: Leads): boolean => {
  const { fault, client, around, backends } = leads;
  const pods = livingPods(around, client.uid);
  const isNotReady = fault.symptoms.some(
    (each) => subjectKey(each) === client.uid && each.outage?.reason === 'NotReady',
  );
  return (
    (isNotReady || isKilledByProbe(leads)) &&
    (pods.length > 1 || backends.length > 0) &&
    pods.some(({ facts }) => facts.createdAtMs < onsetOf(fault) - SOUND_MS) &&
    pods.every(({ readySinceMs }) => (readySinceMs ?? Infinity) > onsetOf(fault))
  );
};

const isKilledBySoundProbe = (leads: Leads): boolean =>
  isKilledByProbe(leads) && failsSoundProbe(leads);

/** A place that was confirmed stays so if the lead is there too. */
export const named = (leads: Leads, suspect: Suspect, doubt = ONLY_LOGS): Disturbance => {
  const { fault, client } = leads;
  const { disturbance } = fault;
  if (suspect.party.workload?.uid !== client.uid) return movedTo(suspect, client, fault, doubt);
  if (disturbance === null)
    return { onsetMs: onsetOf(fault), suspects: [suspect], doubt, victims: [] };
  const [{ signs, kind }] = disturbance.suspects;
  if (!isSure(disturbance) || (suspect.podUid === null && isKilledBySoundProbe(leads)))
    return {
      ...disturbance,
      doubt,
      suspects: [{ ...suspect, signs: [...suspect.signs, ...signs] }],
    };
  const { errorClass, podUid } = suspect;
  return withFirst(disturbance, {
    errorClass,
    podUid,
    kind: suspect.kind === 'Code' ? kind : suspect.kind,
    signs: [...suspect.signs, ...signs],
  });
};

export const ofError = (
  at: WorkloadRef,
  kind: FaultKind,
  error: ErrorClue,
  text: string,
): Suspect => ({
  ...suspectAt(at, kind, LIKELY, text),
  errorClass: error.classes[0],
});

export const behind = ({ clues }: Leads, { uid }: WorkloadRef): readonly WorkloadRef[] =>
  clues.flatMap((each) =>
    each.type === 'Dependency' && each.workload.uid === uid ? (each.server ?? []) : [],
  );

/** Without a host, it is known only if there is no choice. */
export const serverOf = (leads: Leads, error: ErrorClue): WorkloadRef | undefined => {
  if (error.server || error.host) return error.server;
  const { uid } = error.workload;
  const hasOthers = leads.clues.some(
    (each) => each.type === 'Dependency' && each.workload.uid === uid && !each.server,
  );
  const linked = behind(leads, error.workload);
  const further = linked.flatMap((each) => behind(leads, each));
  const all = linked.filter((each) => further.every((other) => other.uid !== each.uid));
  return (
    only(all.filter((each) => isStore(leads.around, each) && originOf(error) === 'Server')) ??
    (hasOthers ? undefined : only(all))
  );
};

/** A proxy passes the response of its database on. */
export const storeBehind = (leads: Leads, server: WorkloadRef): WorkloadRef =>
  isStore(leads.around, server)
    ? server
    : (only(behind(leads, server).filter((each) => isStore(leads.around, each))) ?? server);

/** Says why what Kubernetes or a proxy reports is only a symptom. */
const whyOnlySymptom = (leads: Leads): string | undefined => {
  const { fault, client, around, backends, clues, own } = leads;
  if (failsSoundProbe(leads) && (isKilledByProbe(leads) || backends.length > 0))
    return 'its probe has not changed and fails in every replica, which points to something that they depend on';
  if (fault.disturbance?.suspects[0].kind !== 'Silent') return undefined;
  if (cluesAt(clues, 'Probe', client).some(({ result }) => result === 'Status'))
    return 'its pods respond to their probe with an error, which may be that of a dependency';
  if (backends.length === 0 || around.calleesOf(client.uid).length > 0) return undefined;
  if (livingPods(around, client.uid).every(({ facts, probes }) => facts.ready && probes))
    return 'its pods respond to their probes, so its requests may be waiting for a backend';
  return own?.continues || cluesAt(clues, 'Cpu', client).length > 0
    ? 'its processes have not stopped, so its requests may be waiting for a backend'
    : undefined;
};

/** Claims only where the fault shows, and lists the backends as the next places to look at. */
export const notKnown: Check = (leads) => {
  const {
    fault: { disturbance },
    client,
    backends,
    around,
  } = leads;
  if (disturbance === null) return undefined;
  const [[first, ...others], why] = [disturbance.suspects, whyOnlySymptom(leads)];
  if (why === undefined && (isSure(disturbance) || !isLeftOver(first.kind))) return undefined;
  const probability = Math.min(first.probability, 0.5);
  const next = backends.map(({ server }) =>
    suspectAt(
      server,
      isStore(around, server) ? 'Database' : 'Code',
      probability / (backends.length + 1),
      `${client.name} may depend on it, and nothing shows whether it works`,
    ),
  );
  const rest = others.filter(({ party }) => next.every((each) => each.party.name !== party.name));
  return {
    ...disturbance,
    doubt: why ?? disturbance.doubt,
    suspects: [
      why ? { ...first, kind: 'Code', probability, isFact: false } : first,
      ...next,
      ...rest,
    ],
  };
};

/** Returns the name of the one replica that a lead has singled out. */
export const podOfLead = ({ check, fault, leads }: Decision): string | undefined => {
  if (!restsOnLead(check)) return undefined;
  const { party, podUid } = fault?.suspects[0] ?? {};
  const pods = leads?.around.state.podsOf(party?.workload?.uid ?? '');
  return pods?.find(({ facts }) => facts.uid === podUid)?.facts.name;
};
