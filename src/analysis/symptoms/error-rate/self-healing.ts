// SPDX-License-Identifier: Apache-2.0
/** A proxy reports the gap of one restart by the kubelet, often after it is over. That needs neither a fix nor a person. */

import type { ContainerFacts } from '../../../base/domain/cluster/entity.ts';
import { AFTERMATH_MS } from '../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { RequestLedger } from '../../requests/ledger.ts';
import type { Finding, WorkloadView } from '../../triggers/symptom.ts';

/** From the first failure until a liveness probe has ended the container. */
const RESTART_MS = 60_000;
/** By then the alarm of such a gap has ended. */
const CLEARED_MS = 180_000;

/** Returns whether the failures may end, or have ended, with one restart of a container that had been serving. */
export const mayEndByRestart = (
  { sinceMs = 0, failingMs = 0 }: Finding,
  { use, workload, containers }: WorkloadView,
  nowMs: UnixMs,
): boolean => {
  const silentMs = use(RequestLedger).callers.find(workload.uid)?.silentToProxyMs ?? 0;
  if (silentMs <= sinceMs || nowMs - sinceMs >= CLEARED_MS) return false;
  const isRestarting = (each: ContainerFacts): boolean => {
    const { lastTermination: end, podTrouble, podReady, startedAtMs } = each;
    if (end === null || end.finishedAtMs < sinceMs - CLEARED_MS)
      return podTrouble?.state === 'NotReady' && nowMs - sinceMs < RESTART_MS;
    const afterMs = end.finishedAtMs - sinceMs;
    if (end.reason === 'OOMKilled' || afterMs < 0 || afterMs > RESTART_MS) return false;
    return (podReady ? failingMs : nowMs) <= (startedAtMs ?? end.finishedAtMs) + AFTERMATH_MS;
  };
  return (
    containers.every(({ podCreatedAtMs }) => podCreatedAtMs < sinceMs - RESTART_MS) &&
    containers.some(isRestarting)
  );
};
