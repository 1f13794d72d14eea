// SPDX-License-Identifier: Apache-2.0
/**
 * Tests whether a release, a ConfigMap or a feature flag can make a program fail. verdict.ts puts these tests in order.
 * In this file, "own" means a change to the failing workload itself, except that `isHomeostatChange` is a write by Homeostat.
 */

import { errorHas } from '../../telemetry/logs/error-traits.ts';
import {
  imagesIn,
  isEdit,
  isHomeostatChange,
  isPlainRestart,
  isRemoval,
  isRestartOnly,
  type ObservedChange,
  type WorkloadChange,
} from '../change.ts';
import { DEPLOY_MS, isSameDeploy } from '../deploy.ts';
import { migrationAmong, type SeenJob } from '../migration.ts';
import {
  competes,
  failsToConnect,
  hasError,
  isClearedByPods,
  isKind,
  isKnownOnlyByCalls,
  isUnexplained,
} from './call-fit.ts';
import type { Candidate, ChangeCheckInput, FaultFacts } from './facts.ts';
import { touches } from './outage-fit.ts';
import { AFTER_MS, BEFORE_MS, beganWithPods, isLoadedJustBefore, POD_CLOCK_MS } from './timing.ts';

const isOwnTemplate = ({ change, role }: Candidate): boolean =>
  role === 'cause' && change.kind === 'Template';

const isRelease = ({ change }: Candidate): boolean =>
  change.kind === 'Template' && change.operation !== 'Deleted' && !isRestartOnly(change);

/** A program reads a ConfigMap or a Secret when it starts, or later from a mounted file. */
export const isSetting = ({ kind }: ObservedChange): boolean =>
  kind === 'ConfigMap' || kind === 'Secret';

const isConfigMapEdit = ({ change }: Candidate): boolean =>
  change.kind === 'ConfigMap' && isEdit(change);

/** Nothing shows what has changed in a Secret, so it gives way to a release that came with it. */
const isSettingEdit = (candidate: Candidate, recent: readonly Candidate[]): boolean =>
  candidate.change.kind === 'Secret'
    ? isEdit(candidate.change) &&
      !candidate.change.mayBeUnchanged &&
      !recent.some((other) => isOwnTemplate(other) && isRelease(other))
    : isConfigMapEdit(candidate);

/** The change is a template of the cause, and the analysis suspects a release. */
export const isSuspectedRelease = (input: ChangeCheckInput): boolean =>
  isOwnTemplate(input) && (isKind(input.fault, 'Rollout') || input.fault.release !== undefined);

/** Returns the cause's template changes that were made at most `ms` before the onset, or later. */
const templatesWithin = (ms: number, { all, fault }: ChangeCheckInput) =>
  all
    .filter(isOwnTemplate)
    .map(({ change }) => change)
    .filter(({ atMs }) => atMs >= fault.onsetMs - ms);

/**
 * Someone has restarted the pods to fix the fault, so the restart does not count as another release. That is assumed if
 * the restart came after both the release that is being judged and the onset.
 */
const isRestartAttempt = (
  restart: ObservedChange,
  { change, fault }: ChangeCheckInput,
): boolean => {
  if (!isRestartOnly(restart)) return false;
  const followsFault = restart.atMs > Math.max(change.atMs, fault.onsetMs - AFTER_MS.clocks);
  const faultCameWithRelease = fault.onsetMs - change.atMs <= AFTER_MS.reported;
  // If the fault came well after the release, the release is a weak suspect. The restart is then set aside only once
  // the fault has outlasted it.
  const hasNotHelped = restart.atMs < (fault.outlastedMs ?? 0);
  return followsFault && (faultCameWithRelease || hasNotHelped);
};

/**
 * The change is the cause's only new template in the half hour before the fault. If there were an earlier one, this
 * change might be its fix.
 */
export const isOnlyRelease = (input: ChangeCheckInput): boolean =>
  isOwnTemplate(input) &&
  input.change.operation === 'Updated' &&
  templatesWithin(BEFORE_MS.listed, input).every(
    (template) =>
      template === input.change || template.atMs > input.fault.onsetMs - AFTER_MS.clocks,
  );

