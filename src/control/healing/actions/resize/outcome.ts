// SPDX-License-Identifier: Apache-2.0
/**
 * The API server only stores the desired limit. A resize has succeeded when the kubelet reports the new limit for
 * the same container run. Nothing is watched after that, because the leak is known to continue. A resize that the
 * kubelet has put off stays open without a timeout: it may be granted for as long as the pod asks for it.
 */
import type { HealingAction } from '../../../../api/healing-action.ts';
import { humanDuration } from '../../../../base/domain/text/duration.ts';
import { parseQuantity } from '../../../../base/domain/text/quantity-text.ts';
import { deferralOf } from '../../../../kubernetes/objects/healing-action.ts';
import type { SettleInput, SettleResult, VerifyInput, VerifyResult } from '../../execute/action.ts';
import { changeIn } from './size.ts';

/** Checks whether the kubelet has applied the new limit. */
export const settleResize = ({ record, pods }: SettleInput): SettleResult => {
  const { to, restartCount, container: name } = changeIn(record.spec.intents[0]);
  const deferral = deferralOf(record);
  const overtaken = (what: string) =>
    ({
      kind: 'obsolete',
      what: `${deferral ?? `the limit ${to} was requested`}, and then ${what}`,
    }) as const;
  const pod = pods.find(({ facts }) => facts.uid === record.spec.target.uid);
  const container = pod?.facts.containers.find((each) => each.name === name);
  if (pod === undefined || container === undefined)
    return overtaken('the pod was deleted without it');
  // This is checked before the limit: a restarted container may have the new limit too, but the resize did not save it.
  if (container.restartCount !== restartCount || container.startedAtMs === null) {
    const isKilled = container.lastTermination?.reason === 'OOMKilled';
    const what = `container ${name} terminated without it`;
    return { ...overtaken(what), ...(isKilled && { reason: 'OOMKilled' }) };
  }
  const wantedBytes = parseQuantity(to) ?? Number.POSITIVE_INFINITY;
  if ((container.memoryLimitBytes ?? 0) >= wantedBytes) return { kind: 'settled' };
  const isRequested = pod.pendingLimits?.[`${name}/memory`] === wantedBytes;
  if (deferral && !isRequested) return overtaken('another client set the limit');
  // A condition on a pod that does not show our request yet is about an earlier one.
  const obstacle = isRequested ? pod.resizeObstacle : undefined;
  if (obstacle?.isFinal) {
    const what = `the kubelet rejected the limit ${to} (${obstacle.text})`;
    return { kind: 'obsolete', reason: 'Refused', what };
  }
  // The kubelet drops its condition a moment before it reports the limit, so the last one stands until then.
  const what = obstacle ? `the kubelet put off the limit ${to} (${obstacle.text})` : deferral;
  return what
    ? { kind: 'waiting', what, keepWaiting: true, reason: 'Deferred' }
    : { kind: 'waiting', what: `the kubelet has not applied the limit ${to}` };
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
