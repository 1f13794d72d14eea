// SPDX-License-Identifier: Apache-2.0
/** When a change is near enough to a fault to be weighed. Pure. */

import type { UnixMs } from '../../runtime/clock.ts';
import { isEdit, type WorkloadChange } from '../change.ts';
import type { Candidate, FaultFacts } from './facts.ts';

/** How long before the onset a change counts. Open connections outlive a Service, and the rule that allowed them. */
export const BEFORE_MS = {
  exact: 90_000,
  usual: 180_000,
  connections: 600_000,
  listed: 1_800_000,
} as const;
/**
 * How long after it. Clocks differ, and pods and requests are counted in steps. An onset in metrics is the start of an
 * export, or of a rate's window, which may span two scrapes of a minute.
 */
export const AFTER_MS = {
  clocks: 5_000,
  steps: 15_000,
  reported: 60_000,
  counted: 150_000,
} as const;
/** A fault within this time after a change took effect came with it. */
export const AT_ONCE_MS = 10_000;
/** Pods have their times in whole seconds, so they may seem older than their template. */
export const POD_CLOCK_MS = 2_000;

/** The latest time at which a change counts as made before a detected fault. */
export const latestMs = (
  onsetMs: UnixMs,
  detectedMs: UnixMs,
  detectors: readonly string[],
): UnixMs => {
  if (detectedMs < onsetMs) return onsetMs + AFTER_MS.clocks;
  const isCounted = detectors.every((each) => each === 'ErrorRate' || each === 'Latency');
  return Math.min(onsetMs + (isCounted ? AFTER_MS.counted : AFTER_MS.reported), detectedMs);
};

export const earliestOf = (
  { kind }: WorkloadChange,
  { onsetMs, isOnsetExact }: FaultFacts,
): UnixMs => {
  if (isOnsetExact) return onsetMs - BEFORE_MS.exact;
  return (
    onsetMs -
    (kind === 'Service' || kind === 'NetworkPolicy' ? BEFORE_MS.connections : BEFORE_MS.usual)
  );
};

export const isAfterOnset = (
  { atMs, earliestMs = atMs }: WorkloadChange,
  fault: FaultFacts,
): boolean => earliestMs > fault.untilMs;

export const isLoadedJustBefore = (change: WorkloadChange, fault: FaultFacts): boolean => {
  const { loadedMs = Infinity } = change;
  return loadedMs >= earliestOf(change, fault) && loadedMs <= fault.untilMs;
};

export const isJustBefore = (change: WorkloadChange, fault: FaultFacts): boolean => {
  const { kind, atMs, lagMs } = change;
  const needsStart = kind === 'ConfigMap' && lagMs === undefined;
  return (
    isLoadedJustBefore(change, fault) ||
    (!needsStart && atMs + (lagMs ?? 0) >= earliestOf(change, fault))
  );
};

/** The fault began as the pods with a change took their first requests. Pooled connections move to them late. */
export const beganWithPods = (
  { servingMs = Infinity }: Candidate,
  { onsetMs }: FaultFacts,
): boolean => servingMs <= onsetMs + AFTER_MS.steps && onsetMs <= servingMs + AFTER_MS.reported;

export const cameWith = (
  { atMs, loadedMs = atMs }: WorkloadChange,
  { onsetMs }: FaultFacts,
): boolean => onsetMs >= atMs - AFTER_MS.clocks && onsetMs <= loadedMs + AFTER_MS.reported;

/** A quick fix may come before the detection. But the gap in a recreation is not the fault that lasts. */
const isSettled = (change: WorkloadChange, fault: FaultFacts): boolean =>
  change.atMs <= fault.onsetMs ||
  (change.operation === 'Recreated' && isEdit(change) && !isAfterOnset(change, fault));

/** A deletion is replaced by a recreation, a field by its next change, and a release that has served for a while by the next. */
export const isSuperseded = (
  { change }: Candidate,
  all: readonly Candidate[],
  fault: FaultFacts,
): boolean =>
  all.some(
    ({ change: later }) =>
      later.atMs > change.atMs &&
      later.kind === change.kind &&
      isSettled(later, fault) &&
      later.object.kind === change.object.kind &&
      later.object.name === change.object.name &&
      (change.operation !== 'Created' || later.operation === 'Deleted') &&
      ((change.kind === 'Template' && later.atMs - change.atMs > BEFORE_MS.usual) ||
        change.fields.every(({ path }) => later.fields.some((each) => each.path === path))),
  );