/** The new template only restarted all pods with an edited setting. A rollback would restart them with that edit again. */
export const isRestartForEdit = (input: ChangeCheckInput): boolean => {
  if (!input.fault.isRolledOut || !isOwnTemplate(input)) return false;
  const templates = templatesWithin(BEFORE_MS.connections, input);
  if (!templates.every(isRestartOnly)) return false;
  // The restart counts as one for an edit if a container first loaded that edit when the restart began, or later.
  const restartedMs = (templates[0]?.atMs ?? Infinity) - POD_CLOCK_MS;
  return input.all
    .filter(
      (other) =>
        other.role === 'cause' && isSettingEdit(other, input.recent) && !isClearedByPods(other),
    )
    .some(({ change: { loadedMs = 0 } }) => loadedMs >= restartedMs);
};

/** Returns whether one change takes back a field of the other. */
export const isInverse = (one: ObservedChange, other: ObservedChange): boolean =>
  one.fields.some(
    ({ path, from, to }) =>
      from !== undefined &&
      other.fields.some((field) => field.path === path && field.to === from && field.from === to),
  );

/**
 * The change is one of several releases in quick succession. Only the last two templates are compared, so if both are
 * bad, the comparison clears the last one and says nothing about the first.
 */
export const isOneOfReleases = (input: ChangeCheckInput): boolean => {
  const { change, fault } = input;
  if (!isOwnTemplate(input) || !isRelease(input) || change.operation !== 'Updated') return false;
  // A crash counts even in one pod, because a rollout whose first pod crashes gets no further.
  const isCrash = isKind(fault, 'Crash');
  const failsInAllPods = isKind(fault, 'Code', 'Slow') && !fault.affectsOnePod;
  if (!fault.isConfirmed || !(isCrash || failsInAllPods)) return false;

  const otherReleases = templatesWithin(BEFORE_MS.usual, input)
    .filter(
      (other) => other !== change && other.operation === 'Updated' && !isHomeostatChange(other),
    )
    .filter((other) => !isRestartOnly(other) || isRestartAttempt(other, input))
    .filter((other) => !isInverse(other, change));
  return otherReleases.some(({ atMs }) => {
    // The other release came after both this one and the onset, so the fault began under this one.
    if (atMs > Math.max(change.atMs, fault.onsetMs)) return true;
    // Otherwise the two must have come together, and requests must have begun to fail with this release's pods.
    const isBackToBack = Math.abs(atMs - change.atMs) <= AFTER_MS.reported;
    return !isCrash && isBackToBack && beganWithPods(input, fault);
  });
};

/** A change that explains the fault better than a weakly linked backend does: a removal, or a change to the cause. */
const displacesWeakLink = (candidate: Candidate): boolean =>
  isRemoval(candidate.change) || (competes(candidate) && candidate.change.kind !== 'Replicas');

/**
 * The changed workload seems to be a backend of the cause, although no trace shows the calls. An address in the cause's
 * settings is enough for that. A weaker link counts only if no recent change explains the fault better.
 */
const isUntracedBackend = ({ role, isAddressed, isLinked, recent }: ChangeCheckInput): boolean => {
  if (role !== 'other') return false;
  return isAddressed === true || (isLinked === true && !recent.some(displacesWeakLink));
};

/** A client may hang, exit or fail its probe because of its backend. */
const mayComeFromBackend = (fault: FaultFacts): boolean =>
  isKind(fault, 'Silent', 'Crash', 'Unavailable', 'Upstream') && !fault.isOutOfMemory;

/**
 * The fault began between the change and its first Ready pod. A single pod stops before the next one starts, so its
 * callers fail from then on. In request counts, that shows from the start of the scrape.
 */
const beganInRollout = ({ change, fault, servingMs = Infinity }: ChangeCheckInput): boolean => {
  const slackMs = fault.isOnsetExact ? AFTER_MS.steps : AFTER_MS.reported;
  return (
    change.atMs <= fault.onsetMs + slackMs && fault.onsetMs <= servingMs && servingMs < Infinity
  );
};

