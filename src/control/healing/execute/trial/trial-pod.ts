// SPDX-License-Identifier: Apache-2.0
/** Whether a pod has failed, and whether that says anything about its remedy. */
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { type ObservedPod, observedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { VerifyInput, VerifyResult } from '../action.ts';
import { startObstacle } from '../shared/pod-start.ts';
import { endedAs } from '../shared/verdict.ts';

/** The kubelet reports a change about this much later, in whole seconds. */
const REPORT_MS = 2_000;

const hasEndedSince = ({ facts }: ObservedPod, sinceMs: UnixMs): boolean =>
  facts.containers.some(({ lastTermination: end }) => end !== null && end.finishedAtMs > sinceMs);

/** Returns whether a pod is not Ready, or has restarted since a time. */
export const hasFailedSince = (pod: ObservedPod, sinceMs: UnixMs): boolean =>
  !pod.facts.ready || hasEndedSince(pod, sinceMs);

/** True if the pod was already not Ready at `atMs`, so the status that showed it as Ready then was outdated. */
export const wasNotReadyAt = (pod: ObservedPod, atMs: UnixMs): boolean =>
  !pod.facts.ready &&
  !hasEndedSince(pod, atMs) &&
  (pod.facts.notReadySinceMs ?? 0) <= atMs + REPORT_MS;

/**
 * Says what keeps a pod from being Ready, if that is outside its program. `null` if one of its containers has
 * terminated since that time, because the pod has then failed by itself, whatever else it waits for.
 */
export const externalObstacle = (pod: ObservedPod, sinceMs: UnixMs): string | null =>
  hasEndedSince(pod, sinceMs) ? null : startObstacle(pod);

/**
 * Verifies a step against an outage by the pod that it has brought, which must be Ready at the end of the window.
 * @param recorded with `since`, the pod must not have restarted after that time either
 */
export const verifyPod = (
  { record, answers: { pod: read }, elapsedMs, windowMs }: VerifyInput,
  recorded: { readonly name: string; readonly uid: string; readonly since?: string } | undefined,
): VerifyResult => {
  if (elapsedMs < windowMs) return { kind: 'continue' };
  const { name = '', uid, since = '' } = recorded ?? {};
  if (recorded && read === undefined) {
    const place = { group: '', version: 'v1', resource: 'pods' } as const;
    const request = { ...place, verb: 'get', namespace: record.metadata.namespace, name } as const;
    return { kind: 'ask', as: 'pod', question: { kind: 'read', request } };
  }
  const pod = read?.kind === 'object' ? observedPod(read.object) : null;
  const untested = { kind: 'end', phase: 'Inconclusive' } as const;
  if (pod === null || pod.facts.uid !== uid || pod.facts.deleting)
    return { ...untested, reason: 'ReplacementLost', message: `the new pod ${name} was deleted` };
  const message = externalObstacle(pod, Date.parse(since));
  if (message !== null) return { ...untested, reason: 'ReplacementNotReady', message };
  return hasFailedSince(pod, Date.parse(since))
    ? endedAs('Same', `pod ${name} did better at first, and then failed too`)
    : endedAs('Better', `pod ${name} is still Ready`);
};
