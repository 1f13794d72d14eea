// SPDX-License-Identifier: Apache-2.0
/**
 * Finds a probe that gives a container too little time to respond or to start, and proposes more. It reads the text of
 * the kubelet's Events, because they have no field for why a probe failed.
 */

import { at, countAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { eventOf } from '../../detect/availability/lookups.ts';
import { containerIn, type LimitEdit } from './edit.ts';

/** A program that needs more seconds than these hangs or is broken, and more time will not help. */
const AMPLE = { timeoutS: 5, startS: 300 } as const;
/** How the kubelet words the timeout of an HTTP, TCP, exec or gRPC probe. */
const TIMED_OUT = /deadline exceeded|Client\.Timeout|i\/o timeout|timed out|timeout: /;

const timeoutEdit = (probeKind: string, probe: unknown): LimitEdit | undefined => {
  const current = countAt(probe, 1, 'timeoutSeconds');
  if (current >= AMPLE.timeoutS) return undefined;
  return {
    type: 'Probe',
    field: `${probeKind}Probe.timeoutSeconds`,
    observed: `its ${probeKind} probe times out`,
    note: 'that helps if the program is only slow to answer',
    current,
    proposed: Math.max(AMPLE.timeoutS, 2 * current),
  };
};

/** Proposes more time to start: more attempts for a startup probe, or a longer initial delay for a liveness probe. */
const startEdit = (probeKind: string, probe: unknown): LimitEdit | undefined => {
  // The fallbacks are the defaults of Kubernetes.
  const delayS = countAt(probe, 0, 'initialDelaySeconds');
  const periodS = countAt(probe, 10, 'periodSeconds') || 10;
  const failureThreshold = countAt(probe, 3, 'failureThreshold');
  const allowedS = delayS + periodS * failureThreshold;
  if (allowedS >= AMPLE.startS) return undefined;
  const wantedS = Math.max(AMPLE.startS, 2 * allowedS);
  const { field, current, proposed } =
    probeKind === 'startup'
      ? {
          field: 'failureThreshold',
          current: failureThreshold,
          proposed: Math.ceil(wantedS / periodS),
        }
      : { field: 'initialDelaySeconds', current: delayS, proposed: wantedS };
  return {
    type: 'Probe',
    field: `${probeKind}Probe.${field}`,
    observed: `its ${probeKind} probe allows ${allowedS} s for a start, and finds nothing listening`,
    note: 'that helps if the program is only slow to start',
    current,
    proposed,
  };
};

/**
 * Chooses the edit by the message of the failure.
 * @param probeKind `startup`, `liveness` or `readiness`
 */
const editFor = (probeKind: string, container: unknown, message: string): LimitEdit | undefined => {
  const probe = at(container, `${probeKind}Probe`);
  // A probe that got a status code had enough time.
  if (probe === undefined || message.includes('statuscode')) return undefined;
  if (TIMED_OUT.test(message)) return timeoutEdit(probeKind, probe);
  // A refused connection means that the program does not listen yet. Only the probe that kills a slow start matters
  // then: the startup probe, or the liveness probe if there is none.
  const limitsStart = probeKind === (at(container, 'startupProbe') ? 'startup' : 'liveness');
  return limitsStart && message.includes('connection refused')
    ? startEdit(probeKind, probe)
    : undefined;
};

/**
 * Returns the edit for the probe that has killed the container or, if it was not killed, for its readiness probe.
 * @param events the Events of one pod
 */
export const probeEdit = (
  template: unknown,
  events: readonly unknown[],
  failure: { readonly container: string; readonly isKilled: boolean; readonly sinceMs: number },
): (LimitEdit & { readonly container: string }) | undefined => {
  const failureEvents = events
    .map((raw) => ({
      ...eventOf(raw),
      // An Event names its container in braces, as in `spec.containers{web}`.
      container:
        /\{(.+)\}/.exec(textAt(raw, 'involvedObject', 'fieldPath'))?.[1] ?? failure.container,
    }))
    .filter(({ reason, lastMs }) => reason === 'Unhealthy' && lastMs >= failure.sinceMs)
    .sort((a, b) => b.lastMs - a.lastMs);
  const newestOf = (probeKind: string) =>
    failureEvents.find(({ message }) => message.toLowerCase().startsWith(probeKind));
  // A startup probe fails a few times during every start, so its Events prove little. The liveness probe runs only
  // after it has passed. So if the liveness probe has failed at all, that is the one that killed.
  const killingProbe = newestOf('liveness') ? 'liveness' : 'startup';
  const probeKind = failure.isKilled ? killingProbe : 'readiness';
  const newest = newestOf(probeKind);
  if (newest === undefined) return undefined;
  const { container, message } = newest;
  const edit = editFor(probeKind, containerIn(template, container)?.spec, message);
  return edit && { ...edit, container };
};
