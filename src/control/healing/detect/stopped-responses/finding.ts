// SPDX-License-Identifier: Apache-2.0
/**
 * Words the finding for a route whose good responses have stopped: after a change or a failed Job, or with a redirect
 * that a probe confirms. Also words that for a shift.
 */

import { serves } from '../../../../base/domain/actions/healing.ts';
import { changeClause, type WorkloadChange } from '../../../../base/domain/diagnosis/change.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';
import {
  type Corroboration,
  isRedirect,
  RESPONSES_SHIFTED,
  RESPONSES_STOPPED,
  SCALE,
} from '../../../../base/domain/evidence/outage.ts';
import type { Shift, StoppedRoute } from '../../../../base/domain/evidence/stopped-route.ts';
import { redact } from '../../../../base/domain/text/redact.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { EventsOf, Finding } from '../availability/finding.ts';
import { probeClues } from '../investigate/probes.ts';
import { type Blame, changesProgram } from './blame.ts';

const MAX_ADDRESS = 100;
const MAX_PODS = 3;
const TOO_MANY_REQUESTS = 429;
/** A probe may be redirected this long before the stop, since the replicas may begin one after the other. */
const EARLIER_MS = 120_000;

/** The default advice. The diagnosis gives the exact undo command instead, while the change log has the change. */
export const UNDO = {
  fix: 'undo that change, unless it is meant to deny these requests',
  command: 'describe ingress',
} as const;

const statusText = (status: number): string => (status === 400 ? '4xx' : String(status));

const signText = ({ sign, status }: StoppedRoute): string =>
  ({
    backend: `requests now get status ${statusText(status)}`,
    proxy: `the proxy now responds with status ${status}`,
    failures: 'requests now fail',
    totals: 'the proxy now rejects requests instead of passing them on',
    none: 'the proxy no longer passes any request on',
  })[sign];

const clauseOf = ({ object, operation }: WorkloadChange): string =>
  changeClause({ ...object, operation, fields: [] });

const routeText = ({ address, service }: StoppedRoute | Shift): string =>
  address ? `for ${redact(address).slice(0, MAX_ADDRESS)}` : `from Service ${service}`;

/**
 * Words the finding for a stop after a change. The finding for a proxy names no route: those belong to other
 * namespaces.
 */
export const findingOf = ({ stop, workload, change }: Blame): Finding => {
  const blamesProxy = workload.uid !== stop.workload.uid;
  const after = change ? clauseOf(change) : 'its ingress controller or gateway was changed';
  return {
    reason: RESPONSES_STOPPED,
    message: `good responses ${blamesProxy ? 'on most of its routes' : routeText(stop)} stopped after ${after}; ${signText(stop)}`,
    ...UNDO,
    ...(!change && {
      fix: 'ask the owner of the ingress controller or gateway about that change, and check the route',
    }),
    // The stop lies between `sinceMs` and `latestMs`. The time of the change, kept within these, is the best estimate.
    sinceMs: Math.max(stop.sinceMs, Math.min(change?.atMs ?? 0, stop.latestMs)),
    ...(!blamesProxy && { service: stop.service }),
    ...(change && { object: { kind: change.object.kind, name: change.object.name } }),
    ...(change && changesProgram(change) && !blamesProxy && { status: stop.status }),
  };
};

export const jobFinding = (
  stop: StoppedRoute,
  job: { readonly name: string; readonly ownerUid: string },
): Finding => ({
  reason: RESPONSES_STOPPED,
  message: `good responses ${routeText(stop)} stopped when Job ${job.name} failed; ${signText(stop)}`,
  fix: 'check whether that Job has left its work half done, and finish or undo it',
  command: `logs job/${job.name}`,
  sinceMs: stop.sinceMs,
  service: stop.service,
  status: stop.status,
  jobUid: job.ownerUid,
  isUnexplained: true,
});

/**
 * Reports redirects only if the kubelet's probe gets them too. A client can cause its own redirect, but not the
 * probe's.
 */
export const redirectFinding = (
  stop: StoppedRoute,
  pods: readonly ObservedPod[],
  eventsOf: EventsOf,
): Finding | undefined => {
  const { sign, status, sinceMs, service, workload } = stop;
  if (sign !== 'backend' || !isRedirect(status)) return undefined;
  const fromMs = sinceMs - EARLIER_MS;
  // Only pods from before the stop count. A new pod may have been redirected from its start, which shows no change.
  const olderPods = pods
    .filter(({ facts }) => serves(facts) && facts.createdAtMs < fromMs)
    .slice(0, MAX_PODS)
    .map((pod) => ({ pod, events: eventsOf(pod.facts) ?? [] }));
  const redirect = probeClues(workload, olderPods, fromMs).find(
    ({ result }) => result === 'Redirect',
  );
  const pod = redirect?.pods[0];
  if (!pod) return undefined;
  return {
    reason: RESPONSES_STOPPED,
    message: `good responses ${routeText(stop)} stopped; ${signText(stop)}, and the probe of pod ${pod.name} is redirected too`,
    fix: 'find out where it redirects to: some programs send every request to an error or setup page when their database fails',
    command: `logs pod/${pod.name}`,
    sinceMs,
    service,
    status,
    isUnexplained: true,
  };
};

/** What is said about a shift that no change of its workload explains. */
export const UNEXPLAINED = {
  fix: 'find out in its log which requests get that status, and why',
  doubt: 'clients can cause this too, and no change or other clue points to a fault',
  isUnexplained: true,
} as const;

const percentOf = (share: number): string => `${Math.round(100 * share)} %`;

export const shiftFinding = (shift: Shift, change: WorkloadChange | undefined): Finding => {
  const { workload, service, status, formerShare, share, sinceMs, latestMs, submissions } = shift;
  const fall = `good responses${service ? ` ${routeText(shift)}` : ''} fell from ${percentOf(formerShare)} to ${percentOf(share)}`;
  const rise = `requests get status ${statusText(status)} in their place`;
  const details = { status, formerShare, share, latestMs, ...(submissions && { submissions }) };
  const finding = {
    reason: RESPONSES_SHIFTED,
    command: `logs ${workload.kind.toLowerCase()}/${workload.name}`,
    ...(service !== undefined && { service }),
  } as const;
  if (!change)
    return { ...finding, ...UNEXPLAINED, message: `${fall}; ${rise}`, sinceMs, shift: details };
  const isScaling = change.kind === 'Replicas';
  const text = isScaling
    ? `${change.object.kind} ${change.object.name} was scaled`
    : clauseOf(change);
  // A rate limit is most likely meant by the change that brings it.
  const corroboration =
    status === TOO_MANY_REQUESTS ? undefined : ({ type: 'Deploy', text } as const);
  return {
    ...finding,
    fix: UNDO.fix,
    message: `${fall} after ${text}; ${rise}`,
    sinceMs: Math.max(sinceMs, Math.min(change.atMs, latestMs)),
    object: { kind: isScaling ? SCALE : change.object.kind, name: change.object.name },
    shift: { ...details, corroboration },
  };
};

/** The clue shows that there is a fault, but not yet its cause. */
export const withCorroboration = (evidence: Evidence, corroboration: Corroboration): Evidence => {
  const { outage } = evidence;
  if (!outage?.shift) return evidence;
  const doubt = outage.doubt && `${corroboration.text}, but that may not be the cause`;
  const shift = { ...outage.shift, corroboration };
  return { ...evidence, outage: { ...outage, shift, ...(doubt && { doubt }) } };
};
