// SPDX-License-Identifier: Apache-2.0
/** Far more faults begin with the first requests of a release than at any other time, so less evidence proves one. */
import type { Expected } from '../../../theory/series/alarm.ts';
import type { Workload } from '../../workloads/workload-store.ts';

/** After the new pods have taken over. The first scrape that counts only for them begins within one interval. */
const NEW_MS = 60_000;

/** Returns the part of a time range in which a new release served; `undefined`: none did. A way back is not new. */
export const ofNewRelease = (
  { templates: { rollout }, history }: Pick<Workload, 'templates' | 'history'>,
  { fromMs, toMs }: Expected,
): Expected | undefined => {
  if (rollout === null || rollout.isReturn) return undefined;
  const readyMs = history.arrivals.get(rollout.template)?.firstReadyMs ?? Infinity;
  return readyMs < toMs && fromMs <= Math.max(readyMs, history.previousServedMs) + NEW_MS
    ? { fromMs: Math.max(fromMs, readyMs), toMs }
    : undefined;
};