/** The cause has a recent change of its own that explains the fault at least as well as its backend's change. */
const hasOwnExplanation = ({ change, fault, all, recent }: ChangeCheckInput): boolean => {
  // If the cause and its backend were deployed together, the analysis has already judged the cause's part, so that part
  // does not compete. But the analysis judges only the newest template, so it competes again once a newer one exists.
  const hasNewerTemplate = all.some(
    (other) => isOwnTemplate(other) && other.change.atMs > change.atMs + DEPLOY_MS.usual,
  );
  return recent.some((other) => {
    if (other.role !== 'cause' || isPlainRestart(other.change)) return false;
    if (isSameDeploy(other.change, change, DEPLOY_MS.usual)) return hasNewerTemplate;
    return beganWithPods(other, fault);
  });
};

/** A backend's release or setting may have changed its responses, which can break a caller even with status 200. */
export const mayChangeResponses = (input: ChangeCheckInput): boolean => {
  const { role, fault } = input;
  const isUntraced = isUntracedBackend(input);
  if (role !== 'callee' && !isUntraced) return false;
  if (!isRelease(input) && !isConfigMapEdit(input)) return false;
  // Changed responses would break all replicas of the caller.
  if (fault.affectsOnePod) return false;
  const fitsKind = isKind(fault, 'Code') || (isUntraced && mayComeFromBackend(fault));
  const fitsTime = beganWithPods(input, fault) || (isUntraced && beganInRollout(input));
  return fitsKind && fitsTime && !hasOwnExplanation(input);
};

export const hasBadStatements = (fault: FaultFacts): boolean =>
  isKind(fault, 'Database') && hasError(fault, 'BadStatement');

/**
 * The database works, but rejects its caller's statements, at the latest since shortly after the caller's first pod
 * with this release or setting became Ready.
 */
export const sendsBadStatements = (input: ChangeCheckInput): boolean => {
  const { role, fault, servingMs = Infinity } = input;
  if (role !== 'caller' || !hasBadStatements(fault)) return false;
  if (!isRelease(input) && !isConfigMapEdit(input)) return false;
  return Number.isFinite(servingMs) && fault.onsetMs <= servingMs + AFTER_MS.reported;
};

/**
 * Returns the Job that may have migrated data for a recent release. A hook changes the schema before its release is
 * written, so the fault may be older than the release.
 */
export const migrationOf = ({ change }: Candidate, fault: FaultFacts): SeenJob | undefined => {
  const isRecent = change.atMs >= fault.onsetMs - BEFORE_MS.usual;
  if (!isRecent) return undefined;
  return migrationAmong(fault.jobs ?? [], {
    newImages: imagesIn([change], 'to'),
    oldImages: imagesIn([change], 'from'),
    fromMs: change.atMs,
    release: change.origin?.name,
  });
};

/** The database rejects statements, and its caller's release came with a migration. */
export const cameWithMigration = (input: ChangeCheckInput): boolean =>
  input.role === 'caller' &&
  hasBadStatements(input.fault) &&
  migrationOf(input, input.fault) !== undefined;

/**
 * The cause has failed since the migration of its release. Migrated data can break the previous pods too, or new pods
 * that had served well, so comparing the pods does not clear the release.
 */
export const failsSinceMigration = (input: ChangeCheckInput): boolean => {
  const { change, fault } = input;
  if (!isOwnTemplate(input) || !isKind(fault, 'Code') || !fault.isConfirmed) return false;
  // A migration would break every pod. A release that is a suspect already, or was undone, is left to the other checks.
  if (fault.affectsOnePod || fault.release !== undefined || input.undoneMs !== undefined)
    return false;
  // Each error must be of a class that migrated data can cause.
  if (fault.errors?.some((error) => !errorHas(error, 'mayFollowMigration'))) return false;
  const job = migrationOf(input, fault);
  if (job === undefined) return false;
  const { endedMs = Infinity } = job;
  // The fault began while the Job ran or just after it, and the release followed the Job closely.
  return fault.onsetMs <= endedMs + AFTER_MS.reported && change.atMs <= endedMs + BEFORE_MS.usual;
};

