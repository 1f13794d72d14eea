// SPDX-License-Identifier: Apache-2.0
/**
 * The rule that blames a revision, which is a deploy or one edit by hand. A change is a suspect, whatever its kind and
 * its fields, if it reaches the fault, the fault began as it took effect, and nothing else is known to explain the
 * fault. verdict.ts runs this rule last, so evidence has had its chance to clear the change.
 */

import { UNAVAILABLE } from '../../evidence/outage.ts';
import {
  isEdit,
  isMetadataOnly,
  isRemoval,
  isRestartOnly,
  type WorkloadChange,
} from '../change.ts';
import { belongsToRelease, DEPLOY_MS, isDeployTool } from '../deploy.ts';
import { LOAD_FAULT_KINDS } from '../fault.ts';
import {
  failsToConnect,
  hasError,
  isKind,
  isUnexplained,
  mayBeAnywhere,
  reroutes,
} from './call-fit.ts';
import type { Candidate, ChangeCheckInput, FaultFacts } from './facts.ts';
import { addedReplicas } from './outage-fit.ts';
import { isSetting, mayMisdial, mayRedirect } from './program-fit.ts';
import { AFTER_MS, beganWithPods, isAfterOnset } from './timing.ts';

/** Every deploy may write its version, commit or time into the labels and annotations of all its objects. */
const STAMP =
  /metadata\.labels\..*(chart|version)$|metadata\..*(commit|revision|sha|[./_-]date|timestamp)$/i;

const isOnlyStamped = ({ fields }: WorkloadChange): boolean =>
  fields.length > 0 && fields.every(({ path }) => STAMP.test(path));

/**
 * An autoscaler follows the load, so its scaling comes with any fault. A scaling without a manager counts only as part
 * of a deploy: a manifest that drops the field leaves one replica, and no record of who did that.
 */
const isScaledDownOnPurpose = (scaling: WorkloadChange, all: readonly Candidate[]): boolean => {
  const { manager, atMs } = scaling;
  if (!(addedReplicas(scaling) < 0) || /keda|scaler/i.test(manager)) return false;
  if (manager !== '') return manager.startsWith('kubectl') || isDeployTool(manager);
  return all.some(
    ({ change }) => isDeployTool(change.manager) && Math.abs(change.atMs - atMs) <= DEPLOY_MS.usual,
  );
};

/** The change alters what runs, or how it is reached. Flags, nodes and quotas have their own rules. */
const hasEffect = (change: WorkloadChange, all: readonly Candidate[]): boolean => {
  const { kind, manager } = change;
  // The weights that Argo Rollouts sets are part of a release.
  if (['Flag', 'Node', 'Quota'].includes(kind) || manager === 'rollouts-controller') return false;
  if (kind === 'Replicas') return isRemoval(change) || isScaledDownOnPurpose(change, all);
  // A rollback returns to what has worked. A stamp on a pod template still replaces the pods.
  if (kind === 'Template' ? change.isUndo : isOnlyStamped(change)) return false;
  // A new object takes nothing away, unless its purpose is to restrict pods.
  return (isEdit(change) || kind === 'NetworkPolicy') && !isRestartOnly(change);
};

/**
 * A Helm revision stands for the objects that are not watched. If it has changed one that is, that change is judged
 * instead, so that the evidence which clears it clears the revision too.
 */
const hasVisiblePart = ({ change: release, all, fault }: ChangeCheckInput): boolean =>
  release.kind === 'Release' &&
  all.some(
    ({ change }) =>
      change.kind !== 'Release' &&
      // Helm stores a revision first, and writes its objects after its hooks.
      change.atMs >= release.atMs - DEPLOY_MS.usual &&
      !isAfterOnset(change, fault) &&
      (hasEffect(change, all) || (change.kind === 'Template' && fault.release === 'Cleared')) &&
      belongsToRelease(change, release),
  );

/** Nothing about the change suggests how it could cause a fault. */
const saysLittle = (change: WorkloadChange): boolean =>
  change.kind === 'Settings' ||
  isMetadataOnly(change) ||
  isOnlyStamped(change) ||
  change.mayBeUnchanged === true;

/** The change can keep calls from arriving. */
export const cutsCalls = (change: WorkloadChange): boolean =>
  reroutes(change) || change.kind === 'NetworkPolicy' || change.kind === 'Route';

/** The changed workload is the failing one, calls it, is called by it, or belongs to its Helm release. */
const reachesFault = (input: ChangeCheckInput): boolean => {
  const { role, isUnrelated, isAddressed, isLinked, sharesRelease, fault } = input;
  if (role !== 'other') return true;
  if (isUnrelated) return false;
  // Without traces not all calls are known, and a program that cannot make one may exit or fail its probe.
  return (
    Boolean(isAddressed || isLinked || sharesRelease) ||
    (cutsCalls(input.change) && mayBeAnywhere(fault))
  );
};

/** Requests were already slow before the change, and still succeed. Calls that are cut off would fail or hang. */
const wasSlowBefore = ({ change, role, fault }: ChangeCheckInput): boolean =>
  role !== 'cause' &&
  fault.detectors?.every((detector) => detector === 'Latency') === true &&
  (change.earliestMs ?? change.atMs) > fault.onsetMs + AFTER_MS.steps;

