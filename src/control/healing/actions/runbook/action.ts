// SPDX-License-Identifier: Apache-2.0
/**
 * The action `runbook` runs a Job that the user has written, as the template of a CronJob. Only a rule
 * starts it, which is a step of a policy that names its triggers. The executor creates the Job, outcome.ts follows it
 * to its end, and the action has helped if the trigger then stops firing.
 */

import { z } from 'zod';
import { objectNameSchema } from '../../../../api/scalars.ts';
import { because, type Clauses } from '../../../../base/domain/actions/approval-case.ts';
import { RUNBOOK, STARTED_BY } from '../../../../base/domain/cluster/marks.ts';
import { isOnlyWatched } from '../../../../base/domain/cluster/workload-kinds.ts';
import { CRON_JOBS, JOBS } from '../../../../base/domain/cluster/workloads/batch.ts';
import { at, listAt } from '../../../../kubernetes/objects/raw-json.ts';
import {
  type Action,
  type ActionFacts,
  type Intent,
  NEW_OBJECT,
  type Precondition,
} from '../../execute/action.ts';
import { RULE_GUARDS } from '../../execute/rule/guards.ts';
import { confirmedObject } from '../../execute/rule/subject.ts';
import { allowedMode, digestOf, isRerun, jobFrom, programText, whyNoRunbook } from './cron-job.ts';
import { findByName, follows, listOfOne, settle } from './outcome.ts';
import { rerunReads, verifyRunbook, whyRunsOverlap } from './rerun.ts';

const params = z
  .object({
    cronJob: objectNameSchema.describe(
      `A CronJob in the workload's namespace, with the annotation \`${RUNBOOK}: Approve\`, or \`Auto\` to allow a run without approval. It must be suspended, unless it is the target, which is then run again.`,
    ),
    anyOwner: z
      .boolean()
      .optional()
      .describe(
        'Lets mode Auto run it for a Job, a CronJob or the pods of another operator too. By default, that needs approval.',
      ),
  })
  .describe(
    "Runs one Job from the template of a CronJob, for at most the step's `timeout`. Needs `triggers`, and in Approve and Auto the chart value `runbooks.namespaces`.",
  );

type Params = z.output<typeof params>;

const cronJobOf = ({ dependencies, params: { cronJob } }: ActionFacts<Params>): unknown =>
  findByName(listAt(dependencies, 'cronJobs', 'items'), cronJob);

/** Puts the name of the CronJob before a problem; `null` if there is no problem. */
const aboutCronJob = (facts: ActionFacts<Params>, problem: string | null | false): string | null =>
  problem ? `CronJob ${facts.workload.ref.namespace}/${facts.params.cronJob} ${problem}` : null;

const jobNameOf = ({ path }: Intent): string => path.split('/').at(-1) ?? '';

const risks = (facts: ActionFacts<Params>): Clauses => {
  const { rule, target, workload, policyParams } = facts;
  const alerted = rule?.alert?.object;
  const allowsAuto = allowedMode(cronJobOf(facts)) === 'Auto';
  const allowsAnyOwner = at(policyParams, 'anyOwner') === true;
  const alertsOnOtherPod = alerted?.kind === 'Pod' && alerted.name !== target.name;
  return [
    because(
      'RunbookConsent',
      aboutCronJob(
        facts,
        !allowsAuto &&
          `allows no run without approval, which takes the annotation \`${RUNBOOK}: Auto\``,
      ),
    ),
    because(
      'OtherOwner',
      isOnlyWatched(workload.ref) &&
        !allowsAnyOwner &&
        `${workload.ref.kind} ${workload.ref.name} manages these pods, and \`runbook.anyOwner\` is not set`,
    ),
    because(
      'UnclearTarget',
      alertsOnOtherPod &&
        `pod ${alerted.name} has ended or is being deleted, so the Job gets the name of pod ${target.name}`,
    ),
  ];
};

