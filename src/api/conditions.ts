// SPDX-License-Identifier: Apache-2.0

import type { ConditionReason } from '../base/domain/reasons/status.ts';
import { timeText, type UnixMs } from '../base/domain/runtime/clock.ts';
import type { Condition, ObjectMeta } from './scalars.ts';

/** A condition before it is stored. */
export interface ConditionResult {
  readonly type: string;
  /** `null`: Unknown. */
  readonly holds: boolean | null;
  readonly reason: ConditionReason;
  readonly message: string;
}

/** An object as it is stored now. */
interface WithConditions {
  readonly metadata: Pick<ObjectMeta, 'generation'>;
  readonly status?: { readonly conditions?: readonly Condition[] | undefined } | undefined;
}

/** Builds the condition to store in an object. `lastTransitionTime` changes only when the status does. */
export const conditionFor = (
  object: WithConditions,
  { type, holds, reason, message }: ConditionResult,
  nowMs: UnixMs,
): Condition => {
  const status = holds === null ? 'Unknown' : holds ? 'True' : 'False';
  const before = object.status?.conditions?.find((each) => each.type === type);
  return {
    type,
    status,
    reason,
    message: message.slice(0, 1024),
    observedGeneration: object.metadata.generation,
    lastTransitionTime: before?.status === status ? before.lastTransitionTime : timeText(nowMs),
  };
};

/** Reasons for `Ready` to be False that only a user can remove. */
const STALLING: ReadonlySet<ConditionReason> = new Set([
  'Invalid',
  'UnknownAction',
  'TooManyPolicies',
  'RBACDenied',
  'Ignored',
]);

/**
 * Adds `Stalled` if `Ready` is False for good. Without it, kstatus, and so Flux and `helm --wait`, would wait for the
 * object until their timeout instead of reporting a failure. By that convention it is absent otherwise.
 */
export const withStalled = (conditions: readonly Condition[]): Condition[] => {
  const ready = conditions.find(({ type }) => type === 'Ready');
  const others = conditions.filter(({ type }) => type !== 'Stalled');
  return ready?.status === 'False' && STALLING.has(ready.reason)
    ? [...others, { ...ready, type: 'Stalled', status: 'True' }]
    : others;
};

/** The `approval` of a ReplicaHold or a QuorumGroup. */
interface WithApproval {
  readonly approval?:
    | { readonly decision?: string | undefined; readonly what?: string | undefined }
    | undefined;
}

/** The condition `AwaitingApproval`. A short obstacle changes the phase, but leaves the request pending. */
export const awaitingApproval = ({ approval }: WithApproval): ConditionResult => {
  const type = 'AwaitingApproval';
  return approval !== undefined && approval.decision === undefined
    ? { type, holds: true, reason: 'NotApproved', message: approval.what ?? '' }
    : { type, holds: false, reason: 'NoPendingRequest', message: '' };
};
