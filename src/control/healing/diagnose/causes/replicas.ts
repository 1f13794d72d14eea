// SPDX-License-Identifier: Apache-2.0
/**
 * The check `OneReplica`, for a fault that only one of several replicas has. It compares the replicas by their logged
 * errors, then by their response statuses, and then by their probes. An error about a peer points to that peer.
 */

import { FAILS_ALL, FAILS_ALONE } from '../../../../base/domain/actions/trial.ts';
import type { PodRef } from '../../../../base/domain/cluster/entity.ts';
import { AFTER_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import type { ErrorClue, ResponseClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { ErrorClass } from '../../../../base/domain/diagnosis/fault.ts';
import { counted } from '../../../../base/domain/text/format.ts';
import type { Leads } from '../model.ts';
import { originOf } from './error-meanings.ts';
import {
  blameSuspect,
  cluesAt,
  describeError,
  type FollowLead,
  LEAD_PROBABILITY,
  soleItem,
} from './leads.ts';
import { errorOfBackend } from './logged.ts';
import { isStore, livingPods, onsetOf, suspectAt } from './surroundings.ts';

/** One replica that fails while others work. */
interface Outlier {
  readonly pod: PodRef;
  readonly workingReplicas: number;
  /** What the pod does, as a clause. */
  readonly behavior: string;
  readonly errorClass: ErrorClass | undefined;
}

/**
 * One pod is singled out only if chance would put all occurrences of an error into one pod at most once in this many
 * times.
 */
const MIN_ODDS = 50;

/** Status 503 says that a server cannot do the work now. */
const classOfStatus = (status = 0): ErrorClass | undefined =>
  status === 503 ? 'ServerState' : undefined;

/** Older pods keep their connections, so a fault of a server may show only in a new one. */
const isNewPod = ({ around, client, fault }: Leads, { uid }: PodRef): boolean =>
  livingPods(around, client.uid).some(
    ({ facts }) => facts.uid === uid && facts.createdAtMs > onsetOf(fault) - AFTER_MS.reported,
  );

/**
 * Finds the only pod that logs a clue. Other pods must be shown to work, because a pod without requests logs nothing
 * either.
 */
const onlyPodWith = (leads: Leads, clue: ErrorClue | ResponseClue) => {
  const { client, around, errors, clues } = leads;
  const pod = soleItem(clue.pods);
  const pods = livingPods(around, client.uid);
  if (!pod || !pods.some(({ facts }) => facts.uid === pod.uid)) return undefined;

  // A pod with another error that is at least half as frequent does not count as working.
  const failingPods = [...errors, ...cluesAt(clues, 'Responses', client)]
    .filter(({ count }) => 2 * count >= clue.count)
    .flatMap((each) => each.pods);
  const works = ({ uid }: PodRef): boolean =>
    pods.some(({ facts }) => facts.uid === uid && facts.ready) &&
    failingPods.every((each) => each.uid !== uid);
  const workingReplicas = clue.cleanPods.filter(works).length;
  if (workingReplicas === 0) return undefined;

  // If any replica could log the error, each occurrence after the first would hit the same pod with a chance of one in
  // the number of replicas. With two replicas, it takes seven occurrences to pass `MIN_ODDS`. A crash or an announced
  // state is not spread like requests, so it needs no such test.
  const countsRequests = clue.type === 'Responses' || clue.source === 'Log';
  const oddsAgainstChance = (workingReplicas + 1) ** (clue.count - 1);
  return countsRequests && oddsAgainstChance < MIN_ODDS ? undefined : { pod, workingReplicas };
};

/** Returns the replicas that are not Ready, other than one. */
const othersOut = ({ around, client }: Leads, { uid }: PodRef) =>
  livingPods(around, client.uid).filter(({ facts }) => facts.uid !== uid && !facts.ready);

/** A pod only witnesses a fault if its error names a peer, or if its calls fail while another member is out. */
const isWitness = (leads: Leads, pod: PodRef): boolean => {
  const { own: error, around, client } = leads;
  if (!error?.pods.some(({ uid }) => uid === pod.uid)) return false;
  if (error.peers) return true;
  const callsUnknownHost = originOf(error) === 'Call' && error.server === undefined;
  return callsUnknownHost && isStore(around, client) && othersOut(leads, pod).length > 0;
};

/** Finds the replica that the others' error is about. A log alone names none, so it must not be Ready either. */
const outlierByPeers = (leads: Leads): Outlier | undefined => {
  const { own: error, around, client } = leads;
  const pod = soleItem(error?.peers ?? []);
  if (!error || !pod || isNewPod(leads, pod)) return undefined;
  const ready = livingPods(around, client.uid).filter(({ facts }) => facts.ready);
  if (ready.length === 0 || ready.some(({ facts }) => facts.uid === pod.uid)) return undefined;
  const behavior = 'is not Ready, and is named in the errors of its peers';
  return { pod, workingReplicas: ready.length, behavior, errorClass: undefined };
};

const outlierByErrors = (leads: Leads): Outlier | undefined => {
  const { own: error } = leads;
  const outlier = error && onlyPodWith(leads, error);
  if (!outlier || isWitness(leads, outlier.pod)) return undefined;
  if (originOf(error) === 'Server' && isNewPod(leads, outlier.pod)) return undefined;
  return { ...outlier, behavior: `logs ${describeError(error)}`, errorClass: error.classes[0] };
};

const outlierByResponses = (leads: Leads): Outlier | undefined => {
  const [clue] = cluesAt(leads.clues, 'Responses', leads.client);
  const outlier = clue && onlyPodWith(leads, clue);
  if (!outlier || isNewPod(leads, outlier.pod) || isWitness(leads, outlier.pod)) return undefined;
  const behavior = `responds with status ${clue.status}`;
  return { ...outlier, behavior, errorClass: classOfStatus(clue.status) };
};

/**
 * Finds the one pod whose probe fails while all others have stayed Ready since before the onset. No other pod may have
 * a failed probe, or log the client's main error.
 */
const outlierByProbe = (leads: Leads): Outlier | undefined => {
  const { clues, client, around, fault, own } = leads;
  const error = own?.pods.every((each) => isWitness(leads, each)) ? undefined : own;
  const probes = cluesAt(clues, 'Probe', client);
  const probe = probes.find(({ result }) => result === 'Status' || result === 'Timeout');
  const [pod] = probe?.pods ?? [];
  if (!probe || !pod || isNewPod(leads, pod)) return undefined;

  const pods = livingPods(around, client.uid);
  const stayedReady = pods.filter(
    ({ readySinceMs }) => (readySinceMs ?? Infinity) < onsetOf(fault),
  );
  const onlyFailingPod = soleItem(pods.filter((each) => !stayedReady.includes(each)));
  if (stayedReady.length === 0 || onlyFailingPod?.facts.uid !== pod.uid) return undefined;
  const failures = error ? [...probes, error] : probes;
  if (!failures.every((each) => soleItem(each.pods)?.uid === pod.uid)) return undefined;

  const timesOut = probe.result === 'Timeout';
  const probeClass = timesOut ? 'Timeout' : classOfStatus(probe.status);
  return {
    pod,
    workingReplicas: stayedReady.length,
    behavior: timesOut ? 'lets its probe time out' : 'responds to its probe with an error',
    errorClass: error?.classes[0] ?? probeClass,
  };
};

export const oneReplica: FollowLead = (leads) => {
  const { client, fault } = leads;
  // If nearly all requests of the workload fail, more than one replica is at fault. With `FAILS_ALONE`, the share is
  // that of a single pod, and says nothing of the kind.
  const failsAll = fault.symptoms.some(
    ({ measures }) => (measures['errorShare'] ?? 0) >= FAILS_ALL && !(FAILS_ALONE in measures),
  );
  if (failsAll) return undefined;
  const outlier =
    outlierByPeers(leads) ??
    outlierByErrors(leads) ??
    outlierByResponses(leads) ??
    outlierByProbe(leads);
  if (outlier === undefined) return undefined;
  const text = `pod ${outlier.pod.name} ${outlier.behavior}, unlike ${counted(outlier.workingReplicas, 'other replica')}`;
  return blameSuspect(
    leads,
    {
      ...suspectAt(client, 'Code', LEAD_PROBABILITY, text),
      // A backend that serves the others is not at fault, but it may log why it refuses this one.
      errorClass: outlier.errorClass ?? errorOfBackend(leads)?.classes[0],
      podUid: outlier.pod.uid,
    },
    'only the comparison with the other replicas shows it',
  );
};
