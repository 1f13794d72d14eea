// SPDX-License-Identifier: Apache-2.0
/** Decides whether a change is close enough in time to the onset of a fault to have caused it. */

import type { UnixMs } from '../../runtime/clock.ts';
import { isEdit, type WorkloadChange } from '../change.ts';
import type { Candidate, FaultFacts } from './facts.ts';

/** How long before the onset a change can still be the cause. */
export const BEFORE_MS = {
  /** Applies if the onset is known exactly, from a comparison of pods. */
  exact: 90_000,
  usual: 180_000,
  /** For a Service or a NetworkPolicy, because open connections outlive both. */
  connections: 600_000,
  /** How far back an Incident lists changes. */
  listed: 1_800_000,
} as const;

/** How far the estimated onset may be off, so that a change that seems to come later still counts. */
export const AFTER_MS = {
  /** Clocks differ. */
  clocks: 5_000,
  /** Pods and requests are counted in steps. */
  steps: 15_000,
  /** Metrics date an onset to the start of their export interval. */
  reported: 60_000,
  /** A rate dates an onset to the start of its window, which may span two scrapes of a minute each. */
  counted: 150_000,
} as const;

/** A fault that begins within this time after a change took effect has begun together with it. */
export const AT_ONCE_MS = 10_000;
/** The timestamps of pods are whole seconds, so a pod may seem older than its template. */
export const POD_CLOCK_MS = 2_000;

/**
 * The latest time at which a change counts as made before a detected fault. The estimated onset may be too early, so
 * some time is added, but never past the detection: by then the fault certainly existed.
 */
export const latestMs = (
  onsetMs: UnixMs,
  detectedMs: UnixMs,
  detectors: readonly string[],
): UnixMs => {
  // The detection is older than the onset, and so cannot bound it. Only a difference of clocks is allowed for.
  if (detectedMs < onsetMs) return onsetMs + AFTER_MS.clocks;
  const isCounted = detectors.every(
    (detector) => detector === 'ErrorRate' || detector === 'Latency',
  );
  return Math.min(onsetMs + (isCounted ? AFTER_MS.counted : AFTER_MS.reported), detectedMs);
};

/** Returns the earliest time at which a change of this kind can have caused the fault. */
export const earliestOf = (
  { kind }: WorkloadChange,
  { onsetMs, isOnsetExact }: FaultFacts,
): UnixMs => {
  if (isOnsetExact) return onsetMs - BEFORE_MS.exact;
  const keepsConnections = kind === 'Service' || kind === 'NetworkPolicy';
  return onsetMs - (keepsConnections ? BEFORE_MS.connections : BEFORE_MS.usual);
};

/**
 * The change was certainly made after the fault began. For one that was seen late, its earliest possible time counts.
 */
export const isAfterOnset = (
  { atMs, earliestMs = atMs }: WorkloadChange,
  fault: FaultFacts,
): boolean => earliestMs > fault.untilMs;

/** A container first started with the change just before the fault, however old the change is. */
export const isLoadedJustBefore = (change: WorkloadChange, fault: FaultFacts): boolean => {
  const { loadedMs = Infinity } = change;
  return loadedMs >= earliestOf(change, fault) && loadedMs <= fault.untilMs;
};

/** The change took effect shortly before the fault, or later. */
export const isJustBefore = (change: WorkloadChange, fault: FaultFacts): boolean => {
  if (isLoadedJustBefore(change, fault)) return true;
  const { kind, atMs, lagMs } = change;
  // A mounted ConfigMap or Secret has a lag, which is the time until the kubelet updates the file. Any other takes effect only
  // when a container starts, and that was checked above.
  const isUnmounted = (kind === 'ConfigMap' || kind === 'Secret') && lagMs === undefined;
  if (isUnmounted) return false;
  return atMs + (lagMs ?? 0) >= earliestOf(change, fault);
};

/**
 * The fault began about when the pods with the change took their first requests. It may begin up to a minute later,
 * because pooled connections move to new pods late.
 */
export const beganWithPods = (
  { servingMs = Infinity }: Candidate,
  { onsetMs }: FaultFacts,
): boolean => servingMs <= onsetMs + AFTER_MS.steps && onsetMs <= servingMs + AFTER_MS.reported;

/** The fault began between the change and shortly after a container loaded it. */
export const cameWith = (
  { atMs, loadedMs = atMs }: WorkloadChange,
  { onsetMs }: FaultFacts,
): boolean => onsetMs >= atMs - AFTER_MS.clocks && onsetMs <= loadedMs + AFTER_MS.reported;

/**
 * The change was in place when the fault began. A later change may be a quick fix, so it does not count, except for a
 * recreation: the gap between deleting and creating an object is not the fault that lasts.
 */
const wasInPlace = (change: WorkloadChange, fault: FaultFacts): boolean =>
  change.atMs <= fault.onsetMs ||
  (change.operation === 'Recreated' && isEdit(change) && !isAfterOnset(change, fault));

/** Returns whether a later change of the same object leaves nothing of an earlier one to blame. */
const replaces = (later: WorkloadChange, earlier: WorkloadChange): boolean => {
  const isSameObject =
    later.kind === earlier.kind &&
    later.object.kind === earlier.object.kind &&
    later.object.name === earlier.object.name;
  if (!isSameObject) return false;
  // An object that was created is still there after an edit, so only its deletion takes the creation back.
  if (earlier.operation === 'Created' && later.operation !== 'Deleted') return false;
  // A release that has served for a while is replaced by the next, whatever their fields.
  if (earlier.kind === 'Template' && later.atMs - earlier.atMs > BEFORE_MS.usual) return true;
  // Otherwise the later change must have written every field of the earlier one again.
  return earlier.fields.every(({ path }) => later.fields.some((field) => field.path === path));
};

/** Returns whether another change had replaced this one when the fault began. */
export const isSuperseded = (
  { change }: Candidate,
  all: readonly Candidate[],
  fault: FaultFacts,
): boolean =>
  all.some(
    ({ change: later }) =>
      later.atMs > change.atMs && wasInPlace(later, fault) && replaces(later, change),
  );
