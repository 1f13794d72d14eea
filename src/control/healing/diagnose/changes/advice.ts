// SPDX-License-Identifier: Apache-2.0
/**
 * Words what a user should do about a suspect change or a Secret. assessment/diagnosis.ts uses this for the first
 * advice. The report then calls `withWholeAdvice` and `withDependents`, which correct it for a whole deploy and for
 * other workloads.
 */

import type { IncidentDeploy } from '../../../../api/deploy.ts';
import type { ManualStep } from '../../../../api/replication.ts';
import type { Dependent } from '../../../../base/domain/actions/revert.ts';
import { isUndoneByAbort } from '../../../../base/domain/cluster/workload-kinds.ts';
import type { Advice } from '../../../../base/domain/diagnosis/advice.ts';
import type { WeighedChange } from '../../../../base/domain/diagnosis/changes/verdict.ts';
import { shellQuoted } from '../../../../base/domain/text/shell-quote.ts';
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import type { IncidentReport } from '../../../incidents/status.ts';
import { adviceFields } from '../../../incidents/text/advice.ts';
import { type Conclusion, objectsOf } from './conclusion.ts';
import { dependentsText, forwardStep, isCreatedBy } from './dependents.ts';
import { deployOf } from './deploy.ts';
import { afterMigration, undoStep } from './owner-command.ts';
import type { Weighing } from './weighing.ts';

/** The longest `purpose` that a manual step may have. */
const MAX_PURPOSE = 1_024;
/** Precedes the advice on a cause that is in doubt. */
const IF_CONFIRMED = 'if the evidence fits, ';
/** With these reasons Homeostat has refused to undo a change, and the report has a manual step instead. */
const REFUSAL_REASONS = ['TargetBusy', 'NoWayBack', 'OwnedByGit'];

/** How to undo a change by hand. */
interface ManualUndo {
  readonly text: string;
  /** The arguments of kubectl. */
  readonly command?: string;
}

const withKubectl = (subject: string, text: string, command: string | undefined): Advice => ({
  subject,
  text,
  command: command && `kubectl ${command}`,
});

const manualUndoOf = ({ change, workload }: WeighedChange): ManualUndo => {
  const { kind, object, operation, fields, lagMs, loadedMs } = change;
  const label = `${object.kind} ${object.name}`;
  // The namespace of a Node is empty, and so is the flag.
  const namespaceFlag = object.namespace && ` -n ${object.namespace}`;
  const target = `${object.kind.toLowerCase()}/${shellQuoted(object.name)}${namespaceFlag}`;
  if (operation === 'Deleted')
    return { text: `create ${label} again from its manifest, unless it was deleted on purpose` };
  if (kind === 'Template')
    return {
      text: `return ${label} to its last revision from before the fault`,
      // Both commands only show the revisions. The user has to pick the one to return to.
      command: `${isUndoneByAbort(object.kind) ? 'describe' : 'rollout history'} ${target}`,
    };
  if (kind === 'Replicas')
    return {
      text: `scale ${label} back, unless it was scaled on purpose`,
      command: `scale ${target} --replicas=${Number(fields[0]?.from)}`,
    };
  if (kind === 'Secret')
    return {
      text: `restore the previous values of ${label}, then restart ${workload.name}`,
      command: `describe ${target}`,
    };
  // A Helm revision is no object that kubectl knows. The advice on its deploy has Helm's own command.
  if (kind === 'Release') return { text: `roll Helm release ${object.name} back` };
  if (kind === 'ConfigMap') {
    // Only a mounted ConfigMap has a `lagMs`. Any other is read when a container starts, so its revert needs a restart.
    // So may a mounted one that a container has started with (`loadedMs`), because many programs read a file only once.
    const needsRestart = lagMs === undefined || loadedMs !== undefined;
    return {
      text: `revert the change to ${label}${needsRestart ? `, then restart ${workload.name}` : ''}`,
      // A ConfigMap that was created again is usually immutable, and cannot be edited.
      command:
        operation === 'Recreated'
          ? `replace --force -n ${object.namespace} -f PREVIOUS_CONFIGMAP`
          : `edit ${target}`,
    };
  }
  // A deliberate restriction, such as a quarantine, looks exactly like a fault.
  const mayBeDeliberate = ['NetworkPolicy', 'Quota', 'Node'].includes(kind);
  return {
    text: mayBeDeliberate
      ? `review ${label} with its owner, because the change may be deliberate`
      : `revert the change to ${label}`,
    command: `describe ${target}`,
  };
};

/** Returns `undefined` unless a change or a Secret is the cause. */
export const adviceOnCause = (conclusion: Conclusion): Advice | undefined => {
  const { cause, suspect, secrets, doubt, migration } = conclusion;
  if (cause === undefined) return undefined;
  const { name, namespace } = cause.workload;
  // This goes before the advice to undo the suspect, because after a migration that undo may not be safe.
  if (migration !== undefined) {
    const { purpose, command } = afterMigration(`Job ${migration}`, undefined, namespace);
    return { subject: name, text: purpose, command };
  }
  if (suspect !== undefined) {
    const { text, command } = manualUndoOf(suspect);
    return withKubectl(name, doubt === undefined ? text : IF_CONFIRMED + text, command);
  }
  // After a restart for no known reason, a changed Secret is only a guess. `firstCheck` mentions it instead.
  if (secrets === undefined || secrets.reason === 'Restarted') return undefined;
  const check =
    secrets.reason === 'LoginRefused'
      ? 'its login is refused; check that the server accepts the credentials'
      : 'check the new values';
  return withKubectl(
    name,
    `${check} in ${objectsOf(conclusion)}, and restart the pods after correcting them`,
    `describe secret/${shellQuoted(secrets.names[0] ?? '')} -n ${namespace}`,
  );
};