const preconditions: readonly Precondition<Params>[] = [
  {
    title: 'May the operator list CronJobs?',
    reason: 'RBACDenied',
    objection: (facts) =>
      aboutCronJob(
        facts,
        at(facts.dependencies, 'cronJobs')
          ? null
          : 'cannot be read: the operator needs `list` on cronjobs.batch',
      ),
  },
  {
    title:
      'Does the CronJob exist, has it opted in, is it suspended or the target, and does it keep the summary out of its commands?',
    reason: 'Protected',
    objection: (facts) =>
      aboutCronJob(
        facts,
        cronJobOf(facts)
          ? whyNoRunbook(cronJobOf(facts), facts.workload.ref)
          : 'does not exist: create it, or correct `runbook.cronJob`',
      ),
  },
  {
    title:
      'If the Job does the work of a CronJob, is no other run of that active or due meanwhile?',
    reason: 'TargetBusy',
    objection: (facts) =>
      isRerun(cronJobOf(facts), facts.workload.ref) ? whyRunsOverlap(facts) : null,
  },
  {
    title: 'Does the step still name the CronJob, and is its template the one that was planned?',
    reason: 'TargetChanged',
    objection: (facts) => {
      const { spec } = facts.record;
      if (at(facts.policyParams, 'cronJob') !== facts.params.cronJob)
        return aboutCronJob(facts, 'is no longer the one that the step names');
      const hasChanged = spec !== undefined && spec.job?.digest !== digestOf(cronJobOf(facts));
      return hasChanged ? aboutCronJob(facts, 'has changed since the Job was planned') : null;
    },
  },
];

/**
 * The Job has the name of its HealingAction. The Job's template may contain passwords, so the HealingAction stores only
 * a digest of it.
 */
export const runbook: Action<'runbook', Params> = {
  id: 'runbook',
  title: 'Runs a Job of your own, made from a CronJob.',
  fits: 'Nothing by itself: only a rule runs it, when a trigger that it names fires.',
  propose: () => [],
  params,
  rbac: [],
  // A Job can use every ServiceAccount and Secret of its namespace.
  rbacOnRequest: [
    { apiGroups: [JOBS.group], resources: [JOBS.resource], verbs: ['get', 'create'] },
  ],
  grantedBy: 'the value `runbooks.namespaces`',
  reads: () => ({}),
  dependencies: (facts) => {
    const { ref } = facts.workload;
    return {
      cronJobs: listOfOne(CRON_JOBS, ref.namespace, facts.params.cronJob),
      ...(isRerun(cronJobOf(facts), ref) && rerunReads(ref)),
    };
  },
  guards: { ...RULE_GUARDS, othersWishes: { exempt: 'because Homeostat evicts no pod for it' } },
  preconditions,
  asRule: {
    effect: (facts) =>
      `starts a Job, which cannot be predicted or undone, from CronJob ${facts.params.cronJob} (${programText(cronJobOf(facts))}), whose command \`kubectl describe cronjob/${facts.params.cronJob} -n ${facts.workload.ref.namespace}\` shows`,
    risks,
    verify: verifyRunbook,
  },
  predict: ({ peers: pods, workload: { desiredReplicas } }) => [
    { pods, desiredReplicas },
    { pods, desiredReplicas },
  ],
  ownSpec: (facts) => ({
    job: { name: facts.record.name, digest: digestOf(cronJobOf(facts)) },
    // The guards can check only the present state, which an approver must not take for a prediction.
    predicted: { readyReplicas: [], desiredReplicas: facts.workload.desiredReplicas },
  }),
  intents: ({ workload, record }) => [
    {
      seq: 0,
      verb: 'createJob',
      path: `/apis/batch/v1/namespaces/${workload.ref.namespace}/jobs/${record.name}`,
      preconditions: { uid: NEW_OBJECT, resourceVersion: '' },
    },
  ],
  creates: (facts) => jobFrom(cronJobOf(facts), facts, confirmedObject(facts)),
  request: (intent, { namespace }, { dryRun, object }) => ({
    verb: 'create',
    group: JOBS.group,
    version: JOBS.version,
    resource: JOBS.resource,
    namespace,
    dryRun,
    isConfidential: true,
    // `object` is the Job that `creates` has built. Without it, the request only names the Job.
    body: object ?? { metadata: { name: jobNameOf(intent) } },
  }),
  // A Job of that name is ours only if it has the label that `jobFrom` sets.
  probe: (intent, job) =>
    at(job, 'metadata', 'labels', STARTED_BY) === jobNameOf(intent) ? 'done' : 'notDone',
  follows,
  settle,
  verify: verifyRunbook,
  undo: { reason: 'What a Job does cannot be predicted or undone.' },
};
