// SPDX-License-Identifier: Apache-2.0
/** How a release or a setting can make a program fail. Pure. */

import { errorHas } from '../../telemetry/logs/error-traits.ts';
import {
  imagesIn,
  isEdit,
  isOwnChange,
  isPlainRestart,
  isRemoval,
  isRestartOnly,
  type ObservedChange,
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
  mayMisdial,
} from './call-fit.ts';
import type { Candidate, FaultFacts, Question } from './facts.ts';
import { touches } from './outage-fit.ts';
import {
  AFTER_MS,
  BEFORE_MS,
  beganWithPods,
  isAfterOnset,
  isLoadedJustBefore,
  POD_CLOCK_MS,
} from './timing.ts';

const isOwnTemplate = ({ change, role }: Candidate): boolean =>
  role === 'cause' && change.kind === 'Template';

const isRelease = ({ change }: Candidate): boolean =>
  change.kind === 'Template' && change.operation !== 'Deleted' && !isRestartOnly(change);

const isConfigMapEdit = ({ change }: Candidate): boolean =>
  change.kind === 'ConfigMap' && isEdit(change);

export const isSuspectedRelease = (asked: Question): boolean =>
  isOwnTemplate(asked) && (isKind(asked.fault, 'Rollout') || asked.fault.release !== undefined);

const templatesWithin = (ms: number, { all, fault }: Question) =>
  all
    .filter(isOwnTemplate)
    .map(({ change }) => change)
    .filter(({ atMs }) => atMs >= fault.onsetMs - ms);

/** Someone has tried a restart. If the fault came well after the release, it says something only once it has not helped. */
const isRestartAfter = (restart: ObservedChange, { change, fault }: Question): boolean =>
  isRestartOnly(restart) &&
  restart.atMs > Math.max(change.atMs, fault.onsetMs - AFTER_MS.clocks) &&
  (fault.onsetMs - change.atMs <= AFTER_MS.reported || restart.atMs < (fault.outlastedMs ?? 0));

/** A pipeline may restart what it has just deployed, before telemetry shows the fault. */
const isRestartOf = (restart: ObservedChange, { change, fault }: Question): boolean =>
  isRestartOnly(restart) &&
  restart.atMs > change.atMs &&
  restart.atMs - change.atMs < AFTER_MS.reported &&
  fault.onsetMs - change.atMs <= AFTER_MS.counted;

/** After another recent release, this one may be its fix. */
export const isOnlyRelease = (asked: Question): boolean =>
  isOwnTemplate(asked) &&
  asked.change.operation === 'Updated' &&
  templatesWithin(BEFORE_MS.listed, asked).every(
    (each) =>
      each === asked.change ||
      isAfterOnset(each, asked.fault) ||
      isRestartAfter(each, asked) ||
      isRestartOf(each, asked),
  );

/** Once all pods were restarted with an edited ConfigMap, a rollback would only restart them with it again. */
export const isRestartForEdit = (asked: Question): boolean => {
  if (!asked.fault.isRolledOut || !isOwnTemplate(asked)) return false;
  const templates = templatesWithin(BEFORE_MS.connections, asked);
  const restartedMs = (templates[0]?.atMs ?? Infinity) - POD_CLOCK_MS;
  return (
    templates.every(isRestartOnly) &&
    asked.all
      .filter((each) => each.role === 'cause' && isConfigMapEdit(each) && !isClearedByPods(each))
      .some(({ change: { loadedMs = 0 } }) => loadedMs >= restartedMs)
  );
};

export const isInverse = (one: ObservedChange, other: ObservedChange): boolean =>
  one.fields.some(
    ({ path, from, to }) =>
      from !== undefined &&
      other.fields.some((each) => each.path === path && each.to === from && each.from === to),
  );

/** Only the last two templates are compared. If both are bad, the last is cleared, and nothing has cleared the first. */
export const isOneOfReleases = (asked: Question): boolean => {
  const { change, fault } = asked;
  if (!isOwnTemplate(asked) || !isRelease(asked) || change.operation !== 'Updated') return false;
  // A rollout whose first pod crashes gets no further.
  const isCrash = isKind(fault, 'Crash');
  if (!fault.isConfirmed || !(isCrash || (isKind(fault, 'Code', 'Slow') && !fault.affectsOnePod)))
    return false;
  return templatesWithin(BEFORE_MS.usual, asked)
    .filter((each) => each !== change && each.operation === 'Updated')
    .filter((each) => !isOwnChange(each) && (!isRestartOnly(each) || isRestartAfter(each, asked)))
    .filter((each) => !isInverse(each, change))
    .some(
      ({ atMs }) =>
        atMs > Math.max(change.atMs, fault.onsetMs) ||
        (!isCrash &&
          Math.abs(atMs - change.atMs) <= AFTER_MS.reported &&
          beganWithPods(asked, fault)),
    );
};

