// SPDX-License-Identifier: Apache-2.0
/**
 * Decides which changes compete with a release whose pods show a symptom. The analysis and the verdict on a release
 * ask this. An Incident passes no symptom, so nothing here takes a suspect from it.
 */
import { type ChangeKind, isRemoval } from '../change.ts';
import { FROM_OUTSIDE, LOAD_FAULT_KINDS } from '../fault.ts';
import type { ChangeCheckInput } from './facts.ts';

const PROGRAM_CHANGE_KINDS: readonly ChangeKind[] = ['Template', 'ConfigMap', 'Flag'];
/** These decide whether a call arrives. */
const NETWORK_CHANGE_KINDS: readonly ChangeKind[] = ['Service', 'NetworkPolicy'];

/** Nothing says what these do to a pod, so they do not compete with what a comparison of pods shows. */
const OPAQUE_CHANGE_KINDS: readonly ChangeKind[] = ['Settings', 'Autoscaler', 'Secret', 'Release'];

/** Besides a change of the program: the kinds of changes that can give a workload's pods each symptom. */
const CHANGE_KINDS_BY_SYMPTOM: Readonly<Record<string, readonly ChangeKind[]>> = {
  deadlock: [],
  crashes: ['NetworkPolicy'],
  readiness: ['NetworkPolicy', 'Node'],
  errors: [...NETWORK_CHANGE_KINDS, 'Route'],
  latency: [...NETWORK_CHANGE_KINDS, 'Route'],
};

/** Returns false only if the change cannot cause the symptom. An unknown or unlisted symptom rules nothing out. */
export const canCauseSymptom = ({
  change,
  role,
  fault: { symptom },
}: ChangeCheckInput): boolean => {
  const { kind, operation, manager } = change;
  if (symptom === undefined) return true;
  if (OPAQUE_CHANGE_KINDS.includes(kind)) return false;
  // A new Service or route takes nothing away, and the weights that Argo Rollouts sets are part of the release.
  if ((operation === 'Created' && kind !== 'NetworkPolicy') || manager === 'rollouts-controller')
    return false;
  // A change of the program cannot cause a fault outside of it, or slow down calls in transit.
  if (PROGRAM_CHANGE_KINDS.includes(kind)) return ![...FROM_OUTSIDE, 'transit'].includes(symptom);
  // A change to another workload reaches the cause only by keeping calls from arriving.
  if (role !== 'cause') return NETWORK_CHANGE_KINDS.includes(kind) || isRemoval(change);
  // Too few pods make requests queue, which also shows as transit time.
  if (kind === 'Replicas') return [...LOAD_FAULT_KINDS, 'Unavailable', 'transit'].includes(symptom);
  return CHANGE_KINDS_BY_SYMPTOM[symptom]?.includes(kind) ?? true;
};
