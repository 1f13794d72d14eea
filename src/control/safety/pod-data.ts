// SPDX-License-Identifier: Apache-2.0
/** Which pods may hold data, and when stopping one may corrupt it. Pure. */

import type { PodFacts } from '../../base/domain/actions/healing.ts';
import { hasOrdinals } from '../../base/domain/cluster/workload-kinds.ts';
import { timeText, type UnixMs } from '../../base/domain/runtime/clock.ts';

/** Says why a pod may hold state, as a clause; `null`: nothing suggests it. */
export const whyStateful = ({ controller, writableVolume }: PodFacts): string | null => {
  if (controller && hasOrdinals(controller.kind))
    return `belongs to ${controller.kind} ${controller.name}`;
  return writableVolume === undefined ? null : `can write to the claim of volume ${writableVolume}`;
};

/** An ephemeral volume has a claim too, which only `writableVolume` shows. */
export const hasNoClaim = ({ claims, writableVolume }: PodFacts): boolean =>
  claims.length === 0 && writableVolume === undefined;

/** A first start of this length is ordinary, and the outage of a single replica with it. */
const USUAL_START_MS = 120_000;

export const isInFirstRun = ({ containers }: PodFacts): boolean =>
  containers.every(({ restartCount }) => restartCount === 0);

/** Whether a pod of a StatefulSet has no files to convert, and its start has failed or is slow. */
export const startsBadlyWithoutClaim = (pod: PodFacts, nowMs: UnixMs): boolean =>
  whyStateful(pod) !== null &&
  hasNoClaim(pod) &&
  (!isInFirstRun(pod) ||
    pod.containers.some(({ startedAtMs }) => nowMs - (startedAtMs ?? nowMs) >= USUAL_START_MS));

/** Names a pod that may be converting or recovering its files; `null`: none is. */
export const startingWithData = (pods: readonly PodFacts[], nowMs: UnixMs): string | null => {
  const pod = pods.find(
    (each) => !each.deleting && nowMs < (each.startsUntilMs ?? 0) && whyStateful(each),
  );
  return pod === undefined
    ? null
    : `pod ${pod.name} ${whyStateful(pod)} and may be converting or recovering data, so it is not stopped before it is Ready or its time to start ends at ${timeText(pod.startsUntilMs ?? 0)}: follow its log`;
};