/** Where only a weak link shows the calls, they may as well go to something that was removed. */
const displacesWeakLink = (each: Candidate): boolean =>
  isRemoval(each.change) || (competes(each) && each.change.kind !== 'Replicas');

const isUntracedBackend = ({ role, isAddressed, isLinked, recent }: Question): boolean =>
  role === 'other' &&
  (isAddressed === true || (isLinked === true && !recent.some(displacesWeakLink)));

/** A client may hang, exit or fail its probe because of its backend. */
const mayBeOfBackend = (fault: FaultFacts): boolean =>
  isKind(fault, 'Silent', 'Crash', 'Unavailable', 'Upstream') && !fault.isOutOfMemory;

/** A changed response can break its caller, and still have the status 200. It would not spare the other replicas. */
export const mayChangeResponses = (asked: Question): boolean => {
  const { change, role, fault, recent, servingMs = Infinity } = asked;
  // The analysis has cleared the caller's part of the same deploy only if that is still its newest template.
  const isReplaced = asked.all.some(
    (each) => isOwnTemplate(each) && each.change.atMs > change.atMs + DEPLOY_MS.usual,
  );
  const isUntraced = isUntracedBackend(asked);
  // A single pod stops before the next one starts, so its callers fail from then on. In counts of requests, that
  // shows from the start of the scrape.
  const beganInRollout =
    isUntraced &&
    change.atMs <= fault.onsetMs + (fault.isOnsetExact ? AFTER_MS.steps : AFTER_MS.reported) &&
    fault.onsetMs <= servingMs &&
    servingMs < Infinity;
  return (
    (role === 'callee' || isUntraced) &&
    (isRelease(asked) || isConfigMapEdit(asked)) &&
    (isKind(fault, 'Code') || (isUntraced && mayBeOfBackend(fault))) &&
    !fault.affectsOnePod &&
    (beganWithPods(asked, fault) || beganInRollout) &&
    !recent.some(
      (each) =>
        each.role === 'cause' &&
        !isPlainRestart(each.change) &&
        (isSameDeploy(each.change, change, DEPLOY_MS.usual)
          ? isReplaced
          : beganWithPods(each, fault)),
    )
  );
};

export const hasBadStatements = (fault: FaultFacts): boolean =>
  isKind(fault, 'Database') && hasError(fault, 'BadStatement');

/** The database answers, and finds fault with what the new pods ask of it. */
export const sendsBadStatements = (asked: Question): boolean =>
  asked.role === 'caller' &&
  (isRelease(asked) || isConfigMapEdit(asked)) &&
  hasBadStatements(asked.fault) &&
  asked.fault.onsetMs <= (asked.servingMs ?? Infinity) + AFTER_MS.reported &&
  Number.isFinite(asked.servingMs);

/** A hook changes the schema before its release is written, so the fault may be older than the release. */
export const migrationOf = ({ change }: Candidate, fault: FaultFacts): SeenJob | undefined =>
  change.atMs >= fault.onsetMs - BEFORE_MS.usual
    ? migrationAmong(fault.jobs ?? [], {
        newImages: imagesIn([change], 'to'),
        oldImages: imagesIn([change], 'from'),
        fromMs: change.atMs,
        release: change.origin?.name,
      })
    : undefined;

export const cameWithMigration = (asked: Question): boolean =>
  asked.role === 'caller' &&
  hasBadStatements(asked.fault) &&
  migrationOf(asked, asked.fault) !== undefined;

