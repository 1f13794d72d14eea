// SPDX-License-Identifier: Apache-2.0
/**
 * Tests whether a change has cut off the very calls that fail: a removed workload, a changed Service or a NetworkPolicy.
 * Such a change is named as the cause. verdict.ts puts these tests in order.
 */
import { isPlainRestart, isRemoval, type WorkloadChange } from '../change.ts';
import type { ErrorClass, FaultKind } from '../fault.ts';
import type { Candidate, ChangeCheckInput, FaultFacts } from './facts.ts';
import { touches } from './outage-fit.ts';
import { AFTER_MS, AT_ONCE_MS, BEFORE_MS } from './timing.ts';

export const isKind = ({ kind }: FaultFacts, ...kinds: readonly FaultKind[]): boolean =>
  kind !== undefined && kinds.includes(kind);

export const hasError = ({ errors = [] }: FaultFacts, error: ErrorClass): boolean =>
  errors.includes(error);

/** The cause is a server that is known only from the calls to it. */
export const isKnownOnlyByCalls = (fault: FaultFacts): boolean =>
  isKind(fault, 'Database', 'Upstream', 'Silent');

/** Calls do not arrive, although Kubernetes reports no outage of the callee. */
export const failsToConnect = (fault: FaultFacts): boolean => {
  const { outage, detectors = [] } = fault;
  if (outage !== undefined) return false;
  if (isKind(fault, 'Database')) return hasError(fault, 'Unreachable');
  // The kinds Upstream and Network also cover calls that are only slow, so there must be errors as well.
  if (isKind(fault, 'Upstream', 'Network'))
    return hasError(fault, 'Unreachable') || detectors.includes('ErrorRate');
  return isKind(fault, 'Silent', 'Dns');
};

/**
 * The program fails and nothing shows why, so the cause may be a call that has no span. An OOM kill explains itself.
 * Any other outage, an unconfirmed fault, and the kinds that only say how a program fails, do not.
 */
export const isUnexplained = (fault: FaultFacts): boolean => {
  if (fault.outage?.reason === 'OOMKilled') return false;
  if (!fault.isConfirmed || fault.outage !== undefined) return true;
  return isKind(fault, 'Code', 'Crash', 'Slow', 'Unavailable');
};

/**
 * The cause may be in any workload. Without traces, a workload's dependencies are unknown, and a program that cannot
 * reach one may exit or fail its probe.
 */
export const mayBeAnywhere = ({ isConfirmed, outage }: FaultFacts): boolean =>
  !isConfirmed ||
  outage?.isUnexplained === true ||
  ['Crashing', 'KilledByProbe', 'NotReady'].includes(outage?.reason ?? '');

/**
 * The failing calls go to the changed object. For the cause, calls do not say which of its Services they used, so only
 * an object with the workload's own name counts. Objects of callers are not on the way of those calls.
 */
const isCalled = ({
  change,
  role,
  workload,
  fault: { called = [] },
}: ChangeCheckInput): boolean => {
  if (role === 'cause') return change.object.name === workload?.name;
  if (role === 'caller' || role === 'affected') return false;
  return called.includes(change.object.name);
};

/** The cause has too few pods. */
const lacksPods = ({ change, role, fault }: ChangeCheckInput): boolean => {
  if (role !== 'cause' || fault.outage !== undefined) return false;
  // The analysis may also have blamed a recent release for the missing pods.
  if (isKind(fault, 'Rollout')) return change.kind === 'Replicas';
  return isKind(fault, 'Unavailable', 'Scaling');
};

/** The analysis blames a caller's recent setting for calls that do not arrive. */
const blamesCallerSetting = (fault: FaultFacts): boolean =>
  isKind(fault, 'Configuration') && hasError(fault, 'Unreachable');

/** The fault consists of calls that get no response. */
const isUnanswered = (input: ChangeCheckInput): boolean =>
  failsToConnect(input.fault) ||
  lacksPods(input) ||
  (input.role !== 'cause' && blamesCallerSetting(input.fault));

