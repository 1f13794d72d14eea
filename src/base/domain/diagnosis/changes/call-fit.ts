// SPDX-License-Identifier: Apache-2.0
/**
 * Tests whether a change can keep calls from arriving: a removed workload, a changed Service, a NetworkPolicy or a
 * route. verdict.ts puts these tests in order. Those named `may...` only make a change a possible cause.
 */
import { isEdit, isPlainRestart, isRemoval } from '../change.ts';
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
const mayBeAnywhere = ({ isConfirmed, outage }: FaultFacts): boolean =>
  !isConfirmed ||
  outage?.isUnexplained === true ||
  ['Crashing', 'KilledByProbe', 'NotReady'].includes(outage?.reason ?? '');

/** A caller with a wrong address or password makes its callee look broken. */
export const mayMisdial = ({ role, fault }: ChangeCheckInput): boolean =>
  role === 'caller' && (failsToConnect(fault) || hasError(fault, 'LoginRefused'));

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
const reroutes = ({ change }: ChangeCheckInput): boolean =>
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
  if (!reroutes(input)) return false;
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

/** Requests were already slow before the change, and still succeed. Calls that are cut off would fail or hang. */
const wasOnlySlowBefore = ({ change, fault }: ChangeCheckInput): boolean =>
  fault.detectors?.every((detector) => detector === 'Latency') === true &&
  (change.earliestMs ?? change.atMs) > fault.onsetMs + AFTER_MS.steps;

/**
 * A weaker form of `cutsOffCalls`: the change reroutes calls, but nothing shows that those are the calls that fail. A
 * change to the cause counts while the fault is unconfirmed, one to a callee if calls to it may fail, and one to any
 * other workload only if the fault may be anywhere. A change to a caller never counts.
 */
export const mayCutOffCalls = (input: ChangeCheckInput): boolean => {
  const { role, fault } = input;
  if (!reroutes(input) || role === 'caller') return false;
  if (role === 'other' && wasOnlySlowBefore(input)) return false;
  if (role === 'cause') return !fault.isConfirmed;
  if (role === 'callee') return isUnanswered(input) || isUnexplained(fault);
  return mayBeAnywhere(fault);
};

/** A NetworkPolicy at either end of the failing connections changed just before the fault. */
export const blocksCalls = ({ change, role, fault }: ChangeCheckInput): boolean =>
  change.kind === 'NetworkPolicy' &&
  (role === 'cause' || role === 'caller') &&
  failsToConnect(fault) &&
  change.atMs >= fault.onsetMs - BEFORE_MS.usual;

/**
 * A weaker form of `blocksCalls`. Any NetworkPolicy counts if the fault may be anywhere. Otherwise it must apply to the
 * cause or a direct neighbor, and the fault must look like calls that fail or wait.
 */
export const mayBlockCalls = ({ change, role, fault }: ChangeCheckInput): boolean => {
  if (change.kind !== 'NetworkPolicy') return false;
  if (mayBeAnywhere(fault)) return true;
  const isNearCause = role !== 'other' && role !== 'affected';
  const showsInCalls =
    failsToConnect(fault) ||
    hasError(fault, 'Unreachable') ||
    isKind(fault, 'Database', 'Slow', 'PoolExhausted');
  return isNearCause && showsInCalls;
};

/**
 * An edited Ingress or HTTPRoute may send requests to the wrong place. Once the fault is confirmed, the route must lead
 * to a workload that is connected to it, and requests must have gone missing.
 */
export const mayMisroute = ({ change, role, fault }: ChangeCheckInput): boolean => {
  if (change.kind !== 'Route' || !isEdit(change) || fault.outage !== undefined) return false;
  if (!fault.isConfirmed) return true;
  const hasLostRequests = fault.detectors?.includes('RequestRate') || failsToConnect(fault);
  return role !== 'other' && hasLostRequests;
};