/** Migrated data can break the previous pods too, or new ones that had served well, so comparing them clears nothing. */
export const failsSinceMigration = (asked: Question): boolean => {
  const { change, fault } = asked;
  if (!isOwnTemplate(asked) || !isKind(fault, 'Code') || !fault.isConfirmed) return false;
  if (fault.affectsOnePod || fault.release !== undefined || asked.undoneMs !== undefined)
    return false;
  if (fault.errors?.some((each) => !errorHas(each, 'mayFollowMigration'))) return false;
  const job = migrationOf(asked, fault);
  if (job === undefined) return false;
  const { endedMs = Infinity } = job;
  return fault.onsetMs <= endedMs + AFTER_MS.reported && change.atMs <= endedMs + BEFORE_MS.usual;
};

export const isReleaseBeforeOutage = (asked: Question): boolean =>
  isOwnTemplate(asked) && isRelease(asked) && asked.fault.outage !== undefined;

/** No comparison of pods points to this release. But there is none in a new workload, or of a caller. */
export const mayBeBadRelease = (asked: Question): boolean => {
  const { change, role, fault } = asked;
  // A rollback returns to what has worked, and may be written under the field manager of the release.
  const isRollback = asked.all.some(
    ({ change: earlier }) =>
      earlier.object.name === change.object.name &&
      earlier.atMs < change.atMs &&
      earlier.atMs >= change.atMs - BEFORE_MS.listed &&
      isInverse(earlier, change),
  );
  if (!isRelease(asked) || isRollback) return false;
  if (role !== 'cause')
    return mayMisdial(asked) && touches(change, /\.env|args|command|dns|host|labels/);
  return (
    (!fault.isConfirmed && (!isKind(fault, 'Slow') || touches(change, /resources|\.env/))) ||
    change.operation === 'Recreated' ||
    (failsToConnect(fault) && touches(change, /\.env|args|dns|host|ports/))
  );
};

/**
 * A setting that leads to the wrong server gets the same answer, but from its first request. A wrong port is refused too,
 * but a program seldom reads the address of its database again while it runs.
 */
export const isExplainedByServer = ({ change, role, pods, fault }: Question): boolean =>
  (change.kind === 'ConfigMap' || change.kind === 'Flag') &&
  ((hasError(fault, 'ServerState') && !fault.loggedErrors?.includes('ServerState')) ||
    (hasError(fault, 'StoppedListening') &&
      change.kind === 'ConfigMap' &&
      change.loadedMs === undefined)) &&
  (isKnownOnlyByCalls(fault) ? role === 'caller' : role === 'cause') &&
  pods !== 'FailedAtOnce' &&
  !isKind(fault, 'Rollout', 'Configuration');

export const isOwnSetting = (asked: Question): boolean => {
  const { change, role, fault, recent } = asked;
  if (role !== 'cause') return false;
  if (isKind(fault, 'Configuration')) return change.kind === 'Flag' || isConfigMapEdit(asked);
  const isReadByNewPods = isLoadedJustBefore(change, fault) && recent.some(isOwnTemplate);
  // A container that crashes reads an old edit too, after the fault has begun.
  const isRecent = change.atMs >= fault.onsetMs - BEFORE_MS.usual;
  return isConfigMapEdit(asked) && (isReadByNewPods || (fault.outage !== undefined && isRecent));
};

/** A flag server has no fault itself, and nothing but a name says that a file has flags. */
const isFlagFile = (asked: Question): boolean => {
  const { change, workload, role } = asked;
  if (role === 'cause' || !isConfigMapEdit(asked) || mayMisdial(asked)) return false;
  const names = [change.object.name, workload?.name, ...change.fields.map(({ path }) => path)];
  return /flag|feature|toggle/i.test(names.join());
};

export const holdsOwnFlag = (asked: Question): boolean =>
  isKind(asked.fault, 'Configuration') &&
  isFlagFile(asked) &&
  asked.recent.some(({ change, role }) => change.kind === 'Flag' && role === 'cause');

export const mayBeBadSetting = (asked: Question): boolean => {
  const { role, fault, recent } = asked;
  const isNamedFlag = ({ change }: Candidate): boolean =>
    change.kind === 'Flag' && change.object.name === fault.flag;
  if (!isConfigMapEdit(asked)) return isNamedFlag(asked);
  if (role === 'cause') return isUnexplained(fault) || isKind(fault, 'Rollout');
  return isFlagFile(asked)
    ? role === 'callee' || isUnexplained(fault) || recent.some(isNamedFlag)
    : mayMisdial(asked) || (role !== 'other' && !fault.isConfirmed);
};
