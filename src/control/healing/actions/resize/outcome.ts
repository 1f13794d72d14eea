// SPDX-License-Identifier: Apache-2.0
/**
 * The API server only stores the desired limit. A resize has succeeded when the kubelet reports the new limit for
 * the same container run. Nothing is watched after that, because the leak is known to continue.
 */
import type { HealingAction } from '../../../../api/healing-action.ts';
import { humanDuration } from '../../../../base/domain/text/duration.ts';
import { parseQuantity } from '../../../../base/domain/text/quantity-text.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { SettleInput, SettleResult, VerifyInput, VerifyResult } from '../../execute/action.ts';
import { changeIn } from './size.ts';

const MAX_MESSAGE_LENGTH = 512;

const kubeletReason = ({ resizeObstacle: condition }: ObservedPod): string =>
  condition === undefined
    ? ''
    : ` (${condition.reason}: ${condition.message.slice(0, MAX_MESSAGE_LENGTH)})`;

/** Checks whether the kubelet has applied the new limit. */
export const settleResize = ({ record: { spec }, pods }: SettleInput): SettleResult => {
  const change = changeIn(spec.intents[0]);
  const pod = pods.find(({ facts }) => facts.uid === spec.target.uid);
  const container = pod?.facts.containers.find(({ name }) => name === change.container);
  if (pod === undefined || container === undefined) {
    return {
      kind: 'obsolete',
      what: `the pod was deleted before the limit ${change.to} was applied`,
    };
  }
  const requested = `${change.to}${kubeletReason(pod)}`;
  // This is checked before the limit: a restarted container may have the new limit too, but the resize did not save it.
  const hasTerminated =
    container.restartCount !== change.restartCount || container.startedAtMs === null;
  if (hasTerminated) {
    const what = `container ${container.name} terminated before it reported the limit ${requested}`;
    const isKilled = container.lastTermination?.reason === 'OOMKilled';
    return { kind: 'obsolete', what, ...(isKilled && { reason: 'OOMKilled' }) };
  }
  const wantedBytes = parseQuantity(change.to) ?? Number.POSITIVE_INFINITY;
  if ((container.memoryLimitBytes ?? 0) >= wantedBytes) return { kind: 'settled' };
  return pod.resizeObstacle?.reason === 'Infeasible'
    ? { kind: 'obsolete', reason: 'Refused', what: `the kubelet rejected the limit ${requested}` }
    : { kind: 'waiting', what: `the kubelet has not applied the limit ${requested}` };
};

const gainedTimeText = ({ spec }: HealingAction): string => {
  const { from, to } = changeIn(spec.intents[0]);
  const bytes = (parseQuantity(to) ?? 0) - (parseQuantity(from) ?? 0);
  const bytesPerMs = Number(spec.cause.measures['slopeBytesPerSecond']) / 1000;
  return bytesPerMs > 0 ? `, which gains about ${humanDuration(bytes / bytesPerMs)}` : '';
};

/** Reports a settled resize as effective, with the time that it gains. */
export const verifyResize = ({ record }: VerifyInput): VerifyResult => {
  const { container, from, to } = changeIn(record.spec.intents[0]);
  const message = `the memory limit of container ${container} went from ${from} to ${to} without a restart${gainedTimeText(record)}`;
  return { kind: 'end', phase: 'Succeeded', reason: 'Effective', message };
};