/** The change alters where calls end up, or removes their target. */
export const reroutes = (change: WorkloadChange): boolean =>
  isRemoval(change) ||
  (change.kind === 'Service' && touches(change, /selector|ports|type|externalName|TrafficPolicy/));

export const removesCallee = (input: ChangeCheckInput): boolean =>
  isRemoval(input.change) && isUnanswered(input) && isCalled(input);

/**
 * The analysis has blamed a release only because of errors. Those may come from an ingress, which counts requests that
 * cannot reach a workload as errors of that workload.
 */
const isGuessedRelease = ({ fault }: ChangeCheckInput): boolean =>
  isKind(fault, 'Rollout') &&
  !fault.isConfirmed &&
  fault.detectors?.every((detector) => detector === 'ErrorRate') === true;

/** Comparing the failing pods with the healthy ones rules the change out. */
export const isClearedByPods = ({ pods }: Candidate): boolean =>
  pods === 'FailingLackIt' || pods === 'HealthyHaveIt' || pods === 'ServedWell';

/**
 * The change is to the failing workload itself, so a change to a weakly linked workload must not displace it. A plain
 * restart does not count, because users restart what already fails.
 */
export const competes = (candidate: Candidate): boolean =>
  candidate.role === 'cause' && !isPlainRestart(candidate.change) && !isClearedByPods(candidate);

/** The change removed a workload that the cause seems to call, though no trace shows it, and the fault began just then. */
export const stopsDependency = (input: ChangeCheckInput): boolean => {
  const { change, role, isAddressed, isLinked, fault, recent } = input;
  if (role !== 'other' || !isRemoval(change)) return false;
  const isDependency = isAddressed === true || (isLinked === true && !recent.some(competes));
  const mayBeInDependency = mayBeAnywhere(fault) || isKind(fault, 'Silent');
  const beganWithChange = Math.abs(fault.onsetMs - change.atMs) <= AFTER_MS.reported;
  return isDependency && mayBeInDependency && beganWithChange;
};

/**
 * The change reroutes the very calls that fail: those to the cause, or those that the cause makes to another workload.
 * The latter may have no span, so a fault that nothing else explains is enough there.
 */
export const cutsOffCalls = (input: ChangeCheckInput): boolean => {
  if (!reroutes(input.change)) return false;
  if (input.role === 'cause')
    return isUnanswered(input) || (isCalled(input) && isGuessedRelease(input));
  return isCalled(input) && (isUnanswered(input) || isUnexplained(input.fault));
};

/** Clears a changed setting: calls still worked after it, and stopped only when a later change cut off their callee. */
export const precedesCutOff = (input: ChangeCheckInput): boolean => {
  const { change, role, fault, recent } = input;
  const isSetting = change.kind === 'ConfigMap' || change.kind === 'Flag';
  if (role !== 'cause' || !isSetting || !blamesCallerSetting(fault)) return false;
  // A wrong address in the setting would have made calls fail by this time. So if the fault began with a later change,
  // the setting had worked.
  const workedUntilMs = (change.loadedMs ?? change.atMs) + AT_ONCE_MS;
  return recent
    .filter((other) => other.role !== 'cause' && other.change.atMs > workedUntilMs)
    .filter((other) => Math.abs(fault.onsetMs - other.change.atMs) <= AFTER_MS.steps)
    .some((other) => cutsOffCalls({ ...input, ...other }));
};

/** A NetworkPolicy at either end of the failing connections changed just before the fault. */
export const blocksCalls = ({ change, role, fault }: ChangeCheckInput): boolean =>
  change.kind === 'NetworkPolicy' &&
  (role === 'cause' || role === 'caller') &&
  failsToConnect(fault) &&
  change.atMs >= fault.onsetMs - BEFORE_MS.usual;