/**
 * Returns the advice for a workload whose successful responses have stopped, or `undefined` if no change is a suspect.
 * The stop may be on purpose, so the advice is conditional. It prefers to undo the whole deploy, then to use the tool
 * that manages the object, and only then an edit by hand.
 */
export const adviceOnStop = (weighing: Weighing | undefined): Advice | undefined => {
  const suspect = weighing?.suspects[0];
  if (weighing === undefined || suspect === undefined) return undefined;
  const { change, workload } = suspect;
  const subject = workload.name;
  const condition = 'if these requests should be served, ';

  const leadRows = weighing.leads.map(({ row }) => row);
  const deployUndo = weighing.deployed && deployOf(weighing.deployed, leadRows)?.undo;
  if (deployUndo)
    return { subject, text: condition + deployUndo.purpose, command: deployUndo.command };

  const { text, command } = manualUndoOf(suspect);
  // No deploy is known, but a tool manages the object. Kubernetes does not record who deletes an object or a field, so
  // it is only a guess that this tool made the change.
  const toolUndo = undoStep(change, workload.namespace);
  if (toolUndo)
    return {
      subject,
      text: `${text}. If a deploy did this, ${toolUndo.purpose}`,
      command: toolUndo.command,
    };
  if (command) return withKubectl(subject, condition + text, command);
  // Only a deletion has no command of its own. The object has to be created again.
  return withKubectl(subject, text, `apply -n ${workload.namespace} -f MANIFEST`);
};

/**
 * Returns whether a deploy should be undone as a whole, with its own tool. If it changed only one pod template, the
 * usual advice on that template is more specific.
 */
const needsOwnTool = ({ objects, migration, origin }: IncidentDeploy): boolean => {
  if (objects.length > 1 || migration !== undefined) return true;
  // Helm would write its stored values over an edit by hand.
  return (
    origin?.kind === 'Helm' &&
    objects.every(({ kind }) => kind === 'ConfigMap' || kind === 'Service')
  );
};

/**
 * Replaces the advice to undo an edit if other workloads now depend on it. An undo by hand would break them just as a
 * revert would, unless the deploy's tool takes them back too.
 */
export const withDependents = (
  report: IncidentReport,
  allDependents: readonly Dependent[] = [],
): IncidentReport => {
  const { diagnosis, deploy, state } = report;
  const undoneKeys = deploy?.undo ? deploy.objects.map(keyOf) : [];
  const lastDeploy = { origin: deploy?.origin, toMs: Date.parse(deploy?.lastTime ?? '') };
  // A workload that the undo of the deploy also rolls back, or deletes, is not broken by that undo.
  const dependents = allDependents.filter(
    (each) => !undoneKeys.includes(keyOf(each.workload)) && !isCreatedBy(each, lastDeploy),
  );
  const forward = forwardStep(dependents);
  if (!diagnosis || !forward || state === 'Resolved') return report;

  /** Puts a warning before the step that undoes the deploy. Any other step stays as it is. */
  const withWarning = (step: ManualStep): ManualStep => {
    if (step.command !== deploy?.undo?.command) return step;
    const purpose = `first check that this breaks no other workload: ${dependentsText(dependents)}. Then ${step.purpose}`;
    return { ...step, purpose: purpose.slice(0, MAX_PURPOSE) };
  };
  const advice = adviceFields({
    type: 'NotAlone',
    text: forward.purpose,
    command: forward.command,
  });
  const corrected = {
    ...report,
    diagnosis: { ...diagnosis, ...advice },
    ...(report.manualStep && { manualStep: withWarning(report.manualStep) }),
  };
  // `hasDependents` means that an earlier pass has added the warning, which must not be added twice.
  if (!deploy?.undo || deploy.hasDependents) return corrected;
  return {
    ...corrected,
    deploy: { ...deploy, hasDependents: true, undo: withWarning(deploy.undo) },
  };
};

/**
 * Replaces the advice to undo one object in two cases. If Homeostat has refused that very undo, the advice becomes the
 * manual step of the refusal. If it would undo only half of a deploy, it becomes the undo of the whole deploy.
 */
export const withWholeAdvice = (report: IncidentReport): IncidentReport => {
  const { diagnosis, deploy, manualStep, reason, state } = report;
  if (!diagnosis || state === 'Resolved') return report;
  const withAdviceFrom = ({ purpose, command }: ManualStep, prefix = ''): IncidentReport => {
    const advice = adviceFields({
      subject: diagnosis.cause?.name,
      text: prefix + purpose,
      command,
    });
    return { ...report, diagnosis: { ...diagnosis, ...advice } };
  };
  if (manualStep && REFUSAL_REASONS.includes(reason ?? '')) return withAdviceFrom(manualStep);
  if (!deploy?.undo || !needsOwnTool(deploy)) return report;
  return withAdviceFrom(deploy.undo, diagnosis.doubt === undefined ? '' : IF_CONFIRMED);
};

/** Returns the sentence that precedes the advice on another cause. */
export const firstCheck = (conclusion: Conclusion): Pick<Advice, 'first' | 'type'> | undefined => {
  if (conclusion.suspect)
    return {
      type: 'ReviewFirst',
      first: `First review the change to ${objectsOf(conclusion)}, which may be deliberate`,
    };
  if (!conclusion.secrets) return undefined;
  return {
    first: `The pods were only restarted, so first check whether ${objectsOf(conclusion)} changed`,
  };
};
