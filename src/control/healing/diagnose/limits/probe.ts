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
const TIMED_OUT = /deadline exceeded|Client\.Timeout|i\/o timeout|timed out|timeout: /;

const timeoutEdit = (name: string, probe: unknown): LimitEdit | undefined => {
  const current = countAt(probe, 1, 'timeoutSeconds');
  if (current >= AMPLE.timeoutS) return undefined;
  return {
    type: 'Probe',
    field: `${name}Probe.timeoutSeconds`,
    observed: `its ${name} probe times out`,
    note: 'that helps if the program is only slow to answer',
    current,
    proposed: Math.max(AMPLE.timeoutS, 2 * current),
  };
};

const startEdit = (name: string, probe: unknown): LimitEdit | undefined => {
  // The fallbacks are the defaults of Kubernetes.
  const delayS = countAt(probe, 0, 'initialDelaySeconds');
  const periodS = countAt(probe, 10, 'periodSeconds') || 10;
  const failures = countAt(probe, 3, 'failureThreshold');
  const allowedS = delayS + periodS * failures;
  if (allowedS >= AMPLE.startS) return undefined;
  const wantedS = Math.max(AMPLE.startS, 2 * allowedS);
  const { field, current, proposed } =
    name === 'startup'
      ? { field: 'failureThreshold', current: failures, proposed: Math.ceil(wantedS / periodS) }
      : { field: 'initialDelaySeconds', current: delayS, proposed: wantedS };
  return {
    type: 'Probe',
    field: `${name}Probe.${field}`,
    observed: `its ${name} probe allows ${allowedS} s for a start, and finds nothing listening`,
    note: 'that helps if the program is only slow to start',
    current,
    proposed,
  };
};

const editFor = (name: string, container: unknown, message: string): LimitEdit | undefined => {
  const probe = at(container, `${name}Probe`);
  // A probe that got a status code had enough time.
  if (probe === undefined || message.includes('statuscode')) return undefined;
  if (TIMED_OUT.test(message)) return timeoutEdit(name, probe);
  const limitsStart = name === (at(container, 'startupProbe') ? 'startup' : 'liveness');
  return limitsStart && message.includes('connection refused') ? startEdit(name, probe) : undefined;
};

/** @param events the Events of one pod */
export const probeEdit = (
  template: unknown,
  events: readonly unknown[],
  failure: { readonly container: string; readonly isKilled: boolean; readonly sinceMs: number },
): (LimitEdit & { readonly container: string }) | undefined => {
  const failures = events
    .map((raw) => ({
      ...eventOf(raw),
      container:
        /\{(.+)\}/.exec(textAt(raw, 'involvedObject', 'fieldPath'))?.[1] ?? failure.container,
    }))
    .filter(({ reason, lastMs }) => reason === 'Unhealthy' && lastMs >= failure.sinceMs)
    .sort((a, b) => b.lastMs - a.lastMs);
  const newestOf = (name: string) =>
    failures.find(({ message }) => message.toLowerCase().startsWith(name));
  // A startup probe fails during every start, so a liveness probe that has run shows that it passed.
  const killingProbe = newestOf('liveness') ? 'liveness' : 'startup';
  const name = failure.isKilled ? killingProbe : 'readiness';
  const newest = newestOf(name);
  if (newest === undefined) return undefined;
  const { container, message } = newest;
  const edit = editFor(name, containerIn(template, container)?.spec, message);
  return edit && { ...edit, container };
};
