// SPDX-License-Identifier: Apache-2.0
/** Collects the fields of a case that its changes are weighed against. Pure. */

import type { FaultFacts } from '../../../../base/domain/diagnosis/changes/facts.ts';
import { AFTER_MS, latestMs } from '../../../../base/domain/diagnosis/changes/timing.ts';
import type { ServingHistory } from '../../../../base/domain/diagnosis/deploy.ts';
import {
  type Disturbance,
  isSure,
  type Quote,
} from '../../../../base/domain/diagnosis/disturbance.ts';
import { isRecentAt, type SeenJob } from '../../../../base/domain/diagnosis/migration.ts';
import { sharedWaitOf } from '../../../../base/domain/diagnosis/pod-wait.ts';
import type { CauseVerdict } from '../../../../base/domain/diagnosis/release.ts';
import {
  beganAtMs,
  type Evidence,
  outlastedMs,
} from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { outagesIn } from '../faults/outages.ts';

/** A case as the namespace of its Incident may see it. */
export interface Observed {
  readonly disturbance: Disturbance | null;
  readonly symptoms: readonly [Evidence, ...Evidence[]];
  readonly namespace: string;
  readonly release: CauseVerdict['verdict'] | undefined;
  readonly detectedMs: UnixMs;
  readonly history?: ServingHistory | undefined;
  readonly jobs?: readonly SeenJob[];
  /** Of its cause. */
  readonly pods: readonly ObservedPod[];
}

/** The victims that call the cause themselves. */
export const callersIn = (disturbance: Disturbance | null): Disturbance['victims'] =>
  disturbance?.victims.filter(({ through }) => through === disturbance.suspects[0].party.name) ??
  [];

/** The span of a driver may have only a code, and the request that made the call the message. */
const quotesIn = (disturbance: Disturbance | null): readonly Quote[] => [
  ...(disturbance?.suspects[0].signs ?? []),
  ...callersIn(disturbance),
];

export const errorsIn = (disturbance: Disturbance | null) =>
  quotesIn(disturbance).flatMap(({ errors = [] }) => errors);

/** Clients can write into logs, so only these may speak against an undo. */
export const unloggedErrorsIn = (disturbance: Disturbance | null) =>
  quotesIn(disturbance).flatMap((each) => ('isLogged' in each ? [] : (each.errors ?? [])));

const serviceIn = (namespace: string, host: string): string | [] => {
  const [name = '', place = namespace] = host.replace(/:\d+$/, '').split('.');
  return place === namespace && !name.includes(':') ? name : [];
};

/** The names of the Services of a namespace that the failing calls may go to. */
export const calledServices = (namespace: string, disturbance: Disturbance | null): string[] => {
  const party = disturbance?.suspects[0].party;
  const hosts = quotesIn(disturbance).flatMap((each) => each.hosts ?? []);
  if (party?.workload === null) hosts.push(party.name);
  return hosts.flatMap((host) => serviceIn(namespace, host));
};

export const faultOf = (observed: Observed): FaultFacts => {
  const { namespace, disturbance, symptoms, release, detectedMs } = observed;
  const cause = disturbance?.suspects[0];
  const onsetMs = disturbance?.onsetMs ?? beganAtMs(symptoms[0]);
  const detectors = symptoms.map(({ detector }) => detector);
  const pods = observed.pods.filter(({ facts }) => !facts.deleting);
  const faulty = pods.find(({ facts }) => facts.uid === cause?.podUid)?.facts;
  const template = cause?.release?.template;
  const failsReadiness =
    pods.every(({ facts }) => !facts.ready) ||
    symptoms.every(({ outage, classification }) =>
      outage ? outage.service === undefined : classification === 'never-ready',
    );
  return {
    onsetMs,
    untilMs: latestMs(onsetMs, detectedMs, detectors),
    outlastedMs: outlastedMs(symptoms.filter(({ subject }) => subject.pod.namespace === namespace)),
    kind: release === 'Cause' ? 'Rollout' : cause?.kind,
    isConfirmed: disturbance !== null && isSure(disturbance),
    release,
    isRolledOut:
      template !== undefined && pods.every(({ facts }) => facts.templateHash === template),
    // The pod of a stuck release does not show that other replicas are well.
    affectsOnePod:
      faulty !== undefined &&
      pods.some(
        ({ facts }) =>
          facts !== faulty && (facts.ready || facts.templateHash === faulty.templateHash),
      ),
    hasLostPod: observed.pods.some(({ trouble }) => trouble?.state === 'NodeLost'),
    waitsFor: failsReadiness ? sharedWaitOf(pods.map(({ facts }) => facts))?.for : undefined,
    isOutOfMemory:
      pods.length > 0 &&
      pods.every(({ facts }) =>
        facts.containers.some(({ lastTermination }) => lastTermination?.reason === 'OOMKilled'),
      ),
    outage: outagesIn(namespace, observed).find(
      ({ subject }) => cause === undefined || subject.workload?.name === cause.party.name,
    )?.outage,
    detectors,
    errors: errorsIn(disturbance),
    loggedErrors: errorsIn(disturbance).filter(
      (each) => !unloggedErrorsIn(disturbance).includes(each),
    ),
    called: calledServices(namespace, disturbance),
    flag: cause?.flag?.key,
    jobs: observed.jobs?.filter(
      (job) => isRecentAt(job, onsetMs) && job.createdMs <= onsetMs + AFTER_MS.steps,
    ),
  };
};
