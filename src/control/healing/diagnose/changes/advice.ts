// SPDX-License-Identifier: Apache-2.0
/** What a user should do about a suspect change or a Secret. Pure. */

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

const MAX_PURPOSE = 1_024;

const withKubectl = (subject: string, text: string, command: string | undefined): Advice => ({
  subject,
  text,
  command: command && `kubectl ${command}`,
});

const remedyOf = ({
  change,
  workload,
}: WeighedChange): readonly [text: string, command?: string] => {
  const { kind, object, operation, fields, lagMs, loadedMs } = change;
  const what = `${object.kind} ${object.name}`;
  const target = `${object.kind.toLowerCase()}/${shellQuoted(object.name)}${object.namespace && ` -n ${object.namespace}`}`;
  if (operation === 'Deleted')
    return [`create ${what} again from its manifest, unless it was deleted on purpose`];
  if (kind === 'Template')
    return [
      `return ${what} to its last revision from before the fault`,
      `${isUndoneByAbort(object.kind) ? 'describe' : 'rollout history'} ${target}`,
    ];
  if (kind === 'Replicas')
    return [
      `scale ${what} back, unless it was scaled on purpose`,
      `scale ${target} --replicas=${Number(fields[0]?.from)}`,
    ];
  if (kind === 'ConfigMap') {
    const needsRestart = lagMs === undefined || loadedMs !== undefined;
    return [
      `revert the change to ${what}${needsRestart ? `, then restart ${workload.name}` : ''}`,
      // It is usually created again because it is immutable.
      operation === 'Recreated'
        ? `replace --force -n ${object.namespace} -f PREVIOUS_CONFIGMAP`
        : `edit ${target}`,
    ];
  }
  // A quarantine looks exactly like a fault.
  const isControl = ['NetworkPolicy', 'Quota', 'Node'].includes(kind);
  return [
    isControl
      ? `review ${what} with its owner, because the change may be deliberate`
      : `revert the change to ${what}`,
    `describe ${target}`,
  ];
};

/** Returns `undefined` unless a change or a Secret is the cause. */
export const adviceOnCause = (conclusion: Conclusion): Advice | undefined => {
  const { cause, suspect, secrets, doubt, migration } = conclusion;
  if (cause === undefined) return undefined;
  const { name, namespace } = cause.workload;
  if (migration !== undefined) {
    const { purpose, command } = afterMigration(`Job ${migration}`, undefined, namespace);
    return { subject: name, text: purpose, command };
  }
  if (suspect !== undefined) {
    const [remedy, command] = remedyOf(suspect);
    return withKubectl(
      name,
      `${doubt === undefined ? '' : 'if the evidence fits, '}${remedy}`,
      command,
    );
  }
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

/** Good responses may have been stopped on purpose, so the advice is the command of the change's owner. */
export const adviceOnStop = (weighing: Weighing | undefined): Advice | undefined => {
  const { suspects: [suspect] = [], deployed, leads = [] } = weighing ?? {};
  if (suspect === undefined) return undefined;
  const { change, workload } = suspect;
  const [remedy, command] = remedyOf(suspect);
  const ofDeploy =
    deployed &&
    deployOf(
      deployed,
      leads.map(({ row }) => row),
    )?.undo;
  const [subject, lead] = [workload.name, 'if these requests should be served, '];
  if (ofDeploy) return { subject, text: lead + ofDeploy.purpose, command: ofDeploy.command };
  // Kubernetes does not record who deletes an object or a field.
  const step = undoStep(change, workload.namespace);
  if (step)
    return {
      subject,
      text: `${remedy}. If a deploy did this, ${step.purpose}`,
      command: step.command,
    };
  return command
    ? withKubectl(subject, lead + remedy, command)
    : withKubectl(subject, remedy, `apply -n ${workload.namespace} -f MANIFEST`);
};

/** Helm would write its stored values over an edit by hand. The advice on one template alone knows its pods. */
const needsOwnTool = ({ objects, migration, origin }: IncidentDeploy): boolean =>
  objects.length > 1 ||
  migration !== undefined ||
  (origin?.kind === 'Helm' &&
    objects.every(({ kind }) => kind === 'ConfigMap' || kind === 'Service'));

/** An undo by hand breaks other workloads just as a revert would, unless the deploy's tool takes them back too. */
export const withDependents = (
  report: IncidentReport,
  all: readonly Dependent[] = [],
): IncidentReport => {
  const { diagnosis, deploy, state } = report;
  const undone = deploy?.undo ? deploy.objects.map(keyOf) : [];
  const span = { origin: deploy?.origin, toMs: Date.parse(deploy?.lastTime ?? '') };
  const dependents = all.filter(
    (each) => !undone.includes(keyOf(each.workload)) && !isCreatedBy(each, span),
  );
  const step = forwardStep(dependents);
  if (!diagnosis || !step || state === 'Resolved') return report;
  const warned = (own: ManualStep): ManualStep =>
    own.command === deploy?.undo?.command
      ? {
          ...own,
          purpose:
            `first check that this breaks no other workload: ${dependentsText(dependents)}. Then ${own.purpose}`.slice(
              0,
              MAX_PURPOSE,
            ),
        }
      : own;
  return {
    ...report,
    diagnosis: {
      ...diagnosis,
      ...adviceFields({ type: 'NotAlone', text: step.purpose, command: step.command }),
    },
    ...(report.manualStep && { manualStep: warned(report.manualStep) }),
    ...(deploy?.undo &&
      !deploy.hasDependents && {
        deploy: { ...deploy, hasDependents: true, undo: warned(deploy.undo) },
      }),
  };
};

/** The usual advice is about one object. That may be half of a deploy, or the very fix that was refused. */
export const withWholeAdvice = (report: IncidentReport): IncidentReport => {
  const { diagnosis, deploy, manualStep, reason, state } = report;
  const isWhole = deploy && needsOwnTool(deploy);
  const ofRefusal = ['TargetBusy', 'NoWayBack', 'OwnedByGit'].includes(reason ?? '') && manualStep;
  const step = ofRefusal || (isWhole && deploy.undo);
  if (!diagnosis || !step || state === 'Resolved') return report;
  const lead = ofRefusal || diagnosis.doubt === undefined ? '' : 'if the evidence fits, ';
  const advice = {
    subject: diagnosis.cause?.name,
    text: lead + step.purpose,
    command: step.command,
  };
  return { ...report, diagnosis: { ...diagnosis, ...adviceFields(advice) } };
};

/** Returns the sentence that precedes the advice on another cause. */
export const firstCheck = (conclusion: Conclusion): Pick<Advice, 'first' | 'type'> | undefined => {
  if (conclusion.suspect)
    return {
      type: 'ReviewFirst',
      first: `First review the change to ${objectsOf(conclusion)}, which may be deliberate`,
    };
  return (
    conclusion.secrets && {
      first: `The pods were only restarted, so first check whether ${objectsOf(conclusion)} changed`,
    }
  );
};
