// SPDX-License-Identifier: Apache-2.0
/** The checks for requests that wait. What hangs seldom logs anything, so they go by CPU time and probes. Pure. */

import type { CpuClue, ErrorClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { Leads } from '../model.ts';
import { isStatementTimeout, originOf, wasGivenUp } from './error-meanings.ts';
import {
  type Check,
  cluesAt,
  failsSoundProbe,
  LIKELY,
  named,
  only,
  SOUND_MS,
  serverOf,
  storeBehind,
  tellingError,
} from './leads.ts';
import { declaredBackendsOf, isStore, livingPods, onsetOf, suspectAt } from './surroundings.ts';

/** Its own error may be what leaves a backend without work. */
const waitsForCall = ({ own, hangs }: Leads): boolean =>
  own === undefined || originOf(own) === undefined ? hangs : originOf(own) === 'Call';

/**
 * A probe wakes a program that runs, unless that is blocked in a call, so of the probed ones the deepest is frozen. Those
 * without a probe may only lack work, so of them the nearest is.
 */
const stoppedFirst = (leads: Leads): CpuClue | undefined => {
  const { clues, client, backends, wasTried } = leads;
  const stopped = [...(wasTried ? [] : [client]), ...backends.map(({ server }) => server)]
    .flatMap((each) => cluesAt(clues, 'Cpu', each))
    .filter((each) => each.stopped.length > 0);
  const probed = stopped.findLast((each) => each.stopped.some(({ isProbed }) => isProbed));
  return probed ?? (waitsForCall(leads) ? stopped[0] : undefined);
};

export const frozen: Check = (leads) => {
  const clue = stoppedFirst(leads);
  if (clue === undefined) return undefined;
  const { workload, stopped } = clue;
  const pod = livingPods(leads.around, workload.uid).length > 1 ? only(stopped) : undefined;
  const text = `${pod ? `its pod ${pod.name}` : 'it'} has used no CPU time since the failures began`;
  return named(
    leads,
    { ...suspectAt(workload, 'Silent', LIKELY, text), podUid: pod?.uid ?? null },
    'a program that waits for something else may use none either',
  );
};

/** Connections pile up behind statements that wait, so a server that runs out of them says nothing new. */
const cancelledStatement = ({ errors, client, backends }: Leads): ErrorClue | undefined => {
  const saysMore = [client, ...backends.map(({ server }) => server)]
    .flatMap((each) => tellingError(errors, each) ?? [])
    .some(
      (each) =>
        (originOf(each) ?? 'Call') !== 'Call' &&
        each.classes[0] !== 'TooManyConnections' &&
        each.classes[0] !== 'ProgramBug',
    );
  return saysMore ? undefined : errors.findLast(isStatementTimeout);
};

/** A database that cancels a statement still runs. It was either working on it, or waiting. */
export const statementsWait: Check = (leads) => {
  const { around, clues, client, hangs } = leads;
  const error = cancelledStatement(leads);
  const isLoggedByStore =
    error && error.workload.uid !== client.uid && isStore(around, error.workload);
  const first = isLoggedByStore ? error.workload : error && serverOf(leads, error);
  if (!error || !first) return undefined;
  const store = storeBehind(leads, first);
  const cpu = cluesAt(clues, 'Cpu', store).find(({ seenMs }) => seenMs >= error.firstMs);
  const text = 'its statements are canceled before they complete';
  if (cpu?.isBusy)
    return named(
      leads,
      suspectAt(store, 'SlowQuery', LIKELY, `${text}, and its CPU use has risen`),
    );
  if (cpu?.isBusy !== false || !(hangs || wasGivenUp(error)))
    return named(leads, { ...suspectAt(store, 'Database', LIKELY, text), errorClass: 'Timeout' });
  return named(
    leads,
    {
      ...suspectAt(store, 'Database', LIKELY, `${text}, though its CPU use has not risen`),
      errorClass: 'Locked',
    },
    'a slow disk would make its statements wait too',
  );
};

/** A slow statement logs nothing by default. More requests would keep the client busy too. */
export const backendBusy: Check = (leads) => {
  const { clues, client, around, hangs } = leads;
  const [busy, second] = declaredBackendsOf(around, client.uid)
    .filter(({ server }) => isStore(around, server))
    .flatMap(({ server }) => cluesAt(clues, 'Cpu', server))
    .filter(({ isBusy }) => isBusy);
  const isClientIdle = cluesAt(clues, 'Cpu', client).some(({ isBusy }) => isBusy === false);
  if (!busy || second || !isClientIdle || !(hangs || waitsForCall(leads))) return undefined;
  const text = `its CPU use has risen, while ${client.name} waits and uses no more than before`;
  return named(
    leads,
    suspectAt(busy.workload, 'SlowQuery', LIKELY, text),
    'nothing observes its statements',
  );
};

const timesOut = ({ clues, client }: Leads): boolean =>
  cluesAt(clues, 'Probe', client).some(({ result }) => result === 'Timeout');

export const newProcessHangs: Check = (leads) => {
  const { fault, client, around, wasTried } = leads;
  const backend = only(leads.backends);
  const hangs = fault.disturbance?.suspects[0].kind === 'Silent' || timesOut(leads);
  const wasKilledAgain =
    failsSoundProbe(leads) &&
    livingPods(around, client.uid)
      .flatMap(({ facts }) => facts.containers)
      .some(
        ({ lastTermination: end }) =>
          end && end.finishedAtMs - (end.ranMs ?? Infinity) > onsetOf(fault),
      );
  if (!backend || !hangs || !(wasTried || wasKilledAgain)) return undefined;
  const text = `it is the only known backend of ${client.name}, whose new processes hang too`;
  return named(
    leads,
    suspectAt(backend.server, 'Silent', LIKELY, text),
    'nothing observes the calls to it',
  );
};

/** With a backend, the probe may only be waiting for that. */
export const probeTimesOut: Check = (leads) => {
  const { client, clues, around, own, fault } = leads;
  const mayCall =
    own !== undefined ||
    cluesAt(clues, 'Dependency', client).length > 0 ||
    around.calleesOf(client.uid).length > 0;
  const pods = livingPods(around, client.uid);
  const hasServed = pods.every(({ facts }) => facts.createdAtMs < onsetOf(fault) - SOUND_MS);
  const isNotReady = fault.symptoms.some(({ outage }) => outage?.reason === 'NotReady');
  if (mayCall || !isNotReady || !timesOut(leads) || pods.length !== 1 || !hasServed)
    return undefined;
  const text = 'its probe has begun to time out, and it has no known backend';
  return named(
    leads,
    { ...suspectAt(client, 'Code', LIKELY, text), errorClass: 'Timeout' },
    'it may be waiting for something that is not known',
  );
};