export const isReleaseBeforeOutage = (input: ChangeCheckInput): boolean =>
  isOwnTemplate(input) && isRelease(input) && input.fault.outage !== undefined;

/** The change may alter where or how a program connects. */
export const mayRedirect = (change: WorkloadChange): boolean =>
  isSetting(change) || touches(change, /\.env|args|command|dns|host|ports|template.*labels/);

/** A caller with a wrong address or password makes its callee look broken. */
export const mayMisdial = ({ change, role, fault }: ChangeCheckInput): boolean =>
  role === 'caller' &&
  (failsToConnect(fault) || hasError(fault, 'LoginRefused')) &&
  mayRedirect(change);

/** Clears a client's changed setting, because the state of its server explains the errors. */
export const isExplainedByServer = ({ change, role, pods, fault }: ChangeCheckInput): boolean => {
  if (!isSetting(change) && change.kind !== 'Flag') return false;
  // If the diagnosis blames the server itself, the client is its caller. Otherwise the client is the blamed workload.
  const clientRole = isKnownOnlyByCalls(fault) ? 'caller' : 'cause';
  if (role !== clientRole || isKind(fault, 'Rollout', 'Configuration')) return false;
  // A setting that leads to the wrong server gets the same errors, but from the first request on.
  if (pods === 'FailedAtOnce') return false;
  // Clients can get text into logs, so an error that only logs show clears nothing.
  if (hasError(fault, 'ServerState') && !fault.loggedErrors?.includes('ServerState')) return true;
  // Refused connections could also come from a wrong port in the edit. But a running program seldom reads the address
  // of its database again, so the edit is cleared if no container has started with it.
  const isNotLoaded = isSetting(change) && change.loadedMs === undefined;
  return hasError(fault, 'StoppedListening') && isNotLoaded;
};

/** The change is a ConfigMap, a Secret or a flag of the cause, and took effect with the fault. */
export const isOwnSetting = (input: ChangeCheckInput): boolean => {
  const { change, role, fault, recent } = input;
  if (role !== 'cause') return false;
  if (isKind(fault, 'Configuration')) return change.kind === 'Flag' || isConfigMapEdit(input);
  if (!isSettingEdit(input, recent)) return false;
  const isReadByNewPods = isLoadedJustBefore(change, fault) && recent.some(isOwnTemplate);
  // In an outage the edit must be recent, because a crashing container also loads old edits, after the fault has begun.
  const isRecent = change.atMs >= fault.onsetMs - BEFORE_MS.usual;
  return isReadByNewPods || (fault.outage !== undefined && isRecent);
};

/** The change edits the file of a flag server. Such a server has no fault itself, and only names show that a file has flags. */
const isFlagFile = (input: ChangeCheckInput): boolean => {
  const { change, workload, role } = input;
  if (role === 'cause' || !isConfigMapEdit(input) || mayMisdial(input)) return false;
  const names = [change.object.name, workload?.name, ...change.fields.map(({ path }) => path)];
  return /flag|feature|toggle/i.test(names.join());
};

/** The change edits a file of flags, and the cause has just seen one of its flags change. */
export const holdsOwnFlag = (input: ChangeCheckInput): boolean =>
  isKind(input.fault, 'Configuration') &&
  isFlagFile(input) &&
  input.recent.some(({ change, role }) => change.kind === 'Flag' && role === 'cause');

/** The change is the flag that changed at the onset, or the file of a flag server, whose clients no trace shows. */
export const mayBeBadFlag = (input: ChangeCheckInput): boolean => {
  const { role, fault, recent } = input;
  const isNamedFlag = ({ change }: Candidate): boolean =>
    change.kind === 'Flag' && change.object.name === fault.flag;
  if (!isFlagFile(input)) return isNamedFlag(input);
  return role === 'callee' || isUnexplained(fault) || recent.some(isNamedFlag);
};
