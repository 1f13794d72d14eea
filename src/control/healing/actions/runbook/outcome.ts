// SPDX-License-Identifier: Apache-2.0
/** Follows the Job of a runbook to its end. Whether it has helped is for the trigger to say. Pure. */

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
import { at, listAt, textAt, textsAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { Place } from '../../../gather/reads.ts';
import type { SettleInput, SettleResult } from '../../execute/action.ts';
import { hasWorkEnded, workersOf } from './sidecars.ts';

/** After the deadline, for its pod to stop. */
const GRACE_MS = 120_000;

/** The default roles may list Jobs and CronJobs, but not get them. */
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

export const named = (items: readonly unknown[], name: string): unknown =>
  items.find((each) => at(each, 'metadata', 'name') === name);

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

/** A sidecar is usually stopped with a signal, which is no failure of the Job. */
const endsOf = (job: unknown, pod: unknown): readonly unknown[] => {
  const steps = listAt(pod, 'spec', 'initContainers')
    .filter((each) => at(each, 'restartPolicy') !== 'Always')
    .map((each) => at(each, 'name'));
  const counted = [...workersOf(job), ...steps];
  return ['containerStatuses', 'initContainerStatuses']
    .flatMap((list) => listAt(pod, 'status', list))
    .filter((each) => counted.includes(at(each, 'name')))
    .flatMap((each) => at(each, 'state', 'terminated') ?? []);
};

const hasMark = (object: unknown): boolean =>
  forbidsLogQuotes({
    labels: textsAt(object, 'metadata', 'labels'),
    annotations: textsAt(object, 'metadata', 'annotations'),
  });

const resultOf = (job: unknown, pods: readonly unknown[], isTextWithheld: boolean): JobResult => {
  const ends = pods.flatMap((pod) => endsOf(job, pod));
  const end = ends.find((each) => at(each, 'exitCode') !== 0) ?? ends[0];
  // With FallbackToLogsOnError, the message is the end of the Job's log.
  const lines = maskedLines(textAt(end, 'message'));
  const isWithheld = isTextWithheld || [job, ...pods].some(hasMark);
  const message = (isWithheld ? [classOfLine(endingLine(lines) ?? '')] : lines.map(quoteOf))
    .join(' ')
    .replace(/[\p{C}\s]+/gu, ' ')
    .trim()
    .slice(0, JOB_LIMITS.message)
    .toWellFormed();
  return {
    name: textAt(job, 'metadata', 'name'),
    ...(end !== undefined && { exitCode: Number(at(end, 'exitCode')) }),
    ...(message !== '' && { message }),
  };
};

export const settle = ({
  record,
  followed,
  nowMs,
  isTextWithheld = false,
}: SettleInput): SettleResult => {
  const { name, namespace } = record.metadata;
  const found = named(listAt(followed, 'jobs'), name);
  if (found === undefined) {
    const message = `Job ${name} was deleted before its result was read, and is not created again`;
    return { kind: 'ended', phase: 'Inconclusive', reason: 'TargetChanged', message };
  }
  const pods = listAt(followed, 'pods').filter(
    (pod) => controllerOf(pod)?.uid === at(found, 'metadata', 'uid'),
  );
  const job = resultOf(found, pods, isTextWithheld);
  // A program that is being stopped may exit with 0 too.
  const hasEnded = pods.some(
    (pod) => !at(pod, 'metadata', 'deletionTimestamp') && hasWorkEnded(found, pod, nowMs),
  );
  const [complete, failed] = ['Complete', 'Failed'].map((type) =>
    listAt(found, 'status', 'conditions').find(
      (each) => at(each, 'type') === type && at(each, 'status') === 'True',
    ),
  );
  if (complete || (hasEnded && job.exitCode === 0)) return { kind: 'settled', job };
  const look = `kubectl describe job/${name} -n ${namespace}`;
  if (at(failed, 'reason') === 'DeadlineExceeded')
    return {
      kind: 'ended',
      phase: 'Failed',
      reason: 'Timeout',
      message: `Job ${name} was stopped at its deadline: ${look}`,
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
        message: `Job ${name} has not ended at its deadline, and may still run: ${look}`,
      };
};
