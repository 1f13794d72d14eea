// SPDX-License-Identifier: Apache-2.0
/** How a change can keep calls from arriving. Pure. */
import { isEdit, isPlainRestart, isRemoval } from '../change.ts';
import type { ErrorClass, FaultKind } from '../fault.ts';
import type { Candidate, FaultFacts, Question } from './facts.ts';
import { touches } from './outage-fit.ts';
import { AFTER_MS, AT_ONCE_MS, BEFORE_MS } from './timing.ts';

export const isKind = ({ kind }: FaultFacts, ...kinds: readonly FaultKind[]): boolean =>
  kind !== undefined && kinds.includes(kind);

export const hasError = ({ errors = [] }: FaultFacts, error: ErrorClass): boolean =>
  errors.includes(error);

/** The cause is known only by the calls to it. */
export const isKnownOnlyByCalls = (fault: FaultFacts): boolean =>
  isKind(fault, 'Database', 'Upstream', 'Silent');

/** Calls do not arrive, though nothing says that the callee is down. */
export const failsToConnect = (fault: FaultFacts): boolean => {
  const { outage, detectors = [] } = fault;
  if (outage !== undefined) return false;
  if (isKind(fault, 'Database')) return hasError(fault, 'Unreachable');
  // These are also the kinds of calls that are only slow.
  if (isKind(fault, 'Upstream', 'Network'))
    return hasError(fault, 'Unreachable') || detectors.includes('ErrorRate');
  return isKind(fault, 'Silent', 'Dns');
};

/** The program fails, and nothing shows why: it may be on a call that has no span. */
export const isUnexplained = (fault: FaultFacts): boolean =>
  fault.outage?.reason !== 'OOMKilled' &&
  (!fault.isConfirmed ||
    fault.outage !== undefined ||
    isKind(fault, 'Code', 'Crash', 'Slow', 'Unavailable'));

/** Without traces, what a workload depends on is unknown. A program that cannot reach it may exit, or fail its probe. */
const mayBeAnywhere = ({ isConfirmed, outage }: FaultFacts): boolean =>
  !isConfirmed ||
  outage?.isUnexplained === true ||
  ['Crashing', 'KilledByProbe', 'NotReady'].includes(outage?.reason ?? '');

/** A caller with a wrong address or password makes its callee look broken. */
export const mayMisdial = ({ role, fault }: Question): boolean =>
  role === 'caller' && (failsToConnect(fault) || hasError(fault, 'LoginRefused'));

/** A workload may have several Services, and calls to it do not say which one they used. */
const isCalled = ({
  change: { object },
  role,
  workload,
  fault: { called = [] },
}: Question): boolean =>
  role === 'cause'
    ? object.name === workload?.name
    : role !== 'caller' && role !== 'affected' && called.includes(object.name);

/** The analysis blames a recent release for missing pods too. */
const lacksPods = ({ change, role, fault }: Question): boolean =>
  role === 'cause' &&
  fault.outage === undefined &&
  (isKind(fault, 'Unavailable', 'Scaling') ||
    (isKind(fault, 'Rollout') && change.kind === 'Replicas'));

/** The analysis blames a caller's recent setting for calls that do not arrive. */
const blamesCallerSetting = (fault: FaultFacts): boolean =>
  isKind(fault, 'Configuration') && hasError(fault, 'Unreachable');

const isUnanswered = (asked: Question): boolean =>
  failsToConnect(asked.fault) ||
  lacksPods(asked) ||
  (asked.role !== 'cause' && blamesCallerSetting(asked.fault));

const reroutes = ({ change }: Question): boolean =>
  isRemoval(change) ||
  (change.kind === 'Service' && touches(change, /selector|ports|type|externalName|TrafficPolicy/));

export const removesCallee = (asked: Question): boolean =>
  isRemoval(asked.change) && isUnanswered(asked) && isCalled(asked);

