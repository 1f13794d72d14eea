// SPDX-License-Identifier: Apache-2.0
/** What makes a CronJob a runbook, and the Job that is made from it. */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { RERUN_OF, RUNBOOK, STARTED_BY } from '../../../../base/domain/cluster/marks.ts';
import { CRON_JOBS, isBatch, JOBS } from '../../../../base/domain/cluster/workloads/batch.ts';
import type { AlertObject } from '../../../../base/domain/evidence/alert.ts';
import { digestWith } from '../../../../base/domain/runtime/hash-name.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import { at, countAt, listAt, textAt, textsAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { ActionFacts } from '../../execute/action.ts';

/** The only environment variable of the Job that contains free text. */
const SUMMARY = 'HOMEOSTAT_SUMMARY';
/** A finished Job is kept long enough to read its logs, and for a new leader to find it. */
const KEPT_SECONDS = 86_400;

const templateOf = (cronJob: unknown): unknown => at(cronJob, 'spec', 'jobTemplate');

const podOf = (cronJob: unknown): unknown => at(templateOf(cronJob), 'spec', 'template');

const containersOf = (cronJob: unknown): readonly unknown[] =>
  ['initContainers', 'containers'].flatMap((list) => listAt(podOf(cronJob), 'spec', list));

export const allowedMode = (cronJob: unknown): string =>
  textAt(cronJob, 'metadata', 'annotations', RUNBOOK);

type Target = Pick<WorkloadRef, 'apiVersion' | 'kind' | 'name'>;

export const isCronJob = (target: Target): boolean =>
  isBatch(target) && target.kind === CRON_JOBS.kind;

const isTarget = (cronJob: unknown, target: Target): boolean =>
  isCronJob(target) && target.name === at(cronJob, 'metadata', 'name');

/**
 * Returns whether the runbook does the work of its target: it is that CronJob, or its annotation names it. The exit
 * code of any other runbook says nothing about that work.
 */
export const isRerun = (cronJob: unknown, target: Target): boolean =>
  isTarget(cronJob, target) ||
  (isCronJob(target) && target.name === at(cronJob, 'metadata', 'annotations', RERUN_OF));

/** Says why the CronJob cannot be a runbook for a target, as a clause about it; `null` if it can. */
export const whyNoRunbook = (cronJob: unknown, target: Target): string | null => {
  if (!['Approve', 'Auto'].includes(allowedMode(cronJob)))
    return `has not opted in: annotate it with \`${RUNBOOK}: Approve\``;
  if (at(cronJob, 'spec', 'suspend') !== true && !isTarget(cronJob, target))
    return 'runs on its own schedule, and is not the target: set its `spec.suspend` to true';
  const pods = ['completions', 'parallelism'].map((field) =>
    countAt(templateOf(cronJob), 1, 'spec', field),
  );
  if (isRerun(cronJob, target) && Math.max(...pods) > 1)
    return `needs several pods for a run, but a runbook gets one: write a runbook that does the work in one pod, and annotate it with \`${RERUN_OF}: ${target.name}\``;
  return JSON.stringify(containersOf(cronJob)).includes(`$(${SUMMARY})`)
    ? `has \`$(${SUMMARY})\`, which lets Kubernetes paste text from telemetry into a command: read the variable in the program instead`
    : null;
};

/** A digest of the Job template. It is keyed by the uid, so that it does not help to guess a value of the template. */
export const digestOf = (cronJob: unknown): string =>
  digestWith(textAt(cronJob, 'metadata', 'uid'), templateOf(cronJob) ?? null);

export const programText = (cronJob: unknown): string => {
  const images = new Set(containersOf(cronJob).map((each) => textAt(each, 'image')));
  const account = textAt(podOf(cronJob), 'spec', 'serviceAccountName') || 'default';
  return `ServiceAccount ${account}, image ${[...images].join(', ')}`;
};

/**
 * The environment variables of the Job. They come from the HealingAction, so that the Job gets what its approver saw.
 * Each `$` is doubled, because Kubernetes would expand `$(NAME)`.
 */
