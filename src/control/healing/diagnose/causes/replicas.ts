// SPDX-License-Identifier: Apache-2.0
/** The check for a fault that only one of several replicas has. Pure. */

import { FAILS_ALL, FAILS_ALONE } from '../../../../base/domain/actions/trial.ts';
import type { PodRef } from '../../../../base/domain/cluster/entity.ts';
import { AFTER_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import type { ErrorClue, ResponseClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { ErrorClass } from '../../../../base/domain/diagnosis/fault.ts';
import { counted } from '../../../../base/domain/text/format.ts';
import type { Leads } from '../model.ts';
import { originOf } from './error-meanings.ts';
import { type Check, cluesAt, LIKELY, named, only, whatOf } from './leads.ts';
import { errorOfBackend } from './logged.ts';
import { livingPods, onsetOf, suspectAt } from './surroundings.ts';

interface Contrast {
  readonly pod: PodRef;
  /** How many replicas were shown to work. */
  readonly others: number;
  readonly what: string;
  readonly errorClass: ErrorClass | undefined;
}

/** Status 503 says that a server cannot do the work now. */
const classOfStatus = (status = 0): ErrorClass | undefined =>
  status === 503 ? 'ServerState' : undefined;

/** Older pods keep their connections, so a fault of a server may show only in a new one. */
const isNew = ({ around, client, fault }: Leads, { uid }: PodRef): boolean =>
  livingPods(around, client.uid).some(
    ({ facts }) => facts.uid === uid && facts.createdAtMs > onsetOf(fault) - AFTER_MS.reported,
  );

/** The others must be shown to work: a pod that gets no requests logs nothing either. */
const inLog = (leads: Leads, clue: ErrorClue | ResponseClue) => {
  const { client, around, errors, clues } = leads;
  const [pod, pods] = [only(clue.pods), livingPods(around, client.uid)];
  if (!pod || !pods.some(({ facts }) => facts.uid === pod.uid)) return undefined;
  const failing = [...errors, ...cluesAt(clues, 'Responses', client)]
    .filter(({ count }) => 2 * count >= clue.count)
    .flatMap((each) => each.pods);
  const others = clue.cleanPods.filter(
    ({ uid }) =>
      pods.some(({ facts }) => facts.uid === uid && facts.ready) &&
      failing.every((each) => each.uid !== uid),
  ).length;
  // With few records, chance may put all of them into one pod.
  const isChance =
    (clue.type === 'Responses' || clue.source === 'Log') && (others + 1) ** (clue.count - 1) < 50;
  return others === 0 || isChance ? undefined : { pod, others };
};

const byErrors = (leads: Leads): Contrast | undefined => {
  const { own } = leads;
  const outlier = own && inLog(leads, own);
  return outlier && !(originOf(own) === 'Server' && isNew(leads, outlier.pod))
    ? { ...outlier, what: `logs ${whatOf(own)}`, errorClass: own.classes[0] }
    : undefined;
};

const byResponses = (leads: Leads): Contrast | undefined => {
  const [clue] = cluesAt(leads.clues, 'Responses', leads.client);
  const outlier = clue && inLog(leads, clue);
  return outlier && !isNew(leads, outlier.pod)
    ? {
        ...outlier,
        what: `responds with status ${clue.status}`,
        errorClass: classOfStatus(clue.status),
      }
    : undefined;
};

const byProbe = (leads: Leads): Contrast | undefined => {
  const { clues, client, around, fault, own } = leads;
  const probes = cluesAt(clues, 'Probe', client);
  const probe = probes.find(({ result }) => result === 'Status' || result === 'Timeout');
  const [pod] = probe?.pods ?? [];
  if (!probe || !pod || isNew(leads, pod)) return undefined;
  const pods = livingPods(around, client.uid);
  const others = pods.filter(({ readySinceMs }) => (readySinceMs ?? Infinity) < onsetOf(fault));
  const isAlone =
    others.length > 0 &&
    only(pods.filter((each) => !others.includes(each)))?.facts.uid === pod.uid &&
    [...probes, ...(own ? [own] : [])].every((each) => only(each.pods)?.uid === pod.uid);
  if (!isAlone) return undefined;
  const [what, errorClass] =
    probe.result === 'Timeout'
      ? (['lets its probe time out', 'Timeout'] as const)
      : (['responds to its probe with an error', classOfStatus(probe.status)] as const);
  return { pod, others: others.length, what, errorClass: own?.classes[0] ?? errorClass };
};

export const oneReplica: Check = (leads) => {
  const { client, fault } = leads;
  const failsAll = fault.symptoms.some(
    ({ measures }) => (measures['errorShare'] ?? 0) >= FAILS_ALL && !(FAILS_ALONE in measures),
  );
  const outlier = failsAll ? undefined : (byErrors(leads) ?? byResponses(leads) ?? byProbe(leads));
  if (outlier === undefined) return undefined;
  const text = `pod ${outlier.pod.name} ${outlier.what}, unlike ${counted(outlier.others, 'other replica')}`;
  return named(
    leads,
    {
      ...suspectAt(client, 'Code', LIKELY, text),
      // A backend that serves the others is not at fault, but it may log why it refuses this one.
      errorClass: outlier.errorClass ?? errorOfBackend(leads)?.classes[0],
      podUid: outlier.pod.uid,
    },
    'only the comparison with the other replicas shows it',
  );
};
