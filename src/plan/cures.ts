// SPDX-License-Identifier: Apache-2.0
/** Which action can cure which fault. Nothing of ours mends a query, a network or somebody else's service. */
import type { FaultKind } from '../domain/disturbance.ts';
import type { Diagnosis } from '../domain/healing.ts';

/** What may be a state of one process, and end with it. */
const OF_A_PROCESS: ReadonlySet<FaultKind> = new Set([
  'Code',
  'Cpu',
  'Memory',
  'PoolExhausted',
  'Rollout',
  'Silent',
  'Slow',
] as const);

/** Tells whether an action on a pod, or on its workload, can end a fault of that workload. */
export const cures = (
  action: string,
  { kind, podUid }: NonNullable<Diagnosis['fault']>,
  targetUid: string,
): boolean =>
  action === 'rollback'
    ? kind === 'Rollout'
    : action === 'restart' && OF_A_PROCESS.has(kind) && podUid === targetUid;

/** The same fault with its replica named where there is but one. */
export const located = (
  { kind, podUid }: NonNullable<Diagnosis['fault']>,
  pods: readonly { readonly uid: string }[],
): NonNullable<Diagnosis['fault']> => ({
  kind,
  podUid: podUid ?? (pods.length === 1 ? (pods[0]?.uid ?? null) : null),
});
