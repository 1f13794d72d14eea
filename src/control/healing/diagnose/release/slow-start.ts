// SPDX-License-Identifier: Apache-2.0
/**
 * New pods often exit until a migration has run. While the previous pods serve, waiting costs nothing, whereas a rollback
 * leaves the previous code on the new schema. Pure.
 */

import { isNotReadyYet, type PodFacts, serves } from '../../../../base/domain/actions/healing.ts';
import { PROGRESS_DEADLINE_MS } from '../../../../base/domain/cluster/workload-kinds.ts';
import { buildOf, JOB_LEAD_MS } from '../../../../base/domain/diagnosis/migration.ts';
import { timeText, type UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import { type JobFacts, releaseTraits } from '../../../../kubernetes/objects/job-facts.ts';
import { unavailable } from '../../../../kubernetes/objects/max-unavailable.ts';
import { startupMsOf } from '../../../../kubernetes/objects/pod-trouble.ts';
import { listAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { VerdictFacts as Facts } from './facts.ts';
import { planRollback, type RollbackPlan } from './revisions.ts';

/** The kubelet's longest back-off, with time to start the container. */
const BACKOFF_MS = 330_000;
/** The grace period lasts until the pod's next attempt, if that comes this soon. */
const OVERTIME_MS = 180_000;
/** The least time that a container gets to become Ready. */
const START_MS = 120_000;

/** A previous pod that a scale-up or a drain has just created is no capacity that the release has cost. */
const hasCapacity = (
  { raw, from, to }: RollbackPlan,
  { peers, workload, nowMs }: Facts,
): boolean => {
  const isComing = (pod: PodFacts): boolean =>
    pod.templateHash !== from.hash &&
    !pod.deleting &&
    isNotReadyYet(pod) &&
    nowMs - pod.createdAtMs < START_MS &&
    pod.containers.every(({ lastTermination }) => lastTermination === null);
  const serving = peers.filter(serves).length;
  // A ReplicaSet takes a moment to replace an evicted pod.
  const previous = peers.filter(({ templateHash }) => templateHash === to.hash);
  const terminating = previous.filter(({ deleting }) => deleting).length;
  const due = Math.min(terminating, Math.max(0, to.replicas - (previous.length - terminating)));
  const coming = Math.min(serving, peers.filter(isComing).length + due);
  const missing = workload.desiredReplicas - serving - coming;
  return missing <= unavailable(workload, raw) && 2 * missing < workload.desiredReplicas;
};

const harmlessExits = (facts: Facts) => {
  const [plan, exits] = [planRollback(facts), facts.release?.startupExits];
  if (typeof plan === 'string' || exits === undefined) return null;
  return facts.release?.template === plan.from.hash && hasCapacity(plan, facts)
    ? { plan, exits }
    : null;
};

const overlap = (a: readonly string[], b: readonly string[]): boolean =>
  a.some((each) => b.includes(each));

/** Returns the test for a Job of the same release; `null` if no Job would change the decision. */
export const jobsOfRelease = (facts: Facts): ((job: JobFacts) => boolean) | null => {
  const plan = harmlessExits(facts)?.plan;
  if (plan === undefined) return null;
  const own = releaseTraits(plan.raw, plan.from.template);
  const previous = releaseTraits(plan.raw, plan.to.template).images;
  const newImages = own.images.filter((each) => !previous.includes(each));
  const names = [facts.workload.ref.name, ...own.releases, ...own.applications];
  return (job) => {
    if (overlap(job.images, newImages)) return true;
    if (job.createdAtMs < plan.from.createdAtMs - JOB_LEAD_MS) return false;
    if (job.releases.length > 0 && own.releases.length > 0)
      return overlap(job.releases, own.releases);
    // Plain kubectl leaves no name of a release, and Helm adds none to a hook.
    return (
      names.some((name) => `-${job.name}-`.includes(`-${name}-`)) ||
      overlap(job.applications, own.applications) ||
      overlap(job.configuration, own.configuration) ||
      overlap(job.images.map(buildOf), own.images.map(buildOf))
    );
  };
};

/** Until when the containers that have started since the last exit may take to become Ready; 0: there are none. */
const attemptUntilMs = (
  { from }: RollbackPlan,
  { peers }: Facts,
  exitMs: UnixMs,
  deadlineMs: UnixMs,
): UnixMs => {
  const allowedMs = Math.max(
    START_MS,
    ...listAt(from.template, 'spec', 'containers').map(startupMsOf),
  );
  return peers
    .filter(({ templateHash, deleting }) => templateHash === from.hash && !deleting)
    .flatMap(({ containers }) => containers.flatMap(({ startedAtMs }) => startedAtMs ?? []))
    .filter((startedMs) => startedMs >= exitMs)
    .reduce((most, startedMs) => Math.max(most, deadlineMs, startedMs + allowedMs), 0);
};

/** Returns why the exits of the new pods may still be a slow start, as a clause; `null`: they are not. */
export const slowStart = (facts: Facts): string | null => {
  const harmless = harmlessExits(facts);
  if (harmless === null) return null;
  const { plan, exits } = harmless;
  const { jobs = [], workload, params, nowMs } = facts;
  const deadlineMs = plan.from.createdAtMs + (workload.progressDeadlineMs ?? PROGRESS_DEADLINE_MS);
  const running = jobs.find(({ endMs }) => endMs > nowMs);
  if (running !== undefined && nowMs < deadlineMs)
    return `its new pods may be waiting for Job ${running.name}, which has until ${timeText(deadlineMs)} (\`progressDeadlineSeconds\`)`;
  // A pod in back-off shows only at its next attempt whether it can start now.
  const attemptMs = attemptUntilMs(plan, facts, exits.lastEndMs, deadlineMs);
  const awaitsAttempt = (sinceMs: UnixMs): boolean =>
    exits.lastStartMs <= sinceMs &&
    sinceMs <= nowMs &&
    nowMs < Math.max(sinceMs + BACKOFF_MS, attemptMs);
  if (exits.firstReadyMs !== undefined && awaitsAttempt(exits.firstReadyMs))
    return 'a new pod has become Ready after all';
  const done = jobs.find(
    ({ endMs, isStopped }) => !isStopped && endMs <= deadlineMs + START_MS && awaitsAttempt(endMs),
  );
  if (done !== undefined)
    return `Job ${done.name} has ended, and its new pods get one more attempt`;
  if (params.startupGrace === undefined) return null;
  const graceMs = plan.from.createdAtMs + durationMs(params.startupGrace);
  return exits.lastEndMs < graceMs && nowMs < Math.max(graceMs + OVERTIME_MS, attemptMs)
    ? `its new pods have until ${timeText(graceMs)} to start without a crash (\`rollback.startupGrace\`)`
    : null;
};

/** Returns a Job that succeeded after the last attempt of the new pods began. A pod on a lost node makes no further one. */
export const jobAfterLastAttempt = (facts: Facts): JobFacts | undefined => {
  const lastStartMs = harmlessExits(facts)?.exits.lastStartMs ?? Infinity;
  return facts.jobs?.find(
    ({ endMs, isStopped }) => !isStopped && lastStartMs <= endMs && endMs <= facts.nowMs,
  );
};
