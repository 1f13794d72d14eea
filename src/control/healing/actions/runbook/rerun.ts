// SPDX-License-Identifier: Apache-2.0
/** What is special about a runbook for a CronJob: it must not run beside another run, and only a run ends the failure. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { RERUN_OF } from '../../../../base/domain/cluster/marks.ts';
import { CRON_JOBS, JOBS } from '../../../../base/domain/cluster/workloads/batch.ts';
import { timeText } from '../../../../base/domain/runtime/clock.ts';
import { controllerOf } from '../../../../kubernetes/objects/pod-facts.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { cronFacts, runOf } from '../../../../kubernetes/objects/run-facts.ts';
import type { Place } from '../../../gather/reads.ts';
import { nextRunMs } from '../../detect/availability/next-run.ts';
import type { ActionFacts, VerifyInput, VerifyResult } from '../../execute/action.ts';
import { verifyTrigger } from '../../execute/rule/rule.ts';
import { isCronJob, timeoutMsOf } from './cron-job.ts';
import { findByName, listOfOne } from './outcome.ts';

/** A rerun needs all Jobs of the namespace, because the CronJob's status lacks a run that was started by hand. */
export const rerunReads = ({ namespace, name }: WorkloadRef): Record<string, Place> => {
  const { group, version, resource } = JOBS;
  return {
    jobs: { group, version, resource, namespace, isWhole: true },
    target: listOfOne(CRON_JOBS, namespace, name),
  };
};

/**
 * Says why a rerun could overlap with another run of the CronJob; `null` if it cannot. The CronJob controller applies
 * `concurrencyPolicy` only to the Jobs that it has started itself.
 */
export const whyRunsOverlap = (facts: ActionFacts): string | null => {
  const { workload, dependencies, record, nowMs } = facts;
  const { name, uid } = workload.ref;
  const target = findByName(listAt(dependencies, 'target', 'items'), name);
  if (!target || !at(dependencies, 'jobs'))
    return `the runs of CronJob ${name} cannot be read: the operator needs \`list\` on jobs.batch and cronjobs.batch`;
  const unfinished = listAt(dependencies, 'jobs', 'items')
    .filter((job) => controllerOf(job)?.uid === uid)
    .map(runOf)
    .find((run) => run.endMs === 0 && run.name !== record.name);
  if (unfinished)
    return `Job ${unfinished.name} of CronJob ${name} has not finished: wait for it, or delete it`;
  const cron = cronFacts(target);
  if (!['Forbid', 'Replace'].includes(cron.concurrencyPolicy)) return null;
  const nextMs = nextRunMs(cron, nowMs);
  return nextMs < nowMs + timeoutMsOf(facts)
    ? `CronJob ${name} allows one run at a time, and its next is due at ${timeText(nextMs)}, within the step's \`timeout\`: wait for that run, or shorten \`timeout\``
    : null;
};

/** Verifies by the trigger, and says how a runbook for a CronJob can count as a run. */
export const verifyRunbook = (check: VerifyInput): VerifyResult => {
  const result = verifyTrigger(check);
  const { workload, action } = check.record.spec;
  if (result.kind !== 'end' || result.reason !== 'Ineffective' || !isCronJob(workload))
    return result;
  const runbook = textAt(action, 'runbook', 'cronJob');
  if (runbook === workload.name) return result;
  const remedy = `only a run of CronJob ${workload.name} ends that, so if CronJob ${runbook} does its work, annotate it with \`${RERUN_OF}: ${workload.name}\``;
  return { ...result, message: `${result.message}; ${remedy}` };
};
