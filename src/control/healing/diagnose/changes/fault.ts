// SPDX-License-Identifier: Apache-2.0
/**
 * Collects the `FaultFacts`, the fields of a fault that its changes are weighed against. Other steps also use its
 * helpers, which read the callers, errors and called Services from a ranked fault.
 */

import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { FaultFacts } from '../../../../base/domain/diagnosis/changes/facts.ts';
import { AFTER_MS, latestMs } from '../../../../base/domain/diagnosis/changes/timing.ts';
import type { ServingHistory } from '../../../../base/domain/diagnosis/deploy.ts';
import {
  type Disturbance,
  isSure,
  type Quote,
  type Suspect,
} from '../../../../base/domain/diagnosis/disturbance.ts';
import { isRecentAt, type SeenJob } from '../../../../base/domain/diagnosis/migration.ts';
import { sharedWaitOf } from '../../../../base/domain/diagnosis/pod-wait.ts';
import type { CauseVerdict } from '../../../../base/domain/diagnosis/release.ts';
import {
  beganAtMs,
  type Evidence,
  outlastedMs,
} from '../../../../base/domain/evidence/evidence.ts';
import { concernsPods } from '../../../../base/domain/evidence/outage.ts';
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
  /** The pods of the first suspect. */
  readonly pods: readonly ObservedPod[];
}

/** The victims that call the cause themselves. */
export const callersIn = (disturbance: Disturbance | null): Disturbance['victims'] =>
  disturbance?.victims.filter(({ through }) => through === disturbance.suspects[0].party.name) ??
  [];

/**
 * Returns the quotes of the cause and its callers. A driver's span may have only an error code, and the caller's span
 * the message.
 */
const quotesIn = (disturbance: Disturbance | null): readonly Quote[] => [
  ...(disturbance?.suspects[0].signs ?? []),
  ...callersIn(disturbance),
];

/** Returns the classes of the errors that the cause and its callers show, in spans or in logs. */
export const errorsIn = (disturbance: Disturbance | null) =>
  quotesIn(disturbance).flatMap(({ errors = [] }) => errors);

/**
 * Returns the errors that do not come from pod logs. Clients can write into logs, so only these may speak against an
 * undo.
 */
export const unloggedErrorsIn = (disturbance: Disturbance | null) =>
  quotesIn(disturbance).flatMap((each) => ('isLogged' in each ? [] : (each.errors ?? [])));

/** Returns the name of the Service in a host such as `db:5432` or `db.shop.svc`, if that is in the namespace. */
const serviceIn = (namespace: string, host: string): string | undefined => {
  // A host without a dot has no second label, and is in the caller's own namespace. A colon that is left after the port
  // is removed belongs to an IPv6 address.
  const [name = '', hostNamespace = namespace] = host.replace(/:\d+$/, '').split('.');
  return hostNamespace === namespace && !name.includes(':') ? name : undefined;
};

/** The names of the Services of a namespace that the failing calls may go to. */
export const calledServices = (namespace: string, disturbance: Disturbance | null): string[] => {
  const party = disturbance?.suspects[0].party;
  const hosts = quotesIn(disturbance).flatMap((each) => each.hosts ?? []);
  // A suspect that is no workload is named after the host that is called.
  if (party?.workload === null && !party.standsFor) hosts.push(party.name);
  return hosts.flatMap((host) => serviceIn(namespace, host) ?? []);
};

/**
 * Returns whether the fault is in one pod, and another pod exists to compare it with: one that is Ready, or has the
 * same template. The only new pod of a stuck release does not count if the old pods are down too.
 */
const affectsOnePod = (pods: readonly PodFacts[], cause: Suspect | undefined): boolean => {
  const faulty = pods.find(({ uid }) => uid === cause?.podUid);
  if (faulty === undefined) return false;
  return pods.some(
    (pod) => pod !== faulty && (pod.ready || pod.templateHash === faulty.templateHash),
  );
};

const wasOomKilled = ({ containers }: PodFacts): boolean =>
  containers.some(({ lastTermination }) => lastTermination?.reason === 'OOMKilled');

/**
 * Returns whether a symptom says only that pods are not Ready. An outage that names a Service is about that Service.
 */
const isReadinessSymptom = ({ outage, classification }: Evidence): boolean =>
  outage ? concernsPods(outage) : classification === 'never-ready';

export const faultOf = (observed: Observed): FaultFacts => {
  const { namespace, disturbance, symptoms, release, detectedMs } = observed;
  const cause = disturbance?.suspects[0];
  const onsetMs = disturbance?.onsetMs ?? beganAtMs(symptoms[0]);
  const detectors = symptoms.map(({ detector }) => detector);
  const pods = observed.pods.map(({ facts }) => facts).filter(({ deleting }) => !deleting);
  const template = cause?.release?.template;
  const failsReadiness = pods.every(({ ready }) => !ready) || symptoms.every(isReadinessSymptom);
  const errors = errorsIn(disturbance);
  const unloggedErrors = unloggedErrorsIn(disturbance);
  return {
    onsetMs,
    untilMs: latestMs(onsetMs, detectedMs, detectors),
    outlastedMs: outlastedMs(symptoms.filter(({ subject }) => subject.pod.namespace === namespace)),
    kind: release === 'Cause' ? 'Rollout' : cause?.kind,
    isConfirmed: disturbance !== null && isSure(disturbance),
    release,
    isRolledOut:
      template !== undefined && pods.every(({ templateHash }) => templateHash === template),
    affectsOnePod: affectsOnePod(pods, cause),
    lacksOnePod: pods.length > 1 && pods.filter(({ ready }) => !ready).length === 1,
    isDown: Boolean(cause?.party.workload) && pods.every(({ ready }) => !ready),
    hasLostPod: observed.pods.some(({ trouble }) => trouble?.state === 'NodeLost'),
    waitsFor: failsReadiness ? sharedWaitOf(pods)?.for : undefined,
    isOutOfMemory: pods.length > 0 && pods.every(wasOomKilled),
    outage: outagesIn(namespace, observed).find(
      ({ subject }) => cause === undefined || subject.workload?.name === cause.party.name,
    )?.outage,
    detectors,
    errors,
    loggedErrors: errors.filter((error) => !unloggedErrors.includes(error)),
    called: calledServices(namespace, disturbance),
    flag: cause?.flag?.key,
    jobs: observed.jobs?.filter(
      (job) => isRecentAt(job, onsetMs) && job.createdMs <= onsetMs + AFTER_MS.steps,
    ),
  };
};