/**
 * The change may take minutes to show: a program reads its settings when it needs them, and open connections outlive
 * the way that they took. Without a confirmed place, the onset is too vague to expect more of the cause's own release.
 */
const mayShowLate = (input: ChangeCheckInput): boolean => {
  const { change, role, fault } = input;
  if (saysLittle(change) || change.kind === 'Release') return false;
  if (cutsCalls(change) || mayMisdial(input)) return true;
  return role === 'cause' && (isSetting(change) || !fault.isConfirmed || failsToConnect(fault));
};

/** The fault began between the change and shortly after it had reached the pods. */
const beganAsItTookEffect = (input: ChangeCheckInput): boolean => {
  if (wasSlowBefore(input)) return false;
  if (mayShowLate(input)) return true;
  const { change, role, fault, servingMs = Infinity } = input;
  const { kind, operation, atMs, earliestMs = atMs, lagMs = 0, loadedMs = atMs } = change;
  // The analysis has located the fault, and would have blamed a release whose pods differ from the previous ones.
  if (role === 'cause' && kind === 'Template' && operation === 'Updated')
    return !input.hasStartedWell && beganWithPods(input, fault);
  const reachedMs = Math.max(atMs + lagMs, loadedMs, servingMs < Infinity ? servingMs : atMs);
  const slackMs = fault.isConfirmed ? AFTER_MS.steps : AFTER_MS.reported;
  return earliestMs <= fault.onsetMs + slackMs && fault.onsetMs <= reachedMs + AFTER_MS.reported;
};

/** A callee that is down or does not respond explains the failures of its callers, whatever was deployed to them. */
const mayComeFromCaller = (input: ChangeCheckInput): boolean => {
  const { change, fault } = input;
  if (change.kind === 'NetworkPolicy' || change.kind === 'Route')
    return failsToConnect(fault) || isUnexplained(fault);
  if (reroutes(change)) return input.role === 'affected' && mayBeAnywhere(fault);
  if (fault.isDown || (fault.outage && !fault.outage.isUnexplained)) return false;
  if (mayMisdial(input)) return true;
  return isUnexplained(fault) && !isKind(fault, 'Crash', 'Unavailable', 'Silent');
};

/** Too few pods shed requests or keep them waiting. Kubernetes reports no outage for that. */
const mayLackPods = (fault: FaultFacts): boolean =>
  fault.outage === undefined && (!fault.isConfirmed || isKind(fault, 'Code', ...LOAD_FAULT_KINDS));

/** Only one pod may have the new template or setting, or have had to connect again. Other changes reach all alike. */
const mayShowInOnePod = ({ change, role }: Candidate): boolean =>
  (role === 'cause' && (change.kind === 'Template' || isSetting(change))) || cutsCalls(change);

/** An outage names no pod. If it is all that shows, the Ready replicas speak against another workload's change. */
const showsInOnePod = ({ role, fault }: ChangeCheckInput): boolean =>
  fault.affectsOnePod === true ||
  (role !== 'cause' &&
    fault.lacksOnePod === true &&
    fault.detectors?.every((detector) => detector === UNAVAILABLE) === true);

/** Calls do not arrive, and the change may have altered their way or their address. */
const mayLoseCalls = ({ change, fault }: ChangeCheckInput): boolean =>
  (failsToConnect(fault) || hasError(fault, 'Unreachable')) &&
  (cutsCalls(change) || mayRedirect(change));

/** The diagnosis knows a reason for the fault that this change cannot have brought about. */
const hasOtherCause = (input: ChangeCheckInput): boolean => {
  const { change, role, fault } = input;
  if (isKind(fault, 'Volume')) return true;
  if (showsInOnePod(input) && !mayShowInOnePod(input)) return true;
  if (change.kind === 'Autoscaler' || (change.kind === 'Replicas' && !isRemoval(change)))
    return role !== 'cause' || !mayLackPods(fault);
  // Calls that a NetworkPolicy drops may just seem to wait.
  if (change.kind === 'NetworkPolicy' && isKind(fault, 'Database', 'PoolExhausted')) return false;
  if (role === 'caller' || role === 'affected') return !mayComeFromCaller(input);
  const isBlamedOnChange = role === 'cause' && isKind(fault, 'Rollout');
  return !(isUnexplained(fault) || isBlamedOnChange || mayLoseCalls(input));
};

export const belongsToSuspectRevision = (input: ChangeCheckInput): boolean =>
  hasEffect(input.change, input.all) &&
  !hasVisiblePart(input) &&
  reachesFault(input) &&
  beganAsItTookEffect(input) &&
  !hasOtherCause(input);

/**
 * Ranks the changes that only the time points to, the lowest first. The Incident marks those of the best rank. The
 * rank withholds nothing, because an undo takes back the whole revision of a suspect.
 */
export const rankOf = ({ change, role }: Candidate): number => {
  if (change.kind === 'Release') return 3;
  if (saysLittle(change)) return role === 'cause' ? 1 : 2;
  if (role === 'cause') return 0;
  const isDirect = cutsCalls(change) || change.kind === 'Flag' || isSetting(change);
  return isDirect || (role === 'caller' && mayRedirect(change)) ? 0 : 2;
};
