// SPDX-License-Identifier: Apache-2.0
/**
 * Verifies a deadlock's end across operator restarts. A stall shows as a gauge above its baseline, but a new process
 * would learn the stuck value as the baseline. So a finding records the pod, the gauge, and the value below which most
 * of the requests are free again.
 */

import type { RecordedFault } from '../../../base/domain/diagnosis/open-fault.ts';
import { observedFor } from '../../symptoms/rechecks.ts';
import type { Finding, Recheck } from '../../triggers/symptom.ts';
import type { Level } from '../waits/gauges.ts';
import { WaitStore } from '../waits/wait-store.ts';
import type { Cause } from './causes.ts';
import { CALM_MS } from './database.ts';

/** What a later process needs to see that a deadlock has ended; empty if no metric shows the deadlock. */
export const recordOf = ({ waits: [first] }: Cause): Pick<Finding, 'key' | 'measures'> => {
  if (first === undefined) return {};
  const { pod, stall } = first.stuck;
  const level = stall.sign === 'pool' || stall.sign === 'transactions' ? 'connections' : stall.sign;
  const value = pod.levels.newest?.levels[level] ?? 0;
  if (value < stall.count) return {};
  return {
    key: `${pod.facts.ref.pod.uid} ${level}`,
    measures: { freeBelow: value - stall.count / 2 },
  };
};

/** A deadlock is over when its pod is gone or its gauge has fallen. Without a gauge, it must not have recurred. */
export const recheckOf = ({ key, measures: { freeBelow } }: RecordedFault): Recheck => {
  if (key === undefined || freeBelow === undefined) return observedFor(CALM_MS);
  const [podUid = '', level] = key.split(' ');
  return ({ view }, nowMs) => {
    const [pod] = [
      ...view.use(WaitStore).read(view.workload.namespace, nowMs).workloads.values(),
    ].flatMap(({ pods }) => pods.get(podUid) ?? []);
    return (
      pod === undefined || (pod.levels.newest?.levels[level as Level] ?? freeBelow) < freeBelow
    );
  };
};
