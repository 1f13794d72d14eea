// SPDX-License-Identifier: Apache-2.0
/**
 * Draws a `Conclusion` from the verdicts on the recent changes: whether a change or a Secret is the cause, or casts
 * doubt on the cause that the analysis has ranked first. concluded.ts applies the conclusion, and words each doubt.
 */

import { isUndoneByAbort } from '../../../../base/domain/cluster/workload-kinds.ts';
import { hasError } from '../../../../base/domain/diagnosis/changes/call-fit.ts';
import type { FaultFacts } from '../../../../base/domain/diagnosis/changes/facts.ts';
import { hasExactReason } from '../../../../base/domain/diagnosis/changes/outage-fit.ts';
import {
  hasBadStatements,
  migrationOf,
} from '../../../../base/domain/diagnosis/changes/program-fit.ts';
import {
  isRefuted,
  isUndone,
  isVague,
  type WeighedChange,
} from '../../../../base/domain/diagnosis/changes/verdict.ts';
import type { FaultKind } from '../../../../base/domain/diagnosis/fault.ts';
import { isNamedMigration } from '../../../../base/domain/diagnosis/migration.ts';
import { subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { callersIn, type Observed } from './fault.ts';
import type { SecretsToCheck } from './secrets.ts';

/** Why a cause is not confirmed. `DOUBTS` in concluded.ts explains each in a sentence. */
export type Doubt =
  | 'OnlyTime'
  | 'CalleeChanged'
  | 'OneOfReleases'
  | 'CalleeMayHaveFailed'
  | 'ChangeCompetes'
  | 'LoginRefused'
  | 'Reloaded'
  | 'Migrated'
  | 'ReleaseMigrated'
  | 'OneCaller'
  | 'SomeRequests'
  | 'OnlyDifferent';

/** Without any field, the cause is the one that the analysis has found. */
export interface Conclusion {
  readonly cause?: Pick<WeighedChange, 'workload'> & { readonly kind: FaultKind };
  /** With `cause`, the change behind it. Otherwise the first thing to check. */
  readonly suspect?: WeighedChange;
  readonly secrets?: SecretsToCheck;
  /** The Job that may have changed the schema. */
  readonly migration?: string;
  readonly doubt?: Doubt | undefined;
  /** The first suspect of the analysis must not be restarted or rolled back, so the actionable cause changes too. */
  readonly overrules?: boolean;
}

interface Input {
  readonly observed: Observed;
  readonly fault: FaultFacts;
  readonly weighed: readonly WeighedChange[];
  readonly suspects: readonly WeighedChange[];
  readonly secrets: SecretsToCheck | undefined;
}

const isTemplate = ({ change }: WeighedChange): boolean =>
  change.kind === 'Template' && change.operation !== 'Deleted';

/** Says why a suspect change is not confirmed as the cause. Returns `undefined` if it is confirmed. */
const doubtOf = (
  { verdict, check, role, change }: WeighedChange,
  fault: FaultFacts,
): Doubt | undefined => {
  if (verdict === 'Certain') return undefined;
  // Each of these two checks has a doubt of the same name.
  if (check === 'CalleeChanged' || check === 'OneOfReleases') return check;
  // A Secret is not read, so its values may be the same as before.
  if (!fault.isConfirmed || role !== 'cause' || change.kind === 'Secret') return 'OnlyTime';
  // Memory also fills up with more data or more requests.
  if (fault.isOutOfMemory && change.kind === 'ConfigMap') return 'OnlyTime';
  // No container has started with the edit, so it can have taken effect only through a mounted file. Nothing shows when
  // such a file is read, so pods with and without the edit cannot be compared. A lost node or an unreachable callee may
  // then be the cause just as well.
  const isUncompared = change.kind === 'ConfigMap' && change.loadedMs === undefined;
  if (isUncompared && fault.hasLostPod) return 'OnlyTime';
  return isUncompared && hasError(fault, 'Unreachable') ? 'CalleeMayHaveFailed' : undefined;
};

const blameSuspectChange = (suspect: WeighedChange, fault: FaultFacts): Conclusion => {
  const editKind = suspect.change.kind === 'Replicas' ? 'Scaling' : 'Configuration';
  const cause = {
    workload: suspect.workload,
    kind: isTemplate(suspect) ? 'Rollout' : editKind,
  } as const;
  return { cause, suspect, doubt: doubtOf(suspect, fault) };
};

/** A Secret that is only possible is enough if the release that the analysis blames is no suspect any more. */
const isStrong = ({ verdict, change }: WeighedChange, blamesRelease: boolean): boolean =>
  verdict !== 'Possible' || (blamesRelease && change.kind === 'Secret');

/** Decides whether the first suspect change is the cause, or only the first thing to check. */
const concludeFromSuspects = ({ suspects, fault }: Input): Conclusion => {
  const [first] = suspects;
  const blamesRelease = fault.kind === 'Rollout' || fault.release !== undefined;
  const isNamedByAnalysis = ({ change: { kind }, role }: WeighedChange): boolean =>
    kind === 'Flag' || (kind === 'Template' && role === 'cause' && blamesRelease);
  // A suspect that the analysis has named itself needs no conclusion.
  if (first === undefined || suspects.some(isNamedByAnalysis)) return {};

  const blamed = blameSuspectChange(first, fault);
  const mayHaveMigrated = ['SinceMigration', 'BadStatements'].includes(first.check);
  const job = mayHaveMigrated ? migrationOf(first, fault) : undefined;
  // The previous version may not work with migrated data, so the release must not simply be rolled back.
  if (job) return { ...blamed, migration: job.name, doubt: 'ReleaseMigrated', overrules: true };
  // These checks blame a change that the analysis has not, so acting on its first suspect would miss the cause.
  if (['CalleeChanged', 'OneOfReleases', 'BadStatements'].includes(first.check))
    return { ...blamed, overrules: true };

  // Any other change becomes the cause only if it is at least `Likely`, and all suspects are edits of one workload.
  const areEditsOfOneWorkload = suspects.every(
    (each) => each.workload.name === first.workload.name && !isTemplate(each),
  );
  // The reason that Kubernetes gives is more exact than "a change of configuration".
  const outageSaysMore = !blamesRelease && hasExactReason(fault);
  if (isStrong(first, blamesRelease) && areEditsOfOneWorkload && !outageSaysMore) {
    // The pods of a rollback would load the changed Secret too.
    const isInNewPods = first.change.kind === 'Secret' && !isUndoneByAbort(first.workload.kind);
    return isInNewPods ? { ...blamed, overrules: true } : blamed;
  }

  // The change is not named as the cause, but is the first thing to check. If it is on the caller's side, the callee
  // that the analysis blames may be fine, so that cause gets a doubt.
  const isOnCallerSide = first.role === 'caller' || fault.kind === 'Dns';
  const competes = isOnCallerSide && fault.isConfirmed && !fault.outage;
  return { suspect: first, doubt: competes ? 'ChangeCompetes' : undefined };
};

const concludeFromSecrets = (secrets: SecretsToCheck): Conclusion => {
  const { reason, workload } = secrets;
  // Nothing says that a Secret has changed, so the Secrets are only listed, and the cause stays.
  if (reason === 'Restarted') return { secrets };
  return {
    secrets,
    cause: { workload, kind: 'Configuration' },
    doubt: reason,
    // A rollback starts new pods, which would load the new values of the Secret again, so it is ruled out. Aborting a
    // rollout can still help, because that keeps the old pods, which have the previous values.
    overrules: reason === 'Reloaded' && !isUndoneByAbort(workload.kind),
  };
};

/**
 * Takes the blame off an edit that is cleared or undone. The analysis may blame such an edit, because it knows neither
 * every pod nor the edited fields.
 */
const withdrawRefutedEdit = ({
  observed,
  fault,
  weighed,
  suspects,
}: Input): Conclusion | undefined => {
  const { ownKind, signs = [], flag } = observed.disturbance?.suspects[0] ?? {};
  if (fault.kind !== 'Configuration' || flag || suspects.length > 0) return undefined;
  const edit = weighed
    .filter((each) => each.role === 'cause' && (isRefuted(each) || isUndone(each)))
    .find(({ change }) => signs.some(({ configMap }) => configMap === change.object.name));
  // The workload stays the cause, with the kind of fault that it would have without the edit.
  return edit && ownKind && { cause: { workload: edit.workload, kind: ownKind } };
};

/**
 * Returns whether a workload that looks silent may be working. Its pods are Ready, and it has one caller at most, whose
 * lookups or packets may be lost. Ready says little about a pod without an HTTP probe, so such a pod counts only if the
 * calls time out, as lost packets would make them.
 */
const mayBeUp = ({ observed: { pods, disturbance }, fault }: Input): boolean =>
  fault.kind === 'Silent' &&
  pods.length > 0 &&
  pods.every(({ facts, probes }) => facts.ready && (probes || hasError(fault, 'Timeout'))) &&
  callersIn(disturbance).length <= 1;

/** Below this share of failed requests, the others show that the way to the pod works. */
const MOST_REQUESTS = 0.5;

/** Returns whether the suspect has one pod, which serves most requests. With several, the way to one of them may fail. */
const servesMostRequests = ({ observed: { pods, symptoms, disturbance } }: Input): boolean =>
  pods.length === 1 &&
  symptoms.some(
    (each) =>
      subjectKey(each) === disturbance?.suspects[0].party.workload?.uid &&
      (each.measures['errorShare'] ?? 1) < MOST_REQUESTS,
  );

/**
 * Returns whether the suspect's requests merely take other steps than before. That can be harmless, as when a cache
 * is warm.
 */
const isOnlyDifferent = ({ observed, fault }: Input): boolean =>
  fault.kind === 'Code' && observed.disturbance?.suspects[0].isOnlyDifferent === true;

/** A suspect change, unless it is vague, goes before a Secret whose change is only inferred. */
export const conclusionOf = (input: Input): Conclusion => {
  const { fault, weighed, suspects, secrets } = input;
  const conclusion =
    secrets && suspects.every(isVague) ? concludeFromSecrets(secrets) : concludeFromSuspects(input);
  // A rollout that only restarts the pods to load an edit is no bad release, and rolling it back would not undo the
  // edit. So it always overrules the analysis. The cause is the one found above, or else the configuration.
  const restart = weighed.find(({ check }) => check === 'RestartForEdit');
  if (restart !== undefined) {
    if (conclusion.cause) return { ...conclusion, overrules: true };
    return { cause: { workload: restart.workload, kind: 'Configuration' }, overrules: true };
  }
  if (conclusion.cause || conclusion.doubt) return conclusion;

  // No change is the cause. What remains are reasons to doubt the analysis.
  const migration = fault.jobs?.findLast(({ name, images }) =>
    isNamedMigration(`${name} ${images}`),
  )?.name;
  if (migration && hasBadStatements(fault)) return { ...conclusion, migration, doubt: 'Migrated' };
  if (fault.isConfirmed && mayBeUp(input))
    return { ...conclusion, doubt: servesMostRequests(input) ? 'SomeRequests' : 'OneCaller' };
  if (fault.isConfirmed && isOnlyDifferent(input))
    return { ...conclusion, doubt: 'OnlyDifferent', overrules: true };
  return { ...conclusion, ...withdrawRefutedEdit(input) };
};

/**
 * Names the suspect objects, but not their manager or fields. Anyone who writes an object chooses those, and they could
 * pass for a command.
 */
export const objectsOf = ({ suspect, secrets }: Conclusion): string =>
  suspect
    ? `${suspect.change.kind === 'Release' ? 'Helm release' : suspect.change.object.kind} ${suspect.change.object.name}`
    : (secrets?.names ?? []).map((name) => `Secret ${name}`).join(' and ');