const variablesOf = (
  action: string,
  { target, workload, incidentRef, cause }: HealingAction['spec'],
  object: AlertObject | undefined,
) =>
  Object.entries({
    HOMEOSTAT_NAMESPACE: target.namespace,
    HOMEOSTAT_WORKLOAD_KIND: workload.kind,
    HOMEOSTAT_WORKLOAD: workload.name,
    // Without a pod to act on, the target is the workload itself.
    HOMEOSTAT_POD: target.uid === workload.uid ? '' : target.name,
    HOMEOSTAT_OBJECT_KIND: object?.kind ?? '',
    HOMEOSTAT_OBJECT: object?.name ?? '',
    HOMEOSTAT_INCIDENT: incidentRef.name,
    HOMEOSTAT_ACTION: action,
    HOMEOSTAT_TRIGGER: cause.trigger,
    [SUMMARY]: cause.summary,
  }).map(([name, value]) => ({
    name,
    // `\p{C}` matches control and other invisible characters. The function keeps `$$` from being read as an escape.
    value: value.replace(/\p{C}/gu, ' ').replaceAll('$', () => '$$'),
  }));

export const timeoutMsOf = ({ record, nowMs }: Pick<ActionFacts, 'record' | 'nowMs'>): number =>
  record.spec ? durationMs(record.spec.limits.timeout) : record.untilMs - nowMs;

/**
 * The Job needs an owner, or Argo CD would prune it. A runbook is not made its controller, because it would then delete
 * the Job by its history limits. The target of a rerun is, as with `kubectl create job --from`: Kubernetes then records
 * the success in the target's status, where it outlasts the Job.
 */
const ownersOf = (cronJob: unknown, target: WorkloadRef) => {
  const type = { apiVersion: 'batch/v1', kind: CRON_JOBS.kind };
  const runbook = {
    ...type,
    name: textAt(cronJob, 'metadata', 'name'),
    uid: textAt(cronJob, 'metadata', 'uid'),
  };
  if (!isRerun(cronJob, target)) return [runbook];
  const controller = { ...type, name: target.name, uid: target.uid, controller: true };
  return isTarget(cronJob, target) ? [controller] : [controller, runbook];
};

/**
 * Builds the Job. It gets one pod and one attempt whatever the template says, because only the guards may allow a
 * second run.
 */
export const jobFrom = (
  cronJob: unknown,
  { record, nowMs, workload }: Pick<ActionFacts, 'record' | 'nowMs' | 'workload'>,
  object?: AlertObject,
) => {
  const template = templateOf(cronJob);
  const pod = podOf(cronJob);
  // Before the HealingAction exists there is no `spec`, and the Job is built only for a dry run.
  const variables = record.spec ? variablesOf(record.name, record.spec, object) : [];
  // Our variables replace those of the same name, and come last. A variable can refer only to earlier ones, so none of
  // the template's can pull in our text.
  const withVariables = (list: string) =>
    listAt(pod, 'spec', list).map((container) => ({
      ...Object(container),
      env: [
        ...listAt(container, 'env').filter((each) =>
          variables.every(({ name }) => name !== at(each, 'name')),
        ),
        ...variables,
      ],
    }));
  return {
    apiVersion: 'batch/v1',
    kind: JOBS.kind,
    metadata: {
      name: record.name,
      labels: { ...textsAt(template, 'metadata', 'labels'), [STARTED_BY]: record.name },
      annotations: textsAt(template, 'metadata', 'annotations'),
      ownerReferences: ownersOf(cronJob, workload.ref),
    },
    spec: {
      backoffLimit: 0,
      activeDeadlineSeconds: Math.min(
        Math.ceil(timeoutMsOf({ record, nowMs }) / 1_000),
        Number(at(template, 'spec', 'activeDeadlineSeconds') ?? Infinity),
      ),
      ttlSecondsAfterFinished: KEPT_SECONDS,
      template: {
        ...Object(pod),
        spec: {
          ...Object(at(pod, 'spec')),
          restartPolicy: 'Never',
          initContainers: withVariables('initContainers'),
          containers: withVariables('containers'),
        },
      },
    },
  };
};
