// SPDX-License-Identifier: Apache-2.0
/** Decides what the cause of a fault is, from the analysis and the verdicts on its changes. Pure. */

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
  type WeighedChange,
} from '../../../../base/domain/diagnosis/changes/verdict.ts';
import type { FaultKind } from '../../../../base/domain/diagnosis/fault.ts';
import { isNamedMigration } from '../../../../base/domain/diagnosis/migration.ts';
import { callersIn, type Observed } from './fault.ts';
import type { SecretsToCheck } from './secrets.ts';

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
  /** What the analysis has found is no reason to restart its pods or to roll it back. */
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

const doubtOf = (
  { verdict, check, role, change }: WeighedChange,
  fault: FaultFacts,
): Doubt | undefined => {
  if (verdict === 'Certain') return undefined;
  if (check === 'CalleeChanged' || check === 'OneOfReleases') return check;
  if (!fault.isConfirmed || role !== 'cause') return 'OnlyTime';
  // Memory also fills up with more data or more requests.
  if (fault.isOutOfMemory && change.kind === 'ConfigMap') return 'OnlyTime';
  // Nothing shows when a mounted file is read, so there are no pods to compare.
  const isUncompared = change.kind === 'ConfigMap' && change.loadedMs === undefined;
  if (isUncompared && fault.hasLostPod) return 'OnlyTime';
  return isUncompared && hasError(fault, 'Unreachable') ? 'CalleeMayHaveFailed' : undefined;
};

const ofChange = (suspect: WeighedChange, fault: FaultFacts): Conclusion => {
  const ofEdit = suspect.change.kind === 'Replicas' ? 'Scaling' : 'Configuration';
  const cause = {
    workload: suspect.workload,
    kind: isTemplate(suspect) ? 'Rollout' : ofEdit,
  } as const;
  return { cause, suspect, doubt: doubtOf(suspect, fault) };
};

const ofSuspects = ({ suspects, fault }: Input): Conclusion => {
  const [first] = suspects;
  const blamesRelease = fault.kind === 'Rollout' || fault.release !== undefined;
  const isNamedByAnalysis = ({ change: { kind }, role }: WeighedChange): boolean =>
    kind === 'Flag' || (kind === 'Template' && role === 'cause' && blamesRelease);
  if (first === undefined || suspects.some(isNamedByAnalysis)) return {};
  const job =
    ['SinceMigration', 'BadStatements'].includes(first.check) && migrationOf(first, fault);
  if (job)
    return {
      ...ofChange(first, fault),
      migration: job.name,
      doubt: 'ReleaseMigrated',
      overrules: true,
    };
  if (['CalleeChanged', 'OneOfReleases', 'BadStatements'].includes(first.check))
    return { ...ofChange(first, fault), overrules: true };
  const hasRival = suspects.some(
    (each) => each.workload.name !== first.workload.name || isTemplate(each),
  );
  // What Kubernetes says is more exact than "a change of configuration".
  if (first.verdict !== 'Possible' && !hasRival && (blamesRelease || !hasExactReason(fault)))
    return ofChange(first, fault);
  // The callee that the analysis blames may be fine.
  const competes =
    (first.role === 'caller' || fault.kind === 'Dns') && fault.isConfirmed && !fault.outage;
  return { suspect: first, doubt: competes ? 'ChangeCompetes' : undefined };
};

const ofSecrets = (secrets: SecretsToCheck): Conclusion => {
  const { reason, workload } = secrets;
  return reason === 'Restarted'
    ? { secrets }
    : {
        secrets,
        cause: { workload, kind: 'Configuration' },
        doubt: reason,
        // An abort keeps the pods that have the previous values.
        overrules: reason === 'Reloaded' && !isUndoneByAbort(workload.kind),
      };
};

/** The analysis knows neither every pod nor the fields of an edit, so it may blame one that is cleared or undone. */
const ofRefutedEdit = ({ observed, fault, weighed, suspects }: Input): Conclusion | undefined => {
  const { ownKind, signs = [], flag } = observed.disturbance?.suspects[0] ?? {};
  if (fault.kind !== 'Configuration' || flag || suspects.length > 0) return undefined;
  const edit = weighed
    .filter((each) => each.role === 'cause' && (isRefuted(each) || isUndone(each)))
    .find(({ change }) => signs.some(({ configMap }) => configMap === change.object.name));
  return edit && ownKind && { cause: { workload: edit.workload, kind: ownKind } };
};

/**
 * One caller, whose lookups or packets may be lost, does not show that Ready pods are down if they answer the kubelet,
 * or if its calls only time out.
 */
const mayBeUp = ({ observed: { pods, disturbance }, fault }: Input): boolean =>
  fault.kind === 'Silent' &&
  pods.length > 0 &&
  pods.every(({ facts, probes }) => facts.ready && (probes || hasError(fault, 'Timeout'))) &&
  callersIn(disturbance).length <= 1;

/** Requests also skip a call once a cache is warm. */
const isOnlyDifferent = ({ observed, fault }: Input): boolean =>
  fault.kind === 'Code' && observed.disturbance?.suspects[0].isOnlyDifferent === true;

export const conclusionOf = (input: Input): Conclusion => {
  const { fault, weighed, suspects, secrets } = input;
  const conclusion = secrets && suspects.length === 0 ? ofSecrets(secrets) : ofSuspects(input);
  const restart = weighed.find(({ check }) => check === 'RestartForEdit');
  if (restart !== undefined) {
    const cause = { workload: restart.workload, kind: 'Configuration' } as const;
    return { ...(conclusion.cause ? conclusion : { cause }), overrules: true };
  }
  if (conclusion.cause || conclusion.doubt) return conclusion;
  const migration = fault.jobs?.findLast(({ name, images }) =>
    isNamedMigration(`${name} ${images}`),
  )?.name;
  if (migration && hasBadStatements(fault)) return { ...conclusion, migration, doubt: 'Migrated' };
  if (fault.isConfirmed && mayBeUp(input)) return { ...conclusion, doubt: 'OneCaller' };
  if (fault.isConfirmed && isOnlyDifferent(input))
    return { ...conclusion, doubt: 'OnlyDifferent', overrules: true };
  return { ...conclusion, ...ofRefutedEdit(input) };
};

/**
 * Names the suspect objects, but not their manager or fields. Anyone who writes an object chooses those, and they could
 * pass for a command.
 */
export const objectsOf = ({ suspect, secrets }: Conclusion): string =>
  suspect
    ? `${suspect.change.object.kind} ${suspect.change.object.name}`
    : (secrets?.names ?? []).map((name) => `Secret ${name}`).join(' and ');
