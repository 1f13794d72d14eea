// SPDX-License-Identifier: Apache-2.0
/**
 * Words the finding for a route whose good responses have stopped: after a change, or with a redirect that a probe
 * confirms.
 */

import { serves } from '../../../../base/domain/actions/healing.ts';
import { changeClause, type WorkloadChange } from '../../../../base/domain/diagnosis/change.ts';
import { isRedirect, RESPONSES_STOPPED } from '../../../../base/domain/evidence/outage.ts';
import type { StoppedRoute } from '../../../../base/domain/evidence/stopped-route.ts';
import { redact } from '../../../../base/domain/text/redact.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { EventsOf, Finding } from '../availability/finding.ts';
import { probeClues } from '../investigate/probes.ts';
import { type Blame, changesProgram } from './blame.ts';

const MAX_ADDRESS = 100;
const MAX_PODS = 3;
/** A probe may be redirected this long before the stop, since the replicas may begin one after the other. */
const EARLIER_MS = 120_000;

/** The default advice. The diagnosis gives the exact undo command instead, while the change log has the change. */
export const UNDO = {
  fix: 'undo that change, unless it is meant to deny these requests',
  command: 'describe ingress',
} as const;

const signText = ({ sign, status }: StoppedRoute): string =>
  ({
    backend: `requests now get status ${status === 400 ? '4xx' : status}`,
    proxy: `the proxy now responds with status ${status}`,
    totals: 'the proxy now rejects requests instead of passing them on',
    none: 'the proxy no longer passes any request on',
  })[sign];

const clauseOf = ({ object, operation }: WorkloadChange): string =>
  changeClause({ ...object, operation, fields: [] });

const routeText = ({ address, service }: StoppedRoute): string =>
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
    followsChange: true,
  };
};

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
