// SPDX-License-Identifier: Apache-2.0
/** Follows the Job of a runbook to its end. Whether the Job has helped is decided later, by the rule's trigger. */

import type { HealingAction } from '../../../../api/healing-action.ts';
import { JOB_LIMITS, type JobResult } from '../../../../api/remediation-rule.ts';
import { forbidsLogQuotes } from '../../../../base/domain/cluster/marks.ts';
import { JOBS } from '../../../../base/domain/cluster/workloads/batch.ts';
import {
  classOfLine,
  endingLine,
  maskedLines,
  quoteOf,
} from '../../../../base/domain/telemetry/log-text.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import { controllerOf } from '../../../../kubernetes/objects/pod-facts.ts';
import { at, listAt, marksOf, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { Place } from '../../../gather/reads.ts';
import type { SettleInput, SettleResult } from '../../execute/action.ts';
import { hasWorkEnded, workersOf } from './sidecars.ts';

/** How long the Job's pod may take to stop after the deadline. */
const GRACE_MS = 120_000;

/** Reads one object by a list request, because the default roles may list Jobs and CronJobs, but not get them. */
export const listOfOne = (
  { group, version, resource }: Place,
  namespace: string,
  name: string,
): Place => ({
  group,
  version,
  resource,
  namespace,
  isWhole: true,
  fieldSelector: `metadata.name=${name}`,
});

export const findByName = (items: readonly unknown[], name: string): unknown =>
  items.find((each) => at(each, 'metadata', 'name') === name);

/** The objects that the executor reads while the Job runs, and passes to `settle` as `followed`. */
export const follows = ({ metadata: { namespace, name } }: HealingAction) => ({
  jobs: listOfOne(JOBS, namespace, name),
  pods: {
    group: '',
    version: 'v1',
    resource: 'pods',
    namespace,
    isWhole: true,
    labelSelector: `batch.kubernetes.io/job-name=${name}`,
  },
});

/**
 * The `terminated` states of the workers and init containers. Sidecars are left out: a signal usually stops them,
 * which is no failure.
 */
const terminationsOf = (job: unknown, pod: unknown): readonly unknown[] => {
  const initNames = listAt(pod, 'spec', 'initContainers')
    .filter((container) => at(container, 'restartPolicy') !== 'Always')
    .map((container) => at(container, 'name'));
  const countedNames = [...workersOf(job), ...initNames];
  return ['containerStatuses', 'initContainerStatuses']
    .flatMap((list) => listAt(pod, 'status', list))
    .filter((status) => countedNames.includes(at(status, 'name')))
    .flatMap((status) => at(status, 'state', 'terminated') ?? []);
};

const forbidsQuotes = (object: unknown): boolean => forbidsLogQuotes(marksOf(object));

/**
 * Returns the exit code and the message of the first container that failed, or else of the first that ended. If the
 * Job's output must not be quoted, the message is only the class of its error.
 */
const resultOf = (job: unknown, pods: readonly unknown[], isTextWithheld: boolean): JobResult => {
  const terminations = pods.flatMap((pod) => terminationsOf(job, pod));
  const termination = terminations.find((each) => at(each, 'exitCode') !== 0) ?? terminations[0];
  // With FallbackToLogsOnError, the message is the end of the Job's log.
  const lines = maskedLines(textAt(termination, 'message'));
  const isWithheld = isTextWithheld || [job, ...pods].some(forbidsQuotes);
  const parts = isWithheld ? [classOfLine(endingLine(lines) ?? '')] : lines.map(quoteOf);
  const message = parts
    .join(' ')
    // Makes one line of it: each run of white space and control characters becomes a space.
    .replace(/[\p{C}\s]+/gu, ' ')
    .trim()
    .slice(0, JOB_LIMITS.message)
    // The cut may have split a surrogate pair.
    .toWellFormed();
  return {
    name: textAt(job, 'metadata', 'name'),
    ...(termination !== undefined && { exitCode: Number(at(termination, 'exitCode')) }),
    ...(message !== '' && { message }),
  };
};

const trueCondition = (job: unknown, type: 'Complete' | 'Failed'): unknown =>
  listAt(job, 'status', 'conditions').find(
    (condition) => at(condition, 'type') === type && at(condition, 'status') === 'True',
  );

/**
 * Decides whether the Job has succeeded, has failed or still runs. Success is tested first: a sidecar can keep the Job
 * running until it fails at its deadline, although its work is done.
 */
export const settle = ({
  record,
  followed,
  nowMs,
  isTextWithheld = false,
}: SettleInput): SettleResult => {
  const { name, namespace } = record.metadata;
  const rawJob = findByName(listAt(followed, 'jobs'), name);
  if (rawJob === undefined) {
    const message = `Job ${name} was deleted before its result was read, and is not created again`;
    return { kind: 'ended', phase: 'Inconclusive', reason: 'TargetChanged', message };
  }
  const pods = listAt(followed, 'pods').filter(
    (pod) => controllerOf(pod)?.uid === at(rawJob, 'metadata', 'uid'),
  );
  const job = resultOf(rawJob, pods, isTextWithheld);
  // This is for a pod that a sidecar keeps running. One that is being deleted does not count, because a program that is
  // told to stop may exit with 0 without having finished.
  const hasEnded = pods.some(
    (pod) => !at(pod, 'metadata', 'deletionTimestamp') && hasWorkEnded(rawJob, pod, nowMs),
  );
  const complete = trueCondition(rawJob, 'Complete');
  const failed = trueCondition(rawJob, 'Failed');
  if (complete || (hasEnded && job.exitCode === 0)) return { kind: 'settled', job };
  const describeCommand = `kubectl describe job/${name} -n ${namespace}`;
  if (at(failed, 'reason') === 'DeadlineExceeded')
    return {
      kind: 'ended',
      phase: 'Failed',
      reason: 'Timeout',
      message: `Job ${name} was stopped at its deadline: ${describeCommand}`,
      job,
    };
  if (failed || hasEnded)
    return {
      kind: 'ended',
      phase: 'Failed',
      reason: 'Ineffective',
      message: `Job ${name} failed: kubectl logs job/${name} -n ${namespace}`,
      job,
    };
  const lateMs =
    nowMs - Date.parse(record.status?.actedAt ?? '') - durationMs(record.spec.limits.timeout);
  return lateMs < GRACE_MS
    ? { kind: 'waiting', what: `Job ${name} has not finished`, keepWaiting: true }
    : {
        kind: 'ended',
        phase: 'Inconclusive',
        reason: 'Timeout',
        message: `Job ${name} has not ended at its deadline, and may still run: ${describeCommand}`,
      };
};