/** An ingress counts the requests that cannot reach a workload as its errors, for which the analysis guesses at a release. */
const isGuessedRelease = ({ fault }: Question): boolean =>
  isKind(fault, 'Rollout') &&
  !fault.isConfirmed &&
  fault.detectors?.every((each) => each === 'ErrorRate') === true;

export const isClearedByPods = ({ pods }: Candidate): boolean =>
  pods === 'FailingLackIt' || pods === 'HealthyHaveIt' || pods === 'ServedWell';

/** A change of the workload itself, which a weak link must not displace. People restart what fails. */
export const competes = (each: Candidate): boolean =>
  each.role === 'cause' && !isPlainRestart(each.change) && !isClearedByPods(each);

/** No trace shows the calls, but the settings of the cause name the workload, and the fault began as that stopped. */
export const stopsDependency = ({
  change,
  role,
  isAddressed,
  isLinked,
  fault,
  recent,
}: Question): boolean =>
  role === 'other' &&
  (isAddressed === true || (isLinked === true && !recent.some(competes))) &&
  isRemoval(change) &&
  (mayBeAnywhere(fault) || isKind(fault, 'Silent')) &&
  Math.abs(fault.onsetMs - change.atMs) <= AFTER_MS.reported;

export const cutsOffCalls = (asked: Question): boolean =>
  reroutes(asked) &&
  (asked.role === 'cause'
    ? isUnanswered(asked) || (isCalled(asked) && isGuessedRelease(asked))
    : isCalled(asked) && (isUnanswered(asked) || isUnexplained(asked.fault)));

/** Calls went on after the setting had changed, and stopped once their callee was cut off. */
export const precedesCutOff = (asked: Question): boolean => {
  const { change, role, fault, recent } = asked;
  if (
    role !== 'cause' ||
    !['ConfigMap', 'Flag'].includes(change.kind) ||
    !blamesCallerSetting(fault)
  )
    return false;
  return recent
    .filter(
      (each) =>
        each.role !== 'cause' && Math.abs(fault.onsetMs - each.change.atMs) <= AFTER_MS.steps,
    )
    .filter((each) => each.change.atMs > (change.loadedMs ?? change.atMs) + AT_ONCE_MS)
    .some((each) => cutsOffCalls({ ...asked, ...each }));
};

/** Calls that are cut off fail or hang. Requests that were slow before a change, and still succeed, have not noticed it. */
const wasOnlySlowBefore = ({ change, fault }: Question): boolean =>
  fault.detectors?.every((each) => each === 'Latency') === true &&
  (change.earliestMs ?? change.atMs) > fault.onsetMs + AFTER_MS.steps;

export const mayCutOffCalls = (asked: Question): boolean => {
  const { role, fault } = asked;
  if (!reroutes(asked) || role === 'caller') return false;
  if (role === 'other' && wasOnlySlowBefore(asked)) return false;
  if (role === 'cause') return !fault.isConfirmed;
  return role === 'callee' ? isUnanswered(asked) || isUnexplained(fault) : mayBeAnywhere(fault);
};

export const blocksCalls = ({ change, role, fault }: Question): boolean =>
  change.kind === 'NetworkPolicy' &&
  (role === 'cause' || role === 'caller') &&
  failsToConnect(fault) &&
  change.atMs >= fault.onsetMs - BEFORE_MS.usual;

export const mayBlockCalls = ({ change, role, fault }: Question): boolean => {
  const showsInCalls =
    failsToConnect(fault) ||
    hasError(fault, 'Unreachable') ||
    isKind(fault, 'Database', 'Slow', 'PoolExhausted');
  const isNear = role !== 'other' && role !== 'affected';
  return change.kind === 'NetworkPolicy' && (mayBeAnywhere(fault) || (isNear && showsInCalls));
};

export const mayMisroute = ({ change, role, fault }: Question): boolean => {
  if (change.kind !== 'Route' || !isEdit(change) || fault.outage !== undefined) return false;
  const hasLostRequests = fault.detectors?.includes('RequestRate') || failsToConnect(fault);
  return !fault.isConfirmed || (role !== 'other' && hasLostRequests);
};
